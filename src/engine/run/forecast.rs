//! Estimates how long a run takes: before it starts, from earlier runs, and during a rolling update.

use std::{
    collections::BTreeSet,
    path::Path,
    sync::Mutex,
    time::{Duration, Instant},
};

use super::history;
use crate::model::run::{
    event::{Event, Outcome, Stamped},
    plan::{Gate, Plan},
    step::StepId,
};

/// How many earlier runs to compare with.
const RUNS: usize = 20;

/// How many seconds this plan will probably take: as long as the latest run with the same steps. If their numbers of nodes
/// differ, the most similar one counts. With more than twice or less than half of the nodes, a run tells nothing: in a
/// rolling update, each node adds to the time.
pub fn expected(journals: &Path, plan: &Plan) -> Option<f64> {
    let planned: Vec<&StepId> =
        plan.items().filter(|(_, item)| item.verdict.is_change()).map(|(_, item)| &item.step).collect();
    let wanted: BTreeSet<&StepId> = planned.iter().copied().collect();
    let similar = history::runs(journals).ok()?.into_iter().take(RUNS).filter_map(|run| {
        let events = history::read(journals, &run).ok()?;
        let Event::RunFinished { outcome: Outcome::Changed, seconds } = events.last()?.event else { return None };
        let changed: Vec<&StepId> = events.iter().filter_map(changed).collect();
        let found: BTreeSet<&StepId> = changed.iter().copied().collect();
        let is_similar = changed.len() <= 2 * planned.len() && planned.len() <= 2 * changed.len();
        (found == wanted && is_similar).then_some((changed.len().abs_diff(planned.len()), seconds))
    });
    similar.min_by_key(|(difference, _)| *difference).map(|(_, seconds)| seconds)
}

/// The step that has changed something.
fn changed(stamped: &Stamped) -> Option<&StepId> {
    match &stamped.event {
        Event::StepFinished { step, outcome: Outcome::Changed, .. } => Some(step),
        _ => None,
    }
}

/// An estimated time: `50 s`, `2 min`.
pub fn about(seconds: f64) -> String {
    match seconds {
        ..90.0 => format!("{:.0} s", seconds.max(1.0)),
        _ => format!("{:.0} min", seconds / 60.0),
    }
}

/// Counts the turns of a rolling update: the servers of each control plane, then each node. Other plans have no turns.
pub struct Forecast {
    total: usize,
    /// When the first turn started, and how many are done.
    state: Mutex<(Option<Instant>, usize)>,
}

/// Whether this gate opens at the end of a turn.
fn is_turn(gate: &Gate) -> bool {
    matches!(gate, Gate::Served(_) | Gate::Rolled(_) | Gate::Batch(_))
}

impl Forecast {
    pub fn of(plan: &Plan) -> Self {
        let turns = plan.items().flat_map(|(_, item)| item.opens.gates()).filter(|gate| is_turn(gate));
        Self { total: turns.count(), state: Mutex::new((None, 0)) }
    }

    /// Called when a chain passes a gate. The clock starts with the first turn, not with the preparations.
    pub fn passed(&self, gate: &Gate) {
        if *gate == Gate::Prepared || is_turn(gate) {
            self.state.lock().expect("the mutex is never poisoned").0.get_or_insert_with(Instant::now);
        }
    }

    /// Called when a gate opens. Returns a message if that ends a turn and others are left.
    pub fn done(&self, gate: &Gate) -> Option<String> {
        if !is_turn(gate) {
            return None;
        }
        let mut state = self.state.lock().expect("the mutex is never poisoned");
        state.1 += 1;
        let (began, done) = *state;
        let left = self.total.checked_sub(done).filter(|left| *left > 0)?;
        Some(words(began?.elapsed(), done, left))
    }
}

/// Assumes that the remaining turns take as long as those before.
fn words(took: Duration, done: usize, left: usize) -> String {
    let rest = about(took.as_secs_f64() / done as f64 * left as f64);
    format!("{done} of {} turns of the rolling update are done, about {rest} left", done + left)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        engine::{run::journal::Journal, tests::item},
        model::run::plan::{Chain, Change, Owner, Verdict},
    };

    #[test]
    fn similar_runs_tell_the_time() {
        let journals = tempfile::tempdir().unwrap();
        let owner = Owner::Node("w1".parse().unwrap());
        // Run, steps, outcome and seconds.
        for (run, steps, outcome, seconds) in [
            ("1", "join join", Outcome::Changed, 20.0),
            ("2", "join join join join", Outcome::Changed, 40.0),
            ("3", "init join", Outcome::Changed, 99.0),
            ("4", "join join", Outcome::Failed, 5.0),
        ] {
            let mut journal = Journal::create(journals.path(), run).unwrap();
            let mut write = |event| journal.write(&Stamped { at: 0.0, event }).unwrap();
            for step in steps.split(' ').map(StepId::new) {
                let owner = owner.clone();
                write(Event::StepFinished { owner, step, outcome: Outcome::Changed, seconds: 1.0 });
            }
            write(Event::RunFinished { outcome, seconds });
        }
        let expected = |steps: &[&str]| {
            let items = steps.iter().map(|step| item(step, Verdict::Change(Change::default()))).collect();
            let chain = Chain { owner: owner.clone(), items };
            expected(journals.path(), &Plan { chains: vec![chain], ..Plan::default() })
        };
        assert_eq!(expected(&["join"; 2]), Some(20.0));
        assert_eq!(expected(&["join"; 5]), Some(40.0));
        assert_eq!(expected(&["join"; 9]), None);
        assert_eq!(expected(&["join", "reset"]), None);
    }

    #[test]
    fn remaining_time_is_extrapolated() {
        assert_eq!(
            words(Duration::from_secs(60), 2, 1),
            "2 of 3 turns of the rolling update are done, about 30 s left"
        );
        assert_eq!(
            words(Duration::from_secs(60), 1, 7),
            "1 of 8 turns of the rolling update are done, about 7 min left"
        );
    }
}
