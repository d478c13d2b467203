//! `kbootstrap secrets rotate-key`: replaces the encryption key of Secrets, which stay readable all the time.

use clap::Args;

use crate::{
    cli::{Machines, Output, changing::Changing, prepare},
    engine::{Failure, workflows::rotate_key},
    error::ExitStatus,
};

/// Encrypt all Secrets with a new key, and delete the old key
///
/// First, every API server gets the new key for reading, and every control plane saves a backup that contains it. Then all
/// Secrets are rewritten with the new key, which is verified in etcd. The old key is deleted last. This takes three to five
/// minutes, mostly to wait until the API servers reload their configuration. If it's interrupted, run it again.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap secrets rotate-key")]
pub struct RotateKey {
    #[command(flatten)]
    machines: Machines,

    #[command(flatten)]
    changing: Changing,
}

impl RotateKey {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let desired = prepare::desired(&self.machines)?;
        rotate_key::run(&self.changing.session(&self.machines, output), &desired).await
    }
}
