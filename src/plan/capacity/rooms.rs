//! A small model of the scheduler.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use crate::model::capacity::load::{Load, Node, Pod, Resources, Size};
use crate::model::kubernetes::placement::Rule;

/// A node isn't idle if its pods request this share of its CPU or memory.
const BUSY: f64 = 0.5;

/// A node with the pods that it has or would get.
#[derive(Clone)]
pub struct Room<'a> {
    pub node: Cow<'a, Node>,
    pub pods: Vec<&'a Pod>,
    pub taken: Resources,
    /// Extended resources that a new node doesn't offer yet, because their device plugin is still starting.
    pub expected: Resources,
    /// Whether it would get pods that it doesn't have yet.
    is_needed: bool,
}

/// Why a node doesn't take a pod.
pub enum Misfit<'a> {
    Closed,
    Labels,
    Taint(&'a str),
    Resource(&'a str),
    Neighbour,
}

impl fmt::Display for Misfit<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Closed => write!(f, "is cordoned or not ready"),
            Self::Labels => write!(f, "doesn't match its node selector, node affinity or volumes"),
            Self::Taint(key) => write!(f, "has the taint {key}"),
            Self::Resource(name) => write!(f, "has too little {name}"),
            Self::Neighbour => write!(f, "has a pod that conflicts with its host ports or anti-affinity"),
        }
    }
}

impl<'a> Room<'a> {
    pub fn new(node: Cow<'a, Node>) -> Self {
        Self { node, pods: Vec::new(), taken: Resources::default(), expected: Resources::default(), is_needed: false }
    }

    /// All nodes with their pods.
    pub fn all(load: &'a Load) -> Vec<Self> {
        let mut rooms: BTreeMap<&String, Self> =
            load.nodes.iter().map(|(name, node)| (name, Self::new(Cow::Borrowed(node)))).collect();
        for pod in &load.pods {
            if let Some(room) = pod.node.as_ref().and_then(|name| rooms.get_mut(name)) {
                room.put(pod);
            }
        }
        rooms.into_values().collect()
    }

    pub fn put(&mut self, pod: &'a Pod) {
        self.taken.add(&pod.requests);
        self.pods.push(pod);
    }

    /// Puts a pod here that isn't here yet.
    pub fn reserve(&mut self, pod: &'a Pod) {
        self.put(pod);
        self.is_needed = true;
    }

    pub fn takes(&self, pod: &Pod) -> bool {
        self.misfit(pod).is_none()
    }

    pub fn misfit<'b>(&'b self, pod: &'b Pod) -> Option<Misfit<'b>> {
        let Node { name, labels, taints, allocatable, .. } = &*self.node;
        let (free, wanted) = (allocatable.size.with(self.taken.size, u64::saturating_sub), pod.requests.size);
        let left = |name: &str| allocatable.get(name).max(self.expected.get(name)).saturating_sub(self.taken.get(name));
        if !self.node.is_open() {
            Some(Misfit::Closed)
        } else if !pod.placement.selects(name, labels) {
            Some(Misfit::Labels)
        } else if let Some(taint) = pod.placement.untolerated(taints) {
            Some(Misfit::Taint(&taint.key))
        } else if wanted.cpu > free.cpu {
            Some(Misfit::Resource("cpu"))
        } else if wanted.memory > free.memory {
            Some(Misfit::Resource("memory"))
        } else if self.pods.len() as u64 >= allocatable.get("pods") {
            Some(Misfit::Resource("room for pods"))
        } else if let Some((name, _)) = pod.requests.other.iter().find(|(name, amount)| **amount > left(name)) {
            Some(Misfit::Resource(name))
        } else {
            self.pods.iter().any(|other| repels(pod, other) || repels(other, pod)).then_some(Misfit::Neighbour)
        }
    }

