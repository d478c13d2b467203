//! Upgrades a running cluster to another version of Kubernetes: the order of the nodes, and the steps on each.
//!
//! Each run makes the plan again from the observed state. A node's packages, static pods and kubelet show its stage, so
//! the same command continues an interrupted upgrade.
//!
//! ```text
//! every node   package source, packages downloaded, images pulled; on control planes also a backup
//! ── Prepared ──
//! every node   kubeadm's package
//! each control plane except the last, one at a time ── Served(node) ──
//!     others healthy; leadership moved; proxies diverted; kubeadm upgrade; servers healthy
//! each control plane, the last first, one at a time ── Rolled(node) ──
//!     the same precautions, on the last one with kubeadm upgrade; drain; packages and other playbook changes for the
//!     new version; kubelet; node healthy; uncordon
//! workers, in batches ── Batch(n) ──
//!     kubeadm; drain; packages; kubelet; node healthy; uncordon
//! cluster      network, CoreDNS on two nodes, health check
//! ```
//!
//! If more upgrades follow, workers keep their version as long as Kubernetes allows.

mod checks;
mod overwritten;
mod sources;
mod steps;
mod way;

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use way::installable_way;
pub use way::{Target, may_stay, way, worker_stops};

use super::{
    basis::Basis,
    build::{self},
    item,
    roll::{self, Parts, Roll},
    signing_keys,
};
use crate::{
    cluster,
    model::{
        kubernetes::{release::Release, version::KubeVersion},
        run::{
            plan::{Chain, Gate, Owner, Plan, Verdict},
            step::{Action, Step, StepKind},
        },
        spec::{cluster::ClusterSpec, node::NodeSpec},
        state::{
            live::{Cluster, Live},
            observe::{Observation, Seen},
            rolling::{RollTerms, Rolling},
        },
        value::name::NodeName,
    },
    node::{self, upgrade::Stage},
    render::images::pinned_etcd,
    step::op,
};

/// Everything that the plan is made from.
pub struct Input<'a> {
    /// The input that `up` has, with the wanted version in its spec.
    pub base: build::Input<'a>,
    pub rolling: &'a Rolling,
    pub terms: RollTerms,
    /// The upgrades that follow this one. What would block them blocks this one, too.
    pub later: &'a [Release],
}

/// What is known of each node of the cluster.
struct Known<'a> {
    seen: &'a Seen,
    stage: Stage,
}

/// What all parts of the plan need.
struct Upgrading<'a> {
    input: &'a Input<'a>,
    roll: Roll<'a>,
    spec: &'a ClusterSpec,
    /// The cluster after all upgrades.
    last: ClusterSpec,
    live: &'a Live,
    nodes: BTreeMap<NodeName, Known<'a>>,
    basis: Basis<'a>,
}

/// Plans the upgrade to the spec's version. `None` if the cluster isn't running. Pure.
pub fn build(input: &Input) -> Option<Plan> {
    let Cluster::Live(live) = input.base.cluster else { return None };
    let spec = input.base.spec;
    let nodes = input.base.observations.iter().filter_map(|(name, observation)| match observation {
        Observation::Seen(seen) => {
            let stage = node::upgrade::stage(spec, spec.node(name)?, seen, live);
            Some((name.clone(), Known { seen, stage }))
        }
        Observation::Unknown { .. } => None,
    });
    let last = ClusterSpec { release: input.later.last().unwrap_or(&spec.release).clone(), ..spec.clone() };
    let roll = Roll { spec, live, rolling: input.rolling, terms: input.terms, prefix: "upgrade." };
    let upgrading = Upgrading { input, roll, spec, last, live, nodes: nodes.collect(), basis: Basis::of(&input.base) };
    Some(upgrading.plan())
}

/// The oldest version of Kubernetes that runs on a control plane: where an upgrade starts.
pub fn running(spec: &ClusterSpec, live: &Live) -> Option<KubeVersion> {
    versions(spec, live).first().copied()
}

