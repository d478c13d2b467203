//! kubeadm's `ClusterConfiguration`: the settings that all control planes share.

use std::net::IpAddr;

use serde_json::{Value, json};

use super::START_LIMIT;
use crate::{
    model::{
        kubernetes::version::KubeadmApi,
        spec::{
            cluster::{ClusterSpec, NodeMask, RuntimeKind},
            encryption,
            etcd::EtcdLayout,
            node::NodeSpec,
        },
        value::net::{Family, HasFamily},
    },
    render::{
        etcd::{loopback_url, seals},
        extra_args,
        merge::merge,
        security,
    },
};

/// How long an API server keeps answering after it was told to stop, while it already reports that it isn't ready.
///
/// Long enough for every proxy to notice (it checks every second, and two checks must fail) and for kube-proxy to remove the
/// endpoint. It leaves 20 of the 30 seconds that the kubelet gives a static pod for requests in progress.
const SHUTDOWN_DELAY: &str = "10s";

/// `ClusterConfiguration` with the user's overrides.
pub fn cluster(spec: &ClusterSpec) -> Value {
    let api = spec.kubernetes().kubeadm_api();
    let etcd = spec.etcd;
    let mut config = json!({
        "apiVersion": api.as_str(),
        "kind": "ClusterConfiguration",
        "clusterName": spec.name,
        "kubernetesVersion": spec.kubernetes().tag(),
        "controlPlaneEndpoint": spec.endpoint.to_string(),
        "imageRepository": spec.image_repository,
        "certificatesDir": "/etc/kubernetes/pki",
        "networking": {
            "podSubnet": spec.pod_cidrs.to_string(),
            "serviceSubnet": spec.service_cidrs.to_string(),
            "dnsDomain": spec.dns_domain,
        },
        "apiServer": {"certSANs": cert_sans(spec)},
        // kubeadm's own tags can change with any patch. With these, it uses the images that the plan shows.
        "dns": {"imageTag": spec.release.coredns},
    });
    if etcd == EtcdLayout::Stacked {
        config["etcd"] = json!({"local": {
            "dataDir": etcd.data_folder(),
            "imageTag": spec.release.etcd,
            "peerCertSANs": peer_sans(spec),
        }});
    }
    if api == KubeadmApi::V1Beta3 {
        config["apiServer"]["timeoutForControlPlane"] = json!(START_LIMIT);
    }
    merge(&mut config, &spec.overrides.cluster);
    if etcd == EtcdLayout::Service {
        // The user's settings for local etcd apply to our unit. kubeadm doesn't accept both.
        config["etcd"] = external_etcd(spec);
    }
    if seals(spec) {
        // Without it, the first member starts an empty cluster if its data is gone. After an upgrade, all would.
        add_args(&mut config["etcd"], "local", &[("initial-cluster-state", "existing".to_owned())]);
    }
    let mut api_server = vec![
        ("shutdown-delay-duration", SHUTDOWN_DELAY.to_owned()),
        // Otherwise, open watches keep it running until the kubelet kills it.
        ("shutdown-watch-termination-grace-period", "5s".to_owned()),
        // Without this flag, API servers don't verify kubelets.
        ("kubelet-certificate-authority", "/etc/kubernetes/pki/ca.crt".to_owned()),
    ];
    if spec.encryption.is_some() {
        // No volume needed: the file is in the PKI folder, which is mounted already.
        api_server
            .extend([(encryption::FLAG, encryption::PATH.to_owned()), (encryption::RELOAD_FLAG, "true".to_owned())]);
    }
    api_server.extend(security::api_server(spec));
    add_args(&mut config, "apiServer", &api_server);
    security::keep_admission_plugins(spec, &mut config["apiServer"]["extraArgs"]);
    keep_exec_working_with_docker(spec, &mut config["apiServer"]["extraArgs"]);
    add_volumes(&mut config["apiServer"], security::volumes(spec));
    add_args(&mut config, "controllerManager", &controller_manager_args(spec));
    add_args(&mut config, "scheduler", &security::scheduler(spec));
    extra_args::convert(&mut config, api);
    config
}

/// From 1.36, API servers pass WebSockets on to the kubelet. The kubelet then takes cri-dockerd's URLs, which have no scheme, for
/// HTTPS, and `kubectl exec` fails (Mirantis/cri-dockerd#569). This turns that feature off, unless the user has set it.
fn keep_exec_working_with_docker(spec: &ClusterSpec, flags: &mut Value) {
    const GATE: &str = "ExtendWebSocketsToKubelet";
    let has_docker = spec.nodes.iter().any(|node| spec.runtime_of(node) == RuntimeKind::Docker);
    // An API server doesn't start with a gate that is locked, so check this one before you add a version.
    if !has_docker || !(36..=37).contains(&spec.kubernetes().minor()) {
        return;
    }
    *flags = extra_args::add_below(Some(flags), &[("feature-gates", String::new())]);
    for flag in flags.as_array_mut().into_iter().flatten().filter(|flag| flag["name"] == "feature-gates") {
        let gates = flag["value"].as_str().unwrap_or_default();
        if !gates.contains(GATE) {
            flag["value"] = format!("{GATE}=false,{gates}").trim_end_matches(',').into();
        }
    }
}

