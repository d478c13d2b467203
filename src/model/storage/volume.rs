//! The volumes of the component `local-storage`, and their backups.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::Serialize;

use super::backup::{Failed, Schedule};
use crate::model::value::hex::Hex;
use crate::model::value::invalid::{Invalid, checked_text};
use crate::model::value::name::{DnsName, Namespace, NodeName};

/// The name under which `local-storage` creates volumes.
pub const PROVISIONER: &str = "rancher.io/local-path";

/// `[backup.volumes]`
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct VolumeBackups {
    pub schedule: Schedule,
    pub keys: KeyFiles,
    pub except: Vec<Exception>,
    /// SHA-256 (hex) of the password and of the access key, as nodes have them; `None` if a file can't be read.
    #[serde(skip)]
    pub digests: [Option<String>; 2],
}

/// The operator's files that open the repository.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct KeyFiles {
    pub password: PathBuf,
    pub credentials: PathBuf,
}

impl VolumeBackups {
    pub fn covers(&self, claim: &Claim) -> bool {
        !self.except.iter().any(|it| [claim.as_str(), claim.parts().0].contains(&it.as_str()))
    }
}

/// A PersistentVolumeClaim: `NAMESPACE/NAME`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Claim(String);
checked_text!(Claim);

impl Claim {
    fn check(text: &str) -> Result<(), Invalid> {
        match text.split_once('/') {
            Some((namespace, name)) if Namespace::new(namespace).is_ok() && DnsName::new(name).is_ok() => Ok(()),
            _ => Err(Invalid::new(format!("`{}` is not a claim", text.escape_debug()))
                .hint("write NAMESPACE/NAME, such as `shop/data-db-0`")),
        }
    }

    /// Its namespace and its name.
    pub fn parts(&self) -> (&str, &str) {
        self.0.split_once('/').unwrap_or_default()
    }
}

/// A namespace or a claim.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Exception(String);
checked_text!(Exception);

impl Exception {
    fn check(text: &str) -> Result<(), Invalid> {
        if text.contains('/') { Claim::check(text) } else { Namespace::new(text).map(drop) }
    }
}

/// The claims of a cluster.
pub type Claims = BTreeMap<Claim, Backing>;

/// Where the data of a claim is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Backing {
    Local(Volume),
    /// The claim names a volume that doesn't exist.
    Missing(DnsName),
    Unbound,
    /// A volume of another provisioner.
    Other,
}

/// A volume of `local-storage`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Volume {
    pub name: DnsName,
    pub node: NodeName,
    pub path: String,
    pub terms: Terms,
}

/// What a claim needs of its volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Terms {
    /// A quantity, such as `10Gi`.
    pub capacity: String,
    pub class: DnsName,
    pub access: String,
    /// Whether its data stays when the claim is deleted.
    pub is_retained: bool,
}

/// One backup of a volume.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Snapshot {
    /// The start of restic's id.
    pub id: Hex<4>,
    /// Unix time.
    pub at: i64,
    pub volume: DnsName,
    pub node: NodeName,
    /// What its files took up on the node.
    pub bytes: u64,
    #[serde(skip)]
    pub terms: Terms,
}

/// The backups of each claim, oldest first.
pub type Snapshots = BTreeMap<Claim, Vec<Snapshot>>;

/// What a node reports about its backups of volumes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Results {
    /// Whether its timer is active.
    pub timer: bool,
    /// When it last saved all its volumes, as Unix time, and how many they were.
    pub good: Option<(i64, u64)>,
    /// Why the last attempt failed; `None` if it succeeded.
    pub failure: Option<Failed>,
}
