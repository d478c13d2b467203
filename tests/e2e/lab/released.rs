//! Earlier releases of kbootstrap.

use std::path::PathBuf;
use std::process::Command;

use super::{Lab, Outcome, cache};

/// The program of this commit. It's built once, from the repository's history.
pub fn program(commit: &str) -> PathBuf {
    let folder = cache().join("kbootstrap-tools/released").join(commit);
    let program = folder.join("kbootstrap");
    if !program.exists() {
        let build = r#"mkdir -p "$2" && git archive "$1" | tar -x -C "$2" && cd "$2" &&
            cargo build --quiet --locked --target-dir target && mv target/debug/kbootstrap . && rm -r target"#;
        let mut bash = Command::new("bash");
        bash.args(["-o", "pipefail", "-c", build, "bash", commit]).arg(&folder).current_dir(env!("CARGO_MANIFEST_DIR"));
        Outcome::of(bash).success();
    }
    program
}

/// Removes `[repository.sha256]` from the lab's inventory, because earlier releases refuse that table.
pub(crate) fn remove_checksums(lab: &Lab) {
    lab.edit_inventory(without_checksums);
}

fn without_checksums(inventory: &str) -> String {
    let mut document: toml_edit::DocumentMut = inventory.parse().expect("the inventory is TOML");
    let repository = document["repository"].as_table_mut().expect("the lab's inventory has [repository]");
    repository.remove("sha256");
    document.to_string()
}

#[test]
fn only_the_checksums_are_removed() {
    let before = "[repository]\nkey-fingerprint = \"AB\"\n";
    let checksums = "\n[repository.sha256]\n\"one\" = \"01\"\n\"two\" = \"02\"\n";
    let after =
        "\n[override.kubelet]\n\"maxPods\" = 9\n\n[[node]]\nname = \"cp1\"\n\n[override.cluster]\na.b = \"c\"\n";
    let wanted = [before, after].concat();
    assert_eq!(without_checksums(&[before, checksums, after].concat()), wanted);
    assert_eq!(without_checksums(&wanted), wanted);
}
