//! The lab on a machine with today's Linux: inside a VM with Debian 13, which has only cgroup v2, and modules to load.

use std::process::Command;

use crate::lab::{Lab, Outcome, Shape, Stages};

const LAB: &str = "/root/kbootstrap/tests/lab/lab";

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn lab_works_on_debian_13() {
    let host = Lab::up("lab-host", Shape { vms: vec!["cp1"], ..Shape::of(1, 0) });
    host.kill("cp1");
    let mut copy = Command::new("unshare");
    copy.args(["--mount", "bash", "-euc", include_str!("lab_host/copy.sh"), "copy"]);
    copy.arg(host.folder().join("node/cp1")).arg(env!("CARGO_BIN_EXE_kbootstrap"));
    copy.current_dir(env!("CARGO_MANIFEST_DIR"));
    Outcome::of(copy).success();
    host.start("cp1");
    assert_eq!(host.root("cp1", "stat -fc %T /sys/fs/cgroup"), "cgroup2fs");

    let lab = |words: &str| host.ssh("cp1", &format!("sudo -H {LAB} {words}"));
    Stages::on("lab on Debian 13")
        .stage("lab up", || {
            lab("up --control-planes 1 --workers 0 --debian-containerd --disk 8G").success();
            let controllers = lab("ssh cp1 cat /sys/fs/cgroup/cgroup.controllers").success();
            assert!(["cpuset", "cpu ", "memory", "pids"].iter().all(|one| controllers.contains(one)), "{controllers}");
        })
        .stage("faults", || {
            for (command, state) in [("pause", "paused"), ("resume", "running"), ("kill", "off"), ("start", "running")]
            {
                lab(&format!("{command} cp1")).success();
                let nodes = lab("ls").success();
                assert!(nodes.contains(state), "after {command}: {nodes}");
            }
        })
        .stage("a cluster", || {
            let inventory = lab("inventory").success();
            host.root("cp1", &format!("cat /root/kbootstrap/tests/lab/node/vm-leases.toml >> {inventory}"));
            let up = lab(&format!("run /root/kbootstrap/kbootstrap up {inventory} --yes"));
            assert!(up.ok() && up.stderr.contains("The cluster is ready"), "{up}");
        })
        .stage("lab down", || {
            lab("down").success();
            host.root("cp1", "test ! -e /sys/fs/cgroup/kblab-lab -a ! -e /run/netns/kblab-lab");
        })
        .end();
}
