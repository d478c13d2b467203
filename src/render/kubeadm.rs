//! kubeadm's configuration files: one for `init`, one for `join`, and the kubeconfig that a joining node finds the cluster
//! with.

mod cluster;

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::{extra_args, image_cleanup, merge::merge, security, taints, yaml};
use crate::model::kubernetes::version::KubeadmApi;
use crate::model::run::op::NodeTaint;
use crate::model::spec::cluster::{API_SERVER_PORT, ClusterSpec, EndpointKind};
use crate::model::spec::node::NodeSpec;
pub use cluster::cluster;

/// A placeholder for the bootstrap token. It is replaced on the node, so that plans contain no token.
pub const TOKEN: &str = "@TOKEN@";

/// The `description` in the Secrets of our tokens, to tell them from others.
pub const TOKEN_DESCRIPTION: &str = "kbootstrap";

/// The lifetime of a run's token, in case the run can't remove it.
const TOKEN_TTL: &str = "15m0s";

/// The path of a join's discovery file.
pub const DISCOVERY_PATH: &str = "/run/kbootstrap/discovery.conf";

/// How long kubeadm waits for an API server to start. On slow machines, every attempt would fail with its default of four
/// minutes.
const START_LIMIT: &str = "10m0s";

/// How kubeadm 1.30 is told to create ECDSA keys. Later versions have a setting instead, and 1.37 refuses this feature gate.
pub const ECDSA_GATE: &str = "PublicKeysECDSA";

/// Parameters that depend on the node's facts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeFacts {
    /// Whether systemd-resolved manages `/etc/resolv.conf`, with its stub at 127.0.0.53.
    pub resolved_stub: bool,
}

/// The configuration for `kubeadm init`: four documents. Nodes that join later get the last three from the cluster.
pub fn init(spec: &ClusterSpec, node: &NodeSpec, facts: NodeFacts) -> String {
    let api = spec.kubernetes().kubeadm_api();
    let mut init = json!({
        "apiVersion": api.as_str(),
        "kind": "InitConfiguration",
        "bootstrapTokens": [{
            "token": TOKEN,
            "description": TOKEN_DESCRIPTION,
            "ttl": TOKEN_TTL,
            // No `signing`: joining nodes get the discovery file over SSH, so `cluster-info` needs no signature.
            "usages": ["authentication"],
            "groups": ["system:bootstrappers:kubeadm:default-node-token"],
        }],
        "localAPIEndpoint": local_api(node),
        "nodeRegistration": registration(spec, node, facts),
    });
    // Otherwise, kubeadm pulls kube-proxy and CoreDNS first, although the API server starts without them.
    init["nodeRegistration"]["imagePullPolicy"] = json!("Never");
    set_timeouts(&mut init, api);
    extra_args::convert(&mut init, api);
    yaml::documents(&[init, with_ecdsa(cluster(spec), spec), kubelet(spec), kube_proxy(spec)])
}

/// The configuration for the phases of `kubeadm init` that create a client certificate.
pub fn client_keys(spec: &ClusterSpec, node: &NodeSpec) -> String {
    let api = spec.kubernetes().kubeadm_api().as_str();
    let init = json!({
        "apiVersion": api,
        "kind": "InitConfiguration",
        "localAPIEndpoint": local_api(node),
        "nodeRegistration": {"criSocket": spec.runtime_of(node).cri_socket()},
    });
    let cluster =
        json!({"apiVersion": api, "kind": "ClusterConfiguration", "kubernetesVersion": spec.kubernetes().tag()});
    yaml::documents(&[init, with_ecdsa(cluster, spec)])
}

/// Lets kubeadm create ECDSA keys, like those of the CAs. RSA keys take seconds on each control plane, while all other nodes wait.
/// This isn't part of [`cluster()`], because RSA keys are no reason to change a running cluster.
fn with_ecdsa(mut config: Value, spec: &ClusterSpec) -> Value {
    match spec.kubernetes().kubeadm_api() {
        KubeadmApi::V1Beta3 => config["featureGates"][ECDSA_GATE] = json!(true),
        KubeadmApi::V1Beta4 => config["encryptionAlgorithm"] = json!("ECDSA-P256"),
    }
    config
}

