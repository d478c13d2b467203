//! Walks through a plan in one order that its gates allow, and learns from it about all others.
//!
//! A span is a stretch of a chain that excludes others: a turn, or the time that an etcd member is down. Each chain and gate
//! carries the set of spans that have ended before it in every order. When a span starts, every span that the walk has started
//! before must be in that set. Otherwise there is an order in which the two overlap.
//!
//! Each item is visited once. Sets are only copied at gates, and have one bit for each span.

use std::collections::BTreeMap;

use super::{Fault, Place};
use crate::model::run::{
    op::Impact,
    plan::{Chain, Gate, Owner, Plan},
};

pub fn walk(plan: &Plan) -> Result<(), Fault> {
    let mut walk = Walk::new(plan);
    loop {
        while let Some(chain) = walk.ready.pop() {
            walk.advance(chain)?;
        }
        // A failure may come late, when the gates that its chain had already done its part for are open.
        let Some(chain) = walk.failing.pop() else { break };
        walk.fail(chain);
    }
    let waiting = walk.gates.iter().flat_map(|(gate, state)| state.waiting.iter().map(move |chain| (*chain, *gate)));
    match waiting.min() {
        None => Ok(()),
        Some((chain, gate)) => Err(Fault::Deadlock(walk.place(chain, walk.chains[chain].at), gate.clone())),
    }
}

/// What a span is. Spans of one kind exclude each other, unless they are equal.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Span<'a> {
    Turn(&'a Gate),
    /// The member of the chain with this index is down.
    Down(usize),
}

/// A set of spans, by the order in which they started.
#[derive(Clone, Default)]
struct Set(Vec<u64>);

impl Set {
    fn insert(&mut self, number: usize) {
        self.0.resize(self.0.len().max(number / 64 + 1), 0);
        self.0[number / 64] |= 1 << (number % 64);
    }

    fn extend(&mut self, other: &Self) {
        self.0.resize(self.0.len().max(other.0.len()), 0);
        self.0.iter_mut().zip(&other.0).for_each(|(word, other)| *word |= other);
    }

    /// The first that is in neither of the others.
    fn first_outside(&self, others: [&Self; 2]) -> Option<usize> {
        self.0.iter().enumerate().find_map(|(at, word)| {
            let left = others.iter().filter_map(|other| other.0.get(at)).fold(*word, |left, other| left & !other);
            (left != 0).then(|| at * 64 + left.trailing_zeros() as usize)
        })
    }
}

#[derive(Default)]
struct GateState {
    /// The openers that aren't done.
    left: usize,
    failed: bool,
    ended: Set,
    waiting: Vec<usize>,
}

#[derive(Default)]
struct ChainState {
    /// The index of the next item, and how many of its gates are passed.
    at: usize,
    passed: usize,
    ended: Set,
    /// The spans in progress, with the index of their last item.
    running: Vec<(usize, usize)>,
}

struct Walk<'a> {
    plan: &'a Plan,
    chains: Vec<ChainState>,
    gates: BTreeMap<&'a Gate, GateState>,
    ready: Vec<usize>,
    failing: Vec<usize>,
    /// The chain and the first item of each span that has started.
    started: Vec<(usize, usize)>,
    turns: Set,
    downs: Set,
    equal: BTreeMap<Span<'a>, Set>,
}

impl<'a> Walk<'a> {
    fn new(plan: &'a Plan) -> Self {
        let mut gates: BTreeMap<&Gate, GateState> = BTreeMap::new();
        for gate in plan.items().flat_map(|(_, item)| item.opens.gates()) {
            gates.entry(gate).or_default().left += 1;
        }
        let nodes = plan.chains.iter().filter(|chain| chain.owner != Owner::Cluster).count();
        gates.insert(&Gate::NodesSettled, GateState { left: nodes, ..GateState::default() });
        // Probes run first, and wait for nothing.
        gates.insert(&Gate::AllPreflightPassed, GateState::default());
        let (failing, ready) = (0..plan.chains.len()).rev().partition(|at| plan.chains[*at].unknown().is_some());
        let chains = plan.chains.iter().map(|_| ChainState::default()).collect();
        let (turns, downs) = (Set::default(), Set::default());
        Self { plan, chains, gates, ready, failing, started: Vec::new(), turns, downs, equal: BTreeMap::new() }
    }

