//! Kubernetes versions and the differences between them, with one method per difference.

use std::str::FromStr;

use crate::model::value::invalid::{Invalid, serde_as_text};

/// A released version of Kubernetes 1: `1.MINOR.PATCH`.
///
/// Displayed without `v`. There are no pre-releases. [`super::release::Release`] knows which versions are supported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct KubeVersion {
    minor: u16,
    patch: u16,
}
serde_as_text!(KubeVersion);

/// The version of kubeadm's configuration API that a release uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum KubeadmApi {
    /// `kubeadm.k8s.io/v1beta3`: `extraArgs` are maps with one value per flag.
    V1Beta3,
    /// `kubeadm.k8s.io/v1beta4`: `extraArgs` are lists of `{name, value}`, and `timeouts` replaces separate fields.
    V1Beta4,
}

impl KubeadmApi {
    /// The value of `apiVersion`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::V1Beta3 => "kubeadm.k8s.io/v1beta3",
            Self::V1Beta4 => "kubeadm.k8s.io/v1beta4",
        }
    }
}

impl KubeVersion {
    /// The Kubernetes version in a package version such as `1.30.14-1.1`.
    pub fn of_package(version: &str) -> Option<Self> {
        version.split(['-', '~', '+']).next()?.parse().ok()
    }

    /// Version `1.minor.patch`.
    pub const fn new(minor: u16, patch: u16) -> Self {
        Self { minor, patch }
    }

    /// 30 for `1.30`, which has no patch version.
    pub fn minor_of(text: &str) -> Option<u16> {
        number(text.strip_prefix('v').unwrap_or(text).strip_prefix("1.")?)
    }

    /// 30 for 1.30.14.
    pub const fn minor(self) -> u16 {
        self.minor
    }

    /// 14 for 1.30.14.
    pub const fn patch(self) -> u16 {
        self.patch
    }

    /// `v1.30.14`: image tags and kubeadm's `kubernetesVersion`.
    pub fn tag(self) -> String {
        format!("v{self}")
    }

    /// `v1.30`: the minor version as written in the URLs of package repositories.
    pub fn series(self) -> String {
        format!("v1.{}", self.minor)
    }

    /// The configuration API for this version's kubeadm.
    ///
    /// 1.30 includes v1beta4, but it is enabled only from 1.31, which deprecates v1beta3 (release notes of 1.31).
    pub const fn kubeadm_api(self) -> KubeadmApi {
        if self.minor >= 31 { KubeadmApi::V1Beta4 } else { KubeadmApi::V1Beta3 }
    }

    /// Whether kubelet's command line has the address of the container runtime. From 1.34, it's in kubelet's configuration file
    /// (kubeadm's feature NodeLocalCRISocket).
    pub const fn has_runtime_flag(self) -> bool {
        self.minor < 34
    }

    /// Whether kubeadm points the kubelet of a control plane at its own API server. kbootstrap keeps it on the cluster's
    /// endpoint: otherwise, it waits half a minute for that server whenever it replaces the pod of etcd. kubeadm's reason is that
    /// no kubelet may be newer than its API server, and the order of our upgrades ensures that.
    pub const fn has_kubelet_local_mode(self) -> bool {
        self.minor >= 33
    }

    /// Whether kubelet has the flag `--pod-infra-container-image`. Newer ones don't start with it.
    pub const fn has_pause_flag(self) -> bool {
        self.minor < 35
    }

    /// Whether kubelet and kubeadm refuse cgroup v1 unless kubelet's `failCgroupV1` is `false`.
    pub const fn refuses_cgroup_v1(self) -> bool {
        self.minor >= 35
    }
}

impl std::fmt::Display for KubeVersion {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(&format!("1.{}.{}", self.minor, self.patch))
    }
}

impl FromStr for KubeVersion {
    type Err = Invalid;

    /// Accepts `1.30.14` and `v1.30.14`.
    fn from_str(text: &str) -> Result<Self, Invalid> {
        let refused = || Invalid::new(format!("`{}` is not a version such as `1.30.14`", text.escape_debug()));
        let parts: Vec<&str> = text.strip_prefix('v').unwrap_or(text).split('.').collect();
        match parts[..] {
            ["1", minor, patch] => {
                Ok(Self::new(number(minor).ok_or_else(refused)?, number(patch).ok_or_else(refused)?))
            }
            ["1", minor] if number(minor).is_some() => Err(refused().hint("include the patch version")),
            _ => Err(refused()),
        }
    }
}

/// A number without a sign or leading zeros.
fn number(text: &str) -> Option<u16> {
    let plain = text.bytes().all(|b| b.is_ascii_digit()) && (text == "0" || !text.starts_with('0'));
    plain.then(|| text.parse().ok()).flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_with_and_without_v() {
        assert_eq!("1.30.14".parse(), Ok(KubeVersion::new(30, 14)));
        assert_eq!("v1.31.0".parse(), Ok(KubeVersion::new(31, 0)));
        for bad in ["", "1", "1.30", "2.0.0", "1.30.14-rc.1", "1.030.1", "1.+3.1", "1.30.99999", " 1.30.14", "vv1.30.1"]
        {
            assert!(bad.parse::<KubeVersion>().is_err(), "{bad:?}");
        }
    }

    #[test]
    fn orders_by_number_not_by_text() {
        assert!(KubeVersion::new(30, 9) < KubeVersion::new(30, 14));
        assert!(KubeVersion::new(30, 14) < KubeVersion::new(31, 0));
    }

    #[test]
    fn formats_for_other_programs() {
        let version = KubeVersion::new(30, 14);
        assert_eq!((version.tag(), version.series()), ("v1.30.14".into(), "v1.30".into()));
        assert_eq!(version.kubeadm_api(), KubeadmApi::V1Beta3);
        assert_eq!(KubeVersion::new(31, 0).kubeadm_api(), KubeadmApi::V1Beta4);
    }
}
