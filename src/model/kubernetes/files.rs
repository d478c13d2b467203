//! The release files of Kubernetes, which nodes can install instead of its packages, and their checksums.

use super::{release::Release, version::KubeVersion};
use crate::model::value::{hex::Hex, invalid::Invalid, package::RepositorySpec};

/// The architectures that kbootstrap has checksums for.
pub(crate) const ARCHITECTURES: [&str; 2] = ["amd64", "arm64"];

/// The revision of the packages that nodes make. It sorts below all of upstream's.
const REVISION: &str = "0kb1";

/// What a release file contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Program {
    Kubelet,
    Kubeadm,
    Kubectl,
    Crictl,
    CniPlugins,
}

impl Program {
    const ALL: [Self; 5] = [Self::Kubelet, Self::Kubeadm, Self::Kubectl, Self::Crictl, Self::CniPlugins];

    fn name(self) -> &'static str {
        match self {
            Self::Kubelet => "kubelet",
            Self::Kubeadm => "kubeadm",
            Self::Kubectl => "kubectl",
            Self::Crictl => "crictl",
            Self::CniPlugins => "cni-plugins",
        }
    }

    /// The name of upstream's package with this program.
    fn package(self) -> &'static str {
        match self {
            Self::Crictl => "cri-tools",
            Self::CniPlugins => "kubernetes-cni",
            _ => self.name(),
        }
    }

    /// Its version on nodes with this Kubernetes. crictl and the plugins have releases of their own, so the table decides.
    fn version(self, kubernetes: KubeVersion) -> KubeVersion {
        let pinned = pins().filter(|pin| pin.name == self.name()).map(|pin| pin.version);
        let newest = match self {
            Self::Crictl => pinned.filter(|version| version.minor() == kubernetes.minor()).max(),
            Self::CniPlugins => pinned.max(),
            _ => return kubernetes,
        };
        newest.expect("the table has crictl and the plugins for every supported version")
    }

    /// The host and path where upstream publishes it.
    fn location(self, version: KubeVersion, arch: &str) -> String {
        match self {
            Self::Crictl => format!(
                "github.com/kubernetes-sigs/cri-tools/releases/download/v{version}/crictl-v{version}-linux-{arch}.tar.gz"
            ),
            Self::CniPlugins => format!(
                "github.com/containernetworking/plugins/releases/download/v{version}/cni-plugins-linux-{arch}-v{version}.tgz"
            ),
            _ => format!("dl.k8s.io/release/v{version}/bin/linux/{arch}/{}", self.name()),
        }
    }
}

/// A line of the built-in table.
struct Pin {
    name: &'static str,
    version: KubeVersion,
    arch: &'static str,
    sha256: &'static str,
}

fn pins() -> impl Iterator<Item = Pin> {
    let lines = include_str!("checksums.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines.map(|line| {
        let words: Vec<&str> = line.split_whitespace().collect();
        let [name, version, arch, sha256] = words[..] else { unreachable!("a line of the table has four words") };
        Pin { name, version: version.parse().expect("the table has valid versions"), arch, sha256 }
    })
}

/// A file that a node downloads, and the package that it makes of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ReleaseFile {
    pub package: &'static str,
    /// The version of the package, such as `1.30.3-0kb1`.
    pub version: String,
    /// Its key in `[repository.sha256]`, such as `kubelet-1.30.3-amd64`.
    pub key: String,
    pub url: String,
    /// The checksum from the inventory, or else the built-in one.
    pub sha256: Option<Hex<32>>,
}

/// The files of a node with this version of Kubernetes and this architecture.
pub(crate) fn of(repository: &RepositorySpec, kubernetes: KubeVersion, arch: &str) -> Vec<ReleaseFile> {
    let file = |program: Program| {
        let version = program.version(kubernetes);
        let key = key(program, version, arch);
        let location = program.location(version, arch);
        let url = match &repository.files_url {
            Some(mirror) => format!("{mirror}/{location}"),
            None => format!("https://{location}"),
        };
        let pin = pins().find(|pin| pin.name == program.name() && pin.version == version && pin.arch == arch);
        let pinned = pin.map(|pin| pin.sha256.parse().expect("the table has valid checksums"));
        let sha256 = repository.sha256.get(&key).copied().or(pinned);
        let version = format!("{version}-{REVISION}");
        ReleaseFile { package: program.package(), version, key, url, sha256 }
    };
    Program::ALL.map(file).into()
}

