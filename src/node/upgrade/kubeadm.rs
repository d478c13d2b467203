//! `kubeadm upgrade`: static pods, certificates, and the configuration in the cluster that kubelets read.

use super::stamp::{BEGUN, stamp_path};
use crate::model::{kubernetes::version::KubeVersion, run::op::Op, value::image::ImageRef};
use crate::node::{etcd, policies};
use crate::render;
use crate::shell;
use crate::step::{Context, op};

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
    let pause_image = context.spec.release.pause_image(&context.spec.image_repository);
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
            ("kb_kube_proxy", &context.spec.network.kube_proxy),
            ("kb_ignored", &ignored.join(",")),
            ("kb_stamp", &stamp_path()),
            ("kb_begun", &BEGUN),
            ("kb_pause_edit", &pause_edit(target(context), &pause_image)),
        ],
    );
    let op = op::node("kubeadm.upgrade", what, policies + &upgrade, UPGRADE_S).needs_turn();
    if etcd == Etcd::Changes { etcd::guard::guarded(op) } else { op }
}

/// sed's command for the pause image in kubelet's flags, which kubeadm writes at init and join, and never updates. With the old
/// image there, kubelet's garbage collection would delete the one in use. Only kubeadm 1.35 removes the flag, and a worker may
/// skip that version.
fn pause_edit(version: KubeVersion, image: &ImageRef) -> String {
    match version.has_pause_flag() {
        true => format!(r#"s#\(--pod-infra-container-image=\)[^ "]*#\1{image}#"#),
        false => r#"s# *--pod-infra-container-image=[^ "]*##"#.to_owned(),
    }
}

/// The version that the node is upgraded to.
pub(super) fn target(context: &Context<'_>) -> KubeVersion {
    context.spec.kubernetes()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pause_flag_is_updated_until_kubelet_refuses_it() {
        let edited = |version: &str| {
            let edit = pause_edit(version.parse().unwrap(), &"example.com/pause:3.10".parse().unwrap());
            let flags = r#"ARGS="--node-ip=10.0.0.1 --pod-infra-container-image=registry.k8s.io/pause:3.9""#;
            let sed = ["-c", r#"printf %s "$0" | sed "$1""#, flags, &edit];
            String::from_utf8(std::process::Command::new("sh").args(sed).output().unwrap().stdout).unwrap()
        };
        assert_eq!(edited("1.34.3"), r#"ARGS="--node-ip=10.0.0.1 --pod-infra-container-image=example.com/pause:3.10""#);
        assert_eq!(edited("1.37.3"), r#"ARGS="--node-ip=10.0.0.1""#);
    }
}
