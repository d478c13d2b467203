//! Checks a plan before it runs. In every order that its gates allow, and whichever steps fail:
//!
//! - every chain ends: each gate that is waited for has an opener, and no chains wait for each other;
//! - at most one etcd member is down, from the op that [stops it](Impact::StopsMember) to the end of its node's turn;
//! - only one turn is in progress, and an op that [needs a turn](Impact::NeedsTurn) runs in one.
//!
//! These are the rules of `engine::run`: a chain runs its items in order, each after the gates that it waits for. A gate
//! opens when all of its openers are done. A chain that fails or is blocked fails its gates, which blocks those that wait
//! for them. So a failure only leaves things out, and can't break an order that holds without it.

mod walk;

use std::collections::BTreeSet;

use crate::model::run::{
    op::{Impact, Work},
    plan::{Chain, Gate, Item, Owner, Plan, Refusal, Verdict},
    step::StepId,
};

/// Why a plan must not run.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    #[error("{0} waits for {1}, but no step brings that about")]
    NoOpener(Place, Gate),
    #[error("{0} can't end the wait for {1}")]
    WrongOpener(Place, Gate),
    #[error("{0} would wait forever for {1}")]
    Deadlock(Place, Gate),
    #[error("{0} and {1} could take two etcd members down at once")]
    TwoMembersDown(Place, Place),
    #[error("{0} must wait for its node's turn, but doesn't")]
    NoTurn(Place),
    #[error("{1} could run during the turn of {0}")]
    OutOfTurn(Place, Place),
    #[error("{0} has both scripts for a node and other ops")]
    Mixed(Place),
}

/// An item of a plan.
#[derive(Debug, PartialEq, Eq)]
pub struct Place {
    pub owner: Owner,
    pub step: StepId,
}

impl Place {
    fn of(chain: &Chain, item: &Item) -> Self {
        Self { owner: chain.owner.clone(), step: item.step.clone() }
    }
}

impl std::fmt::Display for Place {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} ({})", self.step, self.owner)
    }
}

/// The plan, with a refusal if it fails the check.
pub fn unless_unsafe(mut plan: Plan) -> Plan {
    let Err(fault) = check(&plan) else { return plan };
    let hint = "if your own playbook skips or changes steps, try the built-in one. Otherwise this is a bug in kbootstrap: \
                please report it with this plan";
    let refusal = Refusal::new(format!("the plan isn't safe to run: {fault}"), hint);
    let item = super::checked("plan.order", "the steps run in a safe order", Some(refusal));
    match plan.chains.iter_mut().find(|chain| chain.owner == Owner::Cluster) {
        Some(chain) => chain.items.insert(0, item),
        None => plan.chains.push(Chain { owner: Owner::Cluster, items: vec![item] }),
    }
    plan
}

/// Checks a plan. One with a refusal passes, because it never runs.
///
/// # Errors
/// The first fault that is found.
pub fn check(plan: &Plan) -> Result<(), Fault> {
    if plan.refusals().next().is_some() { Ok(()) } else { check_gates(plan) }
}

fn check_gates(plan: &Plan) -> Result<(), Fault> {
    let opened: BTreeSet<&Gate> = plan.items().flat_map(|(_, item)| item.opens.gates()).collect();
    for chain in plan.chains.iter().filter(|chain| chain.unknown().is_none()) {
        for item in &chain.items {
            let place = || Place::of(chain, item);
            if let Some(gate) = item.waits.iter().find(|gate| !is_automatic(gate) && !opened.contains(gate)) {
                return Err(Fault::NoOpener(place(), gate.clone()));
            }
            if let Some(gate) = item.opens.gates().iter().find(|gate| !can_open(item, gate)) {
                return Err(Fault::WrongOpener(place(), gate.clone()));
            }
            if item.turn.is_none() && item.has(Impact::NeedsTurn) {
                return Err(Fault::NoTurn(place()));
            }
            let scripts = item.verdict.ops().iter().filter(|op| matches!(op.work, Work::Node { .. })).count();
            if scripts != 0 && scripts != item.verdict.ops().len() {
                return Err(Fault::Mixed(place()));
            }
        }
    }
    walk::walk(plan)
}

/// Whether the run opens this gate by counting chains.
fn is_automatic(gate: &Gate) -> bool {
    matches!(gate, Gate::AllPreflightPassed | Gate::NodesSettled)
}

/// The run asks whether the API answers only after a batch on a node.
fn can_open(item: &Item, gate: &Gate) -> bool {
    match (gate, &item.verdict) {
        (Gate::ApiAnswers, Verdict::Change(change)) => {
            change.ops.first().is_some_and(|op| matches!(op.work, Work::Node { .. }))
        }
        (Gate::ApiAnswers, _) => false,
        _ => !is_automatic(gate),
    }
}

/// The plan, which must pass the check. Its refusals are ignored, because machines in tests lack most of what preflight
/// checks ask for.
#[cfg(test)]
#[track_caller]
pub fn passed(plan: Plan) -> Plan {
    if let Err(fault) = check_gates(&plan) {
        panic!("{fault}");
    }
    // Changes of the membership wait until all members are healthy, which is stricter than the guard.
    for op in plan.items().flat_map(|(_, item)| item.verdict.ops()).filter(|op| op.impact == Impact::StopsMember) {
        let (Work::Node { script, .. } | Work::Reboot { script, .. }) = &op.work else { continue };
        let checks = script.lines().any(|line| line.trim() == "kb_etcd_guard" || line.contains("kb_settle || exit"));
        assert!(checks, "{} stops an etcd member without the guard", op.kind);
    }
    plan
}

#[cfg(test)]
pub(super) mod tests;
