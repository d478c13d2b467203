//! Brings the ledger in line with the inventory and the cluster: after interrupted runs, and after changes by hand.

use crate::model::{
    cluster::ClusterSpec,
    invalid::Invalid,
    ledger::{Ledger, Machine, State},
    load::Load,
    name::NodeName,
};

/// A machine that has failed to join for this many seconds is given back.
pub const PATIENCE: i64 = 15 * 60;

/// The ledger with the state that each machine really has.
pub fn settled(spec: &ClusterSpec, load: &Load, ledger: &Ledger, now: i64) -> Result<Ledger, Invalid> {
    let mut ledger = ledger.clone();
    for node in &spec.nodes {
        match &node.pool {
            Some(pool) => {
                ledger.entry(node.name.clone()).or_insert_with(|| Machine::new(pool, State::Member)).pool =
                    pool.clone();
            }
            // The user keeps it.
            None => drop(ledger.remove(&node.name)),
        }
    }
    for (name, machine) in &mut ledger {
        let (is_listed, node) = (spec.node(name).is_some(), load.nodes.get(name.as_str()));
        // A node is in the inventory before it joins, and until it has left.
        if !is_listed && node.is_some() {
            return Err(outdated(name));
        }
        let has_failed = machine.failed_since.is_some_and(|since| now - since >= PATIENCE);
        let works = node.is_some_and(|node| node.is_open());
        match machine.state {
            // Its drain was blocked, or hadn't begun. It must be idle again first.
            State::Leaving if works => *machine = Machine::new(&machine.pool, State::Member),
            State::Joining if has_failed && works => *machine = Machine::new(&machine.pool, State::Member),
            State::Joining if has_failed => machine.state = State::Leaving,
            State::Member if !is_listed => machine.state = State::Leaving,
            _ => {}
        }
    }
    Ok(ledger)
}

fn outdated(name: &NodeName) -> Invalid {
    Invalid::new(format!("{name} of a pool is in the cluster, but not in the inventory")).hint(format!(
        "use the inventory that `kbootstrap autoscale` has last changed. If that's lost, remove the node: kbootstrap node remove {name}"
    ))
}
