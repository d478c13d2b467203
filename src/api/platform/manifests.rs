//! The user's manifests in the cluster: which of their objects exist, and what applying them would change.

use std::collections::{BTreeMap, BTreeSet};

use ::kube::Client;
use ::kube::api::{Api, ListParams, Patch, PatchParams};
use futures::{FutureExt, future::join_all};
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::Value;

use super::listed::{Listed, json, listed};
use super::prune;
use super::served::served;
use crate::api::KubeError;
use crate::api::state::view::{FIELD_MANAGER, SYSTEM, dynamic_with};
use crate::model::kubernetes::subset::{changes, differences};
use crate::model::platform::manifest::{
    DIGEST, LiveSets, Manifest, RECORD, Record, SET, State, UserSet, check_namespace, matches,
};
use crate::model::platform::policies;
use crate::model::state::live::ObjectRef;

/// Tools that keep changing their objects back, each with the mark that it leaves there.
const OWNERS: [(&str, &str); 3] = [
    ("Argo CD", "/metadata/annotations/argocd.argoproj.io~1tracking-id"),
    ("Flux", "/metadata/labels/kustomize.toolkit.fluxcd.io~1name"),
    ("Helm", "/metadata/annotations/meta.helm.sh~1release-name"),
];

/// What the cluster has of these sets.
///
/// If some objects can't be compared, that's part of the result: the reason may be the user's own webhook, which must not keep
/// kbootstrap from repairing the cluster.
///
/// # Errors
/// The records can't be read.
pub(in crate::api) async fn sets(client: &Client, wanted: &[UserSet]) -> Result<LiveSets, KubeError> {
    let manifests: Vec<&Manifest> = wanted.iter().flat_map(|set| &set.objects).collect();
    let (records, mut listed) = tokio::try_join!(records(client), listed(client, &manifests).map(Ok))?;
    let is_edited = |it: &&Manifest| match listed.get(&it.name) {
        Some(Listed::Whole(now)) => now["metadata"]["annotations"][DIGEST] != it.digest(),
        Some(Listed::AsApplied(_)) | None => false,
    };
    let policy_changes = manifests.iter().filter(|it| it.name.name == policies::REGISTRIES).any(is_edited);
    let found = manifests.iter().map(|it| state(client, it, listed.remove(&it.name), &records, policy_changes));
    let found = join_all(found).await;
    let mut unknown = BTreeSet::new();
    let mut states = BTreeMap::new();
    for (manifest, state) in manifests.iter().zip(found) {
        let state = state.unwrap_or_else(|error| {
            unknown.insert(error.to_string());
            State::Unknown
        });
        states.insert(manifest.name.clone(), state);
    }
    let left = prune::find(client, &records, &manifests).await.unwrap_or_else(|error| {
        unknown.insert(error.to_string());
        BTreeMap::new()
    });
    let finished = records.into_iter().filter(|(_, record)| record.finished).map(|(set, _)| set).collect();
    Ok(LiveSets { finished, states, left, unknown })
}

/// The records of all sets that were applied, by name.
pub(crate) async fn records(client: &Client) -> Result<BTreeMap<String, Record>, KubeError> {
    let api: Api<ConfigMap> = Api::namespaced(client.clone(), SYSTEM);
    let list = api.list(&ListParams::default().labels(RECORD)).await;
    let list = list.map_err(|error| KubeError::new("read which manifests were applied", error))?;
    let record = |map: ConfigMap| {
        let set = map.metadata.labels?.remove(RECORD)?;
        Some((set, Record::parse(&map.data.unwrap_or_default())))
    };
    Ok(list.items.into_iter().filter_map(record).collect())
}

/// Compares an object with its manifest. If they seem to differ, a dry run decides: the API server fills in defaults, writes
/// values in its own form, and removes fields that left the manifest.
async fn state(
    client: &Client,
    manifest: &Manifest,
    listed: Option<Listed>,
    records: &BTreeMap<String, Record>,
    policy_changes: bool,
) -> Result<State, KubeError> {
    let Manifest { name, object, .. } = manifest;
    let now = match listed {
        Some(Listed::AsApplied(now)) => return Ok(owner(object, &now).map_or(State::Same, State::Owned)),
        Some(Listed::Whole(now)) => Some(now),
        None => get(client, name).await?,
    };
    if let Some(tool) = now.as_ref().and_then(|now| owner(object, now)) {
        return Ok(State::Owned(tool));
    }
    if now.as_ref().is_some_and(|now| matches(object, now)) {
        return Ok(State::Same);
    }
    let then = match apply(client, name, object, true).await {
        // The same edit may allow the image, and `up` applies the policy first.
        Err(error) if policy_changes && policies::refuses_image(&error.to_string()) => Err(error),
        Err(error) if error.is_invalid() => return Ok(State::Rejected(error.to_string())),
        then => then,
    };
    let Some(now) = now else {
        // Without its namespace, the dry run fails: then the Job must run again.
        let is_done = then.is_ok() && manifest.has_run(records);
        return Ok(if is_done { State::Same } else { State::Absent });
    };
    let metadata = &now["metadata"];
    let is_foreign = metadata["labels"][SET].is_null();
    let is_edited = metadata["annotations"][DIGEST] != manifest.digest();
    let changes = match then {
        Ok(then) => changes(&plain(now), &plain(then)),
        // A webhook may not answer at the moment.
        Err(_) => differences(&plain(object.clone()), &plain(now)),
    };
    Ok(match changes {
        changes if is_foreign => State::Foreign(changes),
        changes if changes.is_empty() && !is_edited => State::Same,
        changes => State::Differs(changes),
    })
}

