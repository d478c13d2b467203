//! The cluster's CAs as values.

use std::fmt;

use serde::Serialize;

use super::{SharedFile, SharedPath};
use crate::model::value::secret::Secret;

/// Identifies a CA.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Ca {
    /// Signs certificates of API servers, kubelets and users.
    Kubernetes,
    /// Signs the client certificate of the front proxy, for aggregated API servers.
    FrontProxy,
    /// Signs certificates of etcd members and clients.
    Etcd,
    /// Signs service account tokens. It is only a key pair.
    ServiceAccounts,
}

impl Ca {
    /// The common name that kubeadm uses for the certificate, which is also its only DNS name; `None` for the key pair.
    pub const fn common_name(self) -> Option<&'static str> {
        match self {
            Self::Kubernetes => Some("kubernetes"),
            Self::FrontProxy => Some("front-proxy-ca"),
            Self::Etcd => Some("etcd-ca"),
            Self::ServiceAccounts => None,
        }
    }

    /// The public file and the key file.
    pub const fn files(self) -> (SharedPath, SharedPath) {
        match self {
            Self::Kubernetes => (SharedPath::CaCrt, SharedPath::CaKey),
            Self::FrontProxy => (SharedPath::FrontProxyCaCrt, SharedPath::FrontProxyCaKey),
            Self::Etcd => (SharedPath::EtcdCaCrt, SharedPath::EtcdCaKey),
            Self::ServiceAccounts => (SharedPath::SaPub, SharedPath::SaKey),
        }
    }
}

impl fmt::Display for Ca {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Kubernetes => "the cluster's CA",
            Self::FrontProxy => "the front proxy CA",
            Self::Etcd => "the etcd CA",
            Self::ServiceAccounts => "the service account key pair",
        })
    }
}

/// A certificate and its key (PEM).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pair {
    pub certificate: String,
    pub key: Secret<String>,
}

/// A public key and its private key (PEM).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SigningPair {
    /// SubjectPublicKeyInfo, because kubeadm doesn't accept the older `RSA PUBLIC KEY`.
    pub public: String,
    pub key: Secret<String>,
}

/// The three CAs and the service account key pair of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SharedPki {
    pub kubernetes: Pair,
    pub front_proxy: Pair,
    pub etcd: Pair,
    pub service_accounts: SigningPair,
}

impl SharedPki {
    /// The eight files, in the order of [`SharedPath::ALL`].
    pub fn files(&self) -> Vec<SharedFile> {
        SharedPath::ALL.into_iter().map(|path| SharedFile { path, content: self.content(path) }).collect()
    }

    /// The content of one file.
    pub fn content(&self, path: SharedPath) -> Secret<String> {
        let public = |text: &String| Secret::new(text.clone());
        match path {
            SharedPath::CaCrt => public(&self.kubernetes.certificate),
            SharedPath::CaKey => self.kubernetes.key.clone(),
            SharedPath::FrontProxyCaCrt => public(&self.front_proxy.certificate),
            SharedPath::FrontProxyCaKey => self.front_proxy.key.clone(),
            SharedPath::EtcdCaCrt => public(&self.etcd.certificate),
            SharedPath::EtcdCaKey => self.etcd.key.clone(),
            SharedPath::SaKey => self.service_accounts.key.clone(),
            SharedPath::SaPub => public(&self.service_accounts.public),
        }
    }
}
