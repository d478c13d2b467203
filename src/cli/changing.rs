//! Options of all commands that change machines.

use std::rc::Rc;

use clap::Args;

use super::{Machines, Output, hints, terminal::Terminal};
use crate::{
    engine::{Approval, Mode, Session},
    model::value::{hex::Hex, timeout::Timeout},
    shell,
};

/// How to run a change.
#[derive(Debug, Clone, Args)]
pub struct Changing {
    /// Show the plan without running it
    #[arg(long, alias = "dry-run", help_heading = "Run options")]
    pub plan: bool,

    /// Skip confirmation prompts
    #[arg(long, short, alias = "auto-approve", help_heading = "Run options")]
    pub yes: bool,

    /// Wait for other runs on the same machines instead of failing: up to 24 hours, or a limit such as --wait=10m
    #[arg(long, value_name = "DURATION", num_args = 0..=1, require_equals = true, default_missing_value = "24h")]
    #[arg(help_heading = "Run options")]
    pub wait: Option<Timeout>,
}

impl Changing {
    /// The session of the command that this process runs.
    pub fn session<'a>(&self, machines: &'a Machines, output: &'a Output) -> Session<'a> {
        let words = std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned());
        let inventory = shell::quote(&machines.inventory.display().to_string());
        let command = hints::with_inventory(&format!("kbootstrap {}", shell::words(words)), &inventory);
        Session {
            inventory: &machines.inventory,
            plan_command: format!("{command} --plan"),
            command,
            mode: if self.plan { Mode::Show } else { Mode::Run },
            approval: if self.yes { Approval::Given } else { Approval::Ask },
            expect: None,
            wait: self.wait.map(Timeout::duration),
            operator: Rc::new(Terminal { output, inventory: &machines.inventory }),
        }
    }
}

/// Parses the value of `--expect`. A part of a digest would otherwise look like a changed plan.
pub fn digest(text: &str) -> Result<String, &'static str> {
    text.parse::<Hex<32>>().map(|digest| digest.to_string()).map_err(|_| "pass all 64 digits from the plan's last line")
}
