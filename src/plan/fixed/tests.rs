//! Every `fixed` key, changed on a running cluster.

use std::collections::BTreeMap;

use super::*;
use crate::{
    inventory::keys::{Class, KEYS},
    model::{
        run::step::Step,
        spec::{ca::CaDigest, cluster::RuntimeKind},
        state::{
            facts::{Etcd, EtcdMember, ListeningPort},
            live::Rollout,
            observe::Seen,
        },
        value::{hex::Hex, net::Families},
    },
    render::{etcd, kubeadm},
    step::testing,
};

/// A running cluster, and the inventory that describes it.
struct Running {
    spec: ClusterSpec,
    live: Live,
    observations: BTreeMap<NodeName, Observation>,
    /// Replaces the state of the cluster, if set.
    cluster: Option<Cluster>,
}

impl Running {
    fn of(spec: ClusterSpec) -> Self {
        let mut live = Live { kubeadm_config: Some(kubeadm::cluster(&spec)), ..Live::default() };
        live.identity = Some(crate::model::state::facts::ClusterIdentity::lab(1));
        for daemons in [network::FLANNEL, network::KUBE_ROUTER] {
            live.daemon_sets.insert(daemons.into(), Rollout::default());
        }
        let members = spec.control_planes().map(|node| EtcdMember {
            name: node.name.to_string(),
            peer_urls: vec![etcd::peer_url(node)],
            ..EtcdMember::default()
        });
        let members: Vec<EtcdMember> = members.collect();
        let mut observations = BTreeMap::new();
        for node in &spec.nodes {
            let mut object =
                LiveNode { ready: true, machine_id: format!("id of {}", node.name), ..LiveNode::default() };
            object.internal_ips = node.node_ips.iter().map(ToString::to_string).collect();
            object.runtime = Some(spec.runtime_of(node));
            let mut seen = Seen::default();
            seen.facts.identity.machine_id.clone_from(&object.machine_id);
            seen.facts.ports = vec![ListeningPort { port: spec.endpoint.port, program: Some("haproxy".into()) }];
            let there = &mut seen.facts.kubernetes;
            there.configs = vec!["kubelet.conf".into()];
            if node.is_control_plane() {
                object.labels.insert("node-role.kubernetes.io/control-plane".into(), String::new());
                there.manifests = vec!["etcd.yaml".into(), "kube-apiserver.yaml".into()];
                there.shared_pki = vec!["ca.key".into()];
                there.etcd = Some(Etcd { members: members.clone(), ..Etcd::default() });
            }
            live.nodes.insert(node.name.clone(), object);
            observations.insert(node.name.clone(), Observation::Seen(Box::new(seen)));
        }
        Self { spec, live, observations, cluster: None }
    }

    fn node(&mut self, name: &str) -> &mut NodeSpec {
        self.spec.nodes.iter_mut().find(|node| node.name.as_str() == name).expect("a node of the cluster")
    }

    fn seen(&mut self, name: &str) -> &mut Seen {
        match self.observations.get_mut(&name.parse::<NodeName>().unwrap()) {
            Some(Observation::Seen(seen)) => seen,
            other => panic!("{other:?}"),
        }
    }

    fn conflicts_with(&self, terms: &Terms<'_>) -> Vec<Conflict> {
        let steps: BTreeMap<NodeName, Vec<Step>> = BTreeMap::new();
        let cluster = self.cluster.clone().unwrap_or_else(|| Cluster::Live(Box::new(self.live.clone())));
        let input = Input {
            spec: &self.spec,
            steps: &steps,
            cluster_steps: &[],
            observations: &self.observations,
            cluster: &cluster,
        };
        conflicts(&input, terms)
    }

    fn conflicts(&self) -> Vec<Conflict> {
        self.conflicts_with(&Terms { inventory: "prod.toml", ..Terms::default() })
    }

    fn keys(&self) -> Vec<&'static str> {
        self.conflicts().iter().map(|conflict| conflict.key).collect()
    }
}

fn running() -> Running {
    Running::of(testing::spec())
}

