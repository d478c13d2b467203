//! Cordons and uncordons nodes. Only nodes that kbootstrap cordoned are uncordoned.

use ::kube::api::{Api, DynamicObject, Patch, PatchParams};
use serde_json::{Value, json};

use super::{ActionError, session::Session};
use crate::api::{FIELD_MANAGER, KubeError, state::view};
use crate::model::kubernetes::drain::CORDONED;
use crate::model::state::live::ObjectRef;
use crate::model::value::name::NodeName;

/// Cordons a node: it gets no new pods.
pub(super) async fn cordon(session: &Session, node: &NodeName) -> Result<Vec<String>, ActionError> {
    patch(session, node, true).await.map_err(ActionError::of(format!("cordon node {node}")))?;
    Ok(Vec::new())
}

/// Uncordons a node, if kbootstrap cordoned it. A node that no longer exists needs nothing.
pub(super) async fn uncordon(session: &Session, node: &NodeName) -> Result<Vec<String>, ActionError> {
    match patch(session, node, false).await {
        Err(error) if error.is_not_found() => Ok(Vec::new()),
        outcome => outcome.map(|_| Vec::new()).map_err(ActionError::of(format!("uncordon node {node}"))),
    }
}

/// The state of a node after a [`patch`].
pub(super) enum Now {
    Open,
    Cordoned,
}

pub(super) async fn patch(session: &Session, node: &NodeName, close: bool) -> Result<Now, KubeError> {
    let name = &ObjectRef { api_version: "v1".into(), kind: "Node".into(), namespace: None, name: node.to_string() };
    let patched = session.call(|client| async move {
        let api: Api<DynamicObject> = view::dynamic(&client, name);
        let failed = |error| KubeError::new(name.to_string(), error);
        let mut found = api.get(node.as_str()).await.map_err(failed)?;
        if let Some(patch) = merge_patch(&serde_json::to_value(&found).expect("it came as JSON"), close) {
            let params = PatchParams { field_manager: Some(FIELD_MANAGER.into()), ..PatchParams::default() };
            found = api.patch(node.as_str(), &params, &Patch::Merge(patch)).await.map_err(failed)?;
        }
        Ok(if found.data["spec"]["unschedulable"] == true { Now::Cordoned } else { Now::Open })
    });
    patched.await
}

/// The merge patch, or `None` if there is nothing to change. It includes the resource version, so that it can't
/// overwrite a change that somebody made in between.
fn merge_patch(node: &Value, close: bool) -> Option<Value> {
    let closed = node.pointer("/spec/unschedulable").and_then(Value::as_bool).unwrap_or_default();
    let ours = node.pointer("/metadata/annotations").and_then(|all| all.get(CORDONED)).is_some();
    let (mark, unschedulable) = match (close, closed, ours) {
        (true, false, _) => (json!("true"), json!(true)),
        // Somebody has already uncordoned it: only remove the annotation.
        (false, _, true) => (Value::Null, Value::Null),
        _ => return None,
    };
    let version = node.pointer("/metadata/resourceVersion").cloned().unwrap_or_default();
    Some(json!({
        "metadata": {"resourceVersion": version, "annotations": {CORDONED: mark}},
        "spec": {"unschedulable": unschedulable},
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(closed: bool, ours: bool) -> Value {
        let annotations = if ours { json!({CORDONED: "true"}) } else { json!({}) };
        json!({"metadata": {"resourceVersion": "7", "annotations": annotations}, "spec": {"unschedulable": closed}})
    }

    #[test]
    fn only_our_own_cordon_is_removed() {
        let patch = merge_patch(&node(false, false), true).unwrap();
        assert_eq!(patch.pointer("/spec/unschedulable"), Some(&json!(true)));
        assert_eq!(patch["metadata"]["annotations"][CORDONED], "true");
        assert_eq!(patch["metadata"]["resourceVersion"], "7");
        assert_eq!(merge_patch(&node(true, true), true), None);
        assert_eq!(merge_patch(&node(true, false), true), None, "somebody else cordoned it");
        assert_eq!(merge_patch(&node(true, false), false), None, "whoever cordoned it must uncordon it");
        let opened = merge_patch(&node(true, true), false).unwrap();
        assert_eq!(opened.pointer("/spec/unschedulable"), Some(&Value::Null));
        assert_eq!(merge_patch(&json!({"metadata": {}}), false), None);
    }
}
