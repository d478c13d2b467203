//! The plan: one chain per node and one for the cluster, with every step, satisfied or not. A run does exactly what the plan
//! shows; it never computes the plan again.

use std::fmt;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::{
    op::{ClusterOp, Finding, Impact, Late, Op, Work},
    step::StepId,
};
use crate::model::value::{hex::hex, name::NodeName};

/// Everything that a run will do, and everything that is already as wanted.
#[derive(Clone, Debug, Default)]
pub struct Plan {
    /// Node chains in inventory order, then the cluster's chain.
    pub chains: Vec<Chain>,
    /// Findings that the plan doesn't act on: a node that is missing in the inventory, an unreachable worker.
    pub notices: Vec<Notice>,
    /// How many workers may fail in a rolling change before no new batch starts.
    pub max_failed: usize,
    /// Whether refusals may disappear within a minute, because an interrupted run has just restarted something.
    pub settling: bool,
    pub extent: Extent,
}

/// How much of the wanted state a plan reaches. After one that isn't whole, the command plans again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Extent {
    #[default]
    Whole,
    /// A part is left out for now, such as restarts of etcd members until the others are a healthy majority.
    Postpones,
    /// It's only about etcd's members, and needs no API.
    Repair,
}

/// Who owns a chain.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Owner {
    Node(NodeName),
    Cluster,
}

/// The items of one owner, in playbook order.
#[derive(Clone, Debug)]
pub struct Chain {
    pub owner: Owner,
    pub items: Vec<Item>,
}

/// One step of one owner, with its verdict.
#[derive(Clone, Debug)]
pub struct Item {
    pub step: StepId,
    pub title: String,
    pub verdict: Verdict,
    /// Gates that must be open before this item's ops start.
    pub waits: Vec<Gate>,
    /// The gates that this item opens when it is done or already satisfied.
    pub opens: Opens,
    /// The turn that this item is part of, named by the gate at its end. Nodes of a batch share a turn.
    pub turn: Option<Gate>,
}

/// The gates of an item. They can only be added, so that no part of a planner takes away what another one waits for.
#[derive(Clone, Debug, Default)]
pub struct Opens(Vec<Gate>);

impl Opens {
    pub fn add(&mut self, gate: Gate) {
        if !self.contains(&gate) {
            self.0.push(gate);
        }
    }

    pub fn contains(&self, gate: &Gate) -> bool {
        self.0.contains(gate)
    }

    pub fn gates(&self) -> &[Gate] {
        &self.0
    }
}

/// The result of comparing a step with the observation.
#[derive(Clone, Debug)]
pub enum Verdict {
    Satisfied,
    /// Not as wanted; these ops change it.
    Change(Change),
    /// Read-only ops that a run performs before any change.
    Probe(Vec<Op>),
    /// Not as wanted, and kbootstrap won't change it. Nothing runs while the plan contains a refusal.
    Refused(Refusal),
    /// The node didn't answer, so the step's state is unknown.
    Unknown(String),
}

/// A change and how to show it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Change {
    /// Lines for the user: `- old`, `+ new`, `! rejected manifest`, or a plain remark.
    pub diff: Vec<String>,
    pub ops: Vec<Op>,
    /// What the change disrupts. Such a change needs confirmation.
    pub disrupts: Option<String>,
}

/// Why a plan can't run, and what to do about it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Refusal {
    pub reason: String,
    pub hint: String,
    #[serde(skip)]
    pub cause: RefusalCause,
}

/// What a refusal is about, as far as the engine must know.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RefusalCause {
    /// Something that is wrong with this step.
    Step,
    /// Only that the cluster's state is unknown. The engine reports that once for all steps.
    UnknownState,
}

impl Refusal {
    pub fn new(reason: impl Into<String>, hint: impl Into<String>) -> Self {
        Self { reason: reason.into(), hint: hint.into(), cause: RefusalCause::Step }
    }

    /// A refusal only because the cluster's state is unknown.
    pub fn unknown_state(reason: impl Into<String>, hint: impl Into<String>) -> Self {
        Self { cause: RefusalCause::UnknownState, ..Self::new(reason, hint) }
    }
}

/// A remark about the whole plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Notice {
    pub node: Option<NodeName>,
    pub text: String,
    pub hint: Option<String>,
}

