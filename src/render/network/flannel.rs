//! flannel: each node's pods get a subnet of the pod network, and packets between nodes use VXLAN. So the nodes can be in
//! different subnets or in a cloud that drops packets with unknown addresses.

use serde_json::{Value, json};

use super::{
    ManifestSet, api_environment, cluster_role, cluster_role_binding, config_map, daemon_set, field_environment,
    host_path, image_of, mount, read_only_mount, service_account,
};
use crate::model::spec::cluster::ClusterSpec;
use crate::model::value::image::ImageTag;
use crate::model::value::net::Family;

const VERSION: &str = "v0.28.11";

/// A registry with flannel's images.
struct Source {
    flannel: &'static str,
    plugin: &'static str,
}

/// The images that flannel's own manifest names.
const GITHUB: Source =
    Source { flannel: "ghcr.io/flannel-io/flannel", plugin: "ghcr.io/flannel-io/flannel-cni-plugin:v1.10.0-flannel1" };
/// Docker Hub limits pulls, and lacks the tags of some releases.
const DOCKER_HUB: Source =
    Source { flannel: "docker.io/flannel/flannel", plugin: "docker.io/flannel/flannel-cni-plugin:v1.5.1-flannel2" };
/// The first release whose workflow also pushes to ghcr.io.
const FIRST_ON_GITHUB: [u32; 3] = [0, 26, 4];

const NAME: &str = "kube-flannel";

/// The plugin comes first, because the node is Ready as soon as it has the configuration.
const INSTALL: &str =
    "cp -f /flannel /opt/cni/bin/flannel; cp -f /etc/kube-flannel/cni-conf.json /etc/cni/net.d/10-flannel.conflist";

/// flannel's image.
pub fn image(spec: &ClusterSpec) -> String {
    image_of(source(spec).flannel, VERSION, spec.network.flannel.as_ref())
}

/// The image with flannel's CNI plugin.
pub fn plugin_image(spec: &ClusterSpec) -> String {
    source(spec).plugin.to_owned()
}

/// ghcr.io, unless the inventory only works with Docker Hub. Nodes with a mirror of just that may reach nothing else.
fn source(spec: &ClusterSpec) -> Source {
    let only_hub_is_mirrored = spec.images.mirror("docker.io").is_some() && spec.images.mirror("ghcr.io").is_none();
    if only_hub_is_mirrored || !spec.network.flannel.as_ref().is_none_or(is_on_github) { DOCKER_HUB } else { GITHUB }
}

/// Whether it's the plain tag of a release on ghcr.io. Each registry gets its own build, so a digest only fits one of them.
fn is_on_github(tag: &ImageTag) -> bool {
    let Some(release) = tag.as_str().strip_prefix('v') else { return false };
    let numbers: Option<Vec<u32>> = release.split('.').map(|number| number.parse().ok()).collect();
    matches!(numbers.as_deref(), Some(&[major, minor, patch]) if [major, minor, patch] >= FIRST_ON_GITHUB)
}

/// The size of the VXLAN header. flannel subtracts it from the configured MTU.
pub const VXLAN_OVERHEAD: u16 = 50;

