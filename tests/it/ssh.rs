//! `kbootstrap ssh` with a fake `ssh`.

use std::fs;

use crate::kbootstrap::{folder, run_with};

/// The arguments of `ssh`, one per line. Known hosts are written to `state`.
fn ssh(inventory: &str, words: &[&str], state: &str) -> String {
    let programs = folder().join("fixtures/bin").display().to_string();
    run_with(&[&["ssh", "-f", inventory], words].concat(), &[("PATH", &programs), ("XDG_STATE_HOME", state)])
}

#[test]
fn ssh_uses_the_settings_of_the_inventory() {
    let shown = ssh("valid/smallest.toml", &["cp1", "ls", "-l"], "");
    for option in [
        "User=root",
        "Port=22",
        "ProxyCommand=none",
        "StrictHostKeyChecking=yes",
        "UserKnownHostsFile=/dev/null \"/home/operator/.ssh/known_hosts\" \"/etc/ssh/ssh_known_hosts\"",
    ] {
        assert!(shown.contains(&format!("-o\n{option}\n")), "{option}: {shown}");
    }
    assert!(shown.ends_with("\n--\n10.77.0.11\nls\n-l\n"), "{shown}");
    let top = ssh("valid/smallest.toml", &["cp1", "-t", "top"], "");
    assert!(top.contains("\n-t\n-o\n") && top.ends_with("\n10.77.0.11\ntop\n"), "{top}");
    let unknown = ssh("valid/smallest.toml", &["cp2"], "");
    assert!(unknown.starts_with("exit 2\n") && unknown.contains("did you mean `cp1`?"), "{unknown}");
}

#[test]
fn ssh_goes_through_the_jump_hosts() {
    let shown = ssh("valid/every_key.toml", &["cp1"], "");
    let proxy = shown.lines().find(|line| line.starts_with("ProxyCommand=")).unwrap();
    assert!(proxy.starts_with("ProxyCommand=ssh -W cp1.example:22 -o 'HostName=10.0.0.2' "), "{proxy}");
    for part in ["ssh -W 10.0.0.2:22 ", "HostName=bastion.example", "User=admin", "Port=2222", "/id_ed25519"] {
        assert!(proxy.contains(part), "{part}: {proxy}");
    }
}

#[test]
fn ssh_accepts_only_the_host_key_in_the_inventory() {
    let state = tempfile::tempdir().unwrap();
    let known = state.path().join("kbootstrap/known_hosts/[10.77.0.21]:2222");
    let shown = ssh("valid/every_key.toml", &["w1"], state.path().to_str().unwrap());
    assert!(shown.contains(&format!("\nUserKnownHostsFile=/dev/null \"{}\"\n", known.display())), "{shown}");
    let key = "* ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIG/tzWKyobtx4Ms95dG4XhbB2EoUTUN9f3xyVQA8hoEk\n";
    assert_eq!(fs::read_to_string(known).unwrap(), key);
}
