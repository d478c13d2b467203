//! The parts of a pod that the scheduler reads.

use std::borrow::Cow;
use std::collections::BTreeMap;

use ::kube::Resource;
use ::kube::core::{NamespaceResourceScope, ObjectMeta};
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::{Condition, Quantities};
use crate::api::state::partial::{Claim, EmptyDir};
use crate::api::storage::volume::PersistentVolume;
use crate::api::{maintenance::node_pods::Budget, state::resource::resource};
use crate::model::capacity::load::{self, Resources, Waiting};
use crate::model::kubernetes::drain::{DrainPolicy, HEALTH_CHECK_NAMESPACE};
use crate::model::kubernetes::placement::{Avoided, HOSTNAME, Labels, NodeSelector, Placement, Rule, Toleration};

/// Many charts set it for the Kubernetes project's autoscaler.
const SAFE_TO_EVICT: &str = "cluster-autoscaler.kubernetes.io/safe-to-evict";

resource!(Pod, NamespaceResourceScope, "", "pods");

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Pod {
    metadata: ObjectMeta,
    spec: Spec,
    status: Status,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Spec {
    node_name: Option<String>,
    containers: Vec<Container>,
    init_containers: Vec<Container>,
    overhead: Quantities,
    resources: Requirements,
    node_selector: Labels,
    tolerations: Vec<Toleration>,
    affinity: Affinities,
    topology_spread_constraints: Vec<Spread>,
    resource_claims: Vec<IgnoredAny>,
    volumes: Vec<Volume>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Container {
    name: String,
    image: String,
    resources: Requirements,
    /// `Always` makes an init container a sidecar.
    restart_policy: String,
    ports: Vec<Port>,
    volume_mounts: Vec<Mount>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct Requirements {
    requests: Quantities,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Port {
    host_port: u16,
    protocol: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Mount {
    name: String,
    read_only: bool,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Affinities {
    node_affinity: Affinity<Option<NodeSelector>>,
    pod_affinity: Affinity<Vec<Together>>,
    pod_anti_affinity: Affinity<Vec<Avoided>>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct Affinity<T> {
    #[serde(rename = "requiredDuringSchedulingIgnoredDuringExecution")]
    required: T,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Together {
    topology_key: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Spread {
    topology_key: String,
    when_unsatisfiable: String,
    node_taints_policy: String,
    min_domains: u32,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Volume {
    name: String,
    empty_dir: Option<EmptyDir>,
    host_path: Option<IgnoredAny>,
    persistent_volume_claim: Option<Claim>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Status {
    phase: String,
    nominated_node_name: Option<String>,
    conditions: Vec<Condition>,
    container_statuses: Vec<ContainerStatus>,
    init_container_statuses: Vec<ContainerStatus>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct ContainerStatus {
    name: String,
    #[serde(rename = "imageID")]
    image_id: String,
}

/// What pods refer to.
pub struct Around<'a> {
    /// By `namespace/name`.
    pub claims: BTreeMap<String, &'a PersistentVolume>,
    pub budgets: &'a [Budget],
    pub drain: DrainPolicy,
}

impl Pod {
    /// `None` if it has ended.
    pub fn load(self, around: &Around<'_>) -> Option<load::Pod> {
        if matches!(self.status.phase.as_str(), "Succeeded" | "Failed") {
            return None;
        }
        let container = |own: &Container| {
            let mut statuses = self.status.container_statuses.iter().chain(&self.status.init_container_statuses);
            load::Container {
                name: own.name.clone(),
                requests: Resources::parse(&own.resources.requests).size,
                image: own.image.clone(),
                image_id: statuses.find(|it| it.name == own.name).map(|it| it.image_id.clone()).unwrap_or_default(),
            }
        };
        let (kind, name) = self.workload();
        Some(load::Pod {
            workload: format!("{kind}/{name}"),
            stays: kind == "DaemonSet" || self.annotation("kubernetes.io/config.mirror").is_some(),
            pinned: self.pinned(around),
            is_safe_to_evict: self.is_safe_to_evict(),
            waiting: self.waiting(),
            requests: self.requests(),
            containers: self.containers().map(container).collect(),
            placement: self.placement(around),
            // Other pods are being preempted for it there.
            node: self.spec.node_name.or(self.status.nominated_node_name),
            namespace: self.metadata.namespace?,
            name: self.metadata.name?,
            labels: self.metadata.labels.unwrap_or_default(),
        })
    }

    fn containers(&self) -> impl Iterator<Item = &Container> {
        self.spec.init_containers.iter().chain(&self.spec.containers)
    }

    fn annotation(&self, key: &str) -> Option<&str> {
        self.metadata.annotations.as_ref()?.get(key).map(String::as_str)
    }

    fn is_safe_to_evict(&self) -> bool {
        // An interrupted health check leaves its pods behind.
        self.annotation(SAFE_TO_EVICT) == Some("true")
            || self.metadata.namespace.as_deref() == Some(HEALTH_CHECK_NAMESPACE)
    }

    fn volumes<'a>(&self, around: &Around<'a>) -> impl Iterator<Item = &'a PersistentVolume> {
        let namespace = self.metadata.namespace.as_deref().unwrap_or_default();
        let claims = self.spec.volumes.iter().filter_map(|volume| volume.persistent_volume_claim.as_ref());
        claims.filter_map(move |claim| around.claims.get(&format!("{namespace}/{}", claim.claim_name)).copied())
    }

    fn workload(&self) -> (&str, &str) {
        let mut owners = self.metadata.owner_references.iter().flatten();
        let Some(owner) = owners.find(|owner| owner.controller == Some(true) && owner.kind != "Node") else {
            return ("Pod", self.metadata.name.as_deref().unwrap_or_default());
        };
        let hash = self.metadata.labels.as_ref().and_then(|labels| labels.get("pod-template-hash"));
        let deployment = hash.and_then(|hash| owner.name.strip_suffix(hash.as_str())?.strip_suffix('-'));
        deployment.map_or((&owner.kind, &owner.name), |name| ("Deployment", name))
    }

    /// Sidecars run beside all later containers. Other init containers run one at a time.
    fn requests(&self) -> Resources {
        let (mut running, mut most) = (Resources::default(), Resources::default());
        for container in &self.spec.init_containers {
            let mut now = Resources::parse(&container.resources.requests);
            now.add(&running);
            most.raise_to(&now);
            if container.restart_policy == "Always" {
                running = now;
            }
        }
        self.spec.containers.iter().for_each(|it| running.add(&Resources::parse(&it.resources.requests)));
        most.raise_to(&running);
        // The API server makes sure that the pod's own requests cover those of its containers.
        most.raise_to(&Resources::parse(&self.spec.resources.requests));
        most.add(&Resources::parse(&self.spec.overhead));
        most
    }

    fn placement(&self, around: &Around<'_>) -> Placement {
        let Affinities { node_affinity, pod_anti_affinity, .. } = &self.spec.affinity;
        let ports = self.containers().flat_map(|it| &it.ports).filter(|port| port.host_port != 0);
        let of_volumes = self.volumes(around).filter_map(PersistentVolume::selector);
        Placement {
            node_labels: self.spec.node_selector.clone(),
            selectors: node_affinity.required.iter().chain(of_volumes).cloned().collect(),
            tolerations: self.spec.tolerations.clone(),
            host_ports: ports.map(|port| (port.host_port, port.protocol.clone())).collect(),
            avoids: pod_anti_affinity.required.clone(),
            unevaluated: self.unevaluated(),
        }
    }

    fn unevaluated(&self) -> Option<Rule> {
        let Affinities { pod_affinity, pod_anti_affinity, .. } = &self.spec.affinity;
        let spreads =
            || self.spec.topology_spread_constraints.iter().filter(|it| it.when_unsatisfiable == "DoNotSchedule");
        let rules = [
            (pod_affinity.required.iter().any(|it| it.topology_key == HOSTNAME), Rule::SameNode),
            (!pod_affinity.required.is_empty(), Rule::PodAffinity),
            (pod_anti_affinity.required.iter().any(|it| it.topology_key != HOSTNAME), Rule::ZoneAntiAffinity),
            (spreads().any(|it| it.topology_key != HOSTNAME), Rule::ZoneSpread),
            (!self.spec.resource_claims.is_empty(), Rule::DeviceClaim),
            (spreads().any(|it| it.node_taints_policy != "Honor" || it.min_domains > 1), Rule::AllNodesSpread),
            (spreads().next().is_some(), Rule::NodeSpread),
        ];
        rules.into_iter().find_map(|(holds, rule)| holds.then_some(rule))
    }

    fn pinned(&self, around: &Around<'_>) -> Option<&'static str> {
        let is_written = |volume: &Volume| {
            self.containers().flat_map(|it| &it.volume_mounts).any(|it| it.name == volume.name && !it.read_only)
        };
        let has = |is: &dyn Fn(&Volume) -> bool| self.spec.volumes.iter().any(is);
        let has_folder = has(&|it| it.empty_dir.as_ref().is_some_and(|folder| folder.medium.is_empty()));
        let (kind, minds) = (self.workload().0, !self.is_safe_to_evict());
        let reasons = [
            (minds && kind == "Pod" && !around.drain.delete_unmanaged_pods, "has no controller"),
            (minds && kind == "Job", "is part of a running Job"),
            (self.annotation(SAFE_TO_EVICT) == Some("false"), "has the annotation safe-to-evict: false"),
            (minds && has_folder && !around.drain.delete_emptydir_data, "has an emptyDir"),
            (minds && has(&|it| it.host_path.is_some() && is_written(it)), "writes to a hostPath"),
            (self.volumes(around).any(|volume| volume.path().is_some()), "has a local volume"),
            (around.budgets.iter().any(|it| it.is_over(&self.metadata)), "is protected by a PodDisruptionBudget"),
        ];
        reasons.into_iter().find_map(|(holds, why)| holds.then_some(why))
    }

    fn waiting(&self) -> Option<Waiting> {
        let is_unschedulable = |it: &&Condition| it.r#type == "PodScheduled" && it.reason == "Unschedulable";
        let condition = self.status.conditions.iter().find(is_unschedulable)?;
        let since = condition.since()?;
        self.metadata.deletion_timestamp.is_none().then(|| Waiting { since, why: condition.message.clone() })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn load(spec: Value) -> load::Pod {
        annotated(json!({}), spec)
    }

    fn annotated(annotations: Value, spec: Value) -> load::Pod {
        let owner = json!({"apiVersion": "v1", "kind": "ReplicaSet", "name": "web-5d", "uid": "1", "controller": true});
        let metadata = json!({"namespace": "a", "name": "b", "labels": {"pod-template-hash": "5d"}, "ownerReferences": [owner], "annotations": annotations});
        let around = Around { claims: BTreeMap::new(), budgets: &[], drain: DrainPolicy::default() };
        Pod::deserialize(json!({"metadata": metadata, "spec": spec})).unwrap().load(&around).unwrap()
    }

    #[test]
    fn requests_count_as_for_the_scheduler() {
        let cpu =
            |amount: &str, policy: &str| json!({"resources": {"requests": {"cpu": amount}}, "restartPolicy": policy});
        let with = |init: Value| {
            let spec = json!({"initContainers": init, "containers": [cpu("100m", ""), cpu("0.2", "")], "overhead": {"cpu": "1m"}});
            load(spec).requests.size.cpu
        };
        assert_eq!(with(json!([cpu("250m", "")])), 301);
        assert_eq!(with(json!([cpu("1", ""), cpu("50m", "Always")])), 1001);
        assert_eq!(with(json!([cpu("50m", "Always"), cpu("1", "")])), 1051);
        assert_eq!(with(json!([cpu("50m", "Always")])), 351);
        assert_eq!(
            load(json!({"resources": {"requests": {"cpu": "2"}}, "containers": [cpu("1", "")]})).requests.size.cpu,
            2000
        );
    }

    #[test]
    fn data_on_its_node_pins_a_pod() {
        let with = |kind: &str, volume: Value, read_only: bool| {
            let mounts = json!([{"volumeMounts": [{"name": "a", "readOnly": read_only}]}]);
            load(json!({"volumes": [{"name": "a", kind: volume}], "containers": mounts})).pinned
        };
        assert_eq!(with("emptyDir", json!({}), false), Some("has an emptyDir"));
        assert_eq!(with("emptyDir", json!({"medium": "Memory"}), false), None);
        assert_eq!(with("hostPath", json!({"path": "/srv"}), false), Some("writes to a hostPath"));
        assert_eq!(with("hostPath", json!({"path": "/srv"}), true), None);
        assert_eq!(load(json!({})).workload, "Deployment/web");
    }

    #[test]
    fn the_annotation_decides_about_an_empty_dir() {
        let with = |value: &str| annotated(json!({SAFE_TO_EVICT: value}), json!({"volumes": [{"emptyDir": {}}]}));
        assert!(with("true").pinned.is_none() && with("true").is_safe_to_evict);
        assert!(with("false").pinned.is_some() && !with("false").is_safe_to_evict);
    }

    #[test]
    fn rules_on_the_host_name_differ_from_those_on_zones() {
        let spread = |key: &str, when: &str, taints: &str| {
            let rule = json!({"topologyKey": key, "whenUnsatisfiable": when, "nodeTaintsPolicy": taints});
            load(json!({"topologySpreadConstraints": [rule]})).placement.unevaluated
        };
        assert_eq!(spread(HOSTNAME, "DoNotSchedule", "Honor"), Some(Rule::NodeSpread));
        assert_eq!(spread(HOSTNAME, "DoNotSchedule", "Ignore"), Some(Rule::AllNodesSpread));
        assert_eq!(spread("zone", "DoNotSchedule", "Honor"), Some(Rule::ZoneSpread));
        assert_eq!(spread("zone", "ScheduleAnyway", "Honor"), None);
        let affinity = |key: &str| {
            let rules = json!({"requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": key}]});
            load(json!({"affinity": {"podAffinity": rules}})).placement.unevaluated
        };
        assert_eq!([affinity(HOSTNAME), affinity("zone")], [Some(Rule::SameNode), Some(Rule::PodAffinity)]);
    }
}
