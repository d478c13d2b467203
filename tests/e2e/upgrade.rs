//! `kbootstrap upgrade` from 1.30.3 to 1.31.4.

pub mod run;

use std::fs;
use std::time::{Duration, Instant};

use crate::lab::{Lab, long, probe::Prober, until, workload::SERVICE};
use run::{Moment, Upgrade};

const TO: &str = "1.31.4";
const ETCD: &str = "3.5.34-0";

/// When the upgrade is killed: this many seconds after this step of this node is complete.
const KILLS: [(&str, &str, f64); 3] = [
    // Images and backups are there, but nothing has changed yet.
    ("cp3", "upgrade.backup", 0.0),
    // During kubeadm upgrade. An earlier stage has moved cp2 to the end of the inventory.
    ("cp3", "upgrade.server-divert-traffic", 5.0),
    // The node is drained, and its packages are changing.
    ("w1", "upgrade.drain", 0.5),
];
const MORE_KILLS: [(&str, &str, f64); 17] = [
    ("cp1", "packages.repository", 0.0),
    ("w2", "upgrade.fetch", 0.0),
    ("cp1", "upgrade.server-etcd-leader", 0.0),
    ("cp1", "upgrade.server-divert-traffic", 20.0),
    ("cp1", "upgrade.kubeadm", 0.0),
    ("cp1", "upgrade.server-healthy", 0.0),
    ("cp2", "upgrade.divert-traffic", 1.0),
    ("cp1", "upgrade.drain", 0.0),
    ("cp1", "runtime.service", 0.0),
    ("cp2", "upgrade.kubelet", 0.5),
    ("cp3", "upgrade.healthy", 0.0),
    ("w2", "upgrade.uncordon", 0.0),
    ("cp3", "upgrade.kubeadm-package", 0.0),
    ("cp3", "upgrade.server-healthy", 0.0),
    ("cp2", "upgrade.drain", 0.0),
    ("w1", "upgrade.healthy", 0.0),
    ("w2", "upgrade.drain", 0.0),
];
/// Some moments are missed, because work continues on the nodes after a kill.
const LEAST_KILLS: usize = 15;

/// One run without interruptions. All machines of the lab must be in the cluster.
pub(crate) fn all_nodes_are_upgraded(lab: &Lab) {
    let before = fs::read_to_string(lab.inventory()).expect("the lab has an inventory");
    upgrade(lab, &["--to", TO]).success();
    assert_upgraded(lab, &before);
}

/// Three control planes and two workers are under load. First come the upgrades that must be refused. Then the upgrade is
/// killed and resumed several times.
pub fn upgrade_keeps_the_cluster_available(lab: &Lab) {
    let path = lab.inventory();
    let inventory = fs::read_to_string(&path).expect("the lab has an inventory");
    // The same upgrade includes a newer etcd.
    let etcd = format!("{inventory}\n[override.cluster]\netcd.local.imageTag = \"{ETCD}\"\n");
    fs::write(&path, etcd).expect("an inventory is written");
    let before = fs::read_to_string(&path).expect("the lab has an inventory");
    impossible_upgrades_are_refused(lab);
    lab.start_workload();
    lab.put_to_use();
    plan_names_what_may_block_or_is_lost(lab);
    assert_eq!(fs::read_to_string(&path).expect("an inventory"), before, "nothing was done, and something was written");
    let before =
        format!("{before}\n[coredns]\nmemory-limit = \"500Mi\"\nhosts = {{ \"db.corp.example\" = \"10.0.0.7\" }}\n");
    fs::write(&path, &before).expect("an inventory is written");
    let prober = Prober::with(lab, "w1", &[("service", SERVICE)]);
    let began = Instant::now();
    let runs = upgrade_with_kills(lab);
    let wall = began.elapsed().as_secs_f64();
    let waited: f64 = runs.iter().map(Upgrade::waited).sum();
    println!(
        "upgraded in {wall:.0} s with {} kills; {waited:.0} s of them waiting for pods and health",
        runs.len() - 1
    );
    let least = if long() { LEAST_KILLS } else { KILLS.len() };
    assert!(runs.len() > least, "it was killed only {} times", runs.len() - 1);
    assert_upgraded(lab, &before);
    assert_etcd_and_coredns_follow_the_inventory(lab);
    assert_backups_are_private(lab);
    prober.assert_available(500);
}

