//! The plan that removes a node: its own steps in the order that etcd and the API need, the proxies of the remaining
//! nodes, and a health check of the rest. Pure.

mod guard;
mod volumes;

use std::collections::BTreeMap;

use super::{
    build::{Input, build, cluster_items},
    checked, firewall, item,
};
use crate::{
    model::{
        kubernetes::drain::{DrainPolicy, Fate, Loss, NodePod, NodeVolume},
        run::{
            op::{ClusterOp, Op},
            plan::{Chain, Change, Gate, Item, Notice, Owner, Plan, Verdict},
            step::{Action, Only, Script, Step, StepId, StepKind},
        },
        spec::cluster::{ClusterSpec, NodeSpec},
        state::{
            facts::EtcdMember,
            live::{Cluster, Live, LiveNode},
            observe::{Observation, Seen},
        },
        value::{hex::Hex, name::NodeName, timeout::Timeout, words::counted},
    },
    node::{self, leave},
    render::{endpoint, etcd},
    step::op,
};

/// The step of `up` that adds and removes etcd members that run as services.
const MEMBER_STEP: &str = "kubernetes.etcd";

/// The operator's options for the removal.
#[derive(Clone, Debug)]
pub struct Terms {
    /// How its pods are evicted.
    pub drain: DrainPolicy,
    /// Also remove the packages.
    pub purge: bool,
    /// The operator says that the machine is powered off for good.
    pub dead: bool,
    /// Another machine takes its place, and may already be there.
    pub replaced: bool,
}

/// The leaving node, and everything that the plan is made from.
pub struct Leaving<'a> {
    /// The cluster without the node. The node's own observation is among the others.
    pub input: &'a Input<'a>,
    pub node: &'a NodeSpec,
    /// The pods on it. `None` if the API has no such node.
    pub pods: Option<&'a [NodePod]>,
    /// The volumes on its disks.
    pub volumes: &'a [NodeVolume],
    pub terms: &'a Terms,
}

/// The steps of a remaining node that a removal can change: the local proxy, keepalived's peers, taints (without any worker, control planes
/// run its pods), etcd's witness and its ports, and the names in backups.
pub fn staying_steps(mut steps: Vec<Step>) -> Vec<Step> {
    steps.retain(|step| match &step.kind {
        _ if firewall::opens(step) => true,
        StepKind::File(file) => file.path == endpoint::CONFIG_PATH,
        StepKind::Service(service) => service.unit == endpoint::UNIT,
        StepKind::Action(action) => {
            matches!(action, Action::NodeLabels | Action::EtcdMember | Action::BackupSchedule | Action::VirtualIp)
        }
        _ => false,
    });
    // The steps that write the proxy's other files are gone, so these stay as they are.
    for step in steps.iter_mut().filter(|step| !firewall::opens(step)) {
        let StepKind::Service(service) = &mut step.kind else { continue };
        service
            .watches
            .iter_mut()
            .filter(|watch| watch.path != endpoint::CONFIG_PATH)
            .for_each(|watch| watch.wanted = None);
    }
    steps
}

/// Whether a removal can break what this cluster step checks.
pub fn can_fail(step: &Step) -> bool {
    matches!(step.kind, StepKind::Action(Action::CorednsSpread | Action::HealthCheck))
}

/// What is read on the leaving node.
pub fn leaving_steps(spec: &ClusterSpec, purge: bool) -> Vec<Step> {
    let script = Script { check: leave::finding(spec, purge), run: String::new(), timeout: Timeout::secs(60) };
    let (id, title) = (StepId::new(leave::FOUND), "what the cluster left on it".to_owned());
    vec![Step { id, title, only: Only::default(), kind: StepKind::Script(script) }]
}

