//! Removes a machine from a cluster: finds what the cluster left on it, and deletes that. What others put there
//! (firewall rules, containers, files) stays, and so do the packages, unless their removal is requested.
//!
//! `kubeadm reset` isn't used: it needs an API that answers, removes the etcd member only if that works, and deletes
//! its data anyway.

mod clean;
mod rules;

use self::clean::FOLDERS;
use super::kubeadm::{refuse_over_state, set_aside_script};
pub use crate::step::write::ASIDE;
use crate::{
    model::{
        run::{op::Op, plan::Notice},
        spec::{cluster::ClusterSpec, etcd::EtcdLayout},
        state::observe::Seen,
        value::hex::Hex,
    },
    render, shell,
    step::{apt, op},
};

/// The id of the read ([`Read::Command`](crate::model::state::observe::Read)) that finds leftovers: the id of a step with
/// [`finding`] as its check.
pub const FOUND: &str = "leave.found";

/// Includes removing all pods and their sandboxes.
const RESET_S: u32 = 420;
/// An API server that stops gracefully takes its shutdown delay of 10 s, and then waits up to a minute for watches to
/// end. Clients never end those by themselves (measured: all of 60 s), so it's killed after 20 s.
const STOP_S: u32 = 120;

/// Read-only shell code that prints a line for everything that a cluster left on the machine, apart from its state.
pub fn finding(spec: &ClusterSpec, purge: bool) -> String {
    clean::finding(spec, purge)
}

/// What a cluster left on the machine, apart from its state, one line each.
///
/// # Errors
/// If the check wasn't run or failed.
pub fn found(seen: &Seen) -> Result<Vec<String>, String> {
    match seen.commands.get(FOUND) {
        Some(answer) if answer.code == 0 => {
            Ok(String::from_utf8_lossy(&answer.stdout).lines().map(String::from).collect())
        }
        Some(answer) => Err(format!("the check for leftovers failed with exit status {}", answer.code)),
        None => Err("the check for leftovers wasn't run".to_owned()),
    }
}

/// What `--purge` doesn't delete.
pub fn left_by_purge() -> Notice {
    let text = format!(
        "--purge leaves the data of local and hostPath volumes (by default in /var/lib/local-storage), the container runtime \
         with its images, the system's journal, encrypted backups in {}, and other file systems that are mounted below \
         the cluster's folders",
        render::schedule::FOLDER
    );
    Notice { node: None, text, hint: Some("before you hand a machine to someone else, wipe its disks".to_owned()) }
}

/// Stops a control plane's API server gracefully: it removes itself from the Service's endpoints and finishes its
/// requests. kubelet stops first, because it would restart the API server.
pub fn stop_api_server(identity: Hex<16>) -> Op {
    let script = format!("{}\n{}", check_cluster(identity), include_str!("leave/stop_api_server.sh"));
    op::node("control-plane.stop", "stop kubelet and API server", script, STOP_S)
}

/// Stops every pod and removes what kubeadm, kubelet and etcd wrote. `keep` moves it aside instead of deleting it.
pub fn reset(identity: Hex<16>, etcd: EtcdLayout, keep: bool) -> Op {
    let mut script = set_aside_script(&check_cluster(identity), Some(etcd), false);
    if !keep {
        // The cluster still has all of it, and a machine that left the cluster mustn't keep the keys of its CAs.
        script = [&script, FOLDERS, "kb_parts \"$kb_aside\" rm -rf"].join("\n");
    }
    op::node("node.reset", "stop kubelet and remove pods and cluster state", script, RESET_S)
}

/// Removes everything else of the cluster. The identity goes last, so that the machine shows until then where it
/// belongs.
pub fn clean(spec: &ClusterSpec, identity: Option<Hex<16>>, purge: bool) -> Op {
    let check = match identity {
        Some(identity) => check_cluster(identity),
        // For a machine without a cluster: only prepared, or already partly cleaned.
        None => refuse_over_state(Some(spec.etcd), &["/etc/kubernetes/kubelet.conf", "/etc/kubernetes/admin.conf"]),
    };
    let script = format!("{check}\n{}", clean::script(spec, purge));
    let what = "remove the cluster's network, firewall rules, host names and files";
    op::node("node.clean", what, script, RESET_S + apt::LOCK_S)
}

/// Destructive ops check again, on the machine, that it belongs to this cluster.
fn check_cluster(identity: Hex<16>) -> String {
    shell::file(
        include_str!("leave/check_cluster.sh"),
        &[("kb_cluster", &identity), ("kb_identity_file", &render::identity::PATH)],
    )
}

#[cfg(test)]
mod tests;
