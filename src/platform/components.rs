//! The manifests of components: their templates with the inventory's settings, what their projects publish, and their Secrets.

mod secrets;
mod template;

use serde_json::Value;

use super::download;
use crate::error::Error;
use crate::model::{cluster::ClusterSpec, component::Component, name::SetName};

pub use secrets::SECRET;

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
    Rendered { name: component.name.clone(), needs: component.needs.clone(), files: template::files(component, spec) }
}

/// The inventory's components with the manifests that their projects publish, but without Secrets.
///
/// # Errors
/// A file can't be downloaded, or it has changed.
pub fn public(spec: &ClusterSpec) -> Result<Vec<Rendered>, Error> {
    let complete = |component: &Component| {
        let mut rendered = render(component, Some(spec));
        for download in &component.downloads {
            rendered.files.push((download.url.clone(), download::manifests(download)?));
        }
        Ok(rendered)
    };
    spec.components.iter().map(complete).collect()
}

/// The same with Secrets: all that `up` applies.
///
/// # Errors
/// As [`public`], or a file that a setting names can't be used.
pub fn complete(spec: &ClusterSpec) -> Result<Vec<Rendered>, Error> {
    let mut all = public(spec)?;
    for (component, rendered) in spec.components.iter().zip(&mut all) {
        let secret = secrets::object(component)?;
        rendered
            .files
            .extend(secret.as_ref().map(Value::to_string).map(|json| (format!("{}/{SECRET}", component.name), json)));
    }
    Ok(all)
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
