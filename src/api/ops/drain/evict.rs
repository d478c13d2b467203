//! Requests that make pods leave their node.

use std::collections::BTreeMap;

use ::kube::Client;
use ::kube::api::{Api, DeleteParams, Preconditions};
use ::kube::core::Status;
use futures::future::join_all;

use crate::api::ops::session::Session;
use crate::api::{KubeError, maintenance::eviction, state::partial::Pod};
use crate::model::kubernetes::drain::NodePod;

/// Requests in flight at once.
const AT_ONCE: usize = 16;

/// How API servers word a refusal by admission control (`plugin/webhook/errors` and `plugin/policy/validating` in
/// k8s.io/apiserver/pkg/admission).
const ADMISSION: [&str; 3] = ["admission webhook \"", "failed calling webhook \"", "ValidatingAdmissionPolicy '"];

/// Requests the eviction of these pods. Returns those that can't be evicted now, by uid, with the reason.
pub(super) async fn evict(session: &Session, pods: &[&NodePod]) -> Result<BTreeMap<String, String>, KubeError> {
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
    // Only this pod, never its replacement: a StatefulSet gives the replacement the same name.
    match eviction::evict(&client, &pod.namespace, &pod.name, &of_uid(pod)).await {
        Ok(()) => Ok(None),
        Err(::kube::Error::Api(status)) if blocker(&status).is_some() => Ok(blocker(&status)),
        Err(::kube::Error::Api(status)) if matches!(status.code, 404 | 409) => Ok(None),
        // The namespace is being deleted, and the pod with it.
        Err(::kube::Error::Api(status)) if has_cause(&status, "NamespaceTerminating") => Ok(None),
        Err(error) => Err(KubeError::new(format!("evict pod {pod}"), error)),
    }
}

fn has_cause(status: &Status, reason: &str) -> bool {
    status.details.iter().flat_map(|details| &details.causes).any(|cause| cause.reason == reason)
}

/// Why a PodDisruptionBudget, a webhook or a policy refuses the eviction, or `None` if the status has another cause.
fn blocker(status: &Status) -> Option<String> {
    let causes = status.details.iter().flat_map(|details| &details.causes);
    let named: Vec<&str> =
        causes.filter(|cause| cause.reason == "DisruptionBudget").map(|cause| cause.message.as_str()).collect();
    match status.code {
        429 if !named.is_empty() => Some(named.join("; ")),
        // The eviction API refuses a pod that is selected by two PodDisruptionBudgets.
        500 if status.message.contains("PodDisruptionBudget") => Some(status.message.clone()),
        // A webhook can answer with any code.
        _ if ADMISSION.iter().any(|words| status.message.contains(words)) => Some(status.message.clone()),
        _ => None,
    }
}

/// Deletes pods without an eviction. Those that are terminating already get one more second: with none, the API would forget
/// them while they still run, and a StatefulSet would start a second one.
pub(super) async fn delete(session: &Session, pods: &[&NodePod]) -> Result<(), KubeError> {
    let deleted = pods.iter().map(|pod| {
        session.call(move |client| async move {
            let api: Api<Pod> = Api::namespaced(client, &pod.namespace);
            let params = DeleteParams { grace_period_seconds: pod.going.then_some(1), ..of_uid(pod) };
            match api.delete(&pod.name, &params).await {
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

#[cfg(test)]
mod tests {
    use ::kube::core::response::{StatusCause, StatusDetails};

    use super::*;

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
    fn pdbs_webhooks_and_policies_block_an_eviction() {
        let words = "The disruption budget web needs 1 healthy pods and has 1 currently";
        assert_eq!(blocker(&status(429, "DisruptionBudget", words)).as_deref(), Some(words));
        for (code, message) in [
            (500, "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support."),
            (429, "admission webhook \"evictions.example.com\" denied the request: it is being migrated"),
            (400, "admission webhook \"evictions.example.com\" denied the request without explanation"),
            (500, "Internal error occurred: failed calling webhook \"evictions.example.com\": connection refused"),
            (422, "pods \"db-0\" is forbidden: ValidatingAdmissionPolicy 'keep' with binding 'keep' denied request"),
        ] {
            assert_eq!(blocker(&status(code, "", message)).as_deref(), Some(message));
        }
        assert_eq!(blocker(&status(429, "", "too many requests")), None, "the API server is busy");
        assert_eq!(blocker(&status(403, "DisruptionBudget", words)), None);
    }
}
