//! The state of a running cluster, as reported by its API and etcd. Unknown is not absent.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::Serialize;
use serde_json::Value;

use super::{facts::ClusterIdentity, faults::Faults};
use crate::model::{
    platform::manifest::LiveSets,
    run::op::NodeTaint,
    spec::runtime::RuntimeKind,
    value::{name::NodeName, net::Cidr},
};

/// Annotation of a node: the keys of the labels that kbootstrap set, separated by commas.
pub const OWNED_LABELS: &str = "kbootstrap/labels";
/// Annotation of a node: the taints that kbootstrap set, as `key:Effect`, separated by commas.
pub const OWNED_TAINTS: &str = "kbootstrap/taints";

/// What is known about the cluster.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case", tag = "state")]
pub enum Cluster {
    /// Every control plane in the inventory answered, and none has cluster state.
    Absent,
    /// `kubeadm init` started on this node and didn't finish: either the API or the local etcd reports that `kubeadm-config` is
    /// missing, or etcd never wrote anything.
    HalfFormed {
        node: NodeName,
        reason: String,
    },
    Live(Box<Live>),
    /// Anything else: a timeout, a refusal, no quorum, an unreachable node. Never leads to an init, a reset or a removal.
    Unknown {
        reason: String,
    },
}

impl Cluster {
    /// The cluster, if its API answered.
    pub fn live(&self) -> Option<&Live> {
        match self {
            Self::Live(live) => Some(live),
            _ => None,
        }
    }
}

/// A cluster whose API answers.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Live {
    /// ConfigMap `kube-system/kbootstrap`; `None` if it isn't written yet, or if kbootstrap didn't create the cluster.
    pub identity: Option<ClusterIdentity>,
    /// Version of the API server that answered: `v1.30.14`.
    pub version: String,
    pub nodes: BTreeMap<NodeName, LiveNode>,
    /// `ClusterConfiguration` of ConfigMap `kube-system/kubeadm-config`, as JSON.
    pub kubeadm_config: Option<Value>,
    /// `KubeletConfiguration` of ConfigMap `kube-system/kubelet-config`, as JSON.
    pub kubelet_config: Option<Value>,
    /// `KubeProxyConfiguration` of ConfigMap `kube-system/kube-proxy`, as JSON.
    pub kube_proxy_config: Option<Value>,
    /// Whether ConfigMap `kube-public/cluster-info` exists, which init creates in its phase `bootstrap-token`.
    pub cluster_info: bool,
    /// The requested objects; `None` for those that don't exist.
    pub objects: BTreeMap<ObjectRef, Option<Value>>,
    /// The user's manifests.
    #[serde(skip)]
    pub sets: LiveSets,
    /// Pods of kubeadm's static manifests by node and component (`kube-apiserver`, `etcd`).
    #[serde(skip)]
    pub static_pods: BTreeMap<(NodeName, String), PodSeen>,
    /// CoreDNS's Deployment, which init creates in its last phase.
    pub coredns: Option<Rollout>,
    /// CoreDNS's pods by name.
    pub coredns_pods: BTreeMap<String, PodSeen>,
    /// DaemonSets that the cluster needs, by `namespace/name`: kube-proxy and those that kbootstrap applied.
    pub daemon_sets: BTreeMap<String, Rollout>,
    /// Ids of kbootstrap's bootstrap tokens that still exist.
    pub tokens: Vec<String>,
    /// The nodes that still need test pods: they are new, or their last health check didn't succeed.
    #[serde(skip)]
    pub untested: BTreeSet<NodeName>,
    #[serde(skip)]
    pub faults: Faults,
}

impl Live {
    /// Whether the cluster has this node, and it's Ready.
    pub fn is_ready(&self, name: &NodeName) -> bool {
        self.nodes.get(name).is_some_and(|node| node.ready)
    }

    /// The pods of CoreDNS by name. Those of a deleted node stay in the API for about a minute, even as ready, and don't count.
    pub fn coredns_replicas(&self) -> impl Iterator<Item = (&String, &PodSeen)> {
        let exists = |node: &String| self.nodes.keys().any(|name| name.as_str() == node);
        self.coredns_pods.iter().filter(move |(_, pod)| pod.node.as_ref().is_none_or(exists))
    }
}

/// Identifies an object in the API; shown as `DaemonSet/kube-flannel/kube-flannel-ds`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ObjectRef {
    /// `v1`, `apps/v1`.
    pub api_version: String,
    pub kind: String,
    /// `None` for cluster-scoped objects.
    pub namespace: Option<String>,
    pub name: String,
}

impl ObjectRef {
    /// Identifies the object of a manifest; `None` if apiVersion, kind or name is missing.
    pub fn of(object: &Value) -> Option<Self> {
        let text = |pointer: &str| object.pointer(pointer)?.as_str().map(String::from);
        Some(Self {
            api_version: text("/apiVersion")?,
            kind: text("/kind")?,
            namespace: text("/metadata/namespace"),
            name: text("/metadata/name")?,
        })
    }

    /// The API group. Empty for the core API.
    pub fn group(&self) -> &str {
        self.api_version.split_once('/').map_or("", |(group, _)| group)
    }

    /// What identifies the object in every version of its API.
    pub fn identity(&self) -> Identity<'_> {
        (self.group(), &self.kind, self.namespace.as_deref(), &self.name)
    }
}

/// Group, kind, namespace and name of an object.
pub type Identity<'a> = (&'a str, &'a str, Option<&'a str>, &'a str);

impl fmt::Display for ObjectRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.namespace {
            Some(namespace) => write!(f, "{}/{namespace}/{}", self.kind, self.name),
            None => write!(f, "{}/{}", self.kind, self.name),
        }
    }
}

