//! Where the pods of a server run.

use ::kube::{Api, Client, api::ListParams};
use k8s_openapi::api::core::v1::Pod;

use crate::api::KubeError;
use crate::model::platform::server::{Replica, Server};

/// The ready ones, oldest first: that one knows the most.
///
/// # Errors
/// The request failed.
pub async fn replicas(client: &Client, server: Server) -> Result<Vec<Replica>, KubeError> {
    let api: Api<Pod> = Api::namespaced(client.clone(), server.namespace);
    let list = api.list(&ListParams::default().labels(&server.selector())).await;
    let mut pods = list.map_err(|error| KubeError::new(format!("find {}", server.title), error))?.items;
    pods.sort_by_key(|pod| pod.metadata.creation_timestamp.clone());
    let ready = |pod: Pod| {
        let status = pod.status.filter(|_| pod.metadata.deletion_timestamp.is_none())?;
        status.conditions?.iter().find(|it| it.type_ == "Ready" && it.status == "True")?;
        Some(Replica { node: pod.spec?.node_name?.parse().ok()?, ip: status.pod_ip?.parse().ok()? })
    };
    Ok(pods.into_iter().filter_map(ready).collect())
}
