//! Every supported version of Kubernetes. The lab builds most of them only on request (`lab assets --all`).

use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;

use serde_json::Value;

use crate::lab::{Lab, Shape, build_assets, probe::Prober, with_version, workload::SERVICE};
use crate::restore::Backup;
use crate::upgrade::run::{Moment, Upgrade};

pub const NEWEST: &str = "1.37.3";
/// One patch of each minor version, as in `tests/lab/assets/list`.
const ALL: [&str; 8] = ["1.30.3", "1.31.4", "1.32.13", "1.33.13", "1.34.13", "1.35.12", "1.36.8", NEWEST];
/// Upgrades to later versions go through this patch.
const LAST_PATCH: &str = "release-1.31.14";

/// With a single control plane, and with two and a witness, where etcd runs as a service.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn up_works_with_every_version() {
    build_releases();
    // Other tests begin with the oldest and the newest one.
    for version in &ALL[1..ALL.len() - 1] {
        up_works(version, Shape::of(1, 1));
        let lab = up_works(version, Shape::of(2, 1));
        // etcd 3.6 forces a wrong snapshot if it replays an older cluster version.
        for node in ["cp1", "cp2", "w1"] {
            let restart = "sudo systemctl restart kbootstrap-etcd && sudo journalctl -o cat -u kbootstrap-etcd";
            assert!(!lab.ssh(node, restart).success().contains("forcing snapshot"), "{version}, {node}");
        }
    }
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn newest_version_can_be_maintained() {
    maintain(&up_works(NEWEST, Shape::of(3, 1)));
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn newest_version_with_a_witness_can_be_maintained() {
    maintain(&up_works(NEWEST, Shape::of(2, 1)));
}

/// Replaces a control plane, renews the certificates, and restores a backup.
fn maintain(lab: &Lab) {
    let inventory = lab.inventory().display().to_string();
    lab.kbootstrap(&["node", "replace", &inventory, "cp2", "--yes"]).success();
    lab.kbootstrap(&["certs", "renew", &inventory, "--yes"]).success();
    lab.assert_plan_is_empty(&inventory);
    let backup = Backup::of(lab, inventory);
    lab.kbootstrap(&backup.arguments(&["--yes-restore", lab.cluster()])).success();
    backup.assert_restored("cp1");
}

/// The lab's asset for this version.
pub fn release(version: &str) -> String {
    format!("release-{}", version.rsplit_once('.').expect("a patch").0)
}

fn build_releases() {
    let releases = ALL.map(release);
    build_assets(&releases.iter().map(String::as_str).chain([LAST_PATCH]).collect::<Vec<_>>());
}

fn up_works(version: &str, shape: Shape) -> Lab {
    build_assets(&[&release(version)]);
    let lab = Lab::up(&format!("version-{version}-{}", shape.control_planes), shape);
    let text = with_version(&fs::read_to_string(lab.inventory()).expect("an inventory"), version);
    fs::write(lab.inventory(), text).expect("written");
    let inventory = lab.inventory().display().to_string();
    lab.kbootstrap(&["up", &inventory, "--yes"]).success();
    assert_runs(&lab, version);
    lab
}

/// All nodes have this version, and the plan is empty.
fn assert_runs(lab: &Lab, version: &str) {
    let plan = lab.kbootstrap(&["plan", &lab.inventory().display().to_string(), "--exit-code"]);
    assert_eq!(plan.code, Some(0), "{version}: {}{}", plan.stdout, plan.stderr);
    let kubelets = lab.kubectl("cp1", "get nodes -o jsonpath='{.items[*].status.nodeInfo.kubeletVersion}'").success();
    assert!(kubelets.split(' ').all(|kubelet| kubelet == format!("v{version}")), "{kubelets}");
}

/// Where the walk through all versions is killed: after these steps of these nodes, one for each version. Workers have their turns
/// only in three of them.
const KILLS: [(&str, &str); 7] = [
    ("cp2", "upgrade.kubelet"),
    ("cp1", "upgrade.kubeadm"),
    ("w2", "upgrade.kubelet"),
    ("cp1", "upgrade.server-divert-traffic"),
    ("cp1", "upgrade.backup"),
    ("w2", "upgrade.kubeadm"),
    ("w1", "upgrade.drain"),
];

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn three_versions_need_one_drain_of_each_worker() {
    build_assets(&[LAST_PATCH, &release(ALL[2]), &release(ALL[3])]);
    let lab = &up_works(ALL[0], Shape::of(2, 2));
    lab.start_workload();
    let prober = Prober::with(lab, "w1", &[("service", SERVICE)]);
    lab.offer(LAST_PATCH);
    let run = Upgrade::run(lab, ALL[3], &[]);
    assert_eq!(run.code, Some(0), "{}", run.stderr);
    println!("from {} to {} in {:.0} s", ALL[0], ALL[3], run.seconds);
    assert_eq!(["cp1", "w1", "w2"].map(|node| run.drains(node)), [3, 1, 1]);
    assert_runs(lab, ALL[3]);
    prober.assert_available(500);
}

/// One command takes a cluster from the oldest to the newest version, without a failed request, although it's killed on the way.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn cluster_goes_through_all_versions() {
    build_releases();
    let lab = up_works(ALL[0], Shape::of(3, 2));
    // etcd 3.6 can bring back members that were removed earlier.
    let inventory = lab.inventory().display().to_string();
    lab.kbootstrap(&["node", "replace", &inventory, "cp3", "--yes", "--delete-local-data"]).success();
    upgrade_to_the_newest(&lab);
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn cluster_with_a_witness_goes_through_all_versions() {
    build_releases();
    upgrade_to_the_newest(&up_works(ALL[0], Shape::of(2, 2)));
}

fn upgrade_to_the_newest(lab: &Lab) {
    let members = || {
        let name = |member: &Value| format!("{} {}", member["name"], member["ID"]);
        lab.etcd_members("cp1").iter().map(name).collect::<BTreeSet<String>>()
    };
    lab.start_workload();
    let before = members();
    let prober = Prober::with(lab, "w1", &[("service", SERVICE)]);
    lab.offer(LAST_PATCH);
    let mut seconds = 0.0;
    let mut kills = KILLS.iter();
    loop {
        let next = kills.next();
        let moment = next.map(|(node, step)| Moment { node, step, delay: Duration::from_secs(1) });
        let run = Upgrade::run(lab, "latest", moment.as_slice());
        seconds += run.seconds;
        if run.killed.is_none() {
            assert_eq!(run.code, Some(0), "{}", run.stderr);
            assert_eq!(next, None, "it wasn't killed there");
            break;
        }
        println!("killed after {next:?}, {:.0} s", run.seconds);
    }
    println!("from {} to {NEWEST} in {seconds:.0} s", ALL[0]);
    assert_runs(lab, NEWEST);
    assert_eq!(members(), before, "etcd has the same members");
    prober.assert_available(500);
}
