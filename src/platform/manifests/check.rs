//! Finds objects that must not be applied as they are, or that every API server would reject.

use serde_json::Value;

use super::placeholders;
use crate::model::kubernetes::kinds;
use crate::model::kubernetes::version::KubeVersion;
use crate::model::state::live::ObjectRef;
use crate::model::value::invalid::Invalid;

/// The API group of Kustomize's own files.
pub const KUSTOMIZE: &str = "kustomize.config.k8s.io/";

const QUOTES: &str =
    "put it in quotes: otherwise `yes`, `no`, `on`, `off`, `y` and `n` are booleans, and `0644` is a number";

/// Checks an object by itself, and returns its name.
pub fn object(object: &Value) -> Result<ObjectRef, Invalid> {
    // The operator for SopsSecrets decrypts them in the cluster.
    if object["sops"].is_object() && object["kind"] != "SopsSecret" {
        return Err(Invalid::new("this file is encrypted with SOPS")
            .hint("decrypt it with `sops --decrypt` into a file that Git ignores, and move this one out of `path`"));
    }
    if object["apiVersion"].as_str().is_some_and(|version| version.starts_with(KUSTOMIZE)) {
        return Err(Invalid::new("this is a file for Kustomize, not an object for the cluster").hint(
            "name it kustomization.yaml and set `path` to its folder; kbootstrap then runs `kubectl kustomize`",
        ));
    }
    check_hook(object)?;
    let name = name(object)?;
    placeholders::check(object)?;
    check_name(&name)?;
    check_texts(&name, object)?;
    Ok(name)
}

/// Refuses versions of the API that this Kubernetes no longer has.
pub fn version(name: &ObjectRef, kubernetes: KubeVersion) -> Result<(), Invalid> {
    let ObjectRef { api_version, kind, .. } = name;
    let removal = kinds::removal(api_version, kind).filter(|(minor, _)| *minor <= kubernetes.minor());
    let Some((minor, successor)) = removal else { return Ok(()) };
    let why = Invalid::new(format!("{kind} in {api_version} was removed in Kubernetes 1.{minor}"));
    Err(match successor {
        Some(successor) => why.hint(format!("use `apiVersion: {successor}`; some fields may have changed")),
        None => why.hint("remove it, and use Pod Security Admission"),
    })
}

fn name(object: &Value) -> Result<ObjectRef, Invalid> {
    let mut missing = None;
    for key in ["apiVersion", "kind", "metadata.name", "metadata.namespace"] {
        match key.split('.').fold(object, |value, part| &value[part]) {
            Value::String(text) if !text.is_empty() => {}
            Value::String(_) | Value::Null => missing = missing.or(Some(key)),
            _ => return Err(Invalid::new(format!("`{key}` isn't text")).hint(QUOTES)),
        }
    }
    match (ObjectRef::of(object), missing) {
        (Some(name), None | Some("metadata.namespace")) => Ok(name),
        (_, Some("metadata.name")) if object["metadata"]["generateName"].is_string() => {
            Err(Invalid::new("an object with `generateName` can't be applied")
                .hint("give it a `name`, so that the next run can find it; or use `kubectl create`"))
        }
        (_, key) => Err(Invalid::new(format!("this object has no `{}`", key.unwrap_or("metadata.name")))
            .hint("every object needs `apiVersion`, `kind` and a name in `metadata`")),
    }
}

/// The common kinds need a DNS subdomain as name. Others, such as roles, allow more.
fn check_name(name: &ObjectRef) -> Result<(), Invalid> {
    let is_common = ["", "apps", "autoscaling", "batch", "networking.k8s.io"].contains(&name.group())
        && !["Event", "IPAddress"].contains(&name.kind.as_str());
    let is_part = |part: &str| {
        !part.is_empty()
            && part.trim_matches('-') == part
            && part.chars().all(|c| matches!(c, 'a'..='z' | '0'..='9' | '-'))
    };
    if !is_common || name.name.len() <= 253 && name.name.split('.').all(is_part) {
        return Ok(());
    }
    Err(Invalid::new(format!("`{}` isn't a valid name for a {}", name.name.escape_debug(), name.kind))
        .hint("use at most 253 lower-case letters, digits, `-` and `.`; start and end with a letter or digit"))
}

/// Refuses booleans and numbers in the tables that take only text.
fn check_texts(name: &ObjectRef, object: &Value) -> Result<(), Invalid> {
    let has_data = name.api_version == "v1" && ["ConfigMap", "Secret"].contains(&name.kind.as_str());
    let data = ["data", "stringData"].into_iter().filter(|_| has_data).map(|table| (table, &object[table]));
    for (table, values) in
        ["labels", "annotations"].map(|table| (table, &object["metadata"][table])).into_iter().chain(data)
    {
        let mut values = values.as_object().into_iter().flatten();
        if let Some((key, _)) = values.find(|(_, value)| value.is_boolean() || value.is_number()) {
            return Err(
                Invalid::new(format!("`{}` in `{table}` of {name} isn't text", key.escape_debug())).hint(QUOTES)
            );
        }
    }
    Ok(())
}

/// The events of a hook of Helm, and whether one of them is to install or to upgrade.
pub fn hook(object: &Value) -> Option<(&str, bool)> {
    let events = object.pointer("/metadata/annotations/helm.sh~1hook")?.as_str()?;
    Some((events, events.split(',').any(|event| ["install", "upgrade"].iter().any(|end| event.trim().ends_with(end)))))
}

/// Refuses hooks that Helm runs only to uninstall, to roll back or to test. Among other manifests they would run at once.
fn check_hook(object: &Value) -> Result<(), Invalid> {
    let Some((events, false)) = hook(object) else { return Ok(()) };
    Err(Invalid::new(format!("Helm runs this hook only for {events}, not to install the chart"))
        .hint("remove it, or render the chart with `helm template --no-hooks`"))
}
