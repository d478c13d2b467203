//! Draining a node: which pods leave, and which would lose data. Pure.

use std::{collections::BTreeSet, fmt};

use serde::{Deserialize, Serialize};

use crate::model::value::timeout::Timeout;

/// Annotation of nodes that kbootstrap cordoned, so that it doesn't uncordon nodes that someone else cordoned.
pub const CORDONED: &str = "kbootstrap/cordoned";

/// What happens to pods that are still on the node when the time is up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OnBlocked {
    /// The drain stops, and the node accepts pods again.
    #[default]
    Abort,
    /// They are deleted despite PodDisruptionBudgets, webhooks and their grace periods.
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
    /// Those of its containers, init containers and volumes.
    pub images: Vec<String>,
    /// Whether it is the mirror pod of a static pod, which the kubelet runs on its own.
    pub mirror: bool,
    /// Whether its containers have ended for good.
    pub ended: bool,
    /// Whether it is being deleted.
    pub going: bool,
    /// What keeps it in the API after its containers have ended.
    pub finalizers: Vec<String>,
    /// Data that is lost with the pod.
    pub local: Vec<Loss>,
    /// The names of volumes on this node's disk. If the pod is evicted, its replacement waits for this node.
    pub kept: Vec<String>,
    /// PodDisruptionBudgets that currently don't allow its eviction.
    pub held_by: Vec<String>,
}

/// What an eviction loses. The operator accepts each kind separately.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub enum Loss {
    /// The pod itself, because it has no controller.
    Pod,
    /// The `emptyDir` with this name.
    EmptyDir(String),
    /// The PersistentVolume with this name.
    Volume(String),
}

impl Loss {
    /// The option that accepts it.
    const fn option(&self) -> &'static str {
        match self {
            Self::Pod => "--delete-unmanaged-pods",
            Self::EmptyDir(_) => "--delete-emptydir-data",
            Self::Volume(_) => ALL_LOSSES,
        }
    }

    /// Several of them in one line.
    pub fn listed<'a>(losses: impl IntoIterator<Item = &'a Self>) -> String {
        let words = |loss: &Self| match loss {
            Self::Pod => "it has no controller that would re-create it".to_owned(),
            Self::EmptyDir(name) => format!("emptyDir {name}"),
            Self::Volume(name) => format!("local volume {name}"),
        };
        losses.into_iter().map(words).collect::<Vec<_>>().join(", ")
    }
}

/// The taint that makes Kubernetes delete the pods of a node that isn't Ready, and detach their volumes.
pub const OUT_OF_SERVICE: &str = "node.kubernetes.io/out-of-service";

const ALL_LOSSES: &str = "--delete-local-data";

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
    /// It is evicted, and this is lost.
    Loses(Vec<Loss>),
}

/// The namespace of the health check's pods. Earlier releases had one for each check, with this prefix.
pub const HEALTH_CHECK_NAMESPACE: &str = "kbootstrap-health-check";

