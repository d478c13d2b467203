//! The objects of a Helm chart.

use serde_json::{Value, json};

use super::{Found, Set, check, checked, files::File, unpack};
use crate::model::platform::chart::{Chart, Hooks, Rendering};
use crate::model::platform::manifest::{Entry, Source};
use crate::model::{
    kubernetes::{kinds, version::KubeVersion},
    state::live::ObjectRef,
    value::invalid::Invalid,
};
use crate::platform::programs::Programs;
use crate::yaml::{Dialect, Reader};

/// What Helm prints before each document of a template.
const SOURCE: &str = "\n---\n# Source: ";

/// Namespaces that every cluster has.
const BUILT_IN: [&str; 4] = ["default", "kube-node-lease", "kube-public", "kube-system"];

/// The part of Helm's output that has one document of a template, and its objects with their lines.
type Part = (File, Vec<(usize, Value)>);

/// Without a cluster, Helm knows no kinds at all, and charts would fall back to removed versions of the API.
pub fn rendering<'a>(
    entry: &'a Entry,
    chart: &'a Chart,
    earlier: &[Set<'_>],
    kubernetes: KubeVersion,
) -> Rendering<'a> {
    let defined = earlier.iter().flat_map(|set| &set.found).flat_map(|found| apis(&found.object));
    let apis = kinds::stable().chain(defined).chain(chart.apis.iter().map(ToString::to_string)).collect();
    let namespace = entry.namespace.as_ref().expect("the inventory requires it for a chart");
    Rendering { release: &entry.name, namespace, chart, kubernetes, apis }
}

/// The APIs that a CustomResourceDefinition adds.
fn apis(object: &Value) -> Vec<String> {
    let spec = &object["spec"];
    let (Some(group), Some(kind)) = (spec["group"].as_str(), spec["names"]["kind"].as_str()) else { return Vec::new() };
    let served = spec["versions"].as_array().into_iter().flatten().filter(|version| version["served"] == true);
    let versions = served.filter_map(|version| version["name"].as_str());
    versions.flat_map(|version| [format!("{group}/{version}"), format!("{group}/{version}/{kind}")]).collect()
}

