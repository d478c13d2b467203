//! The images and packages that belong to each patch of Kubernetes. Other minor versions are refused, so that a plan never
//! depends on a server's answer.

use std::fmt;
use std::str::FromStr;

use serde::Serialize;

use super::version::KubeVersion;
use crate::model::spec::node::Role;
use crate::model::value::image::{ImageRef, ImageRepository};
use crate::model::value::invalid::{Invalid, serde_as_text};

/// One row of the table: the patches `first..=last` of a minor version use these images.
struct Row {
    minor: u16,
    first: u16,
    last: u16,
    etcd: &'static str,
    coredns: &'static str,
    pause: &'static str,
}

/// The constants of each release (`cmd/kubeadm/app/constants/constants.go`). `tests/releases` prints them.
///
/// The last row of a minor version also applies to patches that are released later.
///
/// Some versions get a newer etcd than kubeadm's own. The images up to 3.5.21 and 3.6.4 have no etcdutl, which checks and restores
/// snapshots (`cluster/images/etcd` in Kubernetes' source). Before etcd 3.6 (Kubernetes 1.34), every member must have run 3.5.26
/// or newer, or removed members can come back (<https://etcd.io/blog/2025/zombie_members_upgrade/>; etcd's upgrade guide now
/// recommends 3.5.32). Before etcd 3.7 (Kubernetes 1.37), every member must run 3.6.11 or newer (etcd's upgrade guide). And no
/// upgrade may lead to an older etcd.
const TABLE: &[Row] = &[
    row(30, 0..=4, "3.5.24-0", "v1.11.1", "3.9"),
    row(30, 5..=14, "3.5.24-0", "v1.11.3", "3.9"),
    row(31, 0..=0, "3.5.24-0", "v1.11.1", "3.10"),
    row(31, 1..=14, "3.5.24-0", "v1.11.3", "3.10"),
    row(32, 0..=13, "3.5.24-0", "v1.11.3", "3.10"),
    row(33, 0..=13, "3.5.34-0", "v1.12.0", "3.10"),
    row(34, 0..=13, "3.6.5-0", "v1.12.1", "3.10.1"),
    row(35, 0..=12, "3.6.6-0", "v1.13.1", "3.10.1"),
    row(36, 0..=8, "3.6.16-0", "v1.14.2", "3.10.2"),
    row(37, 0..=3, "3.7.0-0", "v1.14.6", "3.10.2"),
];

const fn row(
    minor: u16,
    patches: std::ops::RangeInclusive<u16>,
    etcd: &'static str,
    coredns: &'static str,
    pause: &'static str,
) -> Row {
    Row { minor, first: *patches.start(), last: *patches.end(), etcd, coredns, pause }
}

/// A supported minor version: 30 for 1.30.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Minor(pub u16);
serde_as_text!(Minor);

impl fmt::Display for Minor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "1.{}", self.0)
    }
}

impl FromStr for Minor {
    type Err = Invalid;

    fn from_str(text: &str) -> Result<Self, Invalid> {
        let minor = KubeVersion::minor_of(text).filter(|minor| Release::newest(*minor).is_some());
        let refused = || Invalid::new(format!("`{}` is not a supported minor version", text.escape_debug()));
        minor.map(Self).ok_or_else(|| refused().hint(format!("use one of {}", Release::supported())))
    }
}

/// A supported Kubernetes release with the versions that belong to it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Release {
    /// The Kubernetes version.
    pub kubernetes: KubeVersion,
    /// Tag of the etcd image, such as `3.5.24-0`.
    pub etcd: &'static str,
    /// Tag of the CoreDNS image, such as `v1.11.3`.
    pub coredns: &'static str,
    /// Tag of the pause image, such as `3.9`. containerd's `sandbox_image` must be the same.
    pub pause: &'static str,
}

impl FromStr for Release {
    type Err = Invalid;

    /// Accepts a version such as `1.34.2`, or a minor version such as `1.34` for its newest known patch.
    fn from_str(text: &str) -> Result<Self, Invalid> {
        let (name, found) = match KubeVersion::minor_of(text) {
            Some(minor) => (format!("1.{minor}"), Self::newest(minor)),
            None => {
                let version: KubeVersion = text.parse()?;
                (version.to_string(), Self::of(version))
            }
        };
        found.ok_or_else(|| {
            let supported = Self::supported();
            Invalid::new(format!("this version of kbootstrap supports Kubernetes {supported}, not {name}"))
                .hint("for newer versions, install a newer kbootstrap")
        })
    }
}