impl NodePod {
    /// What a drain does with this pod, if its node `returns` afterwards or leaves the cluster.
    pub fn fate(&self, returns: bool) -> Fate {
        let kept = self.kept.iter().filter(|_| !returns).cloned().map(Loss::Volume);
        let lost: Vec<Loss> = self.local.iter().cloned().chain(kept).collect();
        let is_suffix_of_a_check = |rest: &str| rest.is_empty() || rest.starts_with('-');
        match self.controller.as_deref() {
            _ if self.mirror => Fate::Stays,
            Some("DaemonSet") => Fate::Stays,
            // Pods that have ended don't need the node any more.
            _ if self.ended => Fate::Leaves,
            // Left by an interrupted health check.
            _ if self.namespace.strip_prefix(HEALTH_CHECK_NAMESPACE).is_some_and(is_suffix_of_a_check) => Fate::Leaves,
            _ if self.namespace.starts_with(crate::model::former::HEALTH_CHECK_NAMESPACE) => Fate::Leaves,
            None => {
                // Whoever gives up a pod also gives up its `emptyDir`.
                let volumes = lost.into_iter().filter(|loss| matches!(loss, Loss::Volume(_)));
                Fate::Loses(std::iter::once(Loss::Pod).chain(volumes).collect())
            }
            Some(_) if !lost.is_empty() => Fate::Loses(lost),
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
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct DrainPolicy {
    pub on_blocked: OnBlocked,
    /// Accepts every [`Loss`].
    pub delete_local_data: bool,
    pub delete_emptydir_data: bool,
    pub delete_unmanaged_pods: bool,
    /// How long the pods of one node have to leave.
    pub timeout: Timeout,
}

impl Default for DrainPolicy {
    fn default() -> Self {
        Self {
            on_blocked: OnBlocked::Abort,
            delete_local_data: false,
            delete_emptydir_data: false,
            delete_unmanaged_pods: false,
            timeout: Timeout::secs(300),
        }
    }
}

/// The pods that must not be evicted, and how to allow it.
#[derive(Debug, PartialEq, Eq)]
pub struct Unaccepted {
    /// One line for each, with what it would lose.
    pub pods: Vec<String>,
    pub hint: String,
}

impl DrainPolicy {
    fn accepts(&self, loss: &Loss) -> bool {
        self.delete_local_data
            || match loss {
                Loss::Pod => self.delete_unmanaged_pods,
                Loss::EmptyDir(_) => self.delete_emptydir_data,
                Loss::Volume(_) => false,
            }
    }

    /// `None` if all of these pods may be evicted.
    pub fn unaccepted<'a>(&self, pods: impl IntoIterator<Item = &'a NodePod>, returns: bool) -> Option<Unaccepted> {
        let (mut lines, mut options) = (Vec::new(), BTreeSet::new());
        for pod in pods.into_iter().filter(|pod| !pod.going) {
            let Fate::Loses(mut losses) = pod.fate(returns) else { continue };
            losses.retain(|loss| !self.accepts(loss));
            if !losses.is_empty() {
                options.extend(losses.iter().map(Loss::option));
                lines.push(format!("{pod} ({})", Loss::listed(&losses)));
            }
        }
        let how = if options.contains(ALL_LOSSES) {
            format!("pass {ALL_LOSSES}")
        } else {
            let keys: Vec<String> = options.iter().map(|option| format!("`{} = true`", &option[2..])).collect();
            let options: Vec<&str> = options.into_iter().collect();
            format!("pass {}, or set {} under [drain]", options.join(" "), keys.join(" and "))
        };
        let hint = format!("move them yourself, or accept the loss: {how}");
        (!lines.is_empty()).then_some(Unaccepted { pods: lines, hint })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pod(controller: Option<&str>) -> NodePod {
        NodePod {
            namespace: "a".into(),
            name: "b".into(),
            controller: controller.map(String::from),
            ..NodePod::default()
        }
    }

    fn cache() -> NodePod {
        NodePod { local: vec![Loss::EmptyDir("cache".into())], ..pod(Some("StatefulSet")) }
    }

    #[test]
    fn pods_leave_stay_or_lose_data() {
        assert_eq!(pod(Some("ReplicaSet")).fate(true), Fate::Leaves);
        assert_eq!(pod(Some("DaemonSet")).fate(true), Fate::Stays);
        assert_eq!(NodePod { mirror: true, ..pod(Some("Node")) }.fate(true), Fate::Stays);
        assert_eq!(NodePod { controller: None, ..cache() }.fate(true), Fate::Loses(vec![Loss::Pod]));
        assert_eq!(cache().fate(true), Fate::Loses(cache().local));
        assert_eq!(NodePod { ended: true, ..cache() }.fate(true), Fate::Leaves);
        let database = NodePod { kept: vec!["pvc-1".into()], ..pod(Some("StatefulSet")) };
        assert_eq!(database.fate(true), Fate::Leaves);
        assert_eq!(database.fate(false), Fate::Loses(vec![Loss::Volume("pvc-1".into())]));
        assert_eq!(NodePod { ended: true, ..pod(None) }.fate(true), Fate::Leaves);
        let leaves = |rest| {
            NodePod { namespace: format!("{HEALTH_CHECK_NAMESPACE}{rest}"), ..pod(None) }.fate(true) == Fate::Leaves
        };
        assert_eq!(["", "-1a2b3", "er"].map(leaves), [true, true, false]);
    }

    #[test]
    fn each_kind_of_loss_is_a_decision_of_its_own() {
        let pods = [cache(), pod(None), NodePod { kept: vec!["pvc-1".into()], ..pod(Some("StatefulSet")) }];
        let scratch = DrainPolicy { delete_emptydir_data: true, ..DrainPolicy::default() };
        let left = scratch.unaccepted(&pods, true).unwrap();
        assert_eq!(left.pods, ["a/b (it has no controller that would re-create it)"]);
        assert!(
            left.hint.ends_with("pass --delete-unmanaged-pods, or set `delete-unmanaged-pods = true` under [drain]")
        );
        let unmanaged = DrainPolicy { delete_unmanaged_pods: true, ..DrainPolicy::default() };
        assert_eq!(unmanaged.unaccepted(&pods, true).unwrap().pods, ["a/b (emptyDir cache)"]);
        let both = DrainPolicy { delete_unmanaged_pods: true, ..scratch };
        assert_eq!(both.unaccepted(&pods, true), None);
        assert!(both.unaccepted(&pods, false).unwrap().hint.ends_with("pass --delete-local-data"));
        assert_eq!(DrainPolicy { delete_local_data: true, ..DrainPolicy::default() }.unaccepted(&pods, false), None);
    }
}