impl Notice {
    /// The notice of a plan for a cluster whose state is unknown.
    pub fn unknown_state(reason: &str) -> Self {
        let hint = "kbootstrap never initializes, resets or removes anything while the state is unknown";
        Self { node: None, text: format!("the cluster's state is unknown: {reason}"), hint: Some(hint.to_owned()) }
    }

    /// Whether this is the notice that a node, or the cluster, didn't answer for this reason.
    pub fn is_silence_of(&self, owner: &Owner, reason: &str) -> bool {
        match owner {
            Owner::Node(node) => self.node.as_ref() == Some(node) && self.text == reason,
            Owner::Cluster => *self == Self::unknown_state(reason),
        }
    }
}

/// Everything that a chain can wait for. There are no other dependencies.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Gate {
    /// All preflight probes have passed.
    AllPreflightPassed,
    /// The first control plane has the CAs and the cluster's identity on disk.
    Founded,
    /// All members that form etcd as a service have started, so there is a quorum for an API server. Several items open this
    /// gate.
    MembersStarted,
    /// The first control plane's API server answers, and init is done.
    ApiAnswers,
    /// This node has joined or changed, so the next one may start.
    Turn(NodeName),
    /// This worker's kubelet has restarted, so the next one may.
    Kubelet(NodeName),
    /// This node's local proxy forwards to the wanted API servers.
    Proxy(NodeName),
    /// Every node chain has ended, successfully or not.
    NodesSettled,
    /// The nodes of this group have their images and packages, so the next group may download. Several items open this gate.
    Downloaded(usize),
    /// All nodes have what can be prepared in advance: package sources, images, backups. Several items open this gate, and it
    /// opens when all of them are done.
    Prepared,
    /// The cluster has a record of the nodes that will reboot.
    Recorded,
    /// This control plane's API server, controllers and etcd are changed and healthy, so the next control plane may start.
    Served(NodeName),
    /// The rolling change is done on this control plane, so the next node may start.
    Rolled(NodeName),
    /// The rolling change is done on all workers of this batch. Several items open this gate.
    Batch(usize),
    /// Every control plane has finished this part of a key change for Secrets. Several items open this gate.
    Keys(KeysGate),
}

/// The parts of changing the keys that encrypt Secrets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum KeysGate {
    /// Nodes that join later get the wanted flags.
    Configured,
    Readable,
    Kept,
    Writing,
    Rewritten,
}

impl fmt::Display for Gate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Gate::AllPreflightPassed => f.write_str("the preflight checks of all nodes"),
            Gate::Founded => f.write_str("the cluster's CAs"),
            Gate::MembersStarted => f.write_str("all etcd members to start"),
            Gate::ApiAnswers => f.write_str("the API to answer"),
            Gate::Kubelet(node) => write!(f, "the kubelet on {node}"),
            Gate::Proxy(node) => write!(f, "the local proxy on {node}"),
            Gate::NodesSettled => f.write_str("all nodes"),
            Gate::Downloaded(_) => f.write_str("downloads on other nodes"),
            Gate::Prepared => f.write_str("images, packages and backups on all nodes"),
            Gate::Recorded => f.write_str("the record of this reboot"),
            Gate::Served(node) => write!(f, "the API server on {node}"),
            Gate::Turn(node) | Gate::Rolled(node) => write!(f, "{node} to finish"),
            Gate::Batch(batch) => write!(f, "workers of batch {}", batch + 1),
            Gate::Keys(part) => f.write_str(match part {
                KeysGate::Configured => "the kubeadm configuration",
                KeysGate::Readable => "all API servers to support the new key",
                KeysGate::Kept => "a backup with the new key on all control planes",
                KeysGate::Writing => "all API servers to use the new key",
                KeysGate::Rewritten => "all Secrets to be rewritten",
            }),
        }
    }
}

impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Owner::Node(node) => write!(f, "{node}"),
            Owner::Cluster => f.write_str("cluster"),
        }
    }
}

impl Chain {
    /// The first item whose state is unknown, with the reason. Such a chain fails before it does anything.
    pub fn unknown(&self) -> Option<(&Item, &str)> {
        self.items.iter().find_map(|item| match &item.verdict {
            Verdict::Unknown(why) => Some((item, why.as_str())),
            _ => None,
        })
    }
}

