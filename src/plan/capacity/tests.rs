use proptest::prelude::*;
use serde_json::{from_value, json};

use super::autoscale::{Decision, Move, decide, drain};
use super::records::{PATIENCE, is_foreign, obstacle};
use super::{cost::cost, template::STARTING};
use crate::inventory::{Places, parse};
use crate::model::{
    capacity::{
        ledger::{Ledger, Machine, State},
        load::{Container, Load, Node, Pod, Resources, Size, Waiting},
        pool::{LABEL, Source},
        price::Price,
    },
    kubernetes::placement::{HOSTNAME, Rule},
    spec::cluster::ClusterSpec,
    state::facts::{ClusterIdentity, Kubernetes},
};
use crate::render::taints;

const GIB: u64 = 1 << 30;
const GPU: &str = "example.com/gpu";

/// A control plane for 10, the worker w1 for 40, and a pool. All machines have 2 CPUs and 16 GiB.
struct World {
    spec: ClusterSpec,
    load: Load,
    ledger: Ledger,
}

impl World {
    fn new(members: usize, pool: &str) -> Self {
        let mut text = format!(
            "[cluster]\nname = 'a'\nkubernetes = '1.31.13'\n\
             [[pool]]\nname = 'web'\ncpu = 2\nmemory = '16Gi'\nmax = 3\ncreate = 'a'\ndelete = 'b'\nprice = 33.33\n{pool}\n\
             [[node]]\nname = 'cp1'\naddress = '10.0.0.1'\nrole = 'control-plane'\nprice = 10\n\
             [[node]]\nname = 'w1'\naddress = '10.0.0.2'\nrole = 'worker'\nprice = 40\n"
        );
        for at in 1..=members {
            text += &format!("[[node]]\nname = 'web-{at}'\naddress = '10.0.1.{at}'\nrole = 'worker'\npool = 'web'\n");
        }
        let spec = parse("x.toml", &text, &Places::default()).unwrap();
        let mut load = Load::default();
        for node in &spec.nodes {
            let labels = node.labels.iter().map(|(key, value)| (key.to_string(), value.to_string()));
            let live = Node {
                name: node.name.to_string(),
                labels: labels.chain([(HOSTNAME.to_owned(), node.name.to_string())]).collect(),
                taints: taints::of(&spec, node),
                allocatable: Resources {
                    size: Size { cpu: 2000, memory: 16 * GIB },
                    other: [("pods".into(), 110)].into(),
                },
                is_ready: true,
                ..Node::default()
            };
            load.nodes.insert(live.name.clone(), live);
        }
        Self { spec, load, ledger: Ledger::default() }
    }

    /// Without a node, it waits.
    fn pod(&mut self, node: &str, cpu: u64) -> &mut Pod {
        let size = Size { cpu, memory: 0 };
        self.load.pods.push(Pod {
            namespace: "shop".into(),
            name: format!("p{}", self.load.pods.len()),
            workload: "Deployment/web".into(),
            node: (!node.is_empty()).then(|| node.to_owned()),
            waiting: node.is_empty().then(Waiting::default),
            requests: Resources { size, ..Resources::default() },
            containers: vec![Container { name: "main".into(), requests: size, ..Container::default() }],
            ..Pod::default()
        });
        self.load.pods.last_mut().unwrap()
    }

    fn record(&mut self, name: &str, state: State) -> &mut Machine {
        let machine = Machine { created: true, ..Machine::new(&self.spec.pools[0], state) };
        self.ledger.machines.entry(name.parse().unwrap()).insert_entry(machine).into_mut()
    }

    fn node(&mut self, name: &str) -> &mut Node {
        self.load.nodes.get_mut(name).unwrap()
    }

    fn unlist(&mut self, name: &str) {
        self.spec.nodes.retain(|node| node.name.as_str() != name);
    }

    /// As after `node remove`. Its record stays.
    fn leave(&mut self, name: &str) {
        self.unlist(name);
        self.load.nodes.remove(name);
        self.load.pods.retain(|pod| pod.node.as_deref() != Some(name));
    }

    fn round(&mut self, now: i64) -> Decision {
        let decision = decide(&self.spec, &self.load, &self.ledger, now).unwrap();
        self.ledger.clone_from(&decision.ledger);
        decision
    }
}

fn names(moves: &[Move]) -> Vec<&str> {
    moves.iter().map(|it| it.node.as_str()).collect()
}

fn problems(decision: &Decision) -> Vec<&str> {
    decision.problems.iter().map(|it| it.name.as_str()).collect()
}