fn dual_stack() -> Running {
    let both = |v4: &str, v6: &str| Families::new([v4.parse().unwrap(), v6.parse().unwrap()]).unwrap();
    let mut spec = testing::spec();
    spec.pod_cidrs = both("10.244.0.0/16", "fd00:10:244::/56");
    spec.service_cidrs = both("10.96.0.0/12", "fd00:10:96::/112");
    Running::of(spec)
}

/// Changes a key of the inventory to another possible value, and returns the running value that the refusal must name.
fn change(key: &str, running: &mut Running) -> &'static str {
    let spec = &mut running.spec;
    match key {
        "cluster.name" => {
            spec.name = "other".parse().unwrap();
            "lab"
        }
        "cluster.pod-cidr" => {
            spec.pod_cidrs = Families::one("10.245.0.0/16".parse().unwrap());
            "10.244.0.0/16"
        }
        "cluster.service-cidr" => {
            spec.service_cidrs = Families::one("10.112.0.0/12".parse().unwrap());
            "10.96.0.0/12"
        }
        "cluster.node-mask" => {
            spec.node_mask.v4 = 25;
            "24"
        }
        "cluster.node-mask-v6" => {
            *running = dual_stack();
            running.spec.node_mask.v6 = 72;
            "64"
        }
        "cluster.dns-domain" => {
            spec.dns_domain = "other.local".parse().unwrap();
            "cluster.local"
        }
        "cluster.endpoint.kind" => {
            spec.endpoint.kind = EndpointKind::External;
            "local-proxy"
        }
        "cluster.endpoint.name" => {
            spec.endpoint.name = "api.example.org".parse().unwrap();
            "api.lab.internal"
        }
        "cluster.endpoint.port" => {
            spec.endpoint.port = 8443;
            "7443"
        }
        // It's compared for each node, as `node.runtime`.
        "runtime.kind" => "",
        "network.kube-proxy" => {
            spec.network.kube_proxy = false;
            running.live.kube_proxy_config = Some(Value::Null);
            "true"
        }
        "network.kind" => {
            spec.network.kind = NetworkKind::Routed;
            "flannel"
        }
        "etcd.layout" => {
            spec.etcd_given = Some(EtcdLayout::Service);
            "stacked"
        }
        "node.name" => {
            let seen = running.observations.remove(&"w1".parse::<NodeName>().unwrap()).unwrap();
            running.observations.insert("w9".parse().unwrap(), seen);
            running.node("w1").name = "w9".parse().unwrap();
            "w1"
        }
        "node.role" => {
            running.node("w1").role = Role::ControlPlane;
            "worker"
        }
        "node.runtime" => {
            running.node("w1").runtime = Some(RuntimeKind::Docker);
            "containerd"
        }
        "node.node-ip" => {
            running.node("cp2").node_ips = Families::one("10.9.0.12".parse().unwrap());
            "10.0.0.12"
        }
        _ => panic!(
            "{key} is fixed: say here how it is changed, and compare it with the running cluster in plan/fixed.rs"
        ),
    }
}

#[test]
fn matching_inventory_has_no_conflicts() {
    assert_eq!(running().keys(), [""; 0]);
    assert_eq!(dual_stack().keys(), [""; 0]);
}

#[test]
fn no_fixed_key_can_be_changed() {
    for key in KEYS.iter().filter(|key| key.class == Class::Fixed) {
        let mut running = running();
        let value = change(key.path, &mut running);
        if value.is_empty() {
            continue;
        }
        let conflicts = running.conflicts();
        assert_eq!(conflicts.iter().map(|conflict| conflict.key).collect::<Vec<_>>(), [key.path]);
        let Refusal { reason, hint, .. } = &conflicts[0].refusal;
        assert!(reason.contains(value), "the running value is named: {reason}");
        assert!(hint.contains(value), "the way out names it: {hint}");
        let plan = refuse(conflicts, Vec::new());
        assert_eq!(plan.refusals().count(), 1);
        assert!(!plan.has_changes());
    }
}

