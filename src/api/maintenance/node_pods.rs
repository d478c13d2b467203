//! The pods of one node, with what a drain must know about them.

use std::collections::BTreeMap;

use ::kube::api::ListParams;
use ::kube::core::{ObjectMeta, Selector, SelectorExt};
use ::kube::{Api, Client};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;

use crate::api::{
    KubeError,
    state::{partial::Pod, view::each},
    storage::volume::{LocalVolume, PersistentVolume},
};
use crate::model::kubernetes::drain::NodePod;
use crate::model::value::name::NodeName;

/// Reads all pods on a node, and which of them have data that exists only there.
///
/// # Errors
/// Any failed API call: pods that can't be read don't count as absent.
pub async fn node_pods(client: &Client, node: &NodeName) -> Result<Vec<NodePod>, KubeError> {
    let (pods, claims, budgets) = tokio::try_join!(pods(client, node), local_claims(client), budgets(client))?;
    let all = pods.iter().map(|pod| {
        let held = |budget: &&Budget| budget.is_over(&pod.metadata);
        let held_by = budgets.iter().filter(held).map(|budget| budget.name.clone()).collect();
        NodePod { held_by, ..pod.on_node(&claims) }
    });
    Ok(all.collect())
}

/// A PodDisruptionBudget that allows no eviction at the moment.
pub(in crate::api) struct Budget {
    namespace: String,
    name: String,
    over: Selector,
}

impl Budget {
    fn of(budget: PodDisruptionBudget) -> Option<Self> {
        if budget.status?.disruptions_allowed > 0 {
            return None;
        }
        // A missing selector selects nothing. An empty one selects all pods of the namespace.
        let over = Selector::try_from(budget.spec?.selector?).ok()?;
        Some(Self { namespace: budget.metadata.namespace?, name: budget.metadata.name?, over })
    }

    pub(in crate::api) fn is_over(&self, pod: &ObjectMeta) -> bool {
        pod.namespace.as_ref() == Some(&self.namespace)
            && self.over.matches(pod.labels.as_ref().unwrap_or(&BTreeMap::new()))
    }
}

pub(in crate::api) async fn budgets(client: &Client) -> Result<Vec<Budget>, KubeError> {
    let api: Api<PodDisruptionBudget> = Api::all(client.clone());
    let list = api.list(&ListParams::default()).await;
    let list = list.map_err(|error| KubeError::new("read PodDisruptionBudgets", error))?;
    Ok(list.items.into_iter().filter_map(Budget::of).collect())
}

/// Reads all pods that run on any node, as [`node_pods`] does for one.
///
/// # Errors
/// As for [`node_pods`].
pub async fn all_node_pods(client: &Client) -> Result<Vec<(NodeName, NodePod)>, KubeError> {
    let claims = local_claims(client).await?;
    let mut all = Vec::new();
    each(&Api::<Pod>::all(client.clone()), "read pods", |pod| {
        let node = pod.seen().node.and_then(|node| NodeName::new(node).ok());
        all.extend(node.map(|node| (node, pod.on_node(&claims))));
    })
    .await?;
    Ok(all)
}

async fn pods(client: &Client, node: &NodeName) -> Result<Vec<Pod>, KubeError> {
    let api: Api<Pod> = Api::all(client.clone());
    let params = ListParams::default().fields(&format!("spec.nodeName={node}"));
    let list = api.list(&params).await.map_err(|error| KubeError::new(format!("read the pods of {node}"), error))?;
    Ok(list.items)
}

/// The claims (`namespace/name`) with a volume that exists on one node only.
async fn local_claims(client: &Client) -> Result<BTreeMap<String, LocalVolume>, KubeError> {
    let api: Api<PersistentVolume> = Api::all(client.clone());
    let mut claims = BTreeMap::new();
    each(&api, "read persistent volumes", |volume| claims.extend(volume.local_claim())).await?;
    Ok(claims)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn pdb_blocks_its_pods_while_no_disruption_is_allowed() {
        let budget = |allowed: i32, selector: serde_json::Value| {
            let object = json!({
                "apiVersion": "policy/v1",
                "kind": "PodDisruptionBudget",
                "metadata": {"namespace": "a", "name": "web"},
                "spec": {"selector": selector},
                "status": {"disruptionsAllowed": allowed, "currentHealthy": 1, "desiredHealthy": 1, "expectedPods": 1},
            });
            Budget::of(serde_json::from_value(object).unwrap())
        };
        let pod = |namespace: &str, app: &str| -> ObjectMeta {
            serde_json::from_value(json!({"namespace": namespace, "labels": {"app": app}})).unwrap()
        };
        let web = budget(0, json!({"matchLabels": {"app": "web"}})).unwrap();
        assert!(web.is_over(&pod("a", "web")) && !web.is_over(&pod("a", "db")) && !web.is_over(&pod("b", "web")));
        let not_db = json!({"matchExpressions": [{"key": "app", "operator": "NotIn", "values": ["db"]}]});
        let others = budget(0, not_db).unwrap();
        assert!(others.is_over(&pod("a", "web")) && !others.is_over(&pod("a", "db")));
        assert!(budget(1, json!({"matchLabels": {"app": "web"}})).is_none(), "one pod may be evicted");
    }
}
