//! The summary at the end of a run: one line per node, then the total time. A new cluster gets one more line.

use std::fmt::Write;

use super::{Paint, report::word, seconds};
use crate::model::{
    run::{
        event::{Failure, Outcome},
        plan::Owner,
    },
    spec::cluster::ClusterSpec,
    value::words::counted,
};

/// One line of the summary.
pub struct Row<'a> {
    pub owner: &'a Owner,
    pub outcome: &'a Outcome,
    pub changed: usize,
    pub seconds: f64,
    pub failure: Option<&'a Failure>,
}

/// The summary as readable text.
pub fn summary(rows: &[Row], total: f64, paint: Paint) -> String {
    let width = rows.iter().map(|row| row.owner.to_string().len()).max().unwrap_or(0);
    let mut text = String::new();
    for row in rows {
        let owner = format!("{} {:width$}", mark(row.outcome, paint), row.owner.to_string());
        let what = match row.outcome {
            Outcome::Changed => paint.green(format!("changed ({})", counted(row.changed, "step"))),
            Outcome::Failed => {
                let step = row.failure.map(|failure| format!(" at {}", failure.step)).unwrap_or_default();
                paint.red(format!("failed{step}"))
            }
            other => word(other, paint),
        };
        writeln!(text, "{owner}  {what}  {}", paint.dim(seconds(row.seconds)))
            .expect("writing to a String never fails");
    }
    writeln!(text, "{}", paint.dim(format!("total {}", seconds(total)))).expect("writing to a String never fails");
    text
}

/// Whether a chain did all of its work.
pub(super) fn mark(outcome: &Outcome, paint: Paint) -> String {
    match outcome {
        Outcome::Satisfied | Outcome::Changed => paint.green("✓"),
        Outcome::Failed => paint.red("✗"),
        Outcome::BlockedBy { .. } | Outcome::NotReached => paint.yellow("–"),
    }
}

/// What the cluster consists of, and what it survives.
pub fn ready(spec: &ClusterSpec) -> String {
    let workers = match spec.workers().count() {
        0 => String::new(),
        count => format!(", {}", counted(count, "worker")),
    };
    let control_planes = counted(spec.control_planes().count(), "control plane");
    let loss = match spec.tolerated_failures() {
        0 => "doesn't survive the loss of a control plane".to_owned(),
        count => format!("survives the loss of {}", counted(count, "control plane")),
    };
    format!("The cluster is ready: {control_planes}{workers}, Kubernetes {}. It {loss}.", spec.kubernetes())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::step::testing;

    #[test]
    fn summary_says_how_many_failures_the_cluster_survives() {
        let mut spec = testing::spec();
        assert_eq!(
            ready(&spec),
            "The cluster is ready: 3 control planes, 1 worker, Kubernetes 1.30.14. It survives the loss of 1 control plane."
        );
        spec.nodes.truncate(2);
        spec.witness = Some("w1".parse().unwrap());
        assert!(ready(&spec).ends_with("It survives the loss of 1 control plane."));
        spec.nodes.truncate(1);
        spec.witness = None;
        assert_eq!(
            ready(&spec),
            "The cluster is ready: 1 control plane, Kubernetes 1.30.14. It doesn't survive the loss of a control plane."
        );
    }
}
