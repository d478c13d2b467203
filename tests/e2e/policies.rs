//! The component `policies`.

use std::time::Duration;

use serde_json::json;

use crate::lab::{Lab, until};
use crate::platform::up;

const MINUTE: Duration = Duration::from_secs(60);
/// It doesn't have the images of Kubernetes itself.
const POLICIES: &str = "
[platform.policies]
registries = ['example.com', 'docker.io/library/redis', 'registry.k8s.io/e2e-test-images']
exempt = ['work']
isolate = ['closed']
";

pub fn other_images_are_refused(lab: &Lab) {
    lab.kubectl("cp1", "create deployment old --image=other.example/a --replicas=0").success();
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
