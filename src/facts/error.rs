//! Why a node's answer can't be used.

/// Something on a node could not be read, or its answer is invalid. Then the whole answer is discarded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("can't read {domain}: {problem}")]
pub struct FactError {
    /// What should have been read: `packages`, `links` …
    pub domain: String,
    /// The cause, if possible as reported by the program that failed.
    pub problem: String,
    /// What the operator can do about it.
    pub hint: Option<String>,
    /// The node changed while it was read, so another attempt may work.
    pub is_transient: bool,
}

impl FactError {
    /// An error without a hint.
    pub fn new(domain: impl Into<String>, problem: impl Into<String>) -> Self {
        Self { domain: domain.into(), problem: problem.into(), hint: None, is_transient: false }
    }

    /// Marks it as transient.
    pub fn transient(self) -> Self {
        Self { is_transient: true, ..self }
    }

    /// Adds a hint.
    pub fn hint(mut self, hint: impl Into<String>) -> Self {
        self.hint = Some(hint.into());
        self
    }
}
