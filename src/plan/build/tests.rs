use super::*;
use crate::{
    model::{
        run::plan::{Gate, KeysGate},
        spec::etcd::EtcdLayout,
        state::{
            facts::{ClusterIdentity, Facts},
            live::Live,
            observe::Seen,
        },
    },
    plan::expand,
    playbook,
};

fn build(input: &Input) -> Plan {
    crate::plan::check::passed(super::build(input))
}

fn plan_of(cluster: Cluster, leader_has: impl Fn(&mut Facts)) -> Plan {
    plan_for(&step::testing::spec(), cluster, leader_has)
}

fn plan_for(spec: &ClusterSpec, cluster: Cluster, leader_has: impl Fn(&mut Facts)) -> Plan {
    let playbook = playbook::builtin();
    let steps = spec.nodes.iter().map(|node| (node.name.clone(), expand::node_steps(&playbook, spec, node))).collect();
    let observations = spec.nodes.iter().map(|node| {
        let mut seen = Seen::default();
        if node.name.as_str() == "cp1" {
            leader_has(&mut seen.facts);
        }
        (node.name.clone(), Observation::Seen(Box::new(seen)))
    });
    build(&Input {
        spec,
        steps: &steps,
        cluster_steps: &expand::cluster_steps(&playbook, spec),
        observations: &observations.collect(),
        cluster: &cluster,
    })
}

/// Two control planes and a witness.
fn with_witness() -> ClusterSpec {
    let mut spec = step::testing::spec();
    spec.nodes.retain(|node| node.name.as_str() != "cp3");
    spec.witness = Some("w1".parse().unwrap());
    spec.etcd = EtcdLayout::Service;
    spec
}

/// The state after an interrupted init: the CAs and the identity are on the leader's disk, so no item writes them.
fn founded(facts: &mut Facts) {
    let identity = ClusterIdentity::lab(1);
    let there = &mut facts.kubernetes;
    there.identity = Some(identity);
    there.shared_pki = crate::pki::SharedPath::ALL.iter().map(ToString::to_string).collect();
    there.ca_crt = Some("CA\n".into());
}

#[test]
fn all_nodes_pull_a_new_network_before_it_runs() {
    let spec = step::testing::spec();
    let playbook = playbook::builtin();
    let waits = |wanted: &[&str], cluster: Cluster| {
        let only = |mut steps: Vec<Step>| {
            steps.retain(|step| wanted.contains(&step.id.as_str()));
            steps
        };
        let steps = spec.nodes.iter().map(|node| (node.name.clone(), only(expand::node_steps(&playbook, &spec, node))));
        let seen = |name: &NodeName| (name.clone(), Observation::Seen(Box::default()));
        let plan = build(&Input {
            spec: &spec,
            steps: &steps.collect(),
            cluster_steps: &only(expand::cluster_steps(&playbook, &spec)),
            observations: &spec.nodes.iter().map(|node| seen(&node.name)).collect(),
            cluster: &cluster,
        });
        let opened = plan.items().filter(|(_, item)| item.opens.contains(&Gate::Prepared)).count();
        let waits = plan.items().any(|(_, item)| item.waits.contains(&Gate::Prepared));
        assert_eq!(opened > 0, waits);
        opened
    };
    let live = || Cluster::Live(Box::default());
    assert_eq!(waits(&["kubernetes.images", "cluster.network"], live()), spec.nodes.len());
    assert_eq!(waits(&["kubernetes.images", "kubernetes.join", "cluster.network"], live()), 0, "joins need it to run");
    let promotes = ["kubernetes.images", "kubernetes.control-plane", "cluster.network"];
    assert_eq!(waits(&promotes, live()), spec.workers().count(), "they wait for a step after the network");
    assert_eq!(waits(&["kubernetes.images"], live()), 0);
    assert_eq!(waits(&["kubernetes.images", "kubernetes.init", "cluster.network"], Cluster::Absent), 0);
}

#[test]
fn the_cluster_is_configured_before_nodes_join() {
    let live = Live { kubelet_config: Some(serde_json::json!({})), ..Live::default() };
    let plan = plan_of(Cluster::Live(Box::new(live)), |_| {});
    let configured = Gate::Keys(KeysGate::Configured);
    let waiting: Vec<&str> =
        plan.items().filter(|(_, item)| item.waits.contains(&configured)).map(|(_, item)| item.step.as_str()).collect();
    let control_plane = ["kubernetes.join", "kubernetes.control-plane"];
    assert_eq!(waiting, [control_plane.repeat(3), vec!["kubernetes.join"]].concat());
    assert_eq!(plan.items().filter(|(_, item)| item.opens.contains(&configured)).count(), 1);
}

