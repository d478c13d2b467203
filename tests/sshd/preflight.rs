//! `kbootstrap preflight` shows every problem of all machines at once.

use crate::hostile::{Cluster, INVENTORY, Machine};

/// Replaces `base64`, which encodes everything that a node reports: little memory, one CPU and a full disk.
const SMALL: &str = r#"case "$*" in -w0) ;; *) exec /usr/bin/base64 "$@" ;; esac
sed 's/\(MemTotal: *\)[0-9]*/\1999999/; s#\(cpu/online.\)[0-9,-]*#\10#; s#[0-9]* \(/var/lib[^/]\)#1 \1#' |
  /usr/bin/base64 -w0"#;

/// Replaces `timeout`: disks and connections are too slow.
const SLOW: &str = r#"case "$*" in *" dd "* | *" bash "*) exit 124 ;; *) exec /usr/bin/timeout "$@" ;; esac"#;

/// Replaces `ip`: a VPN uses addresses of the service network.
const VPN: &str = r#"case $1 in route) echo '10.100.0.0/16 via 10.77.0.9 dev eth0' ;; *) exec /sbin/ip "$@" ;; esac"#;

const NGINX: &str = r#"echo 'LISTEN 0 511 0.0.0.0:10250 0.0.0.0:* users:(("nginx",pid=7,fd=3))'"#;

const OLD_UBUNTU: &str = "ID=ubuntu\nVERSION_ID=\"20.04\"\nPRETTY_NAME=\"Ubuntu 20.04.6 LTS\"\n";

/// Node, check and the beginning of the reason.
const PROBLEMS: [(&str, &str, &str); 13] = [
    ("cp1", "no overlap with the pod and service networks", "the route to 10.100.0.0/16 is in the cluster's"),
    ("cp1", "DNS servers that pods can use", "/etc/resolv.conf names a DNS server on the machine itself"),
    ("cp1", "memory", "976 MiB of memory; a control-plane needs 1700 MiB"),
    ("cp1", "disk", "/var/lib has 0 MiB free"),
    ("cp1", "free ports", "ports that Kubernetes needs are in use: 10250 (nginx)"),
    ("cp1", "disk is fast enough for etcd", "50 synced writes to /var/lib took more than 20 s"),
    ("w1", "operating system", "Ubuntu 20.04.6 LTS is not supported"),
    ("w1", "node IP", "no network interface has the address 10.77.0.2"),
    ("w1", "clock", "its clock differs from the other nodes by +"),
    ("w1", "no other Kubernetes installation", "/etc/cni/net.d/10-calico.conflist is from another pod network"),
    ("w1", "nodes reach each other", "w1 can't reach cp1 (10.77.0.1) on TCP port"),
    ("w2", "systemd", "PID 1 is not systemd"),
    ("w2", "unique machine-id and MAC addresses", "cp1 has the same machine-id"),
];

#[test]
fn all_problems_are_shown_at_once() {
    let mut cluster = Cluster::new();
    let bad = |machine: Machine| {
        // Without CA certificates, repositories and registries aren't tested.
        let machine = machine.file("/etc/ssl/certs/ca-certificates.crt", "").program("timeout", SLOW);
        machine.file("/etc/machine-id", "0123456789abcdef0123456789abcdef\n")
    };
    let first = bad(Machine::control_plane("cp1")).file("/etc/resolv.conf", "nameserver 127.0.0.1\n");
    cluster.add(first.program("base64", SMALL).program("ip", VPN).program("ss", NGINX));
    let second = bad(Machine::worker("w1")).file("/etc/os-release", OLD_UBUNTU);
    let second = second.file("/etc/cni/net.d/10-calico.conflist", "{}");
    cluster.add(second.program("date", "exec /usr/bin/date -d '100 seconds' \"$@\""));
    cluster.add(bad(Machine::worker("w2")));
    let ran = cluster.run(&["preflight", INVENTORY]);
    assert_eq!(ran.code, Some(1), "{ran}");
    for (node, check, reason) in PROBLEMS {
        let words = format!("\n{node}  {check}\n  {reason}");
        assert!(ran.stdout.contains(&words), "{words:?} is missing: {ran}");
    }
    assert!(ran.stdout.contains(" CPU; a control-plane needs 2"), "{ran}");
    assert!(cluster.written().iter().all(|path| !path.contains("runs")), "nothing was run");
}

/// Replaces `sha256sum`: the first time, a file is gone.
const RACE: &str = r#"if [ "$1" = -- ] && mkdir /etc/raced 2> /dev/null; then set -- "$@" /gone; fi
exec /usr/bin/sha256sum "$@""#;

#[test]
fn a_node_that_changes_is_read_again() {
    let mut cluster = Cluster::new();
    cluster.add(Machine::control_plane("cp1").program("sha256sum", RACE));
    let ran = cluster.run(&["plan", INVENTORY]).to_string();
    assert!(ran.contains("packages.install") && !ran.contains("can't read files"), "{ran}");
    assert_eq!(cluster.run(&["exec", INVENTORY, "--", "test -d /etc/raced"]).code, Some(0));
}
