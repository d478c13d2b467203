mod orders;
mod planners;
pub mod world;

use rand::{SeedableRng, rngs::StdRng};

use super::*;
use crate::{
    model::run::{
        op::{Excuse, Op},
        plan::Opens,
    },
    plan::{runs, turn::Turns},
};

/// The kinds of ops whose scripts always stop a member. Each must declare that, or an excuse.
const STOPPING: [&str; 8] = [
    "etcd.defragment",
    "etcd.end",
    "etcd.join",
    "etcd.leave",
    "etcd.remove-member",
    "etcd.renew",
    "etcd.restart",
    "etcd.takeover",
];

/// Checks the plan for each seed. At least a fifth must be able to run, or the test would show little. Returns how many of
/// those stop several members.
#[track_caller]
pub fn all_pass(seeds: u64, mut plan: impl FnMut(&mut StdRng) -> Plan) -> usize {
    let (mut able, mut several, mut refusals) = (0, 0, BTreeSet::new());
    for seed in 0..seeds {
        let plan = plan(&mut StdRng::seed_from_u64(seed));
        if let Err(fault) = check(&plan) {
            panic!("seed {seed}: {fault}");
        }
        for op in plan.items().flat_map(|(_, item)| item.verdict.ops()).filter(|op| STOPPING.contains(&op.kind)) {
            assert!(matches!(op.impact, Impact::StopsMember | Impact::Excused(_)), "seed {seed}: {}", op.kind);
        }
        for chain in &plan.chains {
            assert_eq!(after_uncordon(chain).map(|item| Place::of(chain, item)), None, "seed {seed}");
        }
        if let Some((_, _, refusal)) = plan.refusals().next() {
            refusals.insert(refusal.reason.clone());
        } else if plan.has_changes() {
            let stops = |chain: &&Chain| chain.items.iter().any(|item| item.has(Impact::StopsMember));
            able += 1;
            several += usize::from(plan.chains.iter().filter(stops).count() > 1);
        }
    }
    println!("{able} of {seeds} plans can run, {several} stop several members");
    assert!(able * 5 >= seeds, "most plans are empty or refused: {refusals:#?}");
    several
}

/// The first change that follows a node's uncordon in the same turn. Only the cordon keeps pods away from such a change, and
/// tells the next run that the turn isn't over.
fn after_uncordon(chain: &Chain) -> Option<&Item> {
    let uncordons = |item: &Item| item.verdict.ops().iter().any(|op| op.kind == "node.uncordon");
    let mut rest = chain.items.iter().skip_while(|item| !uncordons(item));
    let turn = rest.next()?.turn.as_ref()?;
    rest.find(|item| item.turn.as_ref() == Some(turn) && item.verdict.is_change())
}

fn change(impact: Impact) -> Item {
    let work = Work::Node { script: String::new(), inputs: Vec::new() };
    runs("a.b", "", vec![Op { impact, ..Op::new("test", "", work, 1) }])
}

fn turn(node: usize) -> Gate {
    Gate::Turn(format!("n{node}").parse().unwrap())
}

/// Nodes that take turns, each with a change of this impact and a harmless one.
fn rolling(nodes: usize, impact: Impact) -> Plan {
    let mut turns = Turns::default();
    let chain = |node: usize| {
        let mut items = vec![change(impact), change(Impact::None)];
        turns.add(&mut items, |_| true, turn(node));
        Chain { owner: Owner::Node(format!("n{node}").parse().unwrap()), items }
    };
    Plan { chains: (0..nodes).map(chain).collect(), ..Plan::default() }
}

#[track_caller]
fn fault(impact: Impact, damage: impl FnOnce(&mut [Chain])) -> String {
    let mut plan = rolling(100, impact);
    check(&plan).unwrap();
    damage(&mut plan.chains);
    check(&plan).unwrap_err().to_string()
}

#[test]
fn damaged_plans_are_rejected() {
    assert_eq!(
        fault(Impact::None, |chains| chains[1].items[1].opens = Opens::default()),
        "a.b (n2) waits for n1 to finish, but no step brings that about"
    );
    assert_eq!(
        fault(Impact::None, |chains| chains[0].items[1].waits.push(turn(2))),
        "a.b (n0) would wait forever for n2 to finish"
    );
    assert_eq!(
        fault(Impact::None, |chains| chains[99].items[1].waits.push(Gate::NodesSettled)),
        "a.b (n99) would wait forever for all nodes"
    );
    assert_eq!(
        fault(Impact::StopsMember, |chains| chains[99].items[0].waits = vec![turn(97)]),
        "a.b (n98) and a.b (n99) could take two etcd members down at once"
    );
    assert_eq!(
        fault(Impact::NeedsTurn, |chains| chains[99].items[0].waits = vec![turn(97)]),
        "a.b (n99) could run during the turn of a.b (n98)"
    );
    assert_eq!(
        fault(Impact::None, |chains| chains[2].items.push(change(Impact::NeedsTurn))),
        "a.b (n2) must wait for its node's turn, but doesn't"
    );
    let satisfied_init = |chains: &mut [Chain]| {
        chains[0].items[0].verdict = Verdict::Satisfied;
        chains[0].items[0].opens.add(Gate::ApiAnswers);
    };
    assert_eq!(fault(Impact::None, satisfied_init), "a.b (n0) can't end the wait for the API to answer");
}

#[test]
fn only_excused_members_stop_together() {
    let together = |impact| {
        let mut plan = rolling(3, impact);
        plan.chains.iter_mut().for_each(|chain| chain.items = vec![change(impact)]);
        check(&plan)
    };
    assert!(matches!(together(Impact::StopsMember), Err(Fault::TwoMembersDown(..))));
    for excuse in [Excuse::Founding, Excuse::Restore, Excuse::Reset, Excuse::Repair] {
        assert_eq!(together(Impact::Excused(excuse)), Ok(()));
    }
}

#[test]
fn item_keeps_every_gate_that_it_is_given() {
    let mut plan = rolling(2, Impact::StopsMember);
    for gate in [Gate::Prepared, Gate::Prepared] {
        plan.chains[0].items[1].opens.add(gate);
    }
    assert_eq!(plan.chains[0].items[1].opens.gates(), [turn(0), Gate::Prepared]);
    assert_eq!(check(&plan), Ok(()));
}

/// Its refusal says more than a fault that follows from it.
#[test]
fn plan_with_a_refusal_passes() {
    let mut plan = rolling(2, Impact::None);
    plan.chains[0].items = vec![crate::plan::item("a.b", "", crate::step::op::refused("no", "yes"))];
    assert!(check_gates(&plan).is_err());
    assert_eq!(check(&plan), Ok(()));
}
