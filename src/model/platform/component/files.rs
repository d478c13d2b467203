//! The files in `playbooks/platform`, which are part of the program.

use std::borrow::Cow;

use rust_embed::Embed;

#[derive(Embed)]
#[folder = "playbooks/platform"]
struct Files;

/// The names of all components, in alphabetical order.
pub fn names() -> Vec<String> {
    let mut names: Vec<String> =
        Files::iter().filter_map(|it| Some(it.strip_suffix("/component.toml")?.into())).collect();
    names.sort();
    names
}

/// The paths of a component's manifests, such as `gateway/objects.yaml`.
pub fn manifests(component: &str) -> Vec<String> {
    let is_own = |path: &Cow<'_, str>| path.rsplit_once('/').is_some_and(|(folder, _)| folder == component);
    let mut paths: Vec<String> =
        Files::iter().filter(|it| is_own(it) && it.ends_with(".yaml")).map(Into::into).collect();
    paths.sort();
    paths
}

pub fn text(path: &str) -> Option<String> {
    Some(String::from_utf8_lossy(&Files::get(path)?.data).into_owned())
}
