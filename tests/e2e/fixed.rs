//! A running cluster keeps its `fixed` settings. If the inventory differs, kbootstrap refuses before it changes anything.
//! To move a node to another address, there is `node replace --node-ip`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use kbootstrap::inventory::keys::{Class, KEYS};
use toml_edit::{DocumentMut, Item, value};

use crate::lab::{CONTROL_PLANES, Lab};

/// A second address of cp2, besides the one that it joined with.
const NEW_IP: &str = "10.77.0.112";

/// Must not change after a refusal: etcd members, pods and their restarts, certificates and static pods.
fn state(lab: &Lab) -> BTreeMap<String, String> {
    let mut state = BTreeMap::new();
    let members =
        lab.etcd_members("cp1").iter().map(|member| format!("{} {}", member["name"], member["ID"])).collect::<Vec<_>>();
    state.insert("etcd".to_owned(), members.join("\n"));
    let pods = "get pods -A --sort-by=.metadata.uid -o 'jsonpath={range .items[*]}{.metadata.name} {.metadata.uid} \
                {.status.containerStatuses[*].restartCount}{\"\\n\"}{end}'";
    state.insert("pods".to_owned(), lab.kubectl("cp1", pods).success());
    for node in CONTROL_PLANES {
        let files = "sudo sh -c 'cd /etc/kubernetes && find . -type f -exec sha256sum {} + | sort -k 2; ls /var/lib/kbootstrap/aside 2> /dev/null'";
        state.insert(format!("files of {node}"), lab.ssh(node, &format!("{files}; true")).success());
    }
    state
}

fn node<'a>(inventory: &'a mut DocumentMut, name: &str) -> &'a mut toml_edit::Table {
    let nodes = inventory["node"].as_array_of_tables_mut().expect("tables of nodes");
    nodes.iter_mut().find(|node| node["name"].as_str() == Some(name)).expect("a node of the inventory")
}

/// Changes a `fixed` key, and returns the running value that the refusal must name. `None` if no other value is allowed.
fn change(key: &str, inventory: &mut DocumentMut, cluster: &str) -> Option<String> {
    let mut set = |table: &str, key: &str, new: Item| {
        let table = inventory.entry(table).or_insert_with(toml_edit::table);
        table[key] = new;
    };
    let running = match key {
        "cluster.name" => {
            set("cluster", "name", value("other"));
            return Some(cluster.to_owned());
        }
        "cluster.endpoint.kind" | "cluster.endpoint.name" | "cluster.endpoint.port" => {
            let name = format!("api.{cluster}.internal");
            let (kind, new_name, port, running) = match key {
                "cluster.endpoint.kind" => ("external", name.as_str(), 7443, "local-proxy"),
                "cluster.endpoint.name" => ("local-proxy", "api.example.org", 7443, name.as_str()),
                _ => ("local-proxy", name.as_str(), 8443, "7443"),
            };
            let mut endpoint = toml_edit::Table::new();
            endpoint["kind"] = value(kind);
            endpoint["name"] = value(new_name);
            endpoint["port"] = value(port);
            set("cluster", "endpoint", Item::Table(endpoint));
            return Some(running.to_owned());
        }
        "cluster.pod-cidr" => {
            set("cluster", "pod-cidr", value("10.245.0.0/16"));
            "10.244.0.0/16"
        }
        "cluster.service-cidr" => {
            set("cluster", "service-cidr", value("10.112.0.0/12"));
            "10.96.0.0/12"
        }
        "cluster.node-mask" => {
            set("cluster", "node-mask", value(25));
            "24"
        }
        // An IPv4 cluster refuses this when it reads the inventory. A unit test covers clusters with two IP families.
        "cluster.node-mask-v6" => return None,
        // Refused for each node, as `node.runtime`.
        "runtime.kind" => return None,
        "cluster.dns-domain" => {
            set("cluster", "dns-domain", value("other.local"));
            "cluster.local"
        }
        "network.kind" => {
            set("network", "kind", value("routed"));
            "flannel"
        }
        "network.kube-proxy" => {
            // Only another pod network can replace it.
            set("network", "kind", value("none"));
            set("network", "kube-proxy", value(false));
            if let Some(overrides) = inventory.get_mut("override").and_then(Item::as_table_like_mut) {
                overrides.remove("kube-proxy");
            }
            "true"
        }
        "etcd.layout" => {
            set("etcd", "layout", value("service"));
            "stacked"
        }
        "node.name" => {
            node(inventory, "w1")["name"] = value("w9");
            "w1"
        }
        "node.role" => {
            node(inventory, "w1")["role"] = value("control-plane");
            node(inventory, "w2")["role"] = value("control-plane");
            "worker"
        }
        "node.runtime" => {
            node(inventory, "w1")["runtime"] = value("docker");
            "containerd"
        }
        "node.node-ip" => {
            node(inventory, "cp2")["node-ip"] = value(NEW_IP);
            "10.77.0.12"
        }
        _ => panic!("{key} is fixed: add a change for it here"),
    };
    Some(running.to_owned())
}

