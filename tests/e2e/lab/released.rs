//! Earlier releases of kbootstrap.

use std::path::PathBuf;
use std::process::Command;

use super::{Outcome, cache};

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
