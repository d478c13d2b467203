//! `kbootstrap preflight`: only the checks that `up` makes before its first change.

use clap::Args;

use super::{Format, Machines, Output, prepare};
use crate::{engine::Failure, error::ExitStatus, ui};

/// Check whether the machines are ready for `up`
///
/// Makes all checks that `up` makes before its first change, and changes nothing. This includes connections between the nodes,
/// to package repositories and to image registries. The exit status is 1 if a check fails, and 4 if a node can't be reached.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap preflight")]
pub struct Preflight {
    #[command(flatten)]
    machines: Machines,
}

impl Preflight {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let plan = prepare::desired(&self.machines)?.preflight().await;
        match output.format() {
            Format::Human => {
                output.result(&ui::preflight(&plan, output.paint()))?;
                let paint = output.paint_messages();
                plan.notices.iter().for_each(|notice| output.say(&ui::notice(notice, paint)));
            }
            Format::Json => output.document(&ui::json::plan(&plan))?,
        }
        Ok(match (plan.refusals().next(), plan.unknown().is_empty()) {
            (Some(_), _) => ExitStatus::Failed,
            (None, false) => ExitStatus::Partial,
            (None, true) => ExitStatus::Done,
        })
    }
}
