//! `kbootstrap etcd convert`: moves etcd from static pods to a systemd service while the cluster runs.

use clap::Args;

use crate::{
    cli::{Machines, Output, changing::Changing, prepare},
    engine::{Failure, workflows::convert},
    error::ExitStatus,
};

/// Convert etcd from static pods to a systemd service, while the cluster runs
///
/// One member is converted at a time and keeps its data, so etcd's membership doesn't change. From then on, kubeadm treats etcd
/// as external, and a witness on a worker is possible. If it's interrupted, run it again: other commands refuse to change the
/// cluster until the conversion is complete. The new layout is written to the inventory. There is no way back to static pods.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap etcd convert --plan")]
pub struct Convert {
    #[command(flatten)]
    machines: Machines,

    #[command(flatten)]
    changing: Changing,
}

impl Convert {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let desired = prepare::desired(&self.machines)?;
        convert::run(&self.changing.session(&self.machines, output), &desired).await
    }
}
