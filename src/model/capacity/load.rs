//! What the cluster's nodes offer and its pods request, for `cost`, `autoscale` and `scan`.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::model::kubernetes::placement::{Labels, Placement};
use crate::model::kubernetes::quantity::Quantity;
use crate::model::run::op::NodeTaint;

/// CPU in thousandths, and memory in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Size {
    #[serde(rename = "cpu_millis")]
    pub cpu: u64,
    #[serde(rename = "memory_bytes")]
    pub memory: u64,
}

impl Size {
    #[must_use]
    pub fn with(self, other: Self, combine: fn(u64, u64) -> u64) -> Self {
        Self { cpu: combine(self.cpu, other.cpu), memory: combine(self.memory, other.memory) }
    }
}

impl std::ops::AddAssign for Size {
    fn add_assign(&mut self, other: Self) {
        *self = self.with(other, u64::saturating_add);
    }
}

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "cpu {}m, memory {}Mi", self.cpu, self.memory.div_ceil(1 << 20))
    }
}

/// Requests, or what a node can allocate.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Resources {
    pub size: Size,
    /// Such as `ephemeral-storage`, `nvidia.com/gpu` and, on nodes, `pods`.
    pub other: BTreeMap<String, u64>,
}

impl Resources {
    /// From the API's quantities.
    pub fn parse(quantities: &BTreeMap<String, String>) -> Self {
        let mut all = Self::default();
        for (name, quantity) in quantities.iter().filter_map(|(name, text)| Some((name, Quantity::parse(text)?))) {
            match name.as_str() {
                "cpu" => all.size.cpu = quantity.millis(),
                "memory" => all.size.memory = quantity.whole(),
                _ => drop(all.other.insert(name.clone(), quantity.whole())),
            }
        }
        all
    }

    pub fn get(&self, name: &str) -> u64 {
        self.other.get(name).copied().unwrap_or_default()
    }

    pub fn add(&mut self, more: &Self) {
        self.combine(more, u64::saturating_add);
    }

    pub fn raise_to(&mut self, least: &Self) {
        self.combine(least, u64::max);
    }

    fn combine(&mut self, second: &Self, combine: fn(u64, u64) -> u64) {
        self.size = self.size.with(second.size, combine);
        for (name, amount) in &second.other {
            self.other.insert(name.clone(), combine(self.get(name), *amount));
        }
    }
}

#[derive(Clone, Debug, Default)]
pub struct Node {
    pub name: String,
    pub labels: Labels,
    pub taints: Vec<NodeTaint>,
    pub allocatable: Resources,
    pub is_ready: bool,
    /// When it last became ready or stopped being so, in Unix time.
    pub ready_since: i64,
    pub is_cordoned: bool,
    /// A PersistentVolume that only this node has.
    pub volume: Option<String>,
}

impl Node {
    pub fn is_open(&self) -> bool {
        self.is_ready && !self.is_cordoned
    }
}

/// A pod that hasn't ended.
#[derive(Clone, Debug, Default)]
pub struct Pod {
    pub namespace: String,
    pub name: String,
    /// Its controller, such as `Deployment/web`, or `Pod/NAME`.
    pub workload: String,
    pub labels: Labels,
    pub node: Option<String>,
    /// As the scheduler counts them: with init containers, sidecars and overhead.
    pub requests: Resources,
    pub containers: Vec<Container>,
    pub placement: Placement,
    /// Whether it belongs to its node: a static pod, or one of a DaemonSet.
    pub stays: bool,
    /// Why it shouldn't be evicted only to save a node.
    pub pinned: Option<&'static str>,
    /// Whether its annotation allows the loss of its `emptyDir`, or of the pod itself.
    pub is_safe_to_evict: bool,
    /// Set if the scheduler has found no node for it.
    pub waiting: Option<Waiting>,
}

impl fmt::Display for Pod {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.namespace, self.name)
    }
}

#[derive(Clone, Debug, Default)]
pub struct Container {
    pub name: String,
    pub requests: Size,
    /// As in the pod's manifest.
    pub image: String,
    /// The image that it runs, as its node says.
    pub image_id: String,
}

#[derive(Clone, Debug, Default)]
pub struct Waiting {
    /// Unix time.
    pub since: i64,
    /// In the scheduler's words.
    pub why: String,
}

#[derive(Clone, Debug, Default)]
pub struct Load {
    pub nodes: BTreeMap<String, Node>,
    pub pods: Vec<Pod>,
    /// A PersistentVolume for each name that a volume's node affinity has. The node may be gone.
    pub tied: BTreeMap<String, String>,
}

/// What pods use at the moment, by namespace and name.
pub type Usage = BTreeMap<(String, String), Size>;

/// What the containers of workloads have needed, by namespace, workload and container: the 95th percentile of CPU, and the most
/// memory.
pub type History = BTreeMap<(String, String, String), Size>;
