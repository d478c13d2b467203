//! `tests/acceptance` passes on the reference cluster.

use std::{fs, path::Path};

use toml::{Table, Value};

use crate::lab::{Lab, Outcome, Shape};

/// `inventory/reference.toml` with the lab's addresses, SSH settings, key fingerprint and overrides.
fn reference(lab: &Lab) -> Table {
    let mut reference: Table = include_str!("../../inventory/reference.toml").parse().expect("TOML");
    let mut own: Table = fs::read_to_string(lab.inventory()).expect("an inventory").parse().expect("TOML");
    let machines = own.remove("node").expect("nodes");
    for node in reference["node"].as_array_mut().expect("nodes") {
        let machine = machines.as_array().expect("nodes").iter().find(|machine| machine["name"] == node["name"]);
        node["address"] = machine.expect("the lab has this node")["address"].clone();
    }
    own.remove("cluster");
    for (name, settings) in own {
        let table = reference.entry(name).or_insert_with(|| Value::Table(Table::new()));
        table.as_table_mut().expect("a table").extend(settings.as_table().expect("a table").clone());
    }
    reference
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn reference_cluster_passes_the_acceptance_test() {
    let lab = Lab::up("acceptance", Shape::of(2, 2));
    let inventory = lab.folder().join("reference.toml");
    let text = reference(&lab).to_string();
    fs::write(&inventory, &text).expect("written");

    let mut command = lab.command(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/acceptance"));
    command.args(["--yes", "--upgrade-to", "1.31.4", "--kbootstrap", env!("CARGO_BIN_EXE_kbootstrap")]).arg(&inventory);
    // Its log outlives the lab there.
    command.env("XDG_STATE_HOME", lab.state_home()).env("TMPDIR", env!("CARGO_TARGET_TMPDIR"));
    let table = Outcome::of(command).success();
    println!("{table}");
    for stage in ["up", "application", "backup", "restore", "node add", "upgrade", "reset"] {
        assert!(table.contains(&format!("| {stage} | passed |")), "{stage}: {table}");
    }
    assert!(table.contains("| Kubernetes | 1.30.3 → 1.31.4 |"), "{table}");
    assert!(table.contains("| runtime | containerd://2."), "{table}");
    assert_eq!(fs::read_to_string(&inventory).expect("an inventory"), text);
}