impl Release {
    /// The release for this version; `None` if its minor version isn't supported.
    pub fn of(version: KubeVersion) -> Option<Self> {
        let row = TABLE.iter().rfind(|row| row.minor == version.minor() && row.first <= version.patch())?;
        Some(Self { kubernetes: version, etcd: row.etcd, coredns: row.coredns, pause: row.pause })
    }

    /// The newest known patch of a minor version; `None` if the minor version isn't supported.
    pub fn newest(minor: u16) -> Option<Self> {
        Self::of(Self::known().rfind(|known| known.minor() == minor)?)
    }

    /// The newest known version.
    pub fn latest() -> Self {
        Self::known().next_back().and_then(Self::of).expect("the table isn't empty")
    }

    /// Whether this patch is newer than all that this version of kbootstrap knows. Then the images of the newest known patch are
    /// used.
    pub fn is_newer_than_known(&self) -> bool {
        self.kubernetes > self.newest_patch()
    }

    /// What users should know about a patch that this version of kbootstrap doesn't know.
    pub fn notice(&self) -> Option<String> {
        let (version, newest) = (self.kubernetes, self.newest_patch());
        self.is_newer_than_known().then(|| {
            format!(
                "Kubernetes {version} is newer than this kbootstrap, which treats it like {newest} (etcd {})",
                self.etcd
            )
        })
    }

    /// All known versions, oldest first.
    pub fn known() -> impl DoubleEndedIterator<Item = KubeVersion> {
        TABLE.iter().flat_map(|row| (row.first..=row.last).map(|patch| KubeVersion::new(row.minor, patch)))
    }

    /// The supported minor versions in words: `1.30 to 1.37`.
    pub fn supported() -> String {
        let (first, last) = (TABLE.first().expect("a row"), TABLE.last().expect("a row"));
        format!("1.{} to 1.{}", first.minor, last.minor)
    }

    /// The newest known patch of this minor version.
    pub fn newest_patch(&self) -> KubeVersion {
        Self::newest(self.kubernetes.minor()).map_or(self.kubernetes, |newest| newest.kubernetes)
    }

    /// Version of the packages kubelet, kubeadm and kubectl, as a pattern for apt: `1.30.14-*`.
    ///
    /// Any revision fits, because packages can be built again: 1.36.2 exists only as `-2.1`.
    pub fn package_version(&self) -> String {
        format!("{}-*", self.kubernetes)
    }

    /// Version of the package cri-tools, as a pattern for apt: `1.30.*`. Its patches are independent of Kubernetes'.
    pub fn cri_tools_version(&self) -> String {
        format!("1.{}.*", self.kubernetes.minor())
    }

    /// The images that kubeadm needs to start Kubernetes on a node with this role, pause first.
    pub fn images(&self, repository: &ImageRepository, role: Role) -> Vec<ImageRef> {
        let mut images = vec![self.pause_image(repository)];
        if role == Role::ControlPlane {
            for component in ["kube-apiserver", "kube-controller-manager", "kube-scheduler"] {
                images.push(repository.image(component, &self.kubernetes.tag()));
            }
            images.push(self.etcd_image(repository));
        }
        images
    }

    /// The images of kube-proxy and CoreDNS, which kubeadm installs when the API answers. Both can run on any node.
    pub fn addon_images(&self, repository: &ImageRepository) -> Vec<ImageRef> {
        vec![repository.image("kube-proxy", &self.kubernetes.tag()), self.coredns_image(repository)]
    }

    /// The image of all pod sandboxes.
    pub fn pause_image(&self, repository: &ImageRepository) -> ImageRef {
        repository.image("pause", self.pause)
    }

    /// The image of etcd.
    pub fn etcd_image(&self, repository: &ImageRepository) -> ImageRef {
        repository.image("etcd", self.etcd)
    }

