//! `kbootstrap.facts/v1`: the facts of the nodes.

use serde::Serialize;

use crate::model::{
    spec::node::NodeSpec,
    state::{facts, observe::Observation},
};

/// The whole document.
#[derive(Debug, Serialize)]
pub struct Document<'a> {
    schema: &'static str,
    /// In the inventory's order.
    nodes: Vec<Node<'a>>,
}

#[derive(Debug, Serialize)]
struct Node<'a> {
    name: &'a str,
    role: &'static str,
    address: String,
    /// Null if the node didn't answer, or its answer couldn't be parsed.
    facts: Option<&'a facts::Facts>,
    /// Why there are no facts.
    error: Option<&'a str>,
    hint: Option<&'a str>,
}

impl<'a> Document<'a> {
    /// The document for these nodes.
    pub fn of(nodes: impl IntoIterator<Item = (&'a NodeSpec, &'a Observation)>) -> Self {
        Self { schema: "kbootstrap.facts/v1", nodes: nodes.into_iter().map(|(spec, seen)| node(spec, seen)).collect() }
    }
}

fn node<'a>(spec: &'a NodeSpec, observation: &'a Observation) -> Node<'a> {
    let (facts, error, hint) = match observation {
        Observation::Seen(seen) => (Some(&seen.facts), None, None),
        Observation::Unknown { error, hint } => (None, Some(error.as_str()), hint.as_deref()),
    };
    Node { name: spec.name.as_str(), role: spec.role.as_str(), address: spec.address.to_string(), facts, error, hint }
}