/// Makes the plan.
pub fn remove(leaving: &Leaving<'_>) -> Plan {
    let mut plan = build(leaving.input);
    keep_virtual_ip(&mut plan, leaving.input);
    let view = View::of(leaving);
    let mut chain = Chain { owner: Owner::Node(leaving.node.name.clone()), items: view.items() };
    // No proxy may use an API server that is about to stop. An etcd member that takes the leaving one's place joins
    // first, unless the leaving one is already down: then etcd accepts no new member before the old one is removed.
    let later = members_after(&mut plan, &view);
    if view.holds_member() {
        let mut proxies = Vec::new();
        for other in &mut plan.chains {
            let Owner::Node(name) = &other.owner else { continue };
            if later.contains(name) {
                continue;
            }
            if let Some(last) = other.items.iter_mut().rfind(|item| item.verdict.is_change()) {
                let gate = Gate::Proxy(name.clone());
                last.opens.add(gate.clone());
                proxies.push(gate);
            }
        }
        if let Some(item) = chain.items.iter_mut().find(|item| item.verdict.is_change() && goes(item)) {
            item.waits.extend(proxies);
        }
        if let Some(item) = chain.items.iter_mut().rfind(|item| item.step.as_str() == "remove.etcd-member") {
            item.opens.add(Gate::Turn(leaving.node.name.clone()));
        }
    }
    if let Some(item) = chain.items.iter_mut().find(|item| item.verdict.is_change()) {
        item.waits.push(Gate::AllPreflightPassed);
    }
    plan.chains.insert(0, chain);
    judge_cluster_steps(&mut plan, leaving.input);
    // The notice about an even number of control planes is replaced by the one below, which also has the previous
    // number.
    plan.notices.retain(|notice| notice.node.is_some() && notice.node.as_ref() != Some(&leaving.node.name));
    plan.notices.extend(view.notices());
    plan
}

/// A removal only changes keepalived's peers. Adding, changing or removing the address is left to `up`, which checks it first.
fn keep_virtual_ip(plan: &mut Plan, input: &Input<'_>) {
    for chain in &mut plan.chains {
        let Owner::Node(name) = &chain.owner else { continue };
        let Some(Observation::Seen(seen)) = input.observations.get(name) else { continue };
        if !input.spec.endpoint.virtual_ip.is_some_and(|ip| node::virtual_ip::is_configured(seen, ip)) {
            let items = chain.items.iter_mut().filter(|item| item.step.as_str() == "endpoint.virtual-ip");
            items.for_each(|item| item.verdict = Verdict::Satisfied);
        }
    }
}

/// The nodes whose etcd member joins or leaves only after the leaving one is removed. Their items wait for that.
fn members_after(plan: &mut Plan, view: &View<'_>) -> Vec<NodeName> {
    let mut later = Vec::new();
    if view.member.is_none() {
        return later;
    }
    for chain in &mut plan.chains {
        let Owner::Node(name) = &chain.owner else { continue };
        let Some(item) = chain.items.iter_mut().find(|item| item.step.as_str() == MEMBER_STEP) else { continue };
        let Verdict::Change(change) = &item.verdict else { continue };
        let goes = change.ops.iter().any(|op| op.kind == node::ETCD_LEAVE);
        if goes || view.seen.is_none() {
            item.waits.push(Gate::Turn(view.leaving.node.name.clone()));
            later.push(name.clone());
        }
    }
    while let Some(name) = next_after(plan, &later) {
        later.push(name.clone());
    }
    later
}

/// Another node that waits for the turn of one of these. The leaving node must not wait for it.
fn next_after<'a>(plan: &'a Plan, nodes: &[NodeName]) -> Option<&'a NodeName> {
    let waits = |item: &Item| item.waits.iter().any(|gate| matches!(gate, Gate::Turn(node) if nodes.contains(node)));
    plan.items().find_map(|(owner, item)| match owner {
        Owner::Node(name) if waits(item) && !nodes.contains(name) => Some(name),
        _ => None,
    })
}

/// Whether an item starts to take the control plane down.
fn goes(item: &Item) -> bool {
    matches!(item.step.as_str(), "remove.api-server" | "remove.etcd-member" | "remove.reset")
}

