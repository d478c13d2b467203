//! Upgrade plans for clusters before, during and after an upgrade.

use self::world::World;
use super::*;
use crate::{
    model::{
        kubernetes::drain::{Loss, NodePod, OnBlocked},
        run::{
            op::{ClusterOp, Work},
            plan::{Item, Verdict},
        },
        spec::{cluster::NodeSpec, node::Role},
        state::{
            facts::{Disk, Etcd, EtcdMember},
            live::{LiveNode, PodSeen},
            observe::{FileSeen, PackageSeen},
            rolling::{Budget, DeadWebhook, MaxUnavailable, Stops},
        },
        value::name::ClusterName,
    },
    plan::expand,
    playbook,
};

mod refusals;
mod runtime;
mod world;

const OLDER: &str = "1.6.20~ds1-1+deb12u2";
const NEWER: &str = "1.6.20~ds1-1+deb12u3";

const STAMP: &str = "/var/lib/kbootstrap/stamps/kubeadm-upgrade";

/// Changes of every plan here, because the machines are bare.
const BROUGHT: [&str; 2] = ["packages.repository", "runtime.images"];

fn name(text: &str) -> NodeName {
    text.parse().unwrap()
}

/// A pod with an `emptyDir`.
fn cache() -> NodePod {
    let (local, controller) = (vec![Loss::EmptyDir("tmp".into())], Some("ReplicaSet".into()));
    NodePod { namespace: "default".into(), name: "cache".into(), local, controller, ..NodePod::default() }
}

fn pod(image: &str) -> PodSeen {
    PodSeen { image: image.into(), ready: true, ..PodSeen::default() }
}

fn changes(plan: &Plan, node: &str) -> Vec<String> {
    let chain = plan.chains.iter().find(|chain| chain.owner == Owner::Node(name(node))).unwrap();
    chain.items.iter().filter(|item| item.verdict.is_change()).map(|item| item.step.to_string()).collect()
}

/// What a node waits for during its upgrade, in order.
fn waits(plan: &Plan, node: &str) -> Vec<Gate> {
    let chain = plan.chains.iter().find(|chain| chain.owner == Owner::Node(name(node))).unwrap();
    let all = chain.items.iter().flat_map(|item| item.waits.clone());
    all.filter(|gate| !matches!(gate, Gate::AllPreflightPassed | Gate::Downloaded(_) | Gate::Prepared)).collect()
}

/// An upgrade to another patch changes no source, but apt may refuse the one that a node has.
#[test]
fn repository_is_checked_for_packages_alone() {
    let mut world = World::new("1.30.14");
    world.kubelet("w1", "1.30.13");
    // Without copies of the key, the repository's step is no change.
    world.seen("w1").commands.clear();
    let plan = world.plan();
    let chain = plan.chains.iter().find(|chain| chain.owner == Owner::Node(name("w1"))).unwrap();
    let check = chain.items.iter().find(|item| item.step.as_str() == "preflight.repository").unwrap();
    assert!(matches!(check.verdict, Verdict::Probe(_)), "{:?}", check.verdict);
}

