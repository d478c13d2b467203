//! Deletes objects that left their set of manifests.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use ::kube::Client;
use ::kube::api::{DeleteParams, Preconditions};
use futures::future::try_join_all;
use serde_json::Value;
use tokio::time::Instant;

use super::{ActionError, apply::rank, session::Session, wait::wait, waiting::Waiting};
use crate::api::state::view::dynamic_with;
use crate::api::{
    KubeError,
    platform::{prune, served::served},
};
use crate::model::state::live::ObjectRef;

/// Deletes objects in the reverse order of applying them, and waits for each group: a controller may have to clean up after its
/// objects.
pub(super) async fn delete(
    session: &Session,
    set: &str,
    objects: &[ObjectRef],
    until: Instant,
    waiting: &mut Waiting<'_>,
) -> Result<Vec<String>, ActionError> {
    let mut remarks = Vec::new();
    if objects.is_empty() {
        return Ok(remarks);
    }
    let what = format!("delete what left {set}");
    let owners = session.call(|client| async move { prune::owners_of_claims(&client).await }).await;
    let owners = &owners.map_err(ActionError::of(&what))?;
    let mut objects: Vec<&ObjectRef> = objects.iter().collect();
    objects.sort_by_key(|object| Reverse(rank(object)));
    for group in objects.chunk_by(|a, b| rank(a) == rank(b)) {
        let begun = group.iter().copied();
        let begun =
            begun.map(|name| session.call(move |client| async move { begin(&client, set, name, owners).await }));
        let begun = try_join_all(begun).await.map_err(ActionError::of(&what))?;
        let mut going = Vec::new();
        for (name, kept) in group.iter().copied().zip(begun) {
            match kept {
                Some(why) => remarks.push(format!("{name} stays: {why}")),
                None => going.push(name),
            }
        }
        let still_there = |object: Option<&Value>| object.map(|_| "is still being deleted".to_owned());
        wait(session, &what, going, still_there, until, waiting).await?;
    }
    Ok(remarks)
}

/// Begins to delete an object, or returns why it must stay. The cluster may have changed since the plan was made.
async fn begin(
    client: &Client,
    set: &str,
    name: &ObjectRef,
    owners: &BTreeSet<String>,
) -> Result<Option<&'static str>, KubeError> {
    let Some(object) = prune::metadata(client, name).await? else { return Ok(None) };
    if let Some(why) = prune::stays(set, name, &object, owners) {
        return Ok(Some(why));
    }
    let Some((resource, _)) = served(client, name).await? else { return Ok(None) };
    let this = Preconditions { uid: object.uid, resource_version: None };
    let params = DeleteParams::background().preconditions(this);
    let deleted = dynamic_with(client, name, &resource).delete(&name.name, &params).await;
    KubeError::deleted(format!("delete {name}"), deleted).map(|()| None)
}