/// The version of the oldest kubelet.
pub fn oldest_kubelet(spec: &ClusterSpec, live: &Live) -> Option<KubeVersion> {
    spec.nodes.iter().filter_map(|node| kubelet(live, &node.name)).min()
}

/// The release of all control planes, if an interrupted upgrade to it must be finished before the one to `next`: it has left a
/// node cordoned, a worker that would be too old, or the witness with an older etcd. `spec` is the observed one, which
/// knows the witness.
pub fn unfinished(spec: &ClusterSpec, live: &Live, next: KubeVersion) -> Option<Release> {
    let versions = versions(spec, live);
    let is_cordoned = |node: &NodeSpec| live.nodes.get(&node.name).is_some_and(|node| node.cordoned);
    let is_too_old = oldest_kubelet(spec, live).is_some_and(|oldest| !may_stay(oldest, next));
    let release = Release::of(*versions.first()?)?;
    // The witness gets its etcd together with its kubelet.
    let witness = spec.witness.as_ref().and_then(|name| Release::of(kubelet(live, name)?));
    let has_older_etcd = pinned_etcd(spec).is_none() && witness.is_some_and(|its| its.etcd != release.etcd);
    (versions.len() == 1 && (is_too_old || has_older_etcd || spec.nodes.iter().any(is_cordoned))).then_some(release)
}

/// The versions of the control planes' API servers and kubelets.
fn versions(spec: &ClusterSpec, live: &Live) -> BTreeSet<KubeVersion> {
    let both =
        |node: &NodeSpec| [node::upgrade::pod_version(live, &node.name, "kube-apiserver"), kubelet(live, &node.name)];
    spec.control_planes().flat_map(both).flatten().collect()
}

fn kubelet(live: &Live, name: &NodeName) -> Option<KubeVersion> {
    live.nodes.get(name)?.kubelet.parse().ok()
}

/// Whether a change is due that must be made node by node: a newer version of Kubernetes, etcd or the container
/// runtime, in a cluster whose nodes all answer and have joined. Not if a node already has parts of a version newer
/// than the wanted one: that must be reported instead.
pub fn is_due(input: &build::Input) -> bool {
    let Cluster::Live(live) = input.cluster else { return false };
    let spec = input.spec;
    let joined = |node: &NodeSpec| match input.observations.get(&node.name) {
        Some(Observation::Seen(seen)) => live.nodes.contains_key(&node.name).then_some(seen),
        Some(Observation::Unknown { .. }) | None => None,
    };
    let Some(all) = spec.nodes.iter().map(|node| Some((node, joined(node)?))).collect::<Option<Vec<_>>>() else {
        return false;
    };
    let newer = all.iter().any(|(_, seen)| node::upgrade::is_beyond(seen, spec.kubernetes()));
    !newer
        && all.iter().any(|(node, seen)| {
            let runtime = input.steps[&node.name].iter().any(|step| match &step.kind {
                StepKind::Packages(wishes) => node::upgrade::changed_installed(wishes, seen).next().is_some(),
                _ => false,
            });
            // The same steps uncordon a node that an interrupted run left cordoned.
            let closed = live.nodes.get(&node.name).is_some_and(|node| node.cordoned);
            runtime || closed || node::upgrade::is_behind(spec, node, seen, live)
        })
}

