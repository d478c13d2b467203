//! The plan that converts etcd from static pods to a service while its cluster runs: one member at a time, each on its
//! own node, so that etcd's membership never changes. Pure.
//!
//! A control plane's files show its stage, and the cluster's configuration changes last. So the same command continues
//! an interrupted run, and all other commands see that a conversion is in progress.
//!
//! ```text
//! every control plane   programs, user and certificate of the service
//! one at a time         ── Turn(node) ──
//!     others healthy; leadership moved; proxies diverted; member converted; node healthy; proxies back
//! the witness           joins, if the number of control planes is even
//! cluster               all are healthy; kubeadm's configuration says that etcd is external
//! ```

mod checks;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use super::{
    after_preflight,
    away::{Away, CHECKS, settle},
    basis::{Basis, control_planes},
    build::Input,
    checked, firewall, item, items_of, layout, runs,
    turn::Turns,
};
use crate::{
    cluster,
    model::{
        platform::component::MONITORING,
        run::{
            op::Op,
            plan::{Chain, Change, Gate, Item, Notice, Owner, Plan, Refusal, Verdict},
            step::{Action, Step, StepKind},
        },
        spec::{cluster::ClusterSpec, etcd::EtcdLayout, node::NodeSpec},
        state::{
            believed,
            live::{Cluster, Live},
            observe::{Observation, Seen, facts},
            rolling::HealthSource,
        },
        value::name::NodeName,
    },
    node::{
        self,
        etcd::{self, takeover::Stage},
    },
    step::{Context, op},
};

const INSTALL: &str = "convert.install";
const TAKEOVER: (&str, &str) = ("convert.etcd-member", "its etcd member is a service");

/// What all parts of the plan need.
struct Conversion<'a> {
    input: &'a Input<'a>,
    live: &'a Live,
    /// The cluster as it is, with static pods.
    before: Basis<'a>,
    /// The cluster during the conversion, without a witness that has yet to join.
    spec: &'a ClusterSpec,
    basis: Basis<'a>,
    /// The wanted cluster.
    end: &'a ClusterSpec,
    /// The stage of every control plane that answered.
    stages: BTreeMap<NodeName, Stage>,
}

/// Makes the plan.
pub fn build(input: &Input) -> Plan {
    let Cluster::Live(live) = input.cluster else { return without_a_cluster(input.cluster) };
    let before = Basis::of(input);
    if input.spec.etcd == EtcdLayout::Service && !is_under_way(input.spec, input.cluster, input.observations) {
        let items = vec![item("convert.layout", "etcd is a service", Verdict::Satisfied)];
        return Plan { chains: vec![Chain { owner: Owner::Cluster, items }], ..Plan::default() };
    }
    let end = layout::of_layout(EtcdLayout::Service, input.spec, input.cluster, input.observations);
    let spec = without_newcomer(&end, input);
    let basis = Basis::of(&with(input, &spec));
    let stages = control_planes(input)
        .map(|(node, seen)| (node.name.clone(), etcd::takeover::stage(&basis.context(node, seen))));
    let stages = stages.collect();
    Conversion { input, live, before, spec: &spec, basis, end: &end, stages }.plan()
}

/// Whether a conversion has started and hasn't finished. `settled` is the cluster with its current layout.
pub fn is_under_way(settled: &ClusterSpec, cluster: &Cluster, observations: &BTreeMap<NodeName, Observation>) -> bool {
    etcd::conversion::is_under_way(settled, cluster.live(), facts(observations))
}

/// Whether the API is down because of an unfinished conversion, on the only control plane or on too many.
pub fn is_stranded(input: &Input) -> bool {
    !matches!(input.cluster, Cluster::Live(_))
        && control_planes(input).any(|(_, seen)| seen.facts.kubernetes.etcd_taken)
}

/// The plan that starts those members over SSH only, so that the API answers again.
pub fn rescue(input: &Input) -> Plan {
    let end = layout::of_layout(EtcdLayout::Service, input.spec, input.cluster, input.observations);
    let spec = without_newcomer(&end, input);
    let basis = Basis::of(&with(input, &spec));
    let mut plan = Plan::default();
    for (node, seen) in control_planes(input) {
        let verdict = match seen.facts.kubernetes.etcd_taken {
            true => op::change(Vec::new(), vec![etcd::takeover::takeover(&basis.context(node, seen), false)]),
            false => Verdict::Satisfied,
        };
        plan.chains
            .push(Chain { owner: Owner::Node(node.name.clone()), items: vec![item(TAKEOVER.0, TAKEOVER.1, verdict)] });
    }
    after_preflight(&mut plan);
    plan.notices.push(Notice {
        node: None,
        text: "an etcd member was left between static pod and service. Once it's up, the conversion continues".into(),
        hint: None,
    });
    plan
}

