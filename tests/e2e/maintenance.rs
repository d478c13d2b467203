//! `patch`, `reboot` and the virtual IP, on clusters in use.

use std::time::Duration;

use crate::certs;
use crate::lab::{
    Lab, Shape, Stages,
    probe::Prober,
    running::{Running, is},
    until,
    workload::SERVICE,
};

const NODES: [&str; 5] = ["cp1", "cp2", "cp3", "w1", "w2"];
const RUN: Duration = Duration::from_secs(1800);
const VIRTUAL_IP: &str = "10.77.0.100";

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn cluster_in_use_is_maintained() {
    let lab = &Lab::up("maintenance", Shape::default());
    Stages::on("maintenance")
        .stage("up", || {
            lab.kb("up --yes").success();
            lab.start_workload();
            lab.put_to_use();
        })
        .stage("a virtual IP is added", || virtual_ip_is_added(lab))
        .stage("patch", || {
            NODES.iter().for_each(|node| lab.offer_updates(node, ["cp2", "w2"].contains(node)));
            let (boots, prober) = (NODES.map(|node| lab.boot_id(node)), probe(lab, "w1"));
            lab.kb("patch --yes").success();
            prober.assert_available(100);
            assert_eq!(rebooted(lab, &boots), ["cp2", "w2"]);
        })
        .stage("certs renew", || {
            let prober = probe(lab, "w1");
            certs::all_certificates_are_renewed(lab);
            prober.assert_available(100);
        })
        .stage("reboot", || reboot_resumes_without_a_failed_request(lab))
        .stage("the holder of the virtual IP is off", || {
            let holder = &holders(lab, &NODES[..3])[0];
            lab.kill(holder);
            until("another control plane answers there", Duration::from_secs(30), || answers(lab));
            lab.start(holder);
            lab.wait_for_empty_plan();
            assert_eq!(holders(lab, &NODES[..3]).len(), 1);
        })
        .end();
}

/// A real kernel, which is gone for a while. Debian's mirror in the lab may have updates too, so only those for security count.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn vm_reboots_after_an_update() {
    let lab = &Lab::up("patch-vm", Shape { vms: vec!["w1"], ..Shape::of(1, 1) });
    lab.allow_old_signatures("w1");
    lab.kb("up --yes").success();
    security_update_reboots_a_worker(lab);
}

pub fn security_update_reboots_a_worker(lab: &Lab) {
    lab.offer_updates("w1", true);
    let planned = lab.kb("patch w1 --plan").success();
    assert!(planned.contains("~ lab-fix: 1 -> 2") && planned.contains("~ lab-tool: 1 -> 2"), "{planned}");
    let boot = lab.boot_id("w1");
    let patched = lab.kb("patch w1 --security-only --yes");
    assert!(patched.ok() && patched.stderr.contains("a reboot is needed, because packages ask for it"), "{patched}");
    assert_eq!(lab.ssh("w1", "dpkg-query -W lab-fix lab-tool").success(), "lab-fix\t2\nlab-tool\t1");
    assert_ne!(lab.boot_id("w1"), boot);
    let again = lab.kb("patch w1 --security-only");
    assert!(again.ok() && again.stderr.contains("Nothing to change"), "{again}");
}

pub fn only_control_plane_reboots(lab: &Lab) {
    lab.root("cp1", "touch /run/reboot-required");
    let status = lab.kb("status").success();
    assert!(status.contains("WARN  a reboot is needed on cp1, because packages ask for it"), "{status}");
    let boot = lab.boot_id("cp1");
    lab.kb("reboot cp1 --yes").success();
    assert_ne!(lab.boot_id("cp1"), boot);
    assert!(!lab.kb("status").success().contains("WARN"));
}

fn probe<'a>(lab: &'a Lab, node: &'static str) -> Prober<'a> {
    let outside = format!("https://{VIRTUAL_IP}:6443/version");
    Prober::with(lab, node, &[("service", SERVICE), ("virtual-ip", &outside)])
}

fn rebooted(lab: &Lab, boots: &[String; 5]) -> Vec<&'static str> {
    NODES.into_iter().zip(boots).filter(|(node, boot)| lab.boot_id(node) != **boot).map(|(node, _)| node).collect()
}

fn answers(lab: &Lab) -> bool {
    lab.run("curl", &["-fsk", "--max-time", "1", &format!("https://{VIRTUAL_IP}:6443/readyz")]).ok()
}

fn holders(lab: &Lab, nodes: &[&'static str]) -> Vec<&'static str> {
    let has_it = |node: &&str| !lab.ssh(node, &format!("ip -o address show to {VIRTUAL_IP}")).success().is_empty();
    nodes.iter().copied().filter(has_it).collect()
}

fn virtual_ip_is_added(lab: &Lab) {
    // The lab's registry.
    lab.edit_inventory(|text| format!("{text}\n[cluster.endpoint]\nvirtual-ip = \"10.77.0.2\"\n"));
    let refused = lab.kb("up --yes");
    assert!(!refused.ok() && refused.stderr.contains("already has the virtual IP 10.77.0.2"), "{refused}");
    lab.edit_inventory(|text| text.replace("virtual-ip = \"10.77.0.2\"", &format!("virtual-ip = \"{VIRTUAL_IP}\"")));
    lab.kb("up --yes").success();
    assert_eq!(holders(lab, &NODES[..3]).len(), 1);
    let file = lab.folder().join("kubeconfig").display().to_string();
    lab.kb(&format!("kubeconfig --to {file}")).success();
    let kubectl = |words: &[&str]| {
        lab.run(crate::lab::asset("kubernetes-1.30.3", "kubectl"), &[&["--kubeconfig", &file], words].concat())
    };
    assert!(kubectl(&["config", "view", "--minify"]).success().contains(VIRTUAL_IP));
    kubectl(&["get", "nodes"]).success();
}

/// It's killed while cp2 goes down, and once more to move the prober off the last node.
fn reboot_resumes_without_a_failed_request(lab: &Lab) {
    let inventory = lab.inventory().display().to_string();
    let start = || Running::start(lab, &["reboot", "--yes", "--wait", "-f", &inventory]);
    let (boots, prober) = (NODES.map(|node| lab.boot_id(node)), probe(lab, "w2"));
    let mut run = start();
    assert!(run.until(RUN, |event| is(event, "op-started", "cp2", "reboot.machine")), "{}", run.kill());
    std::thread::sleep(Duration::from_secs(3));
    run.kill();
    let first = lab.boot_id("cp1");
    let mut run = start();
    assert!(run.until(RUN, |event| is(event, "op-finished", "w1", "reboot.uncordon")), "{}", run.kill());
    run.kill();
    prober.assert_available(100);
    let prober = probe(lab, "w1");
    lab.kb("reboot --yes --wait").success();
    prober.assert_available(100);
    assert_eq!((rebooted(lab, &boots), lab.boot_id("cp1")), (NODES.to_vec(), first));
    lab.assert_converged();
}