#[test]
fn moved_node_gets_a_hint() {
    let mut running = running();
    change("node.node-ip", &mut running);
    let refusal = &running.conflicts()[0].refusal;
    assert_eq!(refusal.reason, "cp2 runs with node-ip 10.0.0.12, the inventory has 10.9.0.12");
    assert_eq!(
        refusal.hint,
        "set `node-ip = \"10.0.0.12\"` to keep it; to move the node: kbootstrap node replace prod.toml cp2 --node-ip 10.9.0.12"
    );
    let leaving = "cp2".parse().unwrap();
    assert!(running.conflicts_with(&Terms { leaving: Some(&leaving), ..Terms::default() }).is_empty());
    // What kubelet reported to the API counts as well: a worker isn't an etcd member.
    running.node("cp2").node_ips = Families::one("10.0.0.12".parse().unwrap());
    running.node("w1").node_ips = Families::one("10.9.0.21".parse().unwrap());
    assert_eq!(running.keys(), ["node.node-ip"]);
}

/// `node replace` refuses the only control plane, so the hint must not suggest it.
#[test]
fn the_only_control_plane_moves_with_a_backup() {
    let mut spec = testing::spec();
    spec.nodes.retain(|node| !["cp2", "cp3"].contains(&node.name.as_str()));
    let mut running = Running::of(spec);
    running.node("cp1").node_ips = Families::one("10.9.0.11".parse().unwrap());
    assert_eq!(
        running.conflicts()[0].refusal.hint,
        "set `node-ip = \"10.0.0.11\"` to keep it; to move the only control plane: kbootstrap backup prod.toml, then: \
         kbootstrap restore prod.toml --from BACKUP --identity KEY"
    );
    // A worker of the same cluster can be replaced.
    running.node("cp1").node_ips = Families::one("10.0.0.11".parse().unwrap());
    running.node("w1").node_ips = Families::one("10.9.0.21".parse().unwrap());
    assert!(running.conflicts()[0].refusal.hint.contains("kbootstrap node replace prod.toml w1"));
}

#[test]
fn a_control_plane_does_not_become_a_worker() {
    let mut running = running();
    running.node("cp3").role = Role::Worker;
    assert_eq!(running.keys(), ["node.role"]);
    // Without its label, its manifests still show it.
    running.live.nodes.get_mut(&"cp3".parse::<NodeName>().unwrap()).unwrap().labels.clear();
    assert_eq!(running.keys(), ["node.role"]);
}

/// The hint says to remove the node, so that must work: a node leaves with its current role.
#[test]
fn node_is_removed_with_its_current_role() {
    let mut running = running();
    running.node("cp3").role = Role::Worker;
    let leaving = "cp3".parse().unwrap();
    assert_eq!(running.conflicts_with(&Terms { leaving: Some(&leaving), ..Terms::default() }).len(), 1);
}

/// It doesn't answer, and would be added to every proxy's list of API servers.
#[test]
fn unreachable_worker_does_not_become_a_control_plane() {
    let mut running = running();
    running.node("w1").role = Role::ControlPlane;
    let error = "no route".to_owned();
    running.observations.insert("w1".parse().unwrap(), Observation::Unknown { error, hint: None });
    assert_eq!(running.keys(), ["node.role"]);
}

#[test]
fn swapped_addresses_are_detected_without_the_api() {
    let mut running = running();
    running.seen("cp2").facts.identity.hostname = "cp3".into();
    running.cluster = Some(Cluster::Unknown { reason: "no answer".into() });
    assert_eq!(running.conflicts()[0].refusal.hint, "check `address` of cp2 and cp3: are they swapped?");
}

/// All control planes were lost. A new, empty cluster would make that worse.
#[test]
fn lost_cluster_is_not_replaced_by_a_new_one() {
    let mut running = running();
    running.cluster = Some(Cluster::Absent);
    running.observations.clear();
    assert_eq!(running.keys(), [""; 0]);
    running.spec.ca = vec![CaDigest(Hex([7; 32]))];
    assert_eq!(running.keys(), ["cluster.ca-sha256"]);
    assert!(running.conflicts()[0].refusal.hint.contains("kbootstrap restore prod.toml --from BACKUP"));
}

#[test]
fn cluster_that_lost_its_etcd_data_is_not_initialized_again() {
    let mut running = running();
    running.cluster = Some(Cluster::HalfFormed { node: "cp1".parse().unwrap(), reason: String::new() });
    assert_eq!(running.keys(), [""; 0], "an unfinished first init");
    running.spec.ca = vec![CaDigest(Hex([7; 32]))];
    assert_eq!(running.keys(), ["cluster.ca-sha256"]);
    running.seen("cp1").facts.kubernetes.restoring = true;
    assert_eq!(running.keys(), [""; 0], "an unfinished restore");
}

