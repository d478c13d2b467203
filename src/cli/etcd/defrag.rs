//! `kbootstrap etcd defrag`: returns etcd's unused space to the disks.

use clap::Args;

use crate::{
    cli::{Machines, Output, changing::Changing, prepare},
    engine::{Failure, workflows::defrag},
    error::ExitStatus,
};

/// Defragment etcd, one member at a time, the leader last
///
/// Returns unused space to the disks. Members with little unused space are skipped. If etcd has raised the `nospace` alarm, old
/// revisions are compacted first, and the alarm is cleared at the end.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap etcd defrag")]
pub struct Defrag {
    #[command(flatten)]
    machines: Machines,

    #[command(flatten)]
    changing: Changing,
}

impl Defrag {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let desired = prepare::desired(&self.machines)?;
        defrag::run(&self.changing.session(&self.machines, output), desired).await
    }
}
