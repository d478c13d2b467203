//! Tells Kubernetes that a node is powered off, or that it no longer is.

use ::kube::api::{Api, Patch, PatchParams};
use k8s_openapi::api::core::v1::Node;
use serde_json::{Value, json};

use super::{ActionError, session::Session};
use crate::api::{FIELD_MANAGER, KubeError};
use crate::model::{kubernetes::drain::OUT_OF_SERVICE, value::name::NodeName};

pub(super) async fn set(session: &Session, node: &NodeName, is_off: bool) -> Result<Vec<String>, ActionError> {
    let what = format!("change the taints of {node}");
    let patched = session.call(|client| async move {
        let (api, failed) = (Api::<Node>::all(client), |error| KubeError::new(format!("Node/{node}"), error));
        let found = json!(api.get(node.as_str()).await.map_err(failed)?);
        let Some(patch) = merge_patch(&found, is_off) else { return Ok(false) };
        let params = PatchParams { field_manager: Some(FIELD_MANAGER.into()), ..PatchParams::default() };
        api.patch(node.as_str(), &params, &Patch::Merge(patch)).await.map(|_| true).map_err(failed)
    });
    match patched.await.map_err(ActionError::of(&what))? {
        true => Ok(Vec::new()),
        false => Err(ActionError::new(what, "it's Ready again, so it's running")),
    }
}

/// `None` if the node runs, but should be fenced: Kubernetes would detach its volumes anyway. The resource version makes the
/// patch fail if the node has come back since.
fn merge_patch(node: &Value, is_off: bool) -> Option<Value> {
    let all = |list: &'_ Value| list.as_array().cloned().unwrap_or_default();
    let is_ready = all(&node["status"]["conditions"]).iter().any(|it| it["type"] == "Ready" && it["status"] == "True");
    let mut taints = all(&node["spec"]["taints"]);
    taints.retain(|taint| taint["key"] != OUT_OF_SERVICE);
    taints.extend(is_off.then(|| json!({"key": OUT_OF_SERVICE, "value": "nodeshutdown", "effect": "NoExecute"})));
    let metadata = json!({"resourceVersion": node["metadata"]["resourceVersion"]});
    (!is_off || !is_ready).then(|| json!({"metadata": metadata, "spec": {"taints": taints}}))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_taints_stay_and_a_ready_node_is_refused() {
        let mut node = json!({"metadata": {"resourceVersion": "7"}, "spec": {"taints": [{"key": "a"}]}});
        let before = node.clone();
        node = merge_patch(&node, true).unwrap();
        assert_eq!(node["spec"]["taints"][1]["key"], OUT_OF_SERVICE);
        node["status"] = json!({"conditions": [{"type": "Ready", "status": "True"}]});
        assert_eq!((merge_patch(&node, true), merge_patch(&node, false)), (None, Some(before)));
    }
}