fn key(program: Program, version: KubeVersion, arch: &str) -> String {
    format!("{}-{version}-{arch}", program.name())
}

pub(crate) fn has_checksums(repository: &RepositorySpec, kubernetes: KubeVersion, arch: &str) -> bool {
    of(repository, kubernetes, arch).iter().all(|file| file.sha256.is_some())
}

/// The newest known patch of a minor version that has all checksums for these architectures.
pub(crate) fn newest_patch(repository: &RepositorySpec, minor: u16, architectures: &[&str]) -> Option<Release> {
    let is_pinned = |version: &KubeVersion| architectures.iter().all(|arch| has_checksums(repository, *version, arch));
    Release::of(Release::known().filter(|version| version.minor() == minor).rfind(is_pinned)?)
}

/// Checks a key of `[repository.sha256]`.
pub(crate) fn check_key(text: &str) -> Result<(), Invalid> {
    let version = text.rsplit('-').nth(1).and_then(|version| version.parse::<KubeVersion>().ok());
    let is_key_of = |program, version| ARCHITECTURES.iter().any(|arch| key(program, version, arch) == text);
    if version.is_some_and(|version| Program::ALL.into_iter().any(|program| is_key_of(program, version))) {
        return Ok(());
    }
    let names = Program::ALL.map(Program::name).join(", ");
    Err(Invalid::new(format!("`{}` is not the name of a release file", text.escape_debug())).hint(format!(
        "write it like \"kubelet-1.30.3-amd64\": one of {names}, its version without `v`, and amd64 or arm64, \
         all in quotes"
    )))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    const REFERENCE: KubeVersion = KubeVersion::new(30, 3);

    #[test]
    fn the_reference_and_every_minor_version_have_built_in_checksums() {
        let repository = RepositorySpec::default();
        for version in Release::known() {
            assert!(newest_patch(&repository, version.minor(), &ARCHITECTURES).is_some(), "{version}");
        }
        for version in [REFERENCE, Release::latest().kubernetes] {
            for file in ARCHITECTURES.iter().flat_map(|arch| of(&repository, version, arch)) {
                assert!(file.sha256.is_some() && check_key(&file.key).is_ok(), "{file:?}");
            }
        }
        let different: BTreeSet<Hex<32>> = pins().map(|pin| pin.sha256.parse().unwrap()).collect();
        assert_eq!(different.len(), pins().count());
    }

    #[test]
    fn local_packages_have_the_versions_that_steps_want() {
        for release in Release::known().filter_map(Release::of) {
            let files = of(&RepositorySpec::default(), release.kubernetes, "amd64");
            assert!(files[0].version.starts_with(release.package_version().trim_end_matches('*')));
            assert!(files[3].version.starts_with(release.cri_tools_version().trim_end_matches('*')));
        }
    }

    #[test]
    fn the_inventory_sets_a_mirror_and_checksums() {
        let mut repository = RepositorySpec::default();
        let upstream = of(&repository, REFERENCE, "arm64");
        assert_eq!(upstream[0].url, "https://dl.k8s.io/release/v1.30.3/bin/linux/arm64/kubelet");
        assert_eq!(of(&repository, KubeVersion::new(30, 2), "arm64")[0].sha256, None);

        repository.files_url = Some("http://mirror.example/k8s".parse().unwrap());
        repository.sha256.insert("kubelet-1.30.3-arm64".into(), Hex([1; 32]));
        let mirrored = of(&repository, REFERENCE, "arm64");
        assert_eq!(mirrored[0].url, "http://mirror.example/k8s/dl.k8s.io/release/v1.30.3/bin/linux/arm64/kubelet");
        assert_eq!(mirrored[0].sha256, Some(Hex([1; 32])));
        assert_eq!(mirrored[1].sha256, upstream[1].sha256);
    }

    #[test]
    fn misspelled_keys_are_refused() {
        for key in ["", "kubelet-1", "kubelet-v1.30.3-amd64", "kubelet-1.30.3-x86_64", "cri-tools-1.30.1-amd64"] {
            assert!(check_key(key).is_err(), "{key}");
        }
    }
}