impl Item {
    /// Whether it runs the health check.
    pub fn checks_health(&self) -> bool {
        self.verdict.ops().iter().any(|op| matches!(op.work, Work::Cluster(ClusterOp::HealthCheck { .. })))
    }

    /// An item without gates.
    pub fn new(step: StepId, title: impl Into<String>, verdict: Verdict) -> Self {
        Self { step, title: title.into(), verdict, waits: Vec::new(), opens: Opens::default(), turn: None }
    }

    /// Whether one of its ops has this impact.
    pub fn has(&self, impact: Impact) -> bool {
        self.verdict.ops().iter().any(|op| op.impact == impact)
    }

    /// Whether it changes something that is in use.
    pub fn disrupts(&self) -> bool {
        matches!(&self.verdict, Verdict::Change(change) if change.disrupts.is_some())
    }

    /// Whether it restarts an etcd member. One that joins disrupts nothing.
    pub fn restarts_member(&self) -> bool {
        self.has(Impact::StopsMember) && self.disrupts()
    }
}

impl Verdict {
    /// The ops that a run would perform.
    pub fn ops(&self) -> &[Op] {
        match self {
            Verdict::Change(change) => &change.ops,
            Verdict::Probe(ops) => ops,
            Verdict::Satisfied | Verdict::Refused(_) | Verdict::Unknown(_) => &[],
        }
    }

    pub fn is_change(&self) -> bool {
        matches!(self, Verdict::Change(_))
    }
}

impl Change {
    /// The late inputs of all ops, without duplicates.
    pub fn late(&self) -> Vec<Late> {
        let mut all: Vec<Late> = self.ops.iter().flat_map(Op::inputs).copied().collect();
        all.sort();
        all.dedup();
        all
    }
}

impl Plan {
    pub fn items(&self) -> impl Iterator<Item = (&Owner, &Item)> {
        self.chains.iter().flat_map(|chain| chain.items.iter().map(move |item| (&chain.owner, item)))
    }

    /// Whether this run writes what is created only once, such as CAs, to the leader's disk. Otherwise it exists there already.
    pub fn founds(&self) -> bool {
        self.items().any(|(_, item)| item.opens.contains(&Gate::Founded))
    }

    /// Whether a run would change anything.
    pub fn has_changes(&self) -> bool {
        self.items().any(|(_, item)| item.verdict.is_change())
    }

    /// All refusals with their owners.
    pub fn refusals(&self) -> impl Iterator<Item = (&Owner, &Item, &Refusal)> {
        self.items().filter_map(|(owner, item)| match &item.verdict {
            Verdict::Refused(refusal) => Some((owner, item, refusal)),
            _ => None,
        })
    }

    /// How many manifests the API server rejects. A run repairs the cluster first, and then fails.
    pub fn rejections(&self) -> usize {
        let rejected = |op: &Op| match op.finding {
            Finding::Rejected(count) => count,
            Finding::Differences | Finding::Symptoms => 0,
        };
        self.items().flat_map(|(_, item)| item.verdict.ops()).map(rejected).sum()
    }

    /// Nodes that didn't answer.
    pub fn unknown(&self) -> Vec<&NodeName> {
        self.chains
            .iter()
            .filter(|chain| chain.unknown().is_some())
            .filter_map(|chain| match &chain.owner {
                Owner::Node(node) => Some(node),
                Owner::Cluster => None,
            })
            .collect()
    }

    /// SHA-256 (hex) over owners, steps, ops and diffs. The same op may overwrite something that the reviewer never saw, so the
    /// diffs count, too, unless they report symptoms.
    pub fn digest(&self) -> String {
        let mut hash = Sha256::new();
        for (owner, item) in self.items() {
            hash.update(format!("{owner}\0{}\0", item.step));
            for op in item.verdict.ops() {
                hash.update(op.digest());
            }
            if let Verdict::Change(Change { diff, ops, disrupts }) = &item.verdict
                && !ops.iter().any(|op| op.finding == Finding::Symptoms)
            {
                diff.iter().chain(disrupts).for_each(|line| hash.update(format!("{line}\0")));
            }
        }
        hex(&hash.finalize())
    }
}
