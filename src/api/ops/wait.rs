//! Waits for objects.

use std::time::Duration;

use futures::future::try_join_all;
use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::{ActionError, session::Session, waiting::Waiting};
use crate::api::platform::manifests;
use crate::model::state::live::ObjectRef;

/// Time between two checks.
const PAUSE: Duration = Duration::from_secs(1);

/// Waits until none of these objects lacks anything. `lack` also gets `None`, for an object that doesn't exist.
pub(super) async fn wait(
    session: &Session,
    what: &str,
    mut objects: Vec<&ObjectRef>,
    lack: fn(Option<&Value>) -> Option<String>,
    until: Instant,
    waiting: &mut Waiting<'_>,
) -> Result<(), ActionError> {
    loop {
        let found = objects.iter().copied();
        let found = found.map(|name| session.call(move |client| async move { manifests::get(&client, name).await }));
        let found = try_join_all(found).await.map_err(ActionError::of(what))?;
        let lacking = objects.into_iter().zip(&found).filter_map(|(name, object)| Some((name, lack(object.as_ref())?)));
        let lacking: Vec<(&ObjectRef, String)> = lacking.collect();
        if lacking.is_empty() {
            return Ok(());
        }
        let lines = lacking.iter().map(|(name, lack)| format!("{name} {lack}"));
        if Instant::now() + PAUSE > until {
            return Err(ActionError::new(what, "time ran out").details(lines));
        }
        waiting.still(lines);
        objects = lacking.into_iter().map(|(name, _)| name).collect();
        sleep(PAUSE).await;
    }
}

/// What a workload, a CustomResourceDefinition or an APIService lacks to be ready. All other objects are ready at once.
pub(super) fn unready(object: Option<&Value>) -> Option<String> {
    let object = object?;
    let number = |pointer: &str| object.pointer(pointer).and_then(Value::as_i64).unwrap_or_default();
    let is = |condition: &str| {
        let all = object["status"]["conditions"].as_array().map(Vec::as_slice).unwrap_or_default();
        all.iter().any(|it| it["type"] == condition && it["status"] == "True")
    };
    let (wanted, updated, available) = match (object["apiVersion"].as_str()?, object["kind"].as_str()?) {
        ("apps/v1", "DaemonSet") => ("status/desiredNumberScheduled", "updatedNumberScheduled", "numberAvailable"),
        ("apps/v1", "Deployment" | "StatefulSet") => ("spec/replicas", "updatedReplicas", "availableReplicas"),
        ("batch/v1", "Job") if is("Failed") => return Some("has failed".to_owned()),
        ("batch/v1", "Job") if !is("Complete") && object["spec"]["suspend"] != true => {
            return Some("hasn't completed".to_owned());
        }
        ("apiextensions.k8s.io/v1", "CustomResourceDefinition") if !is("Established") => {
            return Some("isn't established yet".to_owned());
        }
        ("apiregistration.k8s.io/v1", "APIService") if !is("Available") => {
            return Some("isn't available yet".to_owned());
        }
        _ => return None,
    };
    if number("/status/observedGeneration") < number("/metadata/generation") {
        return Some("isn't rolled out yet".to_owned());
    }
    let wanted = number(&format!("/{wanted}"));
    // With these settings, older pods stay.
    let strategy = &object["spec"]["updateStrategy"];
    let keeps_older = strategy["type"] == "OnDelete" || strategy["rollingUpdate"]["partition"].as_i64() > Some(0);
    let updated = if keeps_older { wanted } else { number(&format!("/status/{updated}")) };
    let ready = number(&format!("/status/{available}")).min(updated);
    (ready < wanted).then(|| format!("has {ready} of {wanted} pods ready"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn lack(api_version: &str, kind: &str, spec: Value, status: Value) -> Option<String> {
        let metadata = json!({"generation": 2});
        unready(Some(
            &json!({"apiVersion": api_version, "kind": kind, "metadata": metadata, "spec": spec, "status": status}),
        ))
    }

    #[test]
    fn a_workload_is_ready_when_all_its_new_pods_are() {
        let web = |observed: u8, updated: u8, available: u8| {
            let pods =
                json!({"observedGeneration": observed, "updatedReplicas": updated, "availableReplicas": available});
            lack("apps/v1", "Deployment", json!({"replicas": 3}), pods)
        };
        assert_eq!(web(2, 3, 3), None);
        assert_eq!(web(1, 3, 3).unwrap(), "isn't rolled out yet");
        assert_eq!(web(2, 1, 3).unwrap(), "has 1 of 3 pods ready");
        assert_eq!(web(2, 3, 2).unwrap(), "has 2 of 3 pods ready");
        let status = json!({"observedGeneration": 2, "desiredNumberScheduled": 0});
        assert_eq!(lack("apps/v1", "DaemonSet", json!({}), status), None, "no node fits");
        let status = json!({"observedGeneration": 2, "updatedReplicas": 0, "availableReplicas": 1});
        let spec = json!({"replicas": 1, "updateStrategy": {"type": "OnDelete"}});
        assert_eq!(lack("apps/v1", "StatefulSet", spec, status), None);
    }

    #[test]
    fn jobs_and_crds_are_ready_by_their_conditions() {
        let with = |condition: &str| json!({"conditions": [{"type": condition, "status": "True"}]});
        assert_eq!(lack("batch/v1", "Job", json!({}), with("Complete")), None);
        assert_eq!(lack("batch/v1", "Job", json!({}), with("Failed")).unwrap(), "has failed");
        assert_eq!(lack("batch/v1", "Job", json!({}), json!({})).unwrap(), "hasn't completed");
        assert_eq!(lack("batch/v1", "Job", json!({"suspend": true}), json!({})), None);
        assert_eq!(lack("other.example/v1", "Job", json!({}), json!({})), None);
        let definition = "CustomResourceDefinition";
        assert!(lack("apiextensions.k8s.io/v1", definition, json!({}), json!({})).is_some());
        assert_eq!(lack("apiextensions.k8s.io/v1", definition, json!({}), with("Established")), None);
        assert!(lack("apiregistration.k8s.io/v1", "APIService", json!({}), json!({})).is_some());
        assert_eq!(lack("apiregistration.k8s.io/v1", "APIService", json!({}), with("Available")), None);
        assert_eq!(unready(None), None);
    }
}
