//! The result of a run.

use crate::model::run::{
    event::{Failure, Outcome},
    plan::Owner,
};

/// The result of one chain.
#[derive(Clone, Debug)]
pub struct ChainReport {
    pub owner: Owner,
    pub outcome: Outcome,
    pub changed: usize,
    pub seconds: f64,
    pub failure: Option<Failure>,
}

/// The results of all chains.
#[derive(Clone, Debug)]
pub struct Report {
    pub chains: Vec<ChainReport>,
    pub seconds: f64,
}

impl Report {
    pub fn new(chains: Vec<ChainReport>, seconds: f64) -> Self {
        Self { chains, seconds }
    }

    /// Whether Ctrl-C stopped any chain.
    pub fn was_stopped(&self) -> bool {
        self.chains.iter().any(|chain| chain.outcome == Outcome::NotReached)
    }

    /// Whether any chain failed, was blocked or was stopped.
    pub fn failed(&self) -> bool {
        self.chains.iter().any(|chain| !matches!(chain.outcome, Outcome::Satisfied | Outcome::Changed))
    }
}
