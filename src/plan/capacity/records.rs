//! Compares the ledger with the inventory and the cluster: after interrupted runs, restores, and changes by hand.

use serde::Serialize;

use super::rooms::Room;
use crate::model::{
    capacity::{
        ledger::{Ledger, Machine, State},
        load::Load,
        pool::{LABEL, Source},
    },
    spec::cluster::ClusterSpec,
    state::facts::{ClusterIdentity, Kubernetes},
    value::{invalid::Invalid, name::NodeName},
};

/// A machine that has failed to join for this many seconds is given back.
pub const PATIENCE: i64 = 15 * 60;

/// Something that needs the user, and doesn't stop the round.
#[derive(Debug, Serialize)]
pub struct Problem {
    /// A node or a pool.
    pub name: String,
    pub why: String,
    pub hint: String,
}

impl Problem {
    pub(super) fn new(name: &impl ToString, why: impl Into<String>, hint: impl Into<String>) -> Self {
        Self { name: name.to_string(), why: why.into(), hint: hint.into() }
    }
}

/// The ledger with the state that each machine really has.
pub(super) fn settled(spec: &ClusterSpec, load: &Load, ledger: &Ledger, now: i64) -> Result<Ledger, Invalid> {
    let mut ledger = ledger.clone();
    for node in &spec.nodes {
        match node.pool.as_ref().and_then(|name| spec.pool(name)) {
            Some(pool) => {
                let created = matches!(pool.source, Source::Commands { .. });
                let adopted = Machine { created, ..Machine::new(pool, State::Member) };
                ledger.machines.entry(node.name.clone()).or_insert(adopted).pool = pool.name.clone();
            }
            // The user keeps it.
            None => drop(ledger.machines.remove(&node.name)),
        }
    }
    let mut given_up = Vec::new();
    for (name, machine) in &mut ledger.machines {
        let (is_listed, node) = (spec.node(name).is_some(), load.nodes.get(name.as_str()));
        // A node is in the inventory before it joins, and until it has left.
        match node.filter(|_| !is_listed) {
            // A join with this inventory would close firewalls to it.
            Some(node) if node.is_ready => return Err(outdated(name)),
            Some(_) => continue,
            None => {}
        }
        let has_failed = machine.failed_since.is_some_and(|since| now - since >= PATIENCE);
        let works = node.is_some_and(|node| node.is_open());
        let has_source = spec.pool(&machine.pool).is_some_and(|it| !machine.created || it.delete().is_some());
        match machine.state {
            // Its drain was blocked, or hadn't begun. It must be idle again first.
            State::Leaving if works => machine.make_member(),
            State::Joining if has_failed && works => machine.make_member(),
            State::Joining if has_failed => {
                machine.state = State::Leaving;
                given_up.push(machine.pool.clone());
            }
            // A spare must not take over the record of a created machine.
            State::Joining if !is_listed && !has_source => machine.state = State::Leaving,
            State::Member if !is_listed => machine.state = State::Leaving,
            _ => {}
        }
    }
    given_up.iter().for_each(|pool| ledger.pause(pool, now));
    Ok(ledger)
}

fn outdated(name: &NodeName) -> Invalid {
    Invalid::new(format!("{name} of a pool is running in the cluster, but is not in the inventory")).hint(format!(
        "use the inventory that `kbootstrap autoscale` has last changed. If that's lost, remove the node: kbootstrap node remove {name}"
    ))
}

/// Members that don't work, and nodes of pools that the inventory lacks.
pub(super) fn problems(spec: &ClusterSpec, load: &Load, ledger: &Ledger) -> Vec<Problem> {
    let broken = ledger.machines.iter().filter_map(|(name, machine)| {
        spec.node(name).filter(|_| machine.state == State::Member)?;
        let why = match load.nodes.get(name.as_str()) {
            Some(node) if node.is_ready => return None,
            Some(_) => "it's not ready",
            None => "it's in the inventory, but not in the cluster",
        };
        Some(Problem::new(name, why, format!("repair it, or if it's gone: kbootstrap node remove {name} --dead")))
    });
    let unlisted = load.nodes.values().filter_map(|node| {
        let name = NodeName::new(node.name.as_str()).ok().filter(|name| spec.node(name).is_none())?;
        (node.labels.contains_key(LABEL) || ledger.machines.contains_key(&name)).then(|| unlisted(&name))
    });
    broken.chain(unlisted).collect()
}

fn unlisted(name: &NodeName) -> Problem {
    let hint = format!("add it there, or run `kbootstrap node remove {name}`, with --dead if its machine is gone");
    Problem::new(name, "it's in the cluster, but not in the inventory", hint)
}

/// Why a leaving machine must stay for now. One in the inventory is about to be drained, any other to be given back.
pub fn obstacle(spec: &ClusterSpec, load: &Load, name: &NodeName, machine: &Machine) -> Option<Problem> {
    if let Some(node) = spec.node(name) {
        let pinned = || Room::all(load).iter().find(|room| room.node.name == name.as_str())?.pinned();
        let why = if node.pool.is_none() { "it's no longer in a pool".to_owned() } else { pinned()? };
        let hint = format!("if it's cordoned and should stay: kubectl uncordon {name}");
        Some(Problem::new(name, format!("it can't leave: {why}"), hint))
    } else if load.nodes.contains_key(name.as_str()) {
        Some(unlisted(name))
    } else if let Some(volume) = load.tied.get(name.as_str()) {
        let why = format!("its machine is kept, because it has the data of volume {volume}");
        Some(Problem::new(name, why, "copy the data if you need it, then delete the volume and its claim"))
    } else if machine.created && spec.pool(&machine.pool).and_then(|pool| pool.delete()).is_none() {
        let why =
            format!("its machine can't be deleted, because the inventory has no `delete` for pool {}", machine.pool);
        let hint = "put that back, or delete the machine and its record: kubectl -n kube-system edit configmap kbootstrap-machines";
        Some(Problem::new(name, why, hint))
    } else {
        None
    }
}

/// Whether a machine has cluster state that isn't known to be ours.
pub fn is_foreign(there: &Kubernetes, ours: Option<&ClusterIdentity>) -> bool {
    there.has_anything() && there.identity.as_ref().zip(ours).is_none_or(|(its, ours)| its.id != ours.id)
}
