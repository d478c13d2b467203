//! Which machines `autoscale` adds and removes.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::Serialize;

use super::records;
use super::rooms::{self, Room};
use crate::model::{
    cluster::ClusterSpec,
    invalid::Invalid,
    ledger::{Ledger, Machine, State},
    load::{Load, Node, Pod, Resources, Size},
    name::NodeName,
    node::{NodeSpec, Role},
    placement::{HOSTNAME, Placement},
    pool::{LABEL, Pool, PoolName},
};
use crate::render::taints;

/// How many seconds a pod may wait before it counts. Others may be about to end.
const GRACE: i64 = 10;

#[derive(Debug, Default, Serialize)]
pub struct Decision {
    pub add: Vec<Move>,
    pub remove: Vec<Move>,
    /// Nodes of pools that stay.
    pub keep: Vec<Move>,
    /// Waiting pods that get no node.
    pub unhelped: Vec<Unhelped>,
    /// Machines that can't be deleted, because their pool has left the inventory.
    pub orphans: Vec<Move>,
    /// What to record before anything else happens.
    #[serde(skip)]
    pub ledger: Ledger,
}

#[derive(Debug, Serialize)]
pub struct Move {
    pub node: NodeName,
    pub pool: PoolName,
    pub why: String,
}

/// The pods of one workload that wait for the same reason.
#[derive(Debug, Serialize)]
pub struct Unhelped {
    pub namespace: String,
    pub workload: String,
    pub pods: usize,
    pub why: String,
}

/// One round. `now` is Unix time.
///
/// # Errors
/// The inventory is outdated.
pub fn decide(spec: &ClusterSpec, load: &Load, ledger: &Ledger, now: i64) -> Result<Decision, Invalid> {
    let mut decision = Decision { ledger: records::settled(spec, load, ledger, now)?, ..Decision::default() };
    let mut rooms = Room::all(load);
    let empty = spec.pools.iter().map(|pool| (&pool.name, empty_room(spec, pool, &rooms))).collect();
    let mut round = Round { spec, load, now, empty, coming: Vec::new() };
    round.unfinished(&mut decision);
    round.grow(&mut decision, &mut rooms);
    round.shrink(&mut decision, rooms);
    Ok(decision)
}

struct Round<'a> {
    spec: &'a ClusterSpec,
    load: &'a Load,
    now: i64,
    /// A new node of each pool.
    empty: BTreeMap<&'a PoolName, Room<'a>>,
    /// Nodes that are about to join.
    coming: Vec<Room<'a>>,
}

impl<'a> Round<'a> {
    /// Continues what earlier runs have begun.
    fn unfinished(&mut self, decision: &mut Decision) {
        for (name, machine) in &decision.ledger {
            let with = |why: &str| Move { node: name.clone(), pool: machine.pool.clone(), why: why.to_owned() };
            let Some(empty) = self.empty.get(&machine.pool) else {
                decision.orphans.push(with("its pool is no longer in the inventory"));
                continue;
            };
            match machine.state {
                State::Joining => {
                    let is_there = self.load.nodes.get(name.as_str()).is_some_and(Node::is_open);
                    self.coming.extend((!is_there).then(|| empty.clone()));
                    decision.add.push(with("an earlier run has begun to add it"));
                }
                State::Leaving if machine.failed_since.is_some() => decision.remove.push(with("it has failed to join")),
                State::Leaving if self.spec.node(name).is_none() => {
                    decision.remove.push(with("it has left the cluster"))
                }
                State::Leaving => decision.remove.push(with("an earlier run has begun to remove it")),
                State::Member => {}
            }
        }
    }

