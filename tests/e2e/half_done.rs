//! If kubeadm or dpkg is killed halfway on a node, the next `up` detects and repairs that without losing anything.
//!
//! Each fault is a process on a node that waits for a certain moment and then kills the work. All faults share one cluster,
//! because each ends its run before the next moment.

use std::process::{Child, Stdio};
use std::time::Duration;

use serde_json::Value;

use crate::lab::{
    Lab, Shape, kills,
    running::{Running, is},
    until,
};

const RUN: Duration = Duration::from_secs(420);

/// A process on a node. It's killed when dropped.
struct Killer(Child);

impl Drop for Killer {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Waits on the node until a shell condition is true, then runs `kill` as root.
fn kill_when(lab: &Lab, node: &str, condition: &str, kill: &str) -> Killer {
    let script = format!("until {condition}; do sleep 0.01; done; {kill}");
    let mut command = lab.ssh_client();
    command.args([node, &format!("sudo sh -c '{script}'")]);
    let child = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
    Killer(child.expect("ssh starts"))
}

const KUBEADM: &str = "pkill -9 -x kubeadm";
/// Kills everything at once, like the kernel when it runs out of memory.
const UNIT: &str = "systemctl kill --kill-who=all -s KILL \"kbootstrap-batch-*.service\"";

fn exists(path: &str) -> String {
    format!("[ -e {path} ]")
}

/// Waits until the old file has been moved away and a new one exists.
fn is_replaced(path: &str) -> String {
    format!("[ ! -e {path} ]; do sleep 0.01; done; until [ -e {path} ]")
}

/// Runs `up`, which must fail at these steps: `(node, step)`.
#[track_caller]
fn up_fails_at(lab: &Lab, killers: Vec<Killer>, wanted: &[(&str, &str)]) {
    let mut run = Running::up(lab, &[]);
    run.until(RUN, |event| event["event"] == "run-finished");
    drop(killers);
    let failures: Vec<(String, String, String)> = run
        .seen
        .iter()
        .filter(|event| event["event"] == "failed")
        .map(|event| {
            let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
            (text(&event["owner"]["node"]), text(&event["failure"]["step"]), text(&event["failure"]["cause"]))
        })
        .collect();
    eprintln!("  failed: {failures:?}");
    let ended = run.end(Duration::from_secs(30));
    assert!(matches!(ended.code, Some(1 | 4)), "{ended:?}");
    for (node, step) in wanted {
        let found = failures.iter().any(|(owner, at, _)| owner == node && at == step);
        assert!(found, "{node} did not fail at {step}: {failures:?}\n{}", ended.stderr);
    }
    lab.record(&["up"]);
}

/// The diff of a node's step in the plan.
fn planned(lab: &Lab, node: &str, step: &str) -> String {
    let inventory = lab.inventory().display().to_string();
    let text = lab.kbootstrap(&["plan", &inventory, "--output", "json"]).stdout;
    let plan: Value = serde_json::from_str(&text).expect("a plan is JSON");
    let chains = plan["chains"].as_array().expect("chains");
    let chain = chains.iter().find(|chain| chain["owner"]["node"] == node).expect("the node's chain");
    let found = chain["steps"].as_array().expect("steps").iter().find(|found| found["step"] == step);
    found.map(Value::to_string).unwrap_or_default()
}

/// Three control planes and one worker.
pub fn interrupted_kubeadm_and_dpkg_are_repaired(lab: &Lab) {
    // kubeadm init before etcd runs, and dpkg during a transaction.
    let killers = vec![
        kill_when(lab, "cp1", &exists("/etc/kubernetes/admin.conf"), KUBEADM),
        kill_when(lab, "w1", "pgrep -x dpkg-deb", UNIT),
    ];
    up_fails_at(lab, killers, &[("cp1", "kubernetes.init"), ("w1", "packages.install")]);
    assert!(planned(lab, "cp1", "kubernetes.init").contains("unfinished kubeadm init"));

    // kubeadm init after etcd has started, but before it stores its configuration in the cluster.
    let killers = vec![kill_when(lab, "cp1", &exists("/var/lib/etcd/member/wal/0.tmp"), KUBEADM)];
    up_fails_at(lab, killers, &[("cp1", "kubernetes.init")]);

    // An etcd learner, and a worker whose kubelet has credentials but hasn't registered its node.
    let killers = vec![
        kill_when(lab, "cp2", &exists("/etc/kubernetes/manifests/etcd.yaml"), KUBEADM),
        kill_when(lab, "w1", &exists("/etc/kubernetes/bootstrap-kubelet.conf"), KUBEADM),
    ];
    up_fails_at(lab, killers, &[("cp2", "kubernetes.control-plane"), ("w1", "kubernetes.join")]);
    eprintln!("  {}", planned(lab, "cp2", "kubernetes.join"));
    // On a busy machine, the only voter may miss an answer.
    until("cp3 has only waited for its turn", RUN, || planned(lab, "cp3", "kubernetes.join").contains("satisfied"));

    // The same node again, before it joins etcd. Then a node that has only certificates.
    let killers = vec![kill_when(lab, "cp2", &is_replaced("/var/lib/kubelet/kubeadm-flags.env"), KUBEADM)];
    up_fails_at(lab, killers, &[("cp2", "kubernetes.join")]);
    let killers = vec![kill_when(lab, "cp3", &exists("/etc/kubernetes/pki/apiserver.crt"), KUBEADM)];
    up_fails_at(lab, killers, &[("cp3", "kubernetes.control-plane")]);

    // Everything is installed, but no pod has shown that it works.
    let mut run = Running::up(lab, &[]);
    assert!(
        run.until(RUN, |event| is(event, "op-started", "cluster", "cluster.health-check")),
        "{:?}",
        run.seen.last()
    );
    until("the health check begins", RUN, || lab.kubectl("cp1", "-n kube-system get cm kbootstrap-tested").ok());
    run.kill();
    lab.record(&["up"]);
    let again = lab.kbootstrap(&["up", &lab.inventory().display().to_string(), "--yes", "--wait"]);
    assert!(again.ok() && again.to_string().contains("probe: 4 nodes reach DNS"), "{again}");
    lab.assert_converged();

    // A run that ends between a join and its health check leaves a node that isn't the tested one.
    let other = r#"-n kube-system patch cm kbootstrap-tested -p '{"data": {"w1": "an earlier node"}}'"#;
    lab.kubectl("cp1", other).success();
    let plan = lab.kbootstrap(&["plan", &lab.inventory().display().to_string()]).success();
    assert!(plan.contains("+ test pods check DNS"), "{plan}");
}

/// The smallest cluster with etcd as a service. Work continues on the nodes after a kill, so some moments may be missed.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn killed_runs_with_a_witness_are_continued() {
    let lab = Lab::up("half-done-witness", Shape::of(2, 1));
    let moments = [
        ("step-finished", "cp1", "endpoint.pki"),
        ("op-started", "cp1", "kubernetes.init"),
        ("op-started", "cp2", "kubernetes.join"),
        ("op-started", "cluster", "cluster.health-check"),
    ];
    let missed = kills::killed(&lab, &["up", &lab.inventory().display().to_string(), "--yes", "--wait"], &moments);
    assert!(missed.len() <= 2, "never reached: {missed:?}");
    lab.assert_plan_is_empty(&lab.inventory().display().to_string());
}
