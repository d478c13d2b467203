//! The endpoint's name and port must not be in use by anything else.

use crate::diag::Problem;
use crate::diag::toml::Document;
use crate::inventory::raw::Inventory;
use crate::model::spec::cluster::{API_SERVER_PORT, EndpointKind};
use crate::model::spec::etcd::EtcdLayout;

/// Ports that Kubernetes nodes listen on, and which program does.
const TAKEN: [(u16, &str); 9] = [
    (22, "sshd"),
    (EtcdLayout::CLIENT_PORT, "etcd"),
    (EtcdLayout::PEER_PORT, "etcd"),
    (API_SERVER_PORT, "the API server"),
    (10248, "the kubelet"),
    (10249, "kube-proxy"),
    (10250, "the kubelet"),
    (10257, "the controller manager"),
    (10259, "the scheduler"),
];

pub fn check(document: &Document<'_>, raw: &Inventory) {
    let endpoint = &raw.endpoint;
    let external = endpoint.kind.as_ref().is_some_and(|kind| kind.value == EndpointKind::External);
    if let Some(name) = &endpoint.name {
        let same =
            raw.nodes.iter().filter_map(|node| node.name.as_ref()).find(|n| n.value.as_str() == name.value.as_str());
        if let Some(node) = same {
            let problem = Problem::at(name.span.clone(), "the endpoint has the same name as a node");
            let hint = "choose another name, such as the default `api.CLUSTER.internal`";
            document.push(problem.other(node.span.clone(), "this node").hint(hint));
        }
    }
    // An external load balancer runs on another machine, where these ports may be free.
    if let (false, Some(port)) = (external, &endpoint.port) {
        let by = TAKEN.iter().find(|(taken, _)| u64::from(*taken) == port.value).map(|(_, by)| *by);
        let by = by.or((30_000..=32_767).contains(&port.value).then_some("services of type NodePort"));
        if let Some(by) = by {
            let problem = Problem::at(port.span.clone(), format!("port {} is used by {by}", port.value));
            document.push(problem.hint("the local proxy needs a port that is free on every node, such as 7443"));
        }
    }
}
