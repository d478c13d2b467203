//! Changes a running cluster node by node: `upgrade`, `reboot` and `patch`. They bring their own steps, and get the rest here.
//!
//! ```text
//! every node   downloads and other preparations; etcd's members one at a time
//! ── Prepared ──
//! each control plane, one at a time ── Rolled(node) ──
//!     others healthy; drain; leadership moved; proxies diverted; the change; node healthy; proxies back; uncordon
//! workers, in batches ── Batch(n) ──
//!     drain; the change; node healthy; uncordon
//! cluster      CoreDNS on two nodes, health check
//! ```

mod checks;
mod machines;
mod turns;

pub use checks::member_fault;
pub use machines::{Job, Machines};
pub use turns::{Nodes, Parts, take_turns};

use super::{away::Away, checked, item, runs};
use crate::{
    model::{
        kubernetes::drain::OnBlocked,
        run::{
            op::{ClusterOp, Op},
            plan::{Chain, Change, Item, Owner, Plan, Refusal, Verdict},
        },
        spec::{cluster::ClusterSpec, node::NodeSpec},
        state::{
            live::Live,
            rolling::{RollTerms, Rolling},
        },
        value::name::NodeName,
    },
    step::op,
};

/// A rolling change of a running cluster.
#[derive(Clone, Copy)]
pub struct Roll<'a> {
    pub spec: &'a ClusterSpec,
    pub live: &'a Live,
    pub rolling: &'a Rolling,
    pub terms: RollTerms,
    /// The prefix of its steps' ids: `upgrade.`.
    pub prefix: &'static str,
}

impl<'a> Roll<'a> {
    /// The id of one of its steps.
    pub fn id(&self, step: &str) -> String {
        format!("{}{step}", self.prefix)
    }

    /// Whether an interrupted run hasn't uncordoned this node.
    pub fn has_cordoned(&self, name: &NodeName) -> bool {
        self.live.nodes.get(name).is_some_and(|node| node.cordoned)
    }

    /// All nodes, control planes before workers. In both groups, urgent ones and those that an interrupted run left cordoned
    /// come first, and the rest follows the inventory's order.
    pub fn order(&self, is_urgent: impl Fn(&NodeName) -> bool) -> Vec<NodeName> {
        let mut nodes: Vec<&NodeSpec> = self.spec.nodes.iter().collect();
        nodes.sort_by_key(|node| (!node.is_control_plane(), !is_urgent(&node.name) && !self.has_cordoned(&node.name)));
        nodes.into_iter().map(|node| node.name.clone()).collect()
    }

    /// The steps before and after a restart of a control plane's servers.
    pub fn around(&self, node: &'a NodeSpec) -> Away<'a> {
        Away { spec: self.spec, node, prefix: self.prefix }
    }

    /// Cordons a node and evicts its pods.
    pub fn drain(&self, node: &NodeName) -> Item {
        let policy = self.terms.drain;
        let drain = ClusterOp::Drain { node: node.clone(), returns: true, policy };
        let drain = op::cluster("node.drain", format!("drain {node}"), drain, policy.timeout.seconds());
        let forced = match policy.on_blocked {
            OnBlocked::Force => format!(" or deleted after {}", policy.timeout),
            OnBlocked::Abort => String::new(),
        };
        let disrupts = Some(format!("its pods are evicted{forced}, and it is out of service for a minute or two"));
        let wait = super::storage_wait(self.spec, self.live.nodes.get(node));
        let ops = wait.into_iter().chain([cordon(node), drain.needs_turn()]).collect();
        let change = Change { diff: vec![], ops, disrupts };
        item(&self.id("drain"), "its pods run elsewhere", Verdict::Change(change))
    }

    /// Only cordons a node. One that isn't Ready can't stop its pods, so a drain would never end.
    fn cordon(&self, node: &NodeName) -> Item {
        runs(&self.id("cordon"), "it gets no new pods", vec![cordon(node)])
    }

    pub fn uncordon(&self, node: &NodeName) -> Item {
        let op =
            op::cluster("node.uncordon", format!("uncordon {node}"), ClusterOp::Uncordon { node: node.clone() }, 60);
        runs(&self.id("uncordon"), "it accepts pods again", vec![op])
    }
}

/// The plan while the cluster doesn't answer. The run tries again for a while, because its only control plane may be booting.
/// It doesn't if the cause is known, and `remedy` says what to do about it.
pub fn unknown_state(prefix: &str, reason: &str, remedy: Option<&str>) -> Plan {
    let refusal = Refusal::unknown_state(
        format!("the cluster's state is unknown: {reason}"),
        remedy.unwrap_or("start the control planes, or wait until they have booted; `kbootstrap status` shows them"),
    );
    let items = vec![checked(&format!("{prefix}cluster"), "the cluster answers", Some(refusal))];
    Plan { chains: vec![Chain { owner: Owner::Cluster, items }], settling: remedy.is_none(), ..Plan::default() }
}

fn cordon(node: &NodeName) -> Op {
    op::cluster("node.cordon", format!("cordon {node}"), ClusterOp::Cordon { node: node.clone() }, 60)
}
