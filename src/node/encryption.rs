//! The encryption key file of a control plane: when it's created, copied, repaired or refused, and the ops that change
//! its first key. `plan::encryption` decides the order of the control planes.

mod steps;

pub use steps::{backup, bring, change, load, mark, phase, unmark};

use std::collections::BTreeMap;

use crate::model::{
    run::{
        op::{Keys, Late},
        plan::Verdict,
    },
    spec::encryption::{FLAG, PATH, PENDING, State, state},
    state::{
        facts::{Encryption, EncryptionFile, Facts},
        live::{Cluster, Live},
    },
    value::name::NodeName,
};
use crate::render::extra_args;
use crate::step::{Context, diff, op};

/// Mode and owner that the file should have, as `stat` prints them.
const MODE: &str = "600 root:root";

/// The encryption state of the inventory's control planes that have joined.
pub fn seen<'a>(live: &Live, facts: &'a BTreeMap<NodeName, Facts>) -> BTreeMap<NodeName, Option<&'a Encryption>> {
    let joined = |name: &NodeName| live.nodes.get(name).is_some_and(|node| node.is_control_plane());
    let of = facts.iter().filter(|(name, facts)| joined(name) && facts.kubernetes.has_manifest("kube-apiserver.yaml"));
    of.map(|(name, facts)| (name.clone(), facts.kubernetes.encryption.as_ref())).collect()
}

/// Whether kubeadm passes the encryption flag to control planes that join.
pub fn is_configured(live: &Live) -> bool {
    let given = live.kubeadm_config.as_ref().and_then(|config| config.pointer("/apiServer/extraArgs"));
    given.is_some_and(|given| extra_args::flags(given).iter().any(|(flag, path)| flag == FLAG && path == PATH))
}

pub fn judge(context: &Context<'_>) -> Verdict {
    if !context.node.is_control_plane() {
        return Verdict::Satisfied;
    }
    let live = match context.cluster {
        Cluster::Live(live) => live,
        Cluster::Unknown { reason } if context.spec.encryption.is_some() && context.leads() => {
            return Verdict::Unknown(reason.clone());
        }
        // Control planes that join get the file together with the CAs.
        Cluster::Absent | Cluster::HalfFormed { .. } if context.spec.encryption.is_some() && context.leads() => {
            return found(context);
        }
        Cluster::Unknown { .. } | Cluster::Absent | Cluster::HalfFormed { .. } => return Verdict::Satisfied,
    };
    let all = seen(live, context.facts);
    if context.spec.encryption.is_none() {
        return unwanted(live, &all);
    }
    let name = &context.node.name;
    let state = state(&all);
    let Some(own) = all.get(name) else { return to_join(live, &state) };
    let file = own.and_then(|own| own.file.as_ref());
    match state {
        State::Off | State::TurningOn if file.is_none() => turn_on(context, live, &all),
        State::Unclear(why) => op::refused(
            format!("the control planes have different encryption keys, and it's unclear which are right: {why}"),
            format!(
                "restore {PATH} from another control plane or a backup, and don't restart any API server before that"
            ),
        ),
        State::Drift { right, wrong } if wrong.contains(name) => {
            let diff = match file {
                None => format!("+ {PATH}, as the other control planes have it"),
                Some(file) => diff::value(PATH, &short(&file.sha256), &short(&right)),
            };
            op::change(vec![diff], vec![steps::mend(&right)])
        }
        _ => match file.filter(|file| file.mode != MODE) {
            Some(file) => {
                let script = format!("chmod 600 {PATH} && chown root:root {PATH}");
                let ops = vec![op::node("encryption.mode", format!("restrict {PATH} to root"), script, op::QUICK_S)];
                op::change(vec![diff::value(PATH, &file.mode, MODE)], ops)
            }
            None => Verdict::Satisfied,
        },
    }
}

fn short(sha256: &str) -> String {
    sha256.chars().take(8).collect()
}

/// Creates a new cluster's first key.
fn found(context: &Context<'_>) -> Verdict {
    let there = &context.seen.facts.kubernetes;
    if there.encryption.as_ref().is_some_and(|encryption| encryption.file.is_some()) {
        return Verdict::Satisfied;
    }
    // A backup without keys restores unencrypted Secrets.
    let pending = if there.restoring { format!(": > {PENDING}") } else { String::new() };
    let script = format!("{}\n{pending}", steps::bring_script());
    let what = "write the encryption key for Secrets";
    let op = op::node_with("encryption.write", what, script, op::QUICK_S, vec![Late::Encryption(Keys::Present)]);
    op::change(vec![format!("+ {PATH}: Secrets are encrypted from the first write")], vec![op])
}

/// The cluster uses encryption, but the inventory doesn't want it.
fn unwanted(live: &Live, all: &BTreeMap<NodeName, Option<&Encryption>>) -> Verdict {
    let in_use = |seen: &&Encryption| {
        let writes = |file: &EncryptionFile| file.providers.first().is_some_and(|first| first != "identity");
        seen.flag || seen.file.as_ref().is_some_and(writes)
    };
    if !is_configured(live) && !all.values().flatten().any(in_use) {
        return Verdict::Satisfied;
    }
    op::refused(
        "this cluster's Secrets are encrypted, but the inventory has no [encryption]: without the keys, API servers \
         couldn't read them",
        "add it back: [encryption] with provider = \"secretbox\". kbootstrap can't turn encryption off",
    )
}

/// A control plane that is about to join a running cluster.
fn to_join(live: &Live, state: &State) -> Verdict {
    match state {
        State::Off | State::TurningOn => op::refused(
            "kbootstrap can't add a control plane and turn on encryption in the same run",
            "remove either [encryption] or the new control plane from the inventory, run `kbootstrap up`, then add it \
             back and run it again",
        ),
        _ if !is_configured(live) => op::refused(
            "the cluster's kubeadm configuration lacks the encryption flags: a new API server couldn't read Secrets",
            "remove the new control plane from the inventory, run `kbootstrap up` to repair this, then add it back",
        ),
        _ => Verdict::Satisfied,
    }
}

fn turn_on(context: &Context<'_>, live: &Live, all: &BTreeMap<NodeName, Option<&Encryption>>) -> Verdict {
    if let Some(why) = not_all(context.spec, live, all) {
        return op::refused(
            format!("encryption can only be turned on while all control planes are reachable: {why}"),
            "bring it back, or remove it from the cluster. `kbootstrap status` shows the nodes",
        );
    }
    let diff = vec![format!("+ {PATH}: a new key, for reading only at first")];
    op::change(diff, vec![steps::step(Keys::First, 0, false)])
}

/// Why not all control planes are available, or `None` if every one has answered.
pub fn not_all(
    spec: &crate::model::spec::cluster::ClusterSpec,
    live: &Live,
    all: &BTreeMap<NodeName, Option<&Encryption>>,
) -> Option<String> {
    if let Some(node) = spec.control_planes().find(|node| !all.contains_key(&node.name)) {
        return Some(format!("{} didn't answer or hasn't joined", node.name));
    }
    let others = live.nodes.iter().find(|(name, node)| node.is_control_plane() && !all.contains_key(*name));
    others.map(|(name, _)| format!("control plane {name} isn't in the inventory"))
}

#[cfg(test)]
mod tests;