/// Judges the cluster's steps again, now that it's known whether anything changes.
fn judge_cluster_steps(plan: &mut Plan, input: &Input<'_>) {
    let Some(at) = plan.chains.iter().position(|chain| chain.owner == Owner::Cluster) else { return };
    let nodes: Vec<Chain> = plan.chains.iter().filter(|chain| chain.owner != Owner::Cluster).cloned().collect();
    let changes = nodes.iter().flat_map(|chain| &chain.items).any(|item| item.verdict.is_change());
    let mut items = if changes { cluster_items(input, &nodes) } else { Vec::new() };
    for item in items.iter_mut().filter(|item| item.verdict.is_change()) {
        item.waits.push(Gate::NodesSettled);
    }
    plan.chains[at].items = items;
}

/// The leaving node as it was observed.
struct View<'a> {
    leaving: &'a Leaving<'a>,
    live: Option<&'a Live>,
    node: Option<&'a LiveNode>,
    seen: Option<&'a Seen>,
    /// Its etcd member, as any other member reports it.
    member: Option<&'a EtcdMember>,
    peer: String,
}

impl<'a> View<'a> {
    fn of(leaving: &'a Leaving<'a>) -> Self {
        let live = match leaving.input.cluster {
            Cluster::Live(live) => Some(&**live),
            _ => None,
        };
        let name = &leaving.node.name;
        let node = live.and_then(|live| live.nodes.get(name));
        // If another machine has its address, nothing is removed there.
        let seen = match leaving.input.observations.get(name) {
            Some(Observation::Seen(seen))
                if node.is_none_or(|node| node.machine_id == seen.facts.identity.machine_id) =>
            {
                Some(&**seen)
            }
            _ => None,
        };
        let peer = etcd::peer_url(leaving.node);
        let member = guard::etcds(leaving.input, Some(name)).find_map(|etcd| etcd.member_of(name, &peer));
        Self { leaving, live, node, seen, member, peer }
    }

    fn items(&self) -> Vec<Item> {
        let mut items = vec![checked("remove.preflight", "it can be removed", guard::judge(self))];
        if !matches!(items[0].verdict, Verdict::Satisfied) {
            return items;
        }
        items.extend(volumes::refusal(self));
        items.extend(self.virtual_ip());
        items.extend(self.storage());
        items.push(item("remove.cordon", "no new pods", self.cordon()));
        items.push(item("remove.drain", "its pods run elsewhere", self.drain()));
        if self.holds_member() {
            items.push(item("remove.etcd-leader", "another member leads etcd", self.leadership()));
            if self.leaving.node.is_control_plane() {
                items.push(item("remove.api-server", "its API server is stopped", self.api_server()));
            }
            items.push(item("remove.etcd-member", "its etcd member is removed", self.etcd_member()));
        }
        items.push(item("remove.reset", "no pods and no cluster state", self.reset()));
        items.push(item("remove.node-object", "the cluster has no such node", self.object()));
        items.push(item("remove.clean", "nothing of the cluster is left", self.clean()));
        items
    }

    fn name(&self) -> &NodeName {
        &self.leaving.node.name
    }

    /// A control plane, or the worker with etcd's witness.
    fn holds_member(&self) -> bool {
        self.leaving.node.is_control_plane() || self.member.is_some()
    }

    /// The other control planes stop listening to this one, so both sides would take the address.
    fn virtual_ip(&self) -> Option<Item> {
        let serves = self.seen?.facts.kubernetes.has_manifest("kube-apiserver.yaml");
        let ip = self.leaving.input.spec.endpoint.virtual_ip.filter(|_| serves)?;
        let stop = change([format!("- keepalived for {ip}")], [node::virtual_ip::stop()], None);
        Some(item("remove.virtual-ip", "it doesn't take the virtual IP", stop))
    }

    /// The storage can't miss a node that is down already.
    fn storage(&self) -> Option<Item> {
        let wait = super::storage_wait(self.leaving.input.spec, self.node.filter(|node| node.ready))?;
        Some(super::runs("remove.storage", "the storage is healthy", vec![wait]))
    }

