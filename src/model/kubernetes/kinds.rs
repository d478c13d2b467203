//! The kinds of objects that Kubernetes itself has. All others come from CustomResourceDefinitions and extension API servers.

/// API groups, each with its kinds in namespaces and its kinds outside of them.
#[rustfmt::skip]
const KINDS: &[(&str, &[&str], &[&str])] = &[
    ("", &["ConfigMap", "Endpoints", "Event", "LimitRange", "PersistentVolumeClaim", "Pod", "PodTemplate", "ReplicationController", "ResourceQuota", "Secret", "Service", "ServiceAccount"], &["Namespace", "Node", "PersistentVolume"]),
    ("admissionregistration.k8s.io", &[], &["MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding", "MutatingWebhookConfiguration", "ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding", "ValidatingWebhookConfiguration"]),
    ("apiextensions.k8s.io", &[], &["CustomResourceDefinition"]),
    ("apiregistration.k8s.io", &[], &["APIService"]),
    ("apps", &["ControllerRevision", "DaemonSet", "Deployment", "ReplicaSet", "StatefulSet"], &[]),
    ("autoscaling", &["HorizontalPodAutoscaler"], &[]),
    ("batch", &["CronJob", "Job"], &[]),
    ("certificates.k8s.io", &[], &["CertificateSigningRequest", "ClusterTrustBundle"]),
    ("coordination.k8s.io", &["Lease"], &[]),
    ("discovery.k8s.io", &["EndpointSlice"], &[]),
    ("flowcontrol.apiserver.k8s.io", &[], &["FlowSchema", "PriorityLevelConfiguration"]),
    ("networking.k8s.io", &["Ingress", "NetworkPolicy"], &["IPAddress", "IngressClass", "ServiceCIDR"]),
    ("node.k8s.io", &[], &["RuntimeClass"]),
    ("policy", &["PodDisruptionBudget"], &[]),
    ("rbac.authorization.k8s.io", &["Role", "RoleBinding"], &["ClusterRole", "ClusterRoleBinding"]),
    ("resource.k8s.io", &["ResourceClaim", "ResourceClaimTemplate"], &["DeviceClass", "ResourceSlice"]),
    ("scheduling.k8s.io", &[], &["PriorityClass"]),
    ("storage.k8s.io", &["CSIStorageCapacity"], &["CSIDriver", "CSINode", "StorageClass", "VolumeAttachment", "VolumeAttributesClass"]),
];

