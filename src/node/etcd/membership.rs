//! What a node needs from the cluster's etcd when it joins or leaves: the list of members, and their health.

use crate::{
    model::{run::op::Op, spec::etcd::EtcdLayout, state::believed},
    render::{etcd, kubeadm},
    shell,
    step::{Context, op},
};

const SETTLE_S: u32 = 150;

/// This node's status in etcd.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Member {
    Unknown,
    None,
    /// A learner, or a member that was added but never started.
    Learns,
    Votes,
}

/// This node's etcd member, as the control planes' etcd reports it.
pub fn member(context: &Context<'_>) -> Member {
    let own = etcd::peer_url(context.node);
    let answers = believed::etcd(context.spec, context.live(), context.facts);
    match answers.iter().find_map(|etcd| etcd.member_of(&context.node.name, &own)) {
        _ if answers.is_empty() => Member::Unknown,
        None => Member::None,
        Some(member) if member.learner || member.name.is_empty() => Member::Learns,
        Some(_) => Member::Votes,
    }
}

/// Waits until every etcd member votes and is healthy.
pub fn settle_op(context: &Context<'_>) -> Op {
    let script = functions(context) + "kb_healthcheck; kb_settle || exit 1";
    op::node("etcd.settle", "wait until every etcd member votes and is healthy", script, SETTLE_S)
}

/// Shell functions that call etcd on the leading control plane over the network: `kb_members`, `kb_settle` and others.
///
/// `kb_own` keeps the lines of this node's members, by name or by address, like
/// [`Etcd::member_of`](crate::model::state::facts::Etcd::member_of).
pub fn functions(context: &Context<'_>) -> String {
    let (spec, node) = (context.spec, context.node);
    let leader = spec.node(context.leader).unwrap_or(node).node_ip();
    let text = shell::file(
        include_str!("membership/functions.sh"),
        &[
            ("kb_url", &format!("https://{}", std::net::SocketAddr::new(leader, EtcdLayout::CLIENT_PORT))),
            ("kb_etcd_layout", &spec.etcd),
            ("kb_keys_config", &kubeadm::client_keys(spec, node)),
            ("kb_own_name", &node.name),
            ("kb_own_url", &etcd::peer_url(node)),
        ],
    );
    etcd::credentials(spec.etcd) + &text + "\n"
}
