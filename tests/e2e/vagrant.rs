//! The commands of `vagrant/README.md`, with real VMs. There is no box to download here, so the test makes its own.

use std::{path::Path, process::Command};

use crate::lab::{Lab, Outcome, Shape, asset, build_assets};

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn vagrant_up_and_kbootstrap_up_create_a_cluster() {
    // Here and not in `tests/run`, because Ubuntu 24.04 has no package of Vagrant.
    let mut install = Command::new("bash");
    install.args(["-c", ". lib/common.sh; . lib/host.sh; need_host_tools \"$@\"", "install"]);
    install.args(["vagrant:vagrant-libvirt", "libvirtd:libvirt-daemon", "qemu-img:qemu-utils"]);
    install.args(["qemu-system-x86_64:qemu-system-x86", "iptables:iptables"]);
    install.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/lab"));
    Outcome::of(install).success();
    build_assets(&["vm-ubuntu"]);
    // The VMs only use its network. A lab needs at least one node.
    let lab = Lab::up("vagrant", Shape::of(1, 0));
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/e2e/vagrant/readme.sh");
    let mut command = lab.command("unshare");
    command.args(["--mount", "bash"]).args([script, lab.folder(), asset("vm-ubuntu", "disk.img")]);
    command.arg(env!("CARGO_BIN_EXE_kbootstrap"));
    Outcome::of(command).success();
}
