//! Manifests in sets: one for each component of the platform, and one for each `[[platform.manifests]]` of the user.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;

use serde::Serialize;
use serde_json::{Value, json};

use super::chart::{Chart, Origin, Values};
use crate::model::kubernetes::subset::{Difference, differences};
use crate::model::state::live::ObjectRef;
use crate::model::value::hex::sha256;
use crate::model::value::invalid::Invalid;
use crate::model::value::name::{Namespace, SetName};

/// Label of every object of a set: the set's name.
pub const SET: &str = "kbootstrap/manifests";
/// Annotation of every object of a set: the digest of its manifest. It shows that fields were removed from the manifest.
pub const DIGEST: &str = "kbootstrap/digest";
/// Annotation of the objects of a set that is the pod network.
pub const POD_NETWORK: &str = "kbootstrap/pod-network";
/// Label of the ConfigMap that records a set: the set's name.
pub const RECORD: &str = "kbootstrap/record";

/// An entry of `[[platform.manifests]]`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Entry {
    pub name: SetName,
    #[serde(flatten)]
    pub source: Source,
    /// For its objects that name none. A chart always has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub namespace: Option<Namespace>,
    pub phase: Phase,
    /// Components and earlier entries that it needs. All of them, if `None`.
    #[serde(skip)]
    pub needs: Option<Vec<SetName>>,
}

/// Where the objects of a set come from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Source {
    /// A folder or a file.
    Path(PathBuf),
    Chart(Chart),
}

impl Source {
    /// The files and folders that it needs on this machine.
    pub fn paths(&self) -> Vec<&PathBuf> {
        let chart = match self {
            Self::Path(path) => return vec![path],
            Self::Chart(chart) => chart,
        };
        let files =
            chart.values.iter().filter_map(|values| if let Values::File(path) = values { Some(path) } else { None });
        files.chain(if let Origin::Local(path) = &chart.origin { Some(path) } else { None }).collect()
    }
}

/// When `up` applies a set.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Phase {
    /// As soon as the API answers: nodes aren't ready without it.
    PodNetwork,
    /// After the health check.
    #[default]
    Workloads,
}

/// The objects in a set's files.
#[derive(Debug, Clone, PartialEq)]
pub struct UserSet {
    pub name: SetName,
    pub phase: Phase,
    /// Sets that are applied before it, and must not have failed.
    pub needs: Vec<SetName>,
    pub objects: Vec<Manifest>,
}

/// One object.
#[derive(Debug, Clone, PartialEq)]
pub struct Manifest {
    pub name: ObjectRef,
    /// With the label and the annotation of a set's objects.
    pub object: Value,
    pub place: Place,
}

/// The beginning of a manifest, shown as `manifests/shop/web.yaml:12`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Place {
    pub file: String,
    pub line: usize,
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)
    }
}

impl Manifest {
    pub fn new(set: &SetName, name: ObjectRef, mut object: Value, place: Place) -> Self {
        let digest = digest(&object);
        mark(&mut object, "labels", SET, set.as_str());
        mark(&mut object, "annotations", DIGEST, &digest);
        Self { name, object, place }
    }

    #[must_use]
    pub fn in_phase(mut self, phase: Phase) -> Self {
        if phase == Phase::PodNetwork {
            mark(&mut self.object, "annotations", POD_NETWORK, "true");
        }
        self
    }

    /// All objects have the marks of their set, except those of kbootstrap's own pod network.
    pub fn is_marked(&self) -> bool {
        !self.digest().is_empty()
    }

    /// The digest in the annotation.
    pub fn digest(&self) -> &str {
        self.object["metadata"]["annotations"][DIGEST].as_str().unwrap_or_default()
    }

    /// Whether this is a Job that has run already. If it has `ttlSecondsAfterFinished`, Kubernetes deletes it afterwards.
    pub fn has_run(&self, records: &BTreeMap<String, Record>) -> bool {
        let lists = |record: &Record| record.objects.get(&self.name).is_some_and(|digest| digest == self.digest());
        self.object["spec"]["ttlSecondsAfterFinished"].is_number()
            && records.values().any(|record| record.finished && lists(record))
    }
}

/// Whether a live object has all that its manifest says. Generated manifests often have `creationTimestamp: null`.
pub fn matches(manifest: &Value, live: &Value) -> bool {
    differences(manifest, live).iter().all(|it| it.path == "metadata.creationTimestamp")
}

