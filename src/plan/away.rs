//! Takes a control plane out of service while its servers restart, and puts it back: the others must be healthy, one of
//! them leads etcd, and no proxy uses its API server.

use super::{Input, runs};
use crate::{
    model::{
        kubernetes::version::KubeVersion,
        run::{
            op::{ClusterOp, Op},
            plan::{Item, Owner, Plan, Verdict},
        },
        spec::{
            cluster::{ClusterSpec, EndpointKind},
            etcd::EtcdLayout,
            node::NodeSpec,
        },
        state::{
            observe,
            rolling::{HealthSource, Settle},
        },
        value::name::NodeName,
    },
    node::etcd,
    step::op,
};

/// How many checks in a row must find a node healthy.
pub const CHECKS: u32 = 3;
/// Time limit for a node to become healthy again: static pods, their leases and the network's pods.
const SETTLE_S: u32 = 300;
/// Time limit for updating every proxy.
pub const DIVERT_S: u32 = 120;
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
        items.extend(self.divert(self.proxies()));
        items
    }

    fn divert(&self, nodes: Vec<NodeName>) -> Option<Item> {
        let name = &self.node.name;
        let what = format!("stop every proxy from using the API server of {name}");
        let call = (!nodes.is_empty()).then(|| ClusterOp::Divert { server: name.clone(), nodes })?;
        let ops = vec![op::cluster("proxy.divert", what, call, DIVERT_S).needs_turn()];
        Some(self.step("divert-traffic", "no proxy uses this API server", ops))
    }

    /// Reverts [`Away::away`]. The step exists even without proxies, because other steps wait for it.
    pub fn back(&self) -> Item {
        self.back_on(self.proxies())
    }

    fn back_on(&self, nodes: Vec<NodeName>) -> Item {
        let call = ClusterOp::Return { nodes };
        let ops = vec![op::cluster("proxy.return", "let every proxy use all API servers again", call, DIVERT_S)];
        self.step("return-traffic", "proxies use this API server again", ops)
    }

    fn step(&self, step: &str, title: &str, ops: Vec<Op>) -> Item {
        runs(&format!("{}{step}", self.prefix), title, ops)
    }
}

