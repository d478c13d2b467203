//! Every supported version of Kubernetes. The lab builds most of them only on request (`lab assets --all`).

use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;

use serde_json::Value;

use crate::lab::{Lab, Outcome, Shape, lab_command, long, probe::Prober, workload::SERVICE};
use crate::upgrade::run::{Moment, Upgrade};

pub const NEWEST: &str = "1.37.3";
/// One patch of each minor version, as in `tests/lab/assets/list`.
const ALL: [&str; 8] = ["1.30.14", "1.31.13", "1.32.13", "1.33.13", "1.34.13", "1.35.12", "1.36.8", NEWEST];

#[test]
fn up_works_with_the_newest_version() {
    up_works(NEWEST, Shape::of(1, 1));
}

/// With a single control plane, and with two and a witness, where etcd runs as a service.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn up_works_with_every_version() {
    build_releases();
    for version in ALL {
        up_works(version, Shape::of(1, 1));
        up_works(version, Shape::of(2, 1));
    }
}

fn build_releases() {
    let releases = ALL.map(|version| format!("release-{}", version.rsplit_once('.').expect("a patch").0));
    let assets: Vec<&str> = ["assets"].into_iter().chain(releases.iter().map(String::as_str)).collect();
    Outcome::of(lab_command(&assets)).success();
}

fn up_works(version: &str, shape: Shape) {
    let lab = Lab::up(&format!("version-{version}-{}", shape.control_planes), shape);
    let text = fs::read_to_string(lab.inventory()).expect("an inventory").replace(ALL[0], version);
    fs::write(lab.inventory(), text).expect("written");
    let inventory = lab.inventory().display().to_string();
    lab.kbootstrap(&["up", &inventory, "--yes"]).success();
    let plan = lab.kbootstrap(&["plan", &inventory, "--exit-code"]);
    assert_eq!(plan.code, Some(0), "{version}: {}{}", plan.stdout, plan.stderr);
    let kubelets = lab.kubectl("cp1", "get nodes -o jsonpath='{.items[*].status.nodeInfo.kubeletVersion}'").success();
    assert!(kubelets.split(' ').all(|kubelet| kubelet == format!("v{version}")), "{kubelets}");
}

/// Where the walk through all versions is killed: after these steps of these nodes.
const KILLS: [(&str, &str); 5] = [
    ("cp2", "upgrade.server-divert-traffic"),
    ("cp1", "upgrade.kubeadm"),
    ("w1", "upgrade.drain"),
    ("cp2", "upgrade.kubelet"),
    ("w2", "upgrade.kubeadm"),
];

/// One command takes a cluster from the oldest to the newest version, without a failed request, although it's killed on the way.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn cluster_goes_through_all_versions() {
    if !long() {
        println!("only with --long");
        return;
    }
    build_releases();
    let lab = Lab::formed("versions");
    // etcd 3.6 can bring back members that were removed earlier.
    let inventory = lab.inventory().display().to_string();
    lab.kbootstrap(&["node", "replace", &inventory, "cp3", "--yes", "--delete-local-data"]).success();
    upgrade_to_the_newest(&lab);
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn cluster_with_a_witness_goes_through_all_versions() {
    if !long() {
        println!("only with --long");
        return;
    }
    build_releases();
    let lab = Lab::up("versions-witness", Shape::of(2, 2));
    lab.kbootstrap(&["up", &lab.inventory().display().to_string(), "--yes"]).success();
    upgrade_to_the_newest(&lab);
}

fn upgrade_to_the_newest(lab: &Lab) {
    let members = || {
        let name = |member: &Value| format!("{} {}", member["name"], member["ID"]);
        lab.etcd_members("cp1").iter().map(name).collect::<BTreeSet<String>>()
    };
    lab.start_workload();
    let before = members();
    let prober = Prober::with(lab, "w1", &[("service", SERVICE)]);
    // The lab doesn't have the newest patch of 1.31.
    let first = Upgrade::run(lab, ALL[1], &[]);
    assert_eq!(first.code, Some(0), "{}", first.stderr);
    let mut seconds = first.seconds;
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
    assert_eq!(members(), before, "etcd has the same members");
    let plan = lab.kbootstrap(&["plan", &lab.inventory().display().to_string(), "--exit-code"]);
    assert_eq!(plan.code, Some(0), "{}{}", plan.stdout, plan.stderr);
    prober.assert_available(500);
}
