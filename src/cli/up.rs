//! `kbootstrap up`: creates the cluster, or repairs it.

mod ready;

use clap::Args;

use super::{Machines, Output, changing::Changing, prepare};
use crate::{
    engine::{Failure, Session, workflows::up},
    error::ExitStatus,
};

/// Create the cluster, or repair it
///
/// Changes only what differs from the inventory, so you can run it again after any failure. It shows the plan first: a summary
/// if the plan is long, every diff with --verbose. It asks before it changes machines that aren't in a cluster yet, and before
/// any disruption.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap up --yes")]
pub struct Up {
    #[command(flatten)]
    machines: Machines,

    /// Run only if the plan has this digest, as shown by `plan`
    #[arg(long, value_name = "DIGEST", value_parser = super::changing::digest, help_heading = "Run options")]
    expect: Option<String>,

    /// Also delete objects that are no longer in your own manifests
    #[arg(long, help_heading = "Run options")]
    prune: bool,

    #[command(flatten)]
    changing: Changing,
}

impl Up {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let mut desired = prepare::desired_with_manifests(&self.machines)?;
        desired.spec.prune = self.prune;
        let session = Session { expect: self.expect.as_deref(), ..self.changing.session(&self.machines, output) };
        let (status, completed) = up::run(&session, &desired).await?;
        if let Some(cluster) = completed {
            ready::show(&cluster, &self.machines.inventory, self.changing.yes, output).await;
        }
        Ok(status)
    }
}
