//! `kbootstrap platform`: the catalogue of components that `[platform]` can install.

mod export;
mod images;
mod ls;
mod show;

use clap::{Args, Subcommand};

use super::Output;
use crate::engine::Failure;
use crate::error::ExitStatus;

/// Show the components that kbootstrap can install
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap platform ls")]
pub struct Platform {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Ls(ls::Ls),
    Show(show::Show),
    Images(images::Images),
    Export(export::Export),
}

impl Platform {
    /// Runs the subcommand.
    ///
    /// # Errors
    /// The inventory has problems, there is no such component, or it can't be exported.
    pub fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        match &self.command {
            Command::Ls(ls) => ls.run(output)?,
            Command::Show(show) => show.run(output)?,
            Command::Images(images) => images.run(output)?,
            Command::Export(export) => export.run(output)?,
        }
        Ok(ExitStatus::Done)
    }
}
