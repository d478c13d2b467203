//! Takes a control plane out of service while its servers restart, and puts it back: the others must be healthy, one of
//! them leads etcd, and no proxy uses its API server.

use super::runs;
use crate::{
    model::{
        cluster::{ClusterSpec, EndpointKind},
        name::NodeName,
        node::NodeSpec,
        op::{ClusterOp, Op},
        plan::Item,
        rolling::{HealthSource, Settle},
        version::KubeVersion,
    },
    step::op,
};

/// How many checks in a row must find a node healthy.
pub const CHECKS: u32 = 3;
/// Time limit for a node to become healthy again: static pods, their leases and the network's pods.
const SETTLE_S: u32 = 300;
/// Time limit for updating every proxy.
const DIVERT_S: u32 = 120;
const LEADER_S: u32 = 60;

/// A node, and the steps before and after its change.
pub struct Away<'a> {
    pub spec: &'a ClusterSpec,
    pub node: &'a NodeSpec,
    /// Prefix of the steps' ids: `upgrade.server-`.
    pub prefix: &'static str,
}

impl Away<'_> {
    fn others(&self) -> impl Iterator<Item = &NodeName> {
        self.spec.control_planes().map(|node| &node.name).filter(|name| **name != self.node.name)
    }

    fn proxies(&self) -> Vec<NodeName> {
        match self.spec.endpoint.kind == EndpointKind::LocalProxy && self.others().next().is_some() {
            true => self.spec.nodes.iter().map(|node| node.name.clone()).collect(),
            false => Vec::new(),
        }
    }

    /// Before a control plane's servers restart: all others are healthy, one of them leads etcd, and proxies use them
    /// instead. Empty if there are no others.
    pub fn away(&self) -> Vec<Item> {
        let (name, mut items) = (&self.node.name, Vec::new());
        if self.others().next().is_none() {
            return items;
        }
        let well = self.others().map(|other| settle(self.spec, other, 1, HealthSource::Any)).collect();
        items.push(self.step("others-healthy", "every other control plane is healthy", well));
        let call = ClusterOp::MoveEtcdLeader { from: name.clone() };
        let ops = vec![op::cluster("etcd.leader", "move etcd's leadership away", call, LEADER_S)];
        items.push(self.step("etcd-leader", "another member leads etcd", ops));
        let nodes = self.proxies();
        if !nodes.is_empty() {
            let call = ClusterOp::Divert { server: name.clone(), nodes };
            let what = format!("stop every proxy from using the API server of {name}");
            let ops = vec![op::cluster("proxy.divert", what, call, DIVERT_S).needs_turn()];
            items.push(self.step("divert-traffic", "no proxy uses this API server", ops));
        }
        items
    }

    /// Reverts [`Away::away`]. The step exists even without proxies, because other steps wait for it.
    pub fn back(&self) -> Item {
        let call = ClusterOp::Return { nodes: self.proxies() };
        let ops = vec![op::cluster("proxy.return", "let every proxy use all API servers again", call, DIVERT_S)];
        self.step("return-traffic", "proxies use this API server again", ops)
    }

    fn step(&self, step: &str, title: &str, ops: Vec<Op>) -> Item {
        runs(&format!("{}{step}", self.prefix), title, ops)
    }
}

/// Checks that a node is healthy, or waits until it was healthy several times in a row.
pub fn settle(spec: &ClusterSpec, name: &NodeName, checks: u32, source: HealthSource) -> Op {
    settle_op(conditions(spec, name, checks, source))
}

/// Waits until an upgraded node is healthy and has these versions; `None` for any.
pub fn settle_upgraded(
    spec: &ClusterSpec,
    name: &NodeName,
    servers: Option<KubeVersion>,
    kubelet: Option<KubeVersion>,
) -> Op {
    settle_op(Settle { servers, kubelet, ..conditions(spec, name, CHECKS, HealthSource::Any) })
}

fn conditions(spec: &ClusterSpec, name: &NodeName, checks: u32, source: HealthSource) -> Settle {
    let node = spec.node(name);
    let control_plane = node.is_some_and(NodeSpec::is_control_plane);
    let members = node.filter(|node| spec.is_member(node)).map(|_| spec.voters());
    Settle { node: name.clone(), kubelet: None, control_plane, servers: None, members, checks, source }
}

fn settle_op(settle: Settle) -> Op {
    let name = &settle.node;
    let what = match settle.checks {
        1 => format!("check that {name} is healthy"),
        checks => format!("wait until {name} is healthy {checks} times in a row"),
    };
    op::cluster("node.settle", what, ClusterOp::Settle(settle), SETTLE_S)
}
