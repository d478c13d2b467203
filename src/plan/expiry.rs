//! Certificates that expire soon: the warnings, and their renewal by `up`. Pure.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    build::{Input, cluster_items},
    renew,
};
use crate::{
    model::{
        run::{
            plan::{Gate, Item, Notice, Owner, Plan, Verdict},
            step::{Action, StepKind},
        },
        spec::{cluster::ClusterSpec, node::NodeSpec},
        state::observe::{Observation, Seen},
        value::{name::NodeName, words::first_of},
    },
    node::{
        certificates::{self, Expiring, Remedy},
        kubelet_files::KUBELET,
    },
};

/// How many nodes a warning names.
const NAMED: usize = 5;

fn answered<'a>(
    spec: &'a ClusterSpec,
    observations: &'a BTreeMap<NodeName, Observation>,
) -> impl Iterator<Item = (&'a NodeSpec, &'a Seen)> {
    spec.nodes.iter().filter_map(|node| match observations.get(&node.name)? {
        Observation::Seen(seen) => Some((node, &**seen)),
        Observation::Unknown { .. } => None,
    })
}

/// One warning for all certificates that are replaced in the same way.
pub fn notices(spec: &ClusterSpec, observations: &BTreeMap<NodeName, Observation>) -> Vec<Notice> {
    let mut found: BTreeMap<Remedy, Vec<(&NodeName, Expiring)>> = BTreeMap::new();
    let mut notices = Vec::new();
    for (node, seen) in answered(spec, observations) {
        for file in certificates::expiring(spec, node, seen) {
            found.entry(file.remedy).or_default().push((&node.name, file));
        }
        if is_unfinished(node, seen) {
            let text =
                format!("the renewal of certificates on {} was interrupted: its servers must restart", node.name);
            notices.push(Notice { node: None, text, hint: Some("`kbootstrap up` finishes it".to_owned()) });
        }
    }
    notices.extend(found.iter().filter_map(|(remedy, files)| notice(*remedy, files)));
    notices
}

fn notice(remedy: Remedy, files: &[(&NodeName, Expiring)]) -> Option<Notice> {
    let (node, first) = files.iter().min_by_key(|(_, file)| file.until)?;
    let what = if remedy == Remedy::RotateCa { "the CA certificate" } else { "the certificate" };
    let verb = if first.expired { "expired" } else { "expires" };
    let mut text = format!("{what} in {} on {node} {verb} on {}", first.path, first.until.date());
    if files.len() > 1 {
        let mut nodes: Vec<&str> = files.iter().map(|(node, _)| node.as_str()).collect();
        nodes.dedup();
        text = format!("{text}, as the first of {} on {}", files.len(), first_of(&nodes, NAMED));
    }
    let hint = match remedy {
        Remedy::Renew if first.expired => "renew certificates with `kbootstrap certs renew`",
        Remedy::Renew => {
            "`kbootstrap up` renews certificates after its other changes, if all control planes and etcd members are \
             healthy. `kbootstrap certs renew` does only that"
        }
        Remedy::RotateCa => "replace the CAs with `kbootstrap certs rotate-ca start`",
        Remedy::Owner => "kbootstrap didn't issue it: replace or delete it. `kbootstrap certs status` lists all",
    };
    Some(Notice { node: None, text, hint: Some(hint.to_owned()) })
}

/// What to do about a cluster that doesn't answer, if expired certificates explain that.
pub fn outage_hint(spec: &ClusterSpec, observations: &BTreeMap<NodeName, Observation>) -> Option<&'static str> {
    let mut nodes = answered(spec, observations);
    nodes.any(|(node, seen)| certificates::keep_servers_down(spec, node, seen)).then_some(certificates::RENEW_FIRST)
}

fn is_unfinished(node: &NodeSpec, seen: &Seen) -> bool {
    node.is_control_plane() && certificates::is_unfinished(seen)
}

/// The plan of `up` with the renewal of the nodes whose certificates expire soon. `None` if there are none, or if
/// something else must be changed first: a renewal restarts servers, so it must never hold up a repair.
pub fn renewal(input: &Input, usual: &Plan) -> Option<Plan> {
    if !is_ready(input, usual) {
        return None;
    }
    let (mut due, mut kubelets) = (BTreeSet::new(), BTreeSet::new());
    for (node, seen) in answered(input.spec, input.observations) {
        let files = certificates::expiring(input.spec, node, seen);
        if is_unfinished(node, seen) || files.iter().any(|file| file.remedy == Remedy::Renew) {
            due.insert(&node.name);
        }
        if files.iter().any(|file| file.path == KUBELET) {
            kubelets.insert(node.name.clone());
        }
    }
    let found = renew::Found { kubelets: &kubelets, renewed: false };
    let renewal = renew::of_nodes(input, found, |node| due.contains(&node.name));
    if !renewal.has_changes() || renewal.refusals().next().is_some() {
        return None;
    }
    let mut last = cluster_items(input, &renewal.chains);
    for item in last.iter_mut().filter(|item| item.verdict.is_change()) {
        item.waits = vec![Gate::AllPreflightPassed, Gate::NodesSettled];
    }
    let mut added: BTreeMap<Owner, Vec<Item>> =
        renewal.chains.into_iter().map(|chain| (chain.owner, chain.items)).collect();
    let mut plan = usual.clone();
    for chain in &mut plan.chains {
        match chain.owner {
            Owner::Cluster => chain.items = std::mem::take(&mut last),
            Owner::Node(_) => chain.items.extend(added.remove(&chain.owner).unwrap_or_default()),
        }
    }
    Some(plan)
}

/// Whether all members are healthy, and the plan changes only what comes after the nodes anyway.
fn is_ready(input: &Input, usual: &Plan) -> bool {
    let Some(live) = input.cluster.live() else { return false };
    let is_healthy = |node: &NodeSpec| {
        let Some(Observation::Seen(seen)) = input.observations.get(&node.name) else { return false };
        let there = &seen.facts.kubernetes;
        let serves = there.readyz == Some(200) && live.is_ready(&node.name);
        there.etcd.as_ref().is_some_and(|etcd| etcd.leader.is_some()) && (serves || !node.is_control_plane())
    };
    let comes_last = |item: &Item| {
        let last = [Action::CorednsSpread, Action::Tokens, Action::HealthCheck, Action::Manifests];
        let step = input.cluster_steps.iter().find(|step| step.id == item.step);
        step.is_some_and(|step| matches!(&step.kind, StepKind::Action(action) if last.contains(action)))
    };
    input.spec.members().all(is_healthy)
        && usual.items().all(|(owner, item)| match item.verdict {
            Verdict::Change(_) => *owner == Owner::Cluster && comes_last(item),
            Verdict::Refused(_) => false,
            Verdict::Satisfied | Verdict::Probe(_) | Verdict::Unknown(_) => true,
        })
}

#[cfg(test)]
mod tests;
