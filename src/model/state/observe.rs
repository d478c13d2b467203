//! What to read on a node, and what was read.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::facts::Facts;
use crate::model::value::{hex::sha256, name::NodeName, secret::Secret};

/// One thing to read on a node. Reads of one kind are batched into one command, and duplicates are read once.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Read {
    /// Metadata and digest of a file, and its content if requested.
    File { path: String, content: ContentRead },
    /// A Debian package: state, version, hold.
    Package(String),
    /// A systemd unit by its full name (`containerd.service`): loaded, enabled, active.
    Unit(String),
    /// A kernel parameter by its dotted name, read from `/proc/sys`.
    Sysctl(String),
    /// A kernel module: loaded or built in.
    Module(String),
    /// Anything that the others don't cover: a read-only shell command. Every script needs its own id, usually the step's id.
    Command { id: String, script: String },
}

/// When to include the content of a file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ContentRead {
    /// Never: metadata and digest only (secrets, big files).
    Never,
    /// Only if its SHA-256 (hex) differs from this one, for showing a diff.
    Unless(String),
    /// Always: only a part of the file matters, or another step needs it.
    Always,
}

/// The result of observing one node: facts, and an answer to every requested read.
#[derive(Clone, Debug, Default)]
pub struct Seen {
    pub facts: Facts,
    pub files: BTreeMap<String, FileSeen>,
    pub packages: BTreeMap<String, PackageSeen>,
    pub units: BTreeMap<String, UnitSeen>,
    /// Values by dotted name; `None` if the kernel has no such parameter.
    pub sysctls: BTreeMap<String, Option<String>>,
    /// Whether a module is loaded or built in.
    pub modules: BTreeMap<String, bool>,
    pub commands: BTreeMap<String, CommandSeen>,
}

impl Seen {
    /// Whether there is a regular file at this path.
    pub fn has_file(&self, path: &str) -> bool {
        matches!(self.files.get(path), Some(FileSeen::File { .. }))
    }

    /// Whether a file has this text, or the same with the comments of an earlier release.
    pub fn has_text(&self, path: &str, text: &str) -> bool {
        matches!(self.files.get(path), Some(FileSeen::File { sha256: digest, .. }) if *digest == sha256(text))
            || self.former_text(path, text).is_some()
    }

    /// The text of a file, if it's this one with the comments of an earlier release.
    pub fn former_text(&self, path: &str, text: &str) -> Option<String> {
        let FileSeen::File { sha256: digest, .. } = self.files.get(path)? else { return None };
        Some(crate::model::former::text(text)).filter(|former| sha256(former) == *digest)
    }

    /// The text of a file; `None` if there is no such file, or its content wasn't read.
    pub fn text(&self, path: &str) -> Option<Cow<'_, str>> {
        match self.files.get(path)? {
            FileSeen::File { content: Some(content), .. } => Some(String::from_utf8_lossy(content)),
            _ => None,
        }
    }

    /// What the command with this id printed, whatever its exit status; `None` if it wasn't run.
    pub fn output(&self, id: &str) -> Option<Cow<'_, str>> {
        self.commands.get(id).map(|answer| String::from_utf8_lossy(&answer.stdout))
    }
}

/// A path on a node. A read that fails is never reported as `Absent`; it fails the whole observation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileSeen {
    Absent,
    File {
        /// Permission bits, such as `0o644`.
        mode: u32,
        owner: String,
        group: String,
        /// SHA-256 of the content (hex).
        sha256: String,
        /// Included as requested by [`ContentRead`]; `None` above 256 KiB.
        content: Option<Vec<u8>>,
    },
    Directory {
        mode: u32,
        owner: String,
        group: String,
    },
    /// A symbolic link and its target.
    Link {
        target: String,
    },
    /// A device, socket or pipe.
    Other,
}

/// A Debian package on a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PackageSeen {
    /// The installed version; `None` if the package isn't fully installed.
    pub version: Option<String>,
    /// Held by `apt-mark hold`.
    pub held: bool,
    /// dpkg's state if it is neither `installed` nor `not-installed`: `half-configured`, `unpacked` …
    pub broken: Option<String>,
}

/// A systemd unit on a node, with systemd's own terms.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UnitSeen {
    /// `loaded`, `not-found`, `masked` …
    pub load: String,
    /// `active`, `inactive`, `failed`, `activating` …
    pub active: String,
    /// `running`, `exited`, `auto-restart` …
    pub sub: String,
    /// `enabled`, `disabled`, `static`, `masked`; empty without a unit file.
    pub enabled: String,
    /// `NeedDaemonReload`: the unit file changed after systemd read it.
    pub needs_reload: bool,
}

/// The answer of a [`Read::Command`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommandSeen {
    pub code: u32,
    pub stdout: Vec<u8>,
}

/// The observation of one node: successful, or unknown with a reason. Unknown is never absent.
#[derive(Clone, Debug)]
pub enum Observation {
    Seen(Box<Seen>),
    /// Timeout, refusal, wrong key, invalid answer: the error message.
    Unknown {
        error: String,
        hint: Option<String>,
    },
}

impl Observation {
    /// What was read, if the node answered.
    pub(crate) fn seen(&self) -> Option<&Seen> {
        match self {
            Self::Seen(seen) => Some(seen),
            Self::Unknown { .. } => None,
        }
    }
}

/// The facts of all nodes that answered.
pub fn facts(observations: &BTreeMap<NodeName, Observation>) -> impl Iterator<Item = (&NodeName, &Facts)> {
    observations.iter().filter_map(|(name, observation)| match observation {
        Observation::Seen(seen) => Some((name, &seen.facts)),
        Observation::Unknown { .. } => None,
    })
}

/// Secrets that an observation reads from a control plane, separate from everything that may be printed.
#[derive(Clone, Debug, Default)]
pub struct SeenSecrets {
    /// `/etc/kubernetes/admin.conf`, with its client key.
    pub admin_conf: Option<Secret<String>>,
}
