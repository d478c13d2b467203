//! The file that tells API servers which tokens of an identity provider to accept.

use serde_json::{Value, json};

use crate::model::spec::oidc::{ClaimMapping, OidcSpec};

/// The `AuthenticationConfiguration` for a provider.
///
/// API servers from 1.30 to 1.37 accept v1beta1, so an upgrade doesn't change the file. `anonymous` isn't set: the kubelet's health
/// checks are anonymous requests, and the flag `anonymous-auth` still applies to them.
pub fn configuration(oidc: &OidcSpec) -> Value {
    let mapping = |from: &ClaimMapping| json!({"claim": from.claim, "prefix": from.prefix});
    let mut issuer = json!({"url": oidc.issuer, "audiences": [oidc.client_id]});
    if let Some(certificates) = oidc.ca.as_ref().and_then(|ca| ca.pem.as_ref()) {
        issuer["certificateAuthority"] = json!(certificates);
    }
    json!({
        "apiVersion": "apiserver.config.k8s.io/v1beta1",
        "kind": "AuthenticationConfiguration",
        "jwt": [{
            "issuer": issuer,
            "claimMappings": {"username": mapping(&oidc.username), "groups": mapping(&oidc.groups)},
            // Without a prefix, the provider could otherwise make anyone an administrator, with the group `system:masters` or
            // `kubeadm:cluster-admins`.
            "userValidationRules": [
                {
                    "expression": "!user.username.matches('^(system:|kubeadm:|kube-apiserver-kubelet-client$)')",
                    "message": "this name is reserved for Kubernetes",
                },
                {
                    "expression": "user.groups.all(group, !group.matches('^(system|kubeadm):'))",
                    "message": "one of the groups is reserved for Kubernetes",
                },
            ],
        }],
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::render::{document, sample};

    #[test]
    fn of_a_provider_with_its_own_ca() {
        let oidc = sample::oidc();
        insta::assert_snapshot!("authentication", document(&configuration(&oidc)));
        let public = OidcSpec { ca: None, ..oidc };
        assert_eq!(configuration(&public)["jwt"][0]["issuer"].get("certificateAuthority"), None);
    }
}
