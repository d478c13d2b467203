//! Makes a new etcd from the data of one member, after the majority is gone for good.

use super::{alone, guard, member, service};
use crate::{
    model::{
        run::op::{Excuse, Op},
        spec::{etcd::EtcdLayout, node::NodeSpec},
    },
    render::static_pods::Component,
    shell,
    step::{Context, op},
};

/// Where the copy of the data is while etcd reads it.
const WORK: &str = "/var/lib/kbootstrap/recover";
/// Includes several copies of several GiB.
const RECOVER_S: u32 = 1800;

/// Restarts this node's member as the only one. It gets a new cluster id, so that no old member can connect.
pub fn recover(context: &Context<'_>) -> Op {
    let url =
        |node: &NodeSpec| format!("https://{}", std::net::SocketAddr::new(node.node_ip(), EtcdLayout::CLIENT_PORT));
    let others: Vec<String> = context.spec.members().filter(|node| node.name != context.node.name).map(url).collect();
    let recover = shell::file(
        include_str!("recovery/recover.sh"),
        &[
            ("kb_other_urls", &others.join(" ")),
            ("kb_layout", &context.spec.etcd),
            ("kb_manifest", &Component::Etcd.manifest()),
            ("kb_work", &WORK),
        ],
    );
    let script = [
        guard::functions(),
        service::variables(),
        alone::functions(context),
        shell::function("kb_from_snapshot", &alone::from_snapshot(context, WORK)),
        recover,
    ];
    op::node("etcd.recover", "start etcd with this member's data, without the others", script.concat(), RECOVER_S)
        .excused(Excuse::Repair)
}

/// Joins a control plane's member to the context's leader, which is the recovered witness. API servers use only the member on
/// their own machine.
pub fn join(context: &Context<'_>) -> Op {
    member::join_op(context).excused(Excuse::Repair)
}