/// Each failure stops the upgrade before it does harm, and names the condition. After a repair, the same command completes.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn upgrade_resumes_after_repair() {
    let lab = Lab::formed("upgrade-fails");
    let inventory = lab.inventory().display().to_string();
    let refused = |words: &[&str]| {
        let outcome = upgrade(&lab, &["--to", TO]);
        for word in words {
            assert!(outcome.stderr.contains(word), "{word:?} is missing: {outcome}");
        }
        assert_ne!(outcome.code, Some(0), "{outcome}");
    };

    lab.ssh("w1", "echo 127.0.0.1 registry.k8s.io | sudo tee -a /etc/hosts").success();
    refused(&["w1", "preflight.registry", "registry.k8s.io"]);
    lab.ssh("w1", "sudo sed -i '/registry.k8s.io/d' /etc/hosts").success();

    lab.fill("w1");
    refused(&["upgrade.disk", "on w1"]);
    lab.unfill("w1");

    lab.ssh("cp3", "sudo mv /etc/kubernetes/manifests/etcd.yaml /root/").success();
    until("etcd on cp3 is gone", Duration::from_secs(60), || {
        lab.ssh("cp3", "sudo crictl ps -q --name '^etcd$'").success().is_empty()
    });
    refused(&["cp3"]);
    lab.ssh("cp3", "sudo mv /root/etcd.yaml /etc/kubernetes/manifests/").success();
    until("the cluster is healthy again", Duration::from_secs(180), || {
        lab.kbootstrap(&["status", &inventory]).code == Some(0)
    });

    // The kubelet of the last worker doesn't start, so that all other nodes are complete.
    lab.ssh("w2", "echo KUBELET_EXTRA_ARGS=--no-such-flag | sudo tee /etc/default/kubelet").success();
    refused(&["w2", "upgrade.kubelet", "no-such-flag", "w2 is still cordoned"]);
    let kubelets = lab.kubectl("cp1", "get nodes -o jsonpath='{.items[*].status.nodeInfo.kubeletVersion}'").success();
    assert_eq!(kubelets, "v1.31.4 v1.31.4 v1.31.4 v1.31.4 v1.30.3");
    lab.ssh("w2", "sudo rm /etc/default/kubelet").success();
    let finished = upgrade(&lab, &["--to", TO]);
    assert!(finished.ok(), "{finished}");
    let plan = lab.kbootstrap(&["plan", &inventory, "--exit-code"]);
    assert_eq!(plan.code, Some(0), "{}{}", plan.stdout, plan.stderr);
}

fn upgrade(lab: &Lab, arguments: &[&str]) -> crate::lab::Outcome {
    let inventory = lab.inventory().display().to_string();
    lab.kbootstrap(&[&["upgrade", &inventory, "--yes"], arguments].concat())
}

/// Each refusal gives the reason and an alternative, and changes nothing.
fn impossible_upgrades_are_refused(lab: &Lab) {
    for (to, code, words) in [
        ("1.30.2", 2, ["older", "1.30.3"]),
        ("1.99.0", 2, ["supports Kubernetes 1.30 to", "not 1.99.0"]),
        // The repository doesn't have these: a known one, and one that may be released later.
        ("1.31.12", 1, ["upgrade.packages", "kubelet=1.31.12-*"]),
        ("1.31.99", 1, ["upgrade.packages", "kubelet=1.31.99-*"]),
    ] {
        let outcome = upgrade(lab, &["--to", to]);
        for word in words {
            assert!(outcome.stderr.contains(word), "{word:?} is missing: {outcome}");
        }
        outcome.failure(code);
    }
    let sources = lab.ssh("w1", "cat /etc/apt/sources.list.d/kubernetes.list").success();
    assert!(sources.contains("/v1.30/"), "{sources}");
}

fn plan_names_what_may_block_or_is_lost(lab: &Lab) {
    let planned = upgrade(lab, &["--to", TO, "--plan"]).success();
    for words in [
        "PodDisruptionBudget default/db-primary never allows an eviction of db-",
        "DaemonSet default/agent isn't ready on",
        "spec.containers[coredns].resources.limits.memory = \"500Mi\"",
    ] {
        assert!(planned.contains(words), "{words:?} is missing: {planned}");
    }
}