/// The configuration for the `kubeadm join` that makes a machine a node.
///
/// It uses the discovery file at [`DISCOVERY_PATH`], which has the node's own credentials. With a bootstrap token, the node could
/// get those of any other node, too.
pub fn join(spec: &ClusterSpec, node: &NodeSpec, facts: NodeFacts) -> String {
    yaml::documents(&[join_with(DISCOVERY_PATH, spec, node, facts)])
}

/// The configuration for the `kubeadm join` that makes a node a control plane.
pub fn promotion(spec: &ClusterSpec, node: &NodeSpec, facts: NodeFacts) -> String {
    let mut join = join_with("/etc/kubernetes/kubelet.conf", spec, node, facts);
    join["controlPlane"] = json!({"localAPIEndpoint": local_api(node)});
    set_timeouts(&mut join, spec.kubernetes().kubeadm_api());
    yaml::documents(&[join])
}

fn join_with(kubeconfig: &str, spec: &ClusterSpec, node: &NodeSpec, facts: NodeFacts) -> Value {
    let api = spec.kubernetes().kubeadm_api();
    let mut join = json!({
        "apiVersion": api.as_str(),
        "kind": "JoinConfiguration",
        "discovery": {"file": {"kubeConfigPath": kubeconfig}},
        "nodeRegistration": registration(spec, node, facts),
    });
    extra_args::convert(&mut join, api);
    join
}

/// Older versions have the time limit in their `ClusterConfiguration`.
fn set_timeouts(config: &mut Value, api: KubeadmApi) {
    if api == KubeadmApi::V1Beta4 {
        config["timeouts"] = json!({"controlPlaneComponentHealthCheck": START_LIMIT});
    }
}

/// The kubeconfig of a node, with the paths of the CA certificate, and of the node's own certificate and key.
pub fn node_conf(spec: &ClusterSpec, ca_path: &str, credentials: &str) -> String {
    yaml::documents(&[json!({
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{
            "name": "kubernetes",
            "cluster": {"server": format!("https://{}", spec.endpoint), "certificate-authority": ca_path},
        }],
        "users": [{"name": "node", "user": {"client-certificate": credentials, "client-key": credentials}}],
        "contexts": [{"name": "node", "context": {"cluster": "kubernetes", "user": "node"}}],
        "current-context": "node",
    })])
}

/// `KubeletConfiguration` with the user's overrides. kubeadm adds everything else.
pub fn kubelet(spec: &ClusterSpec) -> Value {
    let mut theirs = spec.overrides.kubelet.clone();
    if spec.kubernetes().minor() < 31 {
        // 1.30 doesn't know it. An inventory has it so that an upgrade can go on to 1.35.
        theirs.remove("failCgroupV1");
    }
    let mut config = json!({
        "apiVersion": "kubelet.config.k8s.io/v1beta1",
        "kind": "KubeletConfiguration",
        "cgroupDriver": "systemd",
        "rotateCertificates": true,
        // kubeadm's defaults. They are here so that they return when an override is removed.
        "authentication": {"anonymous": {"enabled": false}},
        "authorization": {"mode": "Webhook"},
    });
    merge(&mut config, &security::kubelet(spec));
    merge(&mut config, &image_cleanup::thresholds(&theirs));
    component(config, &theirs)
}

/// Whether the inventory explicitly allows cgroup v1, which kubelet and kubeadm refuse from 1.35.
pub fn allows_cgroup_v1(spec: &ClusterSpec) -> bool {
    spec.overrides.kubelet.get("failCgroupV1") == Some(&Value::Bool(false))
}

