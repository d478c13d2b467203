//! Where the scheduler may put a pod, apart from its requests. The types read the API's JSON.

use std::collections::BTreeMap;
use std::fmt;

use serde::Deserialize;

use crate::model::run::op::NodeTaint;

pub type Labels = BTreeMap<String, String>;

pub const HOSTNAME: &str = "kubernetes.io/hostname";

/// A requirement for a label.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Requirement {
    key: String,
    operator: String,
    values: Vec<String>,
}

impl Requirement {
    fn holds(&self, value: Option<&str>) -> bool {
        let is_listed = self.values.iter().any(|listed| Some(listed.as_str()) == value);
        let numbers = || value?.parse::<i64>().ok().zip(self.values.first()?.parse::<i64>().ok());
        match self.operator.as_str() {
            "In" => is_listed,
            "NotIn" => !is_listed,
            "Exists" => value.is_some(),
            "DoesNotExist" => value.is_none(),
            "Gt" => numbers().is_some_and(|(own, limit)| own > limit),
            "Lt" => numbers().is_some_and(|(own, limit)| own < limit),
            // A node's volume is rather named than missed.
            _ => true,
        }
    }

    fn holds_for(&self, labels: &Labels) -> bool {
        self.holds(labels.get(&self.key).map(String::as_str))
    }
}

/// The required node affinity of a pod or a volume.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct NodeSelector {
    #[serde(rename = "nodeSelectorTerms")]
    terms: Vec<Term>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Term {
    match_expressions: Vec<Requirement>,
    /// The only field is the node's name.
    match_fields: Vec<Requirement>,
}

impl NodeSelector {
    /// All requirements of one term must hold, and an empty term selects nothing.
    pub fn selects(&self, node: &str, labels: &Labels) -> bool {
        self.terms.iter().any(|Term { match_expressions, match_fields }| {
            !(match_expressions.is_empty() && match_fields.is_empty())
                && match_expressions.iter().all(|rule| rule.holds_for(labels))
                && match_fields.iter().all(|rule| rule.holds(Some(node)))
        })
    }

    /// The values that it asks for. Those of a local volume include the name of its node.
    pub fn values(&self) -> impl Iterator<Item = &String> {
        let rules = self.terms.iter().flat_map(|term| term.match_expressions.iter().chain(&term.match_fields));
        rules.filter(|rule| rule.operator == "In").flat_map(|rule| &rule.values)
    }

    /// Whether it selects a node by its name, and no other.
    pub fn is_tied_to(&self, node: &str) -> bool {
        let [term] = self.terms.as_slice() else { return false };
        let mut rules = term.match_expressions.iter().chain(&term.match_fields);
        rules.any(|rule| rule.operator == "In" && rule.values == [node])
    }
}

/// Selects pods by their labels.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Selector {
    match_labels: Labels,
    match_expressions: Vec<Requirement>,
}

impl Selector {
    pub fn selects(&self, labels: &Labels) -> bool {
        has_all(labels, &self.match_labels) && self.match_expressions.iter().all(|rule| rule.holds_for(labels))
    }
}

fn has_all(labels: &Labels, wanted: &Labels) -> bool {
    wanted.iter().all(|(key, value)| labels.get(key) == Some(value))
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Toleration {
    key: String,
    operator: String,
    value: String,
    effect: String,
}

impl Toleration {
    fn tolerates(&self, taint: &NodeTaint) -> bool {
        let is_value =
            ["", "Equal"].contains(&self.operator.as_str()) && self.value == taint.value.as_deref().unwrap_or_default();
        (self.effect.is_empty() || self.effect == taint.effect)
            && (self.key.is_empty() || self.key == taint.key)
            && (self.operator == "Exists" || is_value)
    }
}

/// A term of a required anti-affinity between pods.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Avoided {
    pub topology_key: String,
    label_selector: Option<Selector>,
    namespaces: Vec<String>,
    /// Counts as all namespaces.
    namespace_selector: Option<Selector>,
}

impl Avoided {
    /// Whether a pod in the namespace `own` must not share a node with this other one.
    pub fn selects(&self, own: &str, namespace: &str, labels: &Labels) -> bool {
        let is_named =
            self.namespaces.iter().any(|it| it == namespace) || self.namespaces.is_empty() && own == namespace;
        (is_named || self.namespace_selector.is_some())
            && self.label_selector.as_ref().is_some_and(|selector| selector.selects(labels))
    }
}

/// A rule that only the scheduler can evaluate. The stricter ones come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rule {
    /// A required pod affinity on the host name.
    SameNode,
    PodAffinity,
    ZoneAntiAffinity,
    ZoneSpread,
    DeviceClaim,
    /// A spread constraint on the host name that also counts nodes which the pod can't use, such as control planes.
    AllNodesSpread,
    NodeSpread,
}

impl Rule {
    /// Whether it's unknown if the pod could run on another node.
    pub fn pins(self) -> bool {
        !matches!(self, Self::AllNodesSpread | Self::NodeSpread)
    }
}

impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::SameNode | Self::PodAffinity => "pod affinity",
            Self::ZoneAntiAffinity => "anti-affinity beyond one node",
            Self::ZoneSpread | Self::AllNodesSpread | Self::NodeSpread => "topology spread constraint",
            Self::DeviceClaim => "device claim",
        })
    }
}

/// The rules of one pod.
#[derive(Clone, Debug, Default)]
pub struct Placement {
    pub node_labels: Labels,
    /// Its own, and those of its volumes.
    pub selectors: Vec<NodeSelector>,
    pub tolerations: Vec<Toleration>,
    /// With their protocols.
    pub host_ports: Vec<(u16, String)>,
    /// Pods that must not be on the same node.
    pub avoids: Vec<Avoided>,
    /// The strictest of its other rules.
    pub unevaluated: Option<Rule>,
}

impl Placement {
    pub fn selects(&self, node: &str, labels: &Labels) -> bool {
        has_all(labels, &self.node_labels) && self.selectors.iter().all(|selector| selector.selects(node, labels))
    }

    /// The first taint that keeps the pod away.
    pub fn untolerated<'a>(&self, taints: &'a [NodeTaint]) -> Option<&'a NodeTaint> {
        let is_tolerated = |taint: &NodeTaint| self.tolerations.iter().any(|it| it.tolerates(taint));
        taints.iter().find(|taint| taint.effect != "PreferNoSchedule" && !is_tolerated(taint))
    }
}
