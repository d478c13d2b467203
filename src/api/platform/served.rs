//! Finds out how the API serves a kind of object.

use ::kube::api::ApiResource;
use ::kube::discovery::{self, Scope};
use ::kube::{Client, Error};

use crate::api::KubeError;
use crate::api::state::view::kind;
use crate::model::kubernetes::kinds;
use crate::model::state::live::ObjectRef;

/// How the API serves the object's kind, and whether its objects are in namespaces. `None` if it doesn't have the kind.
pub(crate) async fn served(client: &Client, name: &ObjectRef) -> Result<Option<(ApiResource, bool)>, KubeError> {
    if let Some(is_namespaced) = kinds::is_namespaced(name.group(), &name.kind) {
        return Ok(Some((ApiResource::from_gvk(&kind(name)), is_namespaced)));
    }
    match discovery::pinned_kind(client, &kind(name)).await {
        Ok((resource, can)) => Ok(Some((resource, can.scope == Scope::Namespaced))),
        Err(Error::Discovery(_)) => Ok(None),
        Err(error) => match KubeError::new(format!("look up kind {}", name.kind), error) {
            error if error.is_not_found() => Ok(None),
            error => Err(error),
        },
    }
}
