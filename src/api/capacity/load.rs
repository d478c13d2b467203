//! Reads the [load](crate::model::capacity::load) of the cluster, page by page.

mod pod;

use std::borrow::Cow;
use std::collections::BTreeMap;

use ::kube::api::{ApiResource, DynamicObject, GroupVersionKind, ListParams};
use ::kube::core::{ClusterResourceScope, ObjectMeta};
use ::kube::{Api, Client, Resource};
use serde::Deserialize;
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

use crate::api::storage::volume::PersistentVolume;
use crate::api::{
    KubeError,
    maintenance::node_pods::budgets,
    state::{resource::resource, view::each},
};
use crate::model::capacity::load::{self, Load, Resources, Size, Usage};
use crate::model::kubernetes::drain::DrainPolicy;
use crate::model::run::op::NodeTaint;

type Quantities = BTreeMap<String, String>;

resource!(Node, ClusterResourceScope, "", "nodes");

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct Node {
    metadata: ObjectMeta,
    spec: NodeSpec,
    status: NodeStatus,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct NodeSpec {
    taints: Vec<NodeTaint>,
    unschedulable: bool,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct NodeStatus {
    allocatable: Quantities,
    conditions: Vec<Condition>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Condition {
    r#type: String,
    status: String,
    reason: String,
    message: String,
    last_transition_time: Option<String>,
}

impl Condition {
    /// Unix time.
    fn since(&self) -> Option<i64> {
        Some(OffsetDateTime::parse(self.last_transition_time.as_ref()?, &Rfc3339).ok()?.unix_timestamp())
    }
}

/// All nodes, and all pods that haven't ended. `drain` says which losses the user accepts.
///
/// # Errors
/// Any failed API call.
pub async fn load(client: &Client, drain: DrainPolicy) -> Result<Load, KubeError> {
    let (mut load, mut volumes) = (Load::default(), Vec::new());
    each(&Api::<PersistentVolume>::all(client.clone()), "read persistent volumes", |it| volumes.push(it)).await?;
    load.tied.extend(volumes.iter().flat_map(PersistentVolume::ties));
    let budgets = budgets(client).await?;
    let claims = volumes.iter().filter_map(|volume| Some((volume.claim()?, volume))).collect();
    let around = pod::Around { claims, budgets: &budgets, drain };
    each(&Api::<pod::Pod>::all(client.clone()), "read pods", |pod| load.pods.extend(pod.load(&around))).await?;
    each(&Api::<Node>::all(client.clone()), "read nodes", |Node { metadata, spec, status }| {
        let (name, labels) = (metadata.name.unwrap_or_default(), metadata.labels.unwrap_or_default());
        let ready = status.conditions.iter().find(|it| it.r#type == "Ready");
        let node = load::Node {
            volume: volumes.iter().find_map(|volume| volume.on_node(&name, &labels)).map(|volume| volume.to_string()),
            name: name.clone(),
            labels,
            taints: spec.taints,
            allocatable: Resources::parse(&status.allocatable),
            is_ready: ready.is_some_and(|it| it.status == "True"),
            ready_since: ready.and_then(Condition::since).unwrap_or_default(),
            is_cordoned: spec.unschedulable,
        };
        load.nodes.insert(name, node);
    })
    .await?;
    Ok(load)
}

/// What metrics-server has measured last. `None` if it isn't installed.
///
/// # Errors
/// It doesn't answer.
pub async fn usage(client: &Client) -> Result<Option<Usage>, KubeError> {
    let kind = GroupVersionKind::gvk("metrics.k8s.io", "v1beta1", "PodMetrics");
    let api: Api<DynamicObject> = Api::all_with(client.clone(), &ApiResource::from_gvk_with_plural(&kind, "pods"));
    let list = match api.list(&ListParams::default()).await.map_err(|why| KubeError::new("ask metrics-server", why)) {
        Err(KubeError::Refused { code: 404, .. }) => return Ok(None),
        list => list?,
    };
    let used = |pod: DynamicObject| {
        let mut all = Size::default();
        for container in pod.data["containers"].as_array()? {
            all += Resources::parse(&Quantities::deserialize(&container["usage"]).ok()?).size;
        }
        Some(((pod.metadata.namespace?, pod.metadata.name?), all))
    };
    Ok(Some(list.items.into_iter().filter_map(used).collect()))
}
