//! Conditions that are checked before any change. If one doesn't hold, the plan refuses to run, with a reason and a hint.
//! Conditions that only matter for joining a cluster aren't checked again later.

mod apparmor;
mod apt;
mod clock;
mod identity;
mod machine;
mod network;
mod other_kubernetes;

use super::Context;
use crate::model::{
    run::{plan::Verdict, step::Assert},
    state::observe::Read,
};

/// What must be read for a condition. For most, the facts are enough.
pub fn reads(assert: Assert) -> Vec<Read> {
    match assert {
        Assert::Kernel => machine::kernel_reads(),
        Assert::Networks => network::reads(),
        Assert::Apt => apt::reads(),
        Assert::Apparmor => apparmor::reads(),
        _ => Vec::new(),
    }
}

pub fn judge(assert: Assert, context: &Context<'_>) -> Verdict {
    match assert {
        Assert::Os => machine::os(context),
        Assert::Systemd => machine::systemd(context),
        Assert::Cgroups => machine::cgroups(context),
        Assert::Kernel => machine::kernel(context),
        Assert::Hostname => super::hostname::check(context),
        Assert::Identity => identity::unique(context),
        Assert::Clock => clock::offset(context),
        Assert::Memory => machine::memory(context),
        Assert::Cpus => machine::cpus(context),
        Assert::Disk => machine::disk(context),
        Assert::Ports => network::ports(context),
        Assert::OtherKubernetes => other_kubernetes::judge(context),
        Assert::NodeIp => network::node_ip(context),
        Assert::Networks => network::networks(context),
        Assert::Dns => network::dns(context),
        Assert::Mtu => network::mtu(context),
        Assert::Apt => apt::judge(context),
        Assert::Apparmor => apparmor::judge(context),
    }
}

/// How to continue despite one of these conditions.
fn skip_hint(check: &str) -> String {
    format!("to continue anyway, pass `--skip-check {check}`")
}

#[cfg(test)]
mod tests;
