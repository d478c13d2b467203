//! A rolling change of the machines below Kubernetes, during which a node may go down: `reboot` and `patch`.

use std::collections::BTreeSet;

use super::{Nodes, Parts, Roll, member_fault, take_turns};
use crate::{
    cluster,
    facts::boot::{self, Boot},
    model::{
        run::{
            plan::{Chain, Change, Gate, Item, Notice, Owner, Plan, Refusal, Verdict},
            step::{Action, StepKind},
        },
        spec::node::NodeSpec,
        state::{live::LiveNode, observe::Observation, rolling::HealthSource},
        value::{name::NodeName, timeout::Timeout},
    },
    node::{
        reboot::{self, When},
        strays,
    },
    plan::{
        Input,
        away::{settle, settle_rebooted},
        basis::{Basis, refuse_unlisted},
        build, checked, item, runs,
    },
    step::Context,
};

/// The chosen nodes of a cluster.
pub struct Machines<'a> {
    pub roll: Roll<'a>,
    pub input: &'a Input<'a>,
    pub chosen: &'a [NodeName],
    /// How long a machine may be away.
    pub reboot_timeout: Timeout,
}

/// A command's own steps on one node.
#[derive(Default)]
pub struct Job {
    /// Before any node is changed.
    pub prepare: Vec<Item>,
    /// While the node is drained. Without a change here, it gets no turn.
    pub inside: Vec<Item>,
    pub notices: Vec<Notice>,
}

