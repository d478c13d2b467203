//! The results of `kbootstrap audit` as text.

use std::{collections::BTreeMap, fmt::Write};

use super::{Paint, indented};
use crate::model::value::words::counted;

/// What nodes are compared with.
pub(super) const BENCHMARK: &str = "CIS Kubernetes Benchmark 1.11";

/// One check of the benchmark.
#[derive(Clone, Debug)]
pub struct AuditRow {
    /// Its number in the benchmark.
    pub id: &'static str,
    /// What is checked, and what it should be.
    pub setting: String,
    pub outcome: AuditOutcome,
    /// The nodes that differ, with their values.
    pub found: Vec<(String, String)>,
    /// What to do, if it failed.
    pub fix: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AuditOutcome {
    Passed,
    /// Not as the benchmark wants it, for this reason.
    Accepted(&'static str),
    Failed,
}

/// Failed checks and accepted deviations, then how many passed. With `all`, also the passed ones.
pub fn audit(rows: &[AuditRow], silent: &BTreeMap<String, String>, all: bool, paint: Paint) -> String {
    let mut text = String::new();
    let mut count = [0, 0, 0];
    for row in rows {
        let (at, word) = match row.outcome {
            AuditOutcome::Passed => (0, paint.green("passed  ")),
            AuditOutcome::Accepted(_) => (1, paint.yellow("accepted")),
            AuditOutcome::Failed => (2, paint.red("failed  ")),
        };
        count[at] += 1;
        if row.outcome == AuditOutcome::Passed && !all {
            continue;
        }
        let _ = writeln!(text, "{word}  {:<7} {}", row.id, row.setting);
        if let AuditOutcome::Accepted(reason) = row.outcome {
            let _ = writeln!(text, "{:18}{}", "", paint.dim(reason));
            continue;
        }
        for (node, found) in &row.found {
            let _ = writeln!(text, "{:18}{node}: {}", "", indented(found, 20));
        }
        if let Some(fix) = &row.fix {
            let _ = writeln!(text, "{:18}{}", "", paint.dim(fix));
        }
    }
    for (node, why) in silent {
        let _ = writeln!(text, "{}   {node}: {}", paint.red("unknown"), indented(why, 4));
    }
    let [passed, accepted, failed] = count;
    let _ = writeln!(text, "{} passed, {accepted} accepted, {failed} failed", counted(passed, "check"));
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_differs_is_listed() {
        let row = |id, outcome, found: &[(&str, &str)]| AuditRow {
            id,
            setting: format!("setting {id}"),
            outcome,
            found: found.iter().map(|(node, found)| ((*node).into(), (*found).into())).collect(),
            fix: (outcome == AuditOutcome::Failed).then(|| "correct it".to_owned()),
        };
        let rows = [
            row("1.1.1", AuditOutcome::Passed, &[]),
            row("1.2.1", AuditOutcome::Accepted("it's needed"), &[("cp1", "true")]),
            row("1.2.15", AuditOutcome::Failed, &[("cp1", "true"), ("cp2", "not set")]),
        ];
        let wanted = "\
accepted  1.2.1   setting 1.2.1
                  it's needed
failed    1.2.15  setting 1.2.15
                  cp1: true
                  cp2: not set
                  correct it
1 check passed, 1 accepted, 1 failed
";
        assert_eq!(audit(&rows, &BTreeMap::new(), false, Paint::default()), wanted);
        let all = audit(&rows, &BTreeMap::new(), true, Paint::default());
        assert!(all.starts_with("passed    1.1.1   setting 1.1.1\n"), "{all}");
    }
}
