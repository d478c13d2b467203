//! Options of all commands that change machines.

use clap::Args;

use super::{Machines, Output, holder, terminal::Terminal};
use crate::{
    engine::{Change, Desired, Quorum},
    model::{hex::Hex, timeout::Timeout},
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
    /// A change of a running cluster with these options.
    pub fn change<'a>(
        &self,
        command: &'static str,
        machines: &'a Machines,
        desired: &'a Desired,
        output: &'a Output,
    ) -> Change<'a> {
        Change {
            desired,
            inventory: &machines.inventory,
            command,
            holder: holder::holder(&holder::typed(), machines),
            quorum: Quorum::Majority,
            needs_cluster: true,
            plan_only: self.plan,
            expect: None,
            named: None,
            wait: self.wait.map(Timeout::duration),
            changes_keys: &[],
            operator: Box::new(Terminal { output, inventory: &machines.inventory, yes: self.yes }),
        }
    }
}

/// Parses the value of `--expect`. A part of a digest would otherwise look like a changed plan.
pub fn digest(text: &str) -> Result<String, &'static str> {
    text.parse::<Hex<32>>().map(|digest| digest.to_string()).map_err(|_| "pass all 64 digits from the plan's last line")
}
