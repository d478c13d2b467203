//! `kbootstrap node`: adds, removes and replaces nodes.

mod add;
mod remove;
mod replace;

use clap::{Args, Subcommand};

use super::Output;
use crate::engine::Failure;
use crate::error::ExitStatus;

/// Add, remove or replace nodes
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap node add --name w3 --address 10.0.0.23")]
pub struct Node {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Add(add::Add),
    Remove(remove::Remove),
    Replace(replace::Replace),
}

impl Node {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        match &self.command {
            Command::Add(add) => add.run(output).await,
            Command::Remove(remove) => remove.run(output).await,
            Command::Replace(replace) => replace.run(output).await,
        }
    }
}
