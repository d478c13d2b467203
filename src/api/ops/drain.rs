//! Drains a node through the eviction API, which respects PodDisruptionBudgets.

use std::collections::BTreeMap;
use std::time::Duration;

use ::kube::Client;
use ::kube::api::{Api, DeleteParams, Preconditions};
use ::kube::core::Status;
use ::kube::runtime::watcher::{self, watcher};
use ::kube::runtime::{WatchStreamExt, watcher::Config};
use futures::future::join_all;
use futures::{FutureExt, StreamExt};
use http::Request;
use http::header::CONTENT_TYPE;
use serde_json::json;
use tokio::time::{Instant, timeout_at};

use super::{ActionError, controllers, cordon, session::Session, waiting::Waiting};
use crate::api::partial::Pod;
use crate::api::{KubeError, node_pods};
use crate::model::drain::{DrainPolicy, Fate, NodePod, OnBlocked};
use crate::model::name::NodeName;

/// Retry a refused eviction after this time, or earlier if a pod of the node changes.
const RETRY: Duration = Duration::from_secs(2);
/// Evictions in flight at once.
const AT_ONCE: usize = 16;
/// How long pods may take to terminate after they were deleted despite their PodDisruptionBudget.
const FORCED: Duration = Duration::from_secs(120);
/// How many pods an error lists.
const MOST: usize = 20;

/// Evicts all pods that can be evicted, and waits until they are gone. If that fails, uncordons the node if kbootstrap
/// cordoned it.
pub(super) async fn drain(
    session: &Session,
    node: &NodeName,
    returns: bool,
    policy: DrainPolicy,
    until: Instant,
    waiting: Waiting<'_>,
) -> Result<Vec<String>, ActionError> {
    let outcome = empty(session, node, returns, policy, until, waiting).await;
    if outcome.is_err()
        && let Err(error) = cordon::uncordon(session, node).await
    {
        tracing::warn!("{node} stays cordoned: {error}");
    }
    outcome
}

async fn empty(
    session: &Session,
    node: &NodeName,
    returns: bool,
    policy: DrainPolicy,
    mut until: Instant,
    mut waiting: Waiting<'_>,
) -> Result<Vec<String>, ActionError> {
    let what = format!("drain node {node}");
    let mut changes: Option<Changes> = None;
    let mut forced = Vec::new();
    let mut evicted = 0;
    loop {
        let pods = session.call(|client| async move { node_pods(&client, node).await }).await;
        let pods = pods.map_err(ActionError::of(&what))?;
        let losing = losing(&pods, returns);
        if !policy.delete_local_data && !losing.is_empty() {
            let cause = format!("{} of its pods would lose data or not come back", losing.len());
            let hint = "pass --delete-local-data if that is acceptable";
            return Err(ActionError::new(&what, cause).details(losing.into_iter().take(MOST)).hint(hint));
        }
        let leaving: Vec<&NodePod> = pods.iter().filter(|pod| pod.fate(returns) != Fate::Stays).collect();
        if leaving.is_empty() {
            let mut remarks = vec![format!("{evicted} pods evicted")];
            remarks.extend(forced);
            return Ok(remarks);
        }
        let is_first_attempt = changes.is_none();
        if is_first_attempt && !controllers::wait(session, until).await.map_err(ActionError::of(&what))? {
            // Replacing a node may be what repairs the cluster.
            tracing::warn!("no controller manager leads, so Services may still use the pods that leave {node}");
        }
        let asked: Vec<&NodePod> = leaving.iter().copied().filter(|pod| !pod.going).collect();
        let blocked = evict(session, &asked).await.map_err(ActionError::of(&what))?;
        evicted += asked.len() - blocked.len();
        if Instant::now() >= until {
            if policy.on_blocked == OnBlocked::Abort || !forced.is_empty() || blocked.is_empty() {
                return Err(left(&what, &leaving, &blocked));
            }
            let pods: Vec<&NodePod> = asked.into_iter().filter(|pod| blocked.contains_key(&pod.uid)).collect();
            delete(session, &pods).await.map_err(ActionError::of(&what))?;
            forced = blocked.values().map(|why| format!("deleted despite its PodDisruptionBudget: {why}")).collect();
            until = Instant::now() + FORCED;
        }
        let slow = leaving.iter().filter(|pod| pod.going).map(|pod| format!("{pod}: still terminating"));
        waiting.still(blocked.into_values().chain(slow));
        let changes = match &mut changes {
            Some(changes) => changes,
            none => none.insert(Changes::of(&session.client().await.map_err(ActionError::of(&what))?, node)),
        };
        changes.next(until.min(Instant::now() + RETRY)).await;
    }
}