fn write_inventory(lab: &Lab, inventory: &DocumentMut) -> PathBuf {
    let path = lab.folder().join("changed.toml");
    std::fs::write(&path, inventory.to_string()).expect("the lab's folder can be written to");
    path
}

fn path_str(path: &Path) -> &str {
    path.to_str().expect("a plain path")
}

/// Tells the author of a new key now, and not at the next run of the long tests.
#[test]
fn every_fixed_key_has_a_change() {
    let nodes = ["cp2", "w1", "w2"].map(|name| format!("[[node]]\nname = '{name}'\n")).concat();
    for key in KEYS.iter().filter(|key| key.class == Class::Fixed) {
        let mut inventory: DocumentMut = nodes.parse().expect("it is TOML");
        let running = change(key.path, &mut inventory, "lab");
        assert_eq!(running.is_some(), inventory.to_string() != nodes, "{}", key.path);
    }
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn fixed_settings_of_a_running_cluster_cannot_change() {
    let lab = Lab::formed("fixed");
    // When the machine has both addresses, nothing else blocks the change.
    lab.ssh("cp2", &format!("sudo ip address add {NEW_IP}/24 dev $(ip -o -4 addr | awk '/10.77.0.12/ {{print $2}}')"))
        .success();
    let original: DocumentMut =
        std::fs::read_to_string(lab.inventory()).expect("an inventory").parse().expect("it is TOML");
    let before = state(&lab);
    for key in KEYS.iter().filter(|key| key.class == Class::Fixed) {
        let mut inventory = original.clone();
        let Some(running) = change(key.path, &mut inventory, lab.cluster()) else { continue };
        let up = lab.kbootstrap(&["up", path_str(&write_inventory(&lab, &inventory)), "--yes"]);
        assert_eq!(up.code, Some(1), "{}: {up}", key.path);
        let output = format!("{}{}", up.stdout, up.stderr);
        assert!(output.contains(&format!("inventory.{}", key.path)), "{}: {up}", key.path);
        assert!(output.contains(&running), "{}: the running value {running} is not named: {up}", key.path);
        assert_eq!(state(&lab), before, "{}: something was changed", key.path);
    }
    node_replace_moves_a_node(&lab);
}

fn node_replace_moves_a_node(lab: &Lab) {
    let inventory = lab.inventory();
    let nowhere =
        lab.kbootstrap(&["node", "replace", path_str(&inventory), "cp2", "--node-ip", "10.77.0.113", "--yes"]);
    assert!(nowhere.stderr.contains("10.77.0.113") && !nowhere.ok(), "{nowhere}");
    let replace = lab.kbootstrap(&["node", "replace", path_str(&inventory), "cp2", "--node-ip", NEW_IP, "--yes"]);
    assert!(replace.ok(), "{replace}");
    let members = lab.etcd_members("cp1");
    let moved = members.iter().find(|member| member["name"] == "cp2").expect("cp2 is a member");
    assert_eq!(moved["peerURLs"][0], format!("https://{NEW_IP}:2380"));
    let text = std::fs::read_to_string(&inventory).expect("an inventory");
    assert!(text.contains(&format!("node-ip = \"{NEW_IP}\"")), "{text}");
    lab.assert_converged();
}
