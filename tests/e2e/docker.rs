//! Docker as the container runtime.

use std::{env, fs};

use kbootstrap::model::value::hex::sha256;

use crate::lab::{Lab, Shape};
use crate::restore::Backup;

/// Two control planes and a witness, so that etcd's programs are copied from an image of Docker.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn cluster_with_docker_is_created_restored_upgraded_and_removed() {
    let program = env::var("KBOOTSTRAP_TEST_CRI_DOCKERD")
        .expect("the lab has no cri-dockerd: set KBOOTSTRAP_TEST_CRI_DOCKERD to the full path of that program");
    let lab = Lab::up("docker", Shape::of(2, 1));
    let inventory = lab.inventory().display().to_string();
    let source = |source: &str, file: &str| {
        let digest = sha256(fs::read(file).expect("cri-dockerd"));
        format!("cri-dockerd = \"{source}\"\ncri-dockerd-sha256 = \"{digest}\"\n")
    };
    let from_file = source(&program, &program);
    lab.edit_inventory(|text| format!("{text}\n[runtime]\nkind = \"docker\"\n{from_file}"));
    lab.kbootstrap(&["up", &inventory, "--yes"]).success();
    let runtimes = lab.kubectl("cp1", "get nodes -o jsonpath='{.items[*].status.nodeInfo.containerRuntimeVersion}'");
    assert_eq!(runtimes.success().matches("docker://").count(), 3);
    let info = "sudo docker info -f '{{.CgroupDriver}} {{.LoggingDriver}} {{.LiveRestoreEnabled}}'";
    assert_eq!(lab.ssh("cp1", info).success(), "systemd json-file true");
    let exec = "-n kube-system exec kube-scheduler-cp2 -- kube-scheduler --version";
    assert_eq!(lab.kubectl("cp1", exec).success(), "Kubernetes v1.30.3");

    // The same program as an archive on a mirror.
    let archive = lab.folder().join("www/cri-dockerd.tgz").display().to_string();
    lab.run("tar", &["-czf", &archive, "--transform", "s,.*,cri-dockerd/cri-dockerd,", &program]).success();
    lab.edit_inventory(|text| text.replace(&from_file, &source("http://10.77.0.3/cri-dockerd.tgz", &archive)));
    lab.kbootstrap(&["up", &inventory, "--yes"]).success();
    let running = lab.ssh("w1", "sudo readlink /proc/$(systemctl show -p MainPID --value cri-dockerd)/exe").success();
    assert!(running.ends_with(&sha256(fs::read(&archive).expect("an archive"))), "{running}");

    let backup = Backup::of(&lab, inventory.clone());
    lab.kbootstrap(&backup.arguments(&["--yes-restore", lab.cluster()])).success();
    backup.assert_restored("cp1");
    lab.kbootstrap(&["upgrade", &inventory, "--to", "1.31.4", "--yes"]).success();
    lab.assert_plan_is_empty(&inventory);
    lab.kbootstrap(&["reset", &inventory, "--yes-delete", lab.cluster()]).success();
    for node in lab.nodes() {
        assert_eq!(lab.ssh(&node, "sudo docker ps -aq; grep ' /tmp/' /proc/mounts || :").success(), "", "{node}");
    }
}
