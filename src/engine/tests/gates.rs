//! The rules for gates that the plan check relies on.

use super::*;
use crate::model::run::op::Impact;

fn failing(name: &str) -> FakeNode {
    locked(name).on_follow("systemd-run", frames(&["start 0", "done 0 100 RTogbm8K", "end exit-code exited 1"]))
}

fn turn() -> Gate {
    Gate::Turn("cp1".parse().unwrap())
}

/// Runs a plan in which nodes fail, and returns whether the cluster's chain got past this gate.
async fn is_passed(gate: Gate, mut plan: Plan) -> bool {
    let waits = Item { waits: vec![gate], ..item("cluster.test", Verdict::Satisfied) };
    let runs =
        |name: &str| plan.chains.iter().any(|chain| chain.owner.to_string() == name && chain.unknown().is_none());
    let mut nodes = vec![if runs("cp1") { failing("cp1") } else { locked("cp1") }];
    nodes.extend(runs("w1").then(|| failing("w1")));
    plan.chains.push(Chain { owner: Owner::Cluster, items: vec![waits] });
    let world = World::new(nodes, (0..3).map(|_| (live(), plan.clone())));
    let operator = Recorder::default();
    assert_ne!(world.run(&operator).await.unwrap(), ExitStatus::Done);
    let events = operator.events.lock().unwrap();
    events.iter().any(|event| matches!(event, Event::StepFinished { owner: Owner::Cluster, .. }))
}

#[tokio::test]
async fn plan_that_would_wait_forever_does_not_start() {
    let mut plan = changes(&["w1"]);
    plan.chains[0].items[0].waits.push(turn());
    let error = World::new([FakeNode::new("cp1")], [(live(), plan)]).run(&Recorder::default()).await.unwrap_err();
    assert!(error.contains("isn't safe to run: os.test (w1) waits for cp1 to finish"), "{error}");
}

#[tokio::test]
async fn satisfied_step_opens_its_gate_only_after_the_steps_before_it() {
    let mut plan = changes(&["cp1"]);
    plan.chains[0].items.push(item("os.next", Verdict::Satisfied));
    plan.chains[0].items[1].opens.add(turn());
    assert!(!is_passed(turn(), plan).await);
}

#[tokio::test]
async fn forgiven_worker_passes_its_turn_on_only_when_it_has_come() {
    let mut plan = Plan { max_failed: 1, ..changes(&["cp1", "w1"]) };
    plan.chains[0].items[0].opens.add(turn());
    let mut own = Item { step: StepId::new("os.next"), ..plan.chains[1].items[0].clone() };
    own.opens.add(Gate::Batch(0));
    plan.chains[1].items.push(own);
    assert!(is_passed(Gate::Batch(0), plan.clone()).await);
    plan.chains[1].items[1].waits.push(turn());
    assert!(!is_passed(Gate::Batch(0), plan).await);
}

#[tokio::test]
async fn worker_whose_etcd_member_may_be_down_is_not_forgiven() {
    let mut plan = Plan { max_failed: 1, ..changes(&["w1"]) };
    let item = &mut plan.chains[0].items[0];
    item.opens.add(Gate::Batch(0));
    let Verdict::Change(change) = &mut item.verdict else { panic!("a change") };
    change.ops[0].impact = Impact::StopsMember;
    assert!(!is_passed(Gate::Batch(0), plan).await);
}

#[tokio::test]
async fn node_with_one_unknown_step_fails_its_gates() {
    let mut plan = changes(&["cp1"]);
    plan.chains[0].items[0].opens.add(turn());
    plan.chains[0].items.push(item("os.next", Verdict::Unknown("it wasn't read".to_owned())));
    assert!(!is_passed(turn(), plan).await);
}
