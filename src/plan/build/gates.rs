//! Which items wait for which.

use std::collections::BTreeMap;

use super::Input;
use crate::{
    model::{
        run::{
            op::{Keys, Late},
            plan::{Chain, Gate, Item, KeysGate, Owner, Plan, Verdict},
            step::{Action, StepId, StepKind},
        },
        spec::node::NodeSpec,
        state::{
            believed,
            live::Cluster,
            observe::{self, Observation},
        },
        value::name::NodeName,
    },
    plan::{after_preflight, items_of, turn::Turns},
};

/// Sets which items wait for which.
pub fn set(plan: &mut Plan, input: &Input, leader: &NodeName) {
    let steps = input.steps.values().flatten().chain(input.cluster_steps);
    let forming = !matches!(input.cluster, Cluster::Live(_));
    let restoring = believed::restoring(input.spec, input.cluster.live(), observe::facts(input.observations)).is_some();
    let kinds = steps.map(|step| (&step.id, &step.kind)).collect();
    let order = Order { kinds, leader, forming, forms_etcd: forming && !restoring };
    after_preflight(plan);
    if forming {
        order.found_first(plan);
        order.init_first(plan);
    } else {
        order.pull_first(plan);
        order.configure_first(plan);
    }
    order.nodes_first(plan);
    order.take_turns(plan, input);
}

/// What the order depends on.
struct Order<'a> {
    /// The kind of every step. Steps with the same id have the same kind on every node.
    kinds: BTreeMap<&'a StepId, &'a StepKind>,
    leader: &'a NodeName,
    /// There is no running cluster yet.
    forming: bool,
    /// All members start a new etcd together. A restored one starts with the leader's member, and the others join it.
    forms_etcd: bool,
}

