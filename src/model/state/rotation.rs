//! CA rotation as seen by the cluster: which CAs its objects tell programs to trust, and which pods have read them.

use std::{collections::BTreeMap, fmt};

use serde::Serialize;

/// Which CAs the cluster's objects trust (PEM).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Trusting {
    /// `kube-root-ca.crt` by namespace, which pods use to verify the API server; `None` if a namespace has none yet.
    pub namespaces: BTreeMap<String, Option<String>>,
    /// The CA in `kube-public/cluster-info`, which joining nodes read.
    pub cluster_info: Option<String>,
    /// `client-ca-file` of `kube-system/extension-apiserver-authentication`, which extension API servers read.
    pub clients: Option<String>,
    /// `requestheader-client-ca-file` of the same.
    pub front_proxy: Option<String>,
    /// Written by an earlier run when all of them trusted a new CA.
    pub record: Option<Record>,
    /// Running pods that mount `kube-root-ca.crt`.
    pub pods: Vec<TrustingPod>,
}

/// Since when the cluster trusts a new CA: ConfigMap `kube-system/kbootstrap-rotation`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// SHA-256 (hex) of the CA certificate.
    pub ca: String,
    /// When the API server stored it, as Unix time.
    pub since: i64,
}

/// A pod whose programs may have read the CA certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrustingPod {
    pub namespace: String,
    pub name: String,
    /// When its oldest running container started, as Unix time.
    pub since: i64,
    /// What re-creates it, if that can be restarted.
    pub workload: Option<Workload>,
}

/// A Deployment, DaemonSet or StatefulSet.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Workload {
    pub kind: String,
    pub namespace: String,
    pub name: String,
}

impl Trusting {
    /// Pods that started before the whole cluster trusted this CA; all pods if that time is unknown.
    pub fn older_pods(&self, ca: &str) -> impl Iterator<Item = &TrustingPod> {
        let since = self.record.as_ref().filter(|record| record.ca == ca).map(|record| record.since);
        self.pods.iter().filter(move |pod| since.is_none_or(|since| pod.since < since))
    }
}

impl fmt::Display for TrustingPod {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.namespace, self.name)
    }
}

impl fmt::Display for Workload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}/{}", self.kind, self.namespace, self.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pods_older_than_the_new_ca_are_found() {
        let pod = |name: &str, since| TrustingPod { namespace: "a".into(), name: name.into(), since, workload: None };
        let mut trusting = Trusting { pods: vec![pod("old", 9), pod("new", 10)], ..Trusting::default() };
        let older = |trusting: &Trusting, ca: &str| -> Vec<String> {
            trusting.older_pods(ca).map(ToString::to_string).collect()
        };
        assert_eq!(older(&trusting, "x"), ["a/old", "a/new"], "unknown is not new");
        trusting.record = Some(Record { ca: "x".into(), since: 10 });
        assert_eq!((older(&trusting, "x"), older(&trusting, "y").len()), (vec!["a/old".to_owned()], 2));
    }
}
