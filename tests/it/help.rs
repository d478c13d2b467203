//! Version, completions, man pages and usage errors. `reference` tests the help texts.

use std::path::Path;
use std::process::Command;

use crate::kbootstrap::{folder, run};

#[test]
fn version_is_printed_to_stdout() {
    assert_eq!(run(&["--version"]), format!("exit 0\n--- stdout\nkbootstrap {}\n", env!("CARGO_PKG_VERSION")));
    assert_eq!(run(&["version"]), run(&["--version"]));
    assert!(run(&["version", "-o", "json"]).contains("\"schema\": \"kbootstrap.version/v1\""));
}

#[test]
fn commands_of_similar_tools_are_aliases() {
    assert!(run(&["help", "node", "remove"]).contains("Usage: kbootstrap node remove"));
    assert_eq!(run(&["apply", "--help"]), run(&["up", "--help"]));
    assert_eq!(run(&["destroy", "--help"]), run(&["reset", "--help"]));
    let theirs = run(&["apply", "nowhere.toml", "--dry-run", "--auto-approve"]);
    assert_eq!(theirs, run(&["up", "nowhere.toml", "--plan", "--yes"]));
}

#[test]
fn completions_are_valid_shell() {
    let shown = run(&["completions", "bash"]);
    let script = shown.strip_prefix("exit 0\n--- stdout\n").expect("a script");
    assert!(script.contains("rotate-ca"));
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), script).unwrap();
    let checked = Command::new("bash").arg("-n").arg(file.path()).status().expect("bash runs");
    assert!(checked.success());
}

#[test]
fn nodes_are_completed_with_the_names_in_the_inventory() {
    let program = Path::new(env!("CARGO_BIN_EXE_kbootstrap")).parent().expect("a folder");
    let complete = |words: &str, variable: &str| {
        let complete = format!(
            "source <(kbootstrap completions bash)\n\
             COMP_WORDS=(kbootstrap ssh {words} c) && COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1))\n\
             _kbootstrap kbootstrap c \"${{COMP_WORDS[-2]}}\"\n\
             echo \"${{COMPREPLY[@]}}\""
        );
        let mut bash = Command::new("bash");
        bash.args(["-c", &complete]).env("PATH", format!("{}:/usr/bin:/bin", program.display()));
        let output = bash.env("KBOOTSTRAP_INVENTORY", variable).current_dir(folder().join("fixtures/valid")).output();
        String::from_utf8_lossy(&output.expect("bash runs").stdout).into_owned()
    };
    assert_eq!(complete("", "two_and_a_witness.toml"), "cp1 cp2\n");
    assert_eq!(complete("-f two_and_a_witness.toml", "smallest.toml"), "cp1 cp2\n");
}

#[test]
fn every_command_has_a_man_page() {
    let folder = tempfile::tempdir().unwrap();
    let pages = folder.path().join("share/man/man1");
    assert_eq!(run(&["man", &pages.display().to_string()]), "exit 0\n");
    for name in ["kbootstrap", "kbootstrap-up", "kbootstrap-node-add"] {
        let page = std::fs::read_to_string(pages.join(format!("{name}.1"))).expect(name);
        assert!(page.contains(".SH SYNOPSIS"), "{page}");
    }
}

#[test]
fn wrong_usage() {
    insta::assert_snapshot!("usage_none", run(&[]));
    insta::assert_snapshot!("usage_unknown_command", run(&["chekc", "x.toml"]));
    insta::assert_snapshot!("usage_no_inventory", run(&["check"]));
    insta::assert_snapshot!("usage_quiet_and_verbose", run(&["check", "-q", "-v", "x.toml"]));
}

#[test]
fn common_mistakes_get_their_own_hints() {
    for (line, hint) in [("exec w1 -- uptime", "pass --on w1"), ("up --expect cfc7749b96f6", "pass all 64 digits")] {
        let shown = run(&line.split(' ').collect::<Vec<_>>());
        assert!(shown.starts_with("exit 2\n") && shown.contains(hint), "{shown}");
    }
}
