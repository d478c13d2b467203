//! `check --online` against the lab's registry and package server. It needs no cluster.

use crate::lab::{Lab, Outcome, Shape, asset};

fn check(lab: &Lab, architectures: &str) -> Outcome {
    let mut command = lab.command(env!("CARGO_BIN_EXE_kbootstrap"));
    command.args(["check", "--online", "--verbose", "--arch", architectures]).arg(lab.inventory());
    command.env("SSL_CERT_FILE", asset("keys", "ca.crt"));
    command.env("NO_PROXY", "*");
    Outcome::of(command)
}

#[track_caller]
fn assert_line(outcome: &Outcome, start: &str, part: &str) {
    let is_found = outcome.stdout.lines().any(|line| line.starts_with(start) && line.contains(part));
    assert!(is_found, "no line with `{start}` and `{part}`: {outcome}");
}

#[test]
fn names_a_missing_tag_a_missing_architecture_and_a_wrong_checksum() {
    let lab = &Lab::beside_another("online", Shape::of(1, 0));
    let with_packages = check(lab, "amd64");
    assert_line(&with_packages, "ok", "package kubelet:amd64=");
    with_packages.success();

    lab.edit_inventory(|text| text.replace("[repository]\n", "[repository]\nsource = \"files\"\n"));
    let with_files = check(lab, "amd64");
    assert_line(&with_files, "ok", "/amd64/kubelet");
    with_files.success();

    lab.edit_inventory(|text| {
        let mut inventory: toml_edit::DocumentMut = text.parse().expect("the inventory is TOML");
        let pins = inventory["repository"]["sha256"].as_table_like_mut().expect("the lab pins its files");
        for (_, pin) in pins.iter_mut().filter(|(name, _)| name.starts_with("kubelet-")) {
            *pin = toml_edit::value("0".repeat(64));
        }
        format!("{inventory}\n[network]\nflannel = \"v0.99.0\"\n")
    });
    // The lab builds everything only for amd64.
    let broken = check(lab, "amd64,arm64");
    assert_line(&broken, "failed", "/flannel:v0.99.0: not found");
    assert_line(&broken, "failed   image registry.k8s.io/pause:", "missing architecture: arm64");
    assert_line(&broken, "failed", "/amd64/kubelet: wrong checksum");
    assert_line(&broken, "ok", "/amd64/kubeadm");
    assert_eq!(broken.code, Some(1), "{broken}");
}
