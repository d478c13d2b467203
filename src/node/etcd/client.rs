//! What kubeadm needs from an etcd that it doesn't manage: a healthy member, and the API server's client certificate
//! for etcd. kubeadm creates that certificate like a control plane's other ones, although the CA's key isn't where
//! kubeadm looks for it.

use super::service;
use crate::{model::spec::etcd::EtcdLayout, shell, step::Context};

/// Shell code that creates the certificate and replaces an existing one.
pub fn sign(context: &Context<'_>) -> String {
    shell::file(
        include_str!("client/sign.sh"),
        &[("kb_ca_key", &EtcdLayout::Service.ca_key()), ("kb_version", &context.spec.kubernetes().tag())],
    )
}

/// Shell code that runs before `kubeadm init` or `kubeadm join` on a control plane. It creates the API server's client
/// certificate for etcd, and waits until the node's own member is healthy.
pub fn before_kubeadm(context: &Context<'_>) -> String {
    let prepare = shell::file(include_str!("client/prepare.sh"), &[]);
    [shell::function("kb_sign", &sign(context)), service::healthy(), prepare, String::new()].join("\n")
}
