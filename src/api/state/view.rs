//! Reads the state of a cluster with few concurrent requests over one stream, and decodes only the needed fields.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::time::Duration;

use ::kube::api::{ApiResource, DynamicObject, ListParams};
use ::kube::core::GroupVersionKind;
use ::kube::{Api, Client};
use futures::future::try_join_all;
use k8s_openapi::api::core::v1::{ConfigMap, Secret};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::partial::{DaemonSet, Deployment, Node, Pod};
use crate::api::KubeError;
use crate::model::platform::manifest::{LiveSets, SET};
use crate::model::state::facts::ClusterIdentity;
use crate::model::state::faults::Faults;
use crate::model::state::live::{Live, LiveNode, ObjectRef, PodSeen, Rollout};
use crate::model::value::name::NodeName;
use crate::render::{kubeadm::TOKEN_DESCRIPTION, yaml};

/// The namespace of Kubernetes' own components.
pub const SYSTEM: &str = "kube-system";
/// ConfigMap in [`SYSTEM`] with the cluster's identity under [`IDENTITY_KEY`], in the format of the nodes'
/// `cluster.toml`.
pub const IDENTITY_MAP: &str = "kbootstrap";
pub const IDENTITY_KEY: &str = "cluster.toml";
/// ConfigMap in [`SYSTEM`] with the names and UIDs of the nodes whose last health check has succeeded.
pub(crate) const TESTED_MAP: &str = "kbootstrap-tested";
/// The field manager's name for server-side apply.
pub const FIELD_MANAGER: &str = "kbootstrap";
/// Selects the pods of kubeadm's static manifests.
pub(crate) const STATIC_PODS: &str = "tier=control-plane";
/// Selects CoreDNS.
pub(crate) const COREDNS_PODS: &str = "k8s-app=kube-dns";
/// Objects per page. This limits memory, and 1,000 nodes still need only four pages.
pub(crate) const PAGE: u32 = 250;
/// How many pods that aren't ready are listed.
const MOST_TROUBLES: usize = 12;
/// Time limit for reading everything.
const LIMIT: Duration = Duration::from_secs(60);

/// Reads the state of the cluster, with the objects in `asked`.
///
/// # Errors
/// Any failed API call. An object counts as absent only if the API server itself answers "not found".
pub async fn view(client: &Client, asked: &[ObjectRef]) -> Result<Live, KubeError> {
    tokio::time::timeout(LIMIT, read(client, asked))
        .await
        .unwrap_or(Err(KubeError::Timeout { what: String::from("read the cluster"), after: LIMIT }))
}

async fn read(client: &Client, asked: &[ObjectRef]) -> Result<Live, KubeError> {
    let version = async { client.apiserver_version().await.map_err(|error| KubeError::new("read the version", error)) };
    let (
        (version, nodes, static_pods, coredns_pods),
        (kubeadm, kubelet, kube_proxy, identity, cluster_info, tested),
        (coredns, daemon_sets, tokens, objects),
    ) = tokio::try_join!(
        async { tokio::try_join!(version, nodes(client), static_pods(client), coredns_pods(client)) },
        async {
            tokio::try_join!(
                config_map(client, "kubeadm-config"),
                config_map(client, "kubelet-config"),
                config_map(client, "kube-proxy"),
                identity(client),
                cluster_info(client),
                config_map(client, TESTED_MAP),
            )
        },
        async {
            tokio::try_join!(
                coredns(client),
                daemon_sets(client),
                tokens(client),
                try_join_all(
                    asked.iter().map(|object| async move { Ok((object.clone(), object_value(client, object).await?)) })
                ),
            )
        }
    )?;
    let objects: BTreeMap<ObjectRef, Option<Value>> = objects.into_iter().collect();
    Ok(Live {
        untested: untested(&nodes, tested.as_ref()),
        identity,
        version: version.git_version,
        nodes,
        kubeadm_config: document(kubeadm, "ClusterConfiguration")?,
        kubelet_config: document(kubelet, "kubelet")?,
        kube_proxy_config: document(kube_proxy, "config.conf")?,
        cluster_info,
        objects,
        sets: LiveSets::default(),
        static_pods,
        coredns,
        coredns_pods,
        daemon_sets,
        tokens,
        faults: Faults::default(),
    })
}

