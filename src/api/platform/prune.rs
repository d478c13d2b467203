//! Objects that left their set of manifests, and which of them `up --prune` may delete.

use std::collections::{BTreeMap, BTreeSet};

use ::kube::Client;
use ::kube::api::{Api, DynamicObject, ListParams, ObjectMeta};
use futures::future::try_join_all;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ManagedFieldsEntry;

use super::served::served;
use crate::api::KubeError;
use crate::api::state::view::FIELD_MANAGER;
use crate::model::platform::manifest::{Manifest, POD_NETWORK, Record, SET};
use crate::model::state::live::{Identity, ObjectRef};

/// Kinds that are never deleted: with them go data, all objects inside them, or the pods of a node.
const KEPT: [&str; 7] = [
    "CustomResourceDefinition",
    "Namespace",
    "Node",
    "PersistentVolume",
    "PersistentVolumeClaim",
    "VolumeSnapshot",
    "VolumeSnapshotContent",
];

/// Annotations of objects that other tools applied: Argo CD, `kubectl apply` and Helm.
const APPLIED: [&str; 3] =
    ["argocd.argoproj.io/tracking-id", "kubectl.kubernetes.io/last-applied-configuration", "meta.helm.sh/release-name"];

/// The annotation of objects that Helm never deletes, such as the Secret with the password of a database.
const HELM_KEEPS: (&str, &str) = ("helm.sh/resource-policy", "keep");

/// cert-manager's cainjector applies only the CA of a webhook that others created.
const CA_INJECTOR: &str = "cert-manager-cainjector";

/// The recorded objects that exist, aren't wanted any more, and may be deleted, by set.
pub(in crate::api) async fn find(
    client: &Client,
    records: &BTreeMap<String, Record>,
    wanted: &[&Manifest],
) -> Result<BTreeMap<String, Vec<ObjectRef>>, KubeError> {
    let sets: BTreeSet<&str> = wanted.iter().filter_map(|it| it.object["metadata"]["labels"][SET].as_str()).collect();
    let wanted: BTreeSet<Identity<'_>> = wanted.iter().map(|manifest| manifest.name.identity()).collect();
    let recorded = records.iter().flat_map(|(set, record)| record.objects.keys().map(move |name| (set, name)));
    let recorded: Vec<(&String, &ObjectRef)> =
        recorded.filter(|(_, name)| !wanted.contains(&name.identity())).collect();
    let mut left: BTreeMap<String, Vec<ObjectRef>> = BTreeMap::new();
    if recorded.is_empty() {
        return Ok(left);
    }
    let owners = owners_of_claims(client).await?;
    let found = try_join_all(recorded.iter().map(|(_, name)| metadata(client, name))).await?;
    for ((set, name), object) in recorded.into_iter().zip(found) {
        // Without its pod network, the cluster stops. Its entry may only be commented out.
        let is_network =
            |object: &ObjectMeta| object.annotations.as_ref().is_some_and(|all| all.contains_key(POD_NETWORK));
        let object = object.filter(|object| sets.contains(set.as_str()) || !is_network(object));
        if object.is_some_and(|object| stays(set, name, &object, &owners).is_none()) {
            left.entry(set.clone()).or_default().push(name.clone());
        }
    }
    Ok(left)
}

/// Why an object that left this set must stay, if it must. `owners` are the [owners of claims](owners_of_claims).
pub(crate) fn stays(
    set: &str,
    name: &ObjectRef,
    object: &ObjectMeta,
    owners: &BTreeSet<String>,
) -> Option<&'static str> {
    let label = object.labels.as_ref().and_then(|labels| labels.get(SET));
    // Controllers apply the status of an object, which doesn't make it theirs.
    let applies = |entry: &ManagedFieldsEntry| {
        let is_apply = entry.operation.as_deref() == Some("Apply") && entry.subresource.is_none();
        is_apply && ![Some(FIELD_MANAGER), Some(CA_INJECTOR)].contains(&entry.manager.as_deref())
    };
    let is_applied = object.annotations.iter().flatten().any(|(key, _)| APPLIED.contains(&key.as_str()))
        || object.managed_fields.iter().flatten().any(applies);
    if KEPT.contains(&name.kind.as_str()) {
        Some("kbootstrap never deletes this kind")
    } else if object.annotations.iter().flatten().any(|(key, value)| (key.as_str(), value.trim()) == HELM_KEEPS) {
        Some("its chart says to keep it")
    } else if label.is_none_or(|label| label != set) {
        Some("it no longer has the label of its set")
    } else if is_applied {
        Some("another tool applies it, too")
    } else if object.uid.as_ref().is_some_and(|uid| owners.contains(uid)) {
        Some("a PersistentVolumeClaim would be deleted with it")
    } else {
        None
    }
}

