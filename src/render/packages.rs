//! The Debian packages of a node. Their names are the same in Debian 12 and Ubuntu.

use super::HEADER;
use crate::model::run::step::{Package, ReleaseFiles, Repository};
use crate::model::spec::cluster::{ClusterSpec, EndpointKind, RuntimeKind, RuntimeSpec};
use crate::model::value::package::{KEY_OF_2024, Source};

/// Where Ubuntu's needrestart reads additional settings.
pub const NEEDRESTART_PATH: &str = "/etc/needrestart/conf.d/kbootstrap.conf";

/// Tools that kubelet, kubeadm and kbootstrap need.
///
/// The kubelet package no longer depends on socat and ebtables since 1.30.5, and later also not on conntrack, ethtool and
/// iproute2, but kubeadm's preflight still checks for most of them. socat also carries kbootstrap's connections to the API, and
/// curl tests whether registries and servers answer.
pub fn base() -> Vec<Package> {
    let names = [
        "ca-certificates",
        "conntrack",
        "curl",
        "ebtables",
        "ethtool",
        "iproute2",
        "iptables",
        "kmod",
        "socat",
        "util-linux",
    ];
    names.into_iter().map(any).collect()
}

/// A container runtime with the packages below it. They must be held, because an unattended upgrade would restart them on all
/// nodes in the same hour.
///
/// The distribution's containerd needs the separate package runc. Docker's containerd.io includes runc and conflicts with that
/// package.
pub fn runtime(spec: &ClusterSpec, kind: RuntimeKind) -> Vec<Package> {
    // `package` and `version` in [runtime] belong to its `kind`.
    let runtime = if kind == spec.runtime.kind { spec.runtime.clone() } else { RuntimeSpec::of(kind) };
    let below: &[&str] = match runtime.package.as_str() {
        "containerd" => &["runc"],
        "docker.io" => &["containerd", "runc"],
        "docker-ce" => &["containerd.io"],
        _ => &[],
    };
    let version = runtime.version.as_ref().map(ToString::to_string);
    let runtime = Package { name: runtime.package.to_string(), version };
    std::iter::once(runtime).chain(below.iter().copied().map(any)).collect()
}

/// kubelet, kubeadm and kubectl at the release's version, with cri-tools and kubernetes-cni. They must be held.
pub fn kubernetes(spec: &ClusterSpec) -> Vec<Package> {
    let at = |name: &str, version: String| Package { name: name.to_owned(), version: Some(version) };
    let mut packages: Vec<Package> =
        ["kubelet", "kubeadm", "kubectl"].map(|name| at(name, spec.release.package_version())).into();
    packages.push(at("cri-tools", spec.release.cri_tools_version()));
    packages.push(any("kubernetes-cni"));
    packages
}

/// haproxy for the local proxy. It isn't held, because its security fixes are wanted, and restarting the stock unit doesn't
/// affect ours.
pub fn endpoint(spec: &ClusterSpec) -> Vec<Package> {
    match spec.endpoint.kind {
        EndpointKind::LocalProxy => vec![any("haproxy")],
        EndpointKind::External => Vec::new(),
    }
}

/// age, if there is a backup schedule.
pub fn backup(spec: &ClusterSpec) -> Vec<Package> {
    if spec.backup.schedule.is_some() { vec![any("age")] } else { Vec::new() }
}

pub fn volume_backups(spec: &ClusterSpec) -> Vec<Package> {
    spec.backup.volumes.iter().map(|_| any("restic")).collect()
}

/// chrony, if kbootstrap manages time synchronisation.
pub fn time(spec: &ClusterSpec) -> Vec<Package> {
    if spec.time.manage { vec![any("chrony")] } else { Vec::new() }
}

/// URL and suite of the Kubernetes repository, as written in an apt source line.
pub fn repository_source(spec: &ClusterSpec) -> String {
    format!("{} /", spec.repository.deb_url(spec.kubernetes()))
}

