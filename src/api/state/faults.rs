//! Reads what is broken in a cluster, but isn't kbootstrap's.

use std::{collections::BTreeMap, time::Duration};

use ::kube::api::{Api, DynamicObject, ListParams};
use ::kube::{Client, core::Selector};
use futures::future::try_join_all;
use tokio::time::timeout;

use super::{
    partial::{DaemonSet, Pod},
    view,
};
use crate::api::KubeError;
use crate::model::state::{
    faults::{Faults, UnreadyDaemons},
    live::ObjectRef,
};

const LIMIT: Duration = Duration::from_secs(30);

/// What can't be read is left out. Then a run waits for more pods, which is safe.
pub(super) async fn faults(client: &Client) -> Faults {
    fn or_none<T: Default>(read: Result<T, KubeError>) -> T {
        read.inspect_err(|error| tracing::debug!(%error, "reading the faults of others")).unwrap_or_default()
    }
    let both = timeout(LIMIT, async { tokio::join!(daemon_sets(client), apis(client)) });
    let Ok((daemon_sets, apis)) = both.await else { return Faults::default() };
    Faults { daemon_sets: or_none(daemon_sets), apis: or_none(apis) }
}

async fn daemon_sets(client: &Client) -> Result<BTreeMap<String, UnreadyDaemons>, KubeError> {
    let list = Api::<DaemonSet>::all(client.clone()).list(&ListParams::default()).await;
    let list = list.map_err(|error| KubeError::new("read DaemonSets", error))?;
    let is_broken =
        |set: &&DaemonSet| view::daemon_set(set).is_none() && set.rollout().available < set.rollout().desired;
    let all = try_join_all(list.items.iter().filter(is_broken).map(|set| unready(client, set))).await?;
    Ok(all.into_iter().filter(|(_, unready)| !unready.on.is_empty()).collect())
}

async fn unready(client: &Client, set: &DaemonSet) -> Result<(String, UnreadyDaemons), KubeError> {
    let (key, namespace) = (set.key(), set.metadata.namespace.as_deref().unwrap_or_default());
    let params = ListParams::default().labels_from(&Selector::try_from(set.selector()).unwrap_or_default());
    let pods = Api::<Pod>::namespaced(client.clone(), namespace).list(&params).await;
    let pods = pods.map_err(|error| KubeError::new(format!("read the pods of DaemonSet {key}"), error))?;
    let seen = pods.items.iter().filter(|pod| pod.daemon_set().as_ref() == Some(&key)).map(Pod::seen);
    let on = seen.filter_map(|pod| Some((pod.node?.parse().ok()?, pod.why?))).collect();
    Ok((key, UnreadyDaemons { on, desired: set.rollout().desired as usize }))
}

async fn apis(client: &Client) -> Result<BTreeMap<String, String>, KubeError> {
    let (api_version, kind) = ("apiregistration.k8s.io/v1".into(), "APIService".into());
    let api = view::dynamic(client, &ObjectRef { api_version, kind, namespace: None, name: String::new() });
    // API servers give this label to the APIs that they serve themselves.
    let list = api.list(&ListParams::default().labels("!kube-aggregator.kubernetes.io/automanaged")).await;
    Ok(list
        .map_err(|error| KubeError::new("read aggregated APIs", error))?
        .items
        .iter()
        .filter_map(unavailable)
        .collect())
}

fn unavailable(api: &DynamicObject) -> Option<(String, String)> {
    let conditions = api.data["status"]["conditions"].as_array()?;
    let condition = conditions.iter().find(|it| it["type"] == "Available" && it["status"] == "False")?;
    Some((api.metadata.name.clone()?, condition["message"].as_str().unwrap_or_default().to_owned()))
}