#[test]
fn waiting_pods_get_as_many_nodes_as_they_fill() {
    let mut world = World::new(0, "");
    world.pod("w1", 2000);
    for cpu in [500, 1500, 1000, 1000] {
        world.pod("", cpu);
    }
    assert!(world.round(5).add.is_empty(), "they have only just begun to wait");
    assert_eq!(names(&world.round(60).add), ["web-1", "web-2"]);
    assert_eq!(names(&world.round(70).add), ["web-1", "web-2"], "a killed run is continued, and adds no more");
    world.pod("", 2000);
    world.pod("", 2000);
    let full = world.round(80);
    assert_eq!((full.add.len(), full.unhelped[0].why.as_str()), (3, "pool web has its maximum of 3"));
}

#[test]
fn pods_that_no_new_node_helps_get_none() {
    let why = |pool: &str, change: &dyn Fn(&mut Pod)| {
        let mut world = World::new(0, pool);
        world.pod("w1", 2000);
        let daemon = world.pod("cp1", 100);
        (daemon.stays, daemon.workload) = (true, "DaemonSet/agent".into());
        daemon.placement.tolerations = from_value(json!([{"operator": "Exists"}])).unwrap();
        change(world.pod("", 1000));
        let decision = world.round(60);
        assert_eq!(decision.add.is_empty(), !decision.unhelped.is_empty());
        decision.unhelped.first().map(|it| it.why.clone()).unwrap_or_default()
    };
    let taint = "taints = ['gpu=a:NoSchedule']";
    assert_eq!(why("", &|pod| pod.requests.size.cpu = 1900), "");
    assert!(
        why("", &|pod| pod.requests.size.cpu = 1901)
            .contains("doesn't fit on a new node of any pool: web has too little cpu")
    );
    assert!(why("", &|pod| pod.requests.size.memory = 16 * GIB).contains("too little memory"));
    assert!(why("", &|pod| pod.requests.other = [(GPU.into(), 1)].into()).contains(GPU));
    assert!(why(taint, &|_| ()).contains("has the taint gpu"));
    assert_eq!(
        why(taint, &|pod| pod.placement.tolerations = from_value(json!([{"key": "gpu", "value": "a"}])).unwrap()),
        ""
    );
    assert!(
        why("", &|pod| pod.placement.node_labels = [(HOSTNAME.into(), "w1".into())].into()).contains("node selector")
    );
    assert!(why("", &|pod| pod.placement.unevaluated = Some(Rule::SameNode)).contains("pod affinity"));
    assert_eq!(why("", &|pod| pod.placement.node_labels = [(LABEL.into(), "web".into())].into()), "");
    let unbound = "pod has unbound immediate PersistentVolumeClaims";
    assert!(
        why("", &|pod| pod.waiting = Some(Waiting { since: 0, why: unbound.into() })).contains("waits for a volume")
    );
}

#[test]
fn pods_that_avoid_each_other_get_a_node_each() {
    let mut world = World::new(0, "");
    for node in ["w1", "", ""] {
        let pod = world.pod(node, 1);
        pod.labels = [("app".into(), "db".into())].into();
        pod.placement.avoids = from_value(json!([{"labelSelector": {"matchLabels": {"app": "db"}}}])).unwrap();
    }
    assert_eq!(world.round(60).add.len(), 2);
}

#[test]
fn pod_that_waits_for_an_unknown_reason_keeps_its_node() {
    let mut world = World::new(1, "");
    world.pod("w1", 2000);
    world.pod("", 100);
    for now in [60, 10_000] {
        let decision = world.round(now);
        assert!(decision.add.is_empty() && decision.remove.is_empty(), "{decision:?}");
    }
}

#[test]
fn idle_nodes_leave_one_at_a_time_down_to_the_minimum() {
    assert_eq!(names(&World::new(0, "min = 1").round(0).add), ["web-1"]);
    let mut world = World::new(3, "min = 1");
    world.pod("web-1", 900);
    world.pod("web-3", 100);
    assert!(world.round(0).remove.is_empty() && world.round(599).remove.is_empty());
    let decision = world.round(600);
    assert_eq!(names(&decision.remove), ["web-2"]);
    let kept: Vec<&str> = decision.keep.iter().map(|it| it.why.as_str()).collect();
    assert_eq!(kept, ["the pool's minimum is 1", "it's idle, and leaves after 10m"]);
}

