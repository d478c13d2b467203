//! `kubeadm upgrade`: static pods, certificates, and the configuration in the cluster that kubelets read.

use super::{BEGUN, Context, stamp_path, target};
use crate::model::op::Op;
use crate::node::{etcd_guard, policies};
use crate::render;
use crate::shell;
use crate::step::op;

/// kubeadm waits five minutes for each of four static pods. An idle control plane takes one minute for all.
const UPGRADE_S: u32 = 1500;

/// Which kubeadm command to run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verb {
    /// On the first control plane. It also changes the version of the whole cluster.
    Apply,
    /// On every other node.
    Node,
}

/// What happens to the node's etcd.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Etcd {
    /// kubeadm manages no etcd here.
    Elsewhere,
    /// It gets another version.
    Changes,
    Stays,
}

/// Runs kubeadm between two stamps, which record that it started and that it finished.
///
/// If etcd keeps its version, it isn't restarted here. kubeadm would do that only for its new certificates, and etcd
/// reads those again for every connection. A kubelet of another minor version re-creates etcd later anyway, with all
/// static pods.
///
/// kubeadm's own test Job is skipped: it must be scheduled, started and finished within 15 s, which a busy machine
/// doesn't always manage, and the rolling upgrade's own checks cover it. The rest of kubeadm's preflight checks stays.
pub fn upgrade(verb: Verb, etcd: Etcd, context: &Context<'_>) -> Op {
    let tag = target(context).tag();
    let (what, word) = match verb {
        Verb::Apply => (format!("kubeadm upgrade apply {tag}"), "apply"),
        Verb::Node => ("kubeadm upgrade node".to_owned(), "node"),
    };
    let same_etcd = match etcd {
        Etcd::Elsewhere | Etcd::Changes => "",
        Etcd::Stays => "yes",
    };
    let mut ignored = vec!["CreateJob"];
    ignored.extend(render::kubeadm::ignored_checks(context.spec));
    if context.spec.coredns.has_corefile() {
        // Its list of known options lags behind CoreDNS, and it takes some IPv6 addresses of hosts for options.
        ignored.push("CoreDNSUnsupportedPlugins");
    }
    let takes_patch = context.node.is_control_plane() && target(context).minor() >= 31;
    let patch = render::coredns::patch(context.spec).filter(|_| takes_patch);
    let policies = if context.node.is_control_plane() { policies::write(context.spec) } else { String::new() };
    let socket = context.spec.runtime_of(context.node).cri_socket().to_string();
    let upgrade = shell::file(
        include_str!("kubeadm.sh"),
        &[
            ("kb_verb", &word),
            ("kb_socket", &socket),
            ("kb_minor", &target(context).minor()),
            ("kb_node", &context.node.name),
            ("kb_coredns_patch", &patch.map(|patch| patch.to_string()).unwrap_or_default()),
            ("kb_tag", &tag),
            ("kb_same_etcd", &same_etcd),
            ("kb_local_mode", &target(context).has_kubelet_local_mode()),
            ("kb_ignored", &ignored.join(",")),
            ("kb_stamp", &stamp_path()),
            ("kb_begun", &BEGUN),
            ("kb_pause_image", &context.spec.release.pause_image(&context.spec.image_repository)),
        ],
    );
    let op = op::node("kubeadm.upgrade", what, policies + &upgrade, UPGRADE_S).needs_turn();
    if etcd == Etcd::Changes { etcd_guard::guarded(op) } else { op }
}