/// Kills the program at each of these moments. The last run must complete.
fn upgrade_with_kills(lab: &Lab) -> Vec<Upgrade> {
    let mut kills = KILLS.to_vec();
    if long() {
        kills.extend(MORE_KILLS);
    }
    let mut runs = Vec::new();
    // If a run doesn't reach a moment, its step is already complete: the plan has a fixed order.
    loop {
        let moments: Vec<Moment> = kills
            .iter()
            .map(|(node, step, delay)| Moment { node, step, delay: Duration::from_secs_f64(*delay) })
            .collect();
        let run = Upgrade::run(lab, TO, &moments);
        match run.killed {
            Some(index) => {
                println!("killed after {} of {}, {:.0} s", kills[index].1, kills[index].0, run.seconds);
                kills.remove(index);
            }
            None => {
                println!("the last run took {:.0} s", run.seconds);
                assert_eq!(run.code, Some(0), "{}", run.stderr);
                runs.push(run);
                return runs;
            }
        }
        runs.push(run);
    }
}

fn system_images(lab: &Lab) -> String {
    lab.kubectl("cp1", "-n kube-system get pods -o jsonpath='{.items[*].spec.containers[*].image}'").success()
}

fn assert_etcd_and_coredns_follow_the_inventory(lab: &Lab) {
    let images = system_images(lab);
    assert_eq!(images.matches(&format!("/etcd:{ETCD}")).count(), 3, "{images}");
    let limits = "-n kube-system get replicasets -l k8s-app=kube-dns -o jsonpath='{..limits.memory}'";
    let limits = lab.kubectl("cp1", limits).success();
    assert_eq!(limits.matches("170Mi").count(), 1, "only CoreDNS's first pods had kubeadm's limit: {limits}");
    let lookup = "-n rolling exec deployment/web -- busybox nslookup -type=a db.corp.example.";
    assert!(lab.kubectl("cp1", lookup).success().contains("10.0.0.7"));
}

fn assert_backups_are_private(lab: &Lab) {
    let kept = "sudo sh -c \"stat -c '%a %U %n' /var/lib/kbootstrap/backup /var/lib/kbootstrap/backup/*/*\"";
    for node in ["cp2", "cp3"] {
        let files = lab.ssh(node, kept).success();
        assert!(files.contains("700 root /var/lib/kbootstrap/backup\n"), "{files}");
        for file in ["etcd.db", "kubernetes.tar.gz"] {
            assert!(
                files.contains(&format!("600 root /var/lib/kbootstrap/backup/upgrade-1.30.3-1.31.4/{file}")),
                "{files}"
            );
        }
    }
}

fn assert_upgraded(lab: &Lab, before: &str) {
    let inventory = lab.inventory().display().to_string();
    let now = fs::read_to_string(&inventory).expect("an inventory");
    assert_eq!(now, before.replace("\"1.30.3\"", "\"1.31.4\""), "one value changes, and nothing else");
    let kubelets = lab.kubectl("cp1", "get nodes -o jsonpath='{.items[*].status.nodeInfo.kubeletVersion}'").success();
    assert_eq!(kubelets, vec!["v1.31.4"; lab.nodes().len()].join(" "));
    let closed = lab.kubectl("cp1", "get nodes -o jsonpath='{.items[*].spec.unschedulable}'").success();
    assert_eq!(closed, "", "a node is still cordoned");
    let images = system_images(lab);
    let old: Vec<&str> = images.split_whitespace().filter(|image| image.contains("v1.30")).collect();
    assert!(old.is_empty(), "{old:?}");
    for node in &lab.nodes() {
        let held = lab.ssh(node, "apt-mark showhold").success();
        for package in ["kubeadm", "kubectl", "kubelet", "cri-tools", "containerd"] {
            assert!(held.lines().any(|line| line == package), "{package} is not held on {node}: {held}");
        }
        let timer = lab.ssh(node, "systemctl is-active kube-endpoint-return.timer; true").success();
        assert_eq!(timer, "inactive", "{node}'s proxy uses every server again");
    }
    let plan = lab.kbootstrap(&["plan", &inventory, "--exit-code"]);
    assert_eq!(plan.code, Some(0), "{}{}", plan.stdout, plan.stderr);
    let again = lab.kbootstrap(&["upgrade", &inventory]);
    assert!(again.ok() && again.stderr.contains("Nothing to change"), "{again}");
}
