//! Which inventory is used if the command line has none, and how messages name it.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use crate::kbootstrap::{run, run_in};

const SMALLEST: &str = include_str!("fixtures/valid/smallest.toml");

/// The smallest inventory, in a folder of its own.
fn folder() -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    fs::create_dir(folder.path().join("below")).unwrap();
    let path = folder.path().join("kbootstrap.toml");
    fs::write(&path, SMALLEST).unwrap();
    // Whatever the umask is, only the owner can change it.
    fs::set_permissions(&path, fs::Permissions::from_mode(0o644)).unwrap();
    folder
}

#[test]
fn inventory_is_found_in_this_folder_and_its_parents() {
    let folder = folder();
    let here = run_in(folder.path(), &["check"], &[]);
    assert_eq!(here, run(&["check", "valid/smallest.toml"]));
    let below = folder.path().join("below");
    let above = run_in(&below, &["check"], &[]);
    let path = folder.path().join("kbootstrap.toml");
    assert_eq!(above, format!("{here}--- stderr\nUsing {}\n", path.display()));
    assert_eq!(run_in(&below, &["check", "--quiet"], &[]), here);
}

#[test]
fn command_line_overrides_the_variable() {
    let folder = folder();
    let check = |args: &[&str]| run_in(folder.path(), args, &[("KBOOTSTRAP_INVENTORY", "variable.toml")]);
    assert!(check(&["check"]).contains("Using variable.toml, set by KBOOTSTRAP_INVENTORY\n"));
    for named in [&["check", "named.toml"][..], &["check", "-f", "named.toml"], &["check", "--inventory=named.toml"]] {
        let shown = check(named);
        assert!(shown.contains("could not read named.toml") && !shown.contains("variable.toml"), "{shown}");
    }
}

#[test]
fn check_shows_a_pinned_etcd() {
    let folder = folder();
    let pinned = format!("{SMALLEST}\n[override.cluster]\netcd.local.imageTag = \"3.7.99-0\"\n");
    fs::write(folder.path().join("kbootstrap.toml"), pinned).unwrap();
    for format in ["human", "json"] {
        let shown = run_in(folder.path(), &["check", "--output", format], &[]);
        assert!(shown.starts_with("exit 0\n") && shown.contains("3.7.99-0"), "{shown}");
    }
}

#[test]
fn missing_inventory_is_reported() {
    let folder = tempfile::tempdir().unwrap();
    for command in [&["check"][..], &["up"], &["node", "remove", "w1"], &["ssh", "cp1"], &["backup"]] {
        let shown = run_in(folder.path(), command, &[]);
        assert!(shown.starts_with("exit 2\n"), "{shown}");
        assert!(shown.contains("there is no kbootstrap.toml in this folder or its parent folders"), "{shown}");
    }
}

/// In this folder, `kbootstrap up` without a file would change another cluster.
#[test]
fn commands_in_messages_name_the_inventory() {
    let folder = folder();
    let broken = SMALLEST.replace("[cluster]\n", "[cluster]\nca-sha256 = \"?\"\n");
    fs::write(folder.path().join("staging.toml"), &broken).unwrap();
    for named in [&["check", "-f", "staging.toml"][..], &["check", "staging.toml"]] {
        let shown = run_in(folder.path(), named, &[]);
        assert!(shown.contains("`kbootstrap up -f staging.toml` writes it"), "{shown}");
    }
    fs::write(folder.path().join("kbootstrap.toml"), &broken).unwrap();
    for same in [&["check"][..], &["check", "-f", "below/../kbootstrap.toml"]] {
        let shown = run_in(folder.path(), same, &[]);
        assert!(shown.contains("`kbootstrap up` writes it"), "{shown}");
    }
}

#[test]
fn ambiguous_inventory_is_refused_before_changes() {
    let folder = folder();
    fs::write(folder.path().join("prod.toml"), SMALLEST).unwrap();
    let with_variable = |args: &[&str]| run_in(folder.path(), args, &[("KBOOTSTRAP_INVENTORY", "prod.toml")]);
    for command in [&["up"][..], &["reset"], &["node", "remove", "w1"], &["exec", "--", "reboot"]] {
        let shown = with_variable(command);
        assert!(shown.starts_with("exit 2\n") && shown.contains("-f prod.toml or -f kbootstrap.toml"), "{shown}");
    }
    assert!(with_variable(&["check"]).starts_with("exit 0\n"));
}

/// A forgotten `--playbook` would undo what the playbook has changed.
#[test]
fn the_inventory_names_its_playbook() {
    let folder = folder();
    let text = SMALLEST.replace("[cluster]\n", "[cluster]\nplaybook = \"site\"\n");
    fs::write(folder.path().join("kbootstrap.toml"), text).unwrap();
    let plan = |more: &[&str]| run_in(&folder.path().join("below"), &[&["plan"], more].concat(), &[]);
    let shown = plan(&[]);
    assert!(shown.starts_with("exit 2\n") && shown.contains(&format!("{}/site", folder.path().display())), "{shown}");
    assert!(plan(&["--playbook", "other"]).contains(" other"));
}
