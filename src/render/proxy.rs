//! The proxy for apt, the container runtime, scripts of playbooks, and what kbootstrap itself downloads on nodes. The kubelet
//! and kubeadm don't get it: they only connect to the cluster, and kubeadm would copy it into static pods.

use std::fmt::Display;

use super::HEADER;
use crate::{
    model::spec::{
        cluster::ClusterSpec,
        proxy::{NoProxy, ProxySpec},
    },
    shell,
};

/// Settings for apt. Others of the machine have later names, so they win.
pub const APT_PATH: &str = "/etc/apt/apt.conf.d/10kbootstrap-proxy";
pub const CONTAINERD_PATH: &str = "/etc/systemd/system/containerd.service.d/kbootstrap-proxy.conf";
pub const DOCKER_PATH: &str = "/etc/systemd/system/docker.service.d/kbootstrap-proxy.conf";

/// What programs reach directly. Without the nodes' IPs, because containerd would restart everywhere for each new node.
pub fn no_proxy(spec: &ClusterSpec, proxy: &ProxySpec) -> String {
    let own = ["localhost", "127.0.0.1", "::1", ".svc"].map(str::to_owned);
    let names = [format!(".{}", spec.dns_domain), spec.endpoint.name.to_string()];
    let networks = spec.pod_cidrs.iter().chain(spec.service_cidrs.iter()).map(ToString::to_string);
    let given = proxy.no_proxy.iter().map(ToString::to_string);
    own.into_iter().chain(names).chain(networks).chain(given).collect::<Vec<_>>().join(",")
}

/// The configuration of apt, which needs the full name of each host that it reaches directly.
pub fn apt(spec: &ClusterSpec) -> Option<String> {
    let proxy = spec.proxy.as_ref()?;
    let is_host = |entry: &&str| !entry.starts_with('.') && !entry.contains([':', '/']);
    let direct = proxy.no_proxy.iter().map(NoProxy::as_str).filter(is_host);
    let settings = std::iter::once((String::new(), proxy.url.as_str()))
        .chain(direct.map(|host| (format!("::{host}"), "DIRECT")))
        .flat_map(|(host, value)| ["http", "https"].map(|kind| format!("Acquire::{kind}::Proxy{host} \"{value}\";\n")));
    Some(HEADER.to_owned() + &settings.collect::<String>())
}

/// An addition to containerd's systemd unit. Docker's gets the same.
pub fn containerd(spec: &ClusterSpec) -> Option<String> {
    let proxy = spec.proxy.as_ref()?;
    let (url, no_proxy) = (&proxy.url, no_proxy(spec, proxy));
    let values = format!("\"HTTP_PROXY={url}\" \"HTTPS_PROXY={url}\" \"NO_PROXY={no_proxy}\"");
    // systemd replaces single percent signs.
    Some(format!("{HEADER}[Service]\nEnvironment={}\n", values.replace('%', "%%")))
}

/// Shell text that makes curl and apt use the proxy; empty without one.
pub fn exports(spec: &ClusterSpec) -> String {
    let Some(proxy) = &spec.proxy else { return String::new() };
    let no_proxy = no_proxy(spec, proxy);
    let values: [(&str, &dyn Display); 3] =
        [("http_proxy", &proxy.url), ("https_proxy", &proxy.url), ("no_proxy", &no_proxy)];
    shell::file(include_str!("proxy/export.sh"), &values) + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{render::sample, step::testing::sh};

    #[test]
    fn every_program_gets_the_proxy() {
        let mut spec = sample::dual_stack();
        assert_eq!((apt(&spec), containerd(&spec), exports(&spec)), (None, None, String::new()));
        let direct = ["registry.example.com", ".corp.example", "192.0.2.0/24"];
        spec.proxy = Some(ProxySpec {
            url: "http://proxy.example.com:3128".parse().unwrap(),
            no_proxy: direct.map(|entry| NoProxy::new(entry).unwrap()).into(),
        });
        let wanted = "Acquire::http::Proxy \"http://proxy.example.com:3128\";\n\
            Acquire::https::Proxy \"http://proxy.example.com:3128\";\n\
            Acquire::http::Proxy::registry.example.com \"DIRECT\";\n\
            Acquire::https::Proxy::registry.example.com \"DIRECT\";\n";
        assert_eq!(apt(&spec).unwrap(), format!("{HEADER}{wanted}"));
        let no_proxy = "localhost,127.0.0.1,::1,.svc,.cluster.local,api.demo.internal,10.244.0.0/16,fd00:10:244::/56,\
            10.96.0.0/12,fd00:10:96::/112,registry.example.com,.corp.example,192.0.2.0/24";
        assert!(containerd(&spec).unwrap().ends_with(&format!("\"NO_PROXY={no_proxy}\"\n")));
        let shown = sh(&format!("{}sh -c 'echo $https_proxy $no_proxy'", exports(&spec))).unwrap();
        assert_eq!(shown, format!("http://proxy.example.com:3128 {no_proxy}\n"));
    }
}
