//! `kbootstrap status --watch` without a terminal.

use std::io::{BufRead, BufReader};
use std::process::Stdio;
use std::time::Duration;
use std::{fs, sync::mpsc, thread};

use crate::hostile::{Cluster, INVENTORY, Machine};

#[test]
fn watch_notices_a_node_that_fails_and_recovers() {
    let mut cluster = Cluster::new();
    let broken = cluster.shared("broken");
    let ip = format!("[ ! -e {} ] || {{ echo out of order >&2; exit 1; }}; exec /sbin/ip \"$@\"", broken.display());
    cluster.add(Machine::control_plane("cp1").program("ip", &ip));
    let mut watch =
        cluster.command(&["status", INVENTORY, "--watch", "-o", "json"]).stdout(Stdio::piped()).spawn().unwrap();
    let (sender, updates) = mpsc::channel();
    let lines = BufReader::new(watch.stdout.take().unwrap()).lines();
    thread::spawn(move || lines.map_while(Result::ok).try_for_each(|line| sender.send(line)));
    let next = || updates.recv_timeout(Duration::from_secs(120)).unwrap_or_default();

    let first = next();
    fs::write(&broken, "").unwrap();
    let second = next();
    fs::remove_file(&broken).unwrap();
    let third = next();
    watch.kill().unwrap();
    watch.wait().unwrap();
    assert!(first.contains("cp1") && !first.contains("out of order"), "{first}");
    assert!(second.contains("out of order"), "{second}");
    assert_eq!(third, first);
}