#[test]
fn nodes_with_data_or_work_stay() {
    let why = |change: &dyn Fn(&mut World)| {
        let mut world = World::new(1, "");
        world.round(0);
        change(&mut world);
        let decision = world.round(600);
        assert_eq!(decision.remove.is_empty(), world.ledger.machines.values().all(|it| it.idle_since.is_none()));
        decision.keep.first().map(|it| it.why.clone()).unwrap_or_default()
    };
    assert_eq!(why(&|world| world.pod("web-1", 1500).stays = true), "");
    assert_eq!(why(&|world| world.pod("web-1", 1).requests.size.cpu = 1000), "its capacity is needed");
    assert!(why(&|world| world.pod("web-1", 1).pinned = Some("has an emptyDir")).ends_with("has an emptyDir"));
    let spread = |rule: Rule, is_safe_to_evict: bool| {
        why(&|world| {
            world.pod("w1", 1);
            let pod = world.pod("web-1", 1);
            (pod.placement.unevaluated, pod.is_safe_to_evict) = (Some(rule), is_safe_to_evict);
        })
    };
    assert!(spread(Rule::ZoneSpread, false).contains("doesn't evaluate the topology spread"));
    assert_eq!([spread(Rule::ZoneSpread, true), spread(Rule::NodeSpread, false)], ["", ""]);
    assert!(spread(Rule::AllNodesSpread, false).starts_with("no other node has room"));
    assert!(why(&|world| world.load.nodes.get_mut("web-1").unwrap().volume = Some("pv".into())).contains("volume pv"));
    assert!(why(&|world| world.load.nodes.get_mut("web-1").unwrap().is_ready = false).contains("not ready"));
    let same_port = |world: &mut World| {
        for node in ["w1", "web-1"] {
            world.pod(node, 1).placement.host_ports = vec![(80, "TCP".into())];
        }
    };
    assert!(why(&same_port).starts_with("no other node has room"));
}

#[test]
fn two_nodes_do_not_count_on_the_same_room() {
    let mut world = World::new(2, "");
    for (node, cpu) in [("w1", 1500), ("web-1", 400), ("web-2", 400), ("web-2", 400)] {
        world.pod(node, cpu);
    }
    world.round(0);
    assert_eq!(world.ledger.machines.values().filter(|it| it.idle_since.is_some()).count(), 1);
}

#[test]
fn no_machine_is_forgotten() {
    let mut world = World::new(1, "");
    world.pod("web-1", 2000);
    world.record("web-2", State::Member);
    world.record("web-3", State::Joining).failed_since = Some(0);
    world.record("old-1", State::Member).pool = "old".parse().unwrap();
    let decision = world.round(PATIENCE - 1);
    assert_eq!([names(&decision.add), names(&decision.remove), problems(&decision)], [["web-3"], ["web-2"], ["old-1"]]);
    assert_eq!(names(&world.round(PATIENCE).remove), ["web-2", "web-3"]);
    assert_eq!(world.ledger.machines.len(), 4, "only a deletion ends a record");
}

#[test]
fn machines_in_use_are_never_deleted() {
    let mut world = World::new(1, "");
    world.record("web-1", State::Leaving);
    world.record("w1", State::Leaving);
    assert!(
        world.round(0).remove.is_empty(),
        "one drain was blocked, and the user has taken the other node out of its pool"
    );
    world.spec.nodes.pop();
    let refused = decide(&world.spec, &world.load, &world.ledger, 0).unwrap_err();
    assert!(refused.message().contains("not in the inventory"), "{refused}");
}

#[test]
fn a_rule_that_is_not_evaluated_is_named() {
    let mut world = World::new(0, "");
    world.pod("", 100).placement.unevaluated = Some(Rule::ZoneAntiAffinity);
    assert!(world.round(60).unhelped[0].why.starts_with("kbootstrap doesn't evaluate its anti-affinity"));
}

#[test]
fn the_drain_accepts_what_annotations_allow() {
    let (mut world, name) = (World::new(1, ""), "web-1".parse().unwrap());
    world.pod("w1", 1).is_safe_to_evict = true;
    assert!(!drain(&world.spec, &world.load, &name).delete_emptydir_data);
    world.pod("web-1", 1).is_safe_to_evict = true;
    assert!(drain(&world.spec, &world.load, &name).delete_emptydir_data);
}

#[test]
fn state_that_is_not_known_to_be_ours_is_foreign() {
    let ours = ClusterIdentity::lab(1);
    let joined = |cluster: Option<u8>| {
        let identity = cluster.map(ClusterIdentity::lab);
        Kubernetes { identity, configs: vec!["kubelet.conf".into()], ..Kubernetes::default() }
    };
    let machines = [Kubernetes::default(), joined(Some(1)), joined(Some(2)), joined(None)];
    assert_eq!(machines.map(|it| is_foreign(&it, Some(&ours))), [false, false, true, true]);
}

