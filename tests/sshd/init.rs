//! `kbootstrap init` reads the facts of real SSH servers, and writes an inventory that works.

use std::fs;

use serde_json::json;

use crate::hostile::{Cluster, Machine, Ran};

/// Machines with these host names, each with its own address. All accept the key of the first.
fn machines(names: &[&'static str]) -> Cluster {
    let mut cluster = Cluster::new();
    for (name, number) in names.iter().copied().zip(1..) {
        let ip = format!("echo '[{{\"ifname\":\"eth0\",\"addr_info\":[{{\"local\":\"10.77.0.{number}\"}}]}}]'");
        cluster.add(Machine::worker(name).program("ip", &ip));
    }
    for server in &cluster.servers()[1..] {
        fs::copy(cluster.servers()[0].path("key.pub"), server.path("authorized")).unwrap();
    }
    cluster
}

fn init(cluster: &Cluster, more: &[&str]) -> Ran {
    let key = cluster.servers()[0].key();
    let addresses = cluster.servers().iter().map(|server| format!("root@127.0.0.1:{}", server.port()));
    let addresses: Vec<String> = addresses.collect();
    let mut arguments = vec!["init", "--key", key.to_str().unwrap()];
    arguments.extend(addresses.iter().map(String::as_str));
    arguments.extend(more);
    cluster.run(&arguments)
}

#[test]
fn init_writes_a_working_inventory() {
    let cluster = machines(&["one", "two"]);
    let path = cluster.here().join("kbootstrap.toml");

    let unknown = init(&cluster, &[]);
    assert_eq!(unknown.code, Some(4), "{unknown}");
    assert_eq!(unknown.stderr.matches("is unknown").count(), 2, "both host keys are shown: {unknown}");
    assert!(unknown.stderr.contains("--accept-new-host-keys") && !path.exists(), "{unknown}");

    let ran = init(&cluster, &["--accept-new-host-keys", "--name", "lab", "--kubernetes", "1.30"]);
    assert_eq!(ran.code, Some(0), "{ran}");
    assert!(ran.stderr.ends_with("\n  kbootstrap up\n"), "{ran}");
    let text = fs::read_to_string(&path).unwrap();
    for (server, node) in cluster.servers().iter().zip([
        r#"name = "one", address = "127.0.0.1", role = "control-plane", node-ip = "10.77.0.1""#,
        r#"name = "two", address = "127.0.0.1", role = "worker", node-ip = "10.77.0.2""#,
    ]) {
        let line = format!("  {{ {node}, ssh = {{ port = {} }} }},\n", server.port());
        assert!(text.contains(&line), "{line}{text}");
    }
    assert!(text.contains("kubernetes = \"1.30.14\"") && text.contains("\n[ssh]\nuser = \"root\"\n"), "{text}");
    let facts = cluster.run(&["facts", "kbootstrap.toml"]);
    assert_eq!(facts.code, Some(0), "{facts}");

    let again = init(&cluster, &[]);
    assert!(again.code == Some(2) && again.stderr.contains("already exists"), "{again}");
    assert_eq!(fs::read_to_string(&path).unwrap(), text);
}

#[test]
fn machines_with_default_host_names_are_renamed() {
    let cluster = machines(&["debian"]);
    let ran = init(&cluster, &["--accept-new-host-keys"]);
    assert_eq!(ran.code, Some(0), "{ran}");
    assert!(ran.stderr.contains("`kbootstrap up` renames the machine to node1"), "{ran}");
    assert!(fs::read_to_string(cluster.here().join("kbootstrap.toml")).unwrap().contains("name = \"node1\""));
}

#[test]
fn a_refused_login_names_the_option_for_the_key() {
    let cluster = machines(&["one"]);
    let address = format!("root@127.0.0.1:{}", cluster.servers()[0].port());
    let ran = cluster.run(&["init", "--accept-new-host-keys", &address]);
    assert!(ran.code == Some(4) && ran.stderr.contains("pass --key with a private key"), "{ran}");
}

#[test]
fn values_of_other_tools_are_kept_when_roles_are_proposed() {
    let cluster = machines(&["one"]);
    let server = &cluster.servers()[0];
    let node = json!({"name": "mine", "address": "127.0.0.1", "port": server.port().to_string(), "zone": "a", "node_ip": "10.9.0.1"});
    fs::write(cluster.here().join("output.json"), json!({"nodes": {"value": [node]}}).to_string()).unwrap();
    let key = server.key().display().to_string();
    let ran = cluster.run(&["init", "--accept-new-host-keys", "--key", &key, "--from", "terraform", "output.json"]);
    assert_eq!(ran.code, Some(0), "{ran}");
    let text = fs::read_to_string(cluster.here().join("kbootstrap.toml")).unwrap();
    let wanted = r#"name = "mine", address = "127.0.0.1", role = "control-plane", zone = "a", node-ip = "10.9.0.1""#;
    assert!(text.contains(wanted), "{text}");
}
