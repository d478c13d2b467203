//! Certificates in an upgrade: whether they stay valid until it's over, and the one that kubeadm doesn't renew.

use crate::model::{run::op::Op, spec::etcd::EtcdLayout};
use crate::node::etcd;
use crate::shell;
use crate::step::{Context, op};

const LOOK_S: u32 = 60;
/// kubeadm never renews CAs. A day is more than any rolling upgrade takes.
const LEAST_S: u32 = 24 * 3600;

/// Checks all certificates that kubeadm created on a control plane. kubeadm renews those of servers and clients during
/// the upgrade. Until then, and while other nodes are upgraded, the current ones must stay valid.
pub fn outlive() -> Op {
    let script = shell::file(
        include_str!("certificates.sh"),
        &[("kb_least", &LEAST_S), ("kb_member_folder", &EtcdLayout::SERVICE_FOLDER)],
    );
    op::node("probe.certificates", "check how long the certificates are valid".to_owned(), script, LOOK_S)
}

/// Renews the API server's client certificate for etcd. kubeadm leaves it out if etcd runs as a service.
pub fn renew_etcd_client(context: &Context<'_>) -> Op {
    let what = "renew the API server's client certificate for etcd";
    op::node("etcd.renew-client", what, etcd::client::sign(context), op::QUICK_S)
}
