mod service;

use std::collections::BTreeMap;

use rand::{SeedableRng, rngs::StdRng};
use rcgen::{CertificateParams, Issuer, KeyPair};
use time::OffsetDateTime;

use super::*;
use crate::{
    model::{
        run::plan::Item,
        spec::{etcd::EtcdLayout, node::NodeSpec},
        state::{
            facts::ClusterIdentity,
            live::Cluster,
            observe::{CommandSeen, Observation, Seen},
            rotation::{Record, TrustingPod, Workload},
        },
    },
    node::{self, rotate::FOLDER},
    pki::{SharedPath, SharedPki, bundle},
    step,
};

/// The old CAs, or the new ones.
fn made(seed: u64) -> SharedPki {
    let now = OffsetDateTime::from_unix_timestamp(1_800_000_000 + i64::try_from(seed).unwrap()).unwrap();
    SharedPki::generate(now, &mut StdRng::seed_from_u64(seed)).unwrap()
}

fn public(pki: &SharedPki, path: SharedPath) -> String {
    pki.content(path).expose().clone()
}

fn key_digest(pki: &SharedPki, path: SharedPath) -> String {
    bundle(&public(pki, path)).unwrap()[0].key_sha256.to_string()
}

/// A certificate signed by this CA.
fn leaf(pki: &SharedPki, crt: SharedPath, key: SharedPath) -> String {
    let ca_key = KeyPair::from_pem(pki.content(key).expose()).unwrap();
    let issuer = Issuer::from_ca_cert_pem(&public(pki, crt), ca_key).unwrap();
    let own = KeyPair::generate().unwrap();
    CertificateParams::default().signed_by(&own, &issuer).unwrap().pem()
}

const CRTS: [(SharedPath, SharedPath); 3] = [
    (SharedPath::CaCrt, SharedPath::CaKey),
    (SharedPath::FrontProxyCaCrt, SharedPath::FrontProxyCaKey),
    (SharedPath::EtcdCaCrt, SharedPath::EtcdCaKey),
];

/// How far a node is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Old,
    Staged,
    Trusting,
    Reissued,
    Distrusting,
    Done,
}

struct Lab {
    spec: ClusterSpec,
    old: SharedPki,
    new: SharedPki,
    nodes: BTreeMap<NodeName, (Stage, Vec<(String, String)>)>,
    trusting: Trusting,
    identity: ClusterIdentity,
}

impl Lab {
    fn at(stage: Stage) -> Self {
        Self::of(step::testing::spec(), stage)
    }

    fn of(spec: ClusterSpec, stage: Stage) -> Self {
        let (old, new) = (made(1), made(60));
        let nodes = spec.nodes.iter().map(|node| (node.name.clone(), (stage, Vec::new()))).collect();
        let ca_sha256 = if stage >= Stage::Distrusting { &new } else { &old }.ca_sha256().unwrap();
        let identity = ClusterIdentity { ca_sha256, ..ClusterIdentity::lab(1) };
        let mut lab = Self { spec, old, new, nodes, trusting: Trusting::default(), identity };
        let text = |path| lab.text(stage, path);
        let kubernetes = text(SharedPath::CaCrt);
        let noted = (Stage::Trusting..Stage::Done).contains(&stage);
        lab.trusting = Trusting {
            namespaces: [("default".to_owned(), Some(kubernetes.clone()))].into(),
            cluster_info: Some(kubernetes.clone()),
            clients: Some(kubernetes),
            front_proxy: Some(text(SharedPath::FrontProxyCaCrt)),
            record: noted.then(|| Record { ca: lab.new_ca(), since: 100 }),
            pods: vec![pod("default", "young", 200)],
        };
        lab
    }

    fn new_ca(&self) -> String {
        bundle(&self.new.kubernetes.certificate).unwrap()[0].sha256.clone()
    }

    fn set(&mut self, node: &str, stage: Stage) {
        self.nodes.get_mut(&node.parse().unwrap()).unwrap().0 = stage;
    }

    /// Replaces the part of a node's answer that has this head.
    fn other(&mut self, node: &str, head: &str, body: &str) {
        self.nodes.get_mut(&node.parse().unwrap()).unwrap().1.push((head.to_owned(), body.to_owned()));
    }

    fn text(&self, stage: Stage, path: SharedPath) -> String {
        let (old, new) = (public(&self.old, path), public(&self.new, path));
        match stage {
            Stage::Old | Stage::Staged => old,
            Stage::Trusting => old + &new,
            Stage::Reissued => new + &old,
            Stage::Distrusting | Stage::Done => new,
        }
    }

