//! `kbootstrap secrets`: encryption of Secrets in etcd.

mod rotate_key;

use clap::{Args, Subcommand};

use super::Output;
use crate::engine::Failure;
use crate::error::ExitStatus;

/// Manage the encryption of Secrets in etcd
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap secrets rotate-key")]
pub struct Secrets {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    RotateKey(rotate_key::RotateKey),
}

impl Secrets {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        match &self.command {
            Command::RotateKey(rotate) => rotate.run(output).await,
        }
    }
}
