//! `upgrade` on a simulated cluster.

use super::simulation::Simulation;
use crate::{
    engine::{Approval, Failure, Session, workflows::upgrade::Upgrade},
    error::ExitStatus,
    model::state::rolling::RollTerms,
};

async fn upgrade_in(session: Session<'_>, cluster: &Simulation, to: &str) -> Result<ExitStatus, Failure> {
    let upgrade = Upgrade { to: Some(to.parse().unwrap()), terms: RollTerms::default() };
    upgrade.run(&session, &cluster.means, &cluster.spec()).await
}

async fn upgrade(cluster: &Simulation, to: &str) -> Result<ExitStatus, Failure> {
    upgrade_in(cluster.session(), cluster, to).await
}

#[tokio::test(start_paused = true)]
async fn servers_come_before_kubelets_and_one_node_is_out_at_a_time() {
    let cluster = Simulation::new();
    assert_eq!(upgrade(&cluster, "1.31.13").await.unwrap(), ExitStatus::Done);
    let done = cluster.done();
    done.assert_order(&["cp1 upgrade.kubeadm", "cp2 upgrade.kubeadm", "cp3 upgrade.kubeadm", "cp3 upgrade.kubelet"]);
    done.assert_order(&["cp3 upgrade.backup", "cp1 upgrade.kubeadm"]);
    let is_turn = |line: &&String| line.contains("cordon ") || line.starts_with("drain ") || line.ends_with(".kubelet");
    let turns: Vec<String> = done.0.iter().filter(is_turn).cloned().collect();
    let turn = |node| {
        [
            format!("cordon {node}"),
            format!("drain {node}"),
            format!("{node} upgrade.kubelet"),
            format!("uncordon {node}"),
        ]
    };
    assert_eq!(turns, ["cp3", "cp1", "cp2", "w1", "w2"].map(turn).concat());
    assert_eq!(cluster.spec().kubernetes().to_string(), "1.31.13");
}

#[tokio::test(start_paused = true)]
async fn each_minor_version_has_its_own_run_after_one_question() {
    let cluster = Simulation::new();
    assert_eq!(upgrade(&cluster, "1.32").await.unwrap(), ExitStatus::Done);
    assert_eq!(*cluster.operator.approvals.borrow(), [Approval::Ask, Approval::Given]);
    assert_eq!(cluster.done().count("upgrade.kubelet"), 8);
    assert_eq!(cluster.spec().kubernetes().minor(), 32);
}

#[tokio::test(start_paused = true)]
async fn failed_upgrade_keeps_the_old_version_in_the_inventory_and_resumes() {
    let cluster = Simulation::new();
    cluster.state().fails = Some("w1 upgrade.kubelet");
    assert_ne!(upgrade(&cluster, "1.31.13").await.unwrap(), ExitStatus::Done);
    assert_eq!(cluster.done().count("cordon w2"), 0);
    assert!(cluster.inventory_is_unchanged());

    assert_eq!(upgrade(&cluster, "1.31.13").await.unwrap(), ExitStatus::Done);
    let done = cluster.done();
    done.assert_order(&["w1 upgrade.kubelet", "uncordon w1", "cordon w2", "uncordon w2"]);
    assert_eq!(done.count("cp"), 0, "{done:?}");
    assert_eq!(cluster.spec().kubernetes().to_string(), "1.31.13");
}

#[tokio::test(start_paused = true)]
async fn proxies_use_all_api_servers_again_after_a_failure() {
    for (fails, returns) in [("cp1 upgrade.backup", 0), ("cp1 upgrade.kubeadm", 1)] {
        let cluster = Simulation::new();
        cluster.state().fails = Some(fails);
        assert_ne!(upgrade(&cluster, "1.31.13").await.unwrap(), ExitStatus::Done);
        assert_eq!(cluster.done().count("return traffic"), returns, "{fails}");
    }
}

