//! `kbootstrap upgrade`: upgrades Kubernetes node by node.

use clap::Args;

use super::{Machines, Output, changing::Changing, drain::RollOptions, prepare};
use crate::{
    engine::{Failure, Session, workflows::upgrade},
    error::ExitStatus,
    plan::upgrade::Target,
};

/// Upgrade Kubernetes node by node
///
/// First, packages and images are downloaded on all nodes, and every control plane saves a backup of itself. Then the control
/// planes are upgraded one at a time, and then the workers. Each node is drained, and must be healthy again before the next one
/// starts. Kubernetes can't skip a minor version, so an upgrade from 1.30 to 1.33 goes through the newest patches of 1.31 and 1.32.
/// An upgrade can't be undone. If it's interrupted, run it again.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap upgrade --to 1.33")]
pub struct Upgrade {
    #[command(flatten)]
    machines: Machines,

    /// Version to upgrade to: 1.31.13, 1.31 for its newest patch, or latest; default: the inventory's. It's written to the
    /// inventory when the upgrade is complete
    #[arg(long, value_name = "VERSION")]
    to: Option<Target>,

    #[command(flatten)]
    roll: RollOptions,

    /// Run only if the plan has this digest, as shown by --plan
    #[arg(long, value_name = "DIGEST", value_parser = super::changing::digest, help_heading = "Run options")]
    expect: Option<String>,

    #[command(flatten)]
    changing: Changing,
}

impl Upgrade {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let spec = self.machines.inventory.spec()?;
        let means = prepare::means(&spec, &self.machines)?;
        let session = Session { expect: self.expect.as_deref(), ..self.changing.session(&self.machines, output) };
        let terms = self.roll.terms(&spec);
        upgrade::Upgrade { to: self.to.clone(), terms }.run(&session, &means, &spec).await
    }
}