/// `KubeProxyConfiguration` with the user's overrides.
pub fn kube_proxy(spec: &ClusterSpec) -> Value {
    component(
        json!({"apiVersion": "kubeproxy.config.k8s.io/v1alpha1", "kind": "KubeProxyConfiguration"}),
        &spec.overrides.kube_proxy,
    )
}

fn component(mut config: Value, theirs: &Map<String, Value>) -> Value {
    merge(&mut config, theirs);
    config
}

fn local_api(node: &NodeSpec) -> Value {
    json!({"advertiseAddress": node.node_ip().to_string(), "bindPort": API_SERVER_PORT})
}

/// The kubelet's flags as kubeadm writes them to `kubeadm-flags.env`, without dashes.
pub fn kubelet_flags(spec: &ClusterSpec, node: &NodeSpec, facts: NodeFacts) -> BTreeMap<String, String> {
    let mut flags = own_kubelet_flags(spec, node, facts);
    if spec.kubernetes().has_runtime_flag() {
        flags.push(("container-runtime-endpoint", spec.runtime_of(node).cri_socket().to_string()));
    }
    if spec.kubernetes().has_pause_flag() {
        flags.push(("pod-infra-container-image", spec.release.pause_image(&spec.image_repository).to_string()));
    }
    flags.into_iter().map(|(flag, value)| (flag.to_owned(), value)).collect()
}

fn own_kubelet_flags(spec: &ClusterSpec, node: &NodeSpec, facts: NodeFacts) -> Vec<(&'static str, String)> {
    // Always set, because the kubelet's default is the address of the default route. On many virtual machines that is the same
    // NAT address on every node.
    let ips: Vec<String> = node.node_ips.iter().map(ToString::to_string).collect();
    // kubeadm writes the init host's `resolvConf` into the configuration of all nodes (kubernetes/kubeadm#3327), which breaks
    // pods on nodes without that file. The flag overrides the configuration, so it must also include the user's own value.
    let theirs = spec.overrides.kubelet.get("resolvConf").and_then(Value::as_str);
    vec![("node-ip", ips.join(",")), ("resolv-conf", theirs.unwrap_or(resolv_conf(facts)).to_owned())]
}

/// kubeadm's preflight checks that the inventory overrules.
pub fn ignored_checks(spec: &ClusterSpec) -> &'static [&'static str] {
    // This check covers many things, but nothing else stops kubeadm from refusing cgroup v1.
    if spec.kubernetes().refuses_cgroup_v1() && allows_cgroup_v1(spec) { &["SystemVerification"] } else { &[] }
}

/// How a node registers itself.
fn registration(spec: &ClusterSpec, node: &NodeSpec, facts: NodeFacts) -> Value {
    let args = own_kubelet_flags(spec, node, facts);
    let mut registration = json!({
        "name": node.name,
        "criSocket": spec.runtime_of(node).cri_socket(),
        "imagePullPolicy": "IfNotPresent",
        // Always a list. Without one, kubeadm taints the control plane even if it is the only node.
        "taints": taints::of(spec, node).iter().map(NodeTaint::clone).collect::<Vec<_>>(),
        "kubeletExtraArgs": extra_args::add_below(None, &args),
    });
    let ignored = ignored_checks(spec);
    if !ignored.is_empty() {
        registration["ignorePreflightErrors"] = json!(ignored);
    }
    registration
}

/// The DNS servers for pods on this node. Never systemd-resolved's stub, because CoreDNS would then query itself.
const fn resolv_conf(facts: NodeFacts) -> &'static str {
    if facts.resolved_stub { "/run/systemd/resolve/resolv.conf" } else { "/etc/resolv.conf" }
}

/// The path of the CA certificate on every node before it joins.
pub fn ca_path(spec: &ClusterSpec) -> &'static str {
    match spec.endpoint.kind {
        EndpointKind::LocalProxy => super::endpoint::CA_PATH,
        EndpointKind::External => "/run/kbootstrap/discovery-ca.crt",
    }
}

#[cfg(test)]
mod tests;
