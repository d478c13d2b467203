//! `kbootstrap etcd members`: role, size and alarms of each member.

use clap::Args;

use super::rows;
use crate::{
    api::AdminConf,
    cli::{Format, Machines, Output, control_planes::ControlPlanes},
    engine::Failure,
    error::{Error, ExitStatus},
    model::state::observe::Observation,
    ui,
};

/// Show role, size and alarms of every etcd member
///
/// Asks each member over SSH, so it works even if the Kubernetes API is down. The exit status is 1 unless all members are
/// healthy.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap etcd members")]
pub struct Members {
    #[command(flatten)]
    machines: Machines,
}

impl Members {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let seen = ControlPlanes::look(&self.machines).await?;
        let Some(rows) = rows(&seen) else {
            let silent = seen.observations.values().filter_map(|node| match node {
                Observation::Unknown { error, .. } => Some(error),
                Observation::Seen(_) => None,
            });
            return Err(Error::new("list the members of etcd")
                .cause("no control plane reports any")
                .details(silent.cloned().chain(seen.credentials().and_then(AdminConf::expired)))
                .hint(seen.hint("run `kbootstrap status`, or on a control plane: sudo crictl ps -a --name etcd"))
                .into());
        };
        match output.format() {
            Format::Human => output.result(&ui::etcd_members(&rows, output.paint()))?,
            Format::Json => output.document(&ui::json::etcd_members(&rows))?,
        }
        let well = rows.iter().all(|row| row.has_leader && !row.learner && row.alarms.is_empty());
        Ok(if well { ExitStatus::Done } else { ExitStatus::Failed })
    }
}
