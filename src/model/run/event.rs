//! Events of a run, for the screen, the journal and `--output json`. They refer to the plan only by owner, step and op digest,
//! and their types can't hold secrets.

use serde::{Deserialize, Serialize};

use super::{
    plan::{Gate, Owner},
    step::StepId,
};
use crate::model::value::name::NodeName;

/// An event with its time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Stamped {
    /// Seconds since the run began.
    pub at: f64,
    #[serde(flatten)]
    pub event: Event,
}

/// What happened.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "event")]
pub enum Event {
    RunStarted {
        run: String,
        command: String,
        cluster: String,
        plan: String,
        operator: String,
        unix: u64,
    },
    /// The chain waits for a gate.
    Waiting {
        owner: Owner,
        step: StepId,
        gate: Gate,
    },
    StepStarted {
        owner: Owner,
        step: StepId,
    },
    OpStarted {
        owner: Owner,
        step: StepId,
        op: String,
    },
    OpFinished {
        owner: Owner,
        step: StepId,
        op: String,
        seconds: f64,
    },
    StepFinished {
        owner: Owner,
        step: StepId,
        outcome: Outcome,
        seconds: f64,
    },
    /// Something that a step reports although nothing went wrong.
    Remark {
        owner: Owner,
        step: StepId,
        text: String,
    },
    /// The connection was lost, and kbootstrap reconnects. The work on the node continues.
    Reconnecting {
        node: NodeName,
        error: String,
        attempt: u32,
    },
    Failed {
        owner: Owner,
        failure: Failure,
    },
    ChainFinished {
        owner: Owner,
        outcome: Outcome,
    },
    RunFinished {
        outcome: Outcome,
        seconds: f64,
    },
}

impl Event {
    /// The step that it's about.
    pub fn step(&self) -> Option<&StepId> {
        match self {
            Self::Waiting { step, .. }
            | Self::StepStarted { step, .. }
            | Self::OpStarted { step, .. }
            | Self::OpFinished { step, .. }
            | Self::StepFinished { step, .. }
            | Self::Remark { step, .. } => Some(step),
            Self::Failed { failure, .. } => Some(&failure.step),
            _ => None,
        }
    }
}

/// How a step, a chain or a run ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    Satisfied,
    Changed,
    Failed,
    /// A chain or step that it waited for failed: whose, and which step.
    BlockedBy {
        owner: Owner,
        step: StepId,
    },
    NotReached,
}

/// A failed op: where, what was tried, how it ended, what to do.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Failure {
    pub step: StepId,
    /// The op's description: "install containerd, runc".
    pub what: String,
    /// The cause: "exit status 100", "killed by signal KILL", "timed out after 300 s".
    pub cause: String,
    /// The last lines on standard error.
    pub stderr: Vec<String>,
    pub hint: Option<String>,
}
