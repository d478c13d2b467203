//! What a rolling change needs to know about the cluster, and the conditions that it must meet.

use std::{
    collections::{BTreeMap, BTreeSet},
    str::FromStr,
};

use serde::Serialize;

use super::live::ObjectRef;
use crate::model::{
    kubernetes::{
        drain::{DrainPolicy, NodePod},
        version::KubeVersion,
    },
    value::{invalid::Invalid, name::NodeName},
};

/// The part of a cluster's state that only rolling changes need.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Rolling {
    /// All PodDisruptionBudgets that cover a pod.
    pub budgets: Vec<Budget>,
    /// Pods that would lose something if evicted, with their nodes.
    pub losing: Vec<(NodeName, NodePod)>,
    pub dead_webhooks: Vec<DeadWebhook>,
    /// Pods whose replacements the component `policies` would refuse, with their nodes: `namespace/name (image)`.
    pub refused: Vec<(NodeName, String)>,
    /// kubeadm's add-ons that others have changed.
    pub edited: Vec<Edited>,
    /// The nodes of an unfinished `reboot`.
    pub boots: Boots,
    /// API versions that clients have used since the API server that answered started, and that a later minor version removes.
    pub deprecated: Vec<DeprecatedApi>,
}

/// The boot id that each node had when a `reboot` began.
pub type Boots = BTreeMap<NodeName, String>;

/// Changes of a workload's pods.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Edited {
    pub object: ObjectRef,
    /// `spec.containers[coredns].resources.limits.memory = "500Mi"`.
    pub fields: Vec<String>,
}

/// An admission webhook that doesn't answer, for one namespace.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct DeadWebhook {
    pub namespace: String,
    pub stops: Stops,
    /// From the API server, with the webhook's name.
    pub message: String,
    /// The nodes with pods of that namespace that a drain evicts.
    pub nodes: BTreeSet<NodeName>,
}

/// What fails without a webhook.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub enum Stops {
    /// Creating pods.
    #[default]
    Pods,
    /// Creating pods in the namespace of the control planes' static pods.
    SystemPods,
    Evictions,
}

/// A PodDisruptionBudget in its current state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Budget {
    pub namespace: String,
    pub name: String,
    /// How many of its pods may be evicted now (`status.disruptionsAllowed`).
    pub allowed: i32,
    /// Whether it never allows an eviction, even with all pods healthy, because it requires all of them.
    pub never: bool,
    /// The pods that it covers, each with its node if it has one.
    pub pods: Vec<(String, Option<String>)>,
}

/// A deprecated API version that a later release removes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct DeprecatedApi {
    /// `flowcontrol.apiserver.k8s.io/v1beta3 flowschemas`.
    pub what: String,
    /// The first minor version without it: 32 for `1.32`.
    pub removed_in: u16,
}

/// The conditions that a node must meet in several checks in a row before a rolling change continues with the next node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settle {
    pub node: NodeName,
    /// The wanted kubelet version; `None` for any.
    pub kubelet: Option<KubeVersion>,
    /// Whether the node runs an API server.
    pub control_plane: bool,
    /// The wanted version of a control plane's static pods; `None` for any.
    pub servers: Option<KubeVersion>,
    /// How many members the node's own etcd member must report; `None` if the node has none.
    pub members: Option<usize>,
    /// How many checks in a row must succeed.
    pub checks: u32,
    /// What may report that a static pod is healthy.
    pub source: HealthSource,
    /// Whether the machine may just have booted.
    pub rebooted: bool,
}

/// What may report that a static pod is healthy. The kubelet probes it for the first time ten to twenty seconds after its
/// start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HealthSource {
    /// The kubelet or the pod's own health endpoint. Used if the run continues and waits for the kubelet at its end.
    Any,
    Kubelet,
}

/// What a rolling change may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RollTerms {
    pub drain: DrainPolicy,
    pub max_unavailable: MaxUnavailable,
    /// How many workers may fail before no new batch starts.
    pub max_failed: usize,
}

impl RollTerms {
    /// One worker at a time, and stop at the first failure.
    pub fn with(drain: DrainPolicy) -> Self {
        Self { drain, max_unavailable: MaxUnavailable::Number(1), max_failed: 0 }
    }
}

impl Default for RollTerms {
    fn default() -> Self {
        Self::with(DrainPolicy::default())
    }
}

/// How many workers may be unavailable at once: a number or a percentage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MaxUnavailable {
    Number(usize),
    Percent(usize),
}

impl MaxUnavailable {
    /// The number for this many workers, at least one. Percentages are rounded down, as in Kubernetes.
    pub fn of(self, workers: usize) -> usize {
        match self {
            Self::Number(number) => number,
            Self::Percent(percent) => workers * percent / 100,
        }
        .max(1)
    }
}

impl FromStr for MaxUnavailable {
    type Err = Invalid;

    /// Accepts `2` or `25%`.
    fn from_str(text: &str) -> Result<Self, Invalid> {
        let refused = || {
            Invalid::new(format!("`{}` is not a valid number of workers", text.escape_debug()))
                .hint("use a number above 0, or a percentage from 1% to 100%")
        };
        let number = |text: &str| text.parse::<usize>().ok().filter(|number| *number > 0).ok_or_else(refused);
        let Some(percent) = text.strip_suffix('%') else { return Ok(Self::Number(number(text)?)) };
        match number(percent)? {
            percent @ ..=100 => Ok(Self::Percent(percent)),
            _ => Err(refused()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn at_least_one_worker_at_a_time() {
        let of = |text: &str, workers| text.parse::<MaxUnavailable>().unwrap().of(workers);
        assert_eq!((of("1", 5), of("3", 2), of("25%", 10), of("10%", 5), of("100%", 4)), (1, 3, 2, 1, 4));
        for bad in ["0", "", "-1", "0%", "101%", "x", "1.5"] {
            assert!(bad.parse::<MaxUnavailable>().is_err(), "{bad}");
        }
    }
}
