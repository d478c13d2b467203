//! `kbootstrap node`: adds, removes, replaces and fences nodes.

mod add;
mod fence;
mod remove;
mod replace;

use clap::{Args, Subcommand};

use super::Output;
use crate::engine::Failure;
use crate::error::ExitStatus;

/// Add, remove, replace or fence nodes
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
    Fence(fence::Fence),
}

impl Node {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        match &self.command {
            Command::Add(add) => add.run(output).await,
            Command::Remove(remove) => remove.run(output).await,
            Command::Replace(replace) => replace.run(output).await,
            Command::Fence(fence) => fence.run(output).await,
        }
    }
}
