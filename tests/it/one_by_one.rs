//! `tests/one-by-one`, with a fake cargo that has three tests. Those with a file of their name fail.

use std::{env, fs, os::unix::fs::PermissionsExt, process::Command};

const CARGO: &str = r#"#!/bin/sh
case $* in
  *--list*) printf '%s: test\n' a::one a::one_more b::two ;;
  *) shift 6; echo "ran $1"; [ ! -e "${0%/*}/$1" ] ;;
esac
"#;

#[test]
fn a_long_run_continues_with_what_has_not_passed() {
    let folder = tempfile::tempdir().unwrap();
    let [cargo, table, fault] = ["cargo", "long.tsv", "a::one"].map(|name| folder.path().join(name));
    fs::write(&cargo, CARGO).unwrap();
    fs::set_permissions(&cargo, fs::Permissions::from_mode(0o755)).unwrap();
    let run = |options: &[&str]| {
        let mut script = Command::new("bash");
        script.arg("tests/one-by-one").args(options).arg(&table);
        script.env("PATH", format!("{}:{}", folder.path().display(), env::var("PATH").unwrap()));
        let ended = script.output().unwrap();
        let shown = String::from_utf8(ended.stdout).unwrap();
        let ran: Vec<&str> = shown.lines().filter_map(|line| line.strip_prefix("ran ")).collect();
        (ended.status.success(), ran.join(" "))
    };
    let all = "a::one a::one_more b::two".to_owned();
    assert_eq!(run(&["--continue"]), (true, all.clone()));
    fs::write(&fault, "").unwrap();
    assert_eq!(run(&[]), (false, all));
    fs::remove_file(&fault).unwrap();
    assert_eq!(run(&["--continue"]), (true, "a::one".to_owned()));
    assert_eq!(run(&["--continue"]), (true, String::new()));
}
