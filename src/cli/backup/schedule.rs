//! `kbootstrap backup schedule`: backups that control planes take on their own.

use clap::Args;
use time::OffsetDateTime;

use super::{kept, silent};
use crate::{
    backup,
    cli::{Format, Machines, Output, changing::Changing, prepare},
    engine::{Failure, workflows::schedule},
    error::{Error, ExitStatus},
    model::{
        spec::cluster::ClusterSpec,
        storage::backup::{self as wanted, Calendar},
    },
    ui,
};

/// Show or change the schedule for backups on the control planes
///
/// With only an inventory, it shows the schedule and the last results. With WHEN, --keep or --off, it changes the schedule in
/// the inventory and on every control plane. Backups are encrypted to the inventory's age recipients; the key that opens them
/// is on no node.
#[derive(Debug, Args)]
#[command(allow_missing_positional = true, after_help = "Example: kbootstrap backup schedule daily --keep 14")]
pub struct Schedule {
    #[command(flatten)]
    machines: Machines,

    /// When to take a backup, as a systemd calendar expression: daily, hourly, "Mon..Fri 03:00"
    #[arg(value_name = "WHEN", conflicts_with = "off")]
    when: Option<Calendar>,

    /// How many backups each control plane keeps; default: unchanged, or 7
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u16).range(1..=1000), conflicts_with = "off")]
    keep: Option<u16>,

    /// Stop taking backups; existing ones are kept
    #[arg(long)]
    off: bool,

    #[command(flatten)]
    changing: Changing,
}

impl Schedule {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        match self.when.is_some() || self.keep.is_some() || self.off {
            true => self.change(output).await,
            false => self.show(output).await,
        }
    }

    async fn show(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let (seen, all) = kept(&self.machines).await?;
        let schedule = seen.spec.backup.schedule.as_ref();
        let now = OffsetDateTime::now_utc().unix_timestamp();
        let health = schedule.map(|_| backup::health(&all, now));
        match output.format() {
            Format::Human => {
                output.result(&ui::backup_schedule(schedule, &all, health.as_ref(), now, output.paint()))?;
            }
            Format::Json => output.document(&ui::json::backup_schedule(schedule, &all, health.as_ref()))?,
        }
        let ended = silent(&seen, output);
        Ok(if health.is_none_or(|(well, _)| well) { ended } else { ExitStatus::Failed })
    }

    async fn change(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let home = std::env::home_dir();
        let mut draft = self.machines.inventory.draft()?;
        let before = draft.spec(home.as_deref())?;
        draft.schedule(self.wanted(&before)?.as_ref())?;
        let spec = draft.spec(home.as_deref())?;
        let desired = prepare::means(&spec, &self.machines)?.desired(spec);
        schedule::run(&self.changing.session(&self.machines, output), desired, draft).await
    }

    fn wanted(&self, before: &ClusterSpec) -> Result<Option<wanted::Schedule>, Error> {
        if self.off {
            return Ok(None);
        }
        let was = before.backup.schedule.as_ref();
        let Some(calendar) = self.when.clone().or(was.map(|was| was.calendar.clone())) else {
            return Err(Error::new("schedule backups")
                .cause("there is no schedule yet")
                .hint("set one: kbootstrap backup schedule daily")
                .exit(ExitStatus::Usage));
        };
        let keep = self.keep.or(was.map(|was| was.keep)).unwrap_or(wanted::Schedule::KEEP);
        Ok(Some(wanted::Schedule { calendar, keep }))
    }
}
