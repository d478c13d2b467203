//! Clusters whose image of etcd has no etcdutl can be backed up, restored and upgraded.

use std::fs;

use crate::lab::{Lab, Outcome, Shape, build_assets, released, with_version};
use crate::restore::Backup;

/// Boots a lab whose inventory asks for this etcd. Returns the lab, its inventory, and the lines that ask for it.
fn pinned(version: &str, shape: Shape) -> (Lab, String, String) {
    build_assets(&[&format!("image-etcd-{version}")]);
    let lab = Lab::up(&format!("etcd-{version}"), shape);
    let pin = format!("\n[override.cluster]\netcd.local.imageTag = \"{version}-0\"\n");
    lab.edit_inventory(|text| text.to_owned() + &pin);
    let inventory = lab.inventory().display().to_string();
    (lab, inventory, pin)
}

pub fn restore(lab: &Lab, backup: &Backup<'_>, version: &str) {
    let restored = lab.kbootstrap(&backup.arguments(&["--yes-restore", lab.cluster()]));
    assert!(restored.ok() && restored.stderr.contains("probe: "), "{restored}");
    backup.assert_restored("cp1");
    assert_runs(lab, version);
}

#[track_caller]
fn assert_runs(lab: &Lab, version: &str) {
    assert_eq!(lab.etcd_status("cp1")["version"], version);
}

/// For a cluster whose image of etcd has no etcdutl. Takes the backup as the timer does.
pub fn old_member_is_backed_up_on_schedule(lab: &Lab) {
    assert!(!lab.kubectl("cp1", "-n kube-system exec etcd-cp1 -- etcdutl version").ok(), "it's not as published");
    let (recipient, identity) = lab.age_key("schedule.key");
    lab.edit_inventory(|text| format!("{text}\n[backup]\nrecipients = [\"{recipient}\"]\n"));
    lab.kb("backup schedule yearly --yes").success();
    lab.ssh("cp1", "sudo systemctl start kube-backup.service").success();
    let good = lab.ssh("cp1", "sudo cat /var/lib/kbootstrap/backup/scheduled/last-good").success();
    assert!(good.rsplit(' ').next().and_then(|keys| keys.parse::<u32>().ok()) > Some(100), "{good}");
    let file = lab.folder().join("fetched.backup.age").display().to_string();
    lab.kb(&format!("backup fetch --to {file}")).success();
    let inventory = lab.inventory().display().to_string();
    lab.kbootstrap(&["backup", "verify", &file, "--identity", &identity, "--ca", &inventory]).success();
    lab.assert_plan_is_empty(&inventory);
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn cluster_of_an_earlier_release_is_restored_and_upgraded() {
    let earlier = released::program("125e1a7");
    let (lab, inventory, pin) = pinned("3.5.15", Shape::of(1, 1));
    released::remove_checksums(&lab);
    let run_earlier = |arguments: &[&str]| {
        let mut command = lab.command(&earlier);
        command.args(arguments).env("XDG_STATE_HOME", lab.state_home());
        Outcome::of(command)
    };
    run_earlier(&["up", &inventory, "--yes"]).success();
    let (to, recipient) = (lab.folder().join("failed.age").display().to_string(), lab.age_key("failed.key").0);
    assert!(
        run_earlier(&["backup", &inventory, "--to", &to, "--recipient", &recipient]).failure(1).contains("etcdutl")
    );

    // That release chose this etcd by itself for most patches of 1.30.
    let pinned = fs::read_to_string(&inventory).expect("an inventory");
    lab.edit_inventory(|text| text.replace(&pin, ""));
    let backup = Backup::of(&lab, inventory.clone());
    let up = lab.kbootstrap(&["up", &inventory, "--yes"]);
    assert!(up.ok() && up.stderr.contains("etcd 3.5.15-0 is older") && !up.stderr.contains("drain"), "{up}");
    assert_runs(&lab, "3.5.15");
    lab.assert_plan_is_empty(&inventory);

    lab.edit_inventory(|_| pinned);
    restore(&lab, &backup, "3.5.15");
    lab.edit_inventory(|text| text.replace(&pin, ""));
    lab.kbootstrap(&["upgrade", &inventory, "--to", "1.31.4", "--yes"]).success();
    assert_runs(&lab, "3.5.24");
    lab.assert_plan_is_empty(&inventory);
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn service_with_etcd_3_5_12_is_restored_and_upgraded() {
    let (lab, inventory, pin) = pinned("3.5.12", Shape::of(1, 0));
    lab.edit_inventory(|text| text.to_owned() + "[etcd]\nlayout = \"service\"\n");
    restored_and_upgraded(&lab, &inventory, &pin, ["3.5.12", "3.5.24"]);
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn etcd_3_6_4_is_restored_and_upgraded() {
    build_assets(&["release-1.34.3"]);
    let (lab, inventory, pin) = pinned("3.6.4", Shape::of(1, 0));
    lab.offer("release-1.34.3");
    lab.edit_inventory(|text| with_version(text, "1.34.3"));
    restored_and_upgraded(&lab, &inventory, &pin, ["3.6.4", "3.6.5"]);
}

fn restored_and_upgraded(lab: &Lab, inventory: &str, pin: &str, [old, new]: [&str; 2]) {
    lab.kbootstrap(&["up", inventory, "--yes"]).success();
    restore(lab, &Backup::of(lab, inventory.to_owned()), old);
    lab.edit_inventory(|text| text.replace(pin, "\n"));
    lab.kbootstrap(&["upgrade", inventory, "--yes"]).success();
    assert_runs(lab, new);
    lab.assert_plan_is_empty(inventory);
}
