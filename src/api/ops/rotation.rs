//! The changes of a CA rotation to objects in the cluster.

use std::time::Duration;

use ::kube::Client;
use ::kube::api::{Api, ApiResource, DeleteParams, DynamicObject, Patch, PatchParams, PostParams};
use ::kube::core::{GroupVersionKind, ObjectMeta};
use base64::{Engine, prelude::BASE64_STANDARD};
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::{ActionError, session::Session};
use crate::api::maintenance::rotation::{
    CLIENTS_KEY, CLUSTER_INFO, CLUSTER_INFO_KEY, EXTENSIONS, FRONT_PROXY_KEY, PUBLIC, RECORD, RECORD_KEY, map,
    trusting_objects,
};
use crate::api::{KubeError, SYSTEM, trusting};
use crate::model::{
    state::rotation::{Trusting, Workload},
    value::words::counted,
};
use crate::pki::trusts_the_same;
use crate::render::yaml;

/// Time between two checks.
const PAUSE: Duration = Duration::from_secs(2);
/// How many names an error lists.
const NAMED: usize = 8;

/// Makes the cluster's objects trust exactly these CAs, waits for the objects that controllers write, and records the
/// time for the CA `record`.
///
/// API servers only add to the CAs that extension API servers trust, so this function removes the old ones.
pub(super) async fn trust(
    session: &Session,
    kubernetes: &str,
    front_proxy: &str,
    record: Option<&str>,
    until: Instant,
) -> Result<Vec<String>, ActionError> {
    const WHAT: &str = "update the CAs in the cluster's objects";
    loop {
        let seen = session.call(|client| async move { trusting_objects(&client).await }).await;
        let seen = seen.map_err(ActionError::of(WHAT))?;
        if !same(seen.cluster_info.as_deref(), kubernetes) {
            session.call(|client| cluster_info(client, kubernetes)).await.map_err(ActionError::of(WHAT))?;
        }
        if !same(seen.clients.as_deref(), kubernetes) || !same(seen.front_proxy.as_deref(), front_proxy) {
            let data = &json!({"data": {CLIENTS_KEY: kubernetes, FRONT_PROXY_KEY: front_proxy}});
            let patched = session.call(|client| patch(client, SYSTEM, EXTENSIONS, data)).await;
            patched.map_err(ActionError::of(WHAT))?;
        }
        let missing = missing(&seen, kubernetes, front_proxy);
        if missing.is_empty() {
            if let Some(ca) = record {
                session.call(|client| note(client, ca)).await.map_err(ActionError::of(WHAT))?;
            }
            return Ok(vec![format!("updated in {} namespaces", seen.namespaces.len())]);
        }
        if Instant::now() + PAUSE > until {
            return Err(ActionError::new(WHAT, "some objects don't have the new CAs yet")
                .details(missing.into_iter().take(NAMED))
                .hint(
                    "kube-controller-manager updates the namespaces. Check its log: \
                     kubectl -n kube-system logs -l component=kube-controller-manager",
                ));
        }
        sleep(PAUSE).await;
    }
}

/// Whether a text has the same CAs, in any order.
fn same(text: Option<&str>, wanted: &str) -> bool {
    text.is_some_and(|text| trusts_the_same(text, wanted))
}

/// The objects that don't trust exactly these CAs.
fn missing(seen: &Trusting, kubernetes: &str, front_proxy: &str) -> Vec<String> {
    let mut missing = Vec::new();
    for (name, text) in [
        (CLUSTER_INFO, same(seen.cluster_info.as_deref(), kubernetes)),
        (CLIENTS_KEY, same(seen.clients.as_deref(), kubernetes)),
        (FRONT_PROXY_KEY, same(seen.front_proxy.as_deref(), front_proxy)),
    ] {
        if !text {
            missing.push(name.to_owned());
        }
    }
    let other = seen.namespaces.iter().filter(|(_, text)| !same(text.as_deref(), kubernetes));
    missing.extend(other.map(|(namespace, _)| format!("kube-root-ca.crt of namespace {namespace}")));
    missing
}

async fn patch(client: Client, namespace: &str, name: &str, data: &Value) -> Result<(), KubeError> {
    let api: Api<ConfigMap> = Api::namespaced(client, namespace);
    let done = api.patch(name, &PatchParams::default(), &Patch::Merge(data)).await;
    done.map(drop).map_err(|error| KubeError::new(format!("write ConfigMap {namespace}/{name}"), error))
}

