//! Which machines `autoscale` adds and removes.

use std::collections::BTreeMap;

use serde::Serialize;

use super::records::{self, Problem};
use super::rooms::{self, Room};
use super::template;
use crate::model::{
    capacity::{
        ledger::{Ledger, Machine, State},
        load::{Load, Node, Pod},
        pool::{Pool, PoolName},
    },
    kubernetes::{
        drain::{DrainPolicy, OnBlocked},
        placement::Rule,
    },
    spec::cluster::ClusterSpec,
    value::{invalid::Invalid, name::NodeName},
};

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
    pub problems: Vec<Problem>,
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
    let (mut ledger, mut rooms) = (records::settled(spec, load, ledger, now)?, Room::all(load));
    let empty =
        spec.pools.iter().map(|pool| (&pool.name, template::learn(spec, pool, &mut ledger, &mut rooms, now))).collect();
    let mut decision = Decision { problems: records::problems(spec, load, &ledger), ledger, ..Decision::default() };
    let mut round = Round { spec, load, now, empty, coming: Vec::new() };
    round.unfinished(&mut decision);
    round.grow(&mut decision, &mut rooms);
    round.shrink(&mut decision, rooms);
    Ok(decision)
}

/// How to drain a node that nothing pins. Saving it is no reason to break a PodDisruptionBudget, or to lose a volume.
pub fn drain(spec: &ClusterSpec, load: &Load, node: &NodeName) -> DrainPolicy {
    let is_allowed = load.pods.iter().any(|pod| pod.is_safe_to_evict && pod.node.as_deref() == Some(node.as_str()));
    DrainPolicy {
        on_blocked: OnBlocked::Abort,
        delete_local_data: false,
        delete_emptydir_data: spec.drain.delete_emptydir_data || is_allowed,
        delete_unmanaged_pods: spec.drain.delete_unmanaged_pods || is_allowed,
        ..spec.drain
    }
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
    fn is_open(&self, name: &NodeName) -> bool {
        self.load.nodes.get(name.as_str()).is_some_and(Node::is_open)
    }

    /// Whether the cluster has this node, and the inventory doesn't. It's only reported.
    fn is_stale(&self, name: &NodeName) -> bool {
        self.load.nodes.contains_key(name.as_str()) && self.spec.node(name).is_none()
    }

    /// Whether another machine would probably fail to join, too.
    fn is_paused(&self, ledger: &Ledger, pool: &Pool) -> bool {
        let fails = |(name, it): (&NodeName, &Machine)| {
            it.state == State::Joining && it.failed_since.is_some() && !self.is_open(name) && !self.is_stale(name)
        };
        ledger.pools.get(&pool.name).and_then(|it| it.retry_at).is_some_and(|at| self.now < at)
            || machines(ledger, pool).any(fails)
    }

    /// Continues what earlier runs have begun.
    fn unfinished(&mut self, decision: &mut Decision) {
        for (name, machine) in &decision.ledger.machines {
            let with = |why: &str| Move { node: name.clone(), pool: machine.pool.clone(), why: why.to_owned() };
            match machine.state {
                _ if self.is_stale(name) => {}
                State::Member => {}
                State::Joining => {
                    // Pods don't wait for one that has failed, if another pool can help.
                    let comes = !self.is_open(name) && machine.failed_since.is_none();
                    self.coming.extend(self.empty.get(&machine.pool).filter(|_| comes).cloned());
                    decision.add.push(with("an earlier run has begun to add it"));
                }
                State::Leaving => match records::obstacle(self.spec, self.load, name, machine) {
                    Some(problem) => decision.problems.push(problem),
                    None if machine.failed_since.is_some() => decision.remove.push(with("it has failed to join")),
                    None if self.spec.node(name).is_none() => decision.remove.push(with("it has left the cluster")),
                    None => decision.remove.push(with("an earlier run has begun to remove it")),
                },
            }
        }
    }

    fn grow(&mut self, decision: &mut Decision, rooms: &mut [Room<'a>]) {
        for pool in &self.spec.pools {
            let stays = |(name, it): &(&NodeName, &Machine)| it.state != State::Leaving && !self.is_stale(name);
            for _ in machines(&decision.ledger, pool).filter(stays).count()..pool.min {
                if let Some(why) = self.refusal(&decision.ledger, pool) {
                    let why = format!("it's below its minimum of {}, but {why}", pool.min);
                    decision.problems.push(Problem::new(&pool.name, why, "a later round tries again"));
                    break;
                }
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
            return match pod.placement.unevaluated {
                _ if pod.requests.other.keys().any(|name| room.expected.get(name) > 0) => Ok(()),
                Some(rule) => Err(format!("kbootstrap doesn't evaluate its {rule}; the scheduler says: {said}")),
                None => Err(format!("a node has room for it already, but the scheduler says: {said}")),
            };
        }
        if pod.placement.unevaluated == Some(Rule::SameNode) {
            return Err("its pod affinity requires a node with certain pods, and a new node has none".to_owned());
        }
        if !self.coming.iter().any(|room| room.takes(pod)) {
            let pool = self.pool_for(pod, &decision.ledger)?;
            self.add(decision, pool, format!("pod {pod} waits for a node"));
        }
        self.coming.iter_mut().find(|room| room.takes(pod)).into_iter().for_each(|room| room.reserve(pod));
        Ok(())
    }

    /// The first pool that fits and may grow.
    fn pool_for(&self, pod: &Pod, ledger: &Ledger) -> Result<&'a Pool, String> {
        let (mut misfits, mut refusals) = (Vec::new(), Vec::new());
        for pool in &self.spec.pools {
            match (self.empty[&pool.name].misfit(pod), self.refusal(ledger, pool)) {
                (Some(misfit), _) => misfits.push(format!("{} {misfit}", pool.name)),
                (None, Some(why)) => refusals.push(format!("pool {} {why}", pool.name)),
                (None, None) => return Ok(pool),
            }
        }
        if !refusals.is_empty() {
            return Err(refusals.join("; "));
        }
        Err(format!(
            "it doesn't fit on a new node of any pool: {}; it requests {}",
            misfits.join("; "),
            pod.requests.size
        ))
    }

    /// Why a pool may not grow. All of its machines count, also those that are broken or leaving.
    fn refusal(&self, ledger: &Ledger, pool: &Pool) -> Option<String> {
        if self.is_paused(ledger, pool) {
            return Some("is paused, because a machine has failed to join".to_owned());
        }
        (machines(ledger, pool).count() >= pool.max).then(|| format!("has its maximum of {}", pool.max))
    }

    fn add(&mut self, decision: &mut Decision, pool: &Pool, why: String) {
        let is_taken = |name: &NodeName| {
            decision.ledger.machines.contains_key(name)
                // Its volume would be an empty folder on another machine.
                || self.load.tied.contains_key(name.as_str())
                || self.load.nodes.contains_key(name.as_str())
                || self.spec.node(name).is_some()
        };
        let Some(node) = pool.name.nodes().find(|name| !is_taken(name)) else { return };
        decision.ledger.machines.insert(node.clone(), Machine::new(pool, State::Joining));
        decision.add.push(Move { node, pool: pool.name.clone(), why });
        self.coming.push(self.empty[&pool.name].clone());
    }

    /// Removes at most one node, so that the next round sees where its pods have gone.
    fn shrink(&self, decision: &mut Decision, rooms: Vec<Room<'_>>) {
        let pool_of = |name: &str| {
            let name = NodeName::new(name).ok().filter(|name| !self.is_stale(name))?;
            let machine = decision.ledger.machines.get(&name).filter(|it| it.state == State::Member)?;
            self.spec.pool(&machine.pool)
        };
        // A broken node is no reason to remove a working one.
        let members = |pool: &Pool| {
            machines(&decision.ledger, pool)
                .filter(|(name, it)| it.state == State::Member && self.is_open(name))
                .count()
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
        let mut may_remove = decision.add.iter().all(|it| decision.ledger.machines[&it.node].failed_since.is_some());
        for (pool, node, verdict) in verdicts {
            let Some(machine) = decision.ledger.machines.get_mut(&node) else { continue };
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

fn machines<'a>(ledger: &'a Ledger, pool: &Pool) -> impl Iterator<Item = (&'a NodeName, &'a Machine)> {
    ledger.machines.iter().filter(|(_, machine)| machine.pool == pool.name)
}
