//! kube-router alone: it routes the pods' packets between nodes without a tunnel, so all nodes must be on one flat layer 2
//! network.

use serde_json::{Value, json};

use super::{ManifestSet, config_map, host_path, kube_router, mount, read_only_mount};
use crate::model::spec::cluster::ClusterSpec;

/// The path of the CNI plugin chain. kube-router adds the node's subnet of the pod network to it.
const CNI_FILE: &str = "/etc/cni/net.d/10-kuberouter.conflist";

/// Writes the plugin chain atomically, because the runtime reads every `.conflist` file in the folder.
const INSTALL: &str = "cp /cfg/cni-conf.json /etc/cni/net.d/.10-kuberouter.tmp && \
                       mv /etc/cni/net.d/.10-kuberouter.tmp /etc/cni/net.d/10-kuberouter.conflist";

/// All objects.
pub fn manifests(spec: &ClusterSpec) -> ManifestSet {
    let config = [("cni-conf.json", cni_config(spec))];
    let part = kube_router::Part {
        routes: true,
        args: args(spec),
        environment: vec![json!({"name": "KUBE_ROUTER_CNI_CONF_FILE", "value": CNI_FILE})],
        init_containers: vec![json!({
            "name": "install-cni",
            "image": kube_router::image(spec),
            "command": ["/bin/sh", "-c", INSTALL],
            "volumeMounts": [mount("cni", "/etc/cni/net.d"), read_only_mount("kube-router-cfg", "/cfg")],
        })],
        mounts: vec![mount("cni", "/etc/cni/net.d")],
        volumes: vec![
            host_path("cni", "/etc/cni/net.d", "DirectoryOrCreate"),
            json!({"name": "kube-router-cfg", "configMap": {"name": "kube-router-cfg"}}),
        ],
    };
    let mut objects = kube_router::account();
    objects.push(config_map(kube_router::NAME, "kube-router-cfg", kube_router::NAMESPACE, &config));
    objects.push(kube_router::daemons(spec, &config, &part));
    ManifestSet { name: kube_router::NAME, objects }
}

/// Routes stay in place while kube-router restarts. The MTU is the one of the node's interface unless the inventory sets it.
fn args(spec: &ClusterSpec) -> Vec<String> {
    let mut args = vec!["--bgp-graceful-restart=true".to_owned()];
    if spec.network.mtu.is_some() {
        args.push("--auto-mtu=false".to_owned());
    }
    // A BGP router id has 32 bits. kube-router uses the node's first address, and exits if that is an IPv6 address.
    if spec.nodes.iter().any(|node| node.node_ip().is_ipv6()) {
        args.push("--router-id=generate".to_owned());
    }
    args
}

/// The CNI plugin chain, as in kube-router's own manifest.
fn cni_config(spec: &ClusterSpec) -> Value {
    let mut bridge = json!({
        "name": "kubernetes",
        "type": "bridge",
        "bridge": "kube-bridge",
        "isDefaultGateway": true,
        "hairpinMode": true,
        "ipam": {"type": "host-local"},
    });
    if let Some(mtu) = spec.network.mtu {
        bridge["mtu"] = json!(mtu.bytes());
    }
    json!({
        "name": "kubernetes",
        "cniVersion": "0.3.1",
        "plugins": [bridge, {"type": "portmap", "capabilities": {"portMappings": true, "snat": true}}],
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::spec::cluster::Mtu;
    use crate::model::value::net::Families;
    use crate::render::sample;

    #[test]
    fn mtu_of_the_inventory_is_kept() {
        let mut spec = sample::cluster();
        assert_eq!(args(&spec), ["--bgp-graceful-restart=true"]);
        spec.network.mtu = Some(Mtu::new(1400).unwrap());
        assert_eq!(args(&spec).last().unwrap(), "--auto-mtu=false");
        assert_eq!(cni_config(&spec)["plugins"][0]["mtu"], 1400);
    }

    #[test]
    fn nodes_with_ipv6_first_get_a_router_id() {
        let mut spec = sample::dual_stack();
        assert_eq!(args(&spec), ["--bgp-graceful-restart=true"]);
        for node in &mut spec.nodes {
            let ips: Vec<_> = node.node_ips.iter().copied().collect();
            node.node_ips = Families::new(ips.into_iter().rev()).unwrap();
        }
        assert_eq!(args(&spec), ["--bgp-graceful-restart=true", "--router-id=generate"]);
    }
}
