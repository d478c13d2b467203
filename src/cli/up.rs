//! `kbootstrap up`: creates the cluster, or repairs it.

mod ready;

use std::cell::{Cell, RefCell};

use clap::Args;

use super::{Machines, Output, changing::Changing, open, witness};
use crate::engine::{Change, Connections, Failure, Survey};
use crate::error::ExitStatus;
use crate::inventory;
use ready::Ready;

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
        let mut desired = open::desired_with_manifests(&self.machines)?;
        desired.spec.prune = self.prune;
        let change =
            Change { expect: self.expect.as_deref(), ..self.changing.change("up", &self.machines, &desired, output) };
        // The cluster, if it's complete, and whether it wasn't before the first change.
        let (cluster, is_news) = (RefCell::new(None), Cell::new(false));
        let look = async |open: Connections, keep: bool| {
            let mut survey = desired.survey(open, keep).await;
            witness::announce(&self.machines, &mut survey);
            *cluster.borrow_mut() = Ready::of(&survey);
            Ok(survey)
        };
        let before = async |survey: &Survey| {
            is_news.set(cluster.borrow().is_none());
            witness::write(&self.machines, survey, output);
            let (path, version) = (&self.machines.inventory, desired.spec.kubernetes());
            if inventory::pin_version(path, version)? {
                output.say(&format!("Set kubernetes = \"{version}\" in {}.", path.display()));
            }
            Ok(())
        };
        let status = change.run(look, before, || Ok(())).await?;
        if let (ExitStatus::Done, true, Some(cluster)) = (status, is_news.get(), cluster.take()) {
            cluster.show(&self.machines.inventory, self.changing.yes, output).await;
        }
        Ok(status)
    }
}