/// The name of the Kubernetes repository in the names of its files on nodes.
pub(crate) const REPOSITORY_NAME: &str = "kubernetes";

/// The Kubernetes repository, without a proxy.
pub(crate) fn repository(spec: &ClusterSpec) -> Repository {
    let version = spec.kubernetes();
    let release_files = match spec.repository.source {
        Some(Source::Files) => ReleaseFiles::Always,
        _ if spec.repository.may_use_files() => ReleaseFiles::Fallback(version),
        _ => ReleaseFiles::Never,
    };
    Repository {
        name: REPOSITORY_NAME.to_owned(),
        source: repository_source(spec),
        key_urls: spec.repository.key_urls(version),
        search_urls: spec.repository.search_urls(version),
        key_file: spec.repository.key_file.clone(),
        fingerprint: spec.repository.key_fingerprint.to_string(),
        proxy: String::new(),
        known_key: Some(KEY_OF_2024),
        release_files,
    }
}

/// Settings for needrestart. On Ubuntu 24.04 it restarts services after every apt run, also after unattended upgrades. This
/// excludes those that kbootstrap restarts itself, and its running batches.
pub fn needrestart() -> String {
    format!("{HEADER}$nrconf{{override_rc}}->{{qr(^(containerd|docker|cri-docker|kubelet|kube-|kbootstrap-))}} = 0;\n")
}

fn any(name: &str) -> Package {
    Package { name: name.to_owned(), version: None }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{spec::etcd::EtcdLayout, value::package::PackageName};
    use crate::render::{cri_dockerd, endpoint, sample};

    fn shown(packages: &[Package]) -> Vec<String> {
        packages
            .iter()
            .map(|package| match &package.version {
                Some(version) => format!("{}={version}", package.name),
                None => package.name.clone(),
            })
            .collect()
    }

    #[test]
    fn kubernetes_is_pinned() {
        let wanted =
            ["kubelet=1.30.14-*", "kubeadm=1.30.14-*", "kubectl=1.30.14-*", "cri-tools=1.30.*", "kubernetes-cni"];
        assert_eq!(shown(&kubernetes(&sample::cluster())), wanted);
        assert_eq!(repository_source(&sample::cluster()), "https://pkgs.k8s.io/core:/stable:/v1.30/deb/ /");
    }

    #[test]
    fn runtimes_come_with_the_packages_below_them() {
        let mut spec = sample::cluster();
        assert_eq!(shown(&runtime(&spec, RuntimeKind::Containerd)), ["containerd", "runc"]);
        spec.runtime.package = PackageName::new("containerd.io").unwrap();
        spec.runtime.version = Some("1.7.*".parse().unwrap());
        assert_eq!(shown(&runtime(&spec, RuntimeKind::Containerd)), ["containerd.io=1.7.*"]);
        assert_eq!(shown(&runtime(&spec, RuntimeKind::Docker)), ["docker.io", "containerd", "runc"]);
    }

    #[test]
    fn no_packages_for_unmanaged_components() {
        let mut spec = sample::cluster();
        assert_eq!((shown(&endpoint(&spec)), shown(&time(&spec))), (vec!["haproxy".into()], vec!["chrony".into()]));
        spec.endpoint.kind = EndpointKind::External;
        spec.time.manage = false;
        assert!(endpoint(&spec).is_empty() && time(&spec).is_empty());
    }

    #[test]
    fn needrestart_leaves_every_unit_of_a_node_alone() {
        let text = needrestart();
        let names = text.split_once("(^(").unwrap().1.split_once(')').unwrap().0;
        let batch = "kbootstrap-batch-20260301-081500-a1b2-0.service";
        let units = ["containerd.service", "docker.service", "kubelet.service", batch];
        for unit in units.into_iter().chain([endpoint::UNIT, cri_dockerd::UNIT, EtcdLayout::UNIT]) {
            assert!(names.split('|').any(|name| unit.starts_with(name)), "{unit}");
        }
    }
}
