//! The parts of a PersistentVolume that say where its data is.

use std::borrow::Cow;

use ::kube::Resource;
use ::kube::core::{ClusterResourceScope, ObjectMeta};
use serde::Deserialize;

use crate::api::state::resource::resource;
use crate::model::kubernetes::drain::NodeVolume;
use crate::model::kubernetes::placement::{Labels, NodeSelector};

resource!(PersistentVolume, ClusterResourceScope, "", "persistentvolumes");

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct PersistentVolume {
    metadata: ObjectMeta,
    spec: Spec,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Spec {
    local: Option<Folder>,
    host_path: Option<Folder>,
    node_affinity: Option<Affinity>,
    claim_ref: Option<ClaimRef>,
}

#[derive(Clone, Debug, Deserialize)]
struct Folder {
    path: String,
}

#[derive(Clone, Debug, Deserialize)]
struct Affinity {
    required: Option<NodeSelector>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct ClaimRef {
    namespace: String,
    name: String,
}

/// A volume with data on a single node.
#[derive(Debug)]
pub struct LocalVolume {
    pub name: String,
    /// Whether its pods can only run on that node. Otherwise, they would find an empty folder on another one.
    pub binds_pods: bool,
}

impl PersistentVolume {
    /// `namespace/name` of the claim that has it, or last had it.
    pub fn claim(&self) -> Option<String> {
        self.spec.claim_ref.as_ref().map(|claim| format!("{}/{}", claim.namespace, claim.name))
    }

    pub fn selector(&self) -> Option<&NodeSelector> {
        self.spec.node_affinity.as_ref()?.required.as_ref()
    }

    /// What its node affinity names, each with its own name.
    pub fn ties(&self) -> impl Iterator<Item = (String, String)> {
        let values = self.selector().into_iter().flat_map(NodeSelector::values);
        values.filter_map(|value| Some((value.clone(), self.metadata.name.clone()?)))
    }

    /// Its folder or device, unless a driver manages it.
    pub fn path(&self) -> Option<&String> {
        self.spec.local.as_ref().or(self.spec.host_path.as_ref()).map(|folder| &folder.path)
    }

    /// If its data is on a single node: its claim, and the volume.
    pub fn local_claim(self) -> Option<(String, LocalVolume)> {
        self.path()?;
        Some((self.claim()?, LocalVolume { name: self.metadata.name?, binds_pods: self.spec.node_affinity.is_some() }))
    }

    /// The volume, if its data is on this node's disks.
    pub fn on_node(&self, node: &str, labels: &Labels) -> Option<NodeVolume> {
        let selector = self.selector().filter(|selector| selector.selects(node, labels))?;
        // A CSI driver for local disks ties a volume to the node's name. One for a cloud's disks ties it to a zone.
        if self.path().is_none() && !selector.is_tied_to(node) {
            return None;
        }
        Some(NodeVolume { name: self.metadata.name.clone()?, claim: self.claim(), path: self.path().cloned() })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_volume_is_tied_to_the_name_of_its_node() {
        let rule = |operator: &str, node: &str| json!({"key": "lvm/node", "operator": operator, "values": [node]});
        let terms = json!([{"matchExpressions": [rule("In", "web-1"), rule("NotIn", "web-2")]}]);
        let spec = json!({"nodeAffinity": {"required": {"nodeSelectorTerms": terms}}});
        let volume = PersistentVolume::deserialize(json!({"metadata": {"name": "pv"}, "spec": spec})).unwrap();
        assert_eq!(volume.ties().collect::<Vec<_>>(), [("web-1".to_owned(), "pv".to_owned())]);
    }
}