/// The group and kind that a CustomResourceDefinition adds, and whether its objects are in namespaces.
pub fn defines(object: &Value) -> Option<((String, String), bool)> {
    let spec = (object["kind"] == "CustomResourceDefinition").then(|| &object["spec"])?;
    let (group, kind) = (spec["group"].as_str()?, spec["names"]["kind"].as_str()?);
    Some(((group.to_owned(), kind.to_owned()), spec["scope"].as_str()? == "Namespaced"))
}

/// Checks whether an object has a namespace exactly if its kind needs one.
///
/// # Errors
/// The namespace is missing, or there must be none.
pub fn check_namespace(name: &ObjectRef, is_namespaced: bool) -> Result<(), Invalid> {
    match (is_namespaced, &name.namespace) {
        (true, None) => Err(Invalid::new(format!("{name} has no namespace"))
            .hint("add one to its `metadata`, or set `namespace` for its entry in [[platform.manifests]]")),
        (false, Some(_)) => Err(Invalid::new(format!("objects of kind {} can't be in a namespace", name.kind))
            .hint("remove `namespace` from its `metadata`, and keep it in an entry without `namespace`")),
        _ => Ok(()),
    }
}

fn mark(object: &mut Value, list: &str, key: &str, value: &str) {
    let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut) else { return };
    let marks = metadata.entry(list).or_insert(Value::Null);
    if marks.is_null() {
        *marks = json!({});
    }
    // The API server refuses anything but a table.
    if let Some(marks) = marks.as_object_mut() {
        marks.insert(key.to_owned(), value.into());
    }
}

/// Short, because it only has to detect changes. It doesn't depend on the values in a Secret, since everyone who may describe
/// the Secret sees its annotations.
fn digest(object: &Value) -> String {
    let mut object = Cow::Borrowed(object);
    if object["kind"] == "Secret"
        && let Some(data) = object.to_mut().get_mut("data").and_then(Value::as_object_mut)
    {
        data.values_mut().for_each(|value| *value = Value::Null);
    }
    sha256(object.to_string())[..16].to_owned()
}

/// What kbootstrap created for a set. It never deletes anything else.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Record {
    /// The objects, each with the digest of its manifest.
    pub objects: BTreeMap<ObjectRef, String>,
    /// Whether everything was applied and became ready.
    pub finished: bool,
}

impl Record {
    /// The record as ConfigMap: one line for each object.
    pub fn config_map(&self, set: &str) -> Value {
        let line = |(object, digest): (&ObjectRef, &String)| {
            let ObjectRef { api_version, kind, namespace, name } = object;
            format!("{api_version} {kind} {} {digest} {name}\n", namespace.as_deref().unwrap_or("-"))
        };
        let mut data = json!({"objects": self.objects.iter().map(line).collect::<String>()});
        if self.finished {
            data["finished"] = "true".into();
        }
        let name = format!("kbootstrap-manifests-{set}");
        json!({
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "metadata": {"name": name, "namespace": "kube-system", "labels": {RECORD: set}},
            "data": data,
        })
    }

    /// The record in the data of its ConfigMap. Lines that kbootstrap didn't write are ignored.
    pub fn parse(data: &BTreeMap<String, String>) -> Self {
        let object = |line: &str| {
            let [api_version, kind, namespace, digest, name]: [String; 5] =
                line.splitn(5, ' ').map(str::to_owned).collect::<Vec<_>>().try_into().ok()?;
            Some((ObjectRef { api_version, kind, namespace: Some(namespace).filter(|it| it != "-"), name }, digest))
        };
        let objects = data.get("objects").map_or("", String::as_str).lines().filter_map(object).collect();
        Self { objects, finished: data.contains_key("finished") }
    }
}

/// What the cluster has of the user's manifests.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LiveSets {
    /// The sets that were applied and became ready.
    pub finished: BTreeSet<String>,
    /// All wanted objects.
    pub states: BTreeMap<ObjectRef, State>,
    /// By set, objects that aren't in any manifest now and may be deleted.
    pub left: BTreeMap<String, Vec<ObjectRef>>,
    /// Why some objects can't be compared.
    pub unknown: BTreeSet<String>,
}

