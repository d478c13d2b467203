//! A cluster that an earlier release created is taken over without a failed request, and its backup restores.

mod format_3;

use std::{fs, path::Path};

use crate::lab::{Lab, Outcome, Shape, build_assets, probe::Prober, released};

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn cluster_of_format_1_is_taken_over() {
    taken_over("6aee122", &["--skip-signature-check"]);
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn cluster_of_format_2_is_taken_over() {
    taken_over("125e1a7", &[]);
}

fn taken_over(commit: &str, restore_options: &[&str]) {
    let earlier = released::program(commit);
    build_assets(&["image-etcd-3.5.34"]);
    let lab = Lab::up(&format!("release-{commit}"), Shape::of(3, 1));
    released::remove_checksums(&lab);
    // Earlier releases can only back up with an image that has etcdutl.
    lab.edit_inventory(|text| format!("{text}\n[override.cluster]\netcd.local.imageTag = \"3.5.34-0\"\n"));
    // Kubernetes 1.30 drops this setting, which the first release takes for a difference.
    lab.edit_inventory(|text| text.replace("failCgroupV1 = false\n", ""));
    let inventory = lab.inventory().display().to_string();
    // The lab has no older flannel.
    let flannel = "\n[network]\nflannel = \"v0.28.11\"\n";
    lab.edit_inventory(|text| text.to_owned() + flannel);
    run(&lab, &earlier, &["up", &inventory, "--yes"]).success();
    lab.edit_inventory(|text| text.replace(flannel, ""));
    let (recipient, identity) = lab.age_key("release.key");
    let archive = lab.folder().join("release.backup.age").display().to_string();
    lab.kubectl("cp1", "create configmap before").success();
    run(&lab, &earlier, &["backup", &inventory, "--to", &archive, "--recipient", &recipient]).success();
    lab.kubectl("cp1", "create configmap after").success();
    // The first release doesn't know `ca-sha256`, which `up` adds.
    let old_inventory = lab.inventory().with_file_name("earlier.toml").display().to_string();
    fs::copy(&inventory, &old_inventory).expect("an inventory");

    let removal = lab.kbootstrap(&["node", "remove", &inventory, "w1", "--yes"]);
    assert!(removal.code == Some(1) && removal.stderr.contains("changes pending"), "{removal}");
    let proxy = || lab.ssh("w1", "systemctl show -p InvocationID kube-endpoint").success();
    let before = proxy();
    let prober = Prober::start(&lab, "w1");
    lab.kbootstrap(&["up", &inventory, "--yes"]).success();
    prober.assert_available(20);
    assert_eq!(proxy(), before, "the proxy has restarted");
    lab.assert_plan_is_empty(&inventory);
    run(&lab, &earlier, &["status", &old_inventory]).success();

    let restore = ["restore", &inventory, "--from", &archive, "--identity", &identity, "--yes-restore", lab.cluster()];
    lab.kbootstrap(&[&restore[..], restore_options].concat()).success();
    assert!(lab.kubectl("cp1", "get configmap before").ok() && !lab.kubectl("cp1", "get configmap after").ok());
    lab.assert_plan_is_empty(&inventory);

    lab.ssh("cp2", "sudo sed -i 's/^format = .*/format = 999/' /etc/kbootstrap/format.toml").success();
    for command in [&["up", &inventory, "--yes"][..], &["reset", &inventory, "--yes-delete", lab.cluster()]] {
        let refused = lab.kbootstrap(command);
        assert!(refused.code == Some(1) && refused.stderr.contains("(format 999) manages this cluster"), "{refused}");
    }
    lab.kbootstrap(&["status", &inventory]).success();
}

fn run(lab: &Lab, program: &Path, arguments: &[&str]) -> Outcome {
    let mut command = lab.command(program);
    command.args(arguments).env("XDG_STATE_HOME", lab.state_home());
    Outcome::of(command)
}