    fn answer(&self, node: &NodeSpec) -> String {
        let (name, control_plane, etcd) = (&node.name, node.is_control_plane(), self.spec.etcd);
        let (stage, others) = &self.nodes[name];
        let stage = *stage;
        let signing = if stage >= Stage::Reissued { &self.new } else { &self.old };
        let mut parts: Vec<(String, String)> = Vec::new();
        let mut part = |head: String, body: String| parts.push((head, body));
        let ca = self.text(stage, SharedPath::CaCrt);
        part("file 10 /etc/kubernetes/pki/ca.crt".into(), ca.clone());
        // As the playbook's step writes it: the oldest first.
        let endpoint = crate::pki::union([ca.as_str()]).unwrap();
        part("file 10 /etc/kbootstrap/endpoint-ca.crt".into(), endpoint);
        part("trust 10 /etc/kubernetes/kubelet.conf".into(), ca.clone());
        let client = leaf(signing, SharedPath::CaCrt, SharedPath::CaKey);
        for path in [node::kubelet_files::KUBELET, node::kubelet_certificate::PATH] {
            part(format!("file 10 {path}"), client.clone());
        }
        part("since 0 kubelet".into(), "20".into());
        if control_plane {
            for path in [SharedPath::FrontProxyCaCrt, SharedPath::EtcdCaCrt] {
                part(format!("file 10 /etc/kubernetes/pki/{path}"), self.text(stage, path));
            }
            for (crt, key) in CRTS {
                part(format!("key 10 {}", key.at(etcd)), key_digest(signing, crt));
                if (Stage::Staged..Stage::Done).contains(&stage) {
                    for (which, whose) in [("old", &self.old), ("new", &self.new)] {
                        part(format!("file 10 {FOLDER}/{which}/{crt}"), public(whose, crt));
                        part(format!("key 10 {FOLDER}/{which}/{key}"), key_digest(whose, crt));
                    }
                    part(format!("file 10 {FOLDER}/signing.crt"), public(signing, SharedPath::CaCrt));
                }
            }
            for name in ["admin.conf", "controller-manager.conf", "scheduler.conf"] {
                part(format!("trust 10 /etc/kubernetes/{name}"), ca.clone());
                part(format!("file 10 /etc/kubernetes/{name}"), client.clone());
            }
            part("file 10 /etc/kubernetes/pki/apiserver.crt".into(), client.clone());
            part("live 0 6443".into(), client);
            let client = leaf(signing, SharedPath::EtcdCaCrt, SharedPath::EtcdCaKey);
            part("file 10 /etc/kubernetes/pki/apiserver-etcd-client.crt".into(), client);
            let front = leaf(signing, SharedPath::FrontProxyCaCrt, SharedPath::FrontProxyCaKey);
            part("file 10 /etc/kubernetes/pki/front-proxy-client.crt".into(), front);
            for name in &node::rotate::SERVERS[1..] {
                part(format!("since 0 {name}"), "20".into());
            }
        }
        if self.spec.is_member(node) {
            let own = leaf(signing, SharedPath::EtcdCaCrt, SharedPath::EtcdCaKey);
            part("live 0 2379".into(), own.clone());
            part("since 0 etcd".into(), "20".into());
            match etcd {
                EtcdLayout::Stacked => part("file 10 /etc/kubernetes/pki/etcd/server.crt".into(), own),
                EtcdLayout::Service => {
                    part(format!("file 10 {}", member::LEAF), own);
                    part(format!("file 10 {}", member::CA), self.text(stage, SharedPath::EtcdCaCrt));
                }
            }
        }
        for (head, body) in others {
            let name = |head: &str| head.splitn(3, ' ').map(str::to_owned).collect::<Vec<_>>();
            parts.retain(|(there, _)| (&name(there)[0], &name(there)[2]) != (&name(head)[0], &name(head)[2]));
            parts.push((head.clone(), body.clone()));
        }
        parts.iter().map(|(head, body)| format!("@@ {head}\n{body}\n")).collect()
    }

