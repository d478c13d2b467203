//! Machines whose own firewall drops everything but SSH.

use std::fs;
use std::time::Duration;

use crate::lab::{Lab, Shape, until};

/// As on many servers: `/etc/nftables.conf` also drops what would be forwarded to pods.
const RULES: &str = "flush ruleset
table inet filter {
  chain input {
    type filter hook input priority filter; policy drop;
    ct state established,related accept
    iif lo accept
    meta l4proto { icmp, ipv6-icmp } accept
    tcp dport 22 accept
  }
  chain forward { type filter hook forward priority filter; policy drop; }
}";

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn closed_ports_are_reported_and_opened_on_request() {
    // w1 becomes etcd's witness.
    let lab = Lab::up("firewall", Shape::of(2, 1));
    // Such a chain looks like one of iptables, and its answer like that of a closed port. A node tests for that only if
    // none of its targets is silent.
    let rejects = RULES.replace("chain input", "chain INPUT").replace("22 accept", "22 accept; reject");
    for (node, rules) in [("cp1", rejects.as_str()), ("cp2", rejects.as_str()), ("w1", RULES)] {
        lab.ssh(node, &format!("echo '{rules}' | sudo tee /etc/nftables.conf > /dev/null")).success();
        lab.ssh(node, "sudo systemctl enable --now nftables").success();
    }
    let inventory = lab.inventory().display().to_string();
    for command in [&["preflight", &inventory][..], &["up", "--yes", &inventory]] {
        let refused = lab.kbootstrap(command);
        assert_eq!(refused.code, Some(1), "{refused}");
        let output = format!("{}{}", refused.stdout, refused.stderr);
        for words in [
            "cp1 can't reach w1 (10.77.0.21) on TCP port 2379,2380,10250",
            "w1 can't reach cp1 (10.77.0.11) on TCP port 2379,2380,6443",
            "sudo nft 'insert rule inet filter INPUT ip saddr 10.77.0.21 tcp dport { 2379,2380,6443,10250 } accept'",
        ] {
            assert!(output.contains(words), "{words:?} is missing: {refused}");
        }
    }
    assert!(!lab.ssh("w1", "ls -d /etc/kbootstrap /usr/bin/kubeadm 2> /dev/null | grep .").ok(), "w1 was changed");

    let text = fs::read_to_string(lab.inventory()).expect("an inventory");
    fs::write(lab.inventory(), format!("[firewall]\nmanage = true\n\n{text}")).expect("written");
    // Its health check connects pods on different nodes.
    lab.kbootstrap(&["up", "--yes", &inventory]).success();
    lab.kbootstrap(&["plan", &inventory, "--exit-code"]).success();
    let members = lab.kb("etcd members").success();
    assert!(["cp1", "cp2", "w1"].iter().all(|node| members.contains(node)), "{members}");

    let is_open = || lab.ssh("w1", "sudo nft list chain inet filter input | grep -q 'jump kbootstrap_input'").ok();
    lab.kill("w1");
    lab.start("w1");
    until("the ports are open after a boot", Duration::from_secs(60), is_open);
    lab.ssh("w1", "sudo systemctl reload nftables").success();
    until("the ports are open after a reload", Duration::from_secs(60), is_open);

    lab.kbootstrap(&["reset", &inventory, "--yes-delete", lab.cluster()]).success();
    for node in ["cp1", "cp2", "w1"] {
        let rules = lab.ssh(node, "sudo nft list ruleset").success();
        assert!(rules.contains("policy drop") && !rules.to_lowercase().contains("kbootstrap"), "{node}: {rules}");
    }
}