/// The nodes that [`TESTED_MAP`] lacks. Without that ConfigMap, all nodes count as tested.
pub(crate) fn untested(
    nodes: &BTreeMap<NodeName, LiveNode>,
    tested: Option<&BTreeMap<String, String>>,
) -> BTreeSet<NodeName> {
    let lacks = |name: &NodeName, uid: &String| tested.is_some_and(|tested| tested.get(name.as_str()) != Some(uid));
    nodes.iter().filter(|(name, node)| lacks(name, &node.uid)).map(|(name, _)| name.clone()).collect()
}

/// All nodes, except those with names that kbootstrap doesn't allow (an IP address, more than 63 characters).
pub(crate) async fn nodes(client: &Client) -> Result<BTreeMap<NodeName, LiveNode>, KubeError> {
    let mut nodes = BTreeMap::new();
    each(&Api::<Node>::all(client.clone()), "read nodes", |object| nodes.extend(node(object))).await?;
    Ok(nodes)
}

/// Passes all objects of a kind to `take`, page by page.
pub(crate) async fn each<K>(api: &Api<K>, what: &str, mut take: impl FnMut(K)) -> Result<(), KubeError>
where
    K: Clone + DeserializeOwned + Debug,
{
    let mut params = ListParams::default().limit(PAGE);
    loop {
        let page = api.list(&params).await.map_err(|error| KubeError::new(what, error))?;
        page.items.into_iter().for_each(&mut take);
        match page.metadata.continue_ {
            Some(next) if !next.is_empty() => params = params.continue_token(&next),
            _ => return Ok(()),
        }
    }
}

pub(crate) fn node(mut node: Node) -> Option<(NodeName, LiveNode)> {
    let name = ::kube::Resource::meta_mut(&mut node).name.take()?;
    Some((NodeName::new(name).ok()?, node.live()))
}

pub(crate) fn static_pod(pod: &Pod) -> Option<((NodeName, String), PodSeen)> {
    let seen = pod.seen();
    Some(((NodeName::new(seen.node.clone()?).ok()?, String::from(pod.label("component")?)), seen))
}

async fn static_pods(client: &Client) -> Result<BTreeMap<(NodeName, String), PodSeen>, KubeError> {
    Ok(pods(client, SYSTEM, STATIC_PODS).await?.iter().filter_map(static_pod).collect())
}

pub(crate) async fn coredns_pods(client: &Client) -> Result<BTreeMap<String, PodSeen>, KubeError> {
    Ok(pods(client, SYSTEM, COREDNS_PODS).await?.iter().map(|pod| (pod.name(), pod.seen())).collect())
}

/// Why the cluster's own pods aren't ready, one line per pod.
pub(crate) async fn troubles(client: &Client) -> Result<Vec<String>, KubeError> {
    let sets = daemon_sets(client).await?;
    let namespaces = sets.keys().filter_map(|key| Some(key.split_once('/')?.0)).chain([SYSTEM]).collect();
    troubles_in(client, &namespaces).await
}

/// Why pods in these namespaces aren't ready, one line per pod.
pub(crate) async fn troubles_in(client: &Client, namespaces: &BTreeSet<&str>) -> Result<Vec<String>, KubeError> {
    let all = try_join_all(namespaces.iter().map(|namespace| pods(client, namespace, ""))).await?;
    Ok(all.iter().flatten().filter_map(trouble).take(MOST_TROUBLES).collect())
}

fn trouble(pod: &Pod) -> Option<String> {
    let seen = pod.seen();
    let why = seen.why.filter(|_| !seen.going && pod.phase() != "Succeeded")?;
    let on = seen.node.map(|node| format!(" on {node}")).unwrap_or_default();
    Some(format!("pod {}{on}: {why}", pod.name()))
}

/// The pods of a namespace with these labels.
pub(crate) async fn pods(client: &Client, namespace: &str, labels: &str) -> Result<Vec<Pod>, KubeError> {
    let api: Api<Pod> = Api::namespaced(client.clone(), namespace);
    let list = api.list(&ListParams::default().labels(labels)).await;
    list.map(|list| list.items).map_err(|error| KubeError::new(format!("read pods ({labels})"), error))
}

async fn coredns(client: &Client) -> Result<Option<Rollout>, KubeError> {
    let api: Api<Deployment> = Api::namespaced(client.clone(), SYSTEM);
    let found = api.get_opt("coredns").await.map_err(|error| KubeError::new("read Deployment coredns", error))?;
    Ok(found.map(|deployment| deployment.rollout()))
}

async fn daemon_sets(client: &Client) -> Result<BTreeMap<String, Rollout>, KubeError> {
    let list = Api::<DaemonSet>::all(client.clone()).list(&ListParams::default()).await;
    let list = list.map_err(|error| KubeError::new("read DaemonSets", error))?;
    Ok(list.items.iter().filter_map(daemon_set).collect())
}

