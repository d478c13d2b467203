//! What all judgements of one observation have in common, computed once.

use std::collections::BTreeMap;

use super::{Input, item};
use crate::{
    model::{
        run::plan::{Item, Refusal, Verdict},
        spec::{cluster::ClusterSpec, node::NodeSpec},
        state::{
            facts::{ClusterIdentity, Facts},
            live::{Cluster, Live},
            observe::{self, Observation, Seen},
        },
        value::name::NodeName,
    },
    pki,
    step::Context,
};

/// The wanted cluster, the current one, and what follows from all observed nodes.
pub struct Basis<'a> {
    spec: &'a ClusterSpec,
    cluster: &'a Cluster,
    /// Facts of every node that answered.
    pub facts: BTreeMap<NodeName, Facts>,
    /// The cluster's CA certificate, if any control plane has it. During a CA rotation, both.
    pub ca_crt: Option<String>,
    pub leader: NodeName,
    pub identity: Option<ClusterIdentity>,
}

impl<'a> Basis<'a> {
    pub fn of(input: &Input<'a>) -> Self {
        let facts = observe::facts(input.observations);
        Self {
            spec: input.spec,
            cluster: input.cluster,
            facts: facts.map(|(name, facts)| (name.clone(), facts.clone())).collect(),
            ca_crt: pki::union(control_planes(input).filter_map(|(_, seen)| seen.facts.kubernetes.ca_crt.as_deref())),
            leader: leader(input),
            identity: identity(input),
        }
    }

    /// What the steps of a node are judged with.
    pub fn context<'c>(&'c self, node: &'c NodeSpec, seen: &'c Seen) -> Context<'c> {
        Context {
            spec: self.spec,
            node,
            seen,
            cluster: self.cluster,
            facts: &self.facts,
            ca_crt: self.ca_crt.as_deref(),
            leader: &self.leader,
            identity: self.identity.as_ref(),
        }
    }

    /// A node's items. If the node didn't answer, one item with the reason. Empty if the node wasn't observed.
    pub fn items(
        &self,
        input: &Input<'_>,
        node: &NodeSpec,
        (step, title): (&str, &str),
        items: impl FnOnce(&Context<'_>) -> Vec<Item>,
    ) -> Vec<Item> {
        match input.observations.get(&node.name) {
            Some(Observation::Seen(seen)) => items(&self.context(node, seen)),
            Some(Observation::Unknown { error, .. }) => vec![item(step, title, Verdict::Unknown(error.clone()))],
            None => Vec::new(),
        }
    }
}

/// The control planes that answered, in the inventory's order.
pub fn control_planes<'a>(input: &Input<'a>) -> impl Iterator<Item = (&'a NodeSpec, &'a Seen)> {
    let observations = input.observations;
    input.spec.control_planes().filter_map(move |node| match observations.get(&node.name)? {
        Observation::Seen(seen) => Some((node, &**seen)),
        Observation::Unknown { .. } => None,
    })
}

/// Refuses a cluster with a control plane that isn't in the inventory, because commands that change all control planes would
/// leave it out.
pub fn refuse_unlisted(spec: &ClusterSpec, live: &Live) -> Option<Refusal> {
    let (name, _) = live.nodes.iter().find(|(name, node)| node.is_control_plane() && spec.node(name).is_none())?;
    Some(Refusal::new(
        format!("control plane {name} of the cluster isn't in the inventory"),
        format!("add {name} to the inventory, or remove it from the cluster"),
    ))
}

/// The control plane that is initialized, or that others join from. In a running cluster, the first one with a ready
/// API server. Otherwise one that already has the shared CAs from an interrupted run, or else the first in the
/// inventory.
pub fn leader(input: &Input<'_>) -> NodeName {
    let first = |wanted: fn(&Facts) -> bool| {
        control_planes(input).find(|(_, seen)| wanted(&seen.facts)).map(|(node, _)| node.name.clone())
    };
    let chosen = match input.cluster {
        Cluster::HalfFormed { node, .. } => Some(node.clone()),
        Cluster::Live(_) => first(|facts| facts.kubernetes.serves()),
        Cluster::Absent | Cluster::Unknown { .. } => first(|facts| !facts.kubernetes.shared_pki.is_empty()),
    };
    chosen
        .or_else(|| first(|_| true))
        .unwrap_or_else(|| input.spec.control_planes().next().expect("an inventory has a control plane").name.clone())
}

/// The cluster's identity, from the API or else from a control plane. A prepared worker's identity never counts. `None`
/// before it's created.
pub fn identity(input: &Input<'_>) -> Option<ClusterIdentity> {
    let known = input.cluster.live().and_then(|live| live.identity.clone());
    known.or_else(|| {
        let mut founded = control_planes(input).filter(|(_, seen)| !seen.facts.kubernetes.shared_pki.is_empty());
        founded.find_map(|(_, seen)| seen.facts.kubernetes.identity.clone())
    })
}