/// The uids of all objects that Kubernetes deletes together with a PersistentVolumeClaim: some StatefulSets, the databases of
/// operators, and whatever owns these.
pub(crate) async fn owners_of_claims(client: &Client) -> Result<BTreeSet<String>, KubeError> {
    let claims: Api<PersistentVolumeClaim> = Api::all(client.clone());
    let claims = claims.list_metadata(&ListParams::default()).await;
    let claims = claims.map_err(|error| KubeError::new("read PersistentVolumeClaims", error))?;
    let mut owned: Vec<ObjectMeta> = claims.items.into_iter().map(|claim| claim.metadata).collect();
    let mut owners = BTreeSet::new();
    while let Some(ObjectMeta { namespace, owner_references, .. }) = owned.pop() {
        for owner in owner_references.unwrap_or_default() {
            // The claims of a pod are temporary.
            if owner.kind != "Pod" && owners.insert(owner.uid) {
                let (api_version, kind, name) = (owner.api_version, owner.kind, owner.name);
                let owner = ObjectRef { api_version, kind, namespace: namespace.clone(), name };
                owned.extend(metadata(client, &owner).await?);
            }
        }
    }
    Ok(owners)
}

/// An object's metadata, if it exists.
pub(crate) async fn metadata(client: &Client, name: &ObjectRef) -> Result<Option<ObjectMeta>, KubeError> {
    let Some((resource, is_namespaced)) = served(client, name).await? else { return Ok(None) };
    // The owner of an object in a namespace may be outside of it.
    let api: Api<DynamicObject> = match &name.namespace {
        Some(namespace) if is_namespaced => Api::namespaced_with(client.clone(), namespace, &resource),
        _ => Api::all_with(client.clone(), &resource),
    };
    let found = api.get_metadata_opt(&name.name).await;
    Ok(found.map_err(|error| KubeError::new(format!("read {name}"), error))?.map(|object| object.metadata))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn only_unused_objects_may_be_deleted() {
        let why = |kind: &str, change: Value| {
            let name = ObjectRef { api_version: "v1".into(), kind: kind.into(), namespace: None, name: "a".into() };
            let mut object = json!({"uid": "1", "labels": {SET: "shop"}});
            object.as_object_mut().unwrap().extend(change.as_object().unwrap().clone());
            stays("shop", &name, &serde_json::from_value(object).unwrap(), &["7".to_owned()].into())
        };
        let managed = |manager: &str, subresource: Value| {
            let entry = json!({"manager": manager, "operation": "Apply", "subresource": subresource});
            json!({"managedFields": [entry]})
        };
        assert_eq!(why("Service", json!({})), None);
        assert_eq!(why("Service", managed(FIELD_MANAGER, Value::Null)), None);
        assert_eq!(why("Service", managed("cert-manager", json!("status"))), None);
        assert_eq!(why("ValidatingWebhookConfiguration", managed(CA_INJECTOR, Value::Null)), None);
        assert!(why("Service", managed("kustomize-controller", Value::Null)).unwrap().contains("another tool"));
        for applied in APPLIED {
            assert!(why("Service", json!({"annotations": {applied: "{}"}})).unwrap().contains("another tool"));
        }
        assert!(why("Service", json!({"labels": {SET: "other"}})).unwrap().contains("label"));
        assert!(why("Secret", json!({"annotations": {"helm.sh/resource-policy": "keep"}})).unwrap().contains("chart"));
        assert!(why("StatefulSet", json!({"uid": "7"})).unwrap().contains("PersistentVolumeClaim"));
        for kind in KEPT {
            assert!(why(kind, json!({})).is_some(), "{kind}");
        }
    }
}
