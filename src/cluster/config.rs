//! kubeadm's configuration in the cluster's ConfigMaps. Nodes that join later get theirs from it.

use serde_json::{Value, json};

use crate::{
    model::{
        kubernetes::{
            subset::{Difference, differences},
            version::KubeadmApi,
        },
        run::{
            op::{ClusterOp, Op},
            plan::Verdict,
        },
        spec::cluster::ClusterSpec,
        state::live::Live,
        value::hex::sha256,
    },
    render::{self, extra_args, image_cleanup, security::KUBELET_KEYS, static_pods::Component},
    step::op,
};

/// How many differences of one document are shown.
const MOST: usize = 12;

pub fn judge(spec: &ClusterSpec, live: Option<&Live>) -> Verdict {
    let Some(live) = live else { return Verdict::Satisfied };
    let (mut diff, mut objects) = (Vec::new(), Vec::new());
    if let Some(found) = &live.kubeadm_config {
        let mut wanted = render::kubeadm::cluster(spec);
        keep_names(&mut wanted, found, spec);
        // An init without kube-proxy has stored this. If it's wanted now, upgrades must not skip it.
        if spec.network.kube_proxy && found["proxy"]["disabled"] == true && wanted["proxy"].is_null() {
            wanted["proxy"] = json!({"disabled": false});
        }
        // If the version differs, an upgrade is due or in progress. It changes the version, the images and the apiVersion of this
        // document, and everything else can wait until it's done.
        if ["apiVersion", "kubernetesVersion"].iter().all(|key| found[*key] == wanted[*key]) {
            let mut found = found.clone();
            let mut changes = remove_flags(&mut found, &wanted);
            changes.extend(one_way(&wanted, &found));
            if !changes.is_empty() {
                show(&mut diff, "kubeadm-config", &changes);
                objects.push(config_map("kubeadm-config", "ClusterConfiguration", &merged(&found, &wanted)));
            }
        }
    }
    if let Some(found) = &live.kubelet_config {
        let wanted = kubelet(spec);
        let changes = one_way(&wanted, found);
        if !changes.is_empty() {
            show(&mut diff, "kubelet-config", &changes);
            objects.push(config_map("kubelet-config", "kubelet", &merged(found, &wanted)));
        }
    }
    if let Some(found) = &live.kube_proxy_config {
        let wanted = render::kubeadm::kube_proxy(spec);
        let changes = one_way(&wanted, found);
        if !changes.is_empty() {
            show(&mut diff, "kube-proxy", &changes);
            let merged = merged(found, &wanted);
            objects.push(config_map("kube-proxy", "config.conf", &merged));
            objects.push(restart("kube-proxy", &merged));
        }
    }
    if diff.is_empty() {
        return Verdict::Satisfied;
    }
    op::change(diff, vec![apply("apply kubeadm's configuration", &objects)])
}

fn apply(what: &str, objects: &[Value]) -> Op {
    let call = ClusterOp::Apply { set: "kubeadm's configuration".to_owned(), yaml: render::documents(objects) };
    op::cluster("cluster.apply", what, call, 60)
}

/// kubelet's wanted configuration. What only another security profile sets is `null`, and gets removed. So is a
/// threshold for images that isn't wanted any more, because it could contradict the other threshold.
pub fn kubelet(spec: &ClusterSpec) -> Value {
    let mut wanted = render::kubeadm::kubelet(spec);
    for key in KUBELET_KEYS.into_iter().chain(image_cleanup::KEYS) {
        if wanted.get(key).is_none() {
            wanted[key] = Value::Null;
        }
    }
    wanted
}