impl Upgrading<'_> {
    fn plan(&self) -> Plan {
        let versions = checks::Versions::of(self);
        let names = || self.spec.nodes.iter().map(|node| &node.name);
        let mut parts: roll::Nodes = names().map(|name| (name.clone(), self.parts(name, &versions))).collect();
        let drained: BTreeSet<NodeName> = names().filter(|name| parts[*name].drains).cloned().collect();
        let ends = roll::take_turns(&self.roll, &mut parts, steps::order(self), steps::serving(self));
        let chain = |name: &NodeName| {
            let mut items = Vec::new();
            items.extend(self.nodes.get(name).into_iter().flat_map(|known| checks::node(self, name, known, &drained)));
            items.extend(parts.remove(name).into_iter().flat_map(Parts::into_items));
            Chain { owner: Owner::Node(name.clone()), items }
        };
        let mut chains: Vec<Chain> = names().map(chain).collect();
        let mut items = checks::cluster(self, &versions, &drained);
        let runs_kubeadm = !steps::serving(self).is_empty();
        let steps = build::cluster_items(&self.input.base, &chains);
        items.extend(self.input.base.cluster_steps.iter().zip(steps).map(|(step, mut item)| {
            if step.kind == StepKind::Action(Action::CorednsSpread) && !drained.is_empty() {
                item.verdict = cluster::coredns::after_drains(self.spec, self.live, runs_kubeadm);
            }
            if item.verdict.is_change() {
                item.waits.clone_from(&ends);
            }
            item
        }));
        if let Some(first) = items.iter_mut().find(|item| item.verdict.is_change()) {
            first.waits.insert(0, Gate::AllPreflightPassed);
        }
        chains.push(Chain { owner: Owner::Cluster, items });
        let mut notices = build::notices(&self.input.base);
        notices.extend(signing_keys::notices(&self.input.base, &chains));
        notices.extend(checks::notices(self, &drained));
        if runs_kubeadm {
            notices.extend(overwritten::notices(self.spec, self.live, &self.input.rolling.edited));
        }
        let mut plan = Plan { chains, notices, max_failed: self.input.terms.max_failed, ..Plan::default() };
        // During an upgrade, an etcd member may not answer because kubelet has just restarted it.
        let passes = plan.refusals().all(|(_, item, _)| item.step.as_str() == checks::ETCD);
        plan.settling = steps::any_begun(self) && plan.refusals().next().is_some() && passes;
        plan
    }

    fn parts(&self, name: &NodeName, versions: &checks::Versions) -> Parts {
        let steps = &self.input.base.steps[name];
        let Some(known) = self.nodes.get(name) else {
            let error = match &self.input.base.observations[name] {
                Observation::Unknown { error, .. } => error.clone(),
                Observation::Seen(_) => "it wasn't judged".to_owned(),
            };
            let refused = op::refused(
                format!("the state of {name} is unknown: {error}"),
                "all nodes must answer before an upgrade: bring it back, or remove it from the inventory",
            );
            return Parts {
                prepare: vec![item("upgrade.node", "this node can be upgraded", refused)],
                ..Parts::default()
            };
        };
        let node = self.spec.node(name).expect("a chain's node is in the inventory");
        let context = self.basis.context(node, known.seen);
        if self.stays_behind(name) {
            return steps::behind(self, steps, &context);
        }
        steps::parts(self, steps, &context, &known.stage, versions.from)
    }

    /// Whether a worker can skip this version, and with it a drain. etcd can't skip one, so the witness stays only while its
    /// member does.
    fn stays_behind(&self, name: &NodeName) -> bool {
        let (Some(node), Some(known), Some(next)) =
            (self.spec.node(name), self.nodes.get(name), self.input.later.first())
        else {
            return false;
        };
        let members =
            self.input.base.steps[name].iter().filter(|step| step.kind == StepKind::Action(Action::EtcdMember));
        let context = self.basis.context(node, known.seen);
        !node.is_control_plane()
            && !known.stage.has_begun()
            && !self.roll.has_cordoned(name)
            && kubelet(self.live, name).is_some_and(|found| may_stay(found, next.kubernetes))
            && members.map(|step| node::judge(step, &context)).all(|verdict| matches!(verdict, Verdict::Satisfied))
    }

    /// The stage of a node, if it answered.
    fn stage(&self, name: &NodeName) -> Option<&Stage> {
        self.nodes.get(name).map(|known| &known.stage)
    }

    fn target(&self) -> KubeVersion {
        self.spec.kubernetes()
    }
}

/// Whether a playbook step only prepares something, without affecting what runs.
fn is_preparation(step: &Step) -> bool {
    matches!(step.kind, StepKind::Assert(_) | StepKind::Probe(_) | StepKind::Repository(_) | StepKind::Images(_))
}

#[cfg(test)]
mod tests;
