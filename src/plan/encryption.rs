//! The order in which control planes change the encryption keys for Secrets. Pure.
//!
//! All control planes take a step before any takes the next one, and a new key encrypts nothing before each of them has
//! a backup with it. After an interruption, their key files show which steps are left.
//!
//! ```text
//! every control plane   add the new key        ── Readable ──
//! every control plane   a backup with it       ── Kept ──
//! every control plane   write with the new key ── Writing ──
//! cluster               rewrite every Secret   ── Rewritten ──
//! every control plane   remove the old key
//! ```

use std::collections::BTreeMap;

use super::{after_preflight, basis::Basis, build::Input, item};
use crate::{
    model::{
        run::{
            op::{ClusterOp, Keys, Op},
            plan::{Chain, Gate, Item, KeysGate, Notice, Owner, Plan, Refusal, Verdict},
            step::{Action, Step, StepKind},
        },
        spec::encryption::{Phase, State, state},
        state::{
            facts::Facts,
            live::{Cluster, Live},
        },
        value::name::NodeName,
    },
    node::encryption::{self as keys, change},
    step::op,
};

/// Some hundred Secrets are rewritten per second.
const REWRITE_S: u32 = 3600;

const KEPT: (&str, &str) = ("encryption.backup", "a backup with the key");
const DISRUPTS: &str = "every Secret is rewritten, and clients that watch Secrets are notified of each";

/// The cluster's part of turning encryption on.
#[derive(Clone, Default)]
pub struct Rest {
    rewrites: bool,
    /// What the rewrite waits for.
    waits: Option<Gate>,
    /// Whether the nodes' steps wait for the configuration that kubeadm gives to joining control planes.
    configures: bool,
}

/// Adds the steps that turn encryption on to the control planes' chains, after their files and flags, or what is left
/// of them.
pub fn turn_on(input: &Input, basis: &Basis<'_>, chains: &mut [Chain]) -> Rest {
    // Commands such as `node remove` plan with a few of the steps, and leave the keys to `up`.
    if !input.steps.values().flatten().any(|step| matches!(step.kind, StepKind::Action(Action::Encryption))) {
        return Rest::default();
    }
    let Cluster::Live(live) = input.cluster else { return from_plain(input, basis, chains) };
    let seen = keys::seen(live, &basis.facts);
    if input.spec.encryption.is_none() || keys::not_all(input.spec, live, &seen).is_some() {
        return Rest::default();
    }
    let all = match state(&seen) {
        State::Off | State::TurningOn => true,
        State::On { pending: true, .. } => false,
        _ => return Rest::default(),
    };
    let configures = input.cluster_steps.iter().any(is_config);
    for chain in chains.iter_mut() {
        let Owner::Node(name) = chain.owner.clone() else { continue };
        if !input.spec.node(&name).is_some_and(crate::model::spec::node::NodeSpec::is_control_plane) {
            continue;
        }
        if all {
            let mut load = item(
                "encryption.loaded",
                "this API server has loaded the key",
                change("~ wait until its API server has read the file", vec![keys::load(Keys::First)], None),
            );
            load.opens.add(Gate::Keys(KeysGate::Readable));
            let mut first = first(vec![keys::mark(), keys::phase(Phase::First, Keys::First)]);
            if configures {
                first.waits.push(Gate::Keys(KeysGate::Configured));
            }
            chain.items.push(load);
            chain.items.extend(backup(basis, input, &name, 1));
            chain.items.push(first);
        }
        chain.items.push(done());
    }
    let waits = all.then_some(Gate::Keys(KeysGate::Writing));
    Rest { rewrites: true, waits, configures: all && configures }
}

/// A cluster that starts from a backup without keys has unencrypted Secrets. Its first control plane rewrites them
/// through its own API server, and the others join with the same key.
fn from_plain(input: &Input, basis: &Basis<'_>, chains: &mut [Chain]) -> Rest {
    let begins = !matches!(input.cluster, Cluster::Unknown { .. }) && input.spec.encryption.is_some();
    let Some(there) = basis.facts.get(&basis.leader).map(|facts| &facts.kubernetes).filter(|_| begins) else {
        return Rest::default();
    };
    let plain = match &there.encryption {
        Some(seen) if seen.file.is_some() => seen.pending,
        _ => there.restoring,
    };
    if !plain {
        return Rest::default();
    }
    chains
        .iter_mut()
        .filter(|chain| chain.owner == Owner::Node(basis.leader.clone()))
        .for_each(|chain| chain.items.push(done()));
    Rest { rewrites: true, waits: Some(Gate::ApiAnswers), configures: false }
}

