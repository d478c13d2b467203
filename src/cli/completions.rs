//! `kbootstrap completions`: tab completion in shells.

use std::{env, path::PathBuf};

use clap::{Arg, Args, Command, CommandFactory, ValueHint};
use clap_complete::{Shell, generate};

use super::{Cli, Inventory, Output, inventory::InventoryOption};
use crate::{engine::Failure, error::ExitStatus};

/// Stands for the names of nodes until the script is complete.
const NODES: &str = "@nodes@";
/// Commands that begin with a node. For fish, clap completes only options.
const FISH: [&str; 2] = ["ssh", "node; and __fish_seen_subcommand_from remove replace"];

/// Print a script that adds tab completion to your shell
///
/// In bash, you can also add this line to ~/.bashrc: source <(kbootstrap completions bash)
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap completions bash > /etc/bash_completion.d/kbootstrap")]
pub struct Completions {
    /// Your shell
    #[arg(value_name = "SHELL", required_unless_present = "nodes")]
    shell: Option<Shell>,

    /// Print the names of all nodes instead, for these scripts
    #[arg(long, hide = true)]
    nodes: bool,

    /// The command line so far, which may name an inventory
    #[arg(last = true, hide = true, requires = "nodes")]
    words: Vec<String>,
}

impl Completions {
    pub fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let text = match self.shell {
            Some(shell) if !self.nodes => script(shell),
            _ => {
                let spec = Inventory::from(InventoryOption::of(self.inventory())).spec()?;
                spec.nodes.iter().map(|node| format!("{}\n", node.name)).collect()
            }
        };
        output.result(&text)?;
        Ok(ExitStatus::Done)
    }

    /// The inventory on an unfinished command line.
    fn inventory(&self) -> Option<PathBuf> {
        let words = || self.words.iter().flat_map(|word| word.split('=')).filter(|word| !word.is_empty());
        let option = words().skip_while(|word| !["-f", "--inventory"].contains(word)).nth(1);
        let file = option.or_else(|| words().find(|word| word.ends_with(".toml")))?;
        // The shell hasn't expanded it yet.
        Some(file.strip_prefix("~/").zip(env::home_dir()).map_or_else(|| file.into(), |(rest, home)| home.join(rest)))
    }
}

fn script(shell: Shell) -> String {
    let mut script = Vec::new();
    generate(shell, &mut naming_nodes(Cli::command()), "kbootstrap", &mut script);
    let script = String::from_utf8_lossy(&script);
    let words = match shell {
        Shell::Fish => "(commandline -opc)",
        Shell::Zsh => "$words",
        _ => "\"${COMP_WORDS[@]}\"",
    };
    let ask = format!("(kbootstrap completions --nodes -- {words} 2> /dev/null)");
    if shell != Shell::Fish {
        return script.replace(NODES, &format!("${ask}"));
    }
    let begins = |command: &str| {
        let using = format!("__fish_kbootstrap_using_subcommand {command}");
        format!("complete -c kbootstrap -n \"{using}\" -f -a \"{ask}\"\n")
    };
    script.replace(NODES, &ask) + &FISH.map(begins).concat()
}

/// The same command, with [`NODES`] as the value of all arguments that name a node.
fn naming_nodes(command: Command) -> Command {
    let names = |arg: Arg| match arg.get_value_hint() {
        ValueHint::Hostname => arg.value_parser([NODES]),
        _ => arg,
    };
    command.mut_args(names).mut_subcommands(naming_nodes)
}
