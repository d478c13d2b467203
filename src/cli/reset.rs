//! `kbootstrap reset`: deletes a cluster and cleans its machines.

use clap::Args;

use super::{Machines, Output, changing::Changing, prepare};
use crate::{
    engine::{Failure, workflows::reset},
    error::ExitStatus,
    model::value::{name::ClusterName, timeout::Timeout},
};

/// Delete the cluster, and clean its machines
///
/// Asks for the cluster's name first: the name stored on the machines, not the one in the inventory. Refuses machines of other
/// clusters, and machines with a Kubernetes that kbootstrap didn't install. SSH, your own firewall rules and other files aren't
/// touched. Without --purge, packages stay installed, and the cluster's keys, Secrets and data stay in /var/lib/kbootstrap.
/// This also works on an incomplete cluster. If it's interrupted, run it again.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap reset --plan")]
pub struct Reset {
    #[command(flatten)]
    machines: Machines,

    /// Name of the cluster to delete; skips the prompt
    #[arg(long, value_name = "NAME", help_heading = "Run options")]
    yes_delete: Option<ClusterName>,

    /// Also delete the cluster's keys, Secrets, etcd data and audit logs, and the packages of Kubernetes and of the local
    /// proxy; the data of volumes, images and encrypted backups stay
    #[arg(long)]
    purge: bool,

    /// Show the plan without running it
    #[arg(long, alias = "dry-run", help_heading = "Run options")]
    plan: bool,

    /// Wait for other runs on the same machines instead of failing: up to 24 hours, or a limit such as --wait=10m
    #[arg(long, value_name = "DURATION", num_args = 0..=1, require_equals = true, default_missing_value = "24h")]
    #[arg(help_heading = "Run options")]
    wait: Option<Timeout>,
}

impl Reset {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let mut spec = self.machines.inventory.spec()?;
        // Only API servers need their CA files, which may be gone.
        (spec.oidc, spec.authorization) = (None, None);
        let desired = prepare::means(&spec, &self.machines)?.desired(spec);
        let session = Changing { plan: self.plan, yes: false, wait: self.wait }.session(&self.machines, output);
        reset::Reset { confirmed: self.yes_delete.clone(), purge: self.purge }.run(&session, desired).await
    }
}
