//! Events as plain lines, for CI and logs. Each starts with the node's name.

use std::{collections::BTreeMap, fmt::Display};

use super::{indented, seconds};
use crate::model::run::{
    event::{Event, Failure, Outcome, Stamped},
    plan::Plan,
};

/// The titles of the plan's steps.
pub struct Titles {
    steps: BTreeMap<String, String>,
    width: usize,
}

impl Titles {
    pub fn of(plan: &Plan) -> Self {
        let steps = plan.items().map(|(_, item)| (item.step.to_string(), item.title.clone())).collect();
        let width = plan.chains.iter().map(|chain| chain.owner.to_string().len()).max().unwrap_or(0);
        Self { steps, width }
    }

    pub fn title(&self, step: &str) -> String {
        self.steps.get(step).cloned().unwrap_or_else(|| step.to_owned())
    }

    /// The name of an owner, as wide as the longest one.
    pub fn name(&self, owner: impl Display) -> String {
        format!("{:width$}", owner.to_string(), width = self.width)
    }

    /// The line of an event; `None` for events that aren't shown.
    pub fn line(&self, stamped: &Stamped) -> Option<String> {
        let line = match &stamped.event {
            Event::RunStarted { .. }
            | Event::StepStarted { .. }
            | Event::OpStarted { .. }
            | Event::OpFinished { .. }
            | Event::ChainFinished { .. }
            | Event::RunFinished { .. } => return None,
            Event::StepFinished { outcome: Outcome::Satisfied, .. } => return None,
            Event::StepFinished { owner, step, seconds: took, .. } => {
                format!("{}  {}  {}", self.name(owner), self.title(step.as_str()), seconds(*took))
            }
            Event::Waiting { owner, gate, .. } => format!("{}  waiting for {gate}", self.name(owner)),
            Event::Remark { owner, text, .. } => format!("{}  {text}", self.name(owner)),
            Event::Reconnecting { node, error, attempt } => {
                format!("{node}  connection lost, reconnecting (attempt {attempt}): {error}")
            }
            Event::Failed { owner, failure } => return Some(failed(&self.name(owner), failure)),
        };
        Some(format!("{:>6.1}  {}", stamped.at, indented(&line, 8)))
    }
}

/// A failure in full: node, step, what was attempted, the cause, the last lines of output, and a hint.
pub fn failed(name: &str, failure: &Failure) -> String {
    let cause = indented(&failure.cause, 4);
    let mut text = format!("{name}  FAILED at {}: {}: {cause}", failure.step, failure.what);
    for line in &failure.stderr {
        text.push_str(&format!("\n{name}    | {line}"));
    }
    if let Some(hint) = &failure.hint {
        text.push_str(&format!("\n{name}    hint: {}", indented(hint, 4)));
    }
    text
}
