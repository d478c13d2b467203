//! Maintenance of etcd's data on a control plane, through its own member on loopback.

use super::guard;
use crate::{
    model::{
        run::op::{Excuse, Op},
        spec::etcd::EtcdLayout,
    },
    render::etcd::credentials,
    shell,
    step::{Context, op},
};

/// Enough for files of several GiB on slow disks.
const DEFRAGMENT_S: u32 = 900;
const QUICK_S: u32 = 60;

/// Returns the unused part of the member's data file to the disk. The member doesn't answer in the meantime. A full etcd has no
/// writes to lose, and a dead member can't be replaced until it has room.
pub fn defragment(is_full: bool) -> Op {
    let call = format!(
        "kb_etcd {}/v3/maintenance/defragment --max-time {} -d '{{}}' > /dev/null",
        EtcdLayout::local_url(),
        DEFRAGMENT_S - 30
    );
    let script = EtcdLayout::credentials() + "\n" + &call;
    let op = op::node("etcd.defragment", "defragment etcd's data file", script, DEFRAGMENT_S);
    if is_full { op.excused(Excuse::Repair) } else { guard::guarded(op) }
}

/// Deletes all old revisions. The API server itself deletes those older than five minutes every five minutes, but it
/// can't during a NOSPACE alarm.
pub fn compact(etcd: EtcdLayout) -> Op {
    let script = credentials(etcd)
        + &shell::file(include_str!("maintenance/compact.sh"), &[("kb_member", &EtcdLayout::local_url())]);
    op::node("etcd.compact", "delete old revisions", script, QUICK_S)
}

/// Clears the NOSPACE alarm, so that etcd accepts writes again. Fails if the data doesn't fit into the quota.
pub fn disarm() -> Op {
    op::node("etcd.disarm", "clear the alarm", disarming(true), QUICK_S)
}

/// After a restart with new settings, if etcd is full. It takes effect after the last member has got a higher quota.
pub(crate) fn make_room(context: &Context<'_>) -> Option<Op> {
    let is_full = context.seen.facts.kubernetes.etcd.as_ref().is_some_and(|etcd| etcd.is_full());
    is_full.then(|| op::node("etcd.disarm", "clear the alarm if all members have room", disarming(false), QUICK_S))
}

fn disarming(must_fit: bool) -> String {
    guard::functions() + &shell::file(include_str!("maintenance/disarm.sh"), &[("kb_must_fit", &must_fit)])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{model::run::op::Work, shell::wrap};

    #[test]
    fn scripts_are_valid_shell() {
        let stacked = EtcdLayout::Stacked;
        for op in [defragment(false), compact(stacked), disarm()] {
            let Work::Node { script, .. } = &op.work else { panic!("a node's") };
            let checked = std::process::Command::new("/bin/sh").args(["-n", "-c", &wrap(script)]).status();
            assert!(checked.unwrap().success(), "{script}");
        }
    }
}
