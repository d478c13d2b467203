//! If nodes don't answer, their state is unknown, and no command may claim anything else.

use crate::kbootstrap::{run, run_in};

#[test]
fn unreachable_nodes_are_unknown() {
    insta::assert_snapshot!("unreachable_plan", run(&["plan", "unreachable.toml"]));
    insta::assert_snapshot!("unreachable_preflight", run(&["preflight", "unreachable.toml"]));
    insta::assert_snapshot!("unreachable_up", run(&["up", "unreachable.toml"]));
    insta::assert_snapshot!("unreachable_status", run(&["status", "unreachable.toml"]));
    insta::assert_snapshot!("unreachable_remove", run(&["node", "remove", "unreachable.toml", "w1"]));
    insta::assert_snapshot!("unreachable_reset", run(&["reset", "unreachable.toml", "--yes-delete", "lab"]));
}

#[test]
fn reset_keeps_the_ca_of_a_cluster_that_it_cannot_reach() {
    let folder = tempfile::tempdir().unwrap();
    let with_ca = format!("[cluster]\nca-sha256 = \"{}\"", "7".repeat(64));
    let (path, text) = (
        folder.path().join("kbootstrap.toml"),
        include_str!("fixtures/unreachable.toml").replace("[cluster]", &with_ca),
    );
    std::fs::write(&path, &text).unwrap();
    let reset = run_in(folder.path(), &["reset"], &[]);
    assert!(reset.starts_with("exit 4\n"), "{reset}");
    assert_eq!(std::fs::read_to_string(path).unwrap(), text);
}

/// The conflict must point to the existing node: the new one isn't in the file yet.
#[test]
fn used_address_is_reported_with_its_node() {
    let arguments = ["node", "add", "valid/smallest.toml", "--name", "w1", "--address", "10.77.0.11"];
    insta::assert_snapshot!("address_in_use", run(&arguments));
}

/// A typo must not keep a check in a run that nobody watches. To name a check twice is no mistake.
#[test]
fn only_known_checks_can_be_skipped() {
    let preflight = |check: &str| run(&["preflight", "unreachable.toml", "--skip-check", check, "--skip-check", check]);
    let skipped = preflight("clock");
    assert!(skipped.starts_with("exit 4\n") && !skipped.contains("\nclock "), "{skipped}");
    let unknown = preflight("clocks");
    assert!(unknown.starts_with("exit 2\n") && unknown.contains("did you mean `clock`?"), "{unknown}");
}