/// An etcd that kubeadm doesn't run. As with static pods, each API server uses the member on its own machine, so API servers
/// don't have to restart when members are added or removed.
fn external_etcd(spec: &ClusterSpec) -> Value {
    let first = spec.control_planes().next().expect("an inventory has a control plane");
    json!({"external": {
        "endpoints": [loopback_url(first)],
        "caFile": "/etc/kubernetes/pki/etcd/ca.crt",
        "certFile": "/etc/kubernetes/pki/apiserver-etcd-client.crt",
        "keyFile": "/etc/kubernetes/pki/apiserver-etcd-client.key",
    }})
}

/// Adds volumes to a component. The user's volumes with the same name or path take precedence, because kubelet refuses a pod
/// with both.
fn add_volumes(component: &mut Value, mut ours: Vec<Value>) {
    let theirs = component["extraVolumes"].as_array().cloned().unwrap_or_default();
    let path = |volume: &Value| volume["mountPath"].as_str().unwrap_or_default().trim_end_matches('/').to_owned();
    ours.retain(|volume| theirs.iter().all(|other| other["name"] != volume["name"] && path(other) != path(volume)));
    ours.extend(theirs);
    if !ours.is_empty() {
        component["extraVolumes"] = Value::Array(ours);
    }
}

/// Adds flags to a component. The user's values take precedence.
fn add_args(config: &mut Value, component: &str, ours: &[(&str, String)]) {
    if ours.is_empty() {
        return;
    }
    let args = extra_args::add_below(config[component].get("extraArgs"), ours);
    config[component]["extraArgs"] = args;
}

/// The controller manager's request rate, sustained and in bursts.
///
/// On its first start, it creates a service account and a token for each of its 38 controllers, about 175 requests before the
/// first of them works. With the default of 20 per second, it takes seconds until kubelet certificates are signed and DaemonSet
/// pods are created. Measured with 1.30.14, from lease to signing, four runs each: 13.3 to 14.9 s with the default, 10.5 to
/// 11.1 s with this. The rest is in its code: 1.30 waits 10 s before it first lists nodes (`listNodes` in
/// `nodeipam/ipam/cidr_allocator.go`; 1.31 doesn't), and other controllers wait with it. API servers protect themselves with
/// priority and fairness, so they don't need this limit. Kubernetes' own scalability tests use 100 too.
const CONTROLLER_MANAGER_RATE: [(&str, &str); 2] = [("kube-api-qps", "100"), ("kube-api-burst", "200")];

/// Flags of the controller manager: its request rate, its security settings, and the node mask if it isn't the default. The
/// mask's flag depends on whether there are one or two IP families.
fn controller_manager_args(spec: &ClusterSpec) -> Vec<(&'static str, String)> {
    let mut args: Vec<(&str, String)> =
        CONTROLLER_MANAGER_RATE.iter().map(|(flag, value)| (*flag, (*value).to_owned())).collect();
    args.extend(security::controller_manager(spec));
    if spec.node_mask != NodeMask::default() {
        args.extend(spec.pod_cidrs.families().into_iter().map(|family| {
            let flag = match (spec.pod_cidrs.is_dual(), family) {
                (false, _) => "node-cidr-mask-size",
                (true, Family::V4) => "node-cidr-mask-size-ipv4",
                (true, Family::V6) => "node-cidr-mask-size-ipv6",
            };
            (flag, spec.node_mask.of(family).to_string())
        }));
    }
    args
}

/// Additional names and addresses in the API servers' certificates; kubeadm adds those of the service, the node and the
/// endpoint itself. They are the loopback addresses, for local proxies and port forwards, and the names and addresses of all
/// control planes, so that every certificate is valid for each of them.
fn cert_sans(spec: &ClusterSpec) -> Vec<String> {
    let mut sans = vec!["127.0.0.1".to_owned(), "localhost".to_owned(), spec.endpoint.name.to_string()];
    if spec.service_cidrs.iter().any(|cidr| cidr.family() == Family::V6) {
        sans.push("::1".to_owned());
    }
    for node in spec.control_planes() {
        sans.push(node.name.to_string());
        sans.extend(node.node_ips.iter().map(ToString::to_string));
        sans.extend((!node.address.is_alias()).then(|| node.address.to_string()));
    }
    sans.extend(spec.outer_names());
    let mut seen = std::collections::BTreeSet::new();
    sans.retain(|san| seen.insert(san.clone()));
    sans
}

/// Addresses in etcd's peer certificates. A member refuses connections from an address that isn't in the peer's certificate. On
/// a machine with several addresses, that may be another one than its `node-ip`.
fn peer_sans(spec: &ClusterSpec) -> Vec<String> {
    let mut sans: Vec<IpAddr> = spec.control_planes().flat_map(NodeSpec::addresses).collect();
    sans.sort_unstable();
    sans.dedup();
    sans.iter().map(ToString::to_string).collect()
}