/// Writes what `kubeadm upgrade` reads into kubeadm's configuration: the images of etcd and CoreDNS, and the flags and volumes
/// of components, so that they don't have to restart again for changed flags. `None` if all of it is already there.
pub fn before_upgrade(spec: &ClusterSpec, live: &Live) -> Option<Op> {
    let found = live.kubeadm_config.as_ref()?;
    let mut wanted = render::kubeadm::cluster(spec);
    // The document has the format of the old version until `kubeadm upgrade` converts it.
    let is_old = found["apiVersion"] == KubeadmApi::V1Beta3.as_str();
    extra_args::convert(&mut wanted, if is_old { KubeadmApi::V1Beta3 } else { KubeadmApi::V1Beta4 });
    let mut parts = json!({"dns": {"imageTag": wanted["dns"]["imageTag"]}});
    if let Some(tag) = wanted.pointer("/etcd/local/imageTag") {
        parts["etcd"] = json!({"local": {"imageTag": tag}});
    }
    if let Some(flags) = wanted.pointer("/etcd/local/extraArgs") {
        parts["etcd"]["local"]["extraArgs"] = flags.clone();
    }
    for component in ["apiServer", "controllerManager", "scheduler"] {
        for key in ["extraArgs", "extraVolumes"] {
            if let Some(value) = wanted[component].get(key) {
                parts[component][key] = value.clone();
            }
        }
    }
    let mut config = found.clone();
    remove_flags(&mut config, &wanted);
    if let Some(Value::Object(gates)) = config.get_mut("featureGates") {
        gates.remove(render::kubeadm::ECDSA_GATE);
    }
    let config = merged(&config, &parts);
    if config == *found {
        return None;
    }
    let object = config_map("kubeadm-config", "ClusterConfiguration", &config);
    Some(apply("write the new images and flags into kubeadm's configuration", &[object]))
}

/// Removes flags that aren't wanted any more, and tells which. Otherwise, new control planes would still get them.
fn remove_flags(found: &mut Value, wanted: &Value) -> Vec<String> {
    let mut removed = Vec::new();
    for section in Component::ALL.map(Component::section) {
        let flags = |config: &Value| {
            config.pointer(section).map(|section| extra_args::flags(&section["extraArgs"])).unwrap_or_default()
        };
        let wanted = flags(wanted);
        let is_wanted = |name: &str| wanted.iter().any(|(other, _)| other == name);
        let path = format!("{}.extraArgs", section.trim_start_matches('/').replace('/', "."));
        removed.extend(flags(found).iter().filter(|(name, _)| !is_wanted(name)).map(|(name, value)| {
            Difference { path: format!("{path}[{name}]"), wanted: None, found: Some(value.clone()) }.to_string()
        }));
        match found.pointer_mut(&format!("{section}/extraArgs")) {
            Some(Value::Object(table)) => table.retain(|name, _| is_wanted(name)),
            Some(Value::Array(list)) => list.retain(|flag| flag["name"].as_str().is_some_and(is_wanted)),
            _ => {}
        }
    }
    removed
}

/// Records in kubeadm's configuration that kubeadm no longer manages etcd. `None` if it's already recorded. This is how
/// the cluster itself knows how its etcd runs.
pub fn external_etcd(spec: &ClusterSpec, live: &Live) -> Option<Op> {
    let found = live.kubeadm_config.as_ref()?;
    let wanted = render::kubeadm::cluster(spec)["etcd"].clone();
    if found["etcd"] == wanted {
        return None;
    }
    // Replace the section instead of merging it: kubeadm refuses a configuration with both `local` and `external`.
    let mut config = found.clone();
    config["etcd"] = wanted;
    let object = config_map("kubeadm-config", "ClusterConfiguration", &config);
    Some(apply("set etcd to external in kubeadm's configuration", &[object]))
}

/// Adds the inventory's names to the API server's certificate names and removes none. kubeadm adds each control plane's
/// own name when it creates a certificate, so adding or removing control planes needs no change here.
///
/// The same holds for etcd's peer certificates: each member's own address is added.
fn keep_names(wanted: &mut Value, found: &Value, spec: &ClusterSpec) {
    let peers = "/etcd/local/peerCertSANs";
    if let (Some(wanted), Some(there)) = (wanted.pointer_mut(peers), found.pointer(peers)) {
        *wanted = there.clone();
    }
    let Some(there) = found.pointer("/apiServer/certSANs").and_then(Value::as_array) else { return };
    let mut names = there.clone();
    names.extend(spec.outer_names().map(Value::from).filter(|name| !there.contains(name)));
    wanted["apiServer"]["certSANs"] = Value::Array(names);
}

