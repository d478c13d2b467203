//! Whether a node may be removed: it's the expected machine, the rest keeps its quorum, and an unreachable node doesn't
//! count as gone.

use super::View;
use crate::{
    model::{
        run::plan::Refusal,
        spec::etcd::Voters,
        state::{
            believed,
            facts::{Etcd, EtcdMember},
            observe::{Observation, facts},
        },
        value::name::NodeName,
    },
    plan::{Input, identity},
};

/// What etcd reports on all control planes except this one. Answers with a leader come first.
pub(super) fn etcds<'a>(input: &Input<'a>, but: Option<&NodeName>) -> impl Iterator<Item = &'a Etcd> {
    let others = facts(input.observations).filter(|(name, _)| but != Some(name));
    believed::etcd(input.spec, input.cluster.live(), others).into_iter()
}

pub(super) fn judge(view: &View<'_>) -> Option<Refusal> {
    let refusal = |reason: &str, hint: &str| Some(Refusal::new(reason, hint));
    if view.live.is_none() {
        return refusal(
            "the cluster's API doesn't answer, so it's unknown whether the node can be removed",
            "bring the control planes back first. `kbootstrap status` shows them",
        );
    }
    who_answers(view)
        .or_else(|| quorum(view).and_then(|why| refusal(&why, "bring the other control planes back first, or add one")))
}

/// Checks which machine answers at the node's address, if any.
fn who_answers(view: &View<'_>) -> Option<Refusal> {
    let refusal = |reason: &str, hint: &str| Some(Refusal::new(reason, hint));
    let (name, terms) = (&view.leaving.node.name, view.leaving.terms);
    match (view.leaving.input.observations.get(name), terms.dead) {
        (Some(Observation::Seen(seen)), dead) => {
            let facts = &seen.facts;
            let other = view.node.is_some_and(|node| node.machine_id != facts.identity.machine_id);
            // An interrupted run may have removed the dead node already. Then the new machine answers.
            let removed = view.node.is_none() && view.member.is_none() && !facts.kubernetes.has_anything();
            if dead && !other && !removed {
                let hint = match terms.replaced {
                    true => "if it's the new machine, run `kbootstrap up`. Otherwise, run the command without --dead",
                    false => "run the command without --dead",
                };
                return refusal(&format!("{name} answers, so it isn't dead"), hint);
            }
            if other && terms.replaced && facts.kubernetes.has_state() {
                return refusal("the machine that takes its place has cluster state", "reset that machine first");
            }
            if other && terms.replaced && dead {
                return lives(view);
            }
            if other {
                let its = view.node.map_or("", |node| node.machine_id.as_str());
                return refusal(
                    &format!("the machine at {} isn't node {name} (machine-id {its})", view.leaving.node.address),
                    "if the old machine is gone for good, take the new one off the network, or use `kbootstrap node replace`",
                );
            }
            if !facts.kubernetes.has_anything() {
                return None;
            }
            match (&facts.kubernetes.identity, identity(view.leaving.input)) {
                (Some(its), Some(ours)) if its.id == ours.id => None,
                (Some(its), _) => refusal(
                    &format!("the machine belongs to cluster {} ({}), not to this one", its.name, its.id),
                    "check its address in the inventory",
                ),
                (None, _) => refusal(
                    "the machine has cluster state, but not which cluster it belongs to",
                    "kbootstrap didn't join it. Remove it with the tool that did",
                ),
            }
        }
        // The cluster has nothing of this node. Only the machine itself may still have something.
        (Some(Observation::Unknown { .. }), false) if view.node.is_none() && view.member.is_none() => None,
        (Some(Observation::Unknown { error, .. }), false) => refusal(
            &format!("{name} doesn't answer: {error}"),
            "bring it back. If it's powered off for good, pass --dead",
        ),
        (_, true) => lives(view),
        (None, false) => refusal(&format!("{name} wasn't observed"), "run the command again"),
    }
}

/// Refuses if the cluster still hears from a node that is declared dead.
fn lives(view: &View<'_>) -> Option<Refusal> {
    let name = &view.leaving.node.name;
    view.node.filter(|node| node.ready).map(|_| {
        Refusal::new(
            format!("{name} doesn't answer here, but the cluster reports it as Ready, so it's running"),
            "find out why it can't be reached. A running machine can't be removed with --dead",
        )
    })
}

/// Why the rest would have no quorum.
fn quorum(view: &View<'_>) -> Option<String> {
    let member = view.member?;
    let input = view.leaving.input;
    let Some(etcd) = etcds(input, Some(&view.leaving.node.name)).find(|etcd| etcd.leader.is_some()) else {
        return Some("no other etcd member answers and has a leader".to_owned());
    };
    let voters: Vec<&EtcdMember> = etcd.members.iter().filter(|member| !member.learner).collect();
    if !voters.iter().any(|voter| voter.id == member.id) {
        return None;
    }
    // A healthy member answers on its own machine and has a leader. No machine answers for another one's member.
    let well = |voter: &EtcdMember| {
        let own = facts(input.observations).filter(|(name, _)| name.as_str() == voter.name);
        let mut answers = own.filter_map(|(_, facts)| facts.kubernetes.etcd.as_ref());
        answers.any(|etcd| etcd.member == voter.id && etcd.leader.is_some())
    };
    let healthy = voters.iter().filter(|voter| well(voter)).count();
    Voters { total: voters.len(), healthy }.can_lose(&view.leaving.node.name, well(member)).err()
}