/// What a compromised worker reports must not lead to a hint that makes it a control plane or removes a healthy node.
#[test]
fn lying_worker_gets_no_dangerous_hint() {
    let mut running = running();
    running.seen("w1").facts.kubernetes.manifests = vec!["kube-apiserver.yaml".into()];
    let refusal = &running.conflicts()[0].refusal;
    assert!(refusal.hint.contains("may be compromised") && !refusal.hint.contains("set `role"), "{}", refusal.hint);
    running.seen("w1").facts.kubernetes.manifests.clear();
    running.seen("w1").facts.identity.machine_id = "id of cp1".into();
    assert_eq!(running.keys(), [""; 0], "preflight refuses the copy");
}

/// The join was killed: its Node object exists from an earlier attempt and has no label yet.
#[test]
fn interrupted_control_plane_join_is_not_a_worker() {
    let mut running = running();
    running.live.nodes.get_mut(&"cp3".parse::<NodeName>().unwrap()).unwrap().labels.clear();
    running.seen("cp3").facts.kubernetes.manifests.clear();
    assert_eq!(running.keys(), [""; 0]);
}

#[test]
fn network_is_detected_from_running_objects() {
    let kind = |change: &dyn Fn(&mut Live)| {
        let mut live = running().live;
        change(&mut live);
        network_kind(&live)
    };
    let firewall = |live: &mut Live, routes: bool| {
        let mut spec = testing::spec();
        spec.network.kind = if routes { NetworkKind::Routed } else { NetworkKind::Flannel };
        for object in network::manifests(&spec).into_iter().flat_map(|set| set.objects) {
            let name = crate::model::state::live::ObjectRef::of(&object).unwrap();
            live.objects.insert(name, Some(object));
        }
    };
    let without_flannel = |live: &mut Live| {
        live.daemon_sets.remove(network::FLANNEL);
    };
    assert_eq!(kind(&|_| {}), Some(NetworkKind::Flannel));
    assert_eq!(kind(&without_flannel), Some(NetworkKind::Routed));
    let deleted_by_hand = |live: &mut Live| {
        without_flannel(live);
        firewall(live, false);
    };
    assert_eq!(kind(&deleted_by_hand), Some(NetworkKind::Flannel), "`up` puts flannel back");
    let routed = |live: &mut Live| {
        without_flannel(live);
        firewall(live, true);
    };
    assert_eq!(kind(&routed), Some(NetworkKind::Routed));
    assert_eq!(kind(&|live| live.daemon_sets.clear()), Some(NetworkKind::None), "the user brought one");
    let interrupted = |live: &mut Live| {
        live.daemon_sets.clear();
        live.identity = None;
    };
    assert_eq!(kind(&interrupted), None, "the first `up` was killed before the network was applied");
}

#[test]
fn an_external_endpoint_does_not_become_a_proxy_on_every_node() {
    let mut running = running();
    for name in ["cp1", "cp2", "cp3"] {
        let seen = running.seen(name);
        seen.facts.ports.clear();
        for path in [endpoint::CONFIG_PATH, endpoint::UNIT_PATH] {
            seen.files.insert(path.into(), FileSeen::Absent);
        }
    }
    assert_eq!(running.keys(), ["cluster.endpoint.kind"]);
    // On one of them they were deleted by hand: `up` puts them back.
    running.seen("cp1").facts.ports = vec![ListeningPort { port: 7443, program: Some("haproxy".into()) }];
    assert_eq!(running.keys(), [""; 0]);
}

#[test]
fn an_unfinished_control_plane_cannot_become_a_worker() {
    let mut running = running();
    running.live.nodes.get_mut(&"cp3".parse::<NodeName>().unwrap()).unwrap().labels.clear();
    running.seen("cp3").facts.kubernetes.manifests.clear();
    assert_eq!(running.keys(), [""; 0], "it waits for its turn");
    running.node("cp3").role = Role::Worker;
    assert_eq!(running.keys(), ["node.role"]);
}