#[test]
fn upgrade_has_a_fixed_order() {
    let mut world = World::new("1.31.13");
    world.terms.max_unavailable = MaxUnavailable::Number(2);
    let plan = world.plan();
    assert_eq!(plan.refusals().count(), 0);
    assert_eq!(
        changes(&plan, "cp1"),
        [
            "packages.repository",
            "runtime.images",
            "upgrade.fetch",
            "upgrade.flags",
            "upgrade.backup",
            "upgrade.kubeadm-package",
            "upgrade.server-others-healthy",
            "upgrade.server-etcd-leader",
            "upgrade.server-divert-traffic",
            "upgrade.kubeadm",
            "upgrade.server-healthy",
            "upgrade.server-return-traffic",
            "upgrade.others-healthy",
            "upgrade.etcd-leader",
            "upgrade.divert-traffic",
            "upgrade.drain",
            "packages.install",
            "upgrade.kubelet",
            "upgrade.healthy",
            "upgrade.return-traffic",
            "upgrade.uncordon"
        ]
    );
    let (served, rolled) = (|node: &str| Gate::Served(name(node)), |node: &str| Gate::Rolled(name(node)));
    assert_eq!(waits(&plan, "cp1"), [rolled("cp3")]);
    assert_eq!(waits(&plan, "cp2"), [served("cp1"), rolled("cp1")]);
    assert_eq!(waits(&plan, "cp3"), [served("cp2")]);
    assert_eq!(waits(&plan, "w1"), [rolled("cp2")]);
    assert_eq!(waits(&plan, "w2"), [rolled("cp2")]);
    // The last control plane is out of service only once, for both its servers and its kubelet.
    assert_eq!(
        changes(&plan, "cp3")[5..],
        [
            "upgrade.kubeadm-package",
            "upgrade.others-healthy",
            "upgrade.etcd-leader",
            "upgrade.divert-traffic",
            "upgrade.kubeadm",
            "upgrade.drain",
            "packages.install",
            "upgrade.kubelet",
            "upgrade.healthy",
            "upgrade.return-traffic",
            "upgrade.uncordon"
        ]
    );
    assert_eq!(waits(&plan, "w3"), [Gate::Batch(0)]);
    assert!(plan.items().filter(|(_, item)| item.waits.contains(&Gate::Prepared)).count() == 6);
    let applies = |node: &str| {
        let chain = plan.chains.iter().find(|chain| chain.owner == Owner::Node(name(node))).unwrap();
        chain.items.iter().flat_map(|item| item.verdict.ops()).any(|op| op.what.starts_with("kubeadm upgrade apply"))
    };
    assert_eq!(["cp1", "cp2", "w1"].map(applies), [true, false, false]);
    // Every gate that an item waits for is opened by another one.
    let opened: Vec<&Gate> = plan.items().flat_map(|(_, item)| item.opens.gates()).collect();
    for gate in plan.items().flat_map(|(_, item)| &item.waits).filter(|gate| **gate != Gate::AllPreflightPassed) {
        assert!(opened.contains(&gate), "{gate:?}");
    }
}

#[test]
fn etcd_members_download_one_at_a_time() {
    let plan = World::new("1.31.13").plan();
    let turn = |node: &str| {
        let items = || plan.items().filter(|(owner, _)| **owner == Owner::Node(name(node))).map(|(_, item)| item);
        let first = items().find(|item| item.verdict.is_change()).unwrap();
        (first.waits.last().unwrap().clone(), items().find_map(|item| item.opens.gates().first().cloned()).unwrap())
    };
    for worker in ["w1", "w2"] {
        assert_eq!(turn(worker), (Gate::AllPreflightPassed, Gate::Downloaded(0)));
    }
    assert_eq!(turn("cp1"), (Gate::Downloaded(0), Gate::Downloaded(1)));
    assert_eq!(turn("cp2"), (Gate::Downloaded(1), Gate::Downloaded(2)));
    assert_eq!(turn("cp3"), (Gate::Downloaded(2), Gate::Prepared));
}

