//! Options of all commands that drain nodes.

use clap::{Args, ValueEnum};

use crate::model::{
    kubernetes::drain::{DrainPolicy, OnBlocked},
    spec::cluster::ClusterSpec,
    state::rolling::{MaxUnavailable, RollTerms},
    value::timeout::Timeout,
};

/// How to change a cluster node by node.
#[derive(Debug, Clone, Args)]
pub struct RollOptions {
    /// How many workers to change at the same time: a number, or a share such as 25%. One worker of each zone stays in service
    /// if the zone has several
    #[arg(long, value_name = "WORKERS", default_value = "1")]
    max_unavailable: MaxUnavailable,

    /// How many workers may fail without stopping the run
    #[arg(long, value_name = "WORKERS", default_value_t = 0)]
    max_failed: usize,

    #[command(flatten)]
    drain: DrainOptions,
}

impl RollOptions {
    pub fn terms(&self, spec: &ClusterSpec) -> RollTerms {
        RollTerms {
            drain: self.drain.policy(spec.drain),
            max_unavailable: self.max_unavailable,
            max_failed: self.max_failed,
        }
    }
}

/// How to drain a node.
#[derive(Debug, Clone, Args)]
pub struct DrainOptions {
    /// How long draining one node may take; default: the inventory's, or 5m
    #[arg(long, value_name = "TIME", help_heading = "Drain options")]
    drain_timeout: Option<Timeout>,

    /// What to do with pods that haven't left after that time; default: the inventory's, or abort
    #[arg(long, value_name = "WHAT", value_enum, help_heading = "Drain options")]
    on_blocked: Option<Blocked>,

    /// Also evict pods that lose an emptyDir
    #[arg(long, help_heading = "Drain options")]
    delete_emptydir_data: bool,

    /// Also evict pods without a controller, which nothing re-creates
    #[arg(long, help_heading = "Drain options")]
    delete_unmanaged_pods: bool,

    /// Both of these; also evict pods that lose a local volume, and remove a node that has local volumes
    #[arg(long, help_heading = "Drain options")]
    delete_local_data: bool,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Blocked {
    /// Stop, and uncordon the node
    Abort,
    /// Delete them anyway
    Force,
}

impl DrainOptions {
    /// The inventory's policy with these options.
    pub fn policy(&self, usual: DrainPolicy) -> DrainPolicy {
        DrainPolicy {
            timeout: self.drain_timeout.unwrap_or(usual.timeout),
            on_blocked: match self.on_blocked {
                None => usual.on_blocked,
                Some(Blocked::Abort) => OnBlocked::Abort,
                Some(Blocked::Force) => OnBlocked::Force,
            },
            delete_emptydir_data: self.delete_emptydir_data || usual.delete_emptydir_data,
            delete_unmanaged_pods: self.delete_unmanaged_pods || usual.delete_unmanaged_pods,
            delete_local_data: self.delete_local_data,
        }
    }
}
