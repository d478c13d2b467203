//! The manifests of components: their templates with the inventory's settings, what their projects publish, and their Secrets.

mod definitions;
mod secrets;
mod template;

use serde_json::Value;

use super::download;
use crate::error::Error;
use crate::model::{
    platform::component::Component,
    spec::cluster::ClusterSpec,
    value::{hex::sha256, name::SetName},
};

pub(crate) use definitions::accepts_published_definitions;
pub use secrets::{SECRET, entries as secret_entries};

/// A component as YAML.
#[derive(Debug, Clone)]
pub struct Rendered {
    pub name: SetName,
    pub needs: Vec<SetName>,
    /// Names of files, and their YAML.
    pub files: Vec<(String, String)>,
}

/// A component's own manifests, for this cluster or for a typical one.
pub fn render(component: &Component, spec: Option<&ClusterSpec>) -> Rendered {
    filled(component, spec, "")
}

fn filled(component: &Component, spec: Option<&ClusterSpec>, secret_digest: &str) -> Rendered {
    let files = template::files(component, spec, secret_digest);
    Rendered { name: component.name.clone(), needs: component.needs.clone(), files }
}

fn with_downloads(mut rendered: Rendered, component: &Component, spec: &ClusterSpec) -> Result<Rendered, Error> {
    for download in &component.downloads {
        let published = download::manifests(download)?;
        rendered.files.push((download.url.clone(), definitions::fit(published, spec.kubernetes())));
    }
    Ok(rendered)
}

/// The inventory's components with the manifests that their projects publish, but without Secrets.
///
/// # Errors
/// A file can't be downloaded, or it has changed.
pub fn public(spec: &ClusterSpec) -> Result<Vec<Rendered>, Error> {
    spec.components.iter().map(|component| with_downloads(render(component, Some(spec)), component, spec)).collect()
}

/// The same with Secrets: all that `up` applies.
///
/// # Errors
/// As [`public`], or a file that a setting names can't be used.
pub fn complete(spec: &ClusterSpec) -> Result<Vec<Rendered>, Error> {
    let complete = |component: &Component| -> Result<Rendered, Error> {
        let secret = secrets::object(component)?.as_ref().map(Value::to_string);
        let digest = secret.as_ref().map(|json| sha256(json)[..16].to_owned()).unwrap_or_default();
        let mut rendered = with_downloads(filled(component, Some(spec), &digest), component, spec)?;
        rendered.files.extend(secret.map(|json| (format!("{}/{SECRET}", component.name), json)));
        Ok(rendered)
    };
    spec.components.iter().map(complete).collect()
}

/// What is wrong with the files that settings name. Missing ones don't count.
pub fn wrong_files(spec: &ClusterSpec) -> Vec<String> {
    let wrong = |component: &Component| -> Vec<String> {
        let here = component.secrets.iter().filter(|file| file.path.exists());
        here.filter_map(|file| Some(secrets::read(component, file).err()?.to_string())).collect()
    };
    spec.components.iter().flat_map(wrong).collect()
}

#[cfg(test)]
mod tests;