    fn cordon(&self) -> Verdict {
        let terms = self.leaving.terms;
        if terms.dead || self.node.is_none_or(|node| node.unschedulable) {
            return Verdict::Satisfied;
        }
        let node = self.name().clone();
        let what = format!("cordon node {node}");
        change(["~ cordon: no new pods"], [op::cluster("node.cordon", what, ClusterOp::Cordon { node }, 60)], None)
    }

    fn drain(&self) -> Verdict {
        let terms = self.leaving.terms;
        let pods = self.leaving.pods.unwrap_or_default();
        if terms.dead || self.node.is_none() {
            return Verdict::Satisfied;
        }
        if let Some(losing) = terms.drain.unaccepted(pods, false) {
            return op::refused(
                format!("pods would lose data or not come back: {}", losing.pods.join(", ")),
                losing.hint,
            );
        }
        let line = |pod: &NodePod| match pod.fate(false) {
            Fate::Stays => None,
            // Only its finalizers are left, and the Node object can go without them.
            _ if pod.going && pod.ended => None,
            Fate::Leaves => Some(format!("- pod {pod}{}", held(pod))),
            Fate::Loses(what) => Some(format!("- pod {pod}: {}{}", Loss::listed(&what), held(pod))),
        };
        let diff: Vec<String> = pods.iter().filter_map(line).collect();
        if diff.is_empty() {
            return Verdict::Satisfied;
        }
        let disrupts = format!("evicts {}", counted(diff.len(), "pod"));
        let node = self.name().clone();
        let what = format!("drain node {node}");
        let call = ClusterOp::Drain { node, returns: false, policy: terms.drain };
        change(diff, [op::cluster("node.drain", what, call, terms.drain.timeout.seconds())], Some(disrupts))
    }

    fn leadership(&self) -> Verdict {
        let leads = guard::etcds(self.leaving.input, None)
            .any(|etcd| self.member.is_some_and(|member| etcd.leader.as_ref() == Some(&member.id)));
        if !leads || self.seen.is_none() {
            return Verdict::Satisfied;
        }
        let from = self.name().clone();
        let what = format!("move etcd's leadership away from {from}");
        change(
            ["~ another member leads"],
            [op::cluster("etcd.move-leader", what, ClusterOp::MoveEtcdLeader { from }, 60)],
            None,
        )
    }

    fn api_server(&self) -> Verdict {
        match (self.seen, self.identity()) {
            (Some(seen), Some(identity)) if seen.facts.kubernetes.has_manifest("kube-apiserver.yaml") => {
                change(["- API server, after it has finished its requests"], [leave::stop_api_server(identity)], None)
            }
            _ => Verdict::Satisfied,
        }
    }

    fn etcd_member(&self) -> Verdict {
        let Some(member) = self.member else { return Verdict::Satisfied };
        let node = self.name().clone();
        let what = format!("remove the etcd member of {node}");
        let call = ClusterOp::RemoveEtcdMember { node, peer: self.peer.clone() };
        let disrupts = match self.leaving.terms.dead {
            true => format!(
                "{} is treated as powered off for good: if it comes back, volumes may get two writers, and its kubelet \
                 certificate and CA keys are still valid",
                self.name()
            ),
            false if !self.leaving.node.is_control_plane() => format!("{} is no longer etcd's witness", self.name()),
            false => format!("{} is no longer a control plane", self.name()),
        };
        change(
            [format!("- etcd member {}", member.id)],
            [op::cluster("etcd.remove-member", what, call, 60).stops_member()],
            Some(disrupts),
        )
    }

    fn reset(&self) -> Verdict {
        match (self.seen, self.identity()) {
            (Some(seen), Some(identity)) if seen.facts.kubernetes.has_anything() => {
                let op = leave::reset(identity, self.leaving.input.spec.etcd, false);
                let disrupts = format!("{} leaves the cluster", self.name());
                change(["- kubelet, pods, certificates and data of the cluster"], [op], Some(disrupts))
            }
            _ => Verdict::Satisfied,
        }
    }

