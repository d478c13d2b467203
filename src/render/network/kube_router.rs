//! kube-router as a firewall, which enforces NetworkPolicies for flannel. `routed` uses the same pod with routing enabled.

use serde_json::{Value, json};

use super::{
    ManifestSet, api_environment, cluster_role, cluster_role_binding, daemon_set, field_environment, host_path,
    image_of, mount, read_only_mount, service_account,
};
use crate::model::spec::cluster::{ClusterSpec, SecurityProfile};
use crate::model::value::net::Family;

const REPOSITORY: &str = "docker.io/cloudnativelabs/kube-router";
/// An inventory may name any version from v2.1.0 on, and an unknown flag is fatal. So only flags of v2.1.0 are passed.
const VERSION: &str = "v2.11.1";

pub const NAME: &str = "kube-router";
pub const NAMESPACE: &str = "kube-system";

/// kube-router's image.
pub fn image(spec: &ClusterSpec) -> String {
    image_of(REPOSITORY, VERSION, spec.network.kube_router.as_ref())
}

/// All objects for the firewall without routing.
pub fn firewall(spec: &ClusterSpec) -> ManifestSet {
    let mut objects = account();
    objects.push(daemons(spec, &[], &Part::default()));
    ManifestSet { name: NAME, objects }
}

/// The DaemonSet, with or without routing. `config` is the content of its ConfigMaps.
pub fn daemons(spec: &ClusterSpec, config: &[(&str, Value)], part: &Part) -> Value {
    // Without this in the digest, nothing would differ when the container is no longer wanted.
    let own = [("hide-metadata", json!(hides_metadata(spec)))];
    daemon_set(NAME, NAMESPACE, &[config, &own].concat(), pod(spec, part))
}

/// Whether pods must not reach the cloud's metadata service, where they could get credentials of their machine.
///
/// A NetworkPolicy can't do this: it would have to allow everything else, and so overrule those of the users.
fn hides_metadata(spec: &ClusterSpec) -> bool {
    spec.security == SecurityProfile::Cis
}

/// What the pod needs for routing.
#[derive(Default)]
pub struct Part {
    /// Whether kube-router routes between pods.
    pub routes: bool,
    pub args: Vec<String>,
    pub environment: Vec<Value>,
    pub init_containers: Vec<Value>,
    pub mounts: Vec<Value>,
    pub volumes: Vec<Value>,
}

/// Service account and permissions, as in kube-router's own manifests.
pub fn account() -> Vec<Value> {
    vec![
        service_account(NAME, NAMESPACE),
        cluster_role(
            NAME,
            json!([
                {
                    "apiGroups": [""],
                    "resources": ["namespaces", "pods", "services", "nodes", "endpoints"],
                    "verbs": ["get", "list", "watch"],
                },
                {
                    "apiGroups": ["networking.k8s.io"],
                    "resources": ["networkpolicies"],
                    "verbs": ["get", "list", "watch"],
                },
                {
                    "apiGroups": ["discovery.k8s.io"],
                    "resources": ["endpointslices"],
                    "verbs": ["get", "list", "watch"],
                },
                {"apiGroups": [""], "resources": ["services/status"], "verbs": ["update"]},
                {"apiGroups": ["coordination.k8s.io"], "resources": ["leases"], "verbs": ["get", "create", "update"]},
            ]),
        ),
        cluster_role_binding(NAME, NAMESPACE),
    ]
}

fn pod(spec: &ClusterSpec, part: &Part) -> Value {
    let mut args = vec![
        format!("--run-router={}", part.routes),
        "--run-firewall=true".to_owned(),
        "--run-service-proxy=false".to_owned(),
    ];
    // The firewall needs the service addresses, because it filters traffic to services before address translation.
    args.extend(spec.service_cidrs.iter().map(|cidr| format!("--service-cluster-ip-range={cidr}")));
    if spec.pod_cidrs.of(Family::V4).is_none() {
        args.push("--enable-ipv4=false".to_owned());
    }
    if spec.pod_cidrs.of(Family::V6).is_some() {
        args.push("--enable-ipv6=true".to_owned());
    }
    args.extend(part.args.iter().cloned());

    let mut environment = vec![field_environment("NODE_NAME", "spec.nodeName")];
    environment.extend(api_environment(spec));
    environment.extend(part.environment.iter().cloned());
    let mut mounts = vec![read_only_mount("lib-modules", "/lib/modules"), mount("xtables-lock", "/run/xtables.lock")];
    mounts.extend(part.mounts.iter().cloned());
    let mut volumes = vec![
        json!({"name": "lib-modules", "hostPath": {"path": "/lib/modules"}}),
        host_path("xtables-lock", "/run/xtables.lock", "FileOrCreate"),
    ];
    volumes.extend(part.volumes.iter().cloned());

    let mut pod = json!({
        "containers": [{
            "name": NAME,
            "image": image(spec),
            "args": args,
            "env": environment,
            // kube-router's own manifest probes every 3 s and restarts the pod after three failures. A busy node fails that,
            // and restarting the firewall doesn't help.
            "livenessProbe": {
                "httpGet": {"path": "/healthz", "port": 20244, "scheme": "HTTP"},
                "initialDelaySeconds": 10,
                "periodSeconds": 10,
                "timeoutSeconds": 5,
                "failureThreshold": 6,
            },
            "resources": {"requests": {"cpu": "100m", "memory": "100Mi"}},
            // It loads kernel modules and writes kernel parameters.
            "securityContext": {"privileged": true},
            "volumeMounts": mounts,
        }],
        "volumes": volumes,
    });
    let mut init_containers = part.init_containers.clone();
    if hides_metadata(spec) {
        init_containers.push(json!({
            "name": "hide-metadata",
            "image": image(spec),
            "command": ["/bin/sh", "-ec", include_str!("kube_router/hide_metadata.sh")],
            "securityContext": {"privileged": true},
            "volumeMounts": [mount("xtables-lock", "/run/xtables.lock")],
        }));
    }
    if !init_containers.is_empty() {
        pod["initContainers"] = json!(init_containers);
    }
    pod
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::render::sample;

    #[test]
    fn only_the_cis_profile_hides_the_metadata_service() {
        let mut spec = sample::cluster();
        let template = |spec: &ClusterSpec| daemons(spec, &[], &Part::default())["spec"]["template"].clone();
        let before = template(&spec);
        spec.security = SecurityProfile::Cis;
        let after = template(&spec);
        assert!(before["spec"].get("initContainers").is_none());
        assert_eq!(after["spec"]["initContainers"][0]["name"], "hide-metadata");
        assert_ne!(before["metadata"]["annotations"], after["metadata"]["annotations"], "it can be turned off again");
    }
}
