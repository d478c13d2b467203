//! Kernel modules and parameters.

use super::security;
use crate::model::spec::cluster::{ClusterSpec, NetworkKind};
use crate::model::value::net::Family;

/// All kernel modules that [`modules`] may name.
pub const MODULES: [&str; 3] = ["overlay", "br_netfilter", "vxlan"];

/// Kernel modules. Others (nf_conntrack, ip_set, …) are loaded by the programs that need them.
///
/// flannel would load vxlan too, but minimal kernels don't have it (`linux-modules-extra`). An error from this step is clearer
/// than a crashing pod.
pub fn modules(spec: &ClusterSpec) -> Vec<String> {
    let is_needed = |module: &&str| *module != "vxlan" || spec.network.kind == NetworkKind::Flannel;
    MODULES.into_iter().filter(is_needed).map(str::to_owned).collect()
}

/// Kernel parameters.
///
/// kubeadm 1.30 no longer checks the bridge settings (kubernetes#123464). Without them, network policies and services silently
/// miss packets between pods on the same node.
pub fn sysctls(spec: &ClusterSpec) -> Vec<(String, String)> {
    let mut settings = vec![
        ("net.ipv4.ip_forward", "1"),
        ("net.bridge.bridge-nf-call-iptables", "1"),
        ("net.bridge.bridge-nf-call-ip6tables", "1"),
    ];
    if spec.pod_cidrs.of(Family::V6).is_some() {
        settings.push(("net.ipv6.conf.all.forwarding", "1"));
    }
    settings.extend(security::sysctls(spec));
    settings.into_iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::render::sample;

    #[test]
    fn modules_and_sysctls_depend_on_the_network() {
        let mut spec = sample::cluster();
        assert_eq!(modules(&spec), ["overlay", "br_netfilter", "vxlan"]);
        assert_eq!(sysctls(&spec).len(), 3);
        spec.network.kind = NetworkKind::Routed;
        assert_eq!(modules(&spec), ["overlay", "br_netfilter"]);
        assert!(sysctls(&sample::dual_stack()).iter().any(|(key, _)| key == "net.ipv6.conf.all.forwarding"));
    }
}