#[test]
fn interrupted_upgrade_is_resumed() {
    let mut world = World::new("1.31.13");
    world.rolled("cp1");
    // kubeadm finished on cp2, but kubelet wasn't upgraded.
    world.pods("cp2", "1.31.13");
    world.stamp("cp2", "v1.31.13 node\n");
    world.live.nodes.get_mut(&name("cp2")).unwrap().cordoned = true;
    // The first worker is done, but still cordoned.
    world.rolled("w3");
    world.live.nodes.get_mut(&name("w3")).unwrap().cordoned = true;
    let plan = world.plan();
    let none: [&str; 0] = [];
    let steps = changes(&plan, "cp1");
    assert!(!steps.iter().any(|step| step == "upgrade.kubeadm"), "{steps:?}");
    let of_roll = |node: &str| -> Vec<String> {
        changes(&plan, node)
            .into_iter()
            .filter(|step| step.starts_with("upgrade.") && !["upgrade.fetch", "upgrade.flags"].contains(&step.as_str()))
            .collect()
    };
    assert_eq!(of_roll("cp1"), none);
    assert_eq!(
        of_roll("cp2"),
        [
            "upgrade.others-healthy",
            "upgrade.etcd-leader",
            "upgrade.divert-traffic",
            "upgrade.drain",
            "upgrade.kubelet",
            "upgrade.healthy",
            "upgrade.return-traffic",
            "upgrade.uncordon"
        ]
    );
    assert!(of_roll("cp3").contains(&"upgrade.kubeadm".to_owned()));
    assert!(!of_roll("cp3").contains(&"upgrade.backup".to_owned()), "it's too late for a backup");
    assert_eq!(of_roll("w3"), ["upgrade.healthy", "upgrade.uncordon"]);
    // No kubelet is upgraded before the last API server.
    assert_eq!(waits(&plan, "cp2"), [Gate::Rolled(name("cp3"))]);
    assert_eq!(waits(&plan, "cp3"), []);
    // A control plane that is otherwise done also returns to the proxies.
    let mut late = World::new("1.31.13");
    late.rolled("cp1");
    late.live.nodes.get_mut(&name("cp1")).unwrap().cordoned = true;
    let left = changes(&late.plan(), "cp1");
    assert_eq!(left[left.len() - 3..], ["upgrade.healthy", "upgrade.return-traffic", "upgrade.uncordon"]);
    // Unfinished nodes go first.
    assert_eq!(waits(&plan, "w3"), [Gate::Rolled(name("cp2"))]);
    assert_eq!(waits(&plan, "w1"), [Gate::Batch(0)]);
}

#[test]
fn restarting_etcd_member_is_waited_for() {
    let mut world = World::new("1.31.13");
    world.seen("cp1").facts.kubernetes.etcd = None;
    let plan = world.plan();
    assert!(!plan.settling && plan.refusals().next().is_some(), "kbootstrap hasn't restarted it");
    world.rolled("cp1");
    assert!(world.plan().settling);
    world.seen("w1").facts.disks.clear();
    world.seen("w1").facts.disks.insert("/".into(), Disk { size_bytes: 20 << 30, free_bytes: 1 });
    assert!(!world.plan().settling, "waiting doesn't free space");
}

#[test]
fn a_witness_has_a_member_of_etcd_and_no_api_server() {
    let mut world = World::new("1.31.13");
    world.spec.etcd = crate::model::spec::etcd::EtcdLayout::Service;
    world.spec.witness = Some(name("w1"));
    let mut etcd = world.seen("cp2").facts.kubernetes.etcd.clone().unwrap();
    etcd.members.push(EtcdMember { id: "w1".into(), name: "w1".into(), ..EtcdMember::default() });
    for node in ["cp1", "cp2", "cp3", "w1"] {
        world.seen(node).facts.kubernetes.etcd = Some(etcd.clone());
    }
    assert_eq!(world.plan().refusals().count(), 0);
    world.seen("w1").facts.kubernetes.etcd = None;
    assert_eq!(world.refused("upgrade.etcd"), "the etcd member on w1 doesn't answer");
}

#[test]
fn certificates_of_the_etcd_service_are_renewed_in_the_turn_of_their_node() {
    let mut world = World::new("1.31.13");
    assert!(changes(&world.plan(), "cp1").iter().all(|step| !step.starts_with("upgrade.etcd-c")), "kubeadm does that");
    world.spec.etcd = crate::model::spec::etcd::EtcdLayout::Service;
    world.spec.witness = Some(name("w1"));
    let plan = world.plan();
    let of_server = ["upgrade.etcd-client", "upgrade.kubeadm"];
    let of_member = ["upgrade.drain", "upgrade.etcd-certificate", "upgrade.healthy"];
    for node in ["cp1", "cp3", "w1"] {
        let steps = changes(&plan, node);
        let at = |step: &str| steps.iter().position(|other| other == step);
        assert!(of_member.map(|step| at(step).unwrap()).is_sorted(), "{steps:?}");
        assert_eq!(at(of_server[0]).map(|at| steps[at + 1].as_str()), (node != "w1").then_some(of_server[1]));
    }
    assert!(changes(&plan, "w2").iter().all(|step| !step.starts_with("upgrade.etcd")));
}

