//! `kbootstrap restore`: restores the cluster from a backup, on the same machines or new ones.

use std::path::PathBuf;

use clap::Args;

use super::{Machines, Output, changing::Changing, prepare};
use crate::{
    backup,
    engine::{
        Failure,
        workflows::restore::{self, Trust},
    },
    error::{Error, ExitStatus},
    model::value::{
        name::{ClusterName, NodeName},
        timeout::Timeout,
    },
};

/// Restore the cluster from a backup
///
/// Use this if etcd has lost its data, or if every control plane was replaced. Everything written after the backup is lost: if
/// one etcd member still has its data, `kbootstrap etcd recover` loses less.
///
/// The backup must be signed by the CA that the inventory names (`ca-sha256`). On every control plane, etcd and the API server
/// are stopped, and their data is moved to /var/lib/kbootstrap/aside. The first control plane of the inventory starts the
/// cluster from the snapshot, with the CAs of the backup, and the others join it with their current addresses. Workers keep
/// running, and are connected to the new control planes. With [backup.volumes], it then restores the volumes that have
/// lost their data. It asks for the cluster's name first. If it's interrupted, run it again.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap restore --from prod-20270101-030000.backup.age --identity prod.key")]
pub struct Restore {
    #[command(flatten)]
    machines: Machines,

    /// Backup to restore
    #[arg(long, value_name = "FILE")]
    from: PathBuf,

    /// File with the age key that decrypts it
    #[arg(long, value_name = "FILE")]
    identity: PathBuf,

    /// The cluster's CA, if the inventory doesn't name it: a kubeconfig, a PEM certificate, or another inventory
    #[arg(long, value_name = "FILE")]
    ca: Option<PathBuf>,

    /// Don't check who signed the backup. A forged backup gives its author control of the cluster
    #[arg(long, conflicts_with = "ca")]
    skip_signature_check: bool,

    /// Confirm that this node of the backup is powered off for good, or its disk is destroyed; can be repeated
    #[arg(long, value_name = "NAME")]
    destroyed: Vec<NodeName>,

    /// Name of the cluster to restore; skips the prompt
    #[arg(long, value_name = "NAME", help_heading = "Run options")]
    yes_restore: Option<ClusterName>,

    /// Show the plan without running it
    #[arg(long, alias = "dry-run", help_heading = "Run options")]
    plan: bool,

    /// Wait for other runs on the same machines instead of failing: up to 24 hours, or a limit such as --wait=10m
    #[arg(long, value_name = "DURATION", num_args = 0..=1, require_equals = true, default_missing_value = "24h")]
    #[arg(help_heading = "Run options")]
    wait: Option<Timeout>,
}

impl Restore {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let verified =
            backup::verify(&self.from, &self.identity).map_err(|why| Error::new("restore the cluster").cause(why))?;
        let spec = self.machines.inventory.spec()?;
        let session = Changing { plan: self.plan, yes: false, wait: self.wait }.session(&self.machines, output);
        let trust = match &self.ca {
            Some(file) => Trust::File(file),
            None if self.skip_signature_check => Trust::Anyone,
            None => Trust::Inventory,
        };
        let restore = restore::Restore {
            backup: &verified,
            identity: &self.identity,
            trust,
            destroyed: &self.destroyed,
            confirmed: self.yes_restore.as_ref(),
        };
        let checked = restore.check(&session, &spec)?;
        let desired = prepare::means(&spec, &self.machines)?.desired(spec);
        checked.run(&session, desired).await
    }
}