impl Serialize for ObjectRef {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// What health checks need to know about a pod.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct PodSeen {
    /// The node that it is bound to, if any.
    pub node: Option<String>,
    /// The first container's image, as written in the pod's manifest.
    pub image: String,
    pub ready: bool,
    /// Whether it is being deleted.
    pub going: bool,
    /// Why it isn't ready: a container's waiting reason, or the scheduler's message.
    pub why: Option<String>,
    /// RFC 3339, so sorting the text sorts by age.
    pub created: String,
}

impl PodSeen {
    /// The image's tag, without its digest.
    pub fn tag(&self) -> &str {
        let image = self.image.split('@').next().unwrap_or_default();
        image.rsplit('/').next().and_then(|name| name.split_once(':')).map_or("latest", |(_, tag)| tag)
    }
}

/// The progress of a DaemonSet or Deployment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Rollout {
    /// Whether its controller has seen the newest specification.
    pub observed: bool,
    pub desired: u32,
    /// Pods that match the newest specification.
    pub updated: u32,
    pub available: u32,
}

impl Rollout {
    /// Whether every wanted pod matches the newest specification and is available. Not done if no pods are wanted, which is the
    /// state of a DaemonSet right after it was created.
    pub fn is_done(&self) -> bool {
        self.observed && self.desired > 0 && self.updated >= self.desired && self.available >= self.desired
    }
}

/// A Node object.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct LiveNode {
    /// Changes when a node joins again with the same name.
    #[serde(skip)]
    pub uid: String,
    pub ready: bool,
    /// The message of the Ready condition if the node isn't ready.
    pub why: Option<String>,
    pub kubelet: String,
    /// The container runtime that its kubelet reports, if kbootstrap knows it.
    pub runtime: Option<RuntimeKind>,
    pub machine_id: String,
    /// The boot of the machine that its kubelet last reported from.
    #[serde(skip)]
    pub boot_id: String,
    pub internal_ips: Vec<String>,
    /// Its shares of the pod networks.
    #[serde(skip)]
    pub pod_cidrs: Vec<Cidr>,
    pub labels: BTreeMap<String, String>,
    pub taints: Vec<NodeTaint>,
    /// Keys of labels that kbootstrap set ([`OWNED_LABELS`]).
    pub owned_labels: Vec<String>,
    /// Taints that kbootstrap set, as `key:Effect` ([`OWNED_TAINTS`]).
    pub owned_taints: Vec<String>,
    pub unschedulable: bool,
    /// Whether kbootstrap cordoned it ([`CORDONED`](crate::model::kubernetes::drain::CORDONED)).
    pub cordoned: bool,
}

impl LiveNode {
    pub fn is_fenced(&self) -> bool {
        self.taints.iter().any(|taint| taint.key == crate::model::kubernetes::drain::OUT_OF_SERVICE)
    }

    /// Whether kubeadm labelled it as a control plane.
    pub fn is_control_plane(&self) -> bool {
        self.labels.contains_key("node-role.kubernetes.io/control-plane")
    }

    /// Whether an interrupted run cordoned it, and nobody has uncordoned it since.
    pub fn is_left_cordoned(&self) -> bool {
        self.cordoned && self.unschedulable
    }

    /// Whether system pods that tolerate the control plane taint, such as CoreDNS, get scheduled here.
    pub fn takes_system_pods(&self) -> bool {
        self.ready && !self.unschedulable && self.repelling_taints().next().is_none()
    }

    /// Whether a taint keeps system pods off that Kubernetes won't remove when the node's condition changes.
    pub fn is_reserved(&self) -> bool {
        self.repelling_taints().any(|taint| !taint.key.starts_with("node.kubernetes.io/"))
    }

    /// `PreferNoSchedule` counts, because the scheduler gives it more weight than the wish of replicas to be apart.
    fn repelling_taints(&self) -> impl Iterator<Item = &NodeTaint> {
        self.taints.iter().filter(|taint| taint.key != "node-role.kubernetes.io/control-plane")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rollout_is_done_when_all_pods_are_new_and_available() {
        let done = Rollout { observed: true, desired: 2, updated: 2, available: 2 };
        assert!(done.is_done());
        for other in [
            Rollout { observed: false, ..done.clone() },
            Rollout { desired: 3, ..done.clone() },
            Rollout { updated: 1, ..done.clone() },
            Rollout { available: 1, ..done.clone() },
            Rollout::default(),
            Rollout { observed: true, ..Rollout::default() },
        ] {
            assert!(!other.is_done(), "{other:?}");
        }
    }

    #[test]
    fn tags_of_images() {
        for (image, wanted) in [
            ("registry.k8s.io/kube-apiserver:v1.30.14", "v1.30.14"),
            ("r:5000/x", "latest"),
            ("r:5000/x:v1@sha256:ab", "v1"),
        ] {
            assert_eq!(PodSeen { image: image.into(), ..PodSeen::default() }.tag(), wanted);
        }
    }

    #[test]
    fn system_pods_run_on_ready_nodes_without_taints() {
        let taint = |key: &str, effect: &str| NodeTaint { key: key.into(), value: None, effect: effect.into() };
        let node = LiveNode { ready: true, ..LiveNode::default() };
        let tainted = |taint| LiveNode { taints: vec![taint], ..node.clone() };
        assert!(node.takes_system_pods());
        assert!(tainted(taint("node-role.kubernetes.io/control-plane", "NoSchedule")).takes_system_pods());
        assert!(!tainted(taint("a", "PreferNoSchedule")).takes_system_pods());
        assert!(!tainted(taint("node.kubernetes.io/not-ready", "NoSchedule")).takes_system_pods());
        assert!(!LiveNode { unschedulable: true, ..node.clone() }.takes_system_pods());
        assert!(!LiveNode::default().takes_system_pods());
    }
}
