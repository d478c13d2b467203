//! `kbootstrap playbook` with the built-in playbook, and with folders named after their mistake.

use crate::kbootstrap::{folder, run, run_in};

#[test]
fn show() {
    insta::assert_snapshot!("playbook_show", run(&["playbook", "show"]));
    insta::assert_snapshot!("playbook_show_values", run(&["playbook", "show", "--values"]));
    insta::assert_snapshot!("playbook_show_changed", run(&["playbook", "show", "--playbook", "playbook-valid"]));
}

#[test]
fn show_json() {
    let shown = run(&["playbook", "show", "--output", "json"]);
    let json = shown.strip_prefix("exit 0\n--- stdout\n").expect("a document");
    let document: serde_json::Value = serde_json::from_str(json).expect("JSON");
    assert_eq!(document["schema"], "kbootstrap.playbook/v1");
    assert_eq!(document["stages"][0]["steps"][0]["id"], "preflight.os");
}

/// Users copy from the printed source, so it must be valid.
#[test]
fn show_the_source() {
    let shown = run(&["playbook", "show", "--source"]);
    let text = shown.strip_prefix("exit 0\n--- stdout\n").expect("a text");
    let read = |file| std::fs::read_to_string(folder().join("../../playbooks").join(file)).expect(file);
    assert_eq!(
        text,
        ["up.toml", "platform/monitoring/steps.toml", "platform/shared-storage/steps.toml"].map(read).concat()
    );
}

#[test]
fn folders() {
    let mut names: Vec<String> = std::fs::read_dir(folder().join("fixtures"))
        .expect("the folder of fixtures")
        .map(|entry| entry.expect("an entry").file_name().into_string().expect("a plain name"))
        .filter(|name| name.starts_with("playbook-"))
        .collect();
    names.sort();
    for name in names {
        let shown = run(&["playbook", "check", &name]);
        let exit = if name == "playbook-valid" { "exit 0\n" } else { "exit 2\n" };
        assert!(shown.starts_with(exit), "{name}: {shown}");
        insta::assert_snapshot!(name.replace('-', "_"), shown);
    }
    insta::assert_snapshot!("playbook_no_folder", run(&["playbook", "check", "nowhere"]));
    insta::assert_snapshot!(
        "playbook_json",
        run(&["playbook", "check", "--output", "json", "playbook-skip-without-why"])
    );
}

/// An inventory that was kept for emergencies may have lost its playbook.
#[test]
fn missing_folder_of_the_inventory_has_a_way_out() {
    let kept = tempfile::tempdir().unwrap();
    let inventory = include_str!("fixtures/unreachable.toml").replace("[cluster]", "[cluster]\nplaybook = \"ours\"");
    std::fs::write(kept.path().join("lab.toml"), inventory).unwrap();
    let shown = run_in(kept.path(), &["certs", "renew", "-f", "lab.toml"], &[]);
    assert!(shown.starts_with("exit 2\n") && shown.contains("could not load playbook"), "{shown}");
    assert!(
        shown.contains("`playbook` in lab.toml names this folder") && shown.contains("delete that line"),
        "{shown}"
    );
}
