//! `kbootstrap node remove`: removes a node from a running cluster and its inventory.

use clap::{Args, ValueHint};

use crate::{
    cli::{Machines, Output, changing::Changing, drain::DrainOptions, prepare},
    engine::{Failure, workflows::remove},
    error::ExitStatus,
    model::{spec::cluster::ClusterSpec, value::name::NodeName},
    plan::remove::Terms,
};

/// Remove a node from the cluster and the inventory
///
/// Evicts its pods within the limits of their PodDisruptionBudgets, removes a control plane from etcd, and cleans the machine;
/// its packages stay. Refuses if etcd would lose its quorum. If it's interrupted, run the same command again.
#[derive(Debug, Args)]
#[command(allow_missing_positional = true, after_help = "Example: kbootstrap node remove w3")]
pub struct Remove {
    #[command(flatten)]
    machines: Machines,

    /// Name of the node
    #[arg(value_name = "NAME", value_hint = ValueHint::Hostname)]
    name: NodeName,

    #[command(flatten)]
    options: Options,

    #[command(flatten)]
    changing: Changing,
}

/// Options of `node remove` and `node replace`.
#[derive(Debug, Clone, Args)]
pub struct Options {
    #[command(flatten)]
    drain: DrainOptions,

    /// Also delete the packages of Kubernetes and of the local proxy, audit logs, and old keys, Secrets and data in
    /// /var/lib/kbootstrap; the data of volumes, images and encrypted backups stay
    #[arg(long)]
    purge: bool,

    /// Confirm that the node's current machine is powered off for good; the cluster must report it as down, too
    ///
    /// Nothing is done on that machine. Don't start it again: its pods could write to volumes that are now in use elsewhere. Its
    /// kubelet certificate and, on a control plane, the CA keys are still valid.
    #[arg(long, conflicts_with = "purge")]
    dead: bool,
}

impl Options {
    /// The terms of a removal after which no other machine joins under the same name.
    pub fn terms(&self, spec: &ClusterSpec) -> Terms {
        Terms { drain: self.drain.policy(spec.drain), purge: self.purge, dead: self.dead, replaced: false }
    }
}

impl Remove {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let draft = self.machines.inventory.draft()?;
        let spec = draft.spec(std::env::home_dir().as_deref())?;
        let session = self.changing.session(&self.machines, output);
        let means = prepare::means(&spec, &self.machines)?;
        remove::Remove { name: &self.name, terms: self.options.terms(&spec) }.run(&session, &means, spec, draft).await
    }
}
