//! Makes a plan from the wanted and the observed state.

mod gates;

use std::{borrow::Cow, collections::BTreeMap};

use super::{
    basis::{Basis, control_planes},
    encryption, expiry, firewall, layout, signing_keys,
};
use crate::{
    cluster,
    model::{
        run::{
            plan::{Chain, Extent, Item, Notice, Owner, Plan, Verdict},
            step::{Probe, Step, StepKind},
        },
        spec::{cluster::ClusterSpec, node::NodeSpec},
        state::{live::Cluster, observe::Observation},
        value::name::NodeName,
    },
    node,
    step::{self, Context},
};

/// Everything that a plan is made from.
pub struct Input<'a> {
    pub spec: &'a ClusterSpec,
    /// Steps of every node of the inventory, in playbook order.
    pub steps: &'a BTreeMap<NodeName, Vec<Step>>,
    pub cluster_steps: &'a [Step],
    /// The nodes that are planned for: all, or some that include all control planes.
    pub observations: &'a BTreeMap<NodeName, Observation>,
    pub cluster: &'a Cluster,
}

/// Makes the plan. Pure: the same input gives the same plan.
pub fn build(input: &Input) -> Plan {
    let basis = Basis::of(input);
    let mut chains: Vec<Chain> = input
        .spec
        .nodes
        .iter()
        .filter(|node| input.observations.contains_key(&node.name))
        .map(|node| {
            let steps = &input.steps[&node.name];
            let items = match &input.observations[&node.name] {
                Observation::Unknown { error, .. } => {
                    steps.iter().map(|step| item(step, Verdict::Unknown(error.clone()))).collect()
                }
                Observation::Seen(seen) => node_items(steps, &basis.context(node, seen)),
            };
            Chain { owner: Owner::Node(node.name.clone()), items }
        })
        .collect();
    let turning_on = encryption::turn_on(input, &basis, &mut chains);
    let mut items = cluster_items(input, &chains);
    turning_on.extend(input.cluster_steps, &mut items);
    chains.push(Chain { owner: Owner::Cluster, items });
    let mut plan = Plan { notices: notices(input), ..Plan::default() };
    plan.notices.extend(signing_keys::notices(input, &chains));
    plan.chains = chains;
    plan.notices.extend(encryption::notice(input, &basis.facts));
    let copies = control_planes(input).filter_map(|(node, seen)| node::strays::notice(&basis.context(node, seen)));
    plan.notices.extend(copies);
    postpone(&mut plan, input, &basis);
    gates::set(&mut plan, input, &basis.leader);
    plan
}

/// Names the etcd members that keep their old settings for now.
fn postpone(plan: &mut Plan, input: &Input, basis: &Basis) {
    for node in input.spec.members() {
        let Some(Observation::Seen(seen)) = input.observations.get(&node.name) else { continue };
        let Some(why) = node::etcd::repair::postponed(&basis.context(node, seen)) else { continue };
        plan.extent = Extent::Postpones;
        plan.notices.push(Notice {
            node: Some(node.name.clone()),
            text: format!("its etcd member keeps its old settings for now: {why}, so a restart would stop etcd"),
            hint: Some("`kbootstrap up` restarts it once the others are a healthy majority".to_owned()),
        });
    }
}

pub(super) fn item(step: &Step, verdict: Verdict) -> Item {
    Item::new(step.id.clone(), &step.title, verdict)
}

/// Judges a node's steps. A probe stays in the plan only if a later step needs what it checks, and a repository without
/// a valid key blocks only the installation of packages.
pub(super) fn node_items(steps: &[Step], context: &Context) -> Vec<Item> {
    let steps = firewall::as_observed(steps, context);
    let judged: Vec<&Step> = steps.iter().filter(|step| step.only.fits(&context.seen.facts.os)).collect();
    let mut items: Vec<Item> = judged.iter().map(|step| item(step, node::judge(step, context))).collect();
    let changes = |wanted: fn(&StepKind) -> bool| {
        judged.iter().zip(&items).any(|(step, item)| wanted(&step.kind) && item.verdict.is_change())
    };
    let needs_packages = changes(|kind| matches!(kind, StepKind::Packages(_) | StepKind::Repository(_)));
    let installs = judged
        .iter()
        .zip(&items)
        .any(|(step, item)| matches!(step.kind, StepKind::Packages(_)) && step::installs(&item.verdict));
    let needs_images = changes(|kind| matches!(kind, StepKind::Images(_)));
    let begins_member = items
        .iter()
        .any(|item| matches!(&item.verdict, Verdict::Change(change) if step::begins_member(context, change)));
    for (step, item) in judged.iter().zip(&mut items) {
        let needed = match &step.kind {
            StepKind::Probe(Probe::Repository(_)) => needs_packages || installs,
            StepKind::Probe(Probe::Registry { .. }) => needs_images,
            StepKind::Probe(Probe::EtcdDisk) => begins_member,
            StepKind::Repository(_) => installs,
            _ => continue,
        };
        if !needed && matches!(item.verdict, Verdict::Probe(_) | Verdict::Refused(_)) {
            item.verdict = Verdict::Satisfied;
        }
    }
    items
}

