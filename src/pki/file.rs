//! The eight files that all control planes share.

use std::fmt;

use serde::Serialize;

use crate::model::spec::etcd::EtcdLayout;
use crate::model::value::mode::Mode;
use crate::model::value::secret::Secret;

/// Name of a shared file in kubeadm's `certificatesDir`.
///
/// These are the files that kubeadm's `upload-certs` transfers (`phases/copycerts`, `certsToTransfer`). All other certificates
/// belong to one node and its names, so they don't work on another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub enum SharedPath {
    #[serde(rename = "ca.crt")]
    CaCrt,
    #[serde(rename = "ca.key")]
    CaKey,
    #[serde(rename = "front-proxy-ca.crt")]
    FrontProxyCaCrt,
    #[serde(rename = "front-proxy-ca.key")]
    FrontProxyCaKey,
    #[serde(rename = "etcd/ca.crt")]
    EtcdCaCrt,
    #[serde(rename = "etcd/ca.key")]
    EtcdCaKey,
    #[serde(rename = "sa.key")]
    SaKey,
    #[serde(rename = "sa.pub")]
    SaPub,
}

impl SharedPath {
    /// kubeadm's default folder.
    pub const FOLDER: &'static str = "/etc/kubernetes/pki";

    /// All files, certificates before their keys.
    pub const ALL: [Self; 8] = [
        Self::CaCrt,
        Self::CaKey,
        Self::FrontProxyCaCrt,
        Self::FrontProxyCaKey,
        Self::EtcdCaCrt,
        Self::EtcdCaKey,
        Self::SaKey,
        Self::SaPub,
    ];

    /// The path in [`SharedPath::FOLDER`]: `ca.crt`, `etcd/ca.key`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::CaCrt => "ca.crt",
            Self::CaKey => "ca.key",
            Self::FrontProxyCaCrt => "front-proxy-ca.crt",
            Self::FrontProxyCaKey => "front-proxy-ca.key",
            Self::EtcdCaCrt => "etcd/ca.crt",
            Self::EtcdCaKey => "etcd/ca.key",
            Self::SaKey => "sa.key",
            Self::SaPub => "sa.pub",
        }
    }

    /// The path on a control plane. All files are in [`SharedPath::FOLDER`], except for the etcd CA's key if kubeadm doesn't
    /// run etcd.
    pub fn at(self, etcd: EtcdLayout) -> String {
        match self {
            Self::EtcdCaKey => etcd.ca_key().to_owned(),
            _ => format!("{}/{self}", Self::FOLDER),
        }
    }

    /// The file with this path in the folder; `None` if it isn't one of the eight.
    pub fn of(path: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|shared| shared.as_str() == path)
    }

    /// Permission bits as set by kubeadm. Certificates are public and keys are readable by root only. So is `sa.pub`, because
    /// kubeadm writes it like a key.
    pub const fn mode(self) -> Mode {
        match self {
            Self::CaCrt | Self::FrontProxyCaCrt | Self::EtcdCaCrt => Mode::PUBLIC,
            Self::CaKey | Self::FrontProxyCaKey | Self::EtcdCaKey | Self::SaKey | Self::SaPub => Mode::PRIVATE,
        }
    }
}

impl fmt::Display for SharedPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// A shared file with its content. Public files are treated as secrets too, so that there is only one type and one way to
/// transfer them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SharedFile {
    pub path: SharedPath,
    /// PEM.
    pub content: Secret<String>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_known_paths_are_parsed() {
        for path in SharedPath::ALL {
            assert_eq!(SharedPath::of(path.as_str()), Some(path));
            assert_eq!(serde_json::to_value(path).unwrap(), path.as_str());
        }
        assert_eq!(SharedPath::of("apiserver.crt"), None);
    }

    #[test]
    fn only_the_etcd_ca_key_moves_if_etcd_is_a_service() {
        let elsewhere =
            SharedPath::ALL.into_iter().filter(|path| !path.at(EtcdLayout::Service).starts_with(SharedPath::FOLDER));
        assert_eq!(elsewhere.collect::<Vec<_>>(), [SharedPath::EtcdCaKey]);
        assert_eq!(SharedPath::EtcdCaKey.at(EtcdLayout::Stacked), "/etc/kubernetes/pki/etcd/ca.key");
        assert!(SharedPath::EtcdCaKey.at(EtcdLayout::Service).starts_with(EtcdLayout::CA_KEY_FOLDER));
    }
}