#[test]
fn a_volume_keeps_the_machine_and_the_name_of_a_removed_node() {
    let mut world = World::new(1, "min = 1");
    world.round(0);
    world.leave("web-1");
    world.load.tied = [("web-1".into(), "pv".into()), ("web-2".into(), "older".into())].into();
    let decision = world.round(1);
    assert_eq!((names(&decision.add), decision.remove.len()), (vec!["web-3"], 0));
    assert!(decision.problems[0].why.contains("volume pv"));
    world.load.tied.clear();
    assert_eq!(names(&world.round(2).remove), ["web-1"]);
}

#[test]
fn a_removal_continues_only_while_nothing_pins_the_node() {
    let mut world = World::new(1, "");
    let machine = world.record("web-1", State::Leaving).clone();
    world.node("web-1").is_cordoned = true;
    world.pod("web-1", 1).pinned = Some("is part of a running Job");
    let decision = world.round(0);
    assert!(decision.remove.is_empty() && decision.problems[0].why.contains("Job"), "{decision:?}");
    world.load.pods.clear();
    assert_eq!(names(&world.round(1).remove), ["web-1"]);
    world.spec.nodes[2].pool = None;
    assert!(obstacle(&world.spec, &world.load, &world.spec.nodes[2].name, &machine).is_some());
}

#[test]
fn records_outlast_a_change_between_spares_and_programs() {
    let mut world = World::new(1, "");
    let programs = std::mem::replace(&mut world.spec.pools[0].source, Source::Spares(Vec::new()));
    world.record("web-2", State::Joining);
    world.record("web-3", State::Member);
    let decision = world.round(0);
    assert!(decision.add.is_empty() && decision.remove.is_empty(), "{decision:?}");
    assert_eq!(problems(&decision), ["web-2", "web-3"]);
    world.spec.pools[0].source = programs;
    assert_eq!(names(&world.round(1).remove), ["web-2", "web-3"]);
    assert_eq!(world.ledger.machines.values().map(|it| it.created).collect::<Vec<_>>(), [false, true, true]);
}

#[test]
fn broken_members_are_no_surplus() {
    let mut world = World::new(3, "min = 1");
    world.node("web-2").is_ready = false;
    world.load.nodes.remove("web-3");
    world.round(0);
    let decision = world.round(600);
    assert_eq!((decision.remove.len(), problems(&decision)), (0, vec!["web-2", "web-3"]));
    assert!(decision.problems[0].hint.ends_with("kbootstrap node remove web-2 --dead"));
}

#[test]
fn nodes_of_an_old_backup_are_only_reported() {
    let mut world = World::new(2, "min = 1");
    world.record("web-1", State::Leaving);
    world.node("web-1").is_ready = false;
    world.unlist("web-1");
    world.unlist("web-2");
    let decision = world.round(0);
    assert_eq!([names(&decision.add), names(&decision.remove)], [vec!["web-3"], vec![]]);
    assert_eq!(problems(&decision), ["web-1", "web-2"]);
}

#[test]
fn a_new_node_lacks_the_own_labels_of_a_member() {
    let mut world = World::new(1, "");
    world.node("web-1").labels.insert("disk".into(), "ssd".into());
    world.pod("web-1", 2000);
    world.pod("", 100).placement.node_labels = [("disk".into(), "ssd".into())].into();
    assert!(world.round(60).add.is_empty());
}

#[test]
fn a_disproved_estimate_counts_again_only_for_another_size() {
    let mut world = World::new(1, "");
    world.node("web-1").allocatable.size.cpu = 1500;
    let daemon = world.pod("web-1", 100);
    (daemon.stays, daemon.workload) = (true, "DaemonSet/agent".into());
    world.pod("w1", 2000);
    world.pod("", 1401);
    assert!(world.round(60).add.is_empty());
    world.leave("web-1");
    assert!(world.round(70).add.is_empty());
    world.spec.pools[0].size.cpu = 4000;
    assert_eq!(world.round(80).add.len(), 1);
}

#[test]
fn members_of_an_earlier_size_are_no_examples() {
    let mut world = World::new(1, "");
    world.pod("", 3000);
    assert!(world.round(60).add.is_empty());
    world.spec.pools[0].size.cpu = 4000;
    assert_eq!(names(&world.round(70).add), ["web-2"]);
}

