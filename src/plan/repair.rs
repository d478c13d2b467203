//! What `up` does first if etcd members are down: start those that have their data, and name the repair of the others. Pure.

use super::{Input, basis::Basis, damage::Members, expiry, item};
use crate::{
    model::{
        run::plan::{Chain, Extent, Notice, Owner, Plan, Refusal, Verdict},
        state::{
            believed,
            live::Cluster,
            observe::{Observation, facts},
            trouble::Trouble,
        },
    },
    node::etcd,
};

const STEP: (&str, &str) = ("repair.etcd", "its etcd member works");

/// The plan that takes the place of the usual one; `None` if that one can do the job.
pub fn build(input: &Input<'_>) -> Option<Plan> {
    let basis = Basis::of(input);
    let is_ours = basis.identity.as_ref().is_some_and(|identity| identity.name == input.spec.name);
    if !is_ours || etcd::conversion::is_under_way(input.spec, input.cluster.live(), &basis.facts) {
        return None;
    }
    let members = Members::of(input.spec, input.cluster, input.observations);
    let (mut repairs, mut refusals) = (Vec::new(), Vec::new());
    for (name, trouble, finding) in members.findings() {
        let (Some(node), Some(Observation::Seen(seen))) = (input.spec.node(name), input.observations.get(name)) else {
            continue;
        };
        let id = |identity: Option<&crate::model::state::facts::ClusterIdentity>| identity.map(|identity| identity.id);
        if id(seen.facts.kubernetes.identity.as_ref()) != id(basis.identity.as_ref()) {
            continue;
        }
        match (trouble, input.cluster) {
            (Trouble::Stopped | Trouble::Crashes(_), Cluster::Live(_)) => {}
            (Trouble::Stopped, _) if members.expired.contains(&name) => refusals.push((name, finding)),
            (Trouble::Stopped | Trouble::Crashes(_), _) => {
                repairs.push((name, trouble, etcd::repair::judge(&basis.context(node, seen))));
            }
            _ => refusals.push((name, finding)),
        }
    }
    // A playbook may skip the step that reads the member's files.
    repairs.retain(|(_, _, verdict)| !matches!(verdict, Verdict::Satisfied));
    if repairs.is_empty() && refusals.is_empty() {
        return None;
    }
    let chain = |name: &crate::model::value::name::NodeName, verdict| Chain {
        owner: Owner::Node(name.clone()),
        items: vec![item(STEP.0, STEP.1, verdict)],
    };
    let mut plan = Plan { extent: Extent::Repair, ..Plan::default() };
    if !members.expired.is_empty() {
        plan.notices = expiry::notices(input.spec, input.observations);
    }
    // After a boot, members that are about to start look like stopped ones.
    plan.settling = refusals.is_empty() && repairs.iter().all(|(_, trouble, _)| **trouble == Trouble::Stopped);
    if repairs.is_empty() {
        plan.chains.extend(refusals.into_iter().map(|(name, refusal)| chain(name, Verdict::Refused(refusal))));
        return Some(plan);
    }
    // These may bring the quorum back, which the repair of the others needs.
    plan.chains.extend(repairs.into_iter().map(|(name, _, verdict)| chain(name, verdict)));
    let notice = |(_, refusal): (_, Refusal)| Notice { node: None, text: refusal.reason, hint: Some(refusal.hint) };
    plan.notices.extend(refusals.into_iter().map(notice));
    let text = "the cluster doesn't answer, so this plan only starts etcd. The rest is planned afterwards".to_owned();
    plan.notices.push(Notice { node: None, text, hint: None });
    Some(plan)
}

/// What to do about a full etcd.
pub const FULL: (&str, &str) = (
    "etcd is full and refuses all writes (alarm NOSPACE)",
    "`kbootstrap etcd defrag` frees space. If that isn't enough, raise etcd.local.extraArgs.quota-backend-bytes under \
     [override.cluster]",
);

/// Refuses the usual plan while etcd is full, unless it restarts members: that may raise their quota.
pub fn unless_full(input: &Input<'_>, mut plan: Plan) -> Plan {
    let told = believed::etcd(input.spec, input.cluster.live(), facts(input.observations));
    let restarts = plan.items().any(|(_, item)| item.has(crate::model::run::op::Impact::StopsMember));
    if told.iter().any(|etcd| etcd.is_full()) && !restarts {
        let refused = item("repair.etcd-space", "etcd accepts writes", Verdict::Refused(Refusal::new(FULL.0, FULL.1)));
        plan.chains = vec![Chain { owner: Owner::Cluster, items: vec![refused] }];
    }
    plan
}

#[cfg(test)]
mod tests;