    fn plan(
        &self,
        phase: Phase,
        pass: Pass,
        restart: bool,
        edit: impl Fn(&mut BTreeMap<NodeName, Observation>),
    ) -> Plan {
        let spec = &self.spec;
        let mut live = crate::model::state::live::Live { identity: Some(self.identity.clone()), ..Default::default() };
        let mut observations = BTreeMap::new();
        for node in &spec.nodes {
            live.nodes.insert(node.name.clone(), Default::default());
            let mut seen = Seen::default();
            let there = &mut seen.facts.kubernetes;
            there.configs = vec!["kubelet.conf".into()];
            if node.is_control_plane() {
                there.manifests = vec!["kube-apiserver.yaml".into()];
                there.shared_pki = vec![String::new(); 8];
            }
            let stdout = self.answer(node).into_bytes();
            seen.commands.insert(node::rotate::ASKED.to_owned(), CommandSeen { code: 0, stdout });
            observations.insert(node.name.clone(), Observation::Seen(Box::new(seen)));
        }
        edit(&mut observations);
        let steps = spec.nodes.iter().map(|node| (node.name.clone(), Vec::new())).collect();
        let cluster = Cluster::Live(Box::new(live));
        let base =
            build::Input { spec, steps: &steps, cluster_steps: &[], observations: &observations, cluster: &cluster };
        crate::plan::check::passed(build(
            phase,
            pass,
            &Input { base, trusting: Ok(&self.trusting), restart, ignore_pods: false },
        ))
    }

    /// What would be done (`owner step`) or is refused (`owner !reason`).
    fn summary(&self, phase: Phase, pass: Pass) -> Vec<String> {
        summary(&self.plan(phase, pass, false, |_| {}))
    }
}

fn summary(plan: &Plan) -> Vec<String> {
    let one = |(owner, item): (&Owner, &Item)| match &item.verdict {
        Verdict::Change(_) => Some(format!("{owner} {}", item.step)),
        Verdict::Refused(refusal) => Some(format!("{owner} !{}", refusal.reason)),
        _ => None,
    };
    plan.items().filter_map(one).collect()
}

fn pod(namespace: &str, name: &str, since: i64) -> TrustingPod {
    let workload = Workload { kind: "Deployment".into(), namespace: namespace.into(), name: name.into() };
    TrustingPod { namespace: namespace.into(), name: name.into(), since, workload: Some(workload) }
}

fn of(summary: &[String], owner: &str) -> Vec<String> {
    summary.iter().filter_map(|line| line.strip_prefix(owner)).map(|step| step.trim().to_owned()).collect()
}

#[test]
fn completed_phase_has_nothing_to_do() {
    for (stage, phase, passes) in [
        (Stage::Trusting, Phase::Start, [Pass::Stage, Pass::Spread].as_slice()),
        (Stage::Reissued, Phase::Continue, &[Pass::Pods, Pass::Reissue]),
        (Stage::Distrusting, Phase::Finish, &[Pass::Pods, Pass::Distrust]),
        (Stage::Done, Phase::Finish, &[Pass::Pods, Pass::Distrust, Pass::Clean]),
    ] {
        for pass in passes {
            assert_eq!(Lab::at(stage).summary(phase, *pass), [] as [String; 0], "{phase:?} {pass:?}");
        }
    }
}

#[test]
fn new_cas_are_staged_then_trusted_one_node_at_a_time() {
    let staged = Lab::at(Stage::Old).summary(Phase::Start, Pass::Stage);
    assert_eq!(staged.len(), 6, "{staged:?}");
    assert_eq!(of(&staged, "cp2"), ["rotate.backup", "rotate.stage"]);
    let lab = Lab::at(Stage::Staged);
    assert_eq!(lab.summary(Phase::Start, Pass::Stage), [] as [String; 0]);
    let plan = lab.plan(Phase::Start, Pass::Spread, false, |_| {});
    let summary = summary(&plan);
    let around = [
        "rotate.trust",
        "rotate.others-healthy",
        "rotate.etcd-leader",
        "rotate.divert-traffic",
        "rotate.servers",
        "rotate.kubelet",
        "rotate.healthy",
        "rotate.return-traffic",
    ];
    assert_eq!(of(&summary, "cp2"), around);
    assert_eq!(of(&summary, "w1"), ["rotate.trust", "rotate.kubelet", "rotate.healthy"]);
    assert_eq!(of(&summary, "cluster"), ["rotate.objects"]);
    let waits = |owner: &str, step: &str| -> Vec<Gate> {
        let found = plan.items().find(|(its, item)| its.to_string() == owner && item.step.as_str() == step);
        found.unwrap().1.waits.clone()
    };
    assert!(waits("cp2", "rotate.trust").contains(&Gate::Turn("cp1".parse().unwrap())));
    assert!(waits("w1", "rotate.trust").contains(&Gate::Turn("cp3".parse().unwrap())));
    assert_eq!(waits("cluster", "rotate.objects"), [Gate::Batch(0), Gate::AllPreflightPassed]);
    for (_, item) in plan.items() {
        step::testing::change_parses(&item.verdict);
    }
    // The op has the added certificate and nothing else.
    let text: String = format!("{:?}", plan.chains);
    assert!(!text.contains("PRIVATE KEY"));
}

