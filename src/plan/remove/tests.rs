use std::collections::BTreeMap;

use super::*;
use crate::{
    model::{
        spec::node::Role,
        state::{
            facts::{ClusterIdentity, Etcd},
            observe::CommandSeen,
        },
    },
    plan::expand,
    playbook,
};

/// A running cluster with three control planes and two workers, which one node leaves.
struct World {
    spec: ClusterSpec,
    observations: BTreeMap<NodeName, Observation>,
    live: Live,
    pods: Vec<NodePod>,
    volumes: Vec<NodeVolume>,
    terms: Terms,
}

fn name(text: &str) -> NodeName {
    text.parse().unwrap()
}

impl World {
    fn new() -> Self {
        let mut spec = crate::step::testing::spec();
        spec.nodes.push(NodeSpec::new(name("w2"), "10.0.0.22".parse().unwrap(), Role::Worker));
        let identity = ClusterIdentity::lab(1);
        let mut live = Live { identity: Some(identity.clone()), ..Live::default() };
        let members: Vec<EtcdMember> = spec
            .control_planes()
            .map(|node| EtcdMember {
                id: node.name.to_string(),
                name: node.name.to_string(),
                peer_urls: vec![format!("https://{}:2380", node.node_ip())],
                learner: false,
            })
            .collect();
        let mut observations = BTreeMap::new();
        for node in &spec.nodes {
            let machine_id = node.name.to_string();
            live.nodes.insert(
                node.name.clone(),
                LiveNode { machine_id: machine_id.clone(), ready: true, ..LiveNode::default() },
            );
            let mut seen = Seen::default();
            seen.facts.identity.machine_id = machine_id.clone();
            let there = &mut seen.facts.kubernetes;
            there.identity = Some(identity.clone());
            there.configs = vec!["kubelet.conf".into()];
            if node.is_control_plane() {
                there.manifests = vec!["kube-apiserver.yaml".into()];
                there.readyz = Some(200);
                there.etcd = Some(Etcd {
                    members: members.clone(),
                    leader: Some("cp1".into()),
                    member: machine_id,
                    ..Etcd::default()
                });
            }
            let found = CommandSeen { code: 0, stdout: b"link cni0\n".to_vec() };
            seen.commands.insert(leave::FOUND.into(), found);
            observations.insert(node.name.clone(), Observation::Seen(Box::new(seen)));
        }
        let terms = Terms { drain: DrainPolicy::default(), purge: false, dead: false, replaced: false };
        Self { spec, observations, live, pods: Vec::new(), volumes: Vec::new(), terms }
    }

    fn seen(&mut self, node: &str) -> &mut Seen {
        match self.observations.get_mut(&name(node)) {
            Some(Observation::Seen(seen)) => seen,
            _ => panic!("{node} was not seen"),
        }
    }

    fn silent(&mut self, node: &str) {
        self.observations.insert(name(node), Observation::Unknown { error: "timed out".into(), hint: None });
        self.live.nodes.get_mut(&name(node)).unwrap().ready = false;
    }

    fn plan(&self, node: &str) -> Plan {
        let leaving = self.spec.node(&name(node)).unwrap();
        let mut after = self.spec.clone();
        after.nodes.retain(|other| other.name != leaving.name);
        let playbook = playbook::builtin();
        let steps = after
            .nodes
            .iter()
            .map(|node| (node.name.clone(), staying_steps(expand::node_steps(&playbook, &after, node))))
            .collect();
        let cluster = Cluster::Live(Box::new(self.live.clone()));
        let input = Input {
            spec: &after,
            steps: &steps,
            cluster_steps: &[],
            observations: &self.observations,
            cluster: &cluster,
        };
        crate::plan::check::passed(remove(&Leaving {
            input: &input,
            node: leaving,
            pods: Some(&self.pods),
            volumes: &self.volumes,
            terms: &self.terms,
        }))
    }
}

/// Steps of the leaving node that change something, with `!` before one that is refused.
fn changes(plan: &Plan) -> Vec<String> {
    let items = plan.chains[0].items.iter();
    items
        .filter_map(|item| match &item.verdict {
            Verdict::Change(_) => Some(item.step.to_string()),
            Verdict::Refused(refusal) => Some(format!("!{}", refusal.reason)),
            _ => None,
        })
        .collect()
}