/// The objects of a chart. Its templates are added to `files`.
pub fn objects(
    rendering: &Rendering<'_>,
    earlier: &[Set<'_>],
    programs: &dyn Programs,
    files: &mut Vec<File>,
) -> Vec<Found> {
    let parts = stable_parts(rendering, programs)
        .unwrap_or_else(|why| vec![(File::new(format!("the chart of {}", rendering.release), Err(why)), Vec::new())]);
    let mut found = Vec::new();
    for (mut file, mut listed) in parts {
        // Helm skips those in the folder `crds` that exist, so several charts may have the same.
        if file.name.contains("/crds/") && !file.name.contains("/templates/") {
            let known = || earlier.iter().flat_map(|set| &set.found).chain(&found);
            listed.retain(|(_, object)| ObjectRef::of(object).is_none_or(|name| known().all(|it| it.name != name)));
        }
        found.extend(checked(listed, &mut file, files.len()));
        files.push(file);
    }
    found
}

/// Renders it twice. With a random password or a new certificate, every `up` would replace the one in use.
fn stable_parts(rendering: &Rendering<'_>, programs: &dyn Programs) -> Result<Vec<Part>, Invalid> {
    let (first, second) = (programs.helm(rendering)?, programs.helm(rendering)?);
    let mut parts = split(&first, rendering.chart.hooks);
    if parts.iter().any(|(file, _)| !file.problems.is_empty()) {
        return Ok(parts);
    }
    if rendering.chart.hooks.is_none() {
        refuse_hooks(&parts)?;
    }
    if all(&parts).next().is_none() {
        return Err(Invalid::new("it has no objects with these values").hint("correct `values`, or remove the entry"));
    }
    if first != second {
        let again = split(&second, rendering.chart.hooks);
        if all(&parts).count() != all(&again).count() {
            return Err(unstable("the number of its objects"));
        }
        let mut again = all(&again);
        for (file, listed) in &mut parts {
            for ((line, object), other) in listed.iter().zip(&mut again) {
                let fields = differing(object, other, "");
                if !fields.is_empty() {
                    file.problems.push((*line, unstable(&format!("`{}` of {}", fields.join("`, `"), named(object)))));
                }
            }
        }
    }
    Ok(parts)
}

fn all(parts: &[Part]) -> impl Iterator<Item = &Value> {
    parts.iter().flat_map(|(_, listed)| listed).map(|(_, object)| object)
}

fn named(object: &Value) -> String {
    let text = |value: &Value| value.as_str().unwrap_or_default().escape_debug().to_string();
    format!("{}/{}", text(&object["kind"]), text(&object["metadata"]["name"]))
}

/// Hooks that only uninstall or roll back are always left out.
fn split(output: &str, hooks: Option<Hooks>) -> Vec<Part> {
    // As in Helm, the last value of a key counts: charts append the user's labels to their own.
    let mut reader = Reader::new(Dialect::Configuration);
    let is_wanted =
        |object: &Value| check::hook(object).is_none_or(|(_, installs)| installs && hooks != Some(Hooks::Skip));
    let part = |(index, text): (usize, &str)| {
        let (name, text) = if index == 0 { ("the chart", text) } else { text.split_once('\n').unwrap_or((text, "")) };
        // Helm's separator has taken the last line break.
        let mut file = File::new(format!("{} (output of Helm)", name.escape_debug()), Ok(format!("{text}\n")));
        let mut listed = if reader.is_exhausted() { Vec::new() } else { unpack(&mut file, &mut reader) };
        listed.retain(|(_, object)| is_wanted(object));
        (file, listed)
    };
    format!("\n{}", output.strip_suffix('\n').unwrap_or(output)).split(SOURCE).enumerate().map(part).collect()
}

fn refuse_hooks(parts: &[Part]) -> Result<(), Invalid> {
    let hooks =
        all(parts).filter_map(|object| Some(format!("{} ({})", named(object), check::hook(object)?.0.escape_debug())));
    match hooks.collect::<Vec<_>>().join(", ") {
        hooks if hooks.is_empty() => Ok(()),
        hooks => Err(Invalid::new(format!("it has hooks, and kbootstrap can't run them in Helm's order: {hooks}")).hint(
            "set `hooks = \"skip\"` if it works without them, or \"apply\" if they may run together with its other objects",
        )),
    }
}

fn unstable(what: &str) -> Invalid {
    Invalid::new(format!("each rendering of the chart changes {what}"))
        .hint("set it in `values`, or look for a value that turns it off or uses an existing Secret")
}

/// The paths at which two values differ.
fn differing(one: &Value, other: &Value, path: &str) -> Vec<String> {
    match (one, other) {
        _ if one == other => Vec::new(),
        (Value::Object(one), Value::Object(other))
            if one.keys().all(|key| other.contains_key(key)) && one.len() == other.len() =>
        {
            one.iter()
                .flat_map(|(key, value)| differing(value, &other[key], &format!("{path}.{}", key.escape_debug())))
                .collect()
        }
        (Value::Array(one), Value::Array(other)) if one.len() == other.len() => {
            (0..one.len()).flat_map(|at| differing(&one[at], &other[at], &format!("{path}[{at}]"))).collect()
        }
        _ => vec![path.trim_start_matches('.').to_owned()],
    }
}

/// Adds the namespace of each chart to its set, like `helm install --create-namespace`, unless a set has it already.
pub fn add_namespaces(sets: &mut [Set<'_>], files: &mut Vec<File>) {
    for at in 0..sets.len() {
        let Some(Entry { source: Source::Chart(_), namespace: Some(namespace), name, .. }) = sets[at].entry else {
            continue;
        };
        let has_it = |set: &Set<'_>| {
            set.found.iter().any(|it| it.name.kind == "Namespace" && it.name.name == namespace.as_str())
        };
        let mut file = File::new(format!("the namespace of {name}"), Ok(String::new()));
        match sets.iter().position(has_it) {
            Some(later) if later > at => {
                let why =
                    Invalid::new(format!("{namespace} is defined in {}, which is applied later", sets[later].name));
                file.problems.push((0, why.hint(format!("move it to an entry before {name}"))));
            }
            None if !BUILT_IN.contains(&namespace.as_str()) => {
                let object = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace.as_str()}});
                sets[at].found.extend(checked(vec![(1, object)], &mut file, files.len()));
            }
            _ => {}
        }
        files.push(file);
    }
}