fn with<'a>(input: &Input<'a>, spec: &'a ClusterSpec) -> Input<'a> {
    Input { spec, ..*input }
}

/// Leaves out the witness if it doesn't vote yet.
fn without_newcomer(end: &ClusterSpec, input: &Input<'_>) -> ClusterSpec {
    let told = believed::etcd(end, input.cluster.live(), facts(input.observations));
    let votes = |name: &NodeName| {
        let mut members = told.iter().flat_map(|etcd| &etcd.members);
        members.any(|member| member.name == name.as_str() && !member.learner)
    };
    let mut spec = end.clone();
    spec.witness = spec.witness.filter(votes);
    spec
}

fn without_a_cluster(cluster: &Cluster) -> Plan {
    let refusal = match cluster {
        Cluster::HalfFormed { node, reason } => Refusal::new(
            format!("the cluster isn't completely created: {node}: {reason}"),
            "finish that first: `kbootstrap up`",
        ),
        Cluster::Unknown { reason } => Refusal::unknown_state(
            format!("the cluster's state is unknown: {reason}"),
            "bring the control planes back first. `kbootstrap status` shows them",
        ),
        Cluster::Absent | Cluster::Live(_) => Refusal::new(
            "no control plane of the inventory has a cluster",
            "to create one, set `layout = \"service\"` in [etcd] and run `kbootstrap up`",
        ),
    };
    let items = vec![item("convert.cluster", "the cluster is running", Verdict::Refused(refusal))];
    Plan {
        chains: vec![Chain { owner: Owner::Cluster, items }],
        // Most likely an API server that has just started.
        settling: matches!(cluster, Cluster::Unknown { .. }),
        ..Plan::default()
    }
}

