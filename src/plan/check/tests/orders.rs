//! Compares the check with a search through every order of small plans, in which any step may also fail.

use std::collections::{BTreeMap, BTreeSet};

use rand::{Rng, SeedableRng, rngs::StdRng, seq::IndexedRandom};

use super::{Fault, change, check};
use crate::model::run::{
    op::Impact,
    plan::{Chain, Gate, Owner, Plan, Verdict},
};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Life {
    Going,
    /// It has failed or is blocked, but hasn't failed its gates yet.
    Failing,
    Ended,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct State {
    /// For each chain, twice the number of items that are done, plus one while the next one runs.
    chains: Vec<(usize, Life)>,
    failed: BTreeSet<Gate>,
}

impl State {
    fn is_open(&self, plan: &Plan, gate: &Gate) -> bool {
        let mut chains = plan.chains.iter().zip(&self.chains);
        match gate {
            Gate::NodesSettled => {
                chains.all(|(chain, (_, life))| chain.owner == Owner::Cluster || *life == Life::Ended)
            }
            _ => {
                let is_done =
                    |chain: &Chain, at: usize| !chain.items[at / 2..].iter().any(|item| item.opens.contains(gate));
                !self.failed.contains(gate) && chains.all(|(chain, (at, _))| is_done(chain, *at))
            }
        }
    }

    fn next(&self, plan: &Plan) -> Vec<Self> {
        let mut all = Vec::new();
        for (index, (chain, &(at, life))) in plan.chains.iter().zip(&self.chains).enumerate() {
            let with = |at, life| {
                let mut next = self.clone();
                next.chains[index] = (at, life);
                next
            };
            match (life, chain.items.get(at / 2)) {
                (Life::Ended, _) => {}
                (Life::Failing, _) => {
                    let gates = chain.items.iter().flat_map(|item| item.opens.gates());
                    let mut next = with(at, Life::Ended);
                    next.failed.extend(gates.filter(|gate| !self.is_open(plan, gate)).cloned());
                    all.push(next);
                }
                (Life::Going, None) => all.push(with(at, Life::Ended)),
                (Life::Going, Some(_)) if at % 2 == 1 => all.extend([with(at + 1, life), with(at, Life::Failing)]),
                (Life::Going, Some(item)) => match item.waits.iter().find(|gate| !self.is_open(plan, gate)) {
                    None => all.push(with(at + 1, life)),
                    Some(gate) => all.extend(self.failed.contains(gate).then(|| with(at, Life::Failing))),
                },
            }
        }
        all
    }

    /// What a failed chain had taken down stays down.
    fn is_harmful(&self, plan: &Plan) -> bool {
        let (mut down, mut turns) = (0, BTreeSet::new());
        for (chain, (at, _)) in plan.chains.iter().zip(&self.chains) {
            let Some(item) = chain.items.get(at / 2) else { continue };
            let before =
                chain.items[..at / 2].iter().rev().take_while(|other| item.turn.is_some() && other.turn == item.turn);
            let started: Vec<_> = before.chain((at % 2 == 1).then_some(item)).collect();
            down += usize::from(started.iter().any(|item| item.has(Impact::StopsMember)));
            turns.extend(started.iter().filter_map(|item| item.turn.as_ref()));
        }
        down > 1 || turns.len() > 1
    }
}

fn is_safe_in_every_order(plan: &Plan) -> bool {
    let start = |chain: &Chain| (0, if chain.unknown().is_some() { Life::Failing } else { Life::Going });
    let mut left = vec![State { chains: plan.chains.iter().map(start).collect(), failed: BTreeSet::new() }];
    let mut seen = BTreeSet::new();
    while let Some(state) = left.pop() {
        let next = state.next(plan);
        let hangs = next.is_empty() && state.chains.iter().any(|(_, life)| *life != Life::Ended);
        if hangs || state.is_harmful(plan) {
            return false;
        }
        left.extend(next.into_iter().filter(|state| seen.insert(state.clone())));
    }
    true
}

/// Every gate that is waited for has an opener. Most lead to later chains, or nearly all plans would hang.
fn small_plan(random: &mut StdRng) -> Plan {
    let mut plan = Plan::default();
    let nodes = random.random_range(2..=3);
    for index in 0..nodes + usize::from(random.random_bool(0.3)) {
        let is_node = index < nodes;
        let owner = if is_node { Owner::Node(format!("n{index}").parse().unwrap()) } else { Owner::Cluster };
        let mut items = Vec::new();
        for _ in 0..random.random_range(1..=if is_node { 3 } else { 2 }) {
            let mut item = change(if is_node && random.random_bool(0.35) { Impact::StopsMember } else { Impact::None });
            item.turn = (is_node && random.random_bool(0.35)).then(|| Gate::Batch(random.random_range(0..2)));
            while random.random_bool(0.4) {
                item.opens.add(Gate::Batch(index + random.random_range(0..2)));
            }
            items.push(item);
        }
        if random.random_bool(0.08) {
            items[0].verdict = Verdict::Unknown("timed out".into());
        }
        plan.chains.push(Chain { owner, items });
    }
    let opened = |chains: &[Chain]| -> Vec<Gate> {
        chains.iter().flat_map(|chain| &chain.items).flat_map(|item| item.opens.gates()).cloned().collect()
    };
    let any = [opened(&plan.chains), vec![Gate::NodesSettled]].concat();
    for index in 0..plan.chains.len() {
        let earlier = opened(&plan.chains[..index]);
        for item in &mut plan.chains[index].items {
            item.waits.extend(earlier.choose(random).filter(|_| random.random_bool(0.5)).cloned());
            item.waits.extend(any.choose(random).filter(|_| random.random_bool(0.05)).cloned());
        }
        if index == nodes && random.random_bool(0.5) {
            plan.chains[index].items[0].waits.push(Gate::NodesSettled);
        }
    }
    plan
}

#[test]
fn check_agrees_with_a_search_through_all_orders() {
    let mut results: BTreeMap<&str, usize> = BTreeMap::new();
    for seed in 0..2000 {
        let plan = small_plan(&mut StdRng::seed_from_u64(seed));
        let checked = check(&plan);
        assert_eq!(checked.is_ok(), is_safe_in_every_order(&plan), "seed {seed}: {checked:?}\n{plan:#?}");
        let result = match checked {
            Ok(()) => "safe",
            Err(Fault::Deadlock(..)) => "deadlock",
            Err(Fault::TwoMembersDown(..)) => "two members",
            Err(Fault::OutOfTurn(..)) => "two turns",
            Err(other) => panic!("seed {seed}: {other}"),
        };
        *results.entry(result).or_default() += 1;
    }
    assert!(results.len() == 4 && results.values().all(|count| *count >= 50), "{results:?}");
}