/// Judges the cluster's steps in order. The last steps must know whether anything before them changes: then the run
/// ends with the full health check.
pub(super) fn cluster_items(input: &Input, chains: &[Chain]) -> Vec<Item> {
    let mut changes = chains.iter().flat_map(|chain| &chain.items).any(|item| item.verdict.is_change());
    let mut items = Vec::new();
    let spec = in_scope(input);
    for step in input.cluster_steps {
        let verdict = cluster::judge_cluster(step, &spec, input.cluster, changes);
        changes |= verdict.is_change();
        items.push(item(step, verdict));
    }
    items
}

/// The wanted cluster without the nodes that aren't planned for.
fn in_scope<'a>(input: &Input<'a>) -> Cow<'a, ClusterSpec> {
    let is = |node: &NodeSpec| input.observations.contains_key(&node.name);
    if input.spec.nodes.iter().all(is) {
        return Cow::Borrowed(input.spec);
    }
    let mut spec = input.spec.clone();
    spec.nodes.retain(is);
    Cow::Owned(spec)
}

/// What the operator should know, although nothing is done about it.
pub(super) fn notices(input: &Input) -> Vec<Notice> {
    let mut notices = Vec::new();
    for (name, observation) in input.observations {
        if let Observation::Unknown { error, hint } = observation {
            // The only control plane can't be replaced, and then there is no cluster to ask.
            let has_joined = input.cluster.live().is_some_and(|live| live.nodes.contains_key(name));
            let moved = has_joined
                .then(|| format!("if the machine has got another IP: kbootstrap node replace {name} --address IP"));
            let hint = hint.iter().cloned().chain(moved).reduce(|first, then| format!("{first}; {then}"));
            notices.push(Notice { node: Some(name.clone()), text: error.clone(), hint });
        }
    }
    let spec = input.spec;
    notices.extend(spec.release.notice().map(|text| Notice { node: None, text, hint: None }));
    notices.extend(expiry::notices(spec, input.observations));
    notices.extend(layout::becomes_witness(spec, input.cluster, input.observations));
    if let Some((text, hint)) = layout::zone_of_too_many(spec) {
        notices.push(Notice { node: None, text, hint: Some(hint) });
    }
    match input.cluster {
        Cluster::Live(live) => {
            let count = spec.control_planes().count();
            if let Some(notice) = layout::unknown_witness(spec) {
                notices.push(notice);
            } else if spec.voters().is_multiple_of(2) {
                notices.push(Notice {
                    node: None,
                    text: format!(
                        "with {count} control planes, {} can fail, no more than with {}: etcd needs a majority",
                        (count - 1) / 2,
                        count - 1
                    ),
                    hint: Some(
                        "add another: kbootstrap node add --role control-plane --name NAME --address ADDRESS".into(),
                    ),
                });
            }
            notices.extend(cluster::notices(spec, live));
            if let Some(tag) = spec.control_planes().find_map(|it| node::upgrade::earlier_etcd(spec, &it.name, live)) {
                let text = format!("etcd {tag} is older than {}, which new members get", spec.release.etcd);
                notices.push(Notice { node: None, text, hint: Some("`kbootstrap upgrade` upgrades it".into()) });
            }
            for name in live.nodes.keys().filter(|name| input.spec.node(name).is_none()) {
                notices.push(Notice {
                    node: Some(name.clone()),
                    text: "in the cluster but not in the inventory: it's left alone".into(),
                    hint: Some(format!(
                        "`kubectl get node {name}` shows it, and `kbootstrap node remove` removes a node"
                    )),
                });
            }
        }
        Cluster::HalfFormed { node, reason } => {
            notices.push(Notice { node: Some(node.clone()), text: reason.clone(), hint: None });
        }
        Cluster::Unknown { reason } => notices.push(Notice::unknown_state(reason)),
        Cluster::Absent => {}
    }
    notices
}

#[cfg(test)]
mod tests;
