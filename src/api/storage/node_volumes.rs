//! The PersistentVolumes whose data is on one node's disks, whether or not a pod uses them.

use std::collections::BTreeMap;

use ::kube::{Api, Client};

use super::volume::PersistentVolume;
use crate::api::{KubeError, state::view::each};
use crate::model::{
    kubernetes::{drain::NodeVolume, placement::HOSTNAME},
    state::live::Live,
    value::name::NodeName,
};

/// Reads the volumes of a node. Its Node object may be gone already.
///
/// # Errors
/// Any failed API call: volumes that can't be read don't count as absent.
pub async fn node_volumes(client: &Client, live: &Live, node: &NodeName) -> Result<Vec<NodeVolume>, KubeError> {
    let api: Api<PersistentVolume> = Api::all(client.clone());
    let mut all = Vec::new();
    each(&api, "read persistent volumes", |volume| all.extend(on_node(volume, live, node))).await?;
    Ok(all)
}

fn on_node(volume: PersistentVolume, live: &Live, node: &NodeName) -> Option<NodeVolume> {
    let usual = BTreeMap::from([(HOSTNAME.to_owned(), node.to_string())]);
    volume.on_node(node.as_str(), live.nodes.get(node).map_or(&usual, |node| &node.labels))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::model::state::live::LiveNode;

    #[test]
    fn volumes_are_found_by_their_node_affinity() {
        let w1: NodeName = "w1".parse().unwrap();
        let labels = [(HOSTNAME, "w1"), ("zone", "a"), ("lvm/node", "w1"), ("disks", "2")];
        let node =
            LiveNode { labels: labels.map(|(key, value)| (key.into(), value.into())).into(), ..LiveNode::default() };
        let live = Live { nodes: [(w1.clone(), node)].into(), ..Live::default() };
        let found = |live: &Live, source: &str, term: &Value| {
            let mut spec = json!({"nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}});
            spec[source] = json!({"path": "/srv/1", "driver": "x", "volumeHandle": "1"});
            spec["claimRef"] = json!({"namespace": "shop", "name": "db-0"});
            let volume =
                json!({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "pv"}, "spec": spec});
            on_node(serde_json::from_value(volume).unwrap(), live, &w1).map(|volume| volume.to_string())
        };
        let rule =
            |key: &str, operator: &str, value: &str| json!([{"key": key, "operator": operator, "values": [value]}]);
        let label = |key, operator, value| json!({"matchExpressions": rule(key, operator, value)});
        for (source, term, is_here) in [
            ("local", label(HOSTNAME, "In", "w1"), true),
            ("local", label(HOSTNAME, "In", "w2"), false),
            ("local", label(HOSTNAME, "NotIn", "w1"), false),
            ("local", label("disks", "Gt", "1"), true),
            ("local", json!({}), false),
            ("hostPath", json!({"matchFields": rule("metadata.name", "In", "w1")}), true),
            ("csi", label("lvm/node", "In", "w1"), true),
            ("csi", label("zone", "In", "a"), false),
        ] {
            assert_eq!(found(&live, source, &term).is_some(), is_here, "{source} {term}");
        }
        let without_object = found(&Live::default(), "local", &label(HOSTNAME, "In", "w1"));
        assert_eq!(without_object.as_deref(), Some("pv (claim shop/db-0, in /srv/1)"));
    }
}
