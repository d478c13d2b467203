//! `kbootstrap certs`: certificates and CAs.

mod renew;
mod rotate_ca;
mod status;

use clap::{Args, Subcommand};

use super::Output;
use crate::engine::Failure;
use crate::error::ExitStatus;

/// Show and renew certificates, and rotate the CAs
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap certs status")]
pub struct Certs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Status(status::Status),
    Renew(renew::Renew),
    RotateCa(rotate_ca::RotateCa),
}

impl Certs {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        match &self.command {
            Command::Status(status) => status.run(output).await,
            Command::Renew(renew) => renew.run(output).await,
            Command::RotateCa(rotate) => rotate.run(output).await,
        }
    }
}
