//! The component `policies`.

use std::{fs, time::Duration};

use serde_json::json;

use crate::lab::{Lab, until};
use crate::platform::up;

const MINUTE: Duration = Duration::from_secs(60);
/// It doesn't have the images of Kubernetes itself.
const POLICIES: &str = "
[platform.policies]
registries = ['example.com', 'docker.io/library/redis', 'docker.io/postgres', 'registry.k8s.io/e2e-test-images']
exempt = ['work']
isolate = ['closed']
";

pub fn other_images_are_refused(lab: &Lab) {
    lab.kubectl("cp1", "create deployment old --image=other.example/a --replicas=0").success();
    lab.kubectl("cp1", "create deployment stale --image=registry.k8s.io/pause:3.9").success();
    lab.edit_inventory(|text| format!("{text}{POLICIES}"));
    up(lab, &[]);
    let run = |namespace: &str, image: &str| {
        lab.kubectl("cp1", &format!("-n {namespace} run a --dry-run=server --image={image}"))
    };
    until("the policy is in force", MINUTE, || !run("default", "nginx").ok());
    let refused = run("default", "nginx").failure(1);
    assert!(refused.contains("docker.io/library/nginx is not from an allowed registry: example.com, "), "{refused}");
    for image in ["example.com/a/b:1", "redis", "redis:8", "library/redis:8"] {
        run("default", image).success();
    }
    for image in ["docker.io/redis", "index.docker.io/library/redis", "postgres:18"] {
        run("default", image).success();
    }
    assert!(run("default", "Myhost/a").failure(1).contains("the image Myhost/a "));
    for image in ["example.com.evil.example/a", "example.com:5000/a", "redis-evil", "a/redis"] {
        assert!(run("default", image).failure(1).contains("allowed registry"), "{image}");
    }
    for namespace in ["kube-system", "work"] {
        run(namespace, "nginx").success();
    }
    let init = json!({"spec": {"initContainers": [{"name": "b", "image": "nginx"}]}});
    assert!(run("default", &format!("redis --overrides='{init}'")).failure(1).contains("nginx"));
    let job = lab.kubectl("cp1", "create cronjob a --schedule=@daily --image=nginx --dry-run=server");
    assert!(job.failure(1).contains("allowed registry"));
    lab.kubectl("cp1", "label deployment old a=b").success();
    assert!(lab.kubectl("cp1", "set image deployment old '*=other.example/b'").failure(1).contains("allowed registry"));
    drains_leave_no_workload_without_pods(lab);
    one_edit_allows_and_uses_an_image(lab);
}

fn drains_leave_no_workload_without_pods(lab: &Lab) {
    lab.kubectl("cp1", "rollout status deployment stale --timeout=120s").success();
    let planned = lab.kb("reboot --plan");
    assert!(!planned.ok() && planned.to_string().contains("(registry.k8s.io/pause:3.9)"), "{planned}");
    lab.kubectl("cp1", "delete deployment stale").success();
    // The pod that looks for dead webhooks must reach them, but its name lets no real pod pass.
    lab.kubectl("cp1", "run kbootstrap-dry-run --image=nginx --dry-run=server").success();
    assert!(lab.kubectl("cp1", "run kbootstrap-dry-run --image=nginx").failure(1).contains("allowed registry"));
}

fn one_edit_allows_and_uses_an_image(lab: &Lab) {
    let (labels, containers) = (json!({"app": "new"}), json!([{"name": "a", "image": "new.example/a"}]));
    let template = json!({"metadata": {"labels": labels}, "spec": {"containers": containers}});
    let spec = json!({"replicas": 0, "selector": {"matchLabels": labels}, "template": template});
    let metadata = json!({"name": "new", "namespace": "default"});
    let manifest = json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": spec});
    fs::write(lab.folder().join("new.yaml"), manifest.to_string()).expect("written");
    lab.edit_inventory(|text| format!("{text}\n[[platform.manifests]]\nname = 'new'\npath = 'new.yaml'\n"));
    let is_rejected = || lab.kb("plan").to_string().contains("'kbootstrap-registries'");
    assert!(is_rejected());
    lab.edit_inventory(|text| text.replace("registries = [", "registries = ['new.example', "));
    assert!(!is_rejected());
    up(lab, &[]);
}

pub fn traffic_is_denied_by_default(lab: &Lab) {
    lab.apply(include_str!("policies/pods.yaml")).success();
    let [closed, open] = ["closed", "default"].map(|namespace| {
        lab.kubectl("cp1", &format!("-n {namespace} wait --for=condition=Ready pod/web --timeout=120s")).success();
        lab.kubectl("cp1", &format!("-n {namespace} get pod web -o jsonpath='{{.status.podIP}}'")).success()
    });
    let exec = |namespace: &str, command: &str| lab.kubectl("cp1", &format!("-n {namespace} exec web -- {command}"));
    let reaches = |from: &str, ip: &str| exec(from, &format!("curl -s -m 2 http://{ip}:8080/")).ok();
    until("traffic is denied", MINUTE, || !reaches("default", &closed) && !reaches("closed", &open));
    let named = exec("closed", "curl -s -m 20 --connect-timeout 3 -v https://kubernetes.default.svc.cluster.local.");
    assert!(named.stderr.contains("10.96.0.1"), "DNS works: {named}");
    let spec = json!({"podSelector": {}, "ingress": [{}]});
    let metadata = json!({"name": "open", "namespace": "closed"});
    let policy =
        json!({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": metadata, "spec": spec});
    lab.apply(&policy.to_string()).success();
    until("a policy of the user allows it", MINUTE, || reaches("default", &closed));
}