#[test]
fn managed_firewall_is_opened_for_a_new_witness() {
    let mut world = World::new();
    (world.spec.firewall.manage, world.spec.etcd) = (true, crate::model::spec::etcd::EtcdLayout::Service);
    for node in ["cp1", "cp2", "w1"] {
        let paths = [crate::render::firewall::SCRIPT_PATH, crate::render::firewall::UNIT_PATH];
        world.seen(node).files.extend(paths.map(|path| (path.into(), crate::step::testing::text_file("outdated"))));
    }
    let plan = world.plan("cp3");
    for node in ["cp1", "w1"] {
        let items = plan.items().filter(|(owner, item)| **owner == Owner::Node(name(node)) && item.verdict.is_change());
        let steps: Vec<&str> = items.map(|(_, item)| item.step.as_str()).take(3).collect();
        assert_eq!(steps, ["firewall.script", "firewall.unit", "firewall.service"]);
    }
}

#[test]
fn worker_leaves_without_changing_other_nodes() {
    let plan = World::new().plan("w1");
    assert_eq!(changes(&plan), ["remove.cordon", "remove.reset", "remove.node-object", "remove.clean"]);
    let others: Vec<_> = plan.chains[1..].iter().filter(|chain| chain.owner != Owner::Cluster).collect();
    assert_eq!(others.len(), 4);
    assert!(plan.chains.iter().all(|chain| chain.owner != Owner::Node(name("w1")) || chain.items.len() == 6));
}

#[test]
fn control_plane_leaves_proxies_then_etcd_then_is_reset() {
    let plan = World::new().plan("cp1");
    assert_eq!(
        changes(&plan),
        [
            "remove.cordon",
            "remove.etcd-leader",
            "remove.api-server",
            "remove.etcd-member",
            "remove.reset",
            "remove.node-object",
            "remove.clean"
        ]
    );
    let stop = plan.chains[0].items.iter().find(|item| item.step.as_str() == "remove.api-server").unwrap();
    let waits: Vec<String> = stop.waits.iter().map(ToString::to_string).collect();
    assert_eq!(waits.len(), 4, "{waits:?}");
    assert!(!changes(&World::new().plan("cp2")).contains(&"remove.etcd-leader".to_owned()), "it does not lead");
    assert!(
        plan.notices.iter().any(|notice| notice.text.starts_with("with 2 control planes, 0 can fail. With 3 it was 1"))
    );
}

#[test]
fn control_plane_gives_up_the_virtual_ip_first_and_none_is_added() {
    let mut world = World::new();
    world.spec.endpoint.virtual_ip = Some("10.0.0.10".parse().unwrap());
    let plan = world.plan("cp1");
    assert_eq!(changes(&plan)[..2], ["remove.virtual-ip", "remove.cordon"]);
    let others: Vec<_> = plan.items().filter(|(_, item)| item.step.as_str() == "endpoint.virtual-ip").collect();
    assert!(others.len() == 2 && others.iter().all(|(_, item)| matches!(item.verdict, Verdict::Satisfied)));
    assert_eq!(changes(&world.plan("w1"))[0], "remove.cordon");
}

#[test]
fn losing_the_quorum_is_refused() {
    let mut world = World::new();
    world.silent("cp3");
    assert_eq!(
        changes(&world.plan("cp2")),
        ["!2 of 3 voters are healthy; removing cp2 would leave 1 of 2, but a quorum needs 2"]
    );
    world.terms.dead = true;
    assert_eq!(changes(&world.plan("cp3")), ["remove.etcd-member", "remove.node-object"]);
}

#[test]
fn etcd_answer_of_a_worker_is_ignored() {
    let mut world = World::new();
    let forged = Etcd { member: "cp3".into(), ..world.seen("cp1").facts.kubernetes.etcd.clone().unwrap() };
    world.silent("cp3");
    world.seen("w1").facts.kubernetes.etcd = Some(forged);
    assert_eq!(
        changes(&world.plan("cp2")),
        ["!2 of 3 voters are healthy; removing cp2 would leave 1 of 2, but a quorum needs 2"]
    );
}

#[test]
fn unreachable_node_is_removed_only_as_dead() {
    let mut world = World::new();
    world.silent("w1");
    assert_eq!(changes(&world.plan("w1")), ["!w1 doesn't answer: timed out"]);
    world.terms.dead = true;
    assert_eq!(changes(&world.plan("w1")), ["remove.node-object"]);
    world.live.nodes.get_mut(&name("w1")).unwrap().ready = true;
    assert!(changes(&world.plan("w1"))[0].contains("the cluster reports it as Ready"));
    assert_eq!(changes(&world.plan("w2")), ["!w2 answers, so it isn't dead"]);
}

