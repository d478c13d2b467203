//! `kbootstrap preflight` shows every problem of all machines at once.

use serde_json::json;

use crate::hostile::{Cluster, INVENTORY, Machine};

/// Replaces `base64`, which encodes everything that a node reports: little memory, one CPU and a full disk.
const SMALL: &str = r#"case "$*" in -w0) ;; *) exec /usr/bin/base64 "$@" ;; esac
sed 's/\(MemTotal: *\)[0-9]*/\1999999/; s#\(cpu/online.\)[0-9,-]*#\10#; s#[0-9]* \(/var/lib[^/]\)#1 \1#' |
  /usr/bin/base64 -w0"#;

/// Replaces `timeout`: disks and connections are too slow.
const SLOW: &str = r#"case "$*" in *" dd "* | *" bash "*) exit 124 ;; *) exec /usr/bin/timeout "$@" ;; esac"#;

/// Replaces `ip`: one network interface and one route.
fn ip(address: &str, mtu: u32, route: &str) -> String {
    let addresses = json!([{"family": "inet", "local": address, "prefixlen": 24}]);
    let links = json!([{"ifname": "eth0", "address": format!("mac-{address}"), "mtu": mtu, "addr_info": addresses}]);
    format!("case $1 in -j) echo '{links}' ;; route) echo '{route} via 10.77.0.9 dev eth0' ;; esac")
}

/// Nothing listens there.
const DEAD_PROXY: &str = "Acquire::https::Proxy \"http://127.0.0.1:1\";\nAcquire::Retries::Delay false;\n";

const HELD: &str = "Package: kubectl\nStatus: hold ok installed\nVersion: 1.28.2-1.1\nArchitecture: all\n\
                    Maintainer: nobody\nDescription: kubectl\n";

const NGINX: &str = r#"echo 'LISTEN 0 511 0.0.0.0:10250 0.0.0.0:* users:(("nginx",pid=7,fd=3))'"#;

const OLD_UBUNTU: &str = "ID=ubuntu\nVERSION_ID=\"20.04\"\nPRETTY_NAME=\"Ubuntu 20.04.6 LTS\"\n";

/// The checks of cgroups and kernel modules are missing, because these machines have no kernel of their own.
#[test]
fn all_problems_are_shown_at_once() {
    let mut cluster = Cluster::new();
    // Without CA certificates, repositories and registries aren't tested.
    let offline = |machine: Machine| machine.file("/etc/ssl/certs/ca-certificates.crt", "");
    let bad = |machine: Machine, id: &str| {
        let machine = machine.file("/etc/machine-id", id.repeat(32)).file("/etc/resolv.conf", "nameserver 10.0.0.1\n");
        let machine = machine.file("/var/lib/dpkg/status", "").file("/etc/apt/apt.conf", DEAD_PROXY);
        machine.program("timeout", SLOW).program("nft", ":").program("ss", ":").program("lslocks", ":")
    };
    cluster.add(
        bad(offline(Machine::control_plane("cp1")), "a")
            .file("/etc/resolv.conf", "nameserver 127.0.0.1\n")
            .program("base64", SMALL)
            .program("ip", &ip("10.77.0.1", 9000, "10.100.0.0/16"))
            .program("ss", NGINX),
    );
    cluster.add(
        bad(offline(Machine::worker("w1")), "a")
            .file("/etc/os-release", OLD_UBUNTU)
            .file("/etc/cni/net.d/10-calico.conflist", "{}")
            .file("/var/lib/dpkg/status", HELD)
            .program("ip", &ip("10.77.0.2", 1500, "default"))
            .program("date", "exec /usr/bin/date -d '100 seconds' \"$@\""),
    );
    cluster.add(
        bad(Machine::worker("w2"), "b")
            .program("curl", "exit 7")
            .program("ip", &ip("10.0.2.15", 1500, "default"))
            .program("lslocks", "echo 7 /var/lib/dpkg/lock-frontend")
            .program("ps", "echo 90000 apt-get"),
    );
    let ran = cluster.run(&["preflight", INVENTORY]).to_string();
    let (before, offset) = ran.split_once("other nodes by +").unwrap_or_else(|| panic!("{ran}"));
    let after = offset.trim_start_matches(|letter| letter != ' ');
    insta::assert_snapshot!("bad_machines", format!("{before}other nodes by +100.0{after}"));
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