/// Beta versions of the API that are gone: the kinds (all, if none is named), the first minor version without them, and the
/// successor. The first row that matches counts. From the files `zz_generated.prerelease-lifecycle.go` in `k8s.io/api`.
#[rustfmt::skip]
const REMOVED: &[(&str, &[&str], u16, Option<&str>)] = &[
    ("admissionregistration.k8s.io/v1beta1", &["MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"], 22, Some("admissionregistration.k8s.io/v1")),
    ("admissionregistration.k8s.io/v1beta1", &["ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding"], 34, Some("admissionregistration.k8s.io/v1")),
    ("apiextensions.k8s.io/v1beta1", &[], 22, Some("apiextensions.k8s.io/v1")),
    ("apiregistration.k8s.io/v1beta1", &[], 22, Some("apiregistration.k8s.io/v1")),
    ("apps/v1beta1", &[], 16, Some("apps/v1")),
    ("apps/v1beta2", &[], 16, Some("apps/v1")),
    ("autoscaling/v2beta1", &[], 25, Some("autoscaling/v2")),
    ("autoscaling/v2beta2", &[], 26, Some("autoscaling/v2")),
    ("batch/v1beta1", &[], 25, Some("batch/v1")),
    ("certificates.k8s.io/v1beta1", &["CertificateSigningRequest"], 22, Some("certificates.k8s.io/v1")),
    ("coordination.k8s.io/v1beta1", &["Lease"], 22, Some("coordination.k8s.io/v1")),
    ("discovery.k8s.io/v1beta1", &[], 25, Some("discovery.k8s.io/v1")),
    ("events.k8s.io/v1beta1", &[], 25, Some("events.k8s.io/v1")),
    ("extensions/v1beta1", &["DaemonSet", "Deployment", "ReplicaSet"], 16, Some("apps/v1")),
    ("extensions/v1beta1", &["Ingress"], 22, Some("networking.k8s.io/v1")),
    ("extensions/v1beta1", &["NetworkPolicy"], 16, Some("networking.k8s.io/v1")),
    ("extensions/v1beta1", &["PodSecurityPolicy"], 16, None),
    ("flowcontrol.apiserver.k8s.io/v1beta1", &[], 26, Some("flowcontrol.apiserver.k8s.io/v1")),
    ("flowcontrol.apiserver.k8s.io/v1beta2", &[], 29, Some("flowcontrol.apiserver.k8s.io/v1")),
    ("flowcontrol.apiserver.k8s.io/v1beta3", &[], 32, Some("flowcontrol.apiserver.k8s.io/v1")),
    ("networking.k8s.io/v1beta1", &["IPAddress", "ServiceCIDR"], 37, Some("networking.k8s.io/v1")),
    ("networking.k8s.io/v1beta1", &["Ingress", "IngressClass"], 22, Some("networking.k8s.io/v1")),
    ("node.k8s.io/v1beta1", &[], 25, Some("node.k8s.io/v1")),
    ("policy/v1beta1", &["PodSecurityPolicy"], 25, None),
    ("policy/v1beta1", &[], 25, Some("policy/v1")),
    ("rbac.authorization.k8s.io/v1beta1", &[], 22, Some("rbac.authorization.k8s.io/v1")),
    ("scheduling.k8s.io/v1beta1", &["PriorityClass"], 22, Some("scheduling.k8s.io/v1")),
    ("storage.k8s.io/v1beta1", &["CSIDriver", "CSINode", "StorageClass", "VolumeAttachment"], 22, Some("storage.k8s.io/v1")),
    ("storage.k8s.io/v1beta1", &["CSIStorageCapacity"], 27, Some("storage.k8s.io/v1")),
    ("storage.k8s.io/v1beta1", &["VolumeAttributesClass"], 37, Some("storage.k8s.io/v1")),
];

/// The first minor version of Kubernetes that doesn't have the kind in this version of the API, and the version to use instead.
pub fn removal(api_version: &str, kind: &str) -> Option<(u16, Option<&'static str>)> {
    let mut rows = REMOVED.iter().filter(|(version, ..)| *version == api_version);
    rows.find(|(_, kinds, ..)| kinds.is_empty() || kinds.contains(&kind)).map(|(.., minor, next)| (*minor, *next))
}

/// Whether objects of this kind are in namespaces. `None` if Kubernetes itself doesn't have the kind.
pub fn is_namespaced(group: &str, kind: &str) -> Option<bool> {
    let (_, inside, outside) = KINDS.iter().find(|(known, _, _)| *known == group)?;
    let is_inside = inside.contains(&kind);
    (is_inside || outside.contains(&kind)).then_some(is_inside)
}

/// `VERSION/KIND` of the kinds that every supported Kubernetes has in a stable version.
pub fn stable() -> impl Iterator<Item = String> {
    const NEWER: [&str; 4] = ["ClusterTrustBundle", "IPAddress", "ServiceCIDR", "VolumeAttributesClass"];
    KINDS.iter().filter(|(group, ..)| *group != "resource.k8s.io").flat_map(|(group, inside, outside)| {
        let versions: &[&str] = if *group == "autoscaling" { &["v1", "v2"] } else { &["v1"] };
        let kinds = inside.iter().chain(*outside);
        let kinds = kinds.filter(|kind| !NEWER.contains(kind) && !kind.starts_with("MutatingAdmissionPolicy"));
        kinds.flat_map(move |kind| {
            versions.iter().map(move |version| format!("{group}/{version}/{kind}").trim_start_matches('/').to_owned())
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kinds_are_known_by_their_group() {
        assert_eq!(is_namespaced("apps", "Deployment"), Some(true));
        assert_eq!(is_namespaced("", "Namespace"), Some(false));
        assert_eq!(is_namespaced("", "Deployment"), None);
        assert_eq!(is_namespaced("example.com", "Deployment"), None);
    }
}
