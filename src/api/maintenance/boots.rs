//! The record of a `reboot` in progress. A machine doesn't show whether it was rebooted for this command, so the same command
//! couldn't continue without it.

use ::kube::Client;
use ::kube::api::{Api, DeleteParams, PostParams};
use k8s_openapi::api::core::v1::ConfigMap;
use time::{Duration, OffsetDateTime};

use crate::api::{KubeError, SYSTEM};
use crate::model::state::rolling::Boots;

/// A ConfigMap in [`SYSTEM`], with a key for each node.
const NAME: &str = "kbootstrap-reboot";

/// After this time, the command is taken for a new one.
const LIFETIME: Duration = Duration::days(1);

/// Empty if there is no record.
pub(super) async fn read(client: &Client) -> Result<Boots, KubeError> {
    let found = Api::<ConfigMap>::namespaced(client.clone(), SYSTEM).get_opt(NAME).await;
    let found = found.map_err(|error| KubeError::new(format!("read ConfigMap {NAME}"), error))?;
    let oldest = (OffsetDateTime::now_utc() - LIFETIME).unix_timestamp();
    let is_recent =
        |map: &ConfigMap| map.metadata.creation_timestamp.as_ref().is_some_and(|at| at.0.as_second() > oldest);
    let data = found.filter(is_recent).and_then(|map| map.data).unwrap_or_default();
    Ok(data.into_iter().filter_map(|(node, boot)| Some((node.parse().ok()?, boot))).collect())
}

/// Replaces the record, or deletes it if there are no nodes.
pub(in crate::api) async fn write(client: Client, boots: &Boots) -> Result<(), KubeError> {
    let api: Api<ConfigMap> = Api::namespaced(client, SYSTEM);
    KubeError::deleted(format!("delete ConfigMap {NAME}"), api.delete(NAME, &DeleteParams::default()).await)?;
    if boots.is_empty() {
        return Ok(());
    }
    let data = boots.iter().map(|(node, boot)| (node.to_string(), boot.clone())).collect();
    let mut map = ConfigMap { data: Some(data), ..ConfigMap::default() };
    map.metadata.name = Some(NAME.to_owned());
    let created = api.create(&PostParams::default(), &map).await;
    created.map(drop).map_err(|error| KubeError::new(format!("create ConfigMap {NAME}"), error))
}
