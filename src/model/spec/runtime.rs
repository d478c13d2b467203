//! Container runtimes, and what differs between them.

use std::path::PathBuf;

use serde::Serialize;

use crate::model::value::hex::Hex;
use crate::model::value::package::{BaseUrl, PackageName, PackageVersion};

/// A container runtime with its package.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct RuntimeSpec {
    /// The runtime.
    pub kind: RuntimeKind,
    /// The package that provides it. Default: the distribution's own package.
    pub package: PackageName,
    /// Its version; `None` for whatever the repositories offer.
    pub version: Option<PackageVersion>,
    /// For nodes with Docker; `None` for the published release.
    pub cri_dockerd: Option<CriDockerd>,
}

/// The user's own cri-dockerd: an archive like the published ones, or the program itself.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct CriDockerd {
    pub source: Source,
    pub sha256: Hex<32>,
}

impl CriDockerd {
    /// Why the operator's file can't be installed.
    pub fn file_problem(&self) -> Option<String> {
        let Source::File { path, sha256 } = &self.source else { return None };
        match sha256 {
            Ok(found) if *found == self.sha256 => None,
            Ok(found) => Some(format!("the SHA-256 of {} is {found}, not {}", path.display(), self.sha256)),
            Err(why) => Some(format!("can't read cri-dockerd from {}: {why}", path.display())),
        }
    }
}

/// Where nodes get a file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub enum Source {
    /// They download it.
    Url(BaseUrl),
    /// From the operator's machine, where it has this digest, or can't be read for this reason.
    File { path: PathBuf, sha256: Result<Hex<32>, String> },
}

impl RuntimeSpec {
    /// This runtime from the distribution's own package.
    pub fn of(kind: RuntimeKind) -> Self {
        let package = match kind {
            RuntimeKind::Containerd => "containerd",
            RuntimeKind::Docker => "docker.io",
        };
        Self { kind, package: PackageName::new(package).expect("a default package"), version: None, cri_dockerd: None }
    }

    /// The file with cri-dockerd on the operator's machine.
    pub fn cri_dockerd_file(&self) -> Option<&PathBuf> {
        match &self.cri_dockerd.as_ref()?.source {
            Source::File { path, .. } => Some(path),
            Source::Url(_) => None,
        }
    }
}

impl Default for RuntimeSpec {
    fn default() -> Self {
        Self::of(RuntimeKind::Containerd)
    }
}

/// Container runtimes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum RuntimeKind {
    /// containerd with runc.
    Containerd,
    /// Docker Engine. The kubelet reaches it through cri-dockerd.
    Docker,
}

impl RuntimeKind {
    /// All runtimes with their names, which kubelets report, too.
    pub const WORDS: [(&'static str, Self); 2] = [("containerd", Self::Containerd), ("docker", Self::Docker)];

    /// The runtime that a kubelet reports as `docker://26.1.5`; `None` for any other.
    pub fn reported(version: &str) -> Option<Self> {
        let (name, _) = version.split_once("://")?;
        Self::WORDS.into_iter().find_map(|(word, kind)| (word == name).then_some(kind))
    }

    /// The socket that the kubelet connects to, as a URL.
    pub const fn cri_socket(self) -> &'static str {
        match self {
            Self::Containerd => "unix:///run/containerd/containerd.sock",
            Self::Docker => "unix:///run/cri-dockerd.sock",
        }
    }
}

impl std::fmt::Display for RuntimeKind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(match self {
            Self::Containerd => "containerd",
            Self::Docker => "docker",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kubelets_report_their_runtime() {
        for (_, kind) in RuntimeKind::WORDS {
            assert_eq!(RuntimeKind::reported(&format!("{kind}://26.1.5")), Some(kind));
        }
        assert_eq!(RuntimeKind::reported("cri-o://1.30.0"), None);
    }
}