/// An item would wait forever for a gate that nothing opens.
#[test]
fn every_gate_is_opened_by_an_item() {
    let half = |facts: &mut Facts| {
        founded(facts);
        facts.kubernetes.configs = vec!["admin.conf".into()];
    };
    let half_formed = || Cluster::HalfFormed { node: "cp1".parse().unwrap(), reason: "init was interrupted".into() };
    for (case, plan) in [
        ("bare", plan_of(Cluster::Absent, |_| {})),
        ("founded", plan_of(Cluster::Absent, founded)),
        ("half formed", plan_of(half_formed(), half)),
        ("with a witness", plan_for(&with_witness(), Cluster::Absent, founded)),
        ("half formed, CAs lost", plan_of(half_formed(), |_| {})),
    ] {
        assert!(plan.has_changes(), "{case}");
        assert_eq!(plan.founds(), ["bare", "half formed, CAs lost"].contains(&case), "{case}");
        let opened: Vec<&Gate> = plan.items().flat_map(|(_, item)| item.opens.gates()).collect();
        for (owner, item) in plan.items() {
            for gate in &item.waits {
                let by_itself = matches!(gate, Gate::AllPreflightPassed | Gate::NodesSettled);
                assert!(by_itself || opened.contains(&gate), "{case}: {owner} {} waits for {gate}", item.step);
            }
        }
    }
}

/// An init that starts before etcd has a quorum would wait on its node, even if the run that should start the other
/// members is interrupted.
#[test]
fn init_begins_once_all_members_of_etcd_are_started() {
    let who = |plan: &Plan, has: fn(&Item) -> bool| -> Vec<String> {
        plan.items().filter(|(_, item)| has(item)).map(|(owner, item)| format!("{owner} {}", item.step)).collect()
    };
    let opens = |item: &Item| item.opens.contains(&Gate::MembersStarted);
    let waits = |item: &Item| item.waits.contains(&Gate::MembersStarted);
    let plan = plan_for(&with_witness(), Cluster::Absent, |_| {});
    assert_eq!(who(&plan, opens), ["cp1 kubernetes.etcd", "cp2 kubernetes.etcd", "w1 kubernetes.etcd"]);
    assert_eq!(who(&plan, waits), ["cp1 kubernetes.init"]);
    let restoring = |facts: &mut Facts| {
        founded(facts);
        facts.kubernetes.restoring = true;
    };
    let plan = plan_for(&with_witness(), Cluster::Absent, restoring);
    assert!(who(&plan, waits).is_empty(), "a restore starts with one member");
}

/// What waits for another node's turn.
fn turns(plan: &Plan) -> Vec<String> {
    let waits = plan.items().flat_map(|(owner, item)| item.waits.iter().map(move |gate| (owner, item, gate)));
    let turns = waits.filter(|(_, _, gate)| matches!(gate, Gate::Turn(_)));
    turns.map(|(owner, item, gate)| format!("{owner} {} waits for {gate}", item.step)).collect()
}

#[test]
fn control_planes_join_one_at_a_time_and_the_witness_last() {
    let new = plan_of(Cluster::Absent, |_| {});
    assert_eq!(turns(&new), ["cp3 kubernetes.control-plane waits for cp2 to finish"]);
    let restored = plan_for(&with_witness(), Cluster::Absent, |facts| {
        founded(facts);
        facts.kubernetes.restoring = true;
    });
    assert_eq!(turns(&restored), ["w1 kubernetes.etcd waits for cp2 to finish"]);
}

/// The plan for other kubelet settings in a running cluster. `joins` isn't in it yet.
fn with_other_settings(joins: Option<&str>) -> Plan {
    other_settings_in(step::testing::World::live("cp1"), joins)
}