impl Order<'_> {
    /// No node gets anything that the leader doesn't have on disk. After an interruption, the next run finds there
    /// everything that was handed out.
    fn found_first(&self, plan: &mut Plan) {
        let last = items_of(&mut plan.chains, self.leader).iter_mut().rfind(|item| founds(item));
        // Without such an item, an earlier run has already written everything.
        let Some(last) = last else { return };
        last.opens.add(Gate::Founded);
        for chain in plan.chains.iter_mut().filter(|chain| !self.leads(chain)) {
            if let Some(first) = chain.items.iter_mut().find(|item| needs_founding(item)) {
                first.waits.push(Gate::Founded);
            }
        }
    }

    /// Whatever needs the API waits for the leader's init.
    fn init_first(&self, plan: &mut Plan) {
        let members_start = self.forms_etcd && self.any(plan, &[Action::EtcdMember]);
        let mut on_leader = items_of(&mut plan.chains, self.leader).iter_mut();
        if let Some(init) = on_leader.find(|item| self.is(item, &[Action::KubeadmInit])) {
            init.opens.add(Gate::ApiAnswers);
            // Otherwise init would wait for the members on its node. If this run were interrupted, the next one would
            // have to wait for that init.
            init.waits.extend(members_start.then_some(Gate::MembersStarted));
        }
        let joins = [Action::EtcdMember, Action::KubeadmJoin, Action::ClusterIdentity, Action::Network];
        for chain in &mut plan.chains {
            let leads = self.leads(chain);
            for item in chain.items.iter_mut().filter(|item| self.changes(item, &joins)) {
                if self.forms_etcd && self.is(item, &[Action::EtcdMember]) {
                    item.opens.add(Gate::MembersStarted);
                } else if !leads {
                    item.waits.push(Gate::ApiAnswers);
                }
            }
        }
    }

    /// A new image of the pod network is pulled before it starts on any node. While nodes join, some wait for the network
    /// themselves, so only the others count.
    fn pull_first(&self, plan: &mut Plan) {
        if !self.any(plan, &[Action::Network]) {
            return;
        }
        let joins = [Action::KubeadmInit, Action::KubeadmJoin, Action::KubeadmPromote];
        let any_joins = self.any(plan, &joins);
        // Members and kubelets take their turns after control planes that join.
        let waits = |item: &Item| {
            self.changes(item, &joins) || any_joins && self.changes(item, &[Action::EtcdMember, Action::KubeletConfig])
        };
        let pulls =
            |item: &Item| item.verdict.is_change() && matches!(self.kinds.get(&item.step), Some(StepKind::Images(_)));
        let mut opened = false;
        for chain in plan.chains.iter_mut().filter(|chain| !chain.items.iter().any(waits)) {
            for item in chain.items.iter_mut().filter(|item| pulls(item)) {
                item.opens.add(Gate::Prepared);
                opened = true;
            }
        }
        for item in items(plan).filter(|item| opened && self.changes(item, &[Action::Network])) {
            item.waits.push(Gate::Prepared);
        }
    }

    /// Nodes that join get their flags and kubelet's configuration from the cluster, so these are changed before.
    fn configure_first(&self, plan: &mut Plan) {
        let joins = [Action::KubeadmJoin, Action::KubeadmPromote];
        if !self.any(plan, &joins) || !self.any(plan, &[Action::ClusterConfig]) {
            return;
        }
        let configured = Gate::Keys(KeysGate::Configured);
        for item in items(plan) {
            if self.changes(item, &[Action::ClusterConfig]) {
                item.opens.add(configured.clone());
            } else if self.changes(item, &joins) {
                item.waits.push(configured.clone());
            }
        }
    }

    /// The last steps wait until every node has finished.
    fn nodes_first(&self, plan: &mut Plan) {
        if plan.items().any(|(owner, item)| *owner != Owner::Cluster && item.verdict.is_change()) {
            let last = [Action::CorednsSpread, Action::Tokens, Action::HealthCheck, Action::Manifests];
            items(plan).filter(|item| self.changes(item, &last)).for_each(|item| item.waits.push(Gate::NodesSettled));
        } else if !plan.unknown().is_empty() {
            // It would wait ten minutes for a machine that is off.
            let checks = items(plan).filter(|item| self.changes(item, &[Action::HealthCheck]));
            checks.for_each(|item| item.waits.push(Gate::NodesSettled));
        }
    }

    /// Only one control plane at a time is promoted or disrupted. The witness joins or leaves after them. Workers'
    /// kubelets change last, one at a time, because their pods are briefly not ready. If kubelet doesn't start with a
    /// setting, the run ends on the first control plane.
    ///
    /// Workers restart their services one at a time too, after the running control planes. Not after those that join: these
    /// may wait for the pod network, which waits until workers have its images.
    ///
    /// New settings reach the cluster's configuration only after the running control planes work with them. Otherwise,
    /// later joins and upgrades would use settings that don't work.
    ///
    /// A voter that is down and will restart comes before all others. They must not stop until it's back.
    fn take_turns(&self, plan: &mut Plan, input: &Input) {
        let spec = input.spec;
        let is_member = |item: &Item| !self.forms_etcd && self.is(item, &[Action::EtcdMember]);
        let needs_turn = |item: &Item| item.disrupts() || is_member(item) || self.is(item, &[Action::KubeadmPromote]);
        let mut turns = Turns::default();
        // Without a cluster the leader has nothing to disrupt, and joins wait for its init through another gate.
        let control_planes = spec.control_planes().filter(|node| !self.forming || node.name != *self.leader);
        let (joining, running): (Vec<_>, Vec<_>) = control_planes.partition(|node| {
            items_of(&mut plan.chains, &node.name).iter().any(|item| self.changes(item, &[Action::KubeadmPromote]))
        });
        let first: Vec<&NodeSpec> =
            spec.members().filter(|node| !joining.contains(node) && revives(plan, input, node)).collect();
        for node in &first {
            let needs_turn = |item: &Item| if node.is_control_plane() { needs_turn(item) } else { is_member(item) };
            turns.add(items_of(&mut plan.chains, &node.name), needs_turn, Gate::Turn(node.name.clone()));
        }
        for node in running.into_iter().filter(|node| !first.contains(node)) {
            turns.add(items_of(&mut plan.chains, &node.name), needs_turn, Gate::Turn(node.name.clone()));
        }
        let works = turns.end();
        for item in items(plan).filter(|item| self.changes(item, &[Action::ClusterConfig])) {
            item.waits.extend(works.clone());
        }
        let restarts = |item: &Item| {
            item.disrupts()
                && matches!(
                    self.kinds.get(&item.step),
                    Some(StepKind::Service(_) | StepKind::Packages(_) | StepKind::Hostname)
                )
        };
        // A worker that isn't Ready has nothing to lose, and its failure must not stop the others.
        let is_ready = |name| input.cluster.live().is_some_and(|live| live.is_ready(name));
        for node in spec.workers().filter(|node| is_ready(&node.name)) {
            let items = self.before_kubelet(items_of(&mut plan.chains, &node.name));
            if !items.iter().any(|item| self.changes(item, &[Action::EtcdMember])) {
                turns.add(items, restarts, Gate::Turn(node.name.clone()));
            }
        }
        let mut done = works;
        for node in joining {
            turns.add(items_of(&mut plan.chains, &node.name), needs_turn, Gate::Turn(node.name.clone()));
            done = turns.end();
        }
        for node in spec.workers() {
            let items = items_of(&mut plan.chains, &node.name);
            let kubelets = items.iter_mut().filter(|item| self.changes(item, &[Action::KubeletConfig]));
            kubelets.for_each(|item| item.waits.extend(done.clone()));
            if let Some(member) = items.iter().rposition(|item| item.verdict.is_change() && is_member(item))
                && !first.contains(&node)
            {
                let needs_turn = |item: &Item| is_member(item) || !self.forming && restarts(item);
                turns.add(&mut items[..=member], needs_turn, Gate::Turn(node.name.clone()));
            }
        }
        for node in spec.workers().filter(|node| is_ready(&node.name)) {
            let is_kubelet = |item: &Item| self.is(item, &[Action::KubeletConfig]);
            turns.add(items_of(&mut plan.chains, &node.name), is_kubelet, Gate::Kubelet(node.name.clone()));
        }
    }

    /// A worker's items before its kubelet's configuration, which waits for all control planes.
    fn before_kubelet<'i>(&self, items: &'i mut [Item]) -> &'i mut [Item] {
        let end = items.iter().position(|item| self.is(item, &[Action::KubeletConfig])).unwrap_or(items.len());
        &mut items[..end]
    }

    fn leads(&self, chain: &Chain) -> bool {
        chain.owner == Owner::Node(self.leader.clone())
    }

    fn is(&self, item: &Item, actions: &[Action]) -> bool {
        matches!(self.kinds.get(&item.step), Some(StepKind::Action(action)) if actions.contains(action))
    }

    fn changes(&self, item: &Item, actions: &[Action]) -> bool {
        item.verdict.is_change() && self.is(item, actions)
    }

    fn any(&self, plan: &Plan, actions: &[Action]) -> bool {
        plan.items().any(|(_, item)| self.changes(item, actions))
    }
}

