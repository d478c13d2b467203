//! The kubelet's files that several steps read or write: its configuration, its credentials, and the stamp of a due restart.

use crate::{shell, step::write};

pub const CONFIG: &str = "/var/lib/kubelet/config.yaml";
/// Exists from the first change of a file until kubelet has restarted with it, so that `up` restarts it after an
/// interruption.
pub const DUE: &str = "/var/lib/kbootstrap/stamps/kubelet-restart-due";
/// kubelet's own client certificate.
pub const KUBELET: &str = "/var/lib/kubelet/pki/kubelet-client-current.pem";

/// Shell code to run before a change of kubelet's files.
pub fn restart_is_due() -> String {
    format!("mkdir -p {}; : > {DUE}", write::STAMPS)
}

/// Installs the credentials that the kubelet would otherwise request from the cluster. It renews them like its own.
///
/// A request may take long: kube-controller-manager 1.30 sleeps ten seconds before it first checks nodes (`wait.Poll`
/// in pkg/controller/nodeipam/ipam). It starts its controllers one at a time and in random order, so the ones that
/// approve and sign usually wait for that. Until then, API servers refuse everything that the kubelet asks for, and it
/// tries again after longer and longer pauses. In a new cluster, a worker was Ready 28 s after its kubelet had started.
pub fn kubelet_credentials() -> String {
    shell::file(include_str!("kubelet_files/credentials.sh"), &[("kb_current", &KUBELET)])
}
