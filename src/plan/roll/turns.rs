//! The turns of a rolling change: which steps wait for which.

use std::collections::BTreeMap;

use super::Roll;
use crate::{
    model::{
        run::{
            op::Impact,
            plan::{Gate, Item},
        },
        spec::{cluster::ClusterSpec, node::NodeSpec},
        value::name::NodeName,
    },
    plan::turn::Turns,
};

/// The steps of a node, in order, grouped by when they may run.
#[derive(Default)]
pub struct Parts {
    /// Before any node is changed.
    pub prepare: Vec<Item>,
    /// After all preparations. They affect nothing that runs, so they need no turn.
    pub tools: Vec<Item>,
    /// In the turn of a control plane's servers, if the rest of the node has a separate one.
    pub servers: Vec<Item>,
    /// In the node's turn.
    pub node: Vec<Item>,
    /// Whether its turn includes a drain.
    pub drains: bool,
}

impl Parts {
    pub fn into_items(self) -> impl Iterator<Item = Item> {
        [self.prepare, self.tools, self.servers, self.node].into_iter().flatten()
    }

    pub fn first_change(&mut self) -> Option<&mut Item> {
        let all = [&mut self.prepare, &mut self.tools, &mut self.servers, &mut self.node];
        all.into_iter().flatten().find(|item| item.verdict.is_change())
    }

    fn first_change_after_preparations(&mut self) -> Option<&mut Item> {
        [&mut self.tools, &mut self.servers, &mut self.node].into_iter().flatten().find(|item| item.verdict.is_change())
    }
}

/// The parts of every node that is planned for.
pub type Nodes = BTreeMap<NodeName, Parts>;

fn of<'a>(nodes: &'a mut Nodes, name: &NodeName) -> &'a mut Parts {
    nodes.get_mut(name).expect("a node that is planned for")
}

/// Sets which items wait for which. `order` has all nodes, and `serving` the control planes with a separate turn for their
/// servers. Returns what the cluster's own steps wait for.
pub fn take_turns(roll: &Roll, nodes: &mut Nodes, order: Vec<NodeName>, serving: Vec<NodeName>) -> Vec<Gate> {
    let prepared = prepare_first(roll.spec, nodes);
    let is_server = |name: &NodeName| roll.spec.node(name).is_some_and(NodeSpec::is_control_plane);
    let rolled = order.into_iter().filter(|name| nodes.get(name).is_some_and(|parts| !parts.node.is_empty()));
    let (mut control_planes, workers): (Vec<NodeName>, Vec<NodeName>) = rolled.partition(is_server);
    // The last of them has one turn for both.
    control_planes.sort_by_key(|name| serving.last() != Some(name));
    let mut turns = Turns::default();
    for name in serving {
        turns.add(&mut of(nodes, &name).servers, |_| true, Gate::Served(name));
    }
    for name in control_planes {
        turns.add(&mut of(nodes, &name).node, |_| true, Gate::Rolled(name));
    }
    let mut ends: Vec<Gate> = turns.end().into_iter().collect();
    for (number, batch) in batches(roll, nodes, workers).iter().enumerate() {
        for name in batch {
            turns.add(&mut of(nodes, name).node, |_| true, Gate::Batch(number));
        }
        ends.push(Gate::Batch(number));
    }
    if ends.is_empty() && prepared {
        ends.push(Gate::Prepared);
    }
    ends
}

/// All nodes are prepared before any is changed. Returns whether there is anything to prepare.
///
/// Unpacking images can stall etcd for seconds, so members take turns, after the other nodes, which may share their hosts.
fn prepare_first(spec: &ClusterSpec, nodes: &mut Nodes) -> bool {
    let mut groups: Vec<Vec<&NodeName>> = vec![Vec::new()];
    for node in &spec.nodes {
        let Some(parts) = nodes.get_mut(&node.name) else { continue };
        if let Some(first) = parts.first_change() {
            first.waits.push(Gate::AllPreflightPassed);
        }
        if parts.prepare.iter().any(|item| item.verdict.is_change()) {
            if spec.is_member(node) { groups.push(vec![&node.name]) } else { groups[0].push(&node.name) }
        }
    }
    let (mut turns, last) = (Turns::default(), groups.len() - 1);
    for (number, group) in groups.into_iter().enumerate() {
        let gate = if number == last { Gate::Prepared } else { Gate::Downloaded(number) };
        group.into_iter().for_each(|name| turns.add(&mut of(nodes, name).prepare, |_| true, gate.clone()));
    }
    let prepared = turns.end().is_some();
    for first in nodes.values_mut().filter(|_| prepared).filter_map(Parts::first_change_after_preparations) {
        first.waits.push(Gate::Prepared);
    }
    prepared
}

/// Workers that are out of service at the same time, in order: at most the allowed number, never all of the cluster,
/// never all of a zone with several workers, and never two whose etcd members change. Workers without a zone count as
/// one zone.
fn batches(roll: &Roll, nodes: &Nodes, mut left: Vec<NodeName>) -> Vec<Vec<NodeName>> {
    let zone = |name: &NodeName| roll.spec.node(name).and_then(|node| node.zone.as_ref());
    let stops_member = |name: &NodeName| nodes[name].node.iter().any(|item| item.has(Impact::StopsMember));
    let all = roll.spec.workers().count();
    let at_once = roll.terms.max_unavailable.of(all).min(all.saturating_sub(1).max(1));
    let mut batches = Vec::new();
    while !left.is_empty() {
        let mut batch: Vec<NodeName> = Vec::new();
        left.retain(|worker| {
            if batch.len() >= at_once || stops_member(worker) && batch.iter().any(stops_member) {
                return true;
            }
            let own = zone(worker);
            let size = roll.spec.workers().filter(|node| node.zone.as_ref() == own).count();
            let taken = batch.iter().filter(|other| zone(other) == own).count();
            let fits = size == 1 || taken + 1 < size;
            if fits {
                batch.push(worker.clone());
            }
            !fits
        });
        batches.push(batch);
    }
    batches
}