fn other_settings_in(mut world: step::testing::World, joins: Option<&str>) -> Plan {
    let (identity, joins) = (world.identity.clone(), joins.map(|name| name.parse::<NodeName>().unwrap()));
    let live = world.live_mut();
    live.identity = identity;
    live.kubelet_config = Some(serde_json::json!({}));
    live.nodes.retain(|name, _| Some(name) != joins.as_ref());
    let playbook = playbook::builtin();
    let only = |mut steps: Vec<Step>| {
        let wanted = ["kubernetes.join", "kubernetes.control-plane", "kubernetes.kubelet-config", "cluster.config"];
        steps.retain(|step| wanted.contains(&step.id.as_str()));
        steps
    };
    let seen = |node: &NodeSpec| {
        let mut seen = Seen::default();
        if let Some(there) = world.cluster.live().unwrap().nodes.get(&node.name) {
            seen = world.seen.clone();
            seen.facts.identity.machine_id = there.machine_id.clone();
        }
        (node.name.clone(), Observation::Seen(Box::new(seen)))
    };
    let steps = |node: &NodeSpec| (node.name.clone(), only(expand::node_steps(&playbook, &world.spec, node)));
    build(&Input {
        spec: &world.spec,
        steps: &world.spec.nodes.iter().map(steps).collect(),
        cluster_steps: &only(expand::cluster_steps(&playbook, &world.spec)),
        observations: &world.spec.nodes.iter().map(seen).collect(),
        cluster: &world.cluster,
    })
}

#[test]
fn worker_kubelets_change_last() {
    assert_eq!(
        turns(&with_other_settings(None)),
        [
            "cp2 kubernetes.kubelet-config waits for cp1 to finish",
            "cp3 kubernetes.kubelet-config waits for cp2 to finish",
            "w1 kubernetes.kubelet-config waits for cp3 to finish",
            "cluster cluster.config waits for cp3 to finish",
        ]
    );
}

#[test]
fn worker_kubelets_take_turns() {
    let mut world = step::testing::World::live("cp1");
    let second =
        NodeSpec::new("w2".parse().unwrap(), "10.0.0.22".parse().unwrap(), crate::model::spec::node::Role::Worker);
    let mut there = world.live_mut().nodes[&"w1".parse().unwrap()].clone();
    there.machine_id = "w2".into();
    world.live_mut().nodes.insert(second.name.clone(), there);
    world.spec.nodes.push(second);
    let plan = other_settings_in(world, None);
    let (_, item) = plan.items().find(|(owner, item)| owner.to_string() == "w2" && item.verdict.is_change()).unwrap();
    assert!(item.waits.contains(&Gate::Kubelet("w1".parse().unwrap())), "{:?}", item.waits);
}

/// Settings that don't work must not reach the nodes that join next.
#[test]
fn nodes_join_after_new_settings_are_tested() {
    let plan = with_other_settings(Some("cp1"));
    assert_eq!(
        turns(&plan),
        [
            "cp1 kubernetes.control-plane waits for cp3 to finish",
            "cp3 kubernetes.kubelet-config waits for cp2 to finish",
            "w1 kubernetes.kubelet-config waits for cp1 to finish",
            "cluster cluster.config waits for cp3 to finish",
        ]
    );
    let (_, joins) = plan.items().find(|(_, item)| item.step.as_str() == "kubernetes.join").unwrap();
    assert!(joins.waits.contains(&Gate::Keys(KeysGate::Configured)), "{:?}", joins.waits);
}

/// The disk is tested wherever an etcd member starts, including the witness, and nowhere else.
#[test]
fn disk_is_tested_before_an_etcd_member_starts() {
    let probed = |layout: EtcdLayout, there: fn(&str) -> bool| -> Vec<String> {
        let spec = match layout {
            EtcdLayout::Stacked => step::testing::spec(),
            EtcdLayout::Service => with_witness(),
        };
        let playbook = playbook::builtin();
        let probed = |node: &&NodeSpec| {
            let mut world = step::testing::World::bare();
            world.spec = spec.clone();
            if there(node.name.as_str()) {
                let live = step::testing::World::live(node.name.as_str());
                (world.seen, world.cluster, world.facts) = (live.seen, live.cluster, live.facts);
            }
            let steps = expand::node_steps(&playbook, &spec, node);
            let items = world.judge(node.name.as_str(), |context| node_items(&steps, context));
            let item = items.into_iter().find(|item| item.step.as_str() == "preflight.etcd-disk").unwrap();
            matches!(item.verdict, Verdict::Probe(_))
        };
        spec.nodes.iter().filter(probed).map(|node| node.name.to_string()).collect()
    };
    assert_eq!(probed(EtcdLayout::Stacked, |_| false), ["cp1", "cp2", "cp3"]);
    assert_eq!(probed(EtcdLayout::Service, |_| false), ["cp1", "cp2", "w1"]);
    assert_eq!(probed(EtcdLayout::Stacked, |_| true), [] as [&str; 0]);
}

