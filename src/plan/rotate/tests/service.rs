//! etcd as a service, with a witness.

use super::*;
use crate::model::run::op::Late;

/// Two control planes, a witness, and a worker without a member.
fn spec() -> ClusterSpec {
    let mut spec = step::testing::spec();
    spec.nodes.retain(|node| node.name.as_str() != "cp3");
    let mut other = spec.nodes[2].clone();
    other.name = "w2".parse().unwrap();
    spec.nodes.push(other);
    spec.etcd = EtcdLayout::Service;
    spec.witness = Some("w1".parse().unwrap());
    spec
}

fn lab(stage: Stage) -> Lab {
    Lab::of(spec(), stage)
}

/// The steps of a control plane whose servers restart.
const RESTARTS: &str = "others-healthy etcd-leader divert-traffic etcd servers kubelet healthy return-traffic";

fn steps(names: &str) -> Vec<String> {
    names.split(' ').map(|name| format!("rotate.{name}")).collect()
}

/// The ops and late inputs of a node's step. Also checks that their scripts are valid shell.
fn ops(plan: &Plan, owner: &str, step: &str) -> (Vec<&'static str>, Vec<Late>) {
    let found = plan.items().find(|(its, item)| its.to_string() == owner && item.step.as_str() == step).unwrap();
    let change = step::testing::change(found.1.verdict.clone());
    (step::testing::kinds(&change), change.late())
}

#[test]
fn completed_phase_has_nothing_to_do() {
    for (stage, phase) in
        [(Stage::Trusting, Phase::Start), (Stage::Reissued, Phase::Continue), (Stage::Done, Phase::Finish)]
    {
        for pass in phase.passes() {
            assert_eq!(lab(stage).summary(phase, *pass), [] as [String; 0], "{phase:?} {pass:?}");
        }
    }
}

#[test]
fn members_restart_one_at_a_time_and_the_witness_last() {
    for (stage, phase, pass) in
        [(Stage::Staged, Phase::Start, Pass::Spread), (Stage::Reissued, Phase::Finish, Pass::Distrust)]
    {
        let plan = lab(stage).plan(phase, pass, false, |_| {});
        let summary = summary(&plan);
        let wanted = steps(&format!("trust {RESTARTS}"));
        assert_eq!(of(&summary, "cp2"), wanted, "its member restarts while nothing uses the API server next to it");
        assert_eq!(of(&summary, "w1"), ["rotate.trust", "rotate.etcd", "rotate.kubelet", "rotate.healthy"]);
        assert_eq!(of(&summary, "w2"), ["rotate.trust", "rotate.kubelet", "rotate.healthy"]);
        for member in ["cp1", "w1"] {
            assert_eq!(ops(&plan, member, "rotate.etcd"), (vec!["etcd.restart"], vec![]));
        }
        let first = |owner: &str| {
            plan.items()
                .find(|(its, item)| its.to_string() == owner && item.verdict.is_change())
                .unwrap()
                .1
                .waits
                .clone()
        };
        assert!(first("cp2").contains(&Gate::Turn("cp1".parse().unwrap())));
        assert!(first("w1").contains(&Gate::Turn("cp2".parse().unwrap())));
        assert!(!format!("{:?}", plan.chains).contains("PRIVATE KEY"));
    }
}

#[test]
fn members_and_kubelets_get_certificates_from_the_new_cas() {
    let mut lab = lab(Stage::Trusting);
    let plan = lab.plan(Phase::Continue, Pass::Reissue, false, |_| {});
    let summary = summary(&plan);
    assert_eq!(of(&summary, "cp1"), steps(&format!("signing-ca certificates {RESTARTS}")));
    assert_eq!(of(&summary, "w1"), steps("etcd kubelet healthy"));
    assert_eq!(of(&summary, "w2"), steps("kubelet healthy"));
    for member in ["cp1", "w1"] {
        let wanted = (vec!["etcd.reissue", "etcd.restart"], vec![Late::NextEtcdMember]);
        assert_eq!(
            ops(&plan, member, "rotate.etcd"),
            wanted,
            "signed by the new CA, although its key isn't in place yet"
        );
    }
    for worker in ["w1", "w2"] {
        let wanted = (
            vec!["kubelet.certificate", "kubelet.credentials", "kubelet.restart"],
            vec![Late::NextKubelet, Late::NextKubeletClient],
        );
        assert_eq!(ops(&plan, worker, "rotate.kubelet"), wanted, "a token would be valid for any node's name");
    }
    // The run was interrupted after the witness got its certificate, and before it used it.
    let own = leaf(&lab.new, SharedPath::EtcdCaCrt, SharedPath::EtcdCaKey);
    lab.other("w1", &format!("file 99 {}", member::LEAF), &own);
    let plan = lab.plan(Phase::Continue, Pass::Reissue, false, |_| {});
    assert_eq!(ops(&plan, "w1", "rotate.etcd").0, ["etcd.restart"]);
}

#[test]
fn next_phase_needs_every_member() {
    let mut half = lab(Stage::Trusting);
    half.other("w1", &format!("file 99 {}", member::CA), &public(&half.old, SharedPath::EtcdCaCrt));
    assert_eq!(
        half.summary(Phase::Continue, Pass::Reissue),
        [
            format!("w1 !{} lacks the new CA", member::CA),
            "w1 !etcd hasn't restarted since the new CAs were added".to_owned()
        ]
    );
    assert_eq!(of(&half.summary(Phase::Start, Pass::Spread), "w1")[..2], ["rotate.trust", "rotate.etcd"]);
    let mut half = lab(Stage::Reissued);
    let old = leaf(&half.old, SharedPath::EtcdCaCrt, SharedPath::EtcdCaKey);
    half.other("w1", &format!("file 10 {}", member::LEAF), &old);
    assert_eq!(
        half.summary(Phase::Finish, Pass::Distrust),
        [
            format!("w1 !{} isn't signed by the new CA", member::LEAF),
            format!("w1 !port 2379 doesn't use {}", member::LEAF)
        ]
    );
}

#[test]
fn etcd_ca_key_in_the_kubeadm_folder_is_refused() {
    let mut lab = lab(Stage::Old);
    let digest = key_digest(&lab.old, SharedPath::EtcdCaCrt);
    lab.other("cp2", &format!("key 10 {}", EtcdLayout::Stacked.ca_key()), &digest);
    let summary = lab.summary(Phase::Start, Pass::Stage);
    assert_eq!(summary, [format!("cp2 !the etcd CA's key is in {}", EtcdLayout::Stacked.ca_key())]);
}