#[test]
fn a_failing_pool_pauses_and_the_next_one_helps() {
    let other = "[[pool]]\nname = 'more'\ncpu = 2\nmemory = '16Gi'\nmax = 1\ncreate = 'a'\ndelete = 'b'";
    let mut world = World::new(0, other);
    for node in ["w1", "", ""] {
        world.pod(node, 2000);
    }
    world.record("web-1", State::Joining).failed_since = Some(0);
    let decision = world.round(60);
    assert_eq!(names(&decision.add), ["web-1", "more-1"]);
    assert!(decision.unhelped[0].why.starts_with("pool web is paused"));
    assert_eq!(names(&world.round(PATIENCE).remove), ["web-1"]);
    world.ledger.machines.retain(|_, machine| machine.state != State::Leaving);
    assert_eq!(names(&world.round(PATIENCE + 599).add), ["more-1"]);
    assert_eq!(names(&world.round(PATIENCE + 600).add), ["more-1", "web-1"]);
}

#[test]
fn pods_wait_for_the_device_plugin_of_a_new_node() {
    let mut world = World::new(2, "idle = '5s'");
    world.node("web-1").allocatable.other.insert(GPU.into(), 1);
    world.node("web-2").ready_since = 1000;
    for node in ["web-1", ""] {
        world.pod(node, 1).requests.other = [(GPU.into(), 1)].into();
    }
    for now in [1000, 1100] {
        let Decision { add, remove, unhelped, .. } = world.round(now);
        assert_eq!((add.len(), remove.len(), unhelped.len()), (0, 0, 0));
    }
    let decision = world.round(1000 + STARTING);
    assert!(decision.add.is_empty() && decision.unhelped[0].why.contains(GPU), "{decision:?}");
}

#[test]
fn only_a_lasting_pool_taints_the_control_planes() {
    for (pool, taints) in [("", 0), ("min = 1", 1), ("min = 1\ntaints = ['gpu:NoSchedule']", 0)] {
        let mut spec = World::new(1, pool).spec;
        spec.nodes.retain(|node| node.name.as_str() != "w1");
        assert_eq!(taints::of(&spec, &spec.nodes[0]).len(), taints, "{pool}");
    }
}

#[test]
fn a_pod_pays_its_share_of_its_node() {
    let mut world = World::new(0, "");
    world.pod("w1", 1000).requests.size.memory = 4 * GIB;
    world.pod("", 500);
    let usage = [(("shop".into(), "p0".into()), Size { cpu: 200, memory: 0 })].into();
    let history = [(("shop".into(), "Deployment/web".into(), "main".into()), Size { cpu: 200, memory: GIB })].into();
    let cost = cost(&world.spec, &world.load, Some(&usage), Some(&history));
    let rows: Vec<_> =
        cost.rows.iter().map(|row| (row.name.as_str(), row.by_requests.0, row.by_use.unwrap().0)).collect();
    assert_eq!(rows, [("shop", 1500, 200), ("(idle workers)", 2500, 3800), ("(idle control planes)", 1000, 1000)]);
    assert_eq!(cost.requests.unwrap()[0].better, Size { cpu: 230, memory: 1184 << 20 });
    assert!(cost.could_go.is_empty());
}

#[test]
fn components_get_no_advice() {
    for (namespace, suggestions) in [("shop", 1), ("kube-system", 0), ("argocd", 0), ("metallb-system", 0)] {
        let mut world = World::new(0, "");
        world.pod("w1", 1000).namespace = namespace.into();
        let history = [((namespace.into(), "Deployment/web".into(), "main".into()), Size::default())].into();
        assert_eq!(cost(&world.spec, &world.load, None, Some(&history)).requests.unwrap().len(), suggestions);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, rng_seed: prop::test_runner::RngSeed::Fixed(38), ..ProptestConfig::default() })]

    /// Also with overcommitted nodes, and with one that isn't in the cluster.
    #[test]
    fn rows_add_up_to_the_prices(pods in prop::collection::vec((0..4_usize, 0..900_u64, 0..7_u8), 0..40)) {
        let mut world = World::new(3, "");
        world.load.nodes.remove("web-3");
        for (node, cpu, namespace) in pods {
            world.pod(["cp1", "w1", "web-1", "web-2"][node], cpu).namespace = format!("n{namespace}");
        }
        let cost = cost(&world.spec, &world.load, None, None);
        prop_assert_eq!(cost.total, Price(14_999));
        prop_assert_eq!(cost.rows.iter().map(|row| row.by_requests).sum::<Price>(), cost.total);
    }
}
