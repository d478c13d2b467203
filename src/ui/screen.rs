//! Shows the events of a run while it is running.

use super::{bars::Bars, lines::Titles, print};
use crate::model::run::event::{Event, Stamped};

/// How events are shown.
pub enum Screen {
    /// In place, on a terminal.
    Bars(Box<Bars>),
    /// A line on standard error for each finished step.
    Lines(Titles),
    /// Every event as a line of JSON on standard output (`kbootstrap.event/v1`).
    Json,
    /// Failures only.
    Quiet(Titles),
}

impl Screen {
    pub fn show(&self, event: &Stamped) {
        match self {
            Self::Bars(bars) => bars.show(event),
            Self::Lines(titles) => {
                if let Some(line) = titles.line(event) {
                    print::talk(&line);
                }
            }
            Self::Json => {
                // A closed pipe doesn't stop the run.
                if let Ok(line) = serde_json::to_string(&super::json::event(event)) {
                    let _ = print::json(&format!("{line}\n"));
                }
            }
            Self::Quiet(titles) => {
                if let (Event::Failed { .. }, Some(line)) = (&event.event, titles.line(event)) {
                    print::talk(&line);
                }
            }
        }
    }

    pub fn end(&self) {
        if let Self::Bars(bars) = self {
            bars.end();
        }
    }
}
