//! Restarts kubelet with another configuration or version.

use crate::{
    model::{run::op::Op, spec::etcd::EtcdLayout},
    node::{etcd, kubelet_files},
    shell,
    step::op,
};

/// systemd's own limits for stopping and starting are 90 s each.
const RESTART_S: u32 = 240;
/// Usually it takes a few seconds, but a busy machine needs longer. Traffic mustn't return before that.
const ANEW_S: u32 = 120;

/// The kind of the [`restart`] op.
pub const RESTART: &str = "kubelet.restart";

/// Restarts kubelet, and waits until it reports itself healthy. If it stops again at once, the error has its last log
/// lines.
pub fn restart() -> Op {
    op::node(RESTART, "restart kubelet", text(), RESTART_S)
}

/// The same on a control plane, for another minor version of kubelet. A static pod's UID is a hash of all fields that
/// kubelet knows (`applyDefaults` in pkg/kubelet/config/common.go), and nearly every minor version has new ones. So it
/// re-creates every static pod a few seconds after it reports itself healthy, and gives the old ones one second to end
/// (`HandlePodCleanups`). Waits until the old pods are gone, because only the new ones are worth checking. A pod that
/// stays is accepted.
pub fn restart_with_static_pods(etcd: EtcdLayout) -> Op {
    let file = shell::file(include_str!("kubelet/static_pods.sh"), &[("kb_seconds", &ANEW_S)]);
    let script = shell::function("kb_restart", &text()) + &file;
    let what = "restart kubelet, and wait until it has re-created the static pods";
    let op = op::node(RESTART, what, script, RESTART_S + ANEW_S).needs_turn();
    if etcd == EtcdLayout::Stacked { etcd::guard::guarded(op) } else { op }
}

/// Shell code that restarts kubelet and waits until it's healthy.
fn text() -> String {
    shell::file(include_str!("kubelet/restart.sh"), &[("kb_due", &kubelet_files::DUE)])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::run::op::Work,
        step::testing::{in_no_time, programs, sh_with},
    };

    #[test]
    fn restart_waits_until_old_static_pods_are_gone() {
        let folder = tempfile::tempdir().unwrap();
        let state = folder.path().to_str().unwrap();
        // containerd answers the second call, and the old pods are gone some calls after the restart.
        let crictl = format!(
            "echo >> {state}/asked\nn=$(wc -l < {state}/asked)\n[ $n -gt 1 ] || exit 1\n\
             if [ $n -lt 6 ]; then echo old1; echo old2; else echo new1; fi"
        );
        let all = [("crictl", crictl.as_str()), ("systemctl", ":"), ("curl", ":"), ("rm", ":")];
        let path = programs(folder.path(), &all);
        let Work::Node { script, .. } = restart_with_static_pods(EtcdLayout::Service).work else { panic!("a node's") };
        sh_with(&in_no_time(folder.path(), &script), &[("PATH", &path)]).unwrap();
        let asked = std::fs::read_to_string(folder.path().join("asked")).unwrap().lines().count();
        assert_eq!(asked, 6);
    }
}
