//! Reboots a machine.

use super::etcd;
use crate::{
    facts::{
        boot::{BOOT_ID, REASONS},
        runs::BATCH_PREFIX,
    },
    model::{
        run::op::{Op, Work},
        state::facts::Facts,
        value::timeout::Timeout,
    },
    shell,
    step::{Context, REMARK},
};

/// When the op reboots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum When {
    Always,
    /// If the machine shows a reason by then. No plan can know what the scripts of a package will ask for.
    IfNeeded,
}

/// It's named like a batch, so that every observation lists it.
fn unit() -> String {
    format!("{BATCH_PREFIX}reboot.service")
}

/// Whether an interrupted run has started a reboot, and the machine isn't down yet.
pub fn is_under_way(facts: &Facts) -> bool {
    facts.runs.active_batches.contains(&unit())
}

/// Reboots the machine, unless it has left the boot with this id. `timeout` is how long it may be away.
pub fn reboot(context: &Context<'_>, boot: &str, when: When, timeout: Timeout) -> Op {
    let is_member = context.spec.is_member(context.node);
    let before = if is_member { etcd::guard::guard() } else { ":".to_owned() };
    let start = shell::file(
        include_str!("reboot/start.sh"),
        &[
            ("kb_unit", &unit()),
            ("kb_boot_id", &BOOT_ID),
            ("kb_boot", &boot),
            ("kb_always", &(when == When::Always)),
            ("kb_remark", &REMARK),
            ("kb_shut_down", &shell::file(include_str!("reboot/shut_down.sh"), &[])),
        ],
    );
    let script = shell::with_library(&[REASONS, &shell::function("kb_before", &before), &start].concat());
    let what = match when {
        When::Always => "reboot, and wait until it's back",
        When::IfNeeded => "reboot if the updates need it, and wait until it's back",
    };
    let work = Work::Reboot { script, boot: boot.to_owned() };
    Op::new("machine.reboot", what, work, timeout.seconds()).needs_turn().stops_member_if(is_member)
}
