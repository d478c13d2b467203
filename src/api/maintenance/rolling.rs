//! Reads what a rolling change must know about the cluster's workloads beforehand.

use std::collections::{BTreeMap, BTreeSet};

use ::kube::Client;
use ::kube::api::{Api, ListParams};
use ::kube::core::Selector;
use k8s_openapi::api::certificates::v1::{CertificateSigningRequest, CertificateSigningRequestStatus};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;

use super::{
    admission::{dead_eviction_webhooks, dead_webhooks, refused_pods},
    boots, edited,
};
use crate::api::{KubeError, SYSTEM, all_node_pods, state::partial::Pod};
use crate::model::kubernetes::drain::Fate;
use crate::model::state::rolling::{Budget, DeadWebhook, DeprecatedApi, Rolling, Stops};
use crate::model::value::name::NodeName;

/// Reads all of it. `image` is that of test pods.
///
/// # Errors
/// Any failed API call.
pub async fn rolling(client: &Client, image: &str) -> Result<Rolling, KubeError> {
    let (budgets, mut pods, deprecated, boots, edited) = tokio::try_join!(
        budgets(client),
        all_node_pods(client),
        deprecated(client),
        boots::read(client),
        edited::add_ons(client)
    )?;
    pods.retain(|(_, pod)| pod.fate(true) != Fate::Stays && !pod.ended);
    let evicted: BTreeSet<String> = pods.iter().map(|(_, pod)| pod.namespace.clone()).collect();
    let created = evicted.iter().cloned().chain([SYSTEM.to_owned()]).collect();
    let (creations, evictions) =
        tokio::join!(dead_webhooks(client, created, image), dead_eviction_webhooks(client, evicted));
    let dead = |(namespace, message): (String, String), stops: Stops| {
        let nodes = pods.iter().filter(|(_, pod)| pod.namespace == namespace).map(|(node, _)| node.clone()).collect();
        DeadWebhook { namespace, stops, message, nodes }
    };
    let creations = creations.into_iter().map(|failed| {
        let stops = if failed.0 == SYSTEM { Stops::SystemPods } else { Stops::Pods };
        dead(failed, stops)
    });
    let dead_webhooks = creations.chain(evictions.into_iter().map(|failed| dead(failed, Stops::Evictions))).collect();
    let leaving: Vec<_> = pods.iter().map(|(_, pod)| pod).collect();
    let mut refused = refused_pods(client, &leaving).await;
    let refused = pods.iter().filter_map(|(node, pod)| Some((node.clone(), refused.remove(&pod.uid)?))).collect();
    pods.retain(|(_, pod)| pod.fate(true) != Fate::Leaves);
    Ok(Rolling { budgets, losing: pods, dead_webhooks, refused, deprecated, boots, edited })
}

/// PodDisruptionBudgets that cover at least one pod. The others block nothing.
pub(crate) async fn budgets(client: &Client) -> Result<Vec<Budget>, KubeError> {
    let list = Api::<PodDisruptionBudget>::all(client.clone()).list(&ListParams::default()).await;
    let list = list.map_err(|error| KubeError::new("read PodDisruptionBudgets", error))?;
    let mut budgets = Vec::new();
    for budget in list.items {
        let (namespace, name) =
            (budget.metadata.namespace.unwrap_or_default(), budget.metadata.name.unwrap_or_default());
        // A missing selector selects nothing. An empty one selects everything.
        let Some(selector) = budget.spec.and_then(|spec| spec.selector) else { continue };
        let Ok(selector) = Selector::try_from(selector) else { continue };
        let params = ListParams::default().labels_from(&selector);
        let pods = Api::<Pod>::namespaced(client.clone(), &namespace).list(&params).await;
        let pods = pods.map_err(|error| {
            KubeError::new(format!("read the pods of PodDisruptionBudget {namespace}/{name}"), error)
        })?;
        let pods: Vec<(String, Option<String>)> = pods
            .items
            .iter()
            .filter(|pod| !matches!(pod.phase(), "Succeeded" | "Failed"))
            .map(|pod| (pod.name(), pod.seen().node))
            .collect();
        let status = budget.status.unwrap_or_default();
        let (allowed, never) = (status.disruptions_allowed, status.desired_healthy >= status.expected_pods);
        if !pods.is_empty() {
            budgets.push(Budget { namespace, name, allowed, never, pods });
        }
    }
    Ok(budgets)
}

/// A kubelet's certificate signing requests that are neither approved nor denied.
pub(crate) async fn pending_requests(client: &Client, node: &NodeName) -> Result<Vec<String>, KubeError> {
    let kubelet = format!("system:node:{node}");
    let list = Api::<CertificateSigningRequest>::all(client.clone()).list(&ListParams::default()).await;
    let list = list.map_err(|error| KubeError::new("read certificate requests", error))?;
    let pending = list.items.into_iter().filter(|request| {
        let answered = |status: &CertificateSigningRequestStatus| status.conditions.iter().flatten().next().is_some();
        request.spec.username.as_ref() == Some(&kubelet) && !request.status.as_ref().is_some_and(answered)
    });
    Ok(pending.filter_map(|request| request.metadata.name).collect())
}

/// Deprecated APIs that were requested, from the API server's metrics.
async fn deprecated(client: &Client) -> Result<Vec<DeprecatedApi>, KubeError> {
    let request = http::Request::get("/metrics").body(Vec::new()).expect("a request");
    let text = client.request_text(request).await;
    Ok(deprecated_of(&text.map_err(|error| KubeError::new("read the API server's metrics", error))?))
}

fn deprecated_of(metrics: &str) -> Vec<DeprecatedApi> {
    let mut all = BTreeSet::new();
    for line in metrics.lines() {
        let Some(rest) = line.strip_prefix("apiserver_requested_deprecated_apis{") else { continue };
        let Some((labels, value)) = rest.rsplit_once('}') else { continue };
        if matches!(value.trim(), "" | "0") {
            continue;
        }
        let labels: BTreeMap<&str, &str> = labels
            .split("\",")
            .filter_map(|label| label.split_once('='))
            .map(|(key, value)| (key, value.trim_matches('"')))
            .collect();
        let label = |key: &str| labels.get(key).copied().unwrap_or_default();
        let removed = label("removed_release").strip_prefix("1.").and_then(|minor| minor.parse().ok());
        let Some(removed_in) = removed else { continue };
        let group = if label("group").is_empty() { String::new() } else { format!("{}/", label("group")) };
        all.insert(DeprecatedApi { what: format!("{group}{} {}", label("version"), label("resource")), removed_in });
    }
    all.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deprecated_apis_are_read_from_metrics() {
        let metrics = "# HELP apiserver_requested_deprecated_apis x\n\
             apiserver_requested_deprecated_apis{group=\"flowcontrol.apiserver.k8s.io\",removed_release=\"1.32\",\
             resource=\"flowschemas\",subresource=\"\",version=\"v1beta3\"} 1\n\
             apiserver_requested_deprecated_apis{group=\"\",removed_release=\"\",resource=\"componentstatuses\",\
             subresource=\"\",version=\"v1\"} 1\n\
             apiserver_requested_deprecated_apis{group=\"a\",removed_release=\"1.31\",resource=\"b\",version=\"v1\"} 0\n";
        let wanted = DeprecatedApi { what: "flowcontrol.apiserver.k8s.io/v1beta3 flowschemas".into(), removed_in: 32 };
        assert_eq!(deprecated_of(metrics), [wanted]);
    }
}
