//! The one guard for everything that stops an etcd member: the other voters must be a healthy majority.
//!
//! Plans postpone what the observation already rules out. Scripts check again on the machine, right before the stop.

use crate::{
    model::{
        run::op::{Op, Work},
        spec::etcd::{EtcdLayout, quorum},
        state::{
            believed,
            facts::{Etcd, EtcdMember},
        },
    },
    shell,
    step::Context,
};

/// How long the guard may take.
pub const GUARD_S: u32 = 90;

/// A shell condition: this machine's member has a quorum. It needs no certificate. A full etcd counts, or its quota couldn't be
/// raised.
pub const HAS_QUORUM: &str =
    r#"curl -s --max-time 3 --noproxy '*' 'http://localhost:2381/health?exclude=NOSPACE' | grep -q '"health":"true"'"#;

/// The shell functions of the guard, for either layout.
pub fn functions() -> String {
    let guard = shell::file(
        include_str!("guard/guard.sh"),
        &[("kb_own_member", &EtcdLayout::local_url()), ("kb_peer_port", &EtcdLayout::PEER_PORT)],
    );
    let credentials = shell::function("kb_find_credentials", &EtcdLayout::credentials());
    credentials + &shell::function("kb_member_has_quorum", HAS_QUORUM) + &guard + "\n"
}

/// Shell code that ends the script unless the member may stop.
pub fn guard() -> String {
    [&functions(), "kb_etcd_guard", ""].join("\n")
}

/// Makes an op that stops the member right away start with the guard, and declares that to the plan check.
pub fn guarded(mut op: Op) -> Op {
    if let Work::Node { script, .. } = &mut op.work {
        script.insert_str(0, &shell::with_library(&guard()));
    }
    op.timeout_s += GUARD_S;
    op.stops_member()
}

/// Why a restart of this node's member would cost etcd its quorum now, but not once the other members are there.
pub fn must_wait(context: &Context<'_>) -> Option<String> {
    let own = context.seen.facts.kubernetes.etcd.as_ref().filter(|etcd| etcd.leader.is_some())?;
    let told = believed::etcd(context.spec, context.live(), context.facts);
    let voters: Vec<&EtcdMember> = told.first()?.members.iter().filter(|member| !member.learner).collect();
    let is_healthy = |voter: &EtcdMember| {
        let facts = context.facts.iter().find(|(name, _)| name.as_str() == voter.name);
        let answer = facts.and_then(|(_, facts)| facts.kubernetes.etcd.as_ref());
        answer.is_some_and(|etcd: &Etcd| etcd.member == voter.id && etcd.leader.is_some() && !etcd.is_empty())
    };
    let others = voters.iter().filter(|voter| voter.id != own.member);
    let (healthy, down): (Vec<&EtcdMember>, Vec<&EtcdMember>) = others.copied().partition(|voter| is_healthy(voter));
    if healthy.len() >= quorum(voters.len()) {
        return None;
    }
    let names: Vec<&str> = down.iter().map(|voter| voter.name.as_str()).collect();
    match (names.is_empty(), context.spec.voters()) {
        (false, _) => Some(format!("the member on {} is down", names.join(", "))),
        (true, wanted @ 3..) => Some(format!("only {} of {wanted} members have joined", voters.len())),
        // There will never be a majority without it.
        (true, _) => None,
    }
}

#[cfg(test)]
mod tests;
