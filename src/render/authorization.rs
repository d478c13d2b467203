//! The files that tell API servers to ask a webhook what users may do.

use base64::{Engine, prelude::BASE64_STANDARD};
use serde_json::{Value, json};

use crate::model::spec::authorization::{AuthorizationSpec, OnFailure};

/// The webhook is asked only if all of these are true. So it can neither stop the cluster nor lock out kbootstrap.
const ASKED: [&str; 3] = [
    "!request.user.startsWith('system:')",
    "request.user != 'kube-apiserver-kubelet-client'",
    "!('kubeadm:cluster-admins' in request.groups)",
];

/// The `AuthorizationConfiguration`. API servers from 1.30 to 1.37 accept v1beta1.
pub fn configuration(spec: &AuthorizationSpec, kubeconfig_path: &str) -> Value {
    let webhook = json!({
        "timeout": "3s",
        "authorizedTTL": "30s",
        "unauthorizedTTL": "30s",
        "subjectAccessReviewVersion": "v1",
        "matchConditionSubjectAccessReviewVersion": "v1",
        "matchConditions": ASKED.map(|expression| json!({"expression": expression})),
        "failurePolicy": match spec.on_failure {
            OnFailure::Deny => "Deny",
            OnFailure::Rbac => "NoOpinion",
        },
        "connectionInfo": {"type": "KubeConfigFile", "kubeConfigFile": kubeconfig_path},
    });
    json!({
        "apiVersion": "apiserver.config.k8s.io/v1beta1",
        "kind": "AuthorizationConfiguration",
        "authorizers": [
            {"type": "Node", "name": "node"},
            {"type": "Webhook", "name": "webhook", "webhook": webhook},
            {"type": "RBAC", "name": "rbac"},
        ],
    })
}

/// How API servers reach the webhook.
pub fn kubeconfig(spec: &AuthorizationSpec) -> Value {
    let mut cluster = json!({"server": spec.webhook});
    if let Some(pem) = spec.ca.as_ref().and_then(|ca| ca.pem.as_ref()) {
        cluster["certificate-authority-data"] = json!(BASE64_STANDARD.encode(pem));
    }
    json!({
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": "webhook", "cluster": cluster}],
        "contexts": [{"name": "webhook", "context": {"cluster": "webhook"}}],
        "current-context": "webhook",
    })
}
