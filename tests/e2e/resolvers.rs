//! Machines with different DNS resolvers work in one cluster.

use std::fs;

use crate::lab::{Lab, Shape, with_version};

/// kubeadm gives all nodes the `resolvConf` of the first one, but w1 doesn't have that file. Without its own flag, w1
/// couldn't start any pod, and the final health check of `up` would fail.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn nodes_can_have_different_resolvers() {
    let lab = Lab::up("resolvers", Shape { variants: vec![("cp1", "resolved")], ..Shape::of(1, 1) });
    let text = with_version(&fs::read_to_string(lab.inventory()).expect("an inventory"), "1.31.4");
    fs::write(lab.inventory(), text).expect("written");
    let inventory = lab.inventory().display().to_string();
    lab.kbootstrap(&["up", &inventory, "--yes"]).success();
    for (node, file) in [("cp1", "/run/systemd/resolve/resolv.conf"), ("w1", "/etc/resolv.conf")] {
        let flag = lab.ssh(node, "grep -o 'resolv-conf=[^ \"]*' /var/lib/kubelet/kubeadm-flags.env").success();
        assert_eq!(flag, format!("resolv-conf={file}"), "{node}");
    }
    assert_eq!(lab.kbootstrap(&["plan", &inventory, "--exit-code"]).code, Some(0));
}