fn done() -> Item {
    let gone = change("- the mark for unencrypted Secrets", vec![keys::unmark()], None);
    let mut gone = item("encryption.done", "no Secret is unencrypted", gone);
    gone.waits.push(Gate::Keys(KeysGate::Rewritten));
    gone
}

fn is_config(step: &Step) -> bool {
    matches!(step.kind, StepKind::Action(Action::ClusterConfig))
}

impl Rest {
    /// Adds the cluster's part to its judged steps.
    pub fn extend(self, steps: &[Step], items: &mut Vec<Item>) {
        if self.configures
            && let Some(at) = steps.iter().position(is_config)
        {
            items[at].opens.add(Gate::Keys(KeysGate::Configured));
        }
        if self.rewrites {
            // The last steps wait for every node, and the nodes wait for this one.
            let last = |step: &Step| {
                matches!(step.kind, StepKind::Action(Action::CorednsSpread | Action::Tokens | Action::HealthCheck))
            };
            let at = steps.iter().position(last).unwrap_or(items.len());
            let mut rewrite = rewrite();
            rewrite.waits = self.waits.into_iter().collect();
            items.insert(at, rewrite);
        }
    }
}

/// A key rotation that `up` leaves to another command.
pub fn notice(input: &Input, facts: &BTreeMap<NodeName, Facts>) -> Option<Notice> {
    let Cluster::Live(live) = input.cluster else { return None };
    let State::Rotating { old, new, .. } = state(&keys::seen(live, facts)) else { return None };
    Some(Notice {
        node: None,
        text: format!("the encryption key is being rotated from {old} to {new}, and that hasn't finished"),
        hint: Some("run `kbootstrap secrets rotate-key` to continue".to_owned()),
    })
}

/// The plan of a key rotation, or of what is left of one. `begun` means that this command has already worked on it, so
/// a single key is the result and not the starting point.
pub fn rotate(input: &Input, begun: bool) -> Plan {
    let mut plan = Plan::default();
    let refused = |refusal: Refusal| {
        let items = vec![item("encryption.state", "the key can be rotated", Verdict::Refused(refusal))];
        Plan { chains: vec![Chain { owner: Owner::Cluster, items }], ..Plan::default() }
    };
    let live = match input.cluster {
        Cluster::Live(live) => live,
        Cluster::Unknown { reason } => {
            return refused(Refusal::unknown_state(reason, "`kbootstrap status` shows what is wrong"));
        }
        Cluster::Absent | Cluster::HalfFormed { .. } => {
            let reason = "the cluster isn't completely created yet";
            return refused(Refusal::new(reason, "finish that first: `kbootstrap up`"));
        }
    };
    let basis = Basis::of(input);
    let (from, generation) = match unfit(input, live, &basis.facts) {
        Err(refusal) => return refused(refusal),
        Ok(State::On { key, .. }) if begun => {
            let done = item("encryption.state", &format!("Secrets are encrypted with {key}"), Verdict::Satisfied);
            plan.chains.push(Chain { owner: Owner::Cluster, items: vec![done] });
            return plan;
        }
        Ok(State::On { key, .. }) => (Phase::Second, key.generation + 1),
        Ok(State::Rotating { from, new, .. }) => (from, new.generation),
        Ok(other) => unreachable!("{other:?} can't be rotated"),
    };
    for node in input.spec.control_planes() {
        let mut items = Vec::new();
        if from == Phase::Second {
            let second = change(
                "+ the new key in second place, for reading",
                vec![keys::phase(Phase::Second, Keys::Next)],
                None,
            );
            let mut second = item("encryption.add-key", "the new key is there for reading", second);
            second.opens.add(Gate::Keys(KeysGate::Readable));
            items.push(second);
            items.extend(backup(&basis, input, &node.name, generation));
        }
        if from <= Phase::First {
            let mut first = first(vec![keys::phase(Phase::First, Keys::Next)]);
            if from == Phase::First {
                first.waits.clear();
            }
            items.push(first);
        }
        let only = change("- the old key", vec![keys::phase(Phase::Only, Keys::Next)], None);
        let mut only = item("encryption.remove-key", "the old key is gone", only);
        if from <= Phase::First {
            only.waits.push(Gate::Keys(KeysGate::Rewritten));
        }
        items.push(only);
        plan.chains.push(Chain { owner: Owner::Node(node.name.clone()), items });
    }
    if from <= Phase::First {
        plan.chains.push(Chain { owner: Owner::Cluster, items: vec![rewrite()] });
    }
    after_preflight(&mut plan);
    plan
}

