use time::{Duration, OffsetDateTime};

use super::*;
use crate::{
    model::{
        run::plan::{Chain, Change},
        spec::etcd::EtcdLayout,
        state::{
            facts::{ClusterIdentity, Etcd},
            live::Cluster,
            observe::CommandSeen,
            trouble::Trouble,
        },
    },
    node::{certificates::UNFINISHED, kubelet_certificate},
    plan::{self, expand, item},
    playbook,
    step::testing::{self, sh},
};

/// 2027-01-15.
const NOW: i32 = 1_800_000_000;
const API: &str = "/etc/kubernetes/pki/apiserver.crt";
const MEMBER: &str = "/etc/kbootstrap/etcd/member.crt";

/// A healthy cluster with two control planes, and the witness on w1.
struct World {
    spec: ClusterSpec,
    cluster: Cluster,
    observations: BTreeMap<NodeName, Observation>,
}

impl World {
    fn new() -> Self {
        let testing::World { mut spec, cluster, mut seen, .. } = testing::World::live("cp1");
        spec.nodes.remove(2);
        (spec.etcd, spec.witness) = (EtcdLayout::Service, Some("w1".parse().unwrap()));
        seen.facts.clock.unix = f64::from(NOW);
        let there = &mut seen.facts.kubernetes;
        (there.readyz, there.shared_pki) = (Some(200), vec![String::new(); 8]);
        there.etcd = Some(Etcd { leader: Some("cp1".into()), ..Etcd::default() });
        seen.commands.insert(certificates::ASKED.into(), CommandSeen { code: 0, stdout: Vec::new() });
        let observe = |node: &NodeSpec| (node.name.clone(), Observation::Seen(Box::new(seen.clone())));
        Self { observations: spec.nodes.iter().map(observe).collect(), spec, cluster }
    }

    fn seen(&mut self, node: &str) -> &mut Seen {
        match self.observations.get_mut(&node.parse::<NodeName>().unwrap()) {
            Some(Observation::Seen(seen)) => seen,
            _ => panic!("{node} was not seen"),
        }
    }

    fn says(mut self, node: &str, text: &str) -> Self {
        self.seen(node).commands.get_mut(certificates::ASKED).unwrap().stdout.extend(text.bytes());
        self
    }

    /// The node has a certificate for one year, with this many days left.
    fn with(self, node: &str, path: &str, days: i64) -> Self {
        let mut parameters = rcgen::CertificateParams::default();
        parameters.not_after = OffsetDateTime::from_unix_timestamp(NOW.into()).unwrap() + Duration::days(days);
        parameters.not_before = parameters.not_after - Duration::days(365);
        let pem = parameters.self_signed(&rcgen::KeyPair::generate().unwrap()).unwrap().pem();
        self.says(node, &format!("@@ {path}\n{pem}"))
    }

    fn warnings(&self) -> Vec<String> {
        let steps = self.spec.nodes.iter().map(|node| (node.name.clone(), Vec::new())).collect();
        let (spec, observations, cluster) = (&self.spec, &self.observations, &self.cluster);
        let plan = plan::build(&Input { spec, steps: &steps, cluster_steps: &[], observations, cluster });
        let own = plan
            .notices
            .into_iter()
            .filter(|notice| notice.text.contains("certificate in") || notice.text.contains("renewal"));
        own.map(|notice| format!("{}: {}", notice.text, notice.hint.unwrap())).collect()
    }

    /// The renewal, if this is the verdict on w1's only step.
    fn renewal(&self, of_w1: Verdict) -> Option<Plan> {
        let chain = |node: &NodeSpec| Chain { owner: Owner::Node(node.name.clone()), items: Vec::new() };
        let mut chains: Vec<Chain> = self.spec.nodes.iter().map(chain).collect();
        chains[2].items.push(item("os.swap", "", of_w1));
        chains.push(Chain { owner: Owner::Cluster, items: Vec::new() });
        let mut cluster_steps = expand::cluster_steps(&playbook::builtin(), &self.spec);
        cluster_steps.retain(|step| step.kind == StepKind::Action(Action::HealthCheck));
        let (spec, observations, cluster) = (&self.spec, &self.observations, &self.cluster);
        let input = Input { spec, steps: &BTreeMap::new(), cluster_steps: &cluster_steps, observations, cluster };
        renewal(&input, &Plan { chains, ..Plan::default() }).map(plan::check::passed)
    }

    fn ops(&self, node: &str) -> Vec<&'static str> {
        let plan = self.renewal(Verdict::Satisfied).unwrap_or_default();
        let own = plan.items().filter(|(owner, _)| owner.to_string() == node);
        own.flat_map(|(_, item)| item.verdict.ops()).map(|op| op.kind).collect()
    }
}

#[test]
fn certificates_are_reported_and_renewed_from_60_days_before_they_expire() {
    for (node, path) in [
        ("cp1", API),
        ("cp2", "/etc/kubernetes/scheduler.conf"),
        ("cp2", "/etc/kubernetes/pki/apiserver-etcd-client.crt"),
        ("w1", MEMBER),
        ("w1", kubelet_certificate::PATH),
    ] {
        let early = World::new().with(node, path, 61);
        assert!(early.warnings().is_empty() && early.ops(node).is_empty(), "{path}");
        let due = World::new().with(node, path, 59);
        let wanted = format!("the certificate in {path} on {node} expires on 2027-03-15: `kbootstrap up` renews");
        assert!(due.warnings()[0].starts_with(&wanted), "{:?}", due.warnings());
        for other in ["cp1", "cp2", "w1"] {
            assert_eq!(due.ops(other).is_empty(), other != node, "{path}: {other}");
        }
    }
    let expired = World::new().with("cp1", API, 9).with("cp1", MEMBER, 9).with("w1", MEMBER, -1);
    let wanted = "on w1 expired on 2027-01-14, as the first of 3 on cp1, w1: renew certificates with `kbootstrap certs";
    assert!(expired.warnings()[0].contains(wanted), "{:?}", expired.warnings());
}

