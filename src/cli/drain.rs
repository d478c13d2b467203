//! Options of all commands that drain nodes.

use clap::{Args, ValueEnum};

use crate::model::{
    drain::{DrainPolicy, OnBlocked},
    timeout::Timeout,
};

/// How to drain a node.
#[derive(Debug, Clone, Args)]
pub struct DrainOptions {
    /// How long draining one node may take
    #[arg(long, value_name = "TIME", default_value = "5m", help_heading = "Drain options")]
    drain_timeout: Timeout,

    /// What to do if a PodDisruptionBudget still blocks an eviction after that time
    #[arg(long, value_name = "WHAT", value_enum, default_value_t = Blocked::Abort)]
    #[arg(help_heading = "Drain options")]
    on_blocked: Blocked,

    /// Also evict pods that lose local data, and pods without a controller, which nothing re-creates; also remove a node that
    /// has local volumes
    #[arg(long, help_heading = "Drain options")]
    delete_local_data: bool,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Blocked {
    /// Stop, and uncordon the node
    Abort,
    /// Delete the pod anyway
    Force,
}

impl DrainOptions {
    pub fn policy(&self) -> DrainPolicy {
        DrainPolicy {
            timeout_s: u32::try_from(self.drain_timeout.duration().as_secs()).unwrap_or(u32::MAX).max(1),
            on_blocked: match self.on_blocked {
                Blocked::Abort => OnBlocked::Abort,
                Blocked::Force => OnBlocked::Force,
            },
            delete_local_data: self.delete_local_data,
        }
    }
}