#[test]
fn interrupted_phase_is_resumed() {
    // One control plane is done, another has a server that wasn't restarted, and a worker's kubeconfig is unchanged.
    let mut lab = Lab::at(Stage::Trusting);
    lab.other("cp2", "since 0 etcd", "9");
    let old = public(&lab.old, SharedPath::CaCrt);
    lab.other("w1", "trust 10 /etc/kubernetes/kubelet.conf", &old);
    let summary = lab.summary(Phase::Start, Pass::Spread);
    assert!(of(&summary, "cp1").is_empty() && of(&summary, "cp3").is_empty());
    assert!(
        of(&summary, "cp2").contains(&"rotate.servers".to_owned())
            && !of(&summary, "cp2").contains(&"rotate.trust".to_owned())
    );
    assert_eq!(of(&summary, "w1"), ["rotate.trust", "rotate.kubelet", "rotate.healthy"]);
    // So the next phase refuses to start, and lists what each node lacks.
    let refused = lab.summary(Phase::Continue, Pass::Reissue);
    assert_eq!(
        refused,
        [
            "cp2 !etcd hasn't restarted since the new CAs were added",
            "w1 !/etc/kubernetes/kubelet.conf doesn't trust the new CA"
        ]
    );
}

#[test]
fn all_certificates_are_reissued() {
    let mut lab = Lab::at(Stage::Trusting);
    let summary = lab.summary(Phase::Continue, Pass::Reissue);
    let wanted = [
        "rotate.signing-ca",
        "rotate.certificates",
        "rotate.others-healthy",
        "rotate.etcd-leader",
        "rotate.divert-traffic",
        "rotate.servers",
        "rotate.kubelet",
        "rotate.healthy",
        "rotate.return-traffic",
    ];
    assert_eq!(of(&summary, "cp1"), wanted);
    assert_eq!(of(&summary, "w1"), ["rotate.kubelet", "rotate.healthy"]);
    lab.set("cp1", Stage::Reissued);
    let summary = lab.summary(Phase::Continue, Pass::Reissue);
    assert!(of(&summary, "cp1").is_empty(), "{summary:?}");
    assert_eq!(of(&summary, "cp2"), wanted);
    // The certificate on the disk isn't in use yet.
    let own = leaf(&lab.new, SharedPath::CaCrt, SharedPath::CaKey);
    lab.other("cp1", "file 15 /etc/kubernetes/pki/apiserver.crt", &own);
    assert!(of(&lab.summary(Phase::Continue, Pass::Reissue), "cp1").contains(&"rotate.servers".to_owned()));
    // A run was interrupted after w1's kubelet got only one of its two certificates.
    lab.set("w1", Stage::Reissued);
    assert!(of(&lab.summary(Phase::Continue, Pass::Reissue), "w1").is_empty());
    let old = leaf(&lab.old, SharedPath::CaCrt, SharedPath::CaKey);
    lab.other("w1", &format!("file 10 {}", node::kubelet_certificate::PATH), &old);
    assert_eq!(of(&lab.summary(Phase::Continue, Pass::Reissue), "w1"), ["rotate.kubelet", "rotate.healthy"]);
    lab.set("w1", Stage::Trusting);
    // `start` doesn't go back, and `finish` doesn't skip a phase.
    assert_eq!(of(&lab.summary(Phase::Start, Pass::Spread), "cp1"), ["!the new CAs already sign here"]);
    let early = lab.summary(Phase::Finish, Pass::Distrust);
    assert_eq!(of(&early, "w1"), ["!its kubelet has a certificate from the old CA"]);
    assert!(of(&early, "cp2").contains(&"!/etc/kubernetes/pki/apiserver.crt isn't signed by the new CA".to_owned()));
    assert!(of(&early, "cp1").contains(&"!port 6443 doesn't use /etc/kubernetes/pki/apiserver.crt".to_owned()));
}

/// A run was interrupted before w1's kubelet restarted, so it still uses its old certificates.
#[test]
fn kubelet_with_new_certificates_on_disk_is_restarted() {
    let mut lab = Lab::at(Stage::Reissued);
    lab.other("w1", "due 0 kubelet", "");
    assert_eq!(lab.summary(Phase::Continue, Pass::Reissue), ["w1 rotate.kubelet", "w1 rotate.healthy"]);
    assert_eq!(
        lab.summary(Phase::Finish, Pass::Distrust),
        ["w1 !its kubelet has a certificate from the old CA"],
        "control planes would refuse it"
    );
}