    /// The image of CoreDNS.
    ///
    /// kubeadm uses the name `coredns/coredns` in its default repository, and `coredns` in all others.
    pub fn coredns_image(&self, repository: &ImageRepository) -> ImageRef {
        let name = if repository.is_default() { "coredns/coredns" } else { "coredns" };
        repository.image(name, self.coredns)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn release(text: &str) -> Release {
        Release::of(text.parse().unwrap()).unwrap()
    }

    #[test]
    fn every_patch_is_known_once_and_in_order() {
        let all: Vec<KubeVersion> = Release::known().collect();
        assert!(all.windows(2).all(|two| two[0] < two[1]));
        assert_eq!(
            (Release::supported().as_str(), Release::latest().kubernetes),
            ("1.30 to 1.37", *all.last().unwrap())
        );
    }

    #[test]
    fn later_patches_are_accepted_and_new_minors_refused() {
        let (newest, later) = (release("1.30.14"), release("1.30.15"));
        assert_eq!((later.etcd, later.coredns, later.pause), (newest.etcd, newest.coredns, newest.pause));
        assert_eq!((newest.is_newer_than_known(), later.is_newer_than_known()), (false, true));
        assert_eq!(Release::of(KubeVersion::new(Release::latest().kubernetes.minor() + 1, 0)), None);
    }

    /// See [`TABLE`].
    #[test]
    fn etcd_is_never_downgraded_and_new_enough_for_its_next_minor_version() {
        let etcd = |version| -> Vec<u32> {
            let tag = Release::of(version).unwrap().etcd;
            tag.split(['.', '-']).map(|part| part.parse().unwrap()).collect()
        };
        let all: Vec<KubeVersion> = Release::known().collect();
        for (from, to) in all.iter().flat_map(|from| all.iter().map(move |to| (*from, *to))) {
            if from < to && to.minor() <= from.minor() + 1 {
                let (old, new) = (etcd(from), etcd(to));
                assert!(old <= new, "{from} to {to}");
                assert!(new < vec![3, 6] || old >= vec![3, 5, 26], "{from} to {to}");
                assert!(new < vec![3, 7] || old >= vec![3, 6, 11], "{from} to {to}");
            }
        }
    }

    #[test]
    fn every_image_of_etcd_has_etcdutl() {
        for version in Release::known() {
            let tag = Release::of(version).unwrap().etcd;
            let numbers: Vec<u32> = tag.split(['.', '-']).map(|part| part.parse().unwrap()).collect();
            assert!(!matches!(numbers[..], [3, 5, ..23, _] | [3, 6, ..5, _]), "{version} has etcd {tag}");
        }
    }

    #[test]
    fn component_versions_of_1_30_14() {
        let release = release("1.30.14");
        assert_eq!((release.etcd, release.coredns, release.pause), ("3.5.24-0", "v1.11.3", "3.9"));
        assert_eq!(release.package_version(), "1.30.14-*");
    }

    #[test]
    fn images_of_a_control_plane_include_those_of_a_worker() {
        let repository = ImageRepository::default();
        let release = release("1.30.14");
        let names = |images: Vec<ImageRef>| -> Vec<String> { images.iter().map(ToString::to_string).collect() };
        assert_eq!(names(release.images(&repository, Role::Worker)), ["registry.k8s.io/pause:3.9"]);
        assert_eq!(
            names(release.addon_images(&repository)),
            ["registry.k8s.io/kube-proxy:v1.30.14", "registry.k8s.io/coredns/coredns:v1.11.3"]
        );
        assert_eq!(
            names(release.images(&repository, Role::ControlPlane)),
            [
                "registry.k8s.io/pause:3.9",
                "registry.k8s.io/kube-apiserver:v1.30.14",
                "registry.k8s.io/kube-controller-manager:v1.30.14",
                "registry.k8s.io/kube-scheduler:v1.30.14",
                "registry.k8s.io/etcd:3.5.24-0"
            ]
        );
    }

    #[test]
    fn coredns_has_no_subfolder_in_other_repositories() {
        let own = ImageRepository::new("registry.example:5000/k8s").unwrap();
        assert_eq!(release("1.30.14").coredns_image(&own).to_string(), "registry.example:5000/k8s/coredns:v1.11.3");
    }
}
