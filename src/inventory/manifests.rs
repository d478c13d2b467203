//! Reads the manifests of components and of `[[platform.manifests]]`. All mistakes are reported at once.

mod check;
mod files;
mod object;
mod placeholders;

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::Value;

pub use placeholders::warnings;

use crate::diag::Problems;
use crate::model::component::Component;
use crate::model::invalid::Invalid;
use crate::model::kinds;
use crate::model::live::ObjectRef;
use crate::model::manifest::{Manifest, ManifestFolder, Place, UserSet, check_namespace, defines};
use crate::model::name::Namespace;
use crate::model::version::KubeVersion;
use crate::yaml::{self, Dialect, Reader};
use files::File;

/// Renders a folder that has a kustomization.
pub type Kustomize<'a> = &'a dyn Fn(&Path) -> Result<String, Invalid>;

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

/// Reads the manifests of these components and folders, for this version of Kubernetes.
///
/// # Errors
/// Everything that is wrong, file by file. A file or folder without objects is an error, too: if a program failed to write it,
/// its objects must not look as if somebody had removed them.
pub fn read(
    components: &[Component],
    folders: &[ManifestFolder],
    kubernetes: KubeVersion,
    kustomize: Kustomize<'_>,
) -> Result<Vec<UserSet>, Vec<Problems>> {
    let components = components.iter().map(|component| (&component.name, None, files::of(component)));
    let folders = folders.iter().map(|it| (&it.name, it.namespace.as_ref(), files::at(&it.path, kustomize)));
    let (mut files, mut entries) = (Vec::new(), Vec::new());
    for (name, namespace, own) in components.chain(folders) {
        let (mut reader, mut found) = (Reader::new(Dialect::Manifest), Vec::new());
        for mut file in own {
            if file.problems.is_empty() && !reader.is_exhausted() {
                found.extend(objects(&mut file, files.len(), &mut reader));
            }
            files.push(file);
        }
        entries.push((name, namespace, found));
    }
    let scopes: Scopes = entries.iter().flat_map(|(_, _, found)| found).filter_map(|it| defines(&it.object)).collect();
    let (mut sets, mut known) = (Vec::new(), BTreeMap::new());
    for (set, namespace, found) in entries {
        let mut objects = Vec::new();
        for mut found in found {
            let placed = check::version(&found.name, kubernetes).and_then(|()| place(&mut found, namespace, &scopes));
            let Found { file, line, name, object } = found;
            let File { name: file, problems, .. } = &mut files[file];
            let place = Place { file: file.clone(), line };
            let identity = ObjectRef { api_version: name.group().to_owned(), ..name.clone() };
            if let Some(first) = known.insert(identity, place.clone()) {
                let why = Invalid::new(format!("{name} is already defined at {first}"));
                problems.push((line, why.hint("remove one of the two")));
            }
            problems.extend(placed.err().map(|why| (line, why)));
            objects.push(Manifest::new(set, name, object, place));
        }
        sets.push(UserSet { name: set.clone(), objects });
    }
    let problems: Vec<Problems> = files.into_iter().filter_map(File::into_problems).collect();
    if problems.is_empty() { Ok(sets) } else { Err(problems) }
}

/// The objects of all documents in a file.
fn objects(file: &mut File, index: usize, reader: &mut Reader) -> Vec<Found> {
    let mut found = Vec::new();
    for document in reader.documents(&file.text) {
        let listed = document.map(object::unpack).unwrap_or_else(|error| {
            file.problems.push((error.line, explain(&file.text, &error)));
            Vec::new()
        });
        for (line, mut object) in listed {
            match check::object(&object) {
                Ok(name) => {
                    object::normalize(&mut object);
                    found.push(Found { file: index, line, name, object });
                }
                Err(why) => file.problems.push((line, why)),
            }
        }
    }
    if found.is_empty() && file.problems.is_empty() {
        let why = Invalid::new("no objects in this file");
        file.problems
            .push((0, why.hint("if the program that writes it failed, run it again; otherwise delete the file")));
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

/// Settles an object's namespace, as `kubectl apply -n` does.
fn place(found: &mut Found, of_entry: Option<&Namespace>, scopes: &Scopes) -> Result<(), Invalid> {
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
        (Some(own), Some(of_entry)) if own != of_entry.as_str() => {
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
