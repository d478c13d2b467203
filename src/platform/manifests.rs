//! Reads the manifests of components and of `[[platform.manifests]]`. All mistakes are reported at once.

mod chart;
mod check;
mod files;
mod object;
mod placeholders;

use std::collections::BTreeMap;

use serde_json::Value;

pub use placeholders::warnings;

use super::{components::Rendered, programs::Programs};
use crate::diag::Problems;
use crate::model::kubernetes::kinds;
use crate::model::kubernetes::version::KubeVersion;
use crate::model::platform::manifest::{Entry, Manifest, Phase, Place, Source, UserSet, check_namespace, defines};
use crate::model::state::live::ObjectRef;
use crate::model::value::invalid::Invalid;
use crate::model::value::name::{Namespace, SetName};
use crate::yaml::{self, Dialect, Reader};
use files::File;

/// For the kinds that the manifests' CustomResourceDefinitions add, by group and kind: whether their objects are in namespaces.
type Scopes = BTreeMap<(String, String), bool>;

/// An object that may still lack its namespace.
struct Found {
    /// The index of its file.
    file: usize,
    line: usize,
    name: ObjectRef,
    object: Value,
}

/// The objects of a component or an entry.
struct Set<'a> {
    name: &'a SetName,
    entry: Option<&'a Entry>,
    /// All earlier sets, if `None`.
    needs: Option<&'a [SetName]>,
    found: Vec<Found>,
}

/// Reads the manifests of these components and entries, for this version of Kubernetes. The sets are in the order of `up`.
///
/// # Errors
/// Everything that is wrong, file by file. A file or folder without objects is an error, too: if a program failed to write it,
/// its objects must not look as if somebody had removed them.
pub fn read(
    components: &[Rendered],
    entries: &[Entry],
    kubernetes: KubeVersion,
    programs: &dyn Programs,
) -> Result<Vec<UserSet>, Vec<Problems>> {
    let (mut files, mut sets) = (Vec::new(), Vec::new());
    let of_phase = |phase| entries.iter().filter(move |entry| entry.phase == phase);
    for entry in of_phase(Phase::PodNetwork) {
        sets.push(of_entry(entry, &sets, kubernetes, programs, &mut files));
    }
    let mut waiting: Vec<&Rendered> = components.iter().collect();
    let mut later = of_phase(Phase::Workloads);
    loop {
        // `check` leaves out entries whose files are on other machines.
        let is_ahead =
            |name: &SetName| waiting.iter().any(|it| it.name == *name) || later.clone().any(|it| it.name == *name);
        if let Some(at) = waiting.iter().position(|component| !component.needs.iter().any(is_ahead)) {
            let component = waiting.remove(at);
            let found = all_objects(files::of(component), &mut files);
            sets.push(Set { name: &component.name, entry: None, needs: Some(&component.needs), found });
        } else if let Some(entry) = later.next() {
            sets.push(of_entry(entry, &sets, kubernetes, programs, &mut files));
        } else {
            break;
        }
    }
    share_namespaces(&mut sets);
    chart::add_namespaces(&mut sets, &mut files);
    let sets = settle(sets, kubernetes, &mut files);
    let problems: Vec<Problems> = files.into_iter().filter_map(File::into_problems).collect();
    if problems.is_empty() { Ok(sets) } else { Err(problems) }
}

fn of_entry<'a>(
    entry: &'a Entry,
    earlier: &[Set<'_>],
    kubernetes: KubeVersion,
    programs: &dyn Programs,
    files: &mut Vec<File>,
) -> Set<'a> {
    let found = match &entry.source {
        Source::Path(path) => all_objects(files::at(path, programs), files),
        Source::Chart(chart) => {
            chart::objects(&chart::rendering(entry, chart, earlier, kubernetes), earlier, programs, files)
        }
    };
    Set { name: &entry.name, entry: Some(entry), needs: entry.needs.as_deref(), found }
}