/// What would be lost, one line per pod.
fn losing(pods: &[NodePod], returns: bool) -> Vec<String> {
    let line = |pod: &NodePod| match pod.fate(returns) {
        Fate::Loses(what) if !pod.going => Some(format!("{pod}: {what}")),
        _ => None,
    };
    pods.iter().filter_map(line).collect()
}

/// The error after the time limit: which pods a PodDisruptionBudget holds back, and which are slow to terminate.
fn left(what: &str, leaving: &[&NodePod], blocked: &BTreeMap<String, String>) -> ActionError {
    let mut details: Vec<String> = blocked.values().cloned().collect();
    let slow = leaving.iter().filter(|pod| pod.going);
    details.extend(slow.map(|pod| format!("{pod}: still terminating")));
    let cause = match blocked.len() {
        0 => "its pods didn't terminate in time".to_owned(),
        1 => "a PodDisruptionBudget blocks the eviction of 1 pod".to_owned(),
        count => format!("PodDisruptionBudgets block the eviction of {count} pods"),
    };
    let hint = "the node accepts pods again. Check `kubectl get poddisruptionbudget -A`, raise --drain-timeout, or \
                pass `--on-blocked force` to delete the pods anyway";
    ActionError::new(what, cause).details(details.into_iter().take(MOST)).hint(hint)
}

/// Requests the eviction of these pods. Returns those that can't be evicted now, by uid, with the reason.
async fn evict(session: &Session, pods: &[&NodePod]) -> Result<BTreeMap<String, String>, KubeError> {
    let mut blocked = BTreeMap::new();
    for some in pods.chunks(AT_ONCE) {
        let asked = some.iter().map(|pod| session.call(move |client| evict_one(client, pod)));
        for (pod, answer) in some.iter().zip(join_all(asked).await) {
            if let Some(why) = answer? {
                blocked.insert(pod.uid.clone(), format!("{pod}: {why}"));
            }
        }
    }
    Ok(blocked)
}

/// `None` if the pod is being evicted or is already gone, otherwise the reason why it can't be evicted now.
async fn evict_one(client: Client, pod: &NodePod) -> Result<Option<String>, KubeError> {
    let what = || format!("evict pod {pod}");
    let (namespace, name) = (&pod.namespace, &pod.name);
    let eviction = json!({
        "apiVersion": "policy/v1",
        "kind": "Eviction",
        "metadata": {"namespace": namespace, "name": name},
        // Only this pod, never its replacement: a StatefulSet gives the replacement the same name.
        "deleteOptions": of_uid(pod),
    });
    let request = Request::post(format!("/api/v1/namespaces/{namespace}/pods/{name}/eviction"))
        .header(CONTENT_TYPE, "application/json")
        .body(eviction.to_string().into_bytes())
        .map_err(|error| KubeError::Broken { what: what(), cause: error.to_string() })?;
    match client.request::<Status>(request).await {
        Ok(_) => Ok(None),
        Err(::kube::Error::Api(status)) if matches!(status.code, 404 | 409) => Ok(None),
        // The namespace is being deleted, and the pod with it.
        Err(::kube::Error::Api(status)) if has_cause(&status, "NamespaceTerminating") => Ok(None),
        Err(::kube::Error::Api(status)) if budget(&status).is_some() => Ok(budget(&status)),
        Err(error) => Err(KubeError::new(what(), error)),
    }
}

fn has_cause(status: &Status, reason: &str) -> bool {
    status.details.iter().flat_map(|details| &details.causes).any(|cause| cause.reason == reason)
}

