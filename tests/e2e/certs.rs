//! Certificates are renewed without downtime in a running cluster. If all of them have expired, renewing them brings the
//! cluster back.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::lab::{Lab, Shape, kills::through_most_kills, probe::Prober, until};

/// `node path` → serial number of every certificate, without the CAs.
fn serials(lab: &Lab) -> BTreeMap<String, String> {
    let inventory = lab.inventory().display().to_string();
    let status = lab.kbootstrap(&["certs", "status", &inventory, "--output", "json"]);
    let status: Value = serde_json::from_str(&status.stdout).unwrap_or_else(|error| panic!("{error}: {status}"));
    let rows = status["certificates"].as_array().expect("certificates");
    let leaf = rows.iter().filter(|row| row["ca"] == false);
    leaf.map(|row| (format!("{} {}", row["node"], row["path"]), row["serial"].to_string())).collect()
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn renewal_repairs_a_cluster_with_expired_certificates() {
    let lab = Lab::formed("certs-ended");
    expire_and_renew(&lab);
    lab.assert_converged();
}

/// If etcd runs as a service, its members have their own certificates, including the witness.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn renewal_includes_the_witness() {
    let lab = Lab::up("certs-witness", Shape::of(2, 2));
    let up = lab.kbootstrap(&["up", &lab.inventory().display().to_string(), "--yes"]);
    assert!(up.ok(), "{up}");
    expire_and_renew(&lab);
    assert_eq!(lab.etcd_members("cp1").len(), 3);
}

pub fn all_certificates_are_renewed(lab: &Lab) {
    let before = serials(lab);
    renew(lab);
    assert_all_renewed(&before, &serials(lab));
    lab.assert_plan_is_empty(&lab.inventory().display().to_string());
}

fn expire_and_renew(lab: &Lab) {
    let inventory = lab.inventory().display().to_string();
    lab.expire_certificates();
    until("the cluster is down", Duration::from_secs(60), || !lab.kubectl("cp1", "get nodes").ok());
    let status = lab.kbootstrap(&["certs", "status", &inventory]);
    assert!(status.code == Some(1) && status.stdout.contains("expired"), "{status}");
    let up = lab.kbootstrap(&["up", &inventory, "--yes"]);
    let error = up.stderr.split_once("error: could not start").map_or("", |(_, error)| error);
    assert!(error.contains("certs renew") && !error.contains("etcd recover"), "{up}");
    let reboot = lab.kbootstrap(&["reboot", "-f", &inventory, "w1", "--plan"]);
    assert!(reboot.stdout.contains("admin.conf expired on") && reboot.stdout.contains("certs renew"), "{reboot}");
    renew(lab);
    let all = lab.nodes().len();
    until("all nodes are back", Duration::from_secs(90), || {
        let nodes = lab.kubectl("cp1", "get nodes --no-headers").stdout;
        nodes.lines().filter(|line| line.contains(" Ready ")).count() == all
    });
    until("the plan is empty", Duration::from_secs(60), || lab.kbootstrap(&["plan", &inventory, "--exit-code"]).ok());
    let status = lab.kbootstrap(&["certs", "status", &inventory, "--fail-under", "300d"]);
    assert!(status.ok(), "{status}");
    let status = lab.kbootstrap(&["status", &inventory]);
    assert!(status.ok(), "{status}");
}

/// Killed at any point, the command completes when it's run again.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn interrupted_renewal_is_resumed() {
    let lab = Lab::formed("certs-killed");
    let inventory = lab.inventory().display().to_string();
    let before = serials(&lab);
    let prober = Prober::start(&lab, "w1");
    let kills = [
        ("step-finished", "cp1", "renew.divert-traffic"),
        ("op-started", "cp1", "renew.servers"),
        ("step-finished", "cp2", "renew.certificates"),
        ("op-started", "cp2", "renew.healthy"),
        ("step-finished", "cp3", "renew.servers"),
    ];
    through_most_kills(&lab, &["certs", "renew", &inventory, "--yes", "--wait"], &kills);
    prober.assert_available(100);
    assert_all_renewed(&before, &serials(&lab));
    lab.assert_converged();
}

fn assert_all_renewed(before: &BTreeMap<String, String>, after: &BTreeMap<String, String>) {
    for (file, serial) in before {
        // A kubelet renews its client certificate itself.
        let own = file.contains("/kubelet-client") || file.contains("kubelet.conf");
        assert!(own || after[file] != *serial, "{file} wasn't renewed");
    }
}

fn renew(lab: &Lab) {
    let inventory = lab.inventory().display().to_string();
    let began = Instant::now();
    let renewed = lab.kbootstrap(&["certs", "renew", &inventory, "--yes"]);
    assert!(renewed.ok(), "{renewed}");
    println!("renewed in {:.1} s", began.elapsed().as_secs_f32());
}
