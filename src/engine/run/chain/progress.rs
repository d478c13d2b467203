//! The events of a chain, and the gates that it opens or fails.

use std::sync::atomic::Ordering;

use super::{Blocker, End, Walk};
use crate::model::run::{
    event::{Event, Failure, Outcome},
    op::{Impact, Op},
    plan::{Gate, Item, Owner},
    step::StepId,
};

impl<'a> Walk<'a> {
    pub(super) fn begin(&self, item: &Item) {
        self.run.events.send(Event::StepStarted { owner: self.chain.owner.clone(), step: item.step.clone() });
    }

    pub(super) fn remark(&self, item: &Item, text: String) {
        let owner = self.chain.owner.clone();
        self.run.events.send(Event::Remark { owner, step: item.step.clone(), text });
    }

    pub(super) fn op_started(&self, item: &Item, op: &Op) {
        let owner = self.chain.owner.clone();
        self.run.events.send(Event::OpStarted { owner, step: item.step.clone(), op: op.digest() });
    }

    pub(super) fn op_finished(&self, item: &Item, op: &Op, seconds: f64) {
        let owner = self.chain.owner.clone();
        self.run.events.send(Event::OpFinished { owner, step: item.step.clone(), op: op.digest(), seconds });
    }

    /// Reports that an item is done, and opens its gates.
    pub(super) fn finished(&self, item: &Item, outcome: Outcome, seconds: f64) {
        self.report(item, outcome, seconds);
        self.open_gates(item);
    }

    pub(super) fn report(&self, item: &Item, outcome: Outcome, seconds: f64) {
        let owner = self.chain.owner.clone();
        self.run.events.send(Event::StepFinished { owner, step: item.step.clone(), outcome, seconds });
    }

    /// Opens an item's gates, except the one that `api_answers` opens.
    pub(super) fn open_gates(&self, item: &Item) {
        item.opens.gates().iter().filter(|gate| **gate != Gate::ApiAnswers).for_each(|gate| self.open(item, gate));
    }

    pub(super) fn open(&self, item: &Item, gate: &Gate) {
        if *gate == Gate::Founded {
            self.run.actions.founded();
        }
        if let Some(text) = self.forecast.done(gate) {
            self.remark(item, text);
        }
        self.opened.fetch_add(1, Ordering::Relaxed);
        self.gates.open(gate);
    }

    pub(super) fn failure(
        &self,
        item: &Item,
        op: &Op,
        cause: String,
        stderr: Vec<String>,
        hint: Option<String>,
    ) -> Failure {
        Failure { step: item.step.clone(), what: op.what.clone(), cause, stderr, hint }
    }

    /// Reports how the chain ended, and fails all gates that it can't open any more. Returns those that are forgiven
    /// instead, with the index of their item.
    pub(super) fn conclude(&mut self, end: &Result<(), End>) -> (Outcome, Vec<(usize, &'a Gate)>) {
        let (outcome, step) = match end {
            Ok(()) if self.chain.items.iter().any(|item| item.verdict.is_change()) => {
                return (Outcome::Changed, Vec::new());
            }
            Ok(()) => return (Outcome::Satisfied, Vec::new()),
            Err(End::Failed(failure)) => {
                let owner = self.chain.owner.clone();
                self.run.events.send(Event::Failed { owner, failure: failure.clone() });
                (Outcome::Failed, failure.step.clone())
            }
            Err(End::Blocked(Blocker { owner, step })) => {
                (Outcome::BlockedBy { owner: owner.clone(), step: step.clone() }, step.clone())
            }
            Err(End::Stopped) => (Outcome::NotReached, StepId::new("stopped")),
        };
        // Chains that wait for a blocked chain are told the original cause.
        let blocker = match end {
            Err(End::Blocked(blocker)) => blocker.clone(),
            _ => Blocker { owner: self.chain.owner.clone(), step },
        };
        let is_unknown = self.chain.unknown().is_some();
        if !self.preflight_told && !is_unknown && self.chain.owner != Owner::Cluster {
            self.gates.fail(&Gate::AllPreflightPassed, blocker.clone());
        }
        let items = &self.chain.items;
        // Its etcd member may be down now, so no other may follow.
        let stops_member = items.iter().any(|item| item.has(Impact::StopsMember));
        let forgivable = matches!(end, Err(End::Failed(_))) && !is_unknown && !stops_member;
        let gates =
            items.iter().enumerate().flat_map(|(at, item)| item.opens.gates().iter().map(move |gate| (at, gate)));
        let (opened, mut forgiven) = (self.opened.load(Ordering::Relaxed), Vec::new());
        for (number, (at, gate)) in gates.enumerate() {
            if forgivable && number >= opened && self.gates.forgives(gate) {
                forgiven.push((at, gate));
            } else {
                self.gates.fail(gate, blocker.clone());
            }
        }
        (outcome, forgiven)
    }

    /// Opens the gate of the item at this index for a worker whose failure is forgiven. The worker may have failed before its
    /// turn, so this waits for everything that it would have waited for. Otherwise the next batch would start too early.
    pub(super) async fn pass_on(&self, at: usize, gate: &Gate) {
        for earlier in self.chain.items[..=at].iter().flat_map(|item| &item.waits) {
            if let Err(blocker) = self.gates.wait(earlier).await {
                return self.gates.fail(gate, blocker);
            }
        }
        self.gates.open(gate);
    }
}
