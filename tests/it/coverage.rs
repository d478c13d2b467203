//! A command that changes a cluster can't be added without a stage that runs it on one in CI.

use clap::{Command, CommandFactory};
use kbootstrap::cli::Cli;

const CHAINS: &str = include_str!("../e2e/chains.rs");

/// These commands do work on the machines, but have no `--plan`.
const WITHOUT_A_PLAN: [&str; 2] = ["backup", "volume backup"];

/// The commands below this one that take `--plan`, as most do that change machines.
fn changing(command: &Command, words: &[&str]) -> Vec<String> {
    let own = command.get_arguments().any(|argument| argument.get_long() == Some("plan")).then(|| words.join(" "));
    let below = command.get_subcommands().flat_map(|below| changing(below, &[words, &[below.get_name()]].concat()));
    own.into_iter().chain(below).collect()
}

#[test]
fn every_command_that_changes_a_cluster_has_a_stage() {
    let commands = changing(&Cli::command(), &[]);
    assert!(commands.contains(&"etcd recover".to_owned()), "{commands:?}");
    for command in commands.iter().map(String::as_str).chain(WITHOUT_A_PLAN) {
        let stage = format!(".stage(\"{command}\",");
        assert!(CHAINS.contains(&stage), "add a stage `{command}` to tests/e2e/chains.rs");
    }
    assert!(!CHAINS.contains("#[ignore"));
}