#[test]
fn other_machines_are_not_touched() {
    let mut world = World::new();
    world.seen("w1").facts.identity.machine_id = "another".into();
    assert!(changes(&world.plan("w1"))[0].contains("isn't node w1"));
    let mut world = World::new();
    world.seen("w1").facts.kubernetes.identity = Some(ClusterIdentity::lab(2));
    assert!(changes(&world.plan("w1"))[0].contains("belongs to cluster"));
    world.seen("w1").facts.kubernetes.identity = None;
    assert!(changes(&world.plan("w1"))[0].contains("not which cluster it belongs to"));
}

#[test]
fn pods_that_lose_data_are_listed() {
    let mut world = World::new();
    let pod = NodePod {
        namespace: "default".into(),
        name: "db-0".into(),
        controller: Some("StatefulSet".into()),
        ..NodePod::default()
    };
    world.pods = vec![
        pod.clone(),
        NodePod { local: vec![Loss::EmptyDir("data".into())], held_by: vec!["db".into()], name: "db-1".into(), ..pod },
    ];
    let refused = changes(&world.plan("w1"));
    assert!(
        refused.contains(&"!pods would lose data or not come back: default/db-1 (emptyDir data)".to_owned()),
        "{refused:?}"
    );
    world.terms.drain.delete_local_data = true;
    let plan = world.plan("w1");
    let drain = plan.chains[0].items.iter().find(|item| item.step.as_str() == "remove.drain").unwrap();
    let Verdict::Change(change) = &drain.verdict else { panic!("it changes") };
    assert_eq!(
        change.diff,
        ["- pod default/db-0", "- pod default/db-1: emptyDir data (blocked by PodDisruptionBudget db)"]
    );
    assert!(change.disrupts.is_some());
}

#[test]
fn volumes_without_pods_are_named() {
    let mut world = World::new();
    world.volumes = vec![NodeVolume { name: "pv".into(), claim: Some("shop/db-0".into()), path: None }];
    assert_eq!(changes(&world.plan("w1"))[0], "!the data of these volumes is on w1: pv (claim shop/db-0)");
    let notices = |world: &World| {
        let plan = world.plan("w1");
        assert_eq!(plan.refusals().count(), 0);
        plan.notices.iter().map(|notice| notice.text.as_str()).collect::<Vec<_>>().join("\n")
    };
    (world.terms.drain.delete_local_data, world.terms.purge) = (true, true);
    assert!(notices(&world).contains("w1's machine: pv (claim shop/db-0)\n--purge leaves the data of local"));
    world.silent("w1");
    (world.terms.drain.delete_local_data, world.terms.dead) = (false, true);
    assert!(notices(&world).contains("is lost with w1: pv (claim shop/db-0)"));
}

/// After a removal, the same command changes nothing. If the node was dead, a new machine may have its address.
#[test]
fn second_removal_changes_nothing() {
    for dead in [false, true] {
        let mut world = World::new();
        world.terms.dead = dead;
        world.live.nodes.remove(&name("w1"));
        let seen = world.seen("w1");
        seen.facts.kubernetes = Default::default();
        seen.commands.get_mut(leave::FOUND).unwrap().stdout.clear();
        let plan = world.plan("w1");
        assert!(changes(&plan).is_empty(), "dead: {dead}, {:?}", changes(&plan));
    }
}

/// A removal doesn't write the proxy's unit. If it waited for the wanted one, it would never be done.
#[test]
fn proxy_with_another_unit_is_as_a_removal_wants_it() {
    use crate::{
        model::{state::observe::UnitSeen, value::hex::sha256},
        step::{service, testing},
    };
    let mut world = testing::World::live("w1");
    let node = world.spec.nodes[3].clone();
    let steps = staying_steps(expand::node_steps(&playbook::builtin(), &world.spec, &node));
    let proxy = steps.iter().find_map(|step| if let StepKind::Service(it) = &step.kind { Some(it) } else { None });
    let (proxy, config) = (proxy.unwrap(), endpoint::config(&world.spec, &node));
    let mut stamp = Vec::new();
    for watch in &proxy.watches {
        let text = if watch.path == endpoint::CONFIG_PATH { config.as_str() } else { "another\n" };
        world.file(&watch.path, text);
        stamp.push(format!("{}  {}", sha256(text), watch.path));
    }
    world.file("/var/lib/kbootstrap/stamps/kube-endpoint.service", &stamp.join("\n"));
    let running = UnitSeen { active: "active".into(), enabled: "enabled".into(), ..UnitSeen::default() };
    world.seen.units.insert(endpoint::UNIT.into(), running);
    assert!(matches!(world.judge("w1", |context| service::judge(proxy, context)), Verdict::Satisfied));
}
