//! Damaged members: what `up` and `etcd recover` plan for them.

use std::collections::BTreeMap;

use super::*;
use crate::{
    model::{
        run::op::Work,
        spec::{cluster::ClusterSpec, etcd::EtcdLayout},
        state::{
            facts::{ClusterIdentity, Etcd, EtcdMember, Link},
            live::LiveNode,
            observe::Seen,
        },
        value::name::NodeName,
    },
    plan::{check::passed, recover},
    render::etcd,
    step::testing::{World, change_parses, spec, text_file},
};

/// Two control planes and the witness, whose members run.
struct Three {
    spec: ClusterSpec,
    observations: BTreeMap<NodeName, Observation>,
    cluster: Cluster,
}

impl Three {
    fn without_quorum() -> Self {
        let mut spec = spec();
        spec.nodes.retain(|node| node.name.as_str() != "cp3");
        (spec.etcd, spec.witness) = (EtcdLayout::Service, Some("w1".parse().unwrap()));
        let seen = |node: &crate::model::spec::node::NodeSpec| {
            let mut seen = Seen::default();
            seen.files.insert(etcd::UNIT_PATH.into(), text_file(&etcd::unit(&spec, node)));
            seen.facts.links.push(Link { addresses: vec![format!("{}/24", node.node_ip())], ..Link::default() });
            let there = &mut seen.facts.kubernetes;
            (there.identity, there.etcd_service) = (Some(ClusterIdentity::lab(1)), true);
            there.configs = vec!["kubelet.conf".into()];
            if node.is_control_plane() {
                there.manifests = vec!["kube-apiserver.yaml".into()];
                there.shared_pki = crate::pki::SharedPath::ALL.map(|path| path.as_str().to_owned()).into();
            }
            (node.name.clone(), Observation::Seen(Box::new(seen)))
        };
        let observations = spec.nodes.iter().map(seen).collect();
        Self { spec, observations, cluster: Cluster::Unknown { reason: "no answer".into() } }
    }

    /// The API answers, and cp1 lists these voters.
    fn with_voters(voters: &[&str]) -> Self {
        let mut three = Self::without_quorum();
        three.cluster = World::live("cp1").cluster;
        let member = |name: &&str| EtcdMember { id: (*name).into(), name: (*name).into(), ..EtcdMember::default() };
        let members = voters.iter().map(member).collect();
        let etcd = Etcd { members, leader: Some("cp1".into()), kubeadm_config: Some(true), ..Etcd::default() };
        three.seen("cp1").facts.kubernetes.etcd = Some(etcd);
        three
    }

    fn seen(&mut self, name: &str) -> &mut Seen {
        let Some(Observation::Seen(seen)) = self.observations.get_mut(&name.parse().unwrap()) else { panic!("{name}") };
        seen
    }

    fn down(mut self, name: &str, trouble: Trouble) -> Self {
        self.seen(name).facts.kubernetes.etcd_state.trouble = Some(trouble);
        self
    }

    fn silent(mut self, name: &str) -> Self {
        self.observations.insert(name.parse().unwrap(), Observation::Unknown { error: "timeout".into(), hint: None });
        self
    }

