//! Applies manifests.

use std::time::Duration;

use futures::future::join_all;
use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::{
    ActionError,
    session::Session,
    wait::{unready, wait},
    waiting::Waiting,
};
use crate::api::{KubeError, platform::manifests};
use crate::model::{kubernetes::kinds, platform::policies, state::live::ObjectRef, value::words::counted};
use crate::yaml::{Dialect, Reader};

/// Time between two attempts.
const PAUSE: Duration = Duration::from_secs(2);
/// How long to retry what may soon work: the pods of a webhook may have to be pulled and started first.
const PATIENCE: Duration = Duration::from_secs(300);
/// How long to retry a refused image: this run may just have allowed it, and API servers reload policies once a second.
const RELOAD: Duration = Duration::from_secs(10);

/// Applies every document with server-side apply, dependencies first.
pub(super) async fn apply(
    session: &Session,
    set: &str,
    yaml: &str,
    until: Instant,
    waiting: &mut Waiting<'_>,
) -> Result<Vec<String>, ActionError> {
    let what = format!("apply {set}");
    let objects = documents(yaml).map_err(|cause| ActionError::new(&what, cause))?;
    for group in objects.chunk_by(|(a, _), (b, _)| rank(a) == rank(b)) {
        together(session, &what, group, until.min(Instant::now() + PATIENCE), waiting).await?;
        // Until they are established, their objects can't be applied.
        let definitions = group.iter().map(|(name, _)| name).filter(|name| name.kind == "CustomResourceDefinition");
        let definitions: Vec<&ObjectRef> = definitions.collect();
        if !definitions.is_empty() {
            wait(session, &what, definitions, unready, until, waiting).await?;
            // The API server doesn't report when it knows their new fields. It takes less than a second.
            sleep(PAUSE).await;
        }
    }
    Ok(vec![format!("{set}: {} applied", counted(objects.len(), "object"))])
}

/// Applies objects that don't depend on each other.
async fn together(
    session: &Session,
    what: &str,
    objects: &[(ObjectRef, Value)],
    until: Instant,
    waiting: &mut Waiting<'_>,
) -> Result<(), ActionError> {
    let mut left: Vec<&(ObjectRef, Value)> = objects.iter().collect();
    let reloaded = until.min(Instant::now() + RELOAD);
    loop {
        let applied = left.iter().copied().map(|(name, object)| {
            session.call(move |client| async move { manifests::apply(&client, name, object, false).await })
        });
        let applied = join_all(applied).await;
        let (mut early, mut reasons) = (Vec::new(), Vec::new());
        for (object, outcome) in left.into_iter().zip(applied) {
            match outcome {
                Ok(_) => {}
                Err(error) if may_soon_work(&error) && Instant::now() + PAUSE < until => {
                    reasons.push(error.to_string());
                    early.push(object);
                }
                Err(error) if policies::refuses_image(&error.to_string()) => {
                    if Instant::now() >= reloaded {
                        let hint = "use another image, or add it to `registries` under [platform.policies]. If you have just \
                                    done that, run the same command again";
                        return Err(ActionError::new(what, error).hint(hint));
                    }
                    reasons.push(error.to_string());
                    early.push(object);
                }
                Err(error) if error.is_invalid() => return Err(ActionError::new(what, error).hint(way_out(&object.0))),
                Err(error) => return Err(ActionError::new(what, error)),
            }
        }
        if early.is_empty() {
            return Ok(());
        }
        waiting.still(reasons);
        left = early;
        sleep(PAUSE).await;
    }
}

/// Whether an object was only applied too early: its webhook or its kind isn't available yet, or its new namespace has no service
/// account yet.
fn may_soon_work(error: &KubeError) -> bool {
    let KubeError::Refused { code, message, .. } = error else { return false };
    *code == 404 || ["calling webhook", "conversion webhook", "service account"].iter().any(|it| message.contains(it))
}

/// What to do about a manifest that the API server rejects. Only a Job can be deleted without losing data.
fn way_out(name: &ObjectRef) -> String {
    match (name.kind.as_str(), &name.namespace) {
        ("Job", Some(namespace)) => format!(
            "correct the manifest. A Job can't be changed; to run it again, first delete the old one: kubectl -n {namespace} \
             delete job {}",
            name.name
        ),
        _ => "correct the manifest. If a field can't be changed, it must match the cluster".to_owned(),
    }
}

/// The documents of a YAML text, in the order to apply them.
fn documents(yaml: &str) -> Result<Vec<(ObjectRef, Value)>, String> {
    let mut objects = Vec::new();
    for (at, document) in Reader::new(Dialect::Configuration).documents(yaml).into_iter().enumerate() {
        let value = Value::from(document.map_err(|error| format!("document {}: {error}", at + 1))?.value);
        let name = ObjectRef::of(&value)
            .ok_or_else(|| format!("document {} has no apiVersion, kind or metadata.name", at + 1))?;
        objects.push((name, value));
    }
    objects.sort_by_key(|(name, _)| rank(name));
    Ok(objects)
}

/// Lower ranks are applied first and deleted last: other objects refer to them or are inside them.
pub(super) fn rank(object: &ObjectRef) -> u8 {
    match object.kind.as_str() {
        // Objects of a CustomResourceDefinition may need a webhook or controller among the workloads.
        _ if kinds::is_namespaced(object.group(), &object.kind).is_none() => 6,
        "Namespace" | "CustomResourceDefinition" => 0,
        "PriorityClass" | "ServiceAccount" | "ClusterRole" | "Role" => 1,
        "ClusterRoleBinding" | "RoleBinding" => 2,
        "DaemonSet" | "Deployment" | "StatefulSet" | "ReplicaSet" | "Job" | "CronJob" | "Pod" => 4,
        // Earlier, a webhook could block the workload that serves it, and an API without its server breaks discovery.
        "APIService" | "MutatingWebhookConfiguration" | "ValidatingWebhookConfiguration" => 5,
        _ => 3,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn documents_are_sorted_by_dependency() {
        let object = |api_version: &str, kind: &str, name: &str| {
            format!("apiVersion: {api_version}\nkind: {kind}\nmetadata: {{name: {name}}}\n---\n")
        };
        let yaml: String = [
            object("example.com/v1", "Certificate", "h"),
            object("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", "g"),
            object("apiregistration.k8s.io/v1", "APIService", "i"),
            object("apps/v1", "DaemonSet", "a"),
            object("v1", "ConfigMap", "b"),
            object("v1", "Namespace", "c"),
            object("rbac.authorization.k8s.io/v1", "ClusterRoleBinding", "d"),
            object("v1", "ServiceAccount", "e"),
            object("v1", "ConfigMap", "f"),
        ]
        .concat();
        let names: Vec<String> = documents(&yaml).unwrap().into_iter().map(|(name, _)| name.name).collect();
        assert_eq!(names.concat(), "cedbfagih");
        assert!(documents("").unwrap().is_empty());
        assert!(documents("a: 1").unwrap_err().contains("document 1"));
    }

    #[test]
    fn only_temporary_errors_are_retried() {
        let refused = |code, message: &str| KubeError::Refused {
            what: "Certificate/a".into(),
            code,
            reason: String::new(),
            message: message.into(),
        };
        let webhook = "Internal error occurred: failed calling webhook \"x\": connection refused";
        assert!(may_soon_work(&refused(500, webhook)));
        assert!(may_soon_work(&refused(404, "there is no kind Certificate in example.com/v1")));
        assert!(!may_soon_work(&refused(422, "spec.selector: field is immutable")));
    }
}
