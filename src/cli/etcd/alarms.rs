//! `kbootstrap etcd alarms`: active alarms of etcd.

use clap::Args;

use super::rows;
use crate::{
    cli::{Format, Machines, Output, control_planes::ControlPlanes},
    engine::Failure,
    error::{Error, ExitStatus},
    ui,
};

/// Show active alarms of etcd
///
/// `nospace` means that etcd is full and refuses writes: run `kbootstrap etcd defrag`. `corrupt` means that the members' data
/// differs: restore a backup. The exit status is 1 if there is an alarm or a member doesn't answer.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap etcd alarms")]
pub struct Alarms {
    #[command(flatten)]
    machines: Machines,
}

impl Alarms {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let seen = ControlPlanes::look(&self.machines).await?;
        let rows = rows(&seen).unwrap_or_default();
        let silent: Vec<&str> = rows.iter().filter(|row| !row.answers).map(|row| row.name.as_str()).collect();
        if rows.is_empty() || !silent.is_empty() {
            let who = if rows.is_empty() {
                "no etcd member answers".to_owned()
            } else {
                format!("no answer from {}", silent.join(", "))
            };
            return Err(Error::new("read the alarms of etcd")
                .cause(who)
                .hint("`kbootstrap etcd members` shows the state of all members")
                .into());
        }
        match output.format() {
            Format::Json => output.document(&ui::json::etcd_members(&rows))?,
            Format::Human => {
                for row in &rows {
                    for alarm in &row.alarms {
                        output.result(&format!("{}  {alarm}\n", row.name))?;
                    }
                }
                if rows.iter().all(|row| row.alarms.is_empty()) {
                    output.say("No alarms.");
                }
            }
        }
        let quiet = rows.iter().all(|row| row.alarms.is_empty());
        Ok(if quiet { ExitStatus::Done } else { ExitStatus::Failed })
    }
}
