//! What the names in a playbook stand for, by shape. The parser accepts only names of the right shape for each field,
//! so other names never get here.

use crate::{
    model::{
        run::step::{Content, LateFile, Package, Repository},
        spec::{cluster::ClusterSpec, node::NodeSpec},
    },
    node::metrics,
    playbook::Name,
    render,
};

pub fn text(name: Name, spec: &ClusterSpec, node: &NodeSpec) -> Content {
    Content::Text(match name {
        Name::ClusterCa => return Content::Late(LateFile::ClusterCa),
        Name::ClusterIdentity => return Content::Late(LateFile::Identity),
        Name::AptProxy => return optional(render::proxy::apt(spec)),
        Name::ContainerdProxy => return optional(render::proxy::containerd(spec)),
        Name::ClusterFormat => render::identity::format(),
        Name::ContainerdConfig => render::containerd::config(spec),
        Name::CriDockerdUnit => render::cri_dockerd::unit(spec),
        Name::CrictlConfig => render::crictl::config(spec, node),
        Name::EndpointConfig => render::endpoint::config(spec, node),
        Name::EndpointUnit => render::endpoint::unit(),
        Name::FirewallScript => render::firewall::script(spec, node, &[]),
        Name::FirewallUnit => render::firewall::unit(),
        Name::MetricsScript => metrics::script(),
        Name::NeedrestartConfig => render::packages::needrestart(),
        other => unreachable!("`{}` is not of shape {}", other.as_str(), "text"),
    })
}

/// Without a text, there must be no file.
fn optional(text: Option<String>) -> Content {
    text.map_or(Content::Absent, Content::Text)
}

pub fn lines(name: Name, spec: &ClusterSpec, node: &NodeSpec) -> Vec<String> {
    match name {
        Name::HostsLines => render::hosts::lines(spec, node),
        Name::KernelModules => render::kernel::modules(spec),
        other => unreachable!("`{}` is not of shape {}", other.as_str(), "lines"),
    }
}

pub fn sysctls(name: Name, spec: &ClusterSpec) -> Vec<(String, String)> {
    match name {
        Name::KernelSysctls => render::kernel::sysctls(spec),
        other => unreachable!("`{}` is not of shape {}", other.as_str(), "sysctls"),
    }
}

pub fn packages(name: Name, spec: &ClusterSpec, node: &NodeSpec) -> Vec<Package> {
    match name {
        Name::VolumeBackupPackages => render::packages::volume_backups(spec),
        Name::BackupPackages => render::packages::backup(spec),
        Name::BasePackages => render::packages::base(),
        Name::RuntimePackages => render::packages::runtime(spec, spec.runtime_of(node)),
        Name::KubernetesPackages => render::packages::kubernetes(spec),
        Name::EndpointPackages => render::packages::endpoint(spec),
        Name::TimePackages => render::packages::time(spec),
        other => unreachable!("`{}` is not of shape {}", other.as_str(), "packages"),
    }
}

pub fn repository(name: Name, spec: &ClusterSpec) -> Repository {
    match name {
        Name::KubernetesRepository => render::packages::repository(spec),
        other => unreachable!("`{}` is not of shape {}", other.as_str(), "repository"),
    }
}

pub fn images(name: Name, spec: &ClusterSpec, node: &NodeSpec) -> Vec<String> {
    let images = match name {
        Name::AddonImages => render::images::addons(spec),
        Name::Images => render::images::of(spec, node),
        Name::NetworkImages => render::network::images(spec),
        other => unreachable!("`{}` is not of shape {}", other.as_str(), "images"),
    };
    images.iter().map(ToString::to_string).collect()
}

pub fn urls(name: Name, spec: &ClusterSpec, node: &NodeSpec) -> Vec<String> {
    match name {
        Name::RegistryUrls => render::images::registry_urls(spec, node),
        other => unreachable!("`{}` is not of shape {}", other.as_str(), "urls"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::{kubernetes::release::Release, spec::node::Role, value::name::ClusterName},
        playbook::Shape,
    };

    #[test]
    fn every_name_resolves_by_its_shape() {
        let node = NodeSpec::new("cp1".parse().unwrap(), "10.0.0.11".parse().unwrap(), Role::ControlPlane);
        let release = Release::of("1.30.14".parse().unwrap()).unwrap();
        let spec = ClusterSpec::new(ClusterName::new("lab").unwrap(), release, vec![node.clone()]);
        for &name in Name::ALL {
            match name.shape() {
                Shape::Text => drop(text(name, &spec, &node)),
                Shape::Lines => drop(lines(name, &spec, &node)),
                Shape::Sysctls => drop(sysctls(name, &spec)),
                Shape::Packages => drop(packages(name, &spec, &node)),
                Shape::Repository => drop(repository(name, &spec)),
                Shape::Images => drop(images(name, &spec, &node)),
                Shape::Urls => drop(urls(name, &spec, &node)),
            }
        }
    }
}