    fn plan<T>(&self, plan: impl FnOnce(&Input<'_>) -> T) -> T {
        let (spec, observations, cluster) = (&self.spec, &self.observations, &self.cluster);
        plan(&Input { spec, steps: &BTreeMap::new(), cluster_steps: &[], observations, cluster })
    }

    fn repair(&self) -> Option<Plan> {
        self.plan(build).map(passed)
    }

    fn recover(&self, from: Option<&str>, destroyed: &[&str]) -> Plan {
        let destroyed = destroyed.iter().map(|name| name.parse().unwrap()).collect();
        let terms = recover::Terms { from: from.map(|name| name.parse().unwrap()), destroyed };
        passed(self.plan(|input| recover::build(input, &terms)))
    }
}

fn ops(plan: &Plan) -> Vec<String> {
    plan.items().for_each(|(_, item)| change_parses(&item.verdict));
    plan.items()
        .flat_map(|(owner, item)| item.verdict.ops().iter().map(move |op| format!("{owner} {}", op.kind)))
        .collect()
}

fn refusal(plan: &Plan) -> String {
    assert!(!plan.has_changes());
    let (_, _, refusal) = plan.refusals().next().expect("a refusal");
    format!("{} / {}", refusal.reason, refusal.hint)
}

fn crash() -> Trouble {
    Trouble::Crashes("invalid value".into())
}

#[test]
fn broken_settings_are_repaired_without_a_quorum_and_without_an_upgrade() {
    let mut three = Three::without_quorum().down("cp1", crash()).down("w1", crash());
    let old = etcd::unit_with(&three.spec, &three.spec.nodes[0], "3.5.12-0");
    let broken = old.replace("--snapshot-count=10000", "--snapshot-count=many");
    three.seen("cp1").files.insert(etcd::UNIT_PATH.into(), text_file(&broken));
    let plan = three.repair().unwrap();
    assert_eq!(ops(&plan), ["cp1 etcd.restart", "cp1 api-server.wake", "w1 etcd.restart"]);
    assert_eq!((plan.extent, plan.settling), (Extent::Repair, false));
    let Work::Node { script, inputs } = &plan.chains[0].items[0].verdict.ops()[0].work else { panic!() };
    assert!(script.contains(&old) && inputs.is_empty(), "{script}");
}

#[test]
fn stopped_members_do_not_get_untested_settings() {
    let mut three = Three::without_quorum().down("cp1", Trouble::Stopped).down("cp2", Trouble::Stopped);
    let flag = serde_json::json!({"etcd": {"local": {"extraArgs": {"quota-backend-bytes": "8Gi"}}}});
    three.spec.overrides.cluster = flag.as_object().unwrap().clone();
    let plan = three.repair().unwrap();
    assert!(plan.settling && plan.has_changes() && !format!("{plan:?}").contains("8Gi"));
}

#[test]
fn machines_of_another_cluster_are_left_alone() {
    assert!(Three::without_quorum().repair().is_none());
    let mut three = Three::without_quorum().down("w1", crash());
    three.seen("w1").facts.kubernetes.identity = Some(ClusterIdentity::lab(2));
    assert!(three.repair().is_none());
}

#[test]
fn repair_without_a_change_does_not_hide_the_outage() {
    let mut three = Three::without_quorum().down("cp1", crash());
    three.seen("cp1").files.clear();
    assert!(three.repair().is_none());
}

#[test]
fn each_damage_names_its_repair() {
    let all = ["cp1", "cp2", "w1"];
    let lost = |three: Three| refusal(&three.down("cp2", Trouble::Empty).repair().unwrap());
    assert!(lost(Three::with_voters(&all)).contains("its folder is empty / `kbootstrap node replace cp2`"));
    assert!(lost(Three::without_quorum().silent("w1")).contains("bring the other members back first"));
    assert!(lost(Three::without_quorum().down("w1", Trouble::RolledBack)).contains("`kbootstrap etcd recover`"));
    let none_left = Three::without_quorum().down("w1", Trouble::Empty).down("cp1", Trouble::Empty);
    assert!(lost(none_left).contains("`kbootstrap restore`"));
    assert!(Three::with_voters(&["cp1", "w1"]).down("cp2", Trouble::Empty).repair().is_none(), "it has yet to join");
}

#[test]
fn member_that_started_its_own_cluster_is_not_believed() {
    let mut three = Three::with_voters(&["cp1", "cp2", "w1"]);
    let good = three.seen("cp1").facts.kubernetes.etcd.clone().unwrap();
    let alone = Etcd { members: good.members[..1].into(), kubeadm_config: Some(false), ..good.clone() };
    for (name, etcd) in [("cp1", alone), ("cp2", good)] {
        let there = &mut three.seen(name).facts.kubernetes;
        (there.etcd, there.readyz) = (Some(etcd), Some(200));
    }
    assert_eq!(three.plan(crate::plan::leader).as_str(), "cp2");
    assert!(refusal(&three.repair().unwrap()).contains("cluster of its own / `kbootstrap node replace cp1`"));
}

#[test]
fn full_etcd_names_defrag() {
    let mut three = Three::with_voters(&["cp1", "cp2", "w1"]);
    assert_eq!(three.plan(|input| unless_full(input, Plan::default())).refusals().count(), 0);
    three.seen("cp1").facts.kubernetes.etcd.as_mut().unwrap().alarms = vec!["NOSPACE".into()];
    assert!(refusal(&three.plan(|input| unless_full(input, Plan::default()))).contains("`kbootstrap etcd defrag`"));
}

#[test]
fn recovery_needs_a_majority_that_is_gone_for_good() {
    let one_lost = || Three::without_quorum().down("cp2", Trouble::Empty);
    assert!(refusal(&one_lost().recover(None, &[])).contains("still has its data: cp1, w1"));
    assert!(refusal(&one_lost().recover(None, &["w1"])).contains("w1 answers and has its data"));
    assert!(refusal(&one_lost().silent("w1").recover(None, &[])).contains("--destroyed w1"));
    assert!(refusal(&one_lost().silent("w1").recover(Some("cp2"), &["w1"])).contains("cp2 has no data"));
    assert_eq!(ops(&one_lost().silent("w1").recover(None, &["w1"])), ["cp1 etcd.recover", "cp1 api-server.wake"]);
}

#[test]
fn majority_that_is_off_leads_to_recover_with_all_its_names() {
    let hint = |three: &Three| Members::of(&three.spec, &three.cluster, &three.observations).silent_majority();
    assert!(hint(&Three::without_quorum().silent("cp2")).is_none());
    let three = Three::without_quorum().silent("cp2").silent("w1");
    assert!(hint(&three).unwrap().hint.contains("`kbootstrap etcd recover`"));
    assert!(refusal(&three.recover(None, &[])).contains("--destroyed cp2 --destroyed w1"));
    assert!(hint(&three.silent("cp1")).is_none(), "it may be the operator's network");
}

#[test]
fn witness_survives_only_on_request() {
    let mut three = Three::without_quorum().down("cp1", Trouble::Empty).down("cp2", Trouble::Corrupt(String::new()));
    assert!(refusal(&three.recover(None, &[])).contains("--from w1"));
    assert_eq!(ops(&three.recover(Some("w1"), &[])), ["w1 etcd.recover", "cp1 etcd.join", "cp1 api-server.wake"]);
    three.seen("w1").facts.kubernetes.etcd = Some(Etcd { kubeadm_config: Some(true), ..Etcd::default() });
    assert_eq!(
        ops(&three.recover(Some("w1"), &[])),
        ["cp1 etcd.join", "cp1 api-server.wake"],
        "a second run continues"
    );
}

#[test]
fn only_former_members_are_forgotten() {
    assert!(!Three::with_voters(&["cp1", "cp2", "w1"]).silent("cp2").recover(None, &["cp2"]).has_changes());
    let mut three = Three::with_voters(&["cp1"]).silent("cp2");
    let Cluster::Live(live) = &mut three.cluster else { panic!() };
    live.nodes.entry("w1".parse().unwrap()).and_modify(|node| *node = LiveNode::default());
    assert_eq!(ops(&three.recover(None, &["cp2"])), ["cluster node.delete"]);
    assert!(!three.recover(None, &[]).has_changes());
}
