//! The results of preflight checks.

use std::fmt::Write;

use super::{Paint, indented, table};
use crate::model::run::{
    plan::{Item, Owner, Plan, Verdict},
    step::StepId,
};

/// A table of all checks with their names for `--skip-check`, and then each problem with what to do about it.
pub fn preflight(plan: &Plan, paint: Paint) -> String {
    let mut checks: Vec<&Item> = Vec::new();
    for (_, item) in plan.items() {
        if checks.iter().all(|check| check.step != item.step) {
            checks.push(item);
        }
    }
    let name = |step: &StepId| step.check().unwrap_or(step.as_str()).to_owned();
    let row = |check: &Item| [name(&check.step), check.title.clone(), result(plan, &check.step)];
    let rows: Vec<[String; 3]> = checks.into_iter().map(row).collect();
    let (head, lines) = table::lines(["NAME", "CHECK", "RESULT"], &rows);
    let mut text = format!("{}\n", paint.bold(head));
    for line in lines {
        text.push_str(&format!("{line}\n"));
    }
    for (owner, item, refusal) in plan.refusals() {
        let _ = writeln!(text, "\n{}  {}", paint.bold(owner), item.title);
        for line in [&refusal.reason, &refusal.hint].into_iter().filter(|line| !line.is_empty()) {
            let _ = writeln!(text, "  {}", indented(line, 2));
        }
    }
    text
}

/// `ok`, or the nodes on which a check failed or couldn't be made.
fn result(plan: &Plan, check: &StepId) -> String {
    let on = |is: fn(&Verdict) -> bool| {
        let found = plan.items().filter(|(_, item)| item.step == *check && is(&item.verdict));
        found.map(|(owner, _)| owner).collect::<Vec<&Owner>>()
    };
    let failed = on(|verdict| matches!(verdict, Verdict::Refused(_)));
    let unknown = on(|verdict| matches!(verdict, Verdict::Unknown(_)));
    let results = [("failed", failed), ("unknown", unknown)].into_iter().filter(|(_, on)| !on.is_empty());
    let results: Vec<String> = results
        .map(|(word, on)| format!("{word} on {}", on.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")))
        .collect();
    if results.is_empty() { "ok".to_owned() } else { results.join("; ") }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::run::plan::{Chain, Refusal};

    #[test]
    fn each_check_has_a_line_and_each_problem_a_paragraph() {
        let item = |step: &str, title: &str, verdict| Item::new(StepId::new(step), title, verdict);
        let node = |name: &str, ports| Chain {
            owner: Owner::Node(name.parse().unwrap()),
            items: vec![
                item("preflight.memory", "memory", Verdict::Satisfied),
                item("preflight.ports", "free ports", ports),
            ],
        };
        let refusal = Refusal::new("6443 is in use\nby nginx", "stop it");
        let chains = vec![
            node("cp1", Verdict::Refused(refusal)),
            node("w1", Verdict::Satisfied),
            node("w2", Verdict::Unknown("timed out".into())),
        ];
        let text = preflight(&Plan { chains, ..Plan::default() }, Paint { colour: false });
        let wanted = "NAME    CHECK       RESULT\nmemory  memory      ok\n\
                      ports   free ports  failed on cp1; unknown on w2\n\n\
                      cp1  free ports\n  6443 is in use\n  by nginx\n  stop it\n";
        assert_eq!(text, wanted);
    }
}
