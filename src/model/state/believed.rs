//! Which nodes may report about the cluster's etcd. A node can report about itself, but only control planes about the cluster.

use super::{
    facts::{Etcd, Facts},
    live::{Live, LiveNode},
};
use crate::model::{
    spec::{cluster::ClusterSpec, node::NodeSpec},
    value::name::NodeName,
};

/// Whether this node is a control plane that may report about the cluster.
///
/// A running cluster decides this by its own label, which a kubelet can't set on itself (NodeRestriction). So workers don't
/// pass, and neither do machines that are control planes only in the inventory. The inventory decides if there is no API
/// (`live` is `None`), and until `kubeadm init` has labelled the first control plane.
pub fn is_control_plane(spec: &ClusterSpec, live: Option<&Live>, name: &NodeName) -> bool {
    match live.filter(|live| live.nodes.values().any(LiveNode::is_control_plane)) {
        Some(live) => live.nodes.get(name).is_some_and(LiveNode::is_control_plane),
        None => spec.node(name).is_some_and(NodeSpec::is_control_plane),
    }
}

/// What control planes report about etcd. Only the best answers count: a member without a leader has outdated data, and an empty
/// one may have started a cluster of its own.
pub fn etcd<'a>(
    spec: &ClusterSpec,
    live: Option<&Live>,
    facts: impl IntoIterator<Item = (&'a NodeName, &'a Facts)>,
) -> Vec<&'a Etcd> {
    let believed = facts.into_iter().filter(|(name, _)| is_control_plane(spec, live, name));
    let mut answers: Vec<&Etcd> = believed.filter_map(|(_, facts)| facts.kubernetes.etcd.as_ref()).collect();
    let doubt = |etcd: &Etcd| (etcd.leader.is_none(), etcd.is_empty());
    let least = answers.iter().map(|etcd| doubt(etcd)).min();
    answers.retain(|etcd| Some(doubt(etcd)) == least);
    answers
}

/// The control plane with a snapshot for `kubeadm init` to start from; `None` unless a restore is in progress.
pub fn restoring<'a>(
    spec: &ClusterSpec,
    live: Option<&Live>,
    facts: impl IntoIterator<Item = (&'a NodeName, &'a Facts)>,
) -> Option<&'a NodeName> {
    let mut nodes = facts.into_iter().filter(|(_, facts)| facts.kubernetes.restoring).map(|(name, _)| name);
    nodes.find(|name| is_control_plane(spec, live, name))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{kubernetes::release::Release, spec::node::Role, value::name::ClusterName};

    fn name(text: &str) -> NodeName {
        text.parse().unwrap()
    }

    /// cp1 and cp2 are control planes in the inventory.
    fn spec() -> ClusterSpec {
        let nodes = [("cp1", Role::ControlPlane), ("cp2", Role::ControlPlane), ("w1", Role::Worker)]
            .map(|(node, role)| NodeSpec::new(name(node), [10, 0, 0, 1].into(), role));
        let release = Release::of("1.30.14".parse().unwrap()).unwrap();
        ClusterSpec::new(ClusterName::new("lab").unwrap(), release, nodes.into())
    }

    /// A running cluster with the same nodes, in which only these are control planes.
    fn live(control_planes: &[&str]) -> Live {
        let node = |node: &str| {
            let label = ("node-role.kubernetes.io/control-plane".to_owned(), String::new());
            let labels = control_planes.contains(&node).then_some(label).into_iter().collect();
            (name(node), LiveNode { labels, ..LiveNode::default() })
        };
        Live { nodes: ["cp1", "cp2", "w1"].map(node).into(), ..Live::default() }
    }

    #[test]
    fn running_cluster_defines_its_control_planes() {
        let believed =
            |live: Option<&Live>| ["cp1", "cp2", "w1"].map(|node| is_control_plane(&spec(), live, &name(node)));
        assert_eq!(believed(None), [true, true, false]);
        assert_eq!(believed(Some(&live(&["cp1"]))), [true, false, false], "cp2 is new");
        assert_eq!(believed(Some(&live(&[]))), [true, true, false], "init has not labelled the first one");
    }

    #[test]
    fn only_control_planes_speak_for_the_cluster() {
        let facts = |leader: Option<&str>, restoring| {
            let mut facts = Facts::default();
            facts.kubernetes.etcd = Some(Etcd { leader: leader.map(String::from), ..Etcd::default() });
            facts.kubernetes.restoring = restoring;
            facts
        };
        let mut all = [
            (name("cp1"), facts(None, false)),
            (name("cp2"), facts(Some("1"), false)),
            (name("w1"), facts(Some("2"), true)),
        ];
        let believed = |all: &[(NodeName, Facts)]| {
            let facts = || all.iter().map(|(name, facts)| (name, facts));
            let leaders: Vec<_> = etcd(&spec(), None, facts()).iter().map(|etcd| etcd.leader.clone()).collect();
            (leaders, restoring(&spec(), None, facts()).cloned())
        };
        assert_eq!(believed(&all), (vec![Some("1".into())], None));
        all[1].1.kubernetes.restoring = true;
        assert_eq!(believed(&all).1, Some(name("cp2")));
    }
}
