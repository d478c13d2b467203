//! The end of a change: why it couldn't start, what is left to do, and the exit status.

use super::run::Report;
use crate::{
    error::{Error, ExitStatus},
    model::run::{
        event::Outcome,
        op::{ClusterOp, Work},
        plan::{Owner, Plan, Verdict},
    },
};

/// Why a plan can't run, and what to do.
pub fn has_refusals(plan: &Plan) -> Error {
    let all: Vec<(String, &str)> = plan
        .refusals()
        .map(|(owner, item, why)| (format!("{owner} {}: {}", item.step, why.reason), why.hint.as_str()))
        .collect();
    match all.as_slice() {
        [(reason, hint)] => Error::new("start").cause(reason.as_str()).hint(*hint),
        all => Error::new("start")
            .cause(format!("{} problems must be fixed first", all.len()))
            .details(all.iter().map(|(reason, hint)| format!("{reason}\n  {hint}"))),
    }
}

/// Checks that the plan is the one that was reviewed, if a digest is given.
///
/// # Errors
/// It's another plan; `command` shows it.
pub fn as_expected(plan: &Plan, expected: Option<&str>, command: &str) -> Result<(), Error> {
    let digest = plan.digest();
    if expected.is_none_or(|expected| expected == digest) {
        return Ok(());
    }
    Err(Error::new("run the expected plan")
        .cause(format!("the plan now has digest {digest}"))
        .hint(format!("something has changed since you reviewed it: check `{command}` again")))
}

/// Temporary changes that failed nodes are left with, and how to end them.
pub fn left_behind(plan: &Plan, report: &Report) -> Vec<String> {
    let mut lines = Vec::new();
    for chain in &report.chains {
        let Some(failure) = &chain.failure else { continue };
        let Some(planned) = plan.chains.iter().find(|planned| planned.owner == chain.owner) else { continue };
        let before = planned.items.iter().take_while(|item| item.step != failure.step);
        // A failed drain uncordons its node, and reports the result itself.
        let failed = planned.items.iter().find(|item| item.step == failure.step);
        let mut ops = failed.into_iter().flat_map(|item| item.verdict.ops());
        if ops.any(|op| matches!(op.work, Work::Cluster(ClusterOp::Drain { .. }))) {
            continue;
        }
        let mut cordoned = None;
        for op in before.flat_map(|item| item.verdict.ops()) {
            match &op.work {
                Work::Cluster(ClusterOp::Cordon { node }) => cordoned = Some(node),
                Work::Cluster(ClusterOp::Uncordon { .. }) => cordoned = None,
                _ => {}
            }
        }
        if let Some(node) = cordoned {
            lines.push(format!(
                "{node} is still cordoned: run the same command again to continue, or `kubectl uncordon {node}`"
            ));
        }
    }
    lines
}

/// Checks that the run wasn't interrupted.
///
/// # Errors
/// It was; the same command line continues.
pub fn finished(report: &Report, command: &str) -> Result<(), Error> {
    if !report.was_stopped() {
        return Ok(());
    }
    let hint = format!("run `{command}` again to continue");
    Err(Error::new("finish").cause("interrupted").hint(hint).exit(ExitStatus::Interrupted))
}

/// The error if the last observation still finds differences, although every op succeeded.
pub fn not_reached(left: &[String]) -> Error {
    let cause = format!("every op succeeded, but these steps still differ: {}", left.join(", "));
    Error::new("reach the wanted state").cause(cause)
}

/// The steps that a plan still changes.
pub fn unsatisfied(plan: &Plan) -> Vec<String> {
    plan.items()
        .filter(|(_, item)| item.verdict.is_change())
        .map(|(owner, item)| format!("{owner} {}", item.step))
        .collect()
}

/// The first finding of the health check, if a plan has nothing else to do.
pub fn only_symptom(plan: &Plan) -> Option<&str> {
    let mut changes = plan.items().filter(|(_, item)| item.verdict.is_change());
    let (Some((_, item)), None) = (changes.next(), changes.next()) else { return None };
    let Verdict::Change(change) = &item.verdict else { return None };
    change.diff.first().filter(|_| item.checks_health()).map(|line| line.trim_start_matches("~ "))
}

/// 4 if only some nodes failed, 1 if all of them or the cluster's own steps did.
pub fn failed_status(report: &Report) -> ExitStatus {
    let well = |outcome: &Outcome| matches!(outcome, Outcome::Satisfied | Outcome::Changed);
    // The cluster's chain is only blocked if a node has failed, because the health check waits for all nodes.
    let cluster_failed =
        report.chains.iter().any(|chain| chain.owner == Owner::Cluster && chain.outcome == Outcome::Failed);
    let any_node = report.chains.iter().any(|chain| chain.owner != Owner::Cluster && well(&chain.outcome));
    if any_node && !cluster_failed { ExitStatus::Partial } else { ExitStatus::Failed }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        engine::run::ChainReport,
        model::{
            kubernetes::drain::DrainPolicy,
            run::{
                event::Failure,
                op::Op,
                plan::{Chain, Change, Item},
                step::StepId,
            },
        },
    };

    #[test]
    fn leftovers_are_reported() {
        let node: crate::model::value::name::NodeName = "cp1".parse().unwrap();
        let owner = Owner::Node(node.clone());
        let item = |step: &str, works: Vec<ClusterOp>| {
            let op = |work| Op::new("x", "", Work::Cluster(work), 1);
            let change = Change { diff: vec![], ops: works.into_iter().map(op).collect(), disrupts: None };
            Item::new(StepId::new(step), "", Verdict::Change(change))
        };
        let drain = ClusterOp::Drain { node: node.clone(), returns: true, policy: DrainPolicy::default() };
        let items = vec![
            item("cordon", vec![ClusterOp::Cordon { node: node.clone() }]),
            item("drain", vec![drain]),
            item("kubelet", vec![]),
            item("uncordon", vec![ClusterOp::Uncordon { node: node.clone() }]),
            item("after", vec![]),
        ];
        let plan = Plan { chains: vec![Chain { owner: owner.clone(), items }], ..Plan::default() };
        let left = |step: &str| {
            let failure = Failure {
                step: StepId::new(step),
                what: String::new(),
                cause: String::new(),
                stderr: Vec::new(),
                hint: None,
            };
            let failure = Some(failure);
            let chain =
                ChainReport { owner: owner.clone(), outcome: Outcome::Failed, changed: 0, seconds: 0.0, failure };
            left_behind(&plan, &Report::new(vec![chain], 0.0)).join("; ")
        };
        assert_eq!(left("drain"), "");
        assert!(["kubelet", "uncordon"].iter().all(|step| left(step).starts_with("cp1 is still cordoned")));
        assert_eq!(left("after"), "");
    }
}
