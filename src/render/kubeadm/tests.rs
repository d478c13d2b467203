//! The files for clusters of several versions, with and without overrides.

use super::*;
use crate::{
    model::spec::cluster::{NodeMask, SecurityProfile},
    render::sample,
};

const STUB: NodeFacts = NodeFacts { resolved_stub: true };
const PLAIN: NodeFacts = NodeFacts { resolved_stub: false };

#[test]
fn init_of_1_30() {
    let spec = sample::cluster();
    insta::assert_snapshot!(init(&spec, &spec.nodes[0], STUB));
}

#[test]
fn init_of_1_31() {
    let spec = sample::of_version("1.31.13");
    insta::assert_snapshot!(init(&spec, &spec.nodes[0], PLAIN));
}

#[test]
fn init_with_two_families() {
    let mut spec = sample::dual_stack();
    spec.node_mask = NodeMask { v4: 25, v6: 64 };
    insta::assert_snapshot!(init(&spec, &spec.nodes[0], PLAIN));
}

#[test]
fn joins() {
    let spec = sample::cluster();
    insta::assert_snapshot!("join_control_plane", promotion(&spec, &spec.nodes[1], STUB));
    insta::assert_snapshot!("join_worker", join(&spec, &spec.nodes[4], PLAIN));
    insta::assert_snapshot!("discovery", node_conf(&spec, ca_path(&spec), "/var/lib/kubelet/pki/client.pem"));
}

#[test]
fn overrides_come_last_in_every_document() {
    let mut spec = sample::cluster();
    let table = |value: Value| value.as_object().unwrap().clone();
    spec.overrides.cluster = table(json!({
        "apiServer": {"extraArgs": {"v": 4, "shutdown-delay-duration": "20s"}},
        "controllerManager": {"extraArgs": [{"name": "v", "value": "2"}]},
    }));
    spec.overrides.kubelet = table(json!({"maxPods": 200, "resolvConf": "/etc/pods.conf"}));
    spec.overrides.kube_proxy = table(json!({"conntrack": {"maxPerCore": 0, "min": 0}}));
    let text = init(&spec, &spec.nodes[0], PLAIN);
    for line in [
        "    shutdown-delay-duration: 20s",
        "    v: '4'",
        "    v: '2'",
        "maxPods: 200",
        "  maxPerCore: 0",
        "    resolv-conf: /etc/pods.conf",
    ] {
        assert!(text.contains(line), "{line} in {text}");
    }
}

#[test]
fn one_family_has_one_mask() {
    let mut spec = sample::cluster();
    spec.security = SecurityProfile::None;
    spec.node_mask.v4 = 26;
    assert_eq!(
        cluster(&spec)["controllerManager"]["extraArgs"],
        json!({"kube-api-burst": "200", "kube-api-qps": "100", "node-cidr-mask-size": "26"})
    );
}

#[test]
fn single_node_runs_pods() {
    let mut spec = sample::cluster();
    spec.nodes.truncate(1);
    assert!(init(&spec, &spec.nodes[0], PLAIN).contains("taints: []"));
}

#[test]
fn a_taint_with_the_value_on_stays_text() {
    let mut spec = sample::cluster();
    spec.nodes[4].taints = vec!["spot=on:PreferNoSchedule".parse().unwrap()];
    let text = join(&spec, &spec.nodes[4], PLAIN);
    assert!(text.contains("    value: 'on'\n"), "{text}");
}

#[test]
fn websockets_end_at_the_api_server_with_docker() {
    let gates = |kubernetes: &str, runtime: &str, flags: &str| {
        let inventory = format!(
            "cluster = {{ name = 'a', kubernetes = '{kubernetes}' }}\nruntime.kind = '{runtime}'\n\
             [[node]]\nname = 'a'\naddress = '10.0.0.1'\nrole = 'control-plane'\n\
             [override.cluster.apiServer.extraArgs]\n{flags}"
        );
        let spec = crate::inventory::parse("x.toml", &inventory, &crate::inventory::Places::default()).unwrap();
        let flags: Value = extra_args::flags(&cluster(&spec)["apiServer"]["extraArgs"]).into_iter().collect();
        flags["feature-gates"].clone()
    };
    assert_eq!(gates("1.35", "docker", ""), Value::Null);
    assert_eq!(gates("1.36", "containerd", ""), Value::Null);
    assert_eq!(gates("1.36", "docker", ""), "ExtendWebSocketsToKubelet=false");
    assert_eq!(gates("1.37", "docker", "feature-gates = 'A=true'"), "ExtendWebSocketsToKubelet=false,A=true");
    let own_choice = "ExtendWebSocketsToKubelet=true";
    assert_eq!(gates("1.37", "docker", &format!("feature-gates = '{own_choice}'")), own_choice);
}