#[test]
fn witness_pulls_etcd_before_any_node_changes() {
    let mut world = World::new("1.31.13");
    world.spec.etcd = crate::model::spec::etcd::EtcdLayout::Service;
    let steps = world.steps();
    // Known only after the steps are made.
    world.spec.witness = Some(name("w1"));
    let cluster = Cluster::Live(Box::new(world.live.clone()));
    let input = Input { base: world.base(&steps, &cluster), rolling: &world.rolling, later: &[], terms: world.terms };
    let plan = build(&input).unwrap();
    let pulls = |item: &Item| matches!(&item.verdict, Verdict::Change(it) if it.diff.concat().contains("/etcd:"));
    let is_worker = |owner: &Owner| matches!(owner, Owner::Node(node) if node.as_str().starts_with('w'));
    let pulled = plan.items().filter(|(owner, item)| is_worker(owner) && pulls(item));
    let pulled: Vec<_> = pulled.map(|(owner, item)| (owner.clone(), item.turn.clone())).collect();
    assert_eq!(pulled, [(Owner::Node(name("w1")), Some(Gate::Prepared))]);
}

#[test]
fn static_pod_of_etcd_gets_a_snapshot_before_another_minor_version() {
    for (from, to, running, is_needed) in [
        ("1.33.13", "1.34.13", "3.5.34", true),
        ("1.34.13", "1.35.12", "3.6.5", false),
        ("1.36.8", "1.37.3", "3.6.16", true),
        ("1.36.8", "1.37.3", "3.7.0", false),
    ] {
        let mut world = World::new(to);
        world.pods("cp1", from);
        let image = format!("registry.k8s.io/etcd:{running}-0");
        world.live.static_pods.insert((name("cp1"), "etcd".to_owned()), pod(&image));
        world.seen("cp1").facts.kubernetes.etcd.as_mut().unwrap().version = running.into();
        let steps = changes(&world.plan(), "cp1");
        let mut before = steps.iter().take_while(|step| *step != "upgrade.kubeadm");
        assert_eq!(before.any(|step| step == "upgrade.etcd-log"), is_needed, "{steps:?}");
    }
}

#[test]
fn a_batch_leaves_every_zone_a_worker() {
    let mut world = World::new("1.31.13");
    let zone = |world: &mut World, node: &str, zone: &str| {
        let node = world.spec.nodes.iter_mut().find(|other| other.name.as_str() == node).unwrap();
        node.zone = Some(zone.parse().unwrap());
    };
    world.terms.max_unavailable = MaxUnavailable::Percent(100);
    for (node, its) in [("w1", "a"), ("w2", "a"), ("w3", "b")] {
        zone(&mut world, node, its);
    }
    let plan = world.plan();
    assert_eq!(waits(&plan, "w1"), [Gate::Rolled(name("cp2"))]);
    assert_eq!(waits(&plan, "w3"), [Gate::Rolled(name("cp2"))]);
    assert_eq!(waits(&plan, "w2"), [Gate::Batch(0)]);
    // Each has its own zone: two of three go, because all at once would be an outage.
    zone(&mut world, "w2", "c");
    let plan = world.plan();
    assert_eq!(waits(&plan, "w2"), [Gate::Rolled(name("cp2"))]);
    assert_eq!(waits(&plan, "w3"), [Gate::Batch(0)]);
}