/// The key of Kubernetes' repository has expired, and upstream hasn't renewed it.
#[test]
fn expired_key_blocks_only_packages() {
    let spec = step::testing::spec();
    let plan = |wanted: &[&str]| {
        let only = |node: &NodeSpec| {
            let mut steps = expand::node_steps(&playbook::builtin(), &spec, node);
            steps.retain(|step| wanted.contains(&step.id.as_str()));
            (node.name.clone(), steps)
        };
        let mut seen = Seen::default();
        seen.facts.clock.unix = 1_800_000_000.0;
        step::testing::offer_keys(&mut seen, &[step::testing::KUBERNETES_KEY]);
        let seen = |node: &NodeSpec| (node.name.clone(), Observation::Seen(Box::new(seen.clone())));
        build(&Input {
            spec: &spec,
            steps: &spec.nodes.iter().map(only).collect(),
            cluster_steps: &[],
            observations: &spec.nodes.iter().map(seen).collect(),
            cluster: &Cluster::Absent,
        })
    };
    let blocked = plan(&["packages.repository", "packages.install"]);
    assert_eq!(blocked.refusals().count(), spec.nodes.len());
    assert!(!blocked.notices.iter().any(|notice| notice.text.contains("expired")), "it's reported once");
    let other = plan(&["packages.repository", "os.hosts"]);
    assert_eq!(other.refusals().count(), 0);
    let notices: Vec<_> = other.notices.iter().filter(|notice| notice.text.contains("expired on 2026-12-29")).collect();
    assert_eq!((notices.len(), notices[0].node.as_ref()), (1, None), "one for all nodes");
}

/// Also while a control plane joins and the pod network changes, which must not make them wait for each other.
#[test]
fn workers_restart_services_one_at_a_time() {
    use crate::model::{
        spec::node::Role,
        state::{live::LiveNode, observe::UnitSeen},
    };
    let (mut spec, playbook) = (step::testing::spec(), playbook::builtin());
    for number in 2..=4 {
        let (name, address) = (format!("w{number}"), format!("10.0.0.2{number}"));
        spec.nodes.push(NodeSpec::new(name.parse().unwrap(), address.parse().unwrap(), Role::Worker));
    }
    let mut live = Live { kubelet_config: Some(serde_json::json!({})), ..Live::default() };
    let (mut steps, mut observations) = (BTreeMap::new(), BTreeMap::new());
    for node in &spec.nodes {
        let (mut seen, joins) = (Seen::default(), node.name.as_str() == "cp3");
        let mut own = expand::node_steps(&playbook, &spec, node);
        own.retain(|step| match step.id.as_str() {
            "runtime.service" | "endpoint.service" | "kubernetes.images" => true,
            "kubernetes.join" | "kubernetes.control-plane" => joins,
            _ => false,
        });
        if !joins {
            seen.facts.kubernetes.configs = vec!["kubelet.conf".into()];
            for unit in ["containerd.service", "kube-endpoint.service"] {
                seen.units.insert(unit.into(), UnitSeen { active: "active".into(), ..UnitSeen::default() });
            }
            live.nodes.insert(node.name.clone(), LiveNode { ready: node.name.as_str() != "w3", ..LiveNode::default() });
        }
        steps.insert(node.name.clone(), own);
        observations.insert(node.name.clone(), Observation::Seen(Box::new(seen)));
    }
    let plan = build(&Input {
        spec: &spec,
        steps: &steps,
        cluster_steps: &expand::cluster_steps(&playbook, &spec),
        observations: &observations,
        cluster: &Cluster::Live(Box::new(live)),
    });
    let order = plan.items().flat_map(|(owner, item)| {
        let turns = item.waits.iter().filter_map(|gate| if let Gate::Turn(node) = gate { Some(node) } else { None });
        turns.filter(move |_| *owner != Owner::Cluster).map(move |node| format!("{owner} after {node}"))
    });
    assert_eq!(
        order.collect::<Vec<_>>(),
        ["cp2 after cp1", "cp3 after w4", "w1 after cp2", "w2 after w1", "w4 after w2"]
    );
    assert!(plan.items().any(|(_, item)| item.waits.contains(&Gate::Prepared)));
}
