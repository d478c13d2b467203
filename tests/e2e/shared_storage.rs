//! Volumes that move between nodes: `node fence`, `[drain.wait]`, and the component `shared-storage`.

use std::fs::{self, File};
use std::process::{Child, Stdio};
use std::time::Duration;

use crate::catalogue::starts;
use crate::lab::running::{Running, is};
use crate::lab::{Lab, Shape, Stages, asset, build_assets, until};
use crate::platform::up;

const MINUTES: Duration = Duration::from_secs(600);

/// Powers a node off, and fences it.
fn fence(lab: &Lab, node: &str) {
    assert!(lab.kb(&format!("node fence {node} --yes")).failure(1).contains("answers over SSH"));
    lab.kill(node);
    until("the cluster misses it", MINUTES, || lab.kb(&format!("node fence {node} --plan")).ok());
    assert!(lab.kb(&format!("node fence {node}")).failure(2).contains("second writer"));
    lab.kb(&format!("node fence {node} --yes")).success();
}

pub fn fence_frees_a_pod(lab: &Lab, node: &str) {
    lab.apply(include_str!("catalogue/store.yaml")).success();
    starts(lab);
    fence(lab, node);
    // Otherwise it would stay Terminating for as long as the node is off.
    let pod = || lab.kubectl("cp1", "-n store get pod db-0 -o jsonpath={.status.phase}").stdout;
    until("the pod was replaced", MINUTES, || pod() == "Pending");
    let status = lab.kb("status");
    assert!(status.to_string().contains(&format!("{node} --undo")), "{status}");
    lab.start(node);
    lab.kb(&format!("node fence {node} --undo")).success();
    assert_eq!(starts(lab), "db-0\ndb-0");
}

pub fn drain_waits(lab: &Lab, node: &str) {
    let wait = "[drain.wait]\nresource = 'disks.example/v1/volumes'\nfield = 'status.state'\nuntil = 'healthy'\n";
    lab.edit_inventory(|text| format!("{text}{wait}timeout = '6s'\n"));
    let fails_with = |why: &str| {
        let removal = lab.kb(&format!("node remove {node} --yes --delete-local-data"));
        assert!(!removal.ok() && removal.stderr.contains(why), "{removal}");
    };
    let is_open =
        || lab.kubectl("cp1", &format!("get node {node} -o jsonpath={{.spec.unschedulable}}")).success().is_empty();
    fails_with("the cluster has no such resource");
    until("the volume exists", MINUTES, || lab.apply(include_str!("shared_storage/degraded.yaml")).ok());
    fails_with("one has status.state degraded");
    assert!(is_open());

    lab.edit_inventory(|text| text.replace("timeout = '6s'\n", ""));
    let mut run = Running::start(lab, &["reboot", "-f", &lab.inventory().display().to_string(), node, "--yes"]);
    assert!(run.until(MINUTES, |event| is(event, "op-started", node, "reboot.drain")));
    assert!(run.until(MINUTES, |event| event.to_string().contains("still waiting: one has")) && is_open());
    lab.kubectl("cp1", r#"patch volumes.disks.example one --type merge -p '{"status":{"state":"healthy"}}'"#).success();
    run.end(MINUTES).with(0);
}

/// An iSCSI server with one disk. It's stopped when dropped.
struct Target(Child);

impl Target {
    fn start(lab: &Lab) -> Self {
        let (disk, socket) = (lab.folder().join("iscsi.img"), lab.folder().join("tgtd"));
        File::create(&disk).and_then(|file| file.set_len(256 << 20)).expect("a disk");
        let program = |name: &str| {
            let mut command = lab.command(asset("tgt", name));
            command.env("TGT_IPC_SOCKET", &socket).stderr(Stdio::null());
            command
        };
        let this = Self(program("tgtd").args(["-f", "--iscsi", "portal=10.77.0.1:3260"]).spawn().expect("it starts"));
        let lun = format!("-o new -m logicalunit -l 1 -b {}", disk.display());
        for arguments in ["-o new -m target -T iqn.2027-01.test.lab:disk", &lun, "-o bind -m target -I ALL"] {
            let mut command = program("tgtadm");
            command.args(["-L", "iscsi", "-t", "1"]).args(arguments.split(' '));
            until(arguments, Duration::from_secs(20), || command.status().is_ok_and(|status| status.success()));
        }
        this
    }
}

impl Drop for Target {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn iscsi_volume_survives_its_vm() {
    build_assets(&["vm", "tgt"]);
    let lab = &Lab::up("iscsi", Shape { vms: vec!["w1", "w2"], ..Shape::of(1, 2) });
    let _target = Target::start(lab);
    let writer = |field: &str| lab.kubectl("cp1", &format!("get pod writer-0 -o jsonpath={{{field}}}")).stdout;
    let written = || lab.kubectl("cp1", "logs writer-0").stdout;
    Stages::on("iSCSI")
        .stage("up", || {
            lab.allow_old_signatures("w1");
            lab.allow_old_signatures("w2");
            // The control plane is a container, which has no kernel of its own.
            let patch = |step| format!("[[patch]]\nstep = 'shared-storage.{step}'\nwhen.role = 'worker'\n");
            fs::create_dir(lab.folder().join("site")).expect("made");
            fs::write(lab.folder().join("site/vms.toml"), patch("modules") + &patch("iscsid")).expect("written");
            let platform = "[platform]\nshared-storage = true\n[cluster]\nplaybook = 'site'\n";
            lab.edit_inventory(|text| text.replace("[cluster]\n", platform));
            up(lab, &[]);
            assert_eq!(lab.root("w1", "ss -Hltun sport = :111"), "");
        })
        .stage("a copied name", || {
            let (file, name) = ("/etc/iscsi/initiatorname.iscsi", "InitiatorName=iqn.1993-08.org.debian:01:copy");
            for node in ["w1", "w2"] {
                lab.root(node, &format!("echo {name} > {file}; touch -d 2020-01-01 {file}"));
            }
            up(lab, &[]);
            assert_ne!(lab.root("w1", &format!("cat {file}")), lab.root("w2", &format!("cat {file}")));
        })
        .stage("node fence", || {
            lab.apply(include_str!("shared_storage/writer.yaml")).success();
            until("it writes", MINUTES, || written().contains("synced 20"));
            let (first, log) = (writer(".spec.nodeName"), written());
            fence(lab, &first);
            until("it runs on the other node", MINUTES, || {
                writer(".spec.nodeName") != first && written().contains("found")
            });
            let number =
                |line: Option<&str>| line.and_then(|it| it.split(' ').nth(1)?.parse::<u32>().ok()).expect("a number");
            let (synced, found) = (number(log.lines().last()), number(written().lines().next()));
            println!("{synced} lines were synced on {first}, and the next pod found {found}");
            assert!(found >= synced);
        })
        .end();
}