    fn grow(&mut self, decision: &mut Decision, rooms: &mut [Room<'a>]) {
        for pool in &self.spec.pools {
            for _ in size(&decision.ledger, pool)..pool.min {
                self.add(decision, pool, format!("the pool's minimum is {}", pool.min));
            }
        }
        let is_waiting = |pod: &&Pod| {
            pod.node.is_none() && !pod.stays && pod.waiting.as_ref().is_some_and(|it| self.now - it.since >= GRACE)
        };
        let mut pods: Vec<&Pod> = self.load.pods.iter().filter(is_waiting).collect();
        rooms::largest_first(&mut pods);
        let mut unhelped: BTreeMap<(&String, &String, String), usize> = BTreeMap::new();
        for pod in pods {
            if let Err(why) = self.help(pod, decision, rooms) {
                *unhelped.entry((&pod.namespace, &pod.workload, why)).or_default() += 1;
            }
        }
        for ((namespace, workload, why), pods) in unhelped {
            decision.unhelped.push(Unhelped { namespace: namespace.clone(), workload: workload.clone(), pods, why });
        }
    }

    /// Finds a coming node for a waiting pod, or says why no new node would help.
    fn help(&mut self, pod: &'a Pod, decision: &mut Decision, rooms: &mut [Room<'a>]) -> Result<(), String> {
        let said = pod.waiting.as_ref().map_or("", |waiting| waiting.why.as_str());
        if said.to_lowercase().contains("persistentvolumeclaim") {
            return Err(format!("it waits for a volume: {said}"));
        }
        // The room stays reserved, so that such a pod can't make a node come and go for ever.
        if let Some(room) = rooms.iter_mut().find(|room| room.takes(pod)) {
            room.reserve(pod);
            return Err(format!("a node has room for it already, but the scheduler says: {said}"));
        }
        if !self.coming.iter().any(|room| room.takes(pod)) {
            let fitting: Vec<&Pool> = self.spec.pools.iter().filter(|pool| self.empty[&pool.name].takes(pod)).collect();
            let Some(pool) = fitting.iter().find(|pool| size(&decision.ledger, pool) < pool.max) else {
                return Err(match fitting.first() {
                    Some(pool) => format!("pool {} has its maximum of {}", pool.name, pool.max),
                    None => format!("it doesn't fit on a new node of any pool; it requests {}", pod.requests.size),
                });
            };
            self.add(decision, pool, format!("pod {pod} waits for a node"));
        }
        self.coming.iter_mut().find(|room| room.takes(pod)).into_iter().for_each(|room| room.reserve(pod));
        Ok(())
    }

    fn add(&mut self, decision: &mut Decision, pool: &Pool, why: String) {
        let is_taken = |name: &NodeName| {
            decision.ledger.contains_key(name)
                || self.load.nodes.contains_key(name.as_str())
                || self.spec.node(name).is_some()
        };
        let Some(node) = pool.name.nodes().find(|name| !is_taken(name)) else { return };
        decision.ledger.insert(node.clone(), Machine::new(&pool.name, State::Joining));
        decision.add.push(Move { node, pool: pool.name.clone(), why });
        self.coming.push(self.empty[&pool.name].clone());
    }

    /// Removes at most one node, so that the next round sees where its pods have gone.
    fn shrink(&self, decision: &mut Decision, rooms: Vec<Room<'_>>) {
        let pool_of = |name: &str| {
            let machine = decision.ledger.get(&NodeName::new(name).ok()?).filter(|it| it.state == State::Member)?;
            self.spec.pool(&machine.pool)
        };
        let members = |pool: &Pool| {
            decision.ledger.values().filter(|it| it.pool == pool.name && it.state == State::Member).count()
        };
        let mut surplus: BTreeMap<&PoolName, usize> =
            self.spec.pools.iter().map(|pool| (&pool.name, members(pool).saturating_sub(pool.min))).collect();
        let limit = |name: &str| {
            let pool = pool_of(name)?;
            let left = surplus.get_mut(&pool.name)?;
            let is_used_up = std::mem::replace(left, left.saturating_sub(1)) == 0;
            is_used_up.then(|| format!("the pool's minimum is {}", pool.min))
        };
        let verdicts = rooms::could_go(rooms, |name| pool_of(name).is_some(), limit);
        let verdicts: Vec<_> = verdicts
            .into_iter()
            .filter_map(|(name, it)| Some((pool_of(&name)?, NodeName::new(name).ok()?, it)))
            .collect();
        // Machines that fail to join or to leave must not keep all others for ever.
        let mut may_remove = decision.add.iter().all(|it| decision.ledger[&it.node].failed_since.is_some());
        for (pool, node, verdict) in verdicts {
            let Some(machine) = decision.ledger.get_mut(&node) else { continue };
            machine.idle_since = verdict.is_ok().then(|| machine.idle_since.unwrap_or(self.now));
            let left = i64::from(pool.idle.seconds()) - (self.now - machine.idle_since.unwrap_or(self.now));
            let (list, why) = match verdict {
                Err(why) => (&mut decision.keep, why),
                Ok(()) if left > 0 || !may_remove => {
                    (&mut decision.keep, format!("it's idle, and leaves after {}", pool.idle))
                }
                Ok(()) => {
                    (machine.state, may_remove) = (State::Leaving, false);
                    (&mut decision.remove, format!("it has been idle for {}", pool.idle))
                }
            };
            list.push(Move { node, pool: pool.name.clone(), why });
        }
        decision.keep.sort_by(|a, b| a.node.cmp(&b.node));
    }
}

