//! One command, which makes one run or several in a row.

use std::{path::Path, rc::Rc, time::Duration};

use rustix::system::uname;
use time::{OffsetDateTime, format_description::well_known::Rfc3339, macros::format_description};

use super::{Change, Desired, Failure, Operator, Workflow, change::Ended};
use crate::{error::ExitStatus, exec::Holder};

/// A repair of etcd, the joins of its missing members, and the restarts that had to wait for them.
const MOST_RUNS: usize = 3;

/// What all runs of a command share.
#[derive(Clone)]
pub struct Session<'a> {
    /// The inventory's file.
    pub inventory: &'a Path,
    /// The command line that continues an interrupted run.
    pub command: String,
    /// The command line that shows the plan.
    pub plan_command: String,
    pub mode: Mode,
    pub approval: Approval,
    /// The digest that the plan must have, if any.
    pub expect: Option<&'a str>,
    /// How long to wait for another run, if at all.
    pub wait: Option<Duration>,
    pub operator: Rc<dyn Operator + 'a>,
}

/// What happens to a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    Show,
    Run,
}

/// Whether the operator has agreed in advance to new machines and disruptions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Approval {
    Ask,
    Given,
}

impl Session<'_> {
    /// Makes one run, with its own locks and its own journal: observe, plan, lock, observe again, confirm, run, and observe
    /// once more. If its plan [isn't whole](crate::model::run::plan::Extent), another one follows.
    ///
    /// # Errors
    /// What prevents the change, or what failed.
    pub async fn run(&self, desired: &Desired, workflow: &mut impl Workflow) -> Result<ExitStatus, Failure> {
        let mut runs = 0;
        loop {
            runs += 1;
            match Change::new(self, desired, self.holder()).run(workflow, runs == MOST_RUNS).await? {
                Ended::With(status) => return Ok(status),
                // A digest stands for one plan.
                Ended::Continues if self.expect.is_some() => {
                    self.say(&format!("The rest can be planned only now: review `{}`.", self.plan_command));
                    return Ok(ExitStatus::Partial);
                }
                Ended::Continues => {}
            }
        }
    }

    /// Whether a run that builds on this result may follow. It can't after a plan that was only shown.
    pub fn continues_after(&self, ended: ExitStatus) -> bool {
        self.mode == Mode::Run && ended == ExitStatus::Done
    }

    /// The same session without further questions.
    #[must_use]
    pub fn approved(&self) -> Self {
        Self { approval: Approval::Given, ..self.clone() }
    }

    /// The same session for a run whose plan is that of `up`.
    #[must_use]
    pub fn planned_like_up(&self) -> Self {
        Self { plan_command: "kbootstrap plan".to_owned(), ..self.clone() }
    }

    /// Shows a message that isn't part of the result.
    pub fn say(&self, line: &str) {
        self.operator.say(line);
    }

    /// A new run, as it appears in locks and journals.
    fn holder(&self) -> Holder {
        let now = OffsetDateTime::now_utc();
        let stamp = now
            .format(format_description!("[year][month][day]-[hour][minute][second]"))
            .expect("the current time can be formatted");
        let user = std::env::var("USER").or_else(|_| std::env::var("LOGNAME")).unwrap_or_else(|_| "unknown".into());
        let system = uname();
        Holder {
            run: format!("{stamp}-{:04x}", rand::random::<u16>()),
            operator: format!("{user}@{}", system.nodename().to_string_lossy()),
            command: self.command.clone(),
            since: now.format(&Rfc3339).expect("the current time can be formatted"),
        }
    }
}
