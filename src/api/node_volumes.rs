//! The PersistentVolumes whose data is on one node's disks, whether or not a pod uses them.

use std::collections::BTreeMap;

use ::kube::{Api, Client};
use k8s_openapi::api::core::v1::{NodeSelectorRequirement, NodeSelectorTerm, PersistentVolume};

use super::{KubeError, view::each};
use crate::model::{drain::NodeVolume, live::Live, name::NodeName};

const HOSTNAME: &str = "kubernetes.io/hostname";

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
    let spec = volume.spec?;
    let terms = spec.node_affinity?.required?.node_selector_terms;
    let usual = BTreeMap::from([(HOSTNAME.to_owned(), node.to_string())]);
    let labels = live.nodes.get(node).map_or(&usual, |node| &node.labels);
    let term = terms.iter().find(|term| selects(term, node, labels))?;
    let path = spec.local.map(|local| local.path).or(spec.host_path.map(|host| host.path));
    // A CSI driver for local disks ties a volume to the node's name. One for a cloud's disks ties it to a zone.
    let mut rules = term.match_expressions.iter().chain(&term.match_fields).flatten();
    let is_tied = rules.any(|rule| {
        let is_only_name = matches!(rule.values.as_deref(), Some([value]) if value == node.as_str());
        rule.operator == "In" && is_only_name && terms.len() == 1
    });
    let claim = spec.claim_ref.and_then(|claim| Some(format!("{}/{}", claim.namespace?, claim.name?)));
    (path.is_some() || is_tied).then_some(NodeVolume { name: volume.metadata.name?, claim, path })
}

/// All requirements of a term must hold, and an empty term selects nothing. The only field is the node's name.
fn selects(term: &NodeSelectorTerm, node: &NodeName, labels: &BTreeMap<String, String>) -> bool {
    let of_labels =
        term.match_expressions.iter().flatten().map(|rule| (rule, labels.get(&rule.key).map(String::as_str)));
    let mut rules =
        of_labels.chain(term.match_fields.iter().flatten().map(|rule| (rule, Some(node.as_str())))).peekable();
    rules.peek().is_some() && rules.all(|(rule, value)| holds(rule, value))
}

fn holds(rule: &NodeSelectorRequirement, value: Option<&str>) -> bool {
    let values = rule.values.as_deref().unwrap_or_default();
    let is_listed = values.iter().any(|listed| Some(listed.as_str()) == value);
    let numbers = || value?.parse::<i64>().ok().zip(values.first()?.parse::<i64>().ok());
    match rule.operator.as_str() {
        "In" => is_listed,
        "NotIn" => !is_listed,
        "Exists" => value.is_some(),
        "DoesNotExist" => value.is_none(),
        "Gt" => numbers().is_some_and(|(own, limit)| own > limit),
        "Lt" => numbers().is_some_and(|(own, limit)| own < limit),
        // A volume is rather named than missed.
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::model::live::LiveNode;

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