impl Conversion<'_> {
    fn plan(&self) -> Plan {
        let mut plan = Plan::default();
        for node in self.spec.control_planes() {
            plan.chains.push(Chain { owner: Owner::Node(node.name.clone()), items: self.node_items(node) });
        }
        if let Some(witness) = self.end.witness.as_ref().and_then(|name| self.end.node(name)) {
            plan.chains.push(Chain { owner: Owner::Node(witness.name.clone()), items: self.witness_items(witness) });
        }
        let mut items = checks::cluster(self);
        let all: Vec<Op> =
            self.end.control_planes().map(|node| settle(self.end, &node.name, 1, HealthSource::Kubelet)).collect();
        items.push(runs("convert.all-healthy", "every member is a healthy service", all));
        let config = match cluster::external_etcd(self.end, self.live) {
            Some(write) => {
                let diff = "~ ConfigMap/kube-system/kubeadm-config etcd: local -> external";
                op::change(vec![diff.to_owned()], vec![write])
            }
            None => Verdict::Satisfied,
        };
        items.push(item("convert.config", "kubeadm's configuration has etcd as external", config));
        plan.chains.push(Chain { owner: Owner::Cluster, items });
        after_preflight(&mut plan);
        self.gate(&mut plan);
        plan.notices = checks::notices(self);
        // The last member that an interrupted run has restarted may not answer for a moment.
        let passes = plan.refusals().all(|(_, item, _)| item.step.as_str() == checks::ETCD);
        let begun = self.stages.values().any(|stage| *stage != Stage::Pod);
        plan.settling = begun && passes && plan.refusals().next().is_some();
        plan
    }

    fn node_items(&self, node: &NodeSpec) -> Vec<Item> {
        let Some((context, stage)) = self.known(node) else {
            let error = match self.input.observations.get(&node.name) {
                Some(Observation::Unknown { error, .. }) => error.as_str(),
                _ => "it wasn't observed",
            };
            let reason = format!("the state of {} is unknown: {error}", node.name);
            let hint = "all control planes must answer: bring it back, or remove it";
            return vec![item(TAKEOVER.0, TAKEOVER.1, op::refused(reason, hint))];
        };
        let refusal = checks::node(self, &context, stage);
        let mut items = vec![checked("convert.node", "its member can be converted", refusal)];
        if stage == Stage::Service {
            items.push(item(TAKEOVER.0, TAKEOVER.1, Verdict::Satisfied));
            items.extend(self.schedule(&context));
            items.extend(self.firewall(&context));
            return items;
        }
        items.push(runs(INSTALL, "the service is installed", etcd::takeover::install(&context)));
        let around = Away { spec: self.spec, node, prefix: "convert." };
        // A member that doesn't answer isn't the leader, and can't be asked to hand over.
        let silent = context.seen.facts.kubernetes.etcd.is_none();
        items.extend(around.away().into_iter().filter(|item| !silent || item.step.as_str() != "convert.etcd-leader"));
        let disrupts = match self.spec.control_planes().count() {
            // One of two members is no majority.
            1 | 2 => "the API doesn't answer until etcd has started as a service",
            _ => "the etcd member on this control plane stops, and starts again as a service",
        };
        let ops = vec![etcd::takeover::takeover(&context, true)];
        let takeover = Verdict::Change(Change { diff: Vec::new(), ops, disrupts: Some(disrupts.to_owned()) });
        items.push(item(TAKEOVER.0, TAKEOVER.1, takeover));
        items.extend(self.schedule(&context));
        let well = settle(self.spec, &node.name, CHECKS, HealthSource::Kubelet);
        items.push(runs("convert.healthy", "this control plane is healthy", vec![well]));
        items.push(around.back());
        items.extend(self.firewall(&context));
        items
    }

    /// Scheduled backups on the machine connect to etcd in another way from then on.
    fn schedule(&self, context: &Context<'_>) -> Option<Item> {
        let step = self.step(context.node, Action::BackupSchedule)?;
        Some(super::build::item(step, node::judge(step, context)))
    }

    /// Opens a managed firewall for the witness.
    fn firewall(&self, context: &Context<'_>) -> Vec<Item> {
        let steps = self.input.steps.get(&context.node.name).into_iter().flatten();
        let steps = steps.filter(|step| self.end.witness.is_some() && firewall::opens(step));
        super::build::node_items(&steps.cloned().collect::<Vec<_>>(), context)
    }

    fn witness_items(&self, node: &NodeSpec) -> Vec<Item> {
        let Some(step) = self.step(node, Action::EtcdMember) else { return Vec::new() };
        let verdict = match self.input.observations.get(&node.name) {
            Some(Observation::Seen(seen)) => {
                let input = with(self.input, self.end);
                let basis = Basis::of(&input);
                let context = basis.context(node, seen);
                // Prometheus finds the member by a label.
                let labels = self.step(node, Action::NodeLabels).filter(|_| self.end.has_component(MONITORING));
                let judged = |step| super::build::item(step, node::judge(step, &context));
                return self
                    .firewall(&context)
                    .into_iter()
                    .chain([step].into_iter().chain(labels).map(judged))
                    .collect();
            }
            Some(Observation::Unknown { error, .. }) => op::refused(
                format!("the state of {} is unknown, which should become etcd's witness: {error}", node.name),
                "bring it back, or mark another worker with `etcd-witness = true`",
            ),
            None => return Vec::new(),
        };
        vec![super::build::item(step, verdict)]
    }

    fn step(&self, node: &NodeSpec, action: Action) -> Option<&Step> {
        let steps = self.input.steps.get(&node.name)?;
        steps.iter().find(|step| matches!(&step.kind, StepKind::Action(its) if *its == action))
    }

    /// The context of a control plane as one with etcd as a service, and its stage. `None` if it didn't answer.
    fn known<'c>(&'c self, node: &'c NodeSpec) -> Option<(Context<'c>, Stage)> {
        match self.input.observations.get(&node.name)? {
            Observation::Seen(seen) => Some((self.basis.context(node, seen), *self.stages.get(&node.name)?)),
            Observation::Unknown { .. } => None,
        }
    }

    /// The order of the control planes: those with an unfinished conversion first, the one that leads etcd last. Then
    /// the witness.
    fn order(&self) -> Vec<NodeName> {
        let leads = |seen: &Seen| seen.facts.kubernetes.etcd.as_ref().is_some_and(|etcd| etcd.leads());
        let mut all: Vec<_> =
            control_planes(self.input).map(|(node, seen)| (self.stages[&node.name], leads(seen), node)).collect();
        all.sort_by_key(|(stage, leads, _)| (*stage, *leads));
        all.into_iter().map(|(.., node)| node.name.clone()).chain(self.end.witness.clone()).collect()
    }

    fn gate(&self, plan: &mut Plan) {
        let mut turns = Turns::default();
        for name in self.order() {
            turns.add(items_of(&mut plan.chains, &name), |item| item.step.as_str() != INSTALL, Gate::Turn(name));
        }
        let cluster = plan.chains.iter_mut().filter(|chain| chain.owner == Owner::Cluster);
        if let Some(first) = cluster.flat_map(|chain| &mut chain.items).find(|item| item.verdict.is_change()) {
            first.waits.extend(turns.end());
        }
    }
}