/// A component may need one of the user's namespaces. If an entry defines that too, the entry's definition counts, and is applied
/// with the earlier of the two.
fn share_namespaces(sets: &mut [Set<'_>]) {
    let is_bare = |it: &&Found| it.name.kind == "Namespace" && it.object["metadata"]["labels"].is_null();
    for at in 0..sets.len() {
        let found = sets[at].found.iter().filter(|_| sets[at].entry.is_none());
        for name in found.filter(is_bare).map(|it| it.name.clone()).collect::<Vec<_>>() {
            let is_it = |it: &Found| it.name.kind == name.kind && it.name.name == name.name;
            let Some(other) = sets.iter().position(|set| set.entry.is_some() && set.found.iter().any(is_it)) else {
                continue;
            };
            sets[at].found.retain(|it| !is_it(it));
            let theirs: Vec<Found> = sets[other].found.extract_if(.., |it| other > at && is_it(it)).collect();
            sets[at].found.extend(theirs);
        }
    }
}

/// Gives objects their namespaces, and finds those that are defined twice.
fn settle(sets: Vec<Set<'_>>, kubernetes: KubeVersion, files: &mut [File]) -> Vec<UserSet> {
    let scopes: Scopes = sets.iter().flat_map(|set| &set.found).filter_map(|it| defines(&it.object)).collect();
    let phase = |entry: Option<&Entry>| entry.map(|it| it.phase).unwrap_or_default();
    let late = sets.iter().filter(|set| phase(set.entry) == Phase::Workloads).flat_map(|set| &set.found);
    let late: Scopes = late.filter_map(|it| defines(&it.object)).collect();
    let (mut settled, mut known) = (Vec::new(), BTreeMap::new());
    for Set { name: set, entry, needs, found } in sets {
        let mut objects = Vec::new();
        for mut found in found {
            let placed = check::version(&found.name, kubernetes).and_then(|()| place(&mut found, entry, &scopes));
            let Found { file, line, name, object } = found;
            let File { name: file, problems, .. } = &mut files[file];
            let place = Place { file: file.clone(), line };
            let identity = ObjectRef { api_version: name.group().to_owned(), ..name.clone() };
            if let Some(first) = known.insert(identity, place.clone()) {
                let why = Invalid::new(format!("{name} is already defined at {first}"));
                problems.push((line, why.hint("remove one of the two")));
            }
            problems.extend(placed.err().map(|why| (line, why)));
            if phase(entry) == Phase::PodNetwork && late.contains_key(&(name.group().to_owned(), name.kind.clone())) {
                let why =
                    Invalid::new(format!("{name} is part of the pod network, but its kind is defined after that"));
                problems.push((line, why.hint("turn it off in `values`, or move it to an entry without `phase`")));
            }
            objects.push(Manifest::new(set, name, object, place).in_phase(phase(entry)));
        }
        let earlier = || settled.iter().map(|it: &UserSet| it.name.clone()).collect();
        let needs = needs.map_or_else(earlier, <[SetName]>::to_vec);
        settled.push(UserSet { name: set.clone(), phase: phase(entry), needs, objects });
    }
    settled
}

/// The objects in the files of one set, which are added to `files`.
fn all_objects(own: Vec<File>, files: &mut Vec<File>) -> Vec<Found> {
    let (mut reader, mut found) = (Reader::new(Dialect::Manifest), Vec::new());
    for mut file in own {
        if file.problems.is_empty() && !reader.is_exhausted() {
            let listed = unpack(&mut file, &mut reader);
            if listed.is_empty() && file.problems.is_empty() {
                let hint = "if the program that writes it failed, run it again; otherwise delete the file";
                file.problems.push((0, Invalid::new("no objects in this file").hint(hint)));
            }
            found.extend(checked(listed, &mut file, files.len()));
        }
        files.push(file);
    }
    found
}

/// The objects of all documents in a file, each with its line.
fn unpack(file: &mut File, reader: &mut Reader) -> Vec<(usize, Value)> {
    let mut listed = Vec::new();
    for document in reader.documents(&file.text) {
        match document {
            Ok(document) => listed.extend(object::unpack(document)),
            Err(error) => file.problems.push((error.line, explain(&file.text, &error))),
        }
    }
    listed
}

/// The valid ones among the objects of the file with this index.
fn checked(listed: Vec<(usize, Value)>, file: &mut File, index: usize) -> Vec<Found> {
    let mut found = Vec::new();
    for (line, mut object) in listed {
        match check::object(&object) {
            Ok(name) => {
                object::normalize(&mut object);
                found.push(Found { file: index, line, name, object });
            }
            Err(why) => file.problems.push((line, why)),
        }
    }
    found
}

/// A syntax error, which is often caused by a template.
fn explain(text: &str, error: &yaml::Error) -> Invalid {
    let why = Invalid::from(error.clone());
    let is_template = |line: &str| line.contains("{{") && line.contains("}}");
    match why.way_out().is_none() && text.lines().skip(error.line.saturating_sub(2)).take(2).any(is_template) {
        true => why.hint("if this is a template, render it first, for example with `helm template`"),
        false => why,
    }
}

/// Settles an object's namespace, as `kubectl apply -n` does. Like Helm, it lets a chart use other namespaces, too.
fn place(found: &mut Found, entry: Option<&Entry>, scopes: &Scopes) -> Result<(), Invalid> {
    let of_entry = entry.and_then(|entry| entry.namespace.as_ref());
    let is_chart = entry.is_some_and(|entry| matches!(entry.source, Source::Chart(_)));
    let Found { name, object, .. } = found;
    let is_namespaced = kinds::is_namespaced(name.group(), &name.kind)
        .or_else(|| scopes.get(&(name.group().to_owned(), name.kind.clone())).copied());
    // Custom kinds have a domain in their group.
    if is_namespaced.is_none() && !name.group().contains('.') {
        let why = Invalid::new(format!("there is no kind {} in {}", name.kind, name.api_version));
        return Err(why.hint("check `kind` and `apiVersion`"));
    }
    let own = name.namespace.clone().filter(|own| !own.is_empty());
    name.namespace = match (own, of_entry) {
        _ if is_namespaced == Some(false) => None,
        (Some(own), Some(of_entry)) if own != of_entry.as_str() && !is_chart => {
            return Err(Invalid::new(format!("{name} isn't in {of_entry}, the namespace of its entry"))
                .hint("correct its namespace, or move it to another entry of [[platform.manifests]]"));
        }
        (Some(own), _) => Some(Namespace::new(own)?.to_string()),
        (None, of_entry) => of_entry.map(ToString::to_string),
    };
    if let Some(metadata) = object["metadata"].as_object_mut() {
        match &name.namespace {
            Some(namespace) => drop(metadata.insert("namespace".to_owned(), namespace.as_str().into())),
            None => metadata.retain(|key, value| key != "namespace" || value.is_null()),
        }
    }
    is_namespaced.map_or(Ok(()), |is_namespaced| check_namespace(name, is_namespaced))
}

#[cfg(test)]
mod tests;