/// The state, if the key can be rotated in it.
fn unfit(input: &Input, live: &Live, facts: &BTreeMap<NodeName, Facts>) -> Result<State, Refusal> {
    let refuse = |reason: &str, hint: &str| Err(Refusal::new(reason, hint));
    let up = "finish that first: `kbootstrap up`";
    if input.spec.encryption.is_none() {
        let hint = "add [encryption] with provider = \"secretbox\", then run `kbootstrap up`";
        return refuse("the inventory has no [encryption]", hint);
    }
    let seen = keys::seen(live, facts);
    if let Some(why) = keys::not_all(input.spec, live, &seen) {
        return refuse(&why, "all control planes must answer to rotate a key. `kbootstrap status` shows them");
    }
    let unready = input.spec.control_planes().find(|node| facts[&node.name].kubernetes.readyz != Some(200));
    if let Some(node) = unready {
        let why = format!("the API server of {} isn't ready", node.name);
        return refuse(&why, "`kbootstrap status` shows what is wrong");
    }
    let bare = seen.iter().find(|(_, seen)| seen.is_none_or(|seen| !seen.flag));
    match state(&seen) {
        State::Off => refuse("Secrets aren't encrypted yet", "turn encryption on with `kbootstrap up`"),
        State::TurningOn | State::On { pending: true, .. } => refuse("encryption isn't completely turned on yet", up),
        State::Drift { wrong, .. } => {
            let wrong: Vec<&str> = wrong.iter().map(NodeName::as_str).collect();
            let why = format!("{} has different keys than the others, or none", wrong.join(", "));
            refuse(&why, "repair it with `kbootstrap up`")
        }
        State::Unclear(why) => refuse(
            &format!("the control planes have different keys, and it's unclear which are right: {why}"),
            "`kbootstrap plan` shows more",
        ),
        _ if bare.is_some() || !keys::is_configured(live) => {
            let whose = bare
                .map_or_else(|| "kubeadm's configuration".to_owned(), |(name, _)| format!("the API server of {name}"));
            refuse(&format!("{whose} lacks the encryption flags"), "repair it with `kbootstrap up`")
        }
        state => Ok(state),
    }
}

fn backup(basis: &Basis<'_>, input: &Input, name: &NodeName, generation: u32) -> Vec<Item> {
    let node = input.spec.node(name).expect("a node of the inventory");
    basis.items(input, node, KEPT, |context| {
        let diff = "+ a backup of etcd with the new key, on this control plane";
        let kept = change(diff, vec![keys::backup(generation, context)], None);
        let mut kept = item(KEPT.0, KEPT.1, kept);
        kept.waits.push(Gate::Keys(KeysGate::Readable));
        kept.opens.add(Gate::Keys(KeysGate::Kept));
        vec![kept]
    })
}

fn first(ops: Vec<Op>) -> Item {
    let mut first = item(
        "encryption.use-key",
        "the new key encrypts",
        change("~ the new key in first place, for writing", ops, None),
    );
    first.waits.push(Gate::Keys(KeysGate::Kept));
    first.opens.add(Gate::Keys(KeysGate::Writing));
    first
}

fn rewrite() -> Item {
    let what = "rewrite every Secret, and check in etcd that it's encrypted";
    let op = op::cluster("secrets.rewrite", what, ClusterOp::RewriteSecrets, REWRITE_S);
    let all = change("~ rewrite every Secret of every namespace, unchanged", vec![op], Some(DISRUPTS));
    let mut all = item("encryption.rewrite", "every Secret is encrypted with the new key", all);
    all.waits.push(Gate::Keys(KeysGate::Writing));
    all.opens.add(Gate::Keys(KeysGate::Rewritten));
    all
}

#[cfg(test)]
mod tests;
