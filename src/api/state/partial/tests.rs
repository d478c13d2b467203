use serde_json::json;

use super::*;
use crate::api::storage::volume::PersistentVolume;

#[test]
fn relevant_fields_of_a_node_are_read() {
    let node = |ready: &str| -> LiveNode {
        let node: Node = serde_json::from_value(json!({
            "metadata": {
                "name": "cp1",
                "labels": {"a": "b"},
                "annotations": {"kbootstrap/labels": "a,c/d", "kbootstrap/taints": ""},
            },
            "spec": {"taints": [{"key": "k", "effect": "NoSchedule"}], "podCIDR": "10.244.0.0/24"},
            "status": {
                "conditions": [
                    {"type": "MemoryPressure", "status": "False"},
                    {"type": "Ready", "status": ready, "message": "cni plugin not initialized"},
                ],
                "addresses": [{"type": "InternalIP", "address": "10.0.0.1"}, {"type": "Hostname", "address": "cp1"}],
                "nodeInfo": {
                    "kubeletVersion": "v1.30.14",
                    "containerRuntimeVersion": "docker://26.1.5",
                    "machineID": "abc",
                    "osImage": "Debian",
                },
                "images": [{"names": ["x"]}],
            },
        }))
        .unwrap();
        node.live()
    };
    let (ready, not) = (node("True"), node("False"));
    assert_eq!((ready.ready, ready.why), (true, None));
    assert_eq!((not.ready, not.why.as_deref()), (false, Some("cni plugin not initialized")));
    assert_eq!((ready.kubelet.as_str(), ready.machine_id.as_str()), ("v1.30.14", "abc"));
    assert_eq!((ready.runtime, ready.internal_ips), (Some(RuntimeKind::Docker), vec!["10.0.0.1".to_owned()]));
    assert_eq!(ready.owned_labels, ["a", "c/d"]);
    assert!(ready.owned_taints.is_empty() && !ready.unschedulable);
    assert_eq!(ready.taints[0].key, "k");
}

#[test]
fn pod_has_the_reason_why_it_is_not_ready() {
    let pod = |status: serde_json::Value| -> PodSeen {
        serde_json::from_value::<Pod>(json!({
            "metadata": {"name": "p", "creationTimestamp": "2026-01-01T00:00:00Z"},
            "spec": {"containers": [{"name": "c", "image": "x:1"}]},
            "status": status,
        }))
        .unwrap()
        .seen()
    };
    assert_eq!(pod(json!({"conditions": [{"type": "Ready", "status": "True"}]})).why, None);
    let waiting = json!({"containerStatuses": [{"name": "c", "state": {"waiting": {"reason": "ImagePullBackOff"}}}]});
    assert_eq!(pod(waiting).why.as_deref(), Some("ImagePullBackOff"));
    let pending = json!({"conditions": [{"type": "PodScheduled", "status": "False", "message": "0/1 nodes"}]});
    assert_eq!(pod(pending).why.as_deref(), Some("0/1 nodes"));
    assert_eq!(pod(json!({})).created, "2026-01-01T00:00:00Z");
}

#[test]
fn local_data_is_kept_only_if_its_pods_return() {
    let volume = |name: &str, affinity: serde_json::Value| {
        let claim = json!({"namespace": "a", "name": name});
        let spec = json!({"hostPath": {"path": "/x"}, "nodeAffinity": affinity, "claimRef": claim});
        let volume = json!({"metadata": {"name": format!("pv-{name}")}, "spec": spec});
        serde_json::from_value::<PersistentVolume>(volume).unwrap().local_claim().unwrap()
    };
    let claims = [volume("bound", json!({"required": {}})), volume("free", json!(null))].into();
    let claim = |name: &str| json!({"name": name, "persistentVolumeClaim": {"claimName": name}});
    let (disk, memory) =
        (json!({"name": "tmp", "emptyDir": {}}), json!({"name": "shm", "emptyDir": {"medium": "Memory"}}));
    let volumes = json!([claim("bound"), claim("free"), claim("remote"), disk, memory]);
    let pod = json!({"metadata": {"namespace": "a", "name": "p"}, "spec": {"volumes": volumes}});
    let pod = serde_json::from_value::<Pod>(pod).unwrap().on_node(&claims);
    assert_eq!(pod.kept, ["pv-bound"]);
    assert_eq!(pod.local, [Loss::Volume("pv-free".into()), Loss::EmptyDir("tmp".into())]);
}

#[test]
fn a_drain_knows_all_images_of_a_pod() {
    let volumes = json!([{"name": "a", "image": {"reference": "c"}}, {"name": "b"}]);
    let spec = json!({"containers": [{"image": "a"}], "initContainers": [{"image": "b"}], "volumes": volumes});
    let pod = serde_json::from_value::<Pod>(json!({"spec": spec})).unwrap();
    assert_eq!(pod.on_node(&BTreeMap::new()).images, ["a", "b", "c"]);
}

#[test]
fn a_rollout_of_an_older_generation_is_not_observed() {
    let set = |observed: i64| -> Rollout {
        serde_json::from_value::<DaemonSet>(json!({
            "metadata": {"generation": 2},
            "status": {"observedGeneration": observed, "desiredNumberScheduled": 1, "numberAvailable": 1,
                "updatedNumberScheduled": 1, "currentNumberScheduled": 1},
        }))
        .unwrap()
        .rollout()
    };
    assert!(set(2).is_done() && !set(1).is_done());
}