/// The API server's message about a PodDisruptionBudget, or `None` if the status has another cause.
fn budget(status: &Status) -> Option<String> {
    let causes = status.details.iter().flat_map(|details| &details.causes);
    let named: Vec<&str> =
        causes.filter(|cause| cause.reason == "DisruptionBudget").map(|cause| cause.message.as_str()).collect();
    match status.code {
        429 if !named.is_empty() => Some(named.join("; ")),
        // The eviction API refuses a pod that is selected by two PodDisruptionBudgets.
        500 if status.message.contains("PodDisruptionBudget") => Some(status.message.clone()),
        _ => None,
    }
}

async fn delete(session: &Session, pods: &[&NodePod]) -> Result<(), KubeError> {
    let deleted = pods.iter().map(|pod| {
        session.call(move |client| async move {
            let api: Api<Pod> = Api::namespaced(client, &pod.namespace);
            match api.delete(&pod.name, &of_uid(pod)).await {
                Ok(_) => Ok(()),
                Err(::kube::Error::Api(status)) if matches!(status.code, 404 | 409) => Ok(()),
                Err(error) => Err(KubeError::new(format!("delete pod {pod}"), error)),
            }
        })
    });
    join_all(deleted).await.into_iter().collect()
}

fn of_uid(pod: &NodePod) -> DeleteParams {
    DeleteParams {
        preconditions: Some(Preconditions { uid: Some(pod.uid.clone()), resource_version: None }),
        ..DeleteParams::default()
    }
}

/// Reports changes to the pods of a node.
struct Changes(futures::stream::BoxStream<'static, Result<watcher::Event<Pod>, watcher::Error>>);

impl Changes {
    fn of(client: &Client, node: &NodeName) -> Self {
        let config = Config::default().fields(&format!("spec.nodeName={node}"));
        Self(watcher(Api::all(client.clone()), config).default_backoff().boxed())
    }

    /// Waits for a change, but at most until `until`.
    async fn next(&mut self, until: Instant) {
        if let Ok(Some(Err(error))) = timeout_at(until, self.0.next()).await {
            tracing::debug!(%error, "watching a node's pods");
        }
        // The caller reads all pods again anyway, so one wake-up is enough for several changes.
        while let Some(Some(_)) = self.0.next().now_or_never() {}
    }
}

#[cfg(test)]
mod tests {
    use ::kube::core::response::{StatusCause, StatusDetails};

    use super::*;

    fn pod(name: &str, controller: Option<&str>) -> NodePod {
        NodePod {
            namespace: "default".into(),
            name: name.into(),
            uid: name.into(),
            controller: controller.map(String::from),
            ..NodePod::default()
        }
    }

    fn status(code: u16, reason: &str, message: &str) -> Status {
        let cause = StatusCause { reason: reason.into(), message: message.into(), field: String::new() };
        let none = String::new;
        let details = StatusDetails {
            name: none(),
            group: none(),
            kind: none(),
            uid: none(),
            causes: vec![cause],
            retry_after_seconds: 0,
        };
        Status { code, message: message.into(), details: Some(details), ..Status::default() }
    }

    #[test]
    fn only_a_pdb_blocks_an_eviction() {
        let words = "The disruption budget web needs 1 healthy pods and has 1 currently";
        assert_eq!(budget(&status(429, "DisruptionBudget", words)).as_deref(), Some(words));
        assert_eq!(budget(&status(429, "", "too many requests")), None, "the API server is busy");
        let two = "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.";
        assert_eq!(budget(&status(500, "", two)).as_deref(), Some(two));
        assert_eq!(budget(&status(403, "DisruptionBudget", words)), None);
    }

    #[test]
    fn error_names_pod_and_pdb() {
        let (held, slow) =
            (pod("web-1", Some("ReplicaSet")), NodePod { going: true, ..pod("db-0", Some("StatefulSet")) });
        let blocked = BTreeMap::from([("web-1".to_owned(), format!("{held}: The disruption budget web needs 1"))]);
        let error = left("drain node w1", &[&held, &slow], &blocked);
        assert_eq!(error.to_string(), "could not drain node w1: a PodDisruptionBudget blocks the eviction of 1 pod");
        assert_eq!(
            error.details,
            ["default/web-1: The disruption budget web needs 1", "default/db-0: still terminating"]
        );
        assert_eq!(losing(&[pod("a", None), held], true), ["default/a: it has no controller that would re-create it"]);
    }
}