fn show(diff: &mut Vec<String>, map: &str, changes: &[String]) {
    diff.extend(changes.iter().take(MOST).map(|change| format!("~ ConfigMap/kube-system/{map} {change}")));
    let more = changes.len().saturating_sub(MOST);
    if more > 0 {
        diff.push(format!("~ ConfigMap/kube-system/{map}: and {more} more differences"));
    }
}

fn config_map(name: &str, key: &str, document: &Value) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": name, "namespace": "kube-system"},
        "data": {key: render::document(document)},
    })
}

/// Pods of a DaemonSet read their configuration only at startup. A changed annotation restarts them.
fn restart(name: &str, config: &Value) -> Value {
    let digest = sha256(config.to_string());
    json!({
        "apiVersion": "apps/v1",
        "kind": "DaemonSet",
        "metadata": {"name": name, "namespace": "kube-system"},
        "spec": {"template": {"metadata": {"annotations": {"kbootstrap/config": digest}}}},
    })
}

/// Merges `wanted` into `found`: objects key by key, everything else replaced. `null` removes a key.
pub fn merged(found: &Value, wanted: &Value) -> Value {
    match (found, wanted) {
        (Value::Object(found), Value::Object(wanted)) => {
            let mut all = found.clone();
            for (key, value) in wanted {
                if value.is_null() {
                    all.remove(key);
                    continue;
                }
                let value = all.get(key).map_or_else(|| value.clone(), |found| merged(found, value));
                all.insert(key.clone(), value);
            }
            Value::Object(all)
        }
        (_, wanted) => wanted.clone(),
    }
}

/// What differs from `wanted`. Extra keys in `found` don't count.
fn one_way(wanted: &Value, found: &Value) -> Vec<String> {
    told(differences(wanted, found)).map(|difference| difference.to_string()).collect()
}

/// All differences between two documents, in both directions.
pub fn both_ways(wanted: &Value, found: &Value) -> Vec<String> {
    let mut all = one_way(wanted, found);
    let extra = told(differences(found, wanted)).filter(|difference| difference.found.is_none());
    all.extend(
        extra
            .map(|difference| Difference { path: difference.path, wanted: None, found: difference.wanted }.to_string()),
    );
    all
}

/// Drops differences that are the same duration in another notation: kubeadm writes `1m0s` for `60s`.
fn told(differences: Vec<Difference>) -> impl Iterator<Item = Difference> {
    let nanos = |value: &Option<Value>| value.as_ref().and_then(Value::as_str).and_then(nanoseconds);
    differences.into_iter().filter(move |difference| {
        let (wanted, found) = (nanos(&difference.wanted), nanos(&difference.found));
        wanted.is_none() || wanted != found
    })
}

