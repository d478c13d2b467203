//! `node` commands ask for `up` first if the rest of the cluster has changes pending. They observe only some nodes and run only
//! some steps, so they would make such a change halfway.

use super::{Input, checked};
use crate::model::{
    format,
    run::{
        plan::{Chain, Item, Owner, Plan, Refusal, Verdict},
        step::{Action, Step, StepKind},
    },
    spec::node::NodeSpec,
    state::observe::Observation,
    value::name::NodeName,
};

/// The refusal for adding these nodes. `up` is the plan of `up` for the input. An interrupted run may always continue.
pub fn before_join(input: &Input, up: &Plan, names: &[NodeName]) -> Option<Plan> {
    let has_begun = |name: &NodeName| matches!(input.observations.get(name), Some(Observation::Seen(seen)) if seen.facts.kubernetes.identity.is_some());
    if names.iter().any(has_begun) {
        return None;
    }
    Some(refusal(pending(input, up, names)?, "make them first: kbootstrap up"))
}

/// The refusal for removing a node. One that is broken or cordoned can always leave, and so can any if `up` is refused.
pub fn before_removal(input: &Input, up: &Plan, node: &NodeSpec) -> Option<Plan> {
    if !is_in_service(input, node) || up.refusals().next().is_some() {
        return None;
    }
    let name = &node.name;
    let hint = format!("make them first: kbootstrap up. If {name} can't wait, cordon it: kubectl cordon {name}");
    Some(refusal(pending(input, up, std::slice::from_ref(name))?, &hint))
}

fn refusal(reason: String, hint: &str) -> Plan {
    let items = vec![checked("cluster.pending", "no other changes are pending", Some(Refusal::new(reason, hint)))];
    Plan { chains: vec![Chain { owner: Owner::Cluster, items }], ..Plan::default() }
}

/// The first pending change. Small ones, such as a label or a reload, don't count: a `node` command causes those itself.
fn pending(input: &Input, up: &Plan, except: &[NodeName]) -> Option<String> {
    let live = input.cluster.live()?;
    up.items().find_map(|(owner, item)| {
        let Verdict::Change(change) = &item.verdict else { return None };
        let Owner::Node(name) = owner else {
            let is_network = kind(input.cluster_steps, item)? == &StepKind::Action(Action::Network);
            return is_network.then(|| "the pod network has changes pending, which concern all nodes".to_owned());
        };
        let node = input.spec.node(name).filter(|_| !except.contains(name) && live.is_ready(name))?;
        let what = match kind(&input.steps[name], item)? {
            StepKind::File(file) if file.path == format::PATH => "this version of kbootstrap hasn't run `up` yet",
            // The witness comes and goes with control planes.
            StepKind::Action(Action::EtcdMember) if !input.spec.is_member(node) => return None,
            _ => change.disrupts.as_deref()?,
        };
        Some(format!("{name} has changes pending: {what}"))
    })
}

fn kind<'a>(steps: &'a [Step], item: &Item) -> Option<&'a StepKind> {
    steps.iter().find(|step| step.id == item.step).map(|step| &step.kind)
}

/// Whether a node accepts pods, and its API server and etcd member work.
fn is_in_service(input: &Input, node: &NodeSpec) -> bool {
    let Some(Observation::Seen(seen)) = input.observations.get(&node.name) else { return false };
    let there = &seen.facts.kubernetes;
    let object = input.cluster.live().and_then(|live| live.nodes.get(&node.name));
    let has_member = there.etcd.as_ref().is_some_and(|etcd| etcd.leader.is_some() && etcd.alarms.is_empty());
    object.is_some_and(|object| object.ready && !object.unschedulable)
        && (!node.is_control_plane() || there.readyz == Some(200))
        && (!input.spec.is_member(node) || has_member)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::{
        model::{run::plan::Change, state::facts::ClusterIdentity},
        plan::{expand, item},
        playbook,
        step::testing::World,
    };

    /// Why adding w1 and removing it are refused, if `up` would change this step.
    fn reasons(world: &World, owner: &str, step: &str, disrupts: Option<&str>) -> [Option<String>; 2] {
        let (spec, playbook) = (&world.spec, playbook::builtin());
        let w1 = &spec.nodes[3];
        let steps = spec.nodes.iter().map(|node| (node.name.clone(), expand::node_steps(&playbook, spec, node)));
        let input = Input {
            spec,
            steps: &steps.collect(),
            cluster_steps: &expand::cluster_steps(&playbook, spec),
            observations: &BTreeMap::from([(w1.name.clone(), Observation::Seen(Box::new(world.seen.clone())))]),
            cluster: &world.cluster,
        };
        let change = Verdict::Change(Change { disrupts: disrupts.map(str::to_owned), ..Change::default() });
        let owner = if owner == "cluster" { Owner::Cluster } else { Owner::Node(owner.parse().unwrap()) };
        let up = Plan { chains: vec![Chain { owner, items: vec![item(step, "", change)] }], ..Plan::default() };
        [before_join(&input, &up, std::slice::from_ref(&w1.name)), before_removal(&input, &up, w1)]
            .map(|plan| plan?.refusals().next().map(|(_, _, refusal)| refusal.reason.clone()))
    }

    fn world() -> World {
        let mut world = World::live("w1");
        world.seen.facts.kubernetes.identity = None;
        world
    }

    #[test]
    fn restarts_a_new_network_and_a_new_kbootstrap_need_up_first() {
        for (owner, step, disrupts, reason) in [
            ("cp2", "runtime.service", Some("it restarts"), Some("cp2 has changes pending: it restarts")),
            ("cp2", "kubernetes.etcd", Some("it restarts"), Some("cp2 has changes pending: it restarts")),
            (
                "cp1",
                "endpoint.format",
                None,
                Some("cp1 has changes pending: this version of kbootstrap hasn't run `up` yet"),
            ),
            ("cluster", "cluster.network", None, Some("the pod network has changes pending, which concern all nodes")),
            ("cp2", "endpoint.service", None, None),
            ("w1", "runtime.service", Some("it restarts"), None),
            ("cluster", "cluster.health-check", None, None),
        ] {
            let found = reasons(&world(), owner, step, disrupts);
            assert_eq!(found.each_ref().map(Option::as_deref), [reason; 2], "{owner} {step}");
        }
    }

    #[test]
    fn emergencies_and_interrupted_runs_do_not_wait() {
        let waits = |edit: fn(&mut World)| {
            let mut world = world();
            edit(&mut world);
            reasons(&world, "cp2", "runtime.service", Some("it restarts")).map(|reason| reason.is_some())
        };
        fn object<'a>(world: &'a mut World, name: &str) -> &'a mut crate::model::state::live::LiveNode {
            world.live_mut().nodes.get_mut(&name.parse::<NodeName>().unwrap()).unwrap()
        }
        assert_eq!(waits(|world| object(world, "w1").ready = false), [true, false]);
        assert_eq!(waits(|world| object(world, "w1").unschedulable = true), [true, false]);
        assert_eq!(
            waits(|world| world.spec.nodes[3].role = crate::model::spec::node::Role::ControlPlane),
            [true, false]
        );
        assert_eq!(waits(|world| object(world, "cp2").ready = false), [false, false], "`up` may not help cp2");
        assert_eq!(waits(|world| world.seen.facts.kubernetes.identity = Some(ClusterIdentity::lab(1))), [false, true]);
    }
}
