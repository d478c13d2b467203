//! Which nodes a command observes and plans for. Its cost should grow with the change, not with the cluster.

use std::collections::BTreeSet;

use crate::model::{
    spec::{
        cluster::{ClusterSpec, EndpointKind},
        node::NodeSpec,
    },
    value::name::NodeName,
};

/// The nodes to observe and plan for. A plan needs all control planes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Scope {
    All,
    Only(BTreeSet<NodeName>),
}

/// What happens to the nodes that a command names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Move {
    Join,
    Leave,
}

impl Scope {
    pub fn control_planes(spec: &ClusterSpec) -> Self {
        Self::Only(spec.control_planes().map(|node| node.name.clone()).collect())
    }

    /// These nodes and the control planes, or all nodes if the others are concerned. `after` is the cluster after the move.
    pub fn around(after: &ClusterSpec, nodes: &[&NodeSpec], what: Move) -> Self {
        let proxies = match after.endpoint.kind {
            EndpointKind::LocalProxy => nodes.iter().any(|node| node.is_control_plane()),
            EndpointKind::External => false,
        };
        let others = match what {
            // Every firewall must let the new nodes in.
            Move::Join => after.firewall.manage,
            // With an even number of control planes, any worker may have to become etcd's witness.
            Move::Leave => after.control_planes().count().is_multiple_of(2),
        };
        if proxies || others {
            return Self::All;
        }
        let control_planes = after.control_planes().map(|node| node.name.clone());
        Self::Only(control_planes.chain(nodes.iter().map(|node| node.name.clone())).collect())
    }

    pub fn contains(&self, name: &NodeName) -> bool {
        match self {
            Self::All => true,
            Self::Only(names) => names.contains(name),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{kubernetes::release::Release, spec::node::Role};

    fn node(name: &str) -> NodeSpec {
        let role = if name.starts_with("cp") { Role::ControlPlane } else { Role::Worker };
        NodeSpec::new(name.parse().unwrap(), [10, 0, 0, 1].into(), role)
    }

    fn cluster(names: &str) -> ClusterSpec {
        ClusterSpec::new("lab".parse().unwrap(), Release::latest(), names.split(' ').map(node).collect())
    }

    fn only(names: &str) -> Scope {
        Scope::Only(names.split(' ').map(|name| name.parse().unwrap()).collect())
    }

    #[test]
    fn other_workers_are_observed_only_if_they_must_change() {
        let around = |spec: &ClusterSpec, name: &str, what| Scope::around(spec, &[&node(name)], what);
        let mut spec = cluster("cp1 cp2 cp3 w1 w2");
        assert_eq!(around(&spec, "w2", Move::Join), only("cp1 cp2 cp3 w2"));
        assert_eq!(around(&spec, "w3", Move::Leave), only("cp1 cp2 cp3 w3"));
        assert_eq!(around(&spec, "cp3", Move::Join), Scope::All, "local proxies");
        assert_eq!(around(&spec, "cp4", Move::Leave), Scope::All, "local proxies");
        spec.endpoint.kind = EndpointKind::External;
        assert_eq!(around(&spec, "cp3", Move::Join), only("cp1 cp2 cp3"));
        assert_eq!(around(&spec, "cp4", Move::Leave), only("cp1 cp2 cp3 cp4"));
        spec.firewall.manage = true;
        assert_eq!(around(&spec, "w2", Move::Join), Scope::All, "firewalls");
        assert_eq!(around(&cluster("cp1 cp2 w1 w2"), "w3", Move::Leave), Scope::All, "the witness");
    }
}
