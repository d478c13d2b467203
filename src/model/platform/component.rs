//! Components of the platform: sets of manifests that kbootstrap has itself.

pub mod files;

use std::{collections::BTreeMap, fmt, path::PathBuf};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::model::kubernetes::release::Minor;
use crate::model::kubernetes::version::KubeVersion;
use crate::model::value::hex::Hex;
use crate::model::value::invalid::Invalid;
use crate::model::value::name::SetName;
use crate::model::value::net::AddressRange;

/// The components that commands and steps depend on.
pub const MONITORING: &str = "monitoring";
pub const LOGS: &str = "logs";
pub const LOCAL_STORAGE: &str = "local-storage";

/// Whether a namespace belongs to Kubernetes, to kbootstrap or to a component. `policies` has the same list.
pub fn is_own_namespace(name: &str) -> bool {
    ["kube-", "kbootstrap-"].iter().any(|it| name.starts_with(it)) || ["argocd", "metallb-system"].contains(&name)
}

/// A component with the settings of the inventory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Component {
    pub name: SetName,
    pub version: String,
    pub kubernetes: Support,
    /// All settings by their keys. One that isn't set is null, and one that names a file is `true`.
    pub settings: BTreeMap<String, Value>,
    /// The settings that name files.
    pub secrets: Vec<SecretFile>,
    /// Components and entries that are applied before it, and must not have failed.
    pub needs: Vec<SetName>,
    /// More manifests, which the component's project publishes.
    pub downloads: Vec<Download>,
    /// TCP and UDP ports that its pods need on the addresses of all nodes.
    pub ports: Vec<u16>,
    /// IPs that it gives to Services.
    pub addresses: Vec<AddressRange>,
}

/// A file on the operator's machine. Its content goes into the component's Secret, and nowhere else.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct SecretFile {
    /// The setting, and the key in the Secret unless the component renames it.
    pub key: String,
    pub path: PathBuf,
    pub content: Content,
}

/// What a [`SecretFile`] must contain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub enum Content {
    Line,
    Word,
    Url,
    Certificates,
    SshKey,
    KnownHosts,
}

/// A published file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Download {
    pub url: String,
    pub sha256: Hex<32>,
}

/// The versions of Kubernetes that a component works with.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Support {
    pub from: Minor,
    /// The last one, if newer ones don't work.
    pub to: Option<Minor>,
}

impl fmt::Display for Support {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.to {
            Some(to) => write!(f, "{} to {to}", self.from),
            None => write!(f, "{} or newer", self.from),
        }
    }
}

impl Component {
    /// Checks whether the component works with this version of Kubernetes.
    ///
    /// # Errors
    /// It doesn't.
    pub fn check(&self, kubernetes: KubeVersion) -> Result<(), Invalid> {
        let Self { name, version, kubernetes: Support { from, to }, .. } = self;
        let hint = match to {
            _ if kubernetes.minor() < from.0 => {
                format!(
                    "use Kubernetes {from}. To upgrade a running cluster, remove {name} from the inventory until then; \
                     it stays installed"
                )
            }
            Some(to) if kubernetes.minor() > to.0 => {
                format!("install a newer kbootstrap, or remove {name} from the inventory")
            }
            _ => return Ok(()),
        };
        let why = format!("{name} {version} needs Kubernetes {}, not {kubernetes}", self.kubernetes);
        Err(Invalid::new(why).hint(hint))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_component_needs_certain_versions_of_kubernetes() {
        let with = |to: Option<&str>| Component {
            name: "certificates".parse().unwrap(),
            version: "1.2.3".into(),
            kubernetes: Support { from: "1.31".parse().unwrap(), to: to.map(|to| to.parse().unwrap()) },
            settings: BTreeMap::new(),
            secrets: Vec::new(),
            needs: Vec::new(),
            downloads: Vec::new(),
            ports: Vec::new(),
            addresses: Vec::new(),
        };
        let check = |to, minor| with(to).check(KubeVersion::new(minor, 1));
        assert!(check(None, 31).is_ok() && check(None, 37).is_ok() && check(Some("1.33"), 33).is_ok());
        let older = check(None, 30).unwrap_err();
        assert_eq!(older.message(), "certificates 1.2.3 needs Kubernetes 1.31 or newer, not 1.30.1");
        let newer = check(Some("1.33"), 34).unwrap_err();
        assert_eq!(newer.message(), "certificates 1.2.3 needs Kubernetes 1.31 to 1.33, not 1.34.1");
        assert_ne!(older.way_out(), newer.way_out());
    }
}