    /// If tainted nodes count as empty, a spread constraint may allow only one pod of a workload per node.
    fn spreads(&self, pod: &Pod) -> bool {
        let is_sibling = |other: &&Pod| (&other.namespace, &other.workload) == (&pod.namespace, &pod.workload);
        pod.placement.unevaluated != Some(Rule::AllNodesSpread) || !self.pods.iter().any(is_sibling)
    }

    fn movable(&self) -> impl Iterator<Item = &'a Pod> {
        self.pods.iter().copied().filter(|pod| !pod.stays)
    }

    /// How much of its CPU or memory is requested by pods that would move.
    fn share(&self) -> f64 {
        let (mut wanted, all) = (Size::default(), self.node.allocatable.size);
        self.movable().for_each(|pod| wanted += pod.requests.size);
        (wanted.cpu as f64 / all.cpu.max(1) as f64).max(wanted.memory as f64 / all.memory.max(1) as f64)
    }

    /// Why it must stay, even if other nodes have room.
    fn kept(&self) -> Option<String> {
        if !self.node.is_open() {
            Some("it's cordoned or not ready".to_owned())
        } else if self.is_needed || self.share() >= BUSY {
            Some("its capacity is needed".to_owned())
        } else {
            self.pinned()
        }
    }

    /// What would be lost with it.
    pub fn pinned(&self) -> Option<String> {
        if let Some(volume) = &self.node.volume {
            return Some(format!("it has the volume {volume}"));
        }
        self.movable().find_map(|pod| match (pod.pinned, pod.placement.unevaluated) {
            (Some(why), _) => Some(format!("pod {pod} {why}")),
            (None, Some(rule)) if rule.pins() && !pod.is_safe_to_evict => {
                Some(format!("kbootstrap doesn't evaluate the {rule} of pod {pod}"))
            }
            (None, _) => None,
        })
    }
}

fn repels(pod: &Pod, other: &Pod) -> bool {
    pod.placement.host_ports.iter().any(|port| other.placement.host_ports.contains(port))
        || pod.placement.avoids.iter().any(|it| it.selects(&pod.namespace, &other.namespace, &other.labels))
}

/// Whether each candidate could go, or why not. All that could go can do so together. The emptiest come first.
///
/// `limit` is asked about each one that could, and may give a reason to keep it.
pub fn could_go(
    mut rooms: Vec<Room<'_>>,
    is_candidate: impl Fn(&str) -> bool,
    mut limit: impl FnMut(&str) -> Option<String>,
) -> Vec<(String, Result<(), String>)> {
    // Pods move to the first room that takes them, so to nodes that stay anyway.
    rooms.sort_by_cached_key(|room| (is_candidate(&room.node.name), std::cmp::Reverse((room.share() * 1e6) as u64)));
    rooms.iter_mut().for_each(|room| room.expected = Resources::default());
    let mut verdicts = Vec::new();
    for at in (0..rooms.len()).rev() {
        let name = rooms[at].node.name.clone();
        if !is_candidate(&name) {
            break;
        }
        let room = rooms.remove(at);
        let mut before = Vec::new();
        let why = room.kept().or_else(|| {
            let mut pods: Vec<&Pod> = room.movable().collect();
            largest_first(&mut pods);
            for pod in pods {
                let Some(to) = rooms.iter().position(|other| other.takes(pod) && other.spreads(pod)) else {
                    return Some(format!("no other node has room for pod {pod}"));
                };
                before.push((to, rooms[to].clone()));
                rooms[to].reserve(pod);
            }
            limit(&name)
        });
        if why.is_some() {
            before.into_iter().rev().for_each(|(to, room)| rooms[to] = room);
            rooms.insert(at, room);
        }
        verdicts.push((name, why.map_or(Ok(()), Err)));
    }
    verdicts
}

pub fn largest_first(pods: &mut [&Pod]) {
    pods.sort_by_key(|pod| std::cmp::Reverse((pod.requests.size.cpu, pod.requests.size.memory)));
}
