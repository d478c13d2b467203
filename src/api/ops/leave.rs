//! Deletes the Node object of a removed node.

use ::kube::api::{Api, DeleteParams};

use super::{ActionError, session::Session};
use crate::api::KubeError;
use crate::api::state::partial::Node;
use crate::model::value::name::NodeName;

/// Deletes a Node object if it belongs to this machine. It's fine if it no longer exists.
pub(super) async fn delete_node(
    session: &Session,
    node: &NodeName,
    machine_id: Option<&str>,
) -> Result<Vec<String>, ActionError> {
    let what = format!("delete node {node}");
    let other = session.call(|client| async move {
        let api: Api<Node> = Api::all(client);
        let failed = |error| KubeError::new(format!("Node/{node}"), error);
        let Some(found) = api.get_opt(node.as_str()).await.map_err(failed)? else { return Ok(None) };
        let there = found.live().machine_id;
        if machine_id.is_some_and(|wanted| wanted != there) {
            return Ok(Some(there));
        }
        let deleted = api.delete(node.as_str(), &DeleteParams::default()).await;
        KubeError::deleted(format!("Node/{node}"), deleted).map(|()| None)
    });
    match other.await.map_err(ActionError::of(&what))? {
        None => Ok(Vec::new()),
        Some(other) => {
            Err(ActionError::new(what, format!("the node with this name is now another machine (machine-id {other})"))
                .hint("run the same command again to get a new plan"))
        }
    }
}