/// Whether the plan restarts an etcd member that doesn't answer.
fn revives(plan: &mut Plan, input: &Input, node: &NodeSpec) -> bool {
    let Some(Observation::Seen(seen)) = input.observations.get(&node.name) else { return false };
    seen.facts.kubernetes.etcd.as_ref().is_none_or(|etcd| etcd.leader.is_none())
        && items_of(&mut plan.chains, &node.name).iter().any(Item::restarts_member)
}

fn items(plan: &mut Plan) -> impl Iterator<Item = &mut Item> {
    plan.chains.iter_mut().flat_map(|chain| &mut chain.items)
}

/// Whether an item writes the CAs or the identity to the leader's disk.
fn founds(item: &Item) -> bool {
    uses(item, &[Late::SharedPki, Late::Identity, Late::Encryption(Keys::Present)])
}

/// Whether an item needs something that the leader must have first.
fn needs_founding(item: &Item) -> bool {
    let lates = [
        Late::SharedPki,
        Late::Identity,
        Late::ClusterCa,
        Late::EtcdMember,
        Late::Kubelet,
        Late::KubeletClient,
        Late::Encryption(Keys::Present),
    ];
    uses(item, &lates)
}

fn uses(item: &Item, lates: &[Late]) -> bool {
    matches!(&item.verdict, Verdict::Change(change) if change.late().iter().any(|late| lates.contains(late)))
}
