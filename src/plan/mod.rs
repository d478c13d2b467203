//! Planning: makes plans from the wanted and the observed state. Pure.

pub mod away;
mod basis;
mod build;
pub mod capacity;
pub mod check;
pub mod convert;
pub mod damage;
pub mod defrag;
pub mod encryption;
pub mod expand;
pub mod expiry;
pub mod fence;
mod firewall;
pub mod fixed;
pub mod layout;
pub mod newer;
pub mod patch;
pub mod pending;
pub mod propose;
pub mod reboot;
pub mod recover;
pub mod remove;
pub mod renew;
pub mod repair;
pub mod reset;
pub mod restore;
pub mod roll;
pub mod rotate;
mod scope;
pub(crate) mod signing_keys;
mod turn;
pub mod upgrade;
mod values;
pub mod volumes;

pub use basis::{identity, leader};
pub use build::{Input, build};
pub use scope::{Move, Scope};

use crate::{
    model::{
        run::{
            op::{ClusterOp, Op},
            plan::{Chain, Gate, Item, Owner, Plan, Refusal, Verdict},
            step::StepId,
        },
        spec::cluster::ClusterSpec,
        state::{facts::Kubernetes, live::LiveNode},
        value::{
            hex::Hex,
            name::{ClusterName, NodeName},
        },
    },
    step::op,
};

/// An item that isn't from a playbook.
fn item(step: &str, title: &str, verdict: Verdict) -> Item {
    Item::new(StepId::new(step), title, verdict)
}

/// The item of a step that always runs these ops.
fn runs(step: &str, title: &str, ops: Vec<Op>) -> Item {
    item(step, title, op::change(Vec::new(), ops))
}

/// The op that waits for the storage system before a node is cordoned. Afterwards, the node itself may be what that waits for.
fn storage_wait(spec: &ClusterSpec, node: Option<&LiveNode>) -> Option<Op> {
    let wait = spec.drain_wait.as_ref().filter(|_| node.is_some_and(|node| !node.is_left_cordoned()))?;
    let call = ClusterOp::Await(wait.clone());
    Some(op::cluster("storage.wait", format!("wait until {wait}"), call, wait.timeout.seconds()))
}

/// The line in a diff and the op that delete the Node object of a machine that is gone.
fn delete_node(name: &NodeName, node: &LiveNode) -> (String, Op) {
    let call = ClusterOp::DeleteNode { node: name.clone(), machine_id: Some(node.machine_id.clone()) };
    (format!("- Node/{name}"), op::cluster("node.delete", format!("delete node {name}"), call, 60))
}

/// The item of a check: satisfied if there is no reason to refuse.
fn checked(step: &str, title: &str, refusal: Option<Refusal>) -> Item {
    item(step, title, refusal.map_or(Verdict::Satisfied, Verdict::Refused))
}

/// A node's items. Empty if the node isn't planned for.
fn items_of<'a>(chains: &'a mut [Chain], node: &NodeName) -> &'a mut [Item] {
    let chain = chains.iter_mut().find(|chain| matches!(&chain.owner, Owner::Node(name) if name == node));
    chain.map(|chain| chain.items.as_mut_slice()).unwrap_or_default()
}

/// No change starts before the preflight checks of all nodes have passed.
fn after_preflight(plan: &mut Plan) {
    for chain in &mut plan.chains {
        if let Some(item) = chain.items.iter_mut().find(|item| item.verdict.is_change()) {
            item.waits.push(Gate::AllPreflightPassed);
        }
    }
}

/// Whether a machine may be changed for the cluster with this name and id: not if it belongs to another one, or to one
/// that kbootstrap didn't create.
fn guard(there: &Kubernetes, cluster: Option<(&ClusterName, Hex<16>)>, hint: &str) -> Verdict {
    match (&there.identity, cluster) {
        (Some(its), Some((name, id))) if its.id != id => {
            op::refused(format!("the machine belongs to cluster {} ({}), not to {name} ({id})", its.name, its.id), hint)
        }
        (None, _) if there.has_state() => op::refused(
            "this machine has a Kubernetes that kbootstrap didn't install",
            "remove it with the tool that installed it (kubeadm reset), or remove the machine from the inventory",
        ),
        _ => Verdict::Satisfied,
    }
}
