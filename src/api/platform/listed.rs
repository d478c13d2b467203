//! Reads the objects of manifests with one request per kind, because a platform has hundreds of objects.

use std::collections::BTreeMap;

use ::kube::Client;
use ::kube::api::{Api, ApiResource, DynamicObject, ListParams, ObjectMeta, TypeMeta};
use futures::future::join_all;
use serde_json::{Value, json};

use super::served::served;
use crate::api::state::view::{FIELD_MANAGER, kind};
use crate::model::kubernetes::subset::is_empty;
use crate::model::platform::manifest::{Manifest, SET, defines, matches};
use crate::model::state::live::ObjectRef;

/// What a list shows of an object.
pub(super) enum Listed {
    Whole(Value),
    /// An object with only its metadata, which shows that the rest equals its manifest.
    AsApplied(Value),
}

/// The objects of these manifests that exist. Some may be missing, because they don't have the label of a set, because their kind
/// can't be listed, or because their metadata isn't enough.
pub(super) async fn listed(client: &Client, manifests: &[&Manifest]) -> BTreeMap<ObjectRef, Listed> {
    let mut kinds: BTreeMap<(&str, &str), Vec<&Manifest>> = BTreeMap::new();
    for manifest in manifests {
        kinds.entry((&manifest.name.api_version, &manifest.name.kind)).or_default().push(manifest);
    }
    let list = async |wanted: &Vec<&Manifest>| {
        let name = &wanted[0].name;
        let resource = match defined(name, manifests) {
            Some(resource) => resource,
            None => served(client, name).await.ok()??.0,
        };
        match name.kind.as_str() {
            "CustomResourceDefinition" => definitions(client, &resource, wanted).await,
            _ => whole(client, &resource).await,
        }
    };
    let lists: Vec<_> = kinds.values().map(list).collect();
    join_all(lists).await.into_iter().flatten().flatten().collect()
}

/// The path of a kind that one of the manifests defines, which saves a request.
fn defined(name: &ObjectRef, manifests: &[&Manifest]) -> Option<ApiResource> {
    let is_it = |((group, kind), _): ((String, String), bool)| group == name.group() && kind == name.kind;
    let definition = manifests.iter().find(|it| defines(&it.object).is_some_and(is_it))?;
    let plural = definition.object["spec"]["names"]["plural"].as_str()?;
    let is_name = plural.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    is_name.then(|| ApiResource::from_gvk_with_plural(&kind(name), plural))
}

/// All objects of a kind that have the label of a set.
async fn whole(client: &Client, resource: &ApiResource) -> Option<Vec<(ObjectRef, Listed)>> {
    let api: Api<DynamicObject> = Api::all_with(client.clone(), resource);
    let list = api.list(&ListParams::default().labels(SET)).await.ok()?;
    // The objects in a list of a built-in kind don't repeat their type.
    let types = TypeMeta { api_version: resource.api_version.clone(), kind: resource.kind.clone() };
    let named = |object: DynamicObject| {
        let object = json(DynamicObject { types: Some(types.clone()), ..object });
        Some((ObjectRef::of(&object)?, Listed::Whole(object)))
    };
    Some(list.items.into_iter().filter_map(named).collect())
}

/// The CustomResourceDefinitions that nobody has changed. Their schemas aren't read: they take megabytes.
async fn definitions(
    client: &Client,
    resource: &ApiResource,
    wanted: &[&Manifest],
) -> Option<Vec<(ObjectRef, Listed)>> {
    let api: Api<DynamicObject> = Api::all_with(client.clone(), resource);
    let list = api.list_metadata(&ListParams::default().labels(SET)).await.ok()?;
    let unchanged = |metadata: ObjectMeta| {
        let manifest = wanted.iter().find(|it| metadata.name.as_ref() == Some(&it.name.name))?;
        Some((manifest.name.clone(), Listed::AsApplied(as_applied(&manifest.object, metadata)?)))
    };
    Some(list.items.into_iter().filter_map(|it| unchanged(it.metadata)).collect())
}

