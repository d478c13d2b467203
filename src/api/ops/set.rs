//! Changes a set of manifests.

use std::collections::{BTreeMap, BTreeSet};

use ::kube::Client;
use ::kube::api::DeleteParams;
use futures::future::join_all;
use tokio::time::Instant;

use super::{
    ActionError, apply,
    delete::delete,
    session::Session,
    wait::{unready, wait},
    waiting::Waiting,
};
use crate::api::{
    KubeError,
    platform::{manifests, prune},
    state::view,
};
use crate::model::platform::manifest::{Record, SetChange};
use crate::model::state::live::{Identity, ObjectRef};

/// Applies, deletes, and waits until the set is ready.
pub(super) async fn apply(
    session: &Session,
    change: &SetChange,
    until: Instant,
    mut waiting: Waiting<'_>,
) -> Result<Vec<String>, ActionError> {
    let SetChange { set, yaml, objects, gone, finishes, .. } = change;
    if objects.is_empty() && !finishes {
        return apply::apply(session, set, yaml, until, &mut waiting).await;
    }
    let created = session.call(move |client| async move { created(&client, set, objects).await }).await;
    let created = created.map_err(ActionError::of(format!("read what {set} consists of")))?;
    let mut all = Record { objects: created, finished: false };
    // Recorded first: an interrupted run may leave objects, and the next one must know that they are the set's.
    record(session, set, &all, false).await?;
    let mut remarks = Vec::new();
    if !yaml.is_empty() {
        remarks = apply::apply(session, set, yaml, until, &mut waiting).await?;
    }
    if !finishes {
        return Ok(remarks);
    }
    remarks.extend(delete(session, set, gone, until, &mut waiting).await?);
    ready(session, set, objects, until, &mut waiting).await?;
    all.objects.retain(|name, _| !gone.contains(name));
    all.finished = true;
    record(session, set, &all, objects.is_empty()).await?;
    Ok(remarks)
}

/// What kbootstrap has created for a set, or is about to: the objects that don't exist yet. All others belong to somebody else
/// and are never deleted.
async fn created(
    client: &Client,
    set: &str,
    objects: &BTreeMap<ObjectRef, String>,
) -> Result<BTreeMap<ObjectRef, String>, KubeError> {
    let records = manifests::records(client).await?;
    let found = join_all(objects.keys().map(|name| prune::metadata(client, name))).await;
    let known: BTreeSet<Identity<'_>> =
        records.values().flat_map(|record| record.objects.keys()).map(ObjectRef::identity).collect();
    let mut created = records.get(set).map(|record| record.objects.clone()).unwrap_or_default();
    for ((name, digest), found) in objects.iter().zip(found) {
        let is_new = match found {
            Ok(found) => found.is_none(),
            // Such as a custom resource whose webhook doesn't work. This set may repair it.
            Err(KubeError::Refused { .. }) => false,
            Err(error) => return Err(error),
        };
        if is_new || known.contains(&name.identity()) {
            created.insert(name.clone(), digest.clone());
        }
    }
    Ok(created)
}

/// Writes the record of a set, or deletes it if nothing is left of the set.
async fn record(session: &Session, set: &str, record: &Record, is_over: bool) -> Result<(), ActionError> {
    let map = &record.config_map(set);
    let name = &ObjectRef::of(map).expect("a ConfigMap has a name");
    let written = session.call(move |client| async move {
        if !is_over {
            return manifests::apply(&client, name, map, false).await.map(drop);
        }
        let deleted = view::dynamic(&client, name).delete(&name.name, &DeleteParams::default()).await;
        KubeError::deleted(format!("delete {name}"), deleted)
    });
    written.await.map_err(ActionError::of(format!("record what {set} consists of")))
}

/// Waits for the set's workloads and the APIs that they serve. If time runs out, their pods say why.
async fn ready(
    session: &Session,
    set: &str,
    objects: &BTreeMap<ObjectRef, String>,
    until: Instant,
    waiting: &mut Waiting<'_>,
) -> Result<(), ActionError> {
    let groups = ["apiregistration.k8s.io", "apps", "batch"];
    let workloads = objects.keys().filter(|object| groups.contains(&object.group())).collect();
    let namespaces: &BTreeSet<&str> = &objects.keys().filter_map(|object| object.namespace.as_deref()).collect();
    let what = format!("confirm that {set} is ready");
    let Err(mut error) = wait(session, &what, workloads, unready, until, waiting).await else { return Ok(()) };
    let troubles = session.call(move |client| async move { view::troubles_in(&client, namespaces).await });
    error.details.extend(troubles.await.unwrap_or_default());
    Err(error.hint("correct the manifests or the cause, then run `kbootstrap up` again"))
}