#[test]
fn pods_without_the_new_ca_block_the_next_phase() {
    let mut lab = Lab::at(Stage::Trusting);
    lab.trusting.pods.push(pod("shop", "web", 99));
    lab.trusting.pods.push(TrustingPod { workload: None, ..pod("shop", "job", 50) });
    let summary_of = |restart, lab: &Lab| summary(&lab.plan(Phase::Continue, Pass::Pods, restart, |_| {}));
    assert_eq!(
        summary_of(false, &lab),
        ["cluster !2 pods started before the new CA was trusted: pod shop/job, Deployment shop/web (1)"]
    );
    assert_eq!(summary_of(true, &lab), ["cluster !these pods can't be restarted automatically: pod shop/job"]);
    lab.trusting.pods.pop();
    assert_eq!(summary_of(true, &lab), ["cluster rotate.pods"]);
    assert_eq!(lab.summary(Phase::Finish, Pass::Pods)[0], "cp1 !its kubelet has a certificate from the old CA");
}

#[test]
fn old_cas_are_removed_last_and_then_their_keys() {
    let lab = Lab::at(Stage::Reissued);
    let summary = lab.summary(Phase::Finish, Pass::Distrust);
    assert_eq!(of(&summary, "w1"), ["rotate.trust", "rotate.kubelet", "rotate.healthy"]);
    assert_eq!(of(&summary, "cluster"), ["rotate.identity", "rotate.objects"]);
    let lab = Lab::at(Stage::Distrusting);
    assert_eq!(
        lab.summary(Phase::Finish, Pass::Clean),
        ["cp1 rotate.clean", "cp2 rotate.clean", "cp3 rotate.clean", "cluster rotate.record"]
    );
    // The run was killed between two nodes.
    let mut lab = Lab::at(Stage::Distrusting);
    lab.set("cp1", Stage::Done);
    assert_eq!(lab.summary(Phase::Finish, Pass::Distrust), [] as [String; 0]);
    assert_eq!(of(&lab.summary(Phase::Finish, Pass::Clean), "cp2"), ["rotate.clean"]);
}

#[test]
fn unknown_state_blocks_every_phase() {
    let silent = |observations: &mut BTreeMap<NodeName, Observation>| {
        observations.insert("w1".parse().unwrap(), Observation::Unknown { error: "timed out".into(), hint: None });
    };
    for (stage, phase) in
        [(Stage::Old, Phase::Start), (Stage::Trusting, Phase::Continue), (Stage::Reissued, Phase::Finish)]
    {
        let plan = Lab::at(stage).plan(phase, phase.passes()[0], false, silent);
        assert_eq!(summary(&plan), ["w1 !it's unknown which CAs it trusts: timed out"]);
    }
    let begun = Lab::at(Stage::Old).summary(Phase::Continue, Pass::Pods);
    assert_eq!(begun, ["cluster !no control plane has new CAs: the rotation hasn't started"]);
    let mut lab = Lab::at(Stage::Trusting);
    lab.trusting.record = None;
    lab.trusting.namespaces.insert("late".into(), None);
    assert_eq!(
        lab.summary(Phase::Continue, Pass::Reissue),
        [
            "cluster !kube-root-ca.crt of namespace late lacks the new CA",
            "cluster !there is no record of when everything trusted the new CA"
        ]
    );
    // Two control planes have different new CAs: it's impossible to know which are right.
    let mut lab = Lab::at(Stage::Staged);
    let third = made(99);
    lab.other("cp3", &format!("file 10 {FOLDER}/new/ca.crt"), &public(&third, SharedPath::CaCrt));
    assert!(lab.summary(Phase::Start, Pass::Spread)[0].contains("differs from the one on other control planes"));
}

/// Each node is before or after the pass, as an interrupted run leaves them.
#[test]
fn plans_of_random_clusters_pass_the_check() {
    use rand::{Rng, seq::IndexedRandom};

    use crate::plan::check::tests::{all_pass, world::shape};

    let passes = [
        (Phase::Start, Pass::Stage, Stage::Old, Stage::Staged),
        (Phase::Start, Pass::Spread, Stage::Staged, Stage::Trusting),
        (Phase::Continue, Pass::Reissue, Stage::Trusting, Stage::Reissued),
        (Phase::Finish, Pass::Distrust, Stage::Reissued, Stage::Distrusting),
        (Phase::Finish, Pass::Clean, Stage::Distrusting, Stage::Done),
    ];
    let several = all_pass(30, |random| {
        let &(phase, pass, before, after) = passes.choose(random).unwrap();
        let mut lab = Lab::of(shape(random), before);
        lab.nodes.values_mut().filter(|_| random.random_bool(0.25)).for_each(|(stage, _)| *stage = after);
        lab.plan(phase, pass, false, |_| {})
    });
    assert!(several > 0);
}
