//! Maintenance of etcd's data on a control plane, through its own member on loopback.

use crate::{
    model::{etcd::EtcdLayout, op::Op},
    render::etcd::credentials,
    shell,
    step::op,
};

/// Enough for files of several GiB on slow disks.
const DEFRAGMENT_S: u32 = 900;
const QUICK_S: u32 = 60;

/// Returns the unused part of the member's data file to the disk. The member doesn't answer in the meantime.
pub fn defragment(etcd: EtcdLayout) -> Op {
    let call = format!(
        "kb_etcd {}/v3/maintenance/defragment --max-time {} -d '{{}}' > /dev/null",
        EtcdLayout::local_url(),
        DEFRAGMENT_S - 30
    );
    op::node("etcd.defragment", "defragment etcd's data file", credentials(etcd) + &call, DEFRAGMENT_S).stops_member()
}

/// Deletes all old revisions. The API server itself deletes those older than five minutes every five minutes, but it
/// can't during a NOSPACE alarm.
pub fn compact(etcd: EtcdLayout) -> Op {
    let script =
        credentials(etcd) + &shell::file(include_str!("etcd/compact.sh"), &[("kb_member", &EtcdLayout::local_url())]);
    op::node("etcd.compact", "delete old revisions", script, QUICK_S)
}

/// Clears the NOSPACE alarm, so that etcd accepts writes again.
pub fn disarm(etcd: EtcdLayout) -> Op {
    let call = format!(
        r#"kb_etcd {}/v3/maintenance/alarm --max-time 50 -d '{{"action":"DEACTIVATE","alarm":"NOSPACE"}}' > /dev/null"#,
        EtcdLayout::local_url()
    );
    op::node("etcd.disarm", "clear the alarm", credentials(etcd) + &call, QUICK_S)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{model::op::Work, shell::wrap};

    #[test]
    fn scripts_are_valid_shell() {
        let stacked = EtcdLayout::Stacked;
        for op in [defragment(stacked), compact(stacked), disarm(stacked)] {
            let Work::Node { script, .. } = &op.work else { panic!("a node's") };
            let checked = std::process::Command::new("/bin/sh").args(["-n", "-c", &wrap(script)]).status();
            assert!(checked.unwrap().success(), "{script}");
        }
    }
}