/// How an object compares with its manifest.
#[derive(Clone, Debug, PartialEq)]
pub enum State {
    Absent,
    Same,
    /// What changes if the manifest is applied. Nothing if only empty fields or the order of a list differ.
    Differs(Vec<Difference>),
    /// The same for an object that somebody else created, and that isn't in any set yet.
    Foreign(Vec<Difference>),
    /// It differs, but this other tool manages it.
    Owned(&'static str),
    /// Why the API server rejects the manifest at the moment. Another manifest may change that: a CustomResourceDefinition.
    Rejected(String),
    /// It can't be compared, so it's left alone.
    Unknown,
}

/// A change of a set.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SetChange {
    pub set: String,
    /// New and changed objects, as YAML documents.
    pub yaml: String,
    /// All objects of the set that are recorded, with the digests of their manifests.
    pub objects: BTreeMap<ObjectRef, String>,
    /// Objects to delete.
    pub gone: Vec<ObjectRef>,
    /// The change is skipped if that of one of these sets has failed.
    pub needs: Vec<String>,
    /// Whether it waits until the set is ready. Otherwise, a later change does.
    pub finishes: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn manifest(object: Value) -> Manifest {
        let name = ObjectRef::of(&object).unwrap();
        Manifest::new(&"shop".parse().unwrap(), name, object, Place { file: "a.yaml".into(), line: 1 })
    }

    #[test]
    fn objects_get_a_label_and_the_digest_hides_secrets() {
        let secret = |value: &str, more: Value| {
            let metadata = json!({"name": "key", "labels": null, "annotations": {"a": "b"}});
            manifest(
                json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": {"k": value}, "x": more}),
            )
        };
        let one = secret("QQ==", json!(1));
        assert_eq!(one.object["metadata"]["labels"], json!({SET: "shop"}));
        assert_eq!(one.object["metadata"]["annotations"]["a"], "b");
        assert_eq!(one.digest().len(), 16);
        assert_eq!(one.digest(), secret("Qg==", json!(1)).digest());
        assert_ne!(one.digest(), secret("QQ==", json!(2)).digest());
    }

    #[test]
    fn crd_defines_the_scope_of_its_objects() {
        let definition = manifest(json!({
            "apiVersion": "apiextensions.k8s.io/v1",
            "kind": "CustomResourceDefinition",
            "metadata": {"name": "tables.example.com"},
            "spec": {"group": "example.com", "names": {"kind": "Table"}, "scope": "Cluster"},
        }));
        let table = |group: &str| {
            let metadata = json!({"name": "t", "namespace": "shop"});
            manifest(json!({"apiVersion": format!("{group}/v1"), "kind": "Table", "metadata": metadata})).name
        };
        assert_eq!(defines(&definition.object), Some((("example.com".into(), "Table".into()), false)));
        assert!(check_namespace(&table("example.com"), false).unwrap_err().way_out().is_some());
        assert!(check_namespace(&table("example.com"), true).is_ok());
        assert!(check_namespace(&definition.name, true).is_err());
    }

    #[test]
    fn record_round_trips() {
        let object = |namespace: Option<&str>| ObjectRef {
            api_version: "apps/v1".into(),
            kind: "Deployment".into(),
            namespace: namespace.map(String::from),
            name: "web".into(),
        };
        for finished in [true, false] {
            let objects = [object(Some("shop")), object(None)].map(|object| (object, "0a1b".to_owned())).into();
            let record = Record { objects, finished };
            let data = serde_json::from_value(record.config_map("shop")["data"].clone()).unwrap();
            assert_eq!(Record::parse(&data), record);
        }
        assert_eq!(Record::parse(&[("objects".to_owned(), "odd\n\n".to_owned())].into()), Record::default());
    }

    #[test]
    fn a_finished_job_runs_again_only_if_its_manifest_changes() {
        let job = |image: &str| {
            let metadata = json!({"name": "migrate", "namespace": "shop"});
            let spec = json!({"ttlSecondsAfterFinished": 60, "image": image});
            manifest(json!({"apiVersion": "batch/v1", "kind": "Job", "metadata": metadata, "spec": spec}))
        };
        let records = |finished| {
            let objects = [(job("a").name, job("a").digest().to_owned())].into();
            BTreeMap::from([("shop".to_owned(), Record { objects, finished })])
        };
        assert!(job("a").has_run(&records(true)));
        assert!(!job("a").has_run(&records(false)), "the last run was interrupted");
        assert!(!job("b").has_run(&records(true)));
    }
}
