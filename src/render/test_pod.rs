//! kbootstrap's own test pods. They pass the strictest level of pod security, and common admission policies.

use serde_json::{Value, json};

/// A pod that tolerates every taint, and has neither a name nor a node yet. `containers` are names and commands.
pub fn pod(namespace: &str, image: &str, containers: &[(&str, Value)]) -> Value {
    let container = |(name, command): &(&str, Value)| {
        json!({
            "name": name,
            "image": image,
            "imagePullPolicy": "IfNotPresent",
            "command": command,
            // A kubelet refuses a pod that requests more than is left, and its node may be full.
            "resources": {"requests": {"cpu": "0", "memory": "0"}, "limits": {"cpu": "1", "memory": "128Mi"}},
            "terminationMessagePolicy": "FallbackToLogsOnError",
            "securityContext": {
                "allowPrivilegeEscalation": false,
                "readOnlyRootFilesystem": true,
                "capabilities": {"drop": ["ALL"]},
            },
        })
    };
    json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"namespace": namespace, "labels": labels()},
        "spec": {
            "automountServiceAccountToken": false,
            "terminationGracePeriodSeconds": 0,
            "tolerations": [{"operator": "Exists"}],
            "securityContext": {
                "runAsNonRoot": true,
                "runAsUser": 65534,
                "runAsGroup": 65534,
                "seccompProfile": {"type": "RuntimeDefault"},
            },
            "containers": containers.iter().map(container).collect::<Vec<_>>(),
        },
    })
}

/// The labels of all objects of a health check.
pub fn labels() -> Value {
    json!({"app.kubernetes.io/name": "health-check", "app.kubernetes.io/managed-by": "kbootstrap"})
}