/// The other tool that manages an object. A mark in the manifest itself was only copied with it.
fn owner(manifest: &Value, live: &Value) -> Option<&'static str> {
    let is_marked = |mark: &str| live.pointer(mark).is_some_and(|value| manifest.pointer(mark) != Some(value));
    OWNERS.iter().find(|(_, mark)| is_marked(mark)).map(|(tool, _)| *tool)
}

/// An object without what changes by itself.
fn plain(mut object: Value) -> Value {
    if let Some(object) = object.as_object_mut() {
        object.remove("status");
    }
    if let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut) {
        metadata.remove("generation");
        metadata.remove("resourceVersion");
        if let Some(annotations) = metadata.get_mut("annotations").and_then(Value::as_object_mut) {
            annotations.remove(DIGEST);
        }
    }
    object
}

/// An object of any kind, if it exists.
pub(crate) async fn get(client: &Client, name: &ObjectRef) -> Result<Option<Value>, KubeError> {
    let Some((resource, _)) = served(client, name).await? else { return Ok(None) };
    let found = dynamic_with(client, name, &resource).get_opt(&name.name).await;
    let found = found.map_err(|error| KubeError::new(format!("read {name}"), error))?;
    Ok(found.map(json))
}

/// Applies an object of any kind, or only returns the result. Fields that another manager owns are taken back: the manifest says
/// what is wanted.
pub(crate) async fn apply(
    client: &Client,
    name: &ObjectRef,
    object: &Value,
    dry_run: bool,
) -> Result<Value, KubeError> {
    let refused = |code, reason: &'static str, message: String| {
        let (what, reason) = (name.to_string(), reason.to_owned());
        Err(KubeError::Refused { what, code, reason, message })
    };
    let Some((resource, is_namespaced)) = served(client, name).await? else {
        return refused(404, "NotFound", format!("there is no kind {} in {}", name.kind, name.api_version));
    };
    if let Err(why) = check_namespace(name, is_namespaced) {
        return refused(422, "Invalid", format!("{why}: {}", why.way_out().unwrap_or_default()));
    }
    let mut object = object.clone();
    if name.group() == "apps" && object["spec"]["replicas"].is_null() {
        keep_replicas(&mut object, get(client, name).await?.as_ref());
    }
    let params = PatchParams { dry_run, ..PatchParams::apply(FIELD_MANAGER).force() };
    match dynamic_with(client, name, &resource).patch(&name.name, &params, &Patch::Apply(&object)).await {
        Ok(applied) => Ok(json(applied)),
        Err(error) => match KubeError::new(name.to_string(), error) {
            // The API server quotes values that are wrong.
            error if error.is_invalid() && name.kind == "Secret" => {
                refused(422, "Invalid", "its fields are invalid".to_owned())
            }
            KubeError::Refused { what, code, reason, message } => {
                Err(KubeError::Refused { what, code, reason, message: without_objects(&message) })
            }
            error => Err(error),
        },
    }
}

/// The API server's message without the objects and diffs that it quotes: they contain environment variables.
fn without_objects(message: &str) -> String {
    // The diff of a pod starts on its own line: with `@@` in newer versions, and with `core.PodSpec{` in older ones.
    let message = message.split_once("\n@@ ").map_or(message, |(before, _)| before);
    match message.split_once('{') {
        Some((before, rest)) => format!("{before}{{…}}{}", rest.rsplit_once('}').map_or("", |(_, after)| after)),
        None => message.to_owned(),
    }
}

/// Without `replicas` in its manifest, a workload keeps their current number, which a HorizontalPodAutoscaler may have set.
/// Otherwise, removing the field would scale the workload to 1.
fn keep_replicas(object: &mut Value, live: Option<&Value>) {
    let replicas = live.and_then(|live| live.pointer("/spec/replicas"));
    let spec = object.get_mut("spec").and_then(Value::as_object_mut);
    if let (Some(replicas), Some(spec)) = (replicas, spec) {
        spec.insert("replicas".to_owned(), replicas.clone());
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn other_tools_are_known_by_their_marks() {
        let marked = |mark: &str| json!({"metadata": {"annotations": {mark: "web"}}});
        let (argo, plain) = (marked("argocd.argoproj.io/tracking-id"), marked("a"));
        assert_eq!(owner(&plain, &argo), Some("Argo CD"));
        assert_eq!(owner(&plain, &marked("meta.helm.sh/release-name")), Some("Helm"));
        assert_eq!(owner(&plain, &plain), None);
        assert_eq!(owner(&argo, &argo), None, "the manifest was copied from another cluster");
    }

    #[test]
    fn workload_without_replicas_keeps_its_scale() {
        let kept = |live: Option<Value>| {
            let mut object = json!({"spec": {"paused": false}});
            keep_replicas(&mut object, live.as_ref());
            object["spec"]["replicas"].clone()
        };
        assert_eq!(kept(Some(json!({"spec": {"replicas": 5}}))), 5);
        assert_eq!(kept(Some(json!({"spec": {}}))), Value::Null, "a DaemonSet has none");
        assert_eq!(kept(None), Value::Null);
    }

    #[test]
    fn errors_do_not_quote_objects() {
        for (message, shown) in [
            (
                "spec.template: Invalid value: core.PodTemplateSpec{Env:{Value:\"hunter2\"}}: field is immutable",
                "spec.template: Invalid value: core.PodTemplateSpec{…}: field is immutable",
            ),
            ("spec: Forbidden\n  core.PodSpec{\n- Value: \"hunter2\",\n  }", "spec: Forbidden\n  core.PodSpec{…}"),
            ("spec: Forbidden\n@@ -9,7 +9,7 @@\n- \"Value\": \"hunter2\",\n  }", "spec: Forbidden"),
            ("errors:\n  .spec.replica: field not declared", "errors:\n  .spec.replica: field not declared"),
        ] {
            assert_eq!(without_objects(message), shown);
        }
    }
}
