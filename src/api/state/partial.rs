//! API objects with only the fields that are needed, to save memory and time with a thousand nodes.

use std::borrow::Cow;
use std::collections::BTreeMap;

use ::kube::Resource;
use ::kube::core::{ClusterResourceScope, NamespaceResourceScope, ObjectMeta};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use serde::Deserialize;

use super::resource::resource;
use crate::api::storage::volume::LocalVolume;
use crate::model::kubernetes::drain::{CORDONED, Loss, NodePod};
use crate::model::run::op::NodeTaint;
use crate::model::spec::runtime::RuntimeKind;
use crate::model::state::live::{LiveNode, OWNED_LABELS, OWNED_TAINTS, PodSeen, Rollout};

resource!(Node, ClusterResourceScope, "", "nodes");
resource!(Pod, NamespaceResourceScope, "", "pods");
resource!(DaemonSet, NamespaceResourceScope, "apps", "daemonsets");
resource!(Deployment, NamespaceResourceScope, "apps", "deployments");

/// A condition of a node or pod.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct Condition {
    r#type: String,
    status: String,
    message: Option<String>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Node {
    metadata: ObjectMeta,
    spec: NodeSpec,
    status: NodeStatus,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct NodeSpec {
    taints: Vec<NodeTaint>,
    unschedulable: bool,
    #[serde(rename = "podCIDRs")]
    pod_cidrs: Vec<String>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct NodeStatus {
    conditions: Vec<Condition>,
    addresses: Vec<Address>,
    node_info: NodeInfo,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct Address {
    r#type: String,
    address: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct NodeInfo {
    kubelet_version: String,
    /// `containerd://1.7.24`.
    container_runtime_version: String,
    #[serde(rename = "machineID")]
    machine_id: String,
    #[serde(rename = "bootID")]
    boot_id: String,
}

impl Node {
    pub(crate) fn live(self) -> LiveNode {
        let condition = self.status.conditions.into_iter().find(|condition| condition.r#type == "Ready");
        let ready = condition.as_ref().is_some_and(|condition| condition.status == "True");
        let words = || condition.and_then(|condition| condition.message).filter(|text| !text.is_empty());
        let annotations = self.metadata.annotations.unwrap_or_default();
        let owned = |key: &str| -> Vec<String> {
            let list = annotations.get(key).map_or("", String::as_str);
            list.split(',').filter(|key| !key.is_empty()).map(String::from).collect()
        };
        LiveNode {
            uid: self.metadata.uid.unwrap_or_default(),
            ready,
            why: if ready { None } else { Some(words().unwrap_or_else(|| String::from("its kubelet doesn't report"))) },
            kubelet: self.status.node_info.kubelet_version,
            runtime: RuntimeKind::reported(&self.status.node_info.container_runtime_version),
            machine_id: self.status.node_info.machine_id,
            boot_id: self.status.node_info.boot_id,
            internal_ips: (self.status.addresses.into_iter())
                .filter(|address| address.r#type == "InternalIP")
                .map(|address| address.address)
                .collect(),
            pod_cidrs: self.spec.pod_cidrs.iter().filter_map(|cidr| cidr.parse().ok()).collect(),
            owned_labels: owned(OWNED_LABELS),
            owned_taints: owned(OWNED_TAINTS),
            labels: self.metadata.labels.unwrap_or_default(),
            taints: self.spec.taints,
            unschedulable: self.spec.unschedulable,
            cordoned: annotations.contains_key(CORDONED),
        }
    }
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Pod {
    pub(crate) metadata: ObjectMeta,
    spec: PodSpec,
    status: PodStatus,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct PodSpec {
    node_name: Option<String>,
    containers: Vec<Container>,
    init_containers: Vec<Container>,
    volumes: Vec<Volume>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Volume {
    name: String,
    empty_dir: Option<EmptyDir>,
    persistent_volume_claim: Option<Claim>,
    image: Option<ImageVolume>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct ImageVolume {
    reference: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(in crate::api) struct EmptyDir {
    /// Empty for the node's disk. In memory, the content wouldn't survive a reboot either.
    pub medium: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(in crate::api) struct Claim {
    pub claim_name: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct Container {
    image: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct PodStatus {
    phase: String,
    conditions: Vec<Condition>,
    container_statuses: Vec<ContainerStatus>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct ContainerStatus {
    name: String,
    /// `containerd://ID`.
    #[serde(rename = "containerID")]
    id: String,
    state: ContainerState,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct ContainerState {
    waiting: Option<Reason>,
    terminated: Option<Reason>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Reason {
    reason: String,
    message: Option<String>,
    exit_code: i32,
}

impl Pod {
    pub(crate) fn name(&self) -> String {
        self.metadata.name.clone().unwrap_or_default()
    }

    /// The value of a label.
    pub(crate) fn label(&self, key: &str) -> Option<&str> {
        self.metadata.labels.as_ref()?.get(key).map(String::as_str)
    }

    /// The DaemonSet that it belongs to, as `namespace/name`.
    pub(crate) fn daemon_set(&self) -> Option<String> {
        let owner = self.metadata.owner_references.iter().flatten().find(|owner| owner.kind == "DaemonSet")?;
        Some(format!("{}/{}", self.metadata.namespace.as_deref()?, owner.name))
    }

    /// The ids of its containers, as `crictl` prints them.
    pub(crate) fn container_ids(&self) -> impl Iterator<Item = &str> {
        self.status.container_statuses.iter().map(|container| container.id.rsplit('/').next().unwrap_or_default())
    }

    /// `Pending`, `Running`, `Succeeded`, `Failed`.
    pub(crate) fn phase(&self) -> &str {
        &self.status.phase
    }

    /// Terminated containers with exit status and last message.
    pub(crate) fn ended(&self) -> impl Iterator<Item = (&str, i32, &str)> {
        self.status.container_statuses.iter().filter_map(|container| {
            let end = container.state.terminated.as_ref()?;
            Some((container.name.as_str(), end.exit_code, end.message.as_deref().unwrap_or(&end.reason).trim()))
        })
    }

    /// The pod as a drain needs it. `local_claims` are the claims (`namespace/name`) with data on a single node.
    pub(crate) fn on_node(&self, local_claims: &BTreeMap<String, LocalVolume>) -> NodePod {
        let namespace = self.metadata.namespace.clone().unwrap_or_default();
        let controller = self.metadata.owner_references.iter().flatten().find(|owner| owner.controller == Some(true));
        let (mut local, mut kept) = (Vec::new(), Vec::new());
        for volume in &self.spec.volumes {
            if volume.empty_dir.as_ref().is_some_and(|folder| folder.medium.is_empty()) {
                local.push(Loss::EmptyDir(volume.name.clone()));
            }
            let claim = volume.persistent_volume_claim.as_ref();
            let claimed = claim.and_then(|claim| local_claims.get(&format!("{namespace}/{}", claim.claim_name)));
            match claimed {
                Some(LocalVolume { name, binds_pods: true }) => kept.push(name.clone()),
                Some(LocalVolume { name, binds_pods: false }) => local.push(Loss::Volume(name.clone())),
                None => {}
            }
        }
        let containers = self.spec.containers.iter().chain(&self.spec.init_containers).map(|it| it.image.clone());
        let mounted = self.spec.volumes.iter().filter_map(|it| Some(it.image.as_ref()?.reference.clone()));
        NodePod {
            name: self.name(),
            uid: self.metadata.uid.clone().unwrap_or_default(),
            controller: controller.map(|owner| owner.kind.clone()),
            images: containers.chain(mounted).collect(),
            mirror: self.metadata.annotations.iter().flatten().any(|(key, _)| key == "kubernetes.io/config.mirror"),
            ended: matches!(self.phase(), "Succeeded" | "Failed"),
            going: self.metadata.deletion_timestamp.is_some(),
            finalizers: self.metadata.finalizers.clone().unwrap_or_default(),
            local,
            kept,
            held_by: Vec::new(),
            namespace,
        }
    }

    pub(crate) fn seen(&self) -> PodSeen {
        let condition = |name: &str| self.status.conditions.iter().find(|condition| condition.r#type == name);
        let going = self.metadata.deletion_timestamp.is_some();
        let ready = !going && condition("Ready").is_some_and(|condition| condition.status == "True");
        let waiting = self.status.container_statuses.iter().find_map(|container| {
            let state = container.state.waiting.as_ref().or(container.state.terminated.as_ref())?;
            Some(match state.message.as_deref().map(str::trim) {
                Some(message) if !message.is_empty() => format!("{}: {message}", state.reason),
                _ => state.reason.clone(),
            })
        });
        let unscheduled = || {
            let scheduled = condition("PodScheduled").filter(|condition| condition.status == "False")?;
            scheduled.message.clone()
        };
        PodSeen {
            node: self.spec.node_name.clone(),
            image: self.spec.containers.first().map(|container| container.image.clone()).unwrap_or_default(),
            ready,
            going,
            why: (!ready).then(|| {
                let going = going.then(|| String::from("it's being deleted"));
                going.or(waiting).or_else(unscheduled).unwrap_or_else(|| String::from("it isn't ready yet"))
            }),
            created: self.metadata.creation_timestamp.as_ref().map(|time| time.0.to_string()).unwrap_or_default(),
        }
    }
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct DaemonSet {
    pub(crate) metadata: ObjectMeta,
    spec: DaemonSetSpec,
    status: DaemonSetStatus,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct DaemonSetSpec {
    selector: LabelSelector,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct DaemonSetStatus {
    observed_generation: i64,
    desired_number_scheduled: u32,
    updated_number_scheduled: u32,
    number_available: u32,
}

impl DaemonSet {
    /// `namespace/name`.
    pub(crate) fn key(&self) -> String {
        let part = |text: &Option<String>| text.clone().unwrap_or_default();
        format!("{}/{}", part(&self.metadata.namespace), part(&self.metadata.name))
    }

    pub(crate) fn selector(&self) -> LabelSelector {
        self.spec.selector.clone()
    }

    /// Whether this field manager owns any of its fields.
    pub(crate) fn is_managed_by(&self, manager: &str) -> bool {
        let mut owners = self.metadata.managed_fields.iter().flatten();
        owners.any(|owner| owner.manager.as_deref() == Some(manager))
    }

    pub(crate) fn has_label(&self, key: &str) -> bool {
        self.metadata.labels.iter().any(|labels| labels.contains_key(key))
    }

    pub(crate) fn rollout(&self) -> Rollout {
        Rollout {
            observed: self.status.observed_generation >= self.metadata.generation.unwrap_or(0),
            desired: self.status.desired_number_scheduled,
            updated: self.status.updated_number_scheduled,
            available: self.status.number_available,
        }
    }
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Deployment {
    metadata: ObjectMeta,
    spec: DeploymentSpec,
    status: DeploymentStatus,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct DeploymentSpec {
    replicas: Option<u32>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct DeploymentStatus {
    observed_generation: i64,
    updated_replicas: u32,
    available_replicas: u32,
}

impl Deployment {
    pub(crate) fn rollout(&self) -> Rollout {
        Rollout {
            observed: self.status.observed_generation >= self.metadata.generation.unwrap_or(0),
            desired: self.spec.replicas.unwrap_or(1),
            updated: self.status.updated_replicas,
            available: self.status.available_replicas,
        }
    }
}

#[cfg(test)]
mod tests;
