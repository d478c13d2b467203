//! Invalid input and unsuitable machines give a clear error and the right exit status, and nothing is left unfinished.

use std::fs;
use std::path::PathBuf;

use crate::lab::{Lab, Outcome};

/// A copy of the lab's inventory with some texts replaced.
fn changed_inventory(lab: &Lab, name: &str, replacements: &[(&str, &str)]) -> PathBuf {
    let mut text = fs::read_to_string(lab.inventory()).expect("the lab has an inventory");
    for (from, to) in replacements {
        assert!(text.contains(from), "{from:?} is not in the inventory:\n{text}");
        text = text.replace(from, to);
    }
    let path = lab.folder().join(format!("{name}.toml"));
    fs::write(&path, text).expect("the lab's folder can be written to");
    path
}

fn up(lab: &Lab, inventory: &std::path::Path) -> Outcome {
    lab.kbootstrap(&["up", "--yes", inventory.to_str().expect("a plain path")])
}

/// The command must end with this status and print all of these words.
#[track_caller]
fn assert_refused(outcome: Outcome, code: i32, words: &[&str]) {
    let output = format!("{}{}", outcome.stdout, outcome.stderr);
    for word in words {
        assert!(output.contains(word), "{word:?} is missing: {outcome}");
    }
    outcome.failure(code);
}

/// A node that wasn't touched has none of the packages that kbootstrap installs.
#[track_caller]
fn assert_unchanged(lab: &Lab, node: &str) {
    let found =
        lab.ssh(node, "ls -d /etc/kubernetes /etc/kbootstrap /var/lib/kbootstrap /usr/bin/kubeadm 2> /dev/null; true");
    assert_eq!(found.success(), "", "{node} was changed");
}

/// One control plane and two workers. w2 has the variant `sudo-password`.
pub fn invalid_input_is_refused_before_any_change(lab: &Lab) {
    let w2 = "\n[[node]]\nname = \"w2\"";
    let inventory = fs::read_to_string(lab.inventory()).expect("an inventory");
    // One machine's sudo asks for a password. Leave that machine out of all other cases.
    let plain = &inventory[..inventory.find(w2).expect("w2 is in the inventory")];
    let sudo_asks = lab.kbootstrap(&["plan", lab.inventory().to_str().expect("a plain path")]);
    fs::write(lab.inventory(), plain).expect("written");
    assert_refused(sudo_asks, 4, &["w2", "sudo", "password"]);

    let unreachable = changed_inventory(lab, "unreachable", &[("10.77.0.11", "10.77.0.99")]);
    assert_refused(up(lab, &unreachable), 1, &["cp1", "10.77.0.99"]);

    let stranger = lab.folder().join("stranger");
    let _ = fs::remove_file(&stranger);
    let made = lab.run("ssh-keygen", &["-q", "-t", "ed25519", "-N", "", "-f", stranger.to_str().expect("plain")]);
    made.success();
    let wrong_key = changed_inventory(lab, "wrong-key", &[("id_ed25519", "stranger")]);
    assert_refused(up(lab, &wrong_key), 1, &["cp1", "stranger"]);

    let hosts = fs::read_to_string(lab.folder().join("known_hosts")).expect("known hosts");
    let key = fs::read_to_string(lab.folder().join("stranger.pub")).expect("a key");
    let key = key.split_whitespace().nth(1).expect("its text");
    let changed: String = hosts
        .lines()
        .filter(|line| !line.starts_with("10.77.0.11") && !line.starts_with("cp1"))
        .map(|line| format!("{line}\n"))
        .chain([format!("10.77.0.11 ssh-ed25519 {key}\n")])
        .collect();
    fs::write(lab.folder().join("changed_hosts"), changed).expect("written");
    let changed_key = changed_inventory(lab, "changed-key", &[("known_hosts\"", "changed_hosts\"")]);
    assert_refused(up(lab, &changed_key), 1, &["cp1", "changed_hosts"]);
    let accepting = lab.kbootstrap(&["up", "--accept-new-host-keys", changed_key.to_str().expect("plain")]);
    assert_refused(accepting, 1, &["cp1", "changed_hosts"]);

    let fingerprint = plain.split("key-fingerprint = \"").nth(1).and_then(|rest| rest.split('"').next()).expect("one");
    let wrong_repository = changed_inventory(lab, "wrong-repository-key", &[(fingerprint, &"A".repeat(40))]);
    assert_refused(up(lab, &wrong_repository), 1, &["packages.repository", &"A".repeat(40)]);

    lab.expire_key();
    let only_packages = [("[repository]", "[repository]\nsource = \"packages\"")];
    let only_packages = changed_inventory(lab, "only-packages", &only_packages);
    assert_refused(up(lab, &only_packages), 1, &["packages.repository", "expired on"]);
    let index = fs::read_to_string(crate::lab::asset("release-1.30", "pkgs/core:/stable:/v1.30/deb/InRelease"));
    let changed_index = index.expect("an index").replace("Origin: lab", "Origin: other");
    fs::write(lab.folder().join("www/core:/stable:/v1.30/deb/InRelease"), changed_index).expect("written");
    assert_refused(up(lab, &lab.inventory()), 1, &["packages.repository", "has a wrong signature"]);
    lab.unpublish_keys();

    lab.ssh("w1", "echo 127.0.0.1 registry.k8s.io | sudo tee -a /etc/hosts").success();
    assert_refused(up(lab, &lab.inventory()), 1, &["w1", "preflight.registry", "registry.k8s.io"]);
    lab.ssh("w1", "sudo sed -i '/registry.k8s.io/d' /etc/hosts").success();
    // There is no terminal to confirm that these are the right machines.
    let unconfirmed = lab.kbootstrap(&["up", lab.inventory().to_str().expect("a plain path")]);
    assert_refused(unconfirmed, 2, &["--yes", "cp1 (10.77.0.11), w1 (10.77.0.21)"]);
    for node in ["cp1", "w1", "w2"] {
        assert_unchanged(lab, node);
    }

    let other = format!("id = \"{}\"\\nname = \"other\"\\nca_sha256 = \"{}\"\\n", "0".repeat(32), "0".repeat(64));
    lab.ssh("w1", &format!("sudo mkdir -p /var/lib/kbootstrap /etc/kubernetes; printf '{other}' | sudo tee /var/lib/kbootstrap/cluster.toml; sudo touch /etc/kubernetes/kubelet.conf")).success();
    assert_refused(up(lab, &lab.inventory()), 1, &["w1", "other"]);
    let kept = lab.ssh("w1", "sudo cat /var/lib/kbootstrap/cluster.toml").success();
    assert!(kept.contains("\"other\""), "another cluster's identity was overwritten: {kept}");
    lab.ssh("w1", "sudo rm -r /var/lib/kbootstrap /etc/kubernetes").success();

    // The repository doesn't have this version. This is detected in the package lists of the first machine, before kubeadm
    // runs.
    let version = changed_inventory(lab, "no-such-version", &[("1.30.3", "1.30.13")]);
    assert_refused(up(lab, &version), 1, &["packages.install", "1.30.13"]);
}