/// All of its machines count, also those that are broken or leaving.
fn size(ledger: &Ledger, pool: &Pool) -> usize {
    ledger.values().filter(|machine| machine.pool == pool.name).count()
}

/// What a new node of this pool will look like. One that it has already tells best.
fn empty_room<'a>(spec: &ClusterSpec, pool: &Pool, rooms: &[Room<'a>]) -> Room<'a> {
    let mut wanted = NodeSpec::new(NodeName::new("new").expect("a constant"), [0, 0, 0, 0].into(), Role::Worker);
    pool.apply_to(&mut wanted);
    let is_member =
        |room: &&Room<'_>| room.node.is_ready && room.node.labels.get(LABEL).is_some_and(|it| it == pool.name.as_str());
    let mut node = rooms.iter().find(is_member).map_or_else(|| estimate(pool, rooms), |room| Node::clone(&room.node));
    node.labels.extend(wanted.labels.iter().map(|(key, value)| (key.to_string(), value.to_string())));
    node.labels.extend(wanted.zone.iter().map(|zone| ("topology.kubernetes.io/zone".to_owned(), zone.to_string())));
    // No real node has this name, so nothing that is tied to one selects it.
    node.name = "(new)".to_owned();
    node.labels
        .values_mut()
        .filter(|value| rooms.iter().any(|it| it.node.name == **value))
        .for_each(|it| it.clone_from(&node.name));
    node.labels.insert(HOSTNAME.to_owned(), node.name.clone());
    (node.taints, node.is_ready, node.is_cordoned) = (taints::of(spec, &wanted), true, false);
    // The pods of DaemonSets are tied to their nodes, which hides the affinity of their template.
    let comes = |pod: &&Pod| {
        let anywhere = Placement { selectors: Vec::new(), ..pod.placement.clone() };
        anywhere.allows(&node.name, &node.labels, &node.taints)
    };
    let examples = rooms.iter().find(is_member).map_or(rooms, std::slice::from_ref);
    let daemons =
        examples.iter().flat_map(|room| room.pods.iter().copied()).filter(|pod| pod.workload.starts_with("DaemonSet/"));
    let daemons: BTreeMap<_, &Pod> = daemons.map(|pod| ((&pod.namespace, &pod.workload), pod)).collect();
    let daemons: Vec<&Pod> = daemons.into_values().filter(comes).collect();
    let mut room = Room::new(Cow::Owned(node));
    daemons.into_iter().for_each(|pod| room.put(pod));
    room
}

/// Linux and the kubelet keep some of a machine's memory. The rest is as on other nodes.
fn estimate(pool: &Pool, rooms: &[Room<'_>]) -> Node {
    let Some(other) = rooms.first().map(|room| &room.node) else { return Node::default() };
    let size = Size { memory: pool.size.memory / 10 * 9, ..pool.size };
    let same = ["pods", "ephemeral-storage"].map(|name| (name.to_owned(), other.allocatable.get(name)));
    let labels =
        ["kubernetes.io/os", "kubernetes.io/arch"].into_iter().filter_map(|key| other.labels.get_key_value(key));
    Node {
        labels: labels.map(|(key, value)| (key.clone(), value.clone())).collect(),
        allocatable: Resources { size, other: same.into() },
        ..Node::default()
    }
}
