//! Draining a node: which pods leave, and which would lose data. Pure.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Annotation of nodes that kbootstrap cordoned, so that it doesn't uncordon nodes that someone else cordoned.
pub const CORDONED: &str = "kbootstrap/cordoned";

/// What happens to a pod that a PodDisruptionBudget still protects when the time is up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OnBlocked {
    /// The drain stops, and the node accepts pods again.
    #[default]
    Abort,
    /// The pod is deleted despite its PodDisruptionBudget.
    Force,
}

/// What a drain needs to know about a pod.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct NodePod {
    pub namespace: String,
    pub name: String,
    pub uid: String,
    /// Kind of the object that re-creates it: `ReplicaSet`, `DaemonSet`; `None` if nothing does.
    pub controller: Option<String>,
    /// Whether it is the mirror pod of a static pod, which the kubelet runs on its own.
    pub mirror: bool,
    /// Whether its containers have ended for good.
    pub ended: bool,
    /// Whether it is being deleted.
    pub going: bool,
    /// Data that is lost with the pod: `emptyDir cache`.
    pub local: Vec<String>,
    /// Volumes on this node's disk. If the pod is evicted, its replacement waits for this node: `local volume pvc-1`.
    pub kept: Vec<String>,
    /// PodDisruptionBudgets that currently don't allow its eviction.
    pub held_by: Vec<String>,
}

/// A PersistentVolume with its data on one node's disks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeVolume {
    pub name: String,
    /// `namespace/name` of the claim that has it, or last had it.
    pub claim: Option<String>,
    /// Its folder or device, unless a CSI driver manages it.
    pub path: Option<String>,
}

impl fmt::Display for NodeVolume {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let claim = self.claim.as_ref().map_or_else(|| "no claim".to_owned(), |claim| format!("claim {claim}"));
        let path = self.path.as_ref().map(|path| format!(", in {path}")).unwrap_or_default();
        write!(f, "{} ({claim}{path})", self.name)
    }
}

/// What a drain does with a pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fate {
    /// It belongs to the node and stays: static pods and pods of DaemonSets.
    Stays,
    /// It is evicted, and its controller starts a replacement.
    Leaves,
    /// It is evicted, and this data is lost.
    Loses(String),
}

/// Prefix of the namespaces for the health check's pods. Each is deleted with everything in it.
pub const HEALTH_CHECK_NAMESPACE: &str = "kbootstrap-health-check-";

impl NodePod {
    /// What a drain does with this pod, if its node `returns` afterwards or leaves the cluster.
    pub fn fate(&self, returns: bool) -> Fate {
        let kept = self.kept.iter().filter(|_| !returns);
        let lost: Vec<&str> = self.local.iter().chain(kept).map(String::as_str).collect();
        match self.controller.as_deref() {
            _ if self.mirror => Fate::Stays,
            Some("DaemonSet") => Fate::Stays,
            // Pods that have ended don't need the node any more.
            _ if self.ended => Fate::Leaves,
            // Pods of our own health check, whose namespace is being deleted.
            _ if self.namespace.starts_with(HEALTH_CHECK_NAMESPACE) => Fate::Leaves,
            _ if self.namespace.starts_with(super::former::HEALTH_CHECK_NAMESPACE) => Fate::Leaves,
            None => Fate::Loses("it has no controller that would re-create it".to_owned()),
            Some(_) if !lost.is_empty() => Fate::Loses(lost.join(", ")),
            Some(_) => Fate::Leaves,
        }
    }
}

impl fmt::Display for NodePod {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.namespace, self.name)
    }
}

impl OnBlocked {
    /// The value on the command line.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Abort => "abort",
            Self::Force => "force",
        }
    }
}

/// How nodes are drained.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DrainPolicy {
    pub on_blocked: OnBlocked,
    /// Whether pods that lose data may be evicted.
    pub delete_local_data: bool,
    /// How many seconds the pods of one node have to leave.
    pub timeout_s: u32,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pod(controller: Option<&str>) -> NodePod {
        NodePod { controller: controller.map(String::from), ..NodePod::default() }
    }

    #[test]
    fn pods_leave_stay_or_lose_data() {
        assert_eq!(pod(Some("ReplicaSet")).fate(true), Fate::Leaves);
        assert_eq!(pod(Some("DaemonSet")).fate(true), Fate::Stays);
        assert_eq!(NodePod { mirror: true, ..pod(Some("Node")) }.fate(true), Fate::Stays);
        assert!(matches!(pod(None).fate(true), Fate::Loses(why) if why.contains("no controller")));
        let cache = NodePod { local: vec!["emptyDir cache".into()], ..pod(Some("StatefulSet")) };
        assert_eq!(cache.fate(true), Fate::Loses("emptyDir cache".into()));
        assert_eq!(NodePod { ended: true, ..cache }.fate(true), Fate::Leaves);
        let database = NodePod { kept: vec!["local volume pvc-1".into()], ..pod(Some("StatefulSet")) };
        assert_eq!(database.fate(true), Fate::Leaves);
        assert_eq!(database.fate(false), Fate::Loses("local volume pvc-1".into()));
        assert_eq!(NodePod { ended: true, ..pod(None) }.fate(true), Fate::Leaves);
    }
}
