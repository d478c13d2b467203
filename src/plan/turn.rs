//! Turns: nodes change one at a time, or in batches.

use crate::model::run::plan::{Gate, Item};

/// Gives turns to nodes, in the order of the calls. A turn starts when the previous one is over.
#[derive(Default)]
pub struct Turns {
    /// What the current turn waits for.
    previous: Option<Gate>,
    /// Opens when the current turn is over.
    current: Option<Gate>,
}

impl Turns {
    /// The first turn waits for this gate.
    pub fn after(gate: Gate) -> Self {
        Self { previous: None, current: Some(gate) }
    }

    /// Gives a node its turn: from the first change that needs it to the last one, which opens the gate. A node without
    /// such a change is skipped. Successive nodes with the same gate are a batch, and share a turn.
    pub fn add(&mut self, items: &mut [Item], needs_turn: impl Fn(&Item) -> bool, gate: Gate) {
        let needs_turn = |item: &Item| item.verdict.is_change() && needs_turn(item);
        let Some(first) = items.iter().position(needs_turn) else { return };
        let last = items.iter().rposition(needs_turn).expect("there is a first");
        if self.current.as_ref() != Some(&gate) {
            self.previous = self.current.replace(gate.clone());
        }
        let previous = self.previous.clone().filter(|gate| !items[first].waits.contains(gate));
        items[first].waits.extend(previous);
        items[first..=last].iter_mut().for_each(|item| item.turn = Some(gate.clone()));
        items[last].opens.add(gate);
    }

    /// What everything after the turns so far waits for.
    pub fn end(&self) -> Option<Gate> {
        self.current.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::run::plan::{Change, Verdict},
        plan::item,
    };

    fn change(step: &str) -> Item {
        item(step, "", Verdict::Change(Change::default()))
    }

    fn turn(node: &str) -> Gate {
        Gate::Turn(node.parse().unwrap())
    }

    #[test]
    fn a_turn_lasts_from_the_first_change_that_needs_it_to_the_last() {
        let satisfied = item("restart", "", Verdict::Satisfied);
        let mut items = [satisfied, change("download"), change("restart"), change("check"), change("restart")];
        Turns::after(Gate::Prepared).add(&mut items, |item| item.step.as_str() == "restart", turn("cp1"));
        assert_eq!(items.each_ref().map(|item| item.turn.is_some()), [false, false, true, true, true]);
        let gates = items.map(|item| (item.waits, item.opens.gates().to_vec()));
        let idle = || (vec![], vec![]);
        let (first, last) = ((vec![Gate::Prepared], vec![]), (vec![], vec![turn("cp1")]));
        assert_eq!(gates, [idle(), idle(), first, idle(), last]);
    }

    #[test]
    fn a_node_waits_for_the_previous_one_that_changes() {
        let mut turns = Turns::default();
        assert_eq!(turns.end(), None);
        let waits = ["cp1", "cp2", "cp3"].map(|node| {
            let verdict = if node == "cp2" { Verdict::Satisfied } else { Verdict::Change(Change::default()) };
            let mut items = [item("restart", "", verdict)];
            turns.add(&mut items, |_| true, turn(node));
            items[0].waits.clone()
        });
        assert_eq!(waits, [vec![], vec![], vec![turn("cp1")]]);
        assert_eq!(turns.end(), Some(turn("cp3")));
    }

    #[test]
    fn a_batch_shares_a_turn() {
        let mut turns = Turns::after(turn("cp1"));
        let waits = [0, 0, 1, 1].map(|batch| {
            let mut items = [change("restart")];
            turns.add(&mut items, |_| true, Gate::Batch(batch));
            assert_eq!(items[0].opens.gates(), [Gate::Batch(batch)]);
            items[0].waits.clone()
        });
        assert_eq!(waits, [[turn("cp1")], [turn("cp1")], [Gate::Batch(0)], [Gate::Batch(0)]]);
        assert_eq!(turns.end(), Some(Gate::Batch(1)));
    }
}