impl Machines<'_> {
    /// The plan. `begin` and `end` are the command's own steps in the cluster, before and after all others.
    pub fn plan(&self, job: impl Fn(&Context<'_>, &Boot) -> Job, begin: Option<Item>, end: Option<Item>) -> Plan {
        let (roll, basis) = (&self.roll, Basis::of(self.input));
        let mut plan = Plan { max_failed: roll.terms.max_failed, ..Plan::default() };
        let mut nodes = Nodes::new();
        for node in roll.spec.nodes.iter().filter(|node| self.chosen.contains(&node.name)) {
            let parts = match self.fit(&basis, node) {
                Ok((context, boot)) => {
                    let job = job(&context, &boot);
                    plan.notices.extend(job.notices);
                    self.parts(&context, job.prepare, job.inside)
                }
                Err(refusal) => Parts { prepare: vec![self.node_check(Some(refusal))], ..Parts::default() },
            };
            nodes.insert(node.name.clone(), parts);
        }
        let with =
            |has: fn(&Parts) -> bool| nodes.iter().filter(|(_, it)| has(it)).map(|(name, _)| name.clone()).collect();
        let (drained, turning): (BTreeSet<_>, BTreeSet<_>) = (with(|it| it.drains), with(|it| !it.node.is_empty()));
        let order = roll.order(|name| {
            !self.roll.live.is_ready(name) || roll.spec.node(name).is_some_and(|it| self.fault(it).is_some())
        });
        let mut items = self.member_checks(&order, &turning);
        items.extend(roll.workload_checks(&drained));
        plan.notices.extend(roll.workload_notices(&drained));
        let ends = take_turns(roll, &mut nodes, order, Vec::new());
        if let Some(mut begin) = begin {
            begin.waits.push(Gate::AllPreflightPassed);
            begin.opens.add(Gate::Recorded);
            nodes.values_mut().filter_map(Parts::first_change).for_each(|first| first.waits.push(Gate::Recorded));
            items.push(begin);
        }
        // An interrupted run may have done everything else.
        let is_due =
            !turning.is_empty() || end.is_some() || self.chosen.iter().any(|name| roll.live.untested.contains(name));
        let last = if is_due { self.last_steps(&turning, &mut plan.notices) } else { Vec::new() };
        items.extend(last.into_iter().chain(end).map(|item| Item { waits: ends.clone(), ..item }));
        for node in &roll.spec.nodes {
            let Some(parts) = nodes.remove(&node.name) else { continue };
            plan.chains.push(Chain { owner: Owner::Node(node.name.clone()), items: parts.into_items().collect() });
        }
        plan.chains.push(Chain { owner: Owner::Cluster, items });
        // The node that an interrupted run has left may be booting.
        let is_booting = |name: &NodeName| roll.has_cordoned(name);
        let settling = plan.refusals().any(|(owner, item, _)| match owner {
            Owner::Node(name) => is_booting(name) && item.step.as_str() == roll.id("node"),
            Owner::Cluster => false,
        });
        Plan { settling, ..plan }
    }

    /// The step that reboots a node.
    pub fn reboot(&self, context: &Context<'_>, boot: &Boot, when: When) -> Item {
        let (spec, node) = (self.roll.spec, context.node);
        let pauses = spec.is_member(node) && spec.tolerated_failures() == 0;
        let verb = if when == When::Always { "reboots" } else { "may reboot" };
        let api = if pauses { ", and the API is down until it's back" } else { "" };
        let change = Change {
            diff: boot.reasons.iter().map(|reason| format!("~ needed, because {reason}")).collect(),
            ops: vec![reboot::reboot(context, &boot.id, when, self.reboot_timeout)],
            disrupts: Some(format!("the machine {verb}{api}")),
        };
        let title =
            if when == When::Always { "the machine has rebooted" } else { "the machine needs no further reboot" };
        item(&self.roll.id("machine"), title, Verdict::Change(change))
    }

    fn node_check(&self, refusal: Option<Refusal>) -> Item {
        checked(&self.roll.id("node"), "this node answers, and is in the cluster", refusal)
    }

    fn fit<'c>(&'c self, basis: &'c Basis<'c>, node: &'c NodeSpec) -> Result<(Context<'c>, Boot), Refusal> {
        let name = &node.name;
        let again = "run the same command again when it's back, or name only the other nodes";
        let seen = match self.input.observations.get(name) {
            Some(Observation::Seen(seen)) => seen,
            Some(Observation::Unknown { error, .. }) => {
                return Err(Refusal::new(format!("{name} doesn't answer: {error}"), again));
            }
            None => unreachable!("the chosen nodes are observed"),
        };
        if reboot::is_under_way(&seen.facts) {
            return Err(Refusal::new(format!("{name} is shutting down"), again));
        }
        let context = basis.context(node, seen);
        if context.live_node().is_none() || !context.has_joined() {
            let hint = "`kbootstrap plan` shows why. To leave it out, name only the other nodes";
            return Err(Refusal::new(format!("the machine at {} isn't the cluster's node {name}", node.address), hint));
        }
        let unknown =
            || Refusal::new(format!("{name} doesn't tell its boot id"), format!("check {} there", boot::BOOT_ID));
        Ok((context, boot::of(seen).ok_or_else(unknown)?))
    }

    fn parts(&self, context: &Context<'_>, own: Vec<Item>, inside: Vec<Item>) -> Parts {
        let (roll, node, name) = (&self.roll, context.node, &context.node.name);
        let changes = inside.iter().any(|item| item.verdict.is_change());
        let mut prepare = vec![self.node_check(None)];
        if changes && node.is_control_plane() {
            prepare.push(checked(&roll.id("static-pods"), strays::TITLE, strays::refusal(context)));
        }
        prepare.extend(own);
        if !changes && !roll.has_cordoned(name) {
            prepare.extend(inside);
            return Parts { prepare, ..Parts::default() };
        }
        let (drains, mut items) = (changes && self.roll.live.is_ready(name), Vec::new());
        if changes {
            items = self.before_stop(node);
            // If another control plane is unhealthy, the node keeps its pods. Proxies skip it only after the drain.
            items.insert(items.len().min(1), if drains { roll.drain(name) } else { roll.cordon(name) });
        }
        items.extend(inside);
        let mut last = vec![runs(&roll.id("healthy"), "this node is healthy", vec![settle_rebooted(roll.spec, name)])];
        last.extend(node.is_control_plane().then(|| roll.around(node).back()));
        // If its pods have nowhere else to go, a DaemonSet that needs one of them would wait for the cordon to end.
        let takes_pods = |(other, it): (&NodeName, &LiveNode)| {
            other != name && it.ready && !it.unschedulable && it.taints.is_empty()
        };
        last.insert(if roll.live.nodes.iter().any(takes_pods) { last.len() } else { 0 }, roll.uncordon(name));
        items.extend(last);
        Parts { prepare, node: items, drains, ..Parts::default() }
    }

    /// What a machine with an etcd member needs before it may stop. If it's broken, the others may look so, too, and its own
    /// script checks the quorum.
    fn before_stop(&self, node: &NodeSpec) -> Vec<Item> {
        let roll = &self.roll;
        if !roll.spec.is_member(node) || self.fault(node).is_some() {
            return Vec::new();
        }
        if node.is_control_plane() {
            return roll.around(node).away();
        }
        let others = roll.spec.control_planes().map(|other| settle(roll.spec, &other.name, 1, HealthSource::Any));
        vec![runs(&roll.id("others-healthy"), "every control plane is healthy", others.collect())]
    }

    /// What is wrong with the etcd member or the API server of a node that has one.
    fn fault(&self, node: &NodeSpec) -> Option<Refusal> {
        let (name, look) = (&node.name, "`kbootstrap status` shows what is wrong");
        if !self.roll.spec.is_member(node) {
            return None;
        }
        let Some(Observation::Seen(seen)) = self.input.observations.get(name) else {
            return Some(Refusal::new(format!("{name} doesn't answer, so no other etcd member may stop"), look));
        };
        let there = &seen.facts.kubernetes;
        let is_down = node.is_control_plane() && (there.readyz != Some(200) || !self.roll.live.is_ready(name));
        let server = is_down.then(|| Refusal::new(format!("{name} or its API server isn't ready"), look));
        member_fault(self.roll.spec, name, there).or(server)
    }

    /// If a member gets a turn, all others must be healthy. Only the first may be broken: its turn may repair it, and the
    /// next one waits until it has.
    fn member_checks(&self, order: &[NodeName], turning: &BTreeSet<NodeName>) -> Vec<Item> {
        let spec = self.roll.spec;
        let is_turning_member =
            |name: &&NodeName| turning.contains(*name) && spec.node(name).is_some_and(|it| spec.is_member(it));
        let Some(first) = order.iter().find(is_turning_member) else { return Vec::new() };
        let fault = spec.members().filter(|node| node.name != *first).find_map(|node| self.fault(node));
        vec![
            checked(&self.roll.id("etcd"), "the other etcd members are healthy", fault),
            checked(
                &self.roll.id("control-planes"),
                "every control plane is in the inventory",
                refuse_unlisted(spec, self.roll.live),
            ),
        ]
    }

    /// Spreads CoreDNS and checks the cluster's health, unless a node that this run leaves alone would fail that.
    fn last_steps(&self, turning: &BTreeSet<NodeName>, notices: &mut Vec<Notice>) -> Vec<Item> {
        let spec = self.roll.spec;
        let all = spec.nodes.iter().map(|node| &node.name).chain(self.roll.live.nodes.keys());
        if let Some(name) = all.filter(|name| !turning.contains(*name)).find(|name| !self.roll.live.is_ready(name)) {
            let text = "it isn't Ready, so the run ends without a health check of the whole cluster".to_owned();
            notices.push(Notice { node: Some(name.clone()), text, hint: Some("`kbootstrap status` shows why".into()) });
            return Vec::new();
        }
        let judged = self.input.cluster_steps.iter().filter_map(|step| match step.kind {
            StepKind::Action(Action::CorednsSpread) if spec.nodes.len() > 1 => {
                Some(build::item(step, cluster::spread_coredns("drains move its replicas")))
            }
            StepKind::Action(Action::HealthCheck) => {
                Some(build::item(step, cluster::judge_cluster(step, spec, self.input.cluster, true)))
            }
            _ => None,
        });
        judged.collect()
    }
}