/// Parses a duration as Go writes it: `1h0m0.5s`.
fn nanoseconds(text: &str) -> Option<u128> {
    if text == "0" {
        return Some(0);
    }
    let mut rest = text;
    let mut sum = 0_f64;
    while !rest.is_empty() {
        let digits = rest.find(|letter: char| !letter.is_ascii_digit() && letter != '.')?;
        let number: f64 = rest[..digits].parse().ok()?;
        rest = &rest[digits..];
        let unit = rest.find(|letter: char| letter.is_ascii_digit()).unwrap_or(rest.len());
        let scale = match &rest[..unit] {
            "h" => 3.6e12,
            "m" => 6e10,
            "s" => 1e9,
            "ms" => 1e6,
            "us" | "µs" => 1e3,
            "ns" => 1.0,
            _ => return None,
        };
        sum += number * scale;
        rest = &rest[unit..];
    }
    (!text.is_empty()).then_some(sum.round() as u128)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::spec::cluster::SecurityProfile,
        step::testing::{World, change},
    };

    fn world() -> World {
        let mut world = World::live("w1");
        let spec = world.spec.clone();
        let live = world.live_mut();
        live.kubeadm_config = Some(render::kubeadm::cluster(&spec));
        let mut kubelet = render::kubeadm::kubelet(&spec);
        kubelet["clusterDNS"] = json!(["10.96.0.10"]);
        live.kubelet_config = Some(kubelet);
        live.kube_proxy_config = Some(render::kubeadm::kube_proxy(&spec));
        world
    }

    fn verdict(world: &World) -> Verdict {
        let crate::model::state::live::Cluster::Live(live) = &world.cluster else { panic!() };
        judge(&world.spec, Some(live))
    }

    #[test]
    fn rendered_config_is_satisfied() {
        assert!(matches!(verdict(&world()), Verdict::Satisfied));
        assert!(matches!(judge(&world().spec, None), Verdict::Satisfied));
    }

    #[test]
    fn changed_settings_are_merged_into_the_current_config() {
        let mut world = world();
        world.spec.overrides.kubelet = json!({"maxPods": 200}).as_object().unwrap().clone();
        world.spec.overrides.kube_proxy = json!({"mode": "nftables"}).as_object().unwrap().clone();
        let roll = change(verdict(&world));
        assert_eq!(
            roll.diff,
            [
                "~ ConfigMap/kube-system/kubelet-config maxPods: found nothing, wanted 200",
                "~ ConfigMap/kube-system/kube-proxy mode: found nothing, wanted nftables",
            ]
        );
        let crate::model::run::op::Work::Cluster(ClusterOp::Apply { yaml, .. }) = &roll.ops[0].work else { panic!() };
        assert!(yaml.contains("clusterDNS") && yaml.contains("maxPods: 200"), "{yaml}");
        assert!(yaml.contains("kind: DaemonSet"), "kube-proxy reads its configuration only at startup");
    }

    /// The kubelet's defaults are 85 and 80, and it doesn't start unless the first is greater.
    #[test]
    fn thresholds_for_images_fit_every_override() {
        let high = "imageGCHighThresholdPercent";
        let low = "imageGCLowThresholdPercent";
        let mut spec = world().spec;
        let stored = render::kubeadm::kubelet(&spec);
        for (overrides, expected) in [
            (json!({}), json!([75, 70])),
            (json!({high: 100}), json!([100, null])),
            (json!({high: 60}), json!([60, 55])),
            (json!({low: 78}), json!([null, 78])),
            (json!({low: 97}), json!([100, 97])),
            (json!({high: 50, low: 20}), json!([50, 20])),
        ] {
            spec.overrides.kubelet = overrides.as_object().unwrap().clone();
            let of_new_cluster = render::kubeadm::kubelet(&spec);
            let of_running_cluster = merged(&stored, &kubelet(&spec));
            assert_eq!(json!([of_new_cluster[high], of_new_cluster[low]]), expected);
            assert_eq!(of_running_cluster, of_new_cluster);
        }
    }

    #[test]
    fn control_planes_can_change_without_a_config_change() {
        let mut world = world();
        world.spec.nodes.remove(1);
        assert!(matches!(verdict(&world), Verdict::Satisfied));
        world.spec.extra_sans.push("api.example.org".parse().unwrap());
        assert_eq!(change(verdict(&world)).diff.len(), 1);
    }

    /// Both formats of flags, and the settings of another security profile.
    #[test]
    fn unwanted_settings_are_removed() {
        for version in ["1.30.14", "1.31.13"] {
            let mut world = world();
            world.spec.release = crate::model::kubernetes::release::Release::of(version.parse().unwrap()).unwrap();
            let spec = ClusterSpec { security: SecurityProfile::Cis, ..world.spec.clone() };
            world.live_mut().kubeadm_config = Some(render::kubeadm::cluster(&spec));
            world.live_mut().kubelet_config = Some(render::kubeadm::kubelet(&spec));
            world.spec.security = SecurityProfile::None;
            let roll = change(verdict(&world));
            let removed = |name: &str| roll.diff.iter().any(|line| line.contains(name));
            assert!(removed("apiServer.extraArgs[audit-policy-file]") && removed("seccompDefault"), "{:?}", roll.diff);
            let crate::model::run::op::Work::Cluster(ClusterOp::Apply { yaml, .. }) = &roll.ops[0].work else {
                panic!()
            };
            for gone in ["audit-policy-file", "profiling", "protectKernelDefaults"] {
                assert!(!yaml.contains(gone), "{gone} in {yaml}");
            }
        }
    }

    #[test]
    fn upgrade_adds_new_flags_in_the_old_format() {
        let mut world = world();
        let old = ClusterSpec { security: SecurityProfile::None, ..world.spec.clone() };
        world.live_mut().kubeadm_config = Some(render::kubeadm::cluster(&old));
        world.spec.release = crate::model::kubernetes::release::Release::of("1.31.13".parse().unwrap()).unwrap();
        let crate::model::state::live::Cluster::Live(live) = &world.cluster else { panic!() };
        let op = before_upgrade(&world.spec, live).unwrap();
        let crate::model::run::op::Work::Cluster(ClusterOp::Apply { yaml, .. }) = &op.work else { panic!() };
        assert!(yaml.contains("v1beta3") && yaml.contains("audit-log-maxage: '30'"), "{yaml}");
    }

    #[test]
    fn upgrade_removes_the_feature_gate_of_1_30() {
        let mut world = world();
        let config = world.live_mut().kubeadm_config.as_mut().unwrap();
        config["featureGates"] = json!({"PublicKeysECDSA": true, "Theirs": true});
        assert!(matches!(verdict(&world), Verdict::Satisfied));
        let op = before_upgrade(&world.spec, world.cluster.live().unwrap()).unwrap();
        let crate::model::run::op::Work::Cluster(ClusterOp::Apply { yaml, .. }) = &op.work else { panic!() };
        assert!(yaml.contains("Theirs") && !yaml.contains("ECDSA: true"), "{yaml}");
    }

    #[test]
    fn only_upgrade_changes_the_version() {
        let mut world = world();
        world.live_mut().kubeadm_config.as_mut().unwrap()["kubernetesVersion"] = json!("v1.30.13");
        assert!(matches!(verdict(&world), Verdict::Satisfied));
    }

    #[test]
    fn external_etcd_replaces_local_etcd() {
        let mut world = world();
        world.spec.etcd = crate::model::spec::etcd::EtcdLayout::Service;
        let crate::model::state::live::Cluster::Live(live) = &world.cluster else { panic!() };
        let op = external_etcd(&world.spec, live).unwrap();
        let crate::model::run::op::Work::Cluster(ClusterOp::Apply { yaml, .. }) = &op.work else { panic!() };
        assert!(yaml.contains("external:") && !yaml.contains("local:"), "{yaml}");
        let config = render::kubeadm::cluster(&world.spec);
        world.live_mut().kubeadm_config = Some(config);
        let crate::model::state::live::Cluster::Live(live) = &world.cluster else { panic!() };
        assert_eq!(external_etcd(&world.spec, live), None);
        assert!(matches!(verdict(&world), Verdict::Satisfied), "`up` has nothing left to change");
    }

    #[test]
    fn durations_are_compared_by_value() {
        assert_eq!(nanoseconds("1m0s"), nanoseconds("60s"));
        assert_eq!(nanoseconds("1h0m0.5s"), Some(3_600_500_000_000));
        for text in ["", "1", "x", "1x", "s", "1.2.3s"] {
            assert_eq!(nanoseconds(text), None, "{text}");
        }
        assert!(both_ways(&json!({"a": "60s"}), &json!({"a": "1m0s"})).is_empty());
        assert_eq!(both_ways(&json!({"a": 1}), &json!({"a": 1, "b": 2})), ["b: found 2, wanted nothing"]);
    }
}