/// The object with this metadata, if it shows that the object equals its manifest. The digest in the metadata says which manifest
/// was applied. And whoever changes or removes a field takes it from kbootstrap's managed fields.
fn as_applied(manifest: &Value, mut metadata: ObjectMeta) -> Option<Value> {
    let own = metadata.managed_fields.take()?.into_iter().find(|entry| {
        entry.manager.as_deref() == Some(FIELD_MANAGER)
            && entry.operation.as_deref() == Some("Apply")
            && entry.subresource.is_none()
    });
    let object = json!({"metadata": metadata});
    let is_same = matches(&json!({"metadata": manifest["metadata"]}), &object);
    (is_same && manages(own?.fields_v1?.0.get("f:spec"), &manifest["spec"])).then_some(object)
}

/// Whether these managed fields cover all of a value. A list counts only if it's managed as a whole.
fn manages(fields: Option<&Value>, value: &Value) -> bool {
    match (fields.and_then(Value::as_object), value) {
        (Some(fields), Value::Object(table)) => {
            table.iter().all(|(key, value)| manages(fields.get(&format!("f:{key}")), value))
        }
        (Some(fields), _) => fields.is_empty(),
        (None, _) => is_empty(value),
    }
}

/// An object as JSON, without its managed fields.
pub(super) fn json(mut object: DynamicObject) -> Value {
    object.metadata.managed_fields = None;
    serde_json::to_value(object).expect("what was read as JSON can be written as JSON")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::platform::manifest::{DIGEST, Place};

    fn definition(plural: &str) -> Manifest {
        let object = json!({
            "apiVersion": "apiextensions.k8s.io/v1",
            "kind": "CustomResourceDefinition",
            "metadata": {"name": "menus.example.com", "creationTimestamp": null},
            "spec": {
                "group": "example.com",
                "names": {"kind": "Menu", "plural": plural, "shortNames": []},
                "scope": "Cluster",
                "versions": [{"name": "v1"}],
            },
        });
        let place = Place { file: "a.yaml".into(), line: 1 };
        Manifest::new(&"shop".parse().unwrap(), ObjectRef::of(&object).unwrap(), object, place)
    }

    #[test]
    fn metadata_shows_whether_a_definition_was_changed() {
        let manifest = definition("menus").object;
        let is_unchanged = |pointer: &str, value: Option<Value>| {
            let names = json!({"f:kind": {}, "f:plural": {}});
            let spec = json!({"f:group": {}, "f:names": names, "f:scope": {}, "f:versions": {}});
            let mut metadata = manifest["metadata"].clone();
            metadata["creationTimestamp"] = "2027-01-01T00:00:00Z".into();
            metadata["managedFields"] =
                json!([{"manager": FIELD_MANAGER, "operation": "Apply", "fieldsV1": {"f:spec": spec}}]);
            let (table, key) = pointer.rsplit_once('/').unwrap();
            let table = metadata.pointer_mut(table).unwrap().as_object_mut().unwrap();
            match value {
                Some(value) => table.insert(key.replace("~1", "/"), value),
                None => table.remove(key),
            };
            as_applied(&manifest, serde_json::from_value(metadata).unwrap()).is_some()
        };
        assert!(is_unchanged("/labels/other", Some("label".into())));
        assert!(!is_unchanged(&format!("/annotations/{}", DIGEST.replace('/', "~1")), Some("older".into())));
        assert!(!is_unchanged("/managedFields", None));
        assert!(!is_unchanged("/managedFields/0/manager", Some("velero".into())));
        assert!(!is_unchanged("/managedFields/0/operation", Some("Update".into())));
        assert!(!is_unchanged("/managedFields/0/fieldsV1/f:spec/f:versions", None));
        assert!(!is_unchanged("/managedFields/0/fieldsV1/f:spec/f:versions", Some(json!({"k:{}": {}}))));
        assert!(!is_unchanged("/managedFields/0/fieldsV1/f:spec/f:names", Some(json!({}))));
    }

    #[test]
    fn definitions_give_the_paths_of_their_kinds() {
        let plural = |plural: &str, api_version: &str| {
            let (api_version, kind) = (api_version.to_owned(), "Menu".to_owned());
            let name = ObjectRef { api_version, kind, namespace: None, name: "lunch".into() };
            defined(&name, &[&definition(plural)]).map(|resource| resource.plural)
        };
        assert_eq!(plural("cards", "example.com/v1").as_deref(), Some("cards"));
        assert_eq!(plural("cards", "example.org/v1"), None);
        assert_eq!(plural("../secrets", "example.com/v1"), None);
    }
}
