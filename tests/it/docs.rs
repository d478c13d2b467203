//! Tests the code blocks of the documentation: what a reader copies must work. `e2e/docs.rs` checks those for kubectl and Helm.

use std::fs;
use std::process::Command;

use kbootstrap::cli::parse;
use toml::{Table, Value};

use crate::blocks::{Block, SUBSTITUTED, blocks, commands, root};
use crate::kbootstrap::run;

/// Blocks with only some keys are merged into this inventory.
const SMALLEST: &str = include_str!("fixtures/valid/smallest.toml");

#[test]
fn code_blocks_have_known_languages() {
    let blocks = blocks();
    assert!(blocks.len() > 10, "blocks are found");
    for Block { place, language, .. } in &blocks {
        // `console` shows commands after `$ `, followed by their output.
        assert!(
            ["toml", "sh", "console", "text", "json", "yaml", "mermaid"].contains(&language.as_str()),
            "{place}: `{language}`"
        );
    }
}

#[test]
fn toml_blocks_are_valid() {
    let folder = tempfile::tempdir().unwrap();
    for Block { place, text, .. } in blocks().iter().filter(|block| block.language == "toml") {
        // A valid recipient in the docs would be copied, and nobody could open those backups.
        assert!(!text.replace("age1…", "").contains("age1"), "{place}");
        let text = text.replace("age1…", SUBSTITUTED);
        let table: Table = text.parse().unwrap_or_else(|why| panic!("{place}: {why}"));
        let is_playbook = ["stage", "step", "patch", "skip"].iter().any(|key| table.contains_key(*key));
        let text = if is_playbook || table.contains_key("cluster") && table.contains_key("node") {
            text.clone()
        } else {
            let mut whole: Table = SMALLEST.parse().unwrap();
            merge(&mut whole, table);
            whole.to_string()
        };
        let path = folder.path().join("block.toml");
        fs::write(&path, &text).unwrap();
        let shown = match is_playbook {
            true => run(&["playbook", "check", &folder.path().display().to_string()]),
            false => run(&["check", &path.display().to_string()]),
        };
        assert!(shown.starts_with("exit 0\n"), "{place}: {shown}\n{text}");
    }
}

/// Merges a block's keys into an inventory, and appends its nodes.
fn merge(whole: &mut Table, block: Table) {
    for (key, value) in block {
        match (whole.get_mut(&key), value) {
            (Some(Value::Table(there)), Value::Table(more)) => merge(there, more),
            (Some(Value::Array(there)), Value::Array(more)) if key == "node" => there.extend(more),
            (_, value) => drop(whole.insert(key, value)),
        }
    }
}

#[test]
fn yaml_and_json_blocks_can_be_parsed() {
    for Block { place, text, .. } in blocks().iter().filter(|block| ["yaml", "json"].contains(&block.language.as_str()))
    {
        kbootstrap::yaml::read::<serde_json::Map<_, _>>(text).unwrap_or_else(|why| panic!("{place}: {why}"));
    }
}

#[test]
fn shell_blocks_are_valid_shell() {
    for block in blocks() {
        let checked = Command::new("bash").args(["-n", "-c", &block.script()]).output().unwrap();
        assert!(checked.status.success(), "{}: {checked:?}", block.place);
    }
}

#[test]
fn commands_are_understood() {
    let mut tried = 0;
    for block in blocks() {
        let place = &block.place;
        for command in block.commands() {
            let program = &command[0];
            if program == "kbootstrap" {
                let parsed = parse(command.iter().map(|word| word.replace("DIGEST", &"0".repeat(64))));
                assert!(parsed.is_ok(), "{place}: {}", parsed.unwrap_err());
                tried += 1;
            } else if program.starts_with("tests/") {
                assert!(root().join(program).exists(), "{place}: there is no {program}");
                tried += 1;
            }
        }
    }
    assert!(tried > 10, "commands are found");
}

#[test]
fn shell_lines_are_split_into_words() {
    let line = "A=/x sudo kbootstrap up 'a b.toml' --to \"$(id -u)\" | tee x.{a,b} && true # not this";
    let found =
        [vec!["kbootstrap", "up", "a b.toml", "--to", SUBSTITUTED], vec!["tee", "x.a", "x.b"], vec![], vec!["true"]];
    assert_eq!(commands(line), found);
}
