//! An etcd member that runs as a service, on a control plane or on the witness. kubeadm and kubelet don't manage it, so
//! its certificates and restarts have their own steps. If etcd is a static pod, none of this applies.

use std::collections::BTreeMap;

use super::{
    change, item,
    node::lacks,
    world::{Node, Pair},
};
use crate::{
    model::{
        run::{
            op::Op,
            plan::{Item, Verdict},
        },
        spec::etcd::EtcdLayout,
    },
    node::etcd::certificate,
    pki::Ca,
    step::Context,
};

pub const STEP: &str = "rotate.etcd";
/// etcd's name in the `since` part of a node's answer, however it runs.
pub const PROGRAM: &str = "etcd";

/// The CAs that the member trusts.
pub const CA: &str = EtcdLayout::Service.ca_certificate();
/// The certificate that it uses, for clients and for other members.
pub const LEAF: &str = EtcdLayout::Service.client_certificate().0;

/// Whether it started before its trusted CAs were last written. It picks up a new certificate of its own without a
/// restart.
pub fn runs_before(node: &Node<'_>) -> bool {
    let written = node.sight.files.get(CA).map_or(0, |file| file.written);
    node.has_service && node.sight.since.get(PROGRAM).is_none_or(|since| *since < written)
}

/// Whether its certificate isn't signed by the new CA.
pub fn lacks_leaf(node: &Node<'_>, pairs: &BTreeMap<Ca, Pair>) -> bool {
    let own = node.sight.certificates(LEAF).first();
    node.has_service && !own.is_some_and(|own| pairs[&Ca::Etcd].new.signed(own))
}

/// Whether it doesn't trust the new CA.
pub fn distrusts(node: &Node<'_>, pairs: &BTreeMap<Ca, Pair>) -> bool {
    node.has_service && lacks(node.sight.certificates(CA), &pairs[&Ca::Etcd].new)
}

/// Restarts the member if its trusted CAs change now (`writes`) or have changed since it started. `None` if there is no
/// such member.
pub fn rereads(node: &Node<'_>, context: &Context<'_>, writes: bool) -> Option<Item> {
    let due = writes || runs_before(node);
    node.has_service
        .then(|| step(node, "its etcd member has loaded the new files", due, || vec![certificate::reread(context)]))
}

/// Gives the member a certificate from the new CA, and makes sure that it uses it.
pub fn reissued(node: &Node<'_>, context: &Context<'_>, pairs: &BTreeMap<Ca, Pair>) -> Option<Item> {
    let lacking = lacks_leaf(node, pairs);
    let due = lacking || !node.shows(EtcdLayout::CLIENT_PORT, LEAF) || runs_before(node);
    let ops = || lacking.then(certificate::reissue).into_iter().chain([certificate::reread(context)]).collect();
    node.has_service.then(|| step(node, "its etcd member's certificate is from the new CA", due, ops))
}

fn step(node: &Node<'_>, title: &str, due: bool, ops: impl FnOnce() -> Vec<Op>) -> Item {
    let verdict = match due {
        false => Verdict::Satisfied,
        true => change(
            vec![format!("~ {}", EtcdLayout::UNIT)],
            ops(),
            Some(&format!("the etcd member on {} restarts", node.spec.name)),
        ),
    };
    item(STEP, title, verdict)
}