async fn cluster_info(client: Client, kubernetes: &str) -> Result<(), KubeError> {
    let broken =
        |cause: &str| KubeError::Broken { what: format!("read ConfigMap {CLUSTER_INFO}"), cause: cause.to_owned() };
    let there = map(&client, PUBLIC, CLUSTER_INFO).await?.and_then(|map| map.data?.remove(CLUSTER_INFO_KEY));
    let text = there.ok_or_else(|| broken("it has no kubeconfig"))?;
    let mut config: Value = yaml::read(&text).map_err(|_| broken("its kubeconfig is invalid"))?;
    let cluster = config.pointer_mut("/clusters/0/cluster").ok_or_else(|| broken("its kubeconfig has no cluster"))?;
    cluster["certificate-authority-data"] = json!(BASE64_STANDARD.encode(kubernetes));
    let text = yaml::document(&config);
    patch(client, PUBLIC, CLUSTER_INFO, &json!({"data": {CLUSTER_INFO_KEY: text}})).await
}

/// Creates the record, so that its creation time comes from the API server's clock. A record of another CA is replaced.
async fn note(client: Client, ca: &str) -> Result<(), KubeError> {
    let there = map(&client, SYSTEM, RECORD).await?.and_then(|map| map.data?.remove(RECORD_KEY));
    if there.as_deref() == Some(ca) {
        return Ok(());
    }
    forget_record(client.clone()).await?;
    let api: Api<ConfigMap> = Api::namespaced(client, SYSTEM);
    let metadata = ObjectMeta { name: Some(RECORD.to_owned()), ..ObjectMeta::default() };
    let data = Some([(RECORD_KEY.to_owned(), ca.to_owned())].into());
    let made = api.create(&PostParams::default(), &ConfigMap { metadata, data, ..ConfigMap::default() }).await;
    made.map(drop).map_err(|error| KubeError::new(format!("write ConfigMap {RECORD}"), error))
}

async fn forget_record(client: Client) -> Result<(), KubeError> {
    let api: Api<ConfigMap> = Api::namespaced(client, SYSTEM);
    KubeError::deleted(format!("delete ConfigMap {RECORD}"), api.delete(RECORD, &DeleteParams::default()).await)
}

/// Deletes the record.
pub(super) async fn forget(session: &Session) -> Result<Vec<String>, ActionError> {
    session.call(forget_record).await.map_err(ActionError::of("delete the record of the CA rotation"))?;
    Ok(Vec::new())
}

/// Restarts these workloads, as `kubectl rollout restart` does, and waits until none of their pods is older than the
/// cluster's trust in this CA.
pub(super) async fn restart(
    session: &Session,
    workloads: &[Workload],
    ca: &str,
    until: Instant,
) -> Result<Vec<String>, ActionError> {
    const WHAT: &str = "restart pods";
    let now = time::OffsetDateTime::now_utc().format(&time::format_description::well_known::Rfc3339);
    let at = &json!({"spec": {"template": {"metadata": {"annotations": {
        "kubectl.kubernetes.io/restartedAt": now.expect("the current time has a date"),
    }}}}});
    for workload in workloads {
        let patched = session.call(|client| async move {
            let kind = ApiResource::from_gvk(&GroupVersionKind::gvk("apps", "v1", &workload.kind));
            let api: Api<DynamicObject> = Api::namespaced_with(client, &workload.namespace, &kind);
            let done = api.patch(&workload.name, &PatchParams::default(), &Patch::Merge(at)).await;
            done.map(drop).map_err(|error| KubeError::new(format!("restart {workload}"), error))
        });
        patched.await.map_err(ActionError::of(WHAT))?;
    }
    loop {
        let seen =
            session.call(|client| async move { trusting(&client).await }).await.map_err(ActionError::of(WHAT))?;
        let ours = |workload: &Option<Workload>| workload.as_ref().is_some_and(|it| workloads.contains(it));
        let left: Vec<String> =
            seen.older_pods(ca).filter(|pod| ours(&pod.workload)).map(ToString::to_string).collect();
        if left.is_empty() {
            return Ok(vec![format!("{} workloads have new pods", workloads.len())]);
        }
        if Instant::now() + PAUSE > until {
            return Err(ActionError::new(WHAT, format!("{} not replaced yet", counted(left.len(), "pod")))
                .details(left.into_iter().take(NAMED))
                .hint("`kubectl rollout status` shows why. Then run the same command again"));
        }
        sleep(PAUSE).await;
    }
}