/// All objects, starting with the namespace.
pub fn manifests(spec: &ClusterSpec) -> ManifestSet {
    let config = [("cni-conf.json", cni_config()), ("net-conf.json", net_config(spec))];
    ManifestSet {
        name: "flannel",
        objects: vec![
            json!({
                "apiVersion": "v1",
                "kind": "Namespace",
                "metadata": {
                    "name": NAME,
                    "labels": {
                        "app.kubernetes.io/name": NAME,
                        "app.kubernetes.io/managed-by": "kbootstrap",
                        "pod-security.kubernetes.io/enforce": "privileged",
                    },
                },
            }),
            service_account(NAME, NAME),
            cluster_role(
                NAME,
                json!([
                    {"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]},
                    {"apiGroups": [""], "resources": ["nodes"], "verbs": ["get", "list", "watch"]},
                    {"apiGroups": [""], "resources": ["nodes/status"], "verbs": ["patch"]},
                ]),
            ),
            cluster_role_binding(NAME, NAME),
            config_map(NAME, "kube-flannel-cfg", NAME, &config),
            daemon_set(NAME, NAME, &config, pod(spec)),
        ],
    }
}

/// The CNI plugin chain, as in flannel's own manifest.
fn cni_config() -> Value {
    json!({
        "name": "cbr0",
        "cniVersion": "0.3.1",
        "plugins": [
            {"type": "flannel", "delegate": {"hairpinMode": true, "isDefaultGateway": true}},
            {"type": "portmap", "capabilities": {"portMappings": true}},
        ],
    })
}

/// The configuration of flanneld. Without an MTU, it uses the one of the node's interface minus the overhead.
fn net_config(spec: &ClusterSpec) -> Value {
    let mut config = json!({"EnableNFTables": false, "Backend": {"Type": "vxlan"}});
    match spec.pod_cidrs.of(Family::V4) {
        Some(cidr) => config["Network"] = json!(cidr),
        None => config["EnableIPv4"] = json!(false),
    }
    if let Some(cidr) = spec.pod_cidrs.of(Family::V6) {
        config["EnableIPv6"] = json!(true);
        config["IPv6Network"] = json!(cidr);
    }
    if let Some(mtu) = spec.network.mtu {
        config["Backend"]["MTU"] = json!(mtu.bytes() + VXLAN_OVERHEAD);
    }
    config
}

fn pod(spec: &ClusterSpec) -> Value {
    let mut environment = vec![
        field_environment("POD_NAME", "metadata.name"),
        field_environment("POD_NAMESPACE", "metadata.namespace"),
        field_environment("NODE_IP", "status.hostIP"),
    ];
    environment.extend(api_environment(spec));
    let mut command = vec!["/opt/bin/flanneld"];
    let mut args = vec!["--ip-masq", "--kube-subnet-mgr"];
    // By default, flannel uses the interface of the default route, which on many virtual machines is the same NAT network on
    // every node.
    if spec.pod_cidrs.is_dual() {
        // Here it crashes if `--iface` is an IPv6 address, and takes any IPv6 address of the interface unless it's given one
        // (`LookupExtIface` in `pkg/ipmatch/match.go`).
        environment.push(field_environment("NODE_IPS", "status.hostIPs"));
        command = [vec!["/bin/sh", "-ec", include_str!("flannel/dual_stack.sh"), "sh"], command].concat();
    } else {
        args.push("--iface=$(NODE_IP)");
    }
    json!({
        // One container for both files: each one delays the node by more than a second.
        "initContainers": [{
            "name": "install-cni",
            "image": plugin_image(spec),
            "command": ["/bin/sh", "-ec", INSTALL],
            "volumeMounts": [
                mount("cni-plugin", "/opt/cni/bin"),
                mount("cni", "/etc/cni/net.d"),
                read_only_mount("flannel-cfg", "/etc/kube-flannel"),
            ],
        }],
        // No probe: /healthz of flanneld returns 200 as long as the process is running, and it exits if it can't continue.
        "containers": [{
            "name": "kube-flannel",
            "image": image(spec),
            "command": command,
            "args": args,
            "env": environment,
            "resources": {"requests": {"cpu": "100m", "memory": "50Mi"}},
            "securityContext": {"privileged": false, "capabilities": {"add": ["NET_ADMIN", "NET_RAW"]}},
            "volumeMounts": [
                mount("run", "/run/flannel"),
                read_only_mount("flannel-cfg", "/etc/kube-flannel"),
                mount("xtables-lock", "/run/xtables.lock"),
            ],
        }],
        "volumes": [
            host_path("run", "/run/flannel", "DirectoryOrCreate"),
            host_path("cni-plugin", "/opt/cni/bin", "DirectoryOrCreate"),
            host_path("cni", "/etc/cni/net.d", "DirectoryOrCreate"),
            host_path("xtables-lock", "/run/xtables.lock", "FileOrCreate"),
            {"name": "flannel-cfg", "configMap": {"name": "kube-flannel-cfg"}},
        ],
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::spec::cluster::Mtu;
    use crate::render::sample;

    #[test]
    fn a_mirror_of_docker_hub_alone_keeps_being_used() {
        let mut spec = sample::cluster();
        let images = |spec: &ClusterSpec| [image(spec), plugin_image(spec)];
        let github = ["ghcr.io/flannel-io/flannel:v0.28.11", "ghcr.io/flannel-io/flannel-cni-plugin:v1.10.0-flannel1"];
        let hub = ["docker.io/flannel/flannel:v0.28.11", "docker.io/flannel/flannel-cni-plugin:v1.5.1-flannel2"];
        assert_eq!(images(&spec), github);
        for (registry, wanted) in [("registry.k8s.io", github), ("docker.io", hub), ("ghcr.io", github)] {
            spec.images.mirrors.insert(registry.parse().unwrap(), "https://mirror.example".parse().unwrap());
            assert_eq!(images(&spec), wanted, "with a mirror of {registry} too");
        }
    }

    #[test]
    fn a_pinned_tag_comes_from_a_registry_that_has_it() {
        let digest = format!("v0.28.11@sha256:{}", "0a".repeat(32));
        let github = ["v0.26.4", "v0.26.10", "v0.28.9", "v1.0.0"].map(|tag| (tag, "ghcr.io/flannel-io"));
        let hub = ["v0.26.3", "v0.9.1", "0.28.9", "v0.27.0-arm64", &digest].map(|tag| (tag, "docker.io/flannel"));
        for (tag, owner) in github.into_iter().chain(hub) {
            let mut spec = sample::cluster();
            spec.network.flannel = Some(tag.parse().unwrap());
            assert_eq!(image(&spec), format!("{owner}/flannel:{tag}"));
            assert!(plugin_image(&spec).starts_with(owner), "{tag}");
        }
    }

    #[test]
    fn net_config_follows_the_families_and_the_mtu() {
        assert_eq!(
            net_config(&sample::cluster()),
            json!({"EnableNFTables": false, "Network": "10.244.0.0/16", "Backend": {"Type": "vxlan"}})
        );
        let mut spec = sample::dual_stack();
        spec.network.mtu = Some(Mtu::new(1400).unwrap());
        assert_eq!(
            net_config(&spec),
            json!({
                "EnableNFTables": false,
                "Network": "10.244.0.0/16",
                "EnableIPv6": true,
                "IPv6Network": "fd00:10:244::/56",
                "Backend": {"Type": "vxlan", "MTU": 1450},
            })
        );
    }

    #[test]
    fn dual_stack_uses_both_node_ips_in_either_order() {
        let container = &pod(&sample::dual_stack())["containers"][0];
        let words = ["command", "args"].into_iter().flat_map(|key| container[key].as_array().unwrap());
        let words: Vec<String> =
            words.map(|word| word.as_str().unwrap().replace("/opt/bin/flanneld", "echo")).collect();
        for ips in ["10.0.0.1,fd00::1", "fd00::1,10.0.0.1"] {
            let output = std::process::Command::new(&words[0]).args(&words[1..]).env("NODE_IPS", ips).output().unwrap();
            let mut flags: Vec<&str> = str::from_utf8(&output.stdout).unwrap().split_whitespace().collect();
            flags.sort_unstable();
            assert_eq!(flags, ["--iface=10.0.0.1", "--ip-masq", "--kube-subnet-mgr", "--public-ipv6=fd00::1"]);
        }
    }
}
