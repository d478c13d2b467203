//! The cluster's steps on clusters that are absent, new, healthy and drifted.

use crate::{
    cluster::*,
    model::{
        run::{
            op::{NodeTaint, Work},
            step::{Only, StepId},
        },
        state::live::{PodSeen, Rollout},
    },
    step::testing::{World, change},
};

fn verdict(world: &World, action: Action, changes: bool) -> Verdict {
    let step = Step {
        id: StepId::new("cluster.x"),
        title: String::new(),
        only: Only::default(),
        kind: StepKind::Action(action),
    };
    judge_cluster(&step, &world.spec, &world.cluster, changes)
}

const ALL: [Action; 5] =
    [Action::Network, Action::ClusterIdentity, Action::CorednsSpread, Action::Tokens, Action::HealthCheck];

/// A cluster that meets every condition.
fn healthy() -> World {
    let mut world = World::live("cp1");
    let objects: Vec<_> = network::objects(&world.spec);
    let identity = world.identity.clone();
    let spec = world.spec.clone();
    let live = world.live_mut();
    live.identity = identity;
    live.objects = objects.into_iter().map(|object| (ObjectRef::of(&object).unwrap(), Some(object))).collect();
    let done = Rollout { observed: true, desired: 2, updated: 2, available: 2 };
    live.coredns = Some(done.clone());
    live.daemon_sets.insert("kube-system/kube-proxy".into(), done);
    for (pod, node) in [("coredns-1", "cp1"), ("coredns-2", "w1")] {
        live.coredns_pods.insert(pod.into(), PodSeen { node: Some(node.into()), ready: true, ..PodSeen::default() });
    }
    for node in spec.control_planes() {
        for component in ["kube-apiserver", "kube-controller-manager", "kube-scheduler", "etcd"] {
            let pod = PodSeen { ready: true, ..PodSeen::default() };
            live.static_pods.insert((node.name.clone(), component.into()), pod);
        }
    }
    world
}

#[test]
fn healthy_cluster_is_not_changed() {
    for action in ALL {
        let verdict = verdict(&healthy(), action, false);
        assert!(matches!(verdict, Verdict::Satisfied), "{action:?}: {verdict:?}");
    }
}

#[test]
fn absent_cluster_gets_everything() {
    for action in ALL {
        assert!(!change(verdict(&World::bare(), action, true)).ops.is_empty(), "{action:?}");
    }
}

#[test]
fn unknown_cluster_has_unknown_verdicts() {
    let mut world = World::bare();
    world.cluster = Cluster::Unknown { reason: "time-out".into() };
    for action in ALL {
        assert!(matches!(verdict(&world, action, true), Verdict::Unknown(reason) if reason == "time-out"));
    }
}

#[test]
fn drift_is_reported_and_only_its_set_is_applied() {
    let mut world = healthy();
    let router = world
        .live_mut()
        .objects
        .iter_mut()
        .find(|(name, _)| name.kind == "DaemonSet" && name.to_string().contains("kube-router"));
    let (name, object) = router.expect("the firewall");
    let name = name.to_string();
    object.as_mut().unwrap()["spec"]["template"]["spec"]["hostNetwork"] = false.into();
    let drift = change(verdict(&world, Action::Network, false));
    assert_eq!(
        drift.diff,
        ["kube-router:", &format!("~ {name} spec.template.spec.hostNetwork: found false, wanted true")]
    );
    assert_eq!(drift.ops.len(), 1);
    let first = world.live_mut().objects.keys().next().unwrap().clone();
    world.live_mut().objects.insert(first.clone(), None);
    assert!(change(verdict(&world, Action::Network, false)).diff.contains(&format!("+ {first}")));
}

#[test]
fn new_kube_router_version_leaves_flannel_alone() {
    let mut world = healthy();
    world.spec.network.kube_router = Some("v2.2.1".parse().unwrap());
    let all = change(verdict(&world, Action::Network, false));
    assert_eq!(all.ops.iter().map(|op| op.what.as_str()).collect::<Vec<_>>(), ["apply kube-router"]);
    assert!(all.diff.len() == 2 && all.diff[1].contains("kube-router:v2.2.1"), "{:?}", all.diff);
    assert_eq!(all.disrupts, None, "evicts no pods");
}

#[test]
fn coredns_is_spread_if_two_nodes_can_run_it() {
    let mut world = healthy();
    world.live_mut().coredns_pods.values_mut().for_each(|pod| pod.node = Some("cp1".into()));
    assert_eq!(change(verdict(&world, Action::CorednsSpread, false)).ops[0].kind, "cluster.coredns");
    let taint = NodeTaint { key: "x".into(), value: None, effect: "NoSchedule".into() };
    for node in world.live_mut().nodes.values_mut().skip(1) {
        node.taints.push(taint.clone());
    }
    assert!(matches!(verdict(&world, Action::CorednsSpread, false), Verdict::Satisfied));
}

/// As after `etcd recover`: the pods will start on the only node, before the others have joined again.
#[test]
fn coredns_on_deleted_nodes_does_not_count() {
    let mut world = healthy();
    world.live_mut().nodes.retain(|name, _| name.as_str() == "cp1");
    assert_eq!(change(verdict(&world, Action::CorednsSpread, false)).ops[0].kind, "cluster.coredns");
}

#[test]
fn bootstrap_tokens_are_deleted() {
    let mut world = healthy();
    world.live_mut().tokens = vec!["abcdef".into()];
    assert!(change(verdict(&world, Action::Tokens, false)).diff[0].contains("1 bootstrap tokens"));
    let mut unfinished = healthy();
    unfinished.live_mut().cluster_info = false;
    assert!(change(verdict(&unfinished, Action::Tokens, true)).diff[0].contains("this run's"));
}

#[test]
fn health_check_names_failed_conditions() {
    let mut world = healthy();
    let changed = change(verdict(&world, Action::HealthCheck, true));
    let Work::Cluster(ClusterOp::HealthCheck { probe: Some(_), nodes, .. }) = &changed.ops[0].work else {
        panic!("{changed:?}")
    };
    assert_eq!(nodes.len(), 4);
    let live = world.live_mut();
    live.nodes.values_mut().next_back().unwrap().ready = false;
    live.static_pods.remove(&("cp2".parse().unwrap(), "etcd".into()));
    live.daemon_sets.values_mut().for_each(|rollout| rollout.available = 1);
    let broken = change(verdict(&world, Action::HealthCheck, false));
    assert_eq!(
        broken.diff,
        [
            "~ node w1 isn't Ready",
            "~ etcd isn't running on cp2",
            "~ DaemonSet kube-system/kube-proxy is available on 1 of 2 nodes"
        ]
    );
    assert!(matches!(&broken.ops[0].work, Work::Cluster(ClusterOp::HealthCheck { probe: None, .. })));
}

#[test]
fn test_pods_run_again_until_they_succeed() {
    let mut world = healthy();
    world.live_mut().untested.insert("elsewhere".parse().unwrap());
    assert!(!verdict(&world, Action::HealthCheck, false).is_change());
    world.live_mut().untested.insert("w1".parse().unwrap());
    let again = change(verdict(&world, Action::HealthCheck, false));
    assert_eq!(again.diff[0], "~ the last health check failed, was interrupted, or left out a node");
    assert!(matches!(&again.ops[0].work, Work::Cluster(ClusterOp::HealthCheck { probe: Some(_), .. })));
}