    /// Runs a chain until it ends or has to wait.
    fn advance(&mut self, index: usize) -> Result<(), Fault> {
        let chain = &self.plan.chains[index];
        while let Some(item) = chain.items.get(self.chains[index].at) {
            let state = &mut self.chains[index];
            for gate in &item.waits[state.passed..] {
                let gate = self.gates.get_mut(gate).expect("every gate has an opener");
                if gate.failed {
                    self.failing.push(index);
                    return Ok(());
                }
                if gate.left > 0 {
                    gate.waiting.push(index);
                    return Ok(());
                }
                state.ended.extend(&gate.ended);
                state.passed += 1;
            }
            let at = state.at;
            if item.has(Impact::StopsMember) {
                self.start(index, Span::Down(index), end_of_turn(chain, at))?;
            }
            if let Some(turn) = item.turn.as_ref().filter(|_| at == 0 || chain.items[at - 1].turn != item.turn) {
                self.start(index, Span::Turn(turn), end_of_turn(chain, at))?;
            }
            let state = &mut self.chains[index];
            for (span, _) in state.running.extract_if(.., |(_, last)| *last == at) {
                state.ended.insert(span);
            }
            (state.at, state.passed) = (at + 1, 0);
            for gate in item.opens.gates() {
                let ended = &self.chains[index].ended;
                self.gates.entry(gate).or_default().ended.extend(ended);
                self.count_down(gate);
            }
        }
        self.settle(index);
        Ok(())
    }

    /// Starts a span at a chain's next item.
    fn start(&mut self, index: usize, span: Span<'a>, last: usize) -> Result<(), Fault> {
        let (number, state) = (self.started.len(), &mut self.chains[index]);
        let (at, equal) = (state.at, self.equal.entry(span).or_default());
        let (rivals, fault): (_, fn(Place, Place) -> Fault) = match span {
            Span::Turn(_) => (&mut self.turns, Fault::OutOfTurn),
            Span::Down(_) => (&mut self.downs, Fault::TwoMembersDown),
        };
        if let Some(rival) = rivals.first_outside([&state.ended, equal]) {
            let (chain, first) = self.started[rival];
            return Err(fault(self.place(chain, first), self.place(index, at)));
        }
        rivals.insert(number);
        equal.insert(number);
        state.running.push((number, last));
        self.started.push((index, at));
        Ok(())
    }

    fn count_down(&mut self, gate: &'a Gate) {
        let state = self.gates.entry(gate).or_default();
        state.left -= 1;
        if state.left == 0 {
            self.ready.append(&mut state.waiting);
        }
    }

    /// This gate also opens after failures, so it promises nothing about spans.
    fn settle(&mut self, index: usize) {
        if self.plan.chains[index].owner != Owner::Cluster {
            self.count_down(&Gate::NodesSettled);
        }
    }

    fn fail(&mut self, index: usize) {
        for gate in self.plan.chains[index].items.iter().flat_map(|item| item.opens.gates()) {
            let state = self.gates.entry(gate).or_default();
            state.failed |= state.left > 0;
            self.ready.append(&mut state.waiting);
        }
        self.settle(index);
    }

    fn place(&self, chain: usize, item: usize) -> Place {
        let chain = &self.plan.chains[chain];
        Place::of(chain, &chain.items[item])
    }
}

/// The index of the last item of the turn that this item is part of. Without a turn, its own.
fn end_of_turn(chain: &Chain, at: usize) -> usize {
    let turn = &chain.items[at].turn;
    at + chain.items[at + 1..].iter().take_while(|item| turn.is_some() && item.turn == *turn).count()
}