    fn object(&self) -> Verdict {
        let Some(found) = self.node else { return Verdict::Satisfied };
        let node = self.name().clone();
        let what = format!("delete node {node}");
        let machine_id = (!found.machine_id.is_empty()).then(|| found.machine_id.clone());
        let disrupts = self.leaving.terms.dead.then(|| {
            format!(
                "{node} is treated as powered off for good: its pods start on other nodes, and must not run on it \
                 any more"
            )
        });
        let diff = [format!("- Node/{node}")];
        change(diff, [op::cluster("node.delete", what, ClusterOp::DeleteNode { node, machine_id }, 60)], disrupts)
    }

    fn clean(&self) -> Verdict {
        let Some(seen) = self.seen else { return Verdict::Satisfied };
        // A working node still uses its network, firewall rules and pod logs. They are listed once nothing else is
        // left.
        match leave::found(seen) {
            Ok(found) if found.is_empty() => Verdict::Satisfied,
            Ok(found) => {
                let diff: Vec<String> = found.iter().map(|found| format!("- {found}")).collect();
                let spec = self.leaving.input.spec;
                change(diff, [leave::clean(spec, self.identity(), self.leaving.terms.purge)], None)
            }
            Err(reason) => op::refused(reason, "run the command again"),
        }
    }

    /// The identity on the machine. The guard has checked that it's this cluster's.
    fn identity(&self) -> Option<Hex<16>> {
        Some(self.seen?.facts.kubernetes.identity.as_ref()?.id)
    }

    fn notices(&self) -> Vec<Notice> {
        let spec = self.leaving.input.spec;
        let notice = |text: String, hint: &str| Notice { node: None, text, hint: Some(hint.to_owned()) };
        let mut notices = Vec::from_iter(volumes::notice(self));
        notices.extend(self.leaving.terms.purge.then(leave::left_by_purge));
        if let Some(Observation::Unknown { error, .. }) = self.leaving.input.observations.get(self.name())
            && !self.leaving.terms.dead
            && self.live.is_some()
            && self.node.is_none()
            && self.member.is_none()
        {
            let text = format!("{} doesn't answer ({error}), so the machine isn't cleaned", self.name());
            notices.push(notice(text, "it's no longer part of the cluster"));
        }
        let control_planes: Vec<&NodeSpec> = spec.control_planes().collect();
        if self.leaving.node.is_control_plane() && self.member.is_some() {
            let count = control_planes.len();
            if spec.voters().is_multiple_of(2) {
                notices.push(notice(
                    format!(
                        "with {count} control planes, {} can fail. With {} it was {}",
                        (count - 1) / 2,
                        count + 1,
                        count / 2
                    ),
                    "`kbootstrap node add --role control-plane` makes their number odd again",
                ));
            }
            let zones: BTreeMap<String, usize> = control_planes.iter().fold(BTreeMap::new(), |mut zones, node| {
                *zones.entry(node.zone.as_ref().map_or_else(String::new, ToString::to_string)).or_default() += 1;
                zones
            });
            if count > 1
                && self.leaving.node.zone.is_some()
                && let Some((zone, there)) = zones.iter().max_by_key(|(_, there)| **there)
                && there * 2 > count
                && zones.len() < count
            {
                notices.push(notice(
                    format!(
                        "{there} of the {count} remaining control planes are in zone {zone:?}: if it fails, the API \
                         stops"
                    ),
                    "add one in another zone",
                ));
            }
        }
        notices
    }
}

/// What blocks a pod's eviction now.
fn held(pod: &NodePod) -> String {
    match pod.held_by.as_slice() {
        [] => String::new(),
        budgets => format!(" (blocked by PodDisruptionBudget {})", budgets.join(", ")),
    }
}

fn change<const N: usize>(
    diff: impl IntoIterator<Item = impl Into<String>>,
    ops: [Op; N],
    disrupts: Option<String>,
) -> Verdict {
    Verdict::Change(Change { diff: diff.into_iter().map(Into::into).collect(), ops: ops.into(), disrupts })
}

#[cfg(test)]
mod tests;