/// All control planes run the new version then, so only the cordon shows that something is left.
#[tokio::test(start_paused = true)]
async fn last_node_is_uncordoned_before_the_next_minor_version() {
    let cluster = Simulation::new();
    cluster.state().fails = Some("uncordon cp2");
    assert_ne!(upgrade(&cluster, "1.32").await.unwrap(), ExitStatus::Done);
    assert_eq!(cluster.done().count("upgrade.kubelet"), 3);

    assert_eq!(upgrade(&cluster, "1.32").await.unwrap(), ExitStatus::Done);
    cluster.done().assert_order(&["uncordon cp2", "cp1 upgrade.kubeadm-package"]);
    assert_eq!(cluster.spec().kubernetes().minor(), 32);
}

/// Only the running cluster tells that it has a witness. Its member isn't simulated, so the plan itself is refused.
#[tokio::test(start_paused = true)]
async fn witness_gets_its_etcd_before_the_next_minor_version() {
    let cluster = Simulation::new();
    assert_eq!(upgrade(&cluster, "1.32").await.unwrap(), ExitStatus::Done);
    cluster.state().fails = Some("cordon w1");
    assert_ne!(upgrade(&cluster, "1.33").await.unwrap(), ExitStatus::Done);

    let mut spec = cluster.spec();
    spec.nodes.retain(|node| node.name.as_str() != "cp3");
    spec.nodes[2].etcd_witness = Some(true);
    cluster.state().live.kubeadm_config = Some(serde_json::json!({"etcd": {"external": {}}}));
    let next = Upgrade { to: Some("1.34".parse().unwrap()), terms: RollTerms::default() };
    next.run(&cluster.session(), &cluster.means, &spec).await.unwrap_err();
    let said = cluster.operator.messages.borrow().concat();
    assert!(said.contains("The upgrade to 1.33.13 was interrupted, and is finished first."), "{said}");
}

#[tokio::test(start_paused = true)]
async fn workers_are_drained_only_as_often_as_the_skew_policy_requires() {
    for (to, drains) in [("1.33", 1), ("1.34", 2)] {
        let cluster = Simulation::new();
        assert_eq!(upgrade(&cluster, to).await.unwrap(), ExitStatus::Done);
        assert_eq!(cluster.done().count("drain w1"), drains, "{to}");
        let wanted = cluster.spec().kubernetes().tag();
        assert!(cluster.state().live.nodes.values().all(|node| node.kubelet == wanted));
    }
}

#[tokio::test(start_paused = true)]
async fn worker_catches_up_before_it_would_be_too_old() {
    let cluster = Simulation::new();
    cluster.state().fails = Some("cordon w2");
    assert_ne!(upgrade(&cluster, "1.34").await.unwrap(), ExitStatus::Done);
    assert_eq!(cluster.done().count("drain w"), 1);

    assert_eq!(upgrade(&cluster, "1.34").await.unwrap(), ExitStatus::Done);
    let done = cluster.done();
    let first = |what: &str| done.0.iter().position(|line| line == what).unwrap();
    assert!(first("w2 upgrade.kubelet") < first("cp1 upgrade.kubeadm"), "{done:?}");
    assert_eq!((done.count("drain w1"), done.count("drain w2")), (1, 2));
}

#[tokio::test(start_paused = true)]
async fn impossible_upgrades_change_nothing() {
    let cluster = Simulation::new();
    cluster.assert_refused(upgrade(&cluster, "1.30.5").await, "can't be downgraded");
    let expects = || Session { expect: Some("0"), ..cluster.session() };
    cluster.assert_refused(upgrade_in(expects(), &cluster, "1.32").await, "a digest approves a single plan");
    cluster.assert_refused(upgrade_in(expects(), &cluster, "1.31").await, "the plan now has digest");
    cluster.state().power_off("10.0.0.22");
    cluster.assert_refused(upgrade(&cluster, "1.31").await, "all nodes must answer before an upgrade");
}