#[test]
fn interrupted_upgrade_is_finished_if_the_next_one_cannot_begin() {
    // The control planes have 1.36, and the next version is 1.37.
    let finishes = |worker: &str, version: &str| {
        let mut world = World::new("1.37.3");
        world.spec.witness = Some(name("w1"));
        for node in ["cp1", "cp2", "cp3", "w1", "w2", "w3"] {
            world.kubelet(node, "1.36.8");
            world.pods(node, "1.36.8");
        }
        world.kubelet(worker, version);
        let release = unfinished(&world.spec, &world.live, world.spec.kubernetes());
        release.is_some_and(|release| release.kubernetes.minor() == 36)
    };
    assert!(!finishes("w1", "1.36.8"));
    assert!(!finishes("w2", "1.35.12"), "a worker may skip a version");
    assert!(finishes("w2", "1.33.13"), "its kubelet would be too old");
    assert!(finishes("w1", "1.35.12"), "the witness has an older etcd");
}

#[test]
fn interrupted_apply_is_repeated() {
    let mut world = World::new("1.31.13");
    // The static pods are new, but nothing shows what came after them.
    world.pods("cp2", "1.31.13");
    let plan = world.plan();
    let ops = plan.items().flat_map(|(owner, item)| item.verdict.ops().iter().map(move |op| (owner, op)));
    let applied: Vec<&Owner> =
        ops.filter(|(_, op)| op.what.starts_with("kubeadm upgrade apply")).map(|(owner, _)| owner).collect();
    assert_eq!(applied.len(), 1);
}

#[test]
fn upgrade_is_due_only_for_known_older_versions() {
    let due = |world: &World| {
        let steps = world.spec.nodes.iter().map(|node| (node.name.clone(), Vec::new())).collect();
        is_due(&build::Input {
            spec: &world.spec,
            steps: &steps,
            cluster_steps: &[],
            observations: &world.observations,
            cluster: &Cluster::Live(Box::new(world.live.clone())),
        })
    };
    assert!(due(&World::new("1.31.13")));
    let mut world = World::new("1.30.14");
    assert!(!due(&world));
    world.live.static_pods.remove(&(name("cp1"), "kube-scheduler".to_owned()));
    assert!(!due(&world), "a missing manifest isn't an older version");
    world.live.static_pods.insert((name("cp2"), "etcd".to_owned()), pod("registry.k8s.io/etcd:3.5.15-0"));
    assert!(!due(&world), "the etcd of an earlier release waits for `upgrade`");
    world.spec.overrides.cluster = serde_json::from_str(r#"{"etcd":{"local":{"imageTag":"3.5.21-0"}}}"#).unwrap();
    assert!(due(&world));
    let mut world = World::new("1.30.14");
    world.live.nodes.get_mut(&name("w1")).unwrap().cordoned = true;
    assert!(due(&world), "an interrupted upgrade left a node cordoned");
    let mut world = World::new("1.31.13");
    world.live.nodes.remove(&name("w3"));
    assert!(!due(&world), "a node must join first");
    let mut world = World::new("1.30.14");
    world.rolled("cp1");
    assert!(!due(&world), "somebody has started an upgrade to a newer version");
}

#[test]
fn upgraded_cluster_needs_no_changes() {
    let mut world = World::new("1.31.13");
    for node in ["cp1", "cp2", "cp3", "w1", "w2", "w3"] {
        world.rolled(node);
    }
    for step in world.plan().items().filter(|(_, item)| item.verdict.is_change()).map(|(_, item)| item.step.as_str()) {
        assert!(BROUGHT.contains(&step), "{step}");
    }
}

#[test]
fn single_control_plane_stays_in_its_proxies() {
    let mut world = World::new("1.31.13");
    for gone in ["cp2", "cp3"] {
        world.spec.nodes.retain(|node| node.name != name(gone));
        world.observations.remove(&name(gone));
        world.live.nodes.remove(&name(gone));
    }
    world.seen("cp1").facts.kubernetes.etcd.as_mut().unwrap().members.truncate(1);
    let plan = world.plan();
    assert_eq!(plan.refusals().count(), 0);
    let diverts = |op: &crate::model::run::op::Op| {
        matches!(&op.work, Work::Cluster(ClusterOp::Divert { .. } | ClusterOp::MoveEtcdLeader { .. }))
    };
    assert!(!plan.items().flat_map(|(_, item)| item.verdict.ops()).any(diverts));
}