/// Takes each API server out of the proxies while `up` restarts the static pod of its etcd member. It has no other member to
/// ask, so its requests would hang until the proxies notice. Unlike [`Away::away`], this needs no healthy cluster.
pub fn around_restarts(input: &Input, mut plan: Plan) -> Plan {
    if input.spec.etcd != EtcdLayout::Stacked || input.cluster.live().is_none() {
        return plan;
    }
    let answers = |name: &NodeName| observe::facts(input.observations).any(|(seen, _)| seen == name);
    let ready = observe::facts(input.observations).filter(|(_, facts)| facts.kubernetes.serves());
    let is_control_plane = |name: &NodeName| input.spec.node(name).is_some_and(NodeSpec::is_control_plane);
    let ready: Vec<&NodeName> = ready.map(|(name, _)| name).filter(|name| is_control_plane(name)).collect();
    let restarts = |item: &Item| item.turn.is_some() && item.restarts_member();
    for chain in &mut plan.chains {
        let Owner::Node(name) = &chain.owner else { continue };
        // The only API server that works stays in use.
        let node = input.spec.node(name).filter(|_| ready.len() > 1 && ready.contains(&name));
        let (Some(node), Some(at)) = (node, chain.items.iter().position(restarts)) else { continue };
        let away = Away { spec: input.spec, node, prefix: "kubernetes." };
        let nodes: Vec<NodeName> = away.proxies().into_iter().filter(answers).collect();
        let Some(mut before) = away.divert(nodes.clone()) else { continue };
        let (restart, mut after) = (&mut chain.items[at], away.back_on(nodes));
        if let Verdict::Change(change) = &mut restart.verdict {
            change.ops.push(etcd::repair::wake_api_server_after(60));
        }
        (before.waits, before.turn) = (std::mem::take(&mut restart.waits), restart.turn.clone());
        (after.opens, after.turn) = (std::mem::take(&mut restart.opens), restart.turn.clone());
        chain.items.insert(at + 1, after);
        chain.items.insert(at, before);
    }
    plan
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

/// Waits until a node is healthy that may just have booted.
pub fn settle_rebooted(spec: &ClusterSpec, name: &NodeName) -> Op {
    // All its pods start again, and the kubelet delays those that fail until the API or the network is back.
    let op = settle_op(Settle { rebooted: true, ..conditions(spec, name, CHECKS, HealthSource::Any) });
    Op { timeout_s: 2 * SETTLE_S, ..op }
}

fn conditions(spec: &ClusterSpec, name: &NodeName, checks: u32, source: HealthSource) -> Settle {
    let node = spec.node(name);
    let control_plane = node.is_some_and(NodeSpec::is_control_plane);
    let members = node.filter(|node| spec.is_member(node)).map(|_| spec.voters());
    Settle { node: name.clone(), kubelet: None, control_plane, servers: None, members, checks, source, rebooted: false }
}

fn settle_op(settle: Settle) -> Op {
    let name = &settle.node;
    let what = match settle.checks {
        1 => format!("check that {name} is healthy"),
        checks => format!("wait until {name} is healthy {checks} times in a row"),
    };
    op::cluster("node.settle", what, ClusterOp::Settle(settle), SETTLE_S)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::{
        model::{
            run::plan::{Chain, Change, Gate},
            state::observe::Observation,
        },
        plan::{check::passed, item, turn::Turns},
        step::testing::World,
    };

    /// All control planes restart etcd, and these have a ready API server.
    fn plan(ready: &[&str]) -> Plan {
        let world = World::live("cp1");
        let mut turns = Turns::default();
        let chains = world.spec.control_planes().map(|node| {
            let ops = vec![op::node("static-pod.write", "restart etcd", "kb_etcd_guard", 1).stops_member()];
            let change = Change { ops, disrupts: Some("etcd restarts".into()), ..Change::default() };
            let mut items = vec![item("kubernetes.static-pods", "", Verdict::Change(change))];
            turns.add(&mut items, |_| true, Gate::Turn(node.name.clone()));
            Chain { owner: Owner::Node(node.name.clone()), items }
        });
        let plan = Plan { chains: chains.collect(), ..Plan::default() };
        let seen = |node: &NodeSpec| {
            let mut seen = world.seen.clone();
            seen.facts.kubernetes.readyz = ready.contains(&node.name.as_str()).then_some(200);
            (node.name.clone(), Observation::Seen(Box::new(seen)))
        };
        let observations = &world.spec.control_planes().map(seen).collect();
        let (spec, cluster) = (&world.spec, &world.cluster);
        let input = Input { spec, steps: &BTreeMap::new(), cluster_steps: &[], observations, cluster };
        passed(around_restarts(&input, plan))
    }

    #[test]
    fn only_ready_api_server_is_not_diverted() {
        assert!(plan(&["cp1"]).chains.iter().all(|chain| chain.items.len() == 1));
    }

    #[test]
    fn proxies_skip_an_api_server_while_up_restarts_its_etcd() {
        let plan = plan(&["cp1", "cp2", "cp3"]);
        let items = &plan.chains[1].items;
        let kinds: Vec<&str> = items.iter().flat_map(|item| item.verdict.ops()).map(|op| op.kind).collect();
        assert_eq!(kinds, ["proxy.divert", "static-pod.write", "api-server.wake", "proxy.return"]);
        assert_eq!(items[0].waits, [Gate::Turn("cp1".parse().unwrap())]);
        assert_eq!(items[2].opens.gates(), [Gate::Turn("cp2".parse().unwrap())]);
        assert!(!format!("{:?}", items[0]).contains("w1"), "it didn't answer");
    }
}