/// The DaemonSets that every node needs: kube-proxy, and those that kbootstrap applied. Not those in the user's manifests.
pub(crate) fn daemon_set(set: &DaemonSet) -> Option<(String, Rollout)> {
    let is_ours = set.is_managed_by(FIELD_MANAGER) && !set.has_label(SET);
    (is_ours || set.key() == "kube-system/kube-proxy").then(|| (set.key(), set.rollout()))
}

pub(crate) async fn config_map(client: &Client, name: &str) -> Result<Option<BTreeMap<String, String>>, KubeError> {
    let api: Api<ConfigMap> = Api::namespaced(client.clone(), SYSTEM);
    let found = api.get_opt(name).await.map_err(|error| KubeError::new(format!("read ConfigMap {name}"), error))?;
    Ok(found.map(|map| map.data.unwrap_or_default()))
}

async fn cluster_info(client: &Client) -> Result<bool, KubeError> {
    let api: Api<ConfigMap> = Api::namespaced(client.clone(), "kube-public");
    let found = api.get_metadata_opt("cluster-info").await;
    Ok(found.map_err(|error| KubeError::new("read ConfigMap cluster-info", error))?.is_some())
}

/// The cluster's identity from its ConfigMap.
pub(crate) async fn identity(client: &Client) -> Result<Option<ClusterIdentity>, KubeError> {
    let Some(data) = config_map(client, IDENTITY_MAP).await? else { return Ok(None) };
    let text = data.get(IDENTITY_KEY).map_or("", String::as_str);
    toml::from_str(text).map(Some).map_err(|error| KubeError::Broken {
        what: format!("read ConfigMap {IDENTITY_MAP}"),
        cause: format!("its {IDENTITY_KEY} isn't a valid identity: {}", error.message()),
    })
}

/// The ids of kbootstrap's bootstrap tokens.
pub(crate) async fn tokens(client: &Client) -> Result<Vec<String>, KubeError> {
    let api: Api<Secret> = Api::namespaced(client.clone(), SYSTEM);
    let list = api.list(&ListParams::default().fields("type=bootstrap.kubernetes.io/token")).await;
    let list = list.map_err(|error| KubeError::new("read bootstrap tokens", error))?;
    let field = |secret: &Secret, name: &str| -> Option<String> {
        String::from_utf8(secret.data.as_ref()?.get(name)?.0.clone()).ok()
    };
    Ok(list
        .items
        .iter()
        .filter(|secret| field(secret, "description").as_deref() == Some(TOKEN_DESCRIPTION))
        .filter_map(|secret| field(secret, "token-id"))
        .collect())
}

/// A dynamic API for the object's kind. The plural is derived from the kind, which works for every built-in one.
pub(crate) fn dynamic(client: &Client, object: &ObjectRef) -> Api<DynamicObject> {
    dynamic_with(client, object, &ApiResource::from_gvk(&kind(object)))
}

pub(crate) fn dynamic_with(client: &Client, object: &ObjectRef, resource: &ApiResource) -> Api<DynamicObject> {
    match &object.namespace {
        Some(namespace) => Api::namespaced_with(client.clone(), namespace, resource),
        None => Api::all_with(client.clone(), resource),
    }
}

pub(crate) fn kind(object: &ObjectRef) -> GroupVersionKind {
    let (group, version) = object.api_version.split_once('/').unwrap_or(("", &object.api_version));
    GroupVersionKind::gvk(group, version, &object.kind)
}

async fn object_value(client: &Client, object: &ObjectRef) -> Result<Option<Value>, KubeError> {
    let found = dynamic(client, object).get_opt(&object.name).await;
    let Some(mut found) = found.map_err(|error| KubeError::new(format!("read {object}"), error))? else {
        return Ok(None);
    };
    found.metadata.managed_fields = None;
    serde_json::to_value(found).map(Some).map_err(|error| broken(&format!("read {object}"), &error))
}

/// The YAML document under a key of a ConfigMap.
fn document<T: DeserializeOwned>(data: Option<BTreeMap<String, String>>, key: &str) -> Result<Option<T>, KubeError> {
    let Some(data) = data else { return Ok(None) };
    let text = data.get(key).map_or("", String::as_str);
    yaml::read(text).map(Some).map_err(|error| broken(&format!("read {key}"), &error))
}

fn broken(what: &str, error: &dyn std::error::Error) -> KubeError {
    KubeError::Broken { what: String::from(what), cause: error.to_string() }
}