#[test]
fn only_expired_certificates_that_servers_need_explain_an_outage() {
    for (node, path, days, explains) in [
        ("cp1", API, -1, true),
        ("cp2", "/etc/kubernetes/admin.conf", -1, true),
        ("w1", MEMBER, -1, true),
        ("cp1", API, 1, false),
        ("cp1", KUBELET, -1, true),
        ("w1", KUBELET, -1, false),
        ("cp1", kubelet_certificate::PATH, -1, false),
        ("cp1", "/etc/kubernetes/pki/own.crt", -1, false),
        ("cp1", "/etc/kubernetes/super-admin.conf", -1, false),
        ("cp1", "/etc/kubernetes/scheduler.conf", -1, false),
    ] {
        let world = World::new().with(node, path, days);
        assert_eq!(outage_hint(&world.spec, &world.observations).is_some(), explains, "{path}, {days} days");
    }
}

/// As after a boot of machines that were off when their certificates expired.
#[test]
fn members_with_expired_certificates_are_not_started_in_vain() {
    let mut world = World::new().with("cp1", API, -1).with("cp2", API, -1).with("w1", MEMBER, -1);
    world.cluster = Cluster::Unknown { reason: "no answer".into() };
    for node in ["cp1", "cp2", "w1"] {
        let there = &mut world.seen(node).facts.kubernetes;
        (there.etcd, there.etcd_state.trouble) = (None, Some(Trouble::Stopped));
        there.identity = Some(ClusterIdentity::lab(1));
    }
    let (spec, observations, cluster) = (&world.spec, &world.observations, &world.cluster);
    let input = Input { spec, steps: &BTreeMap::new(), cluster_steps: &[], observations, cluster };
    let plan = plan::repair::build(&input).unwrap();
    let hints: Vec<&str> = plan.refusals().map(|(.., refusal)| refusal.hint.as_str()).collect();
    assert_eq!(hints, [certificates::RENEW_FIRST; 3]);
    assert!(plan.notices[0].text.contains("expired on 2027-01-14") && !plan.settling, "{plan:?}");
}

#[test]
fn members_are_renewed_one_at_a_time_and_the_health_check_follows() {
    let world = World::new().with("cp1", API, 9).with("cp2", API, 9).with("w1", MEMBER, 9);
    let plan = world.renewal(Verdict::Satisfied).unwrap();
    let changes = |chain: &Chain| chain.items.iter().find(|item| item.verdict.is_change()).unwrap().waits.clone();
    let waits: Vec<Vec<Gate>> = plan.chains.iter().map(changes).collect();
    let turn = |node: &str| Gate::Turn(node.parse().unwrap());
    assert!(waits[1].contains(&turn("cp1")) && waits[2].contains(&turn("cp2")), "{waits:?}");
    assert!(waits[3].contains(&Gate::NodesSettled));
    assert!(world.ops("w1").contains(&"etcd.renew") && world.ops("cp2").contains(&"etcd.renew"));
}

#[test]
fn repairs_come_before_a_renewal() {
    let mut world = World::new().with("cp1", API, 9);
    assert!(world.renewal(Verdict::Change(Change::default())).is_none());
    assert!(world.renewal(Verdict::Unknown("timed out".into())).is_some(), "a worker's state doesn't matter");
    world.seen("w1").facts.kubernetes.etcd = None;
    assert!(world.renewal(Verdict::Satisfied).is_none());
    assert_eq!(world.warnings().len(), 1);
}

#[test]
fn what_a_renewal_does_not_replace_is_only_reported() {
    for (path, hint) in [
        ("/etc/kubernetes/pki/etcd/ca.crt", "`kbootstrap certs rotate-ca start`"),
        ("/etc/kubernetes/pki/mine.crt", "kbootstrap didn't issue it"),
    ] {
        let world = World::new().with("cp1", path, 9);
        assert!(world.warnings()[0].contains(hint) && world.ops("cp1").is_empty(), "{path}");
    }
    // Left by a conversion, and by the kubelet's first start. A worker isn't believed about the API server.
    let unused = World::new().with("cp1", "/etc/kubernetes/pki/etcd/peer.crt", 9).with("w1", API, 9);
    assert!(unused.with("cp1", "/etc/kubernetes/kubelet.conf", 9).warnings().is_empty());
}

#[test]
fn a_kubelet_gets_the_time_to_renew_its_client_certificate() {
    assert!(World::new().with("w1", KUBELET, 37).warnings().is_empty());
    assert!(World::new().with("w1", KUBELET, 30).ops("w1").contains(&"kubelet.credentials"));
}

#[test]
fn an_interrupted_renewal_is_finished() {
    let folder = tempfile::tempdir().unwrap();
    let stamp = folder.path().join("stamp");
    std::fs::write(&stamp, "").unwrap();
    let said = sh(&certificates::script().replace(UNFINISHED, stamp.to_str().unwrap())).unwrap();
    let world = World::new().says("cp2", &said);
    assert!(world.warnings()[0].contains("on cp2 was interrupted"));
    let ops = world.ops("cp2");
    let at = |kind: &str| ops.iter().position(|op| *op == kind).unwrap();
    assert!(["certs.begin", "certs.renew", "servers.restart", "certs.end"].map(at).is_sorted(), "{ops:?}");
}
