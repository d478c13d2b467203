//! The generated pages in `docs/reference`. They also show every change of a help text.

use std::fs;

use clap::{Command, CommandFactory};
use kbootstrap::{
    cli::Cli,
    inventory::{
        catalogue,
        keys::{KEYS, header},
    },
};
use similar::TextDiff;

use crate::kbootstrap::{folder, run};

/// Compares a page with its file, or writes it if insta's snapshots are updated too.
fn check(name: &str, page: &str) {
    let path = folder().join("../../docs/reference").join(name);
    if std::env::var("INSTA_UPDATE").is_ok_and(|update| update == "always") {
        fs::create_dir_all(path.parent().expect("a folder")).unwrap();
        return fs::write(path, page).unwrap();
    }
    let found = fs::read_to_string(path).unwrap_or_default();
    let update = "INSTA_UPDATE=always cargo test --test it reference";
    let diff = TextDiff::from_lines(found.as_str(), page);
    assert!(found == page, "docs/reference/{name} is outdated; update it: {update}\n{}", diff.unified_diff());
}

#[test]
fn commands() {
    let mut page = "\
# Commands

This is the output of `--help`. Options of all commands are listed only once, under `kbootstrap`.
"
    .to_owned();
    describe(&Cli::command(), "kbootstrap", &mut page);
    check("commands.md", &page);
}

/// Adds the help of a command and its subcommands.
fn describe(command: &Command, name: &str, page: &mut String) {
    let words: Vec<&str> = name.split(' ').skip(1).chain(["--help"]).collect();
    let shown = run(&words);
    let help = shown.strip_prefix("exit 0\n--- stdout\n").unwrap_or_else(|| panic!("{name}: {shown}"));
    let help = if words.len() == 1 { help.to_owned() } else { without_global_options(help) };
    let lines: Vec<&str> = help.trim_end().lines().map(str::trim_end).collect();
    *page += &format!("\n## {name}\n\n```text\n{}\n```\n", lines.join("\n"));
    for below in command.get_subcommands() {
        describe(below, &format!("{name} {}", below.get_name()), page);
    }
}

fn without_global_options(help: &str) -> String {
    let (before, options) = help.split_once("Global options:\n").expect("all commands have them");
    let after = options.split_inclusive('\n').skip_while(|line| line.starts_with([' ', '\n']));
    before.chars().chain(after.flat_map(str::chars)).collect()
}

#[test]
fn inventory() {
    let mut page = "\
# Inventory keys

The last column says [what happens when you change a key](../inventory.md#what-you-can-change-later) of a running
cluster. Keys without a default are required. [`inventory/full.toml`](../../inventory/full.toml) has examples of all.
"
    .to_owned();
    let mut last = "";
    // Components, and then their settings.
    let (components, settings): (Vec<_>, Vec<_>) =
        catalogue::keys().iter().partition(|key| key.path.matches('.').count() == 1);
    for key in KEYS.iter().chain(components).chain(settings) {
        let (table, name) = key.path.rsplit_once('.').expect("every key is in a table");
        if table != last {
            page += &format!("\n## `{}`\n\n", header(table));
            page += "| key | meaning | default | change |\n| --- | --- | --- | --- |\n";
            last = table;
        }
        page += &format!("| `{name}` | {} | {} | {} |\n", key.doc, key.default, key.class.as_str());
    }
    check("inventory.md", &page);
}
