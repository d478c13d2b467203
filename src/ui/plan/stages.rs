//! A plan in a few lines: what changes in each stage, and on which nodes.

use std::fmt::Write;

use super::nodes;
use crate::{
    model::run::plan::{Owner, Plan, Verdict},
    ui::{Paint, indented},
};

/// The most nodes that are listed by name.
const FEW: usize = 4;

/// Steps of one stage that change on the same nodes.
struct Row<'a> {
    stage: &'a str,
    owners: Vec<&'a Owner>,
    steps: Vec<&'a str>,
}

/// All changes by name, grouped by stage. Disruptions are shown in full.
pub(super) fn stages(plan: &Plan, paint: Paint) -> String {
    let (mut steps, mut disruptions) = (Vec::new(), Vec::new());
    for (owner, item) in plan.items() {
        let Verdict::Change(change) = &item.verdict else { continue };
        add(&mut steps, item.step.as_str(), owner);
        if let Some(why) = &change.disrupts {
            add(&mut disruptions, (item.step.as_str(), why.as_str()), owner);
        }
    }
    let all = nodes(plan).count();
    let mut text = String::new();
    let mut last = "";
    for Row { stage, owners, steps } in rows(steps) {
        let name = if stage == last { "" } else { stage };
        last = stage;
        let whose = if owners == [&Owner::Cluster] { String::new() } else { format!("{}: ", listed(&owners, all)) };
        writeln!(text, "{}  {whose}{}", paint.bold(format!("{name:<10}")), steps.join(", "))
            .expect("writing to a String never fails");
    }
    for ((step, why), owners) in disruptions {
        let line = format!("{step} disrupts {}: {}", listed(&owners, all), indented(why, 4));
        writeln!(text, "{}", paint.yellow(line)).expect("writing to a String never fails");
    }
    text
}

/// Adds an owner to the group with this key. An owner's items come one after another.
fn add<'a, K: PartialEq>(groups: &mut Vec<(K, Vec<&'a Owner>)>, key: K, owner: &'a Owner) {
    match groups.iter_mut().find(|(known, _)| *known == key) {
        Some((_, owners)) if owners.last() == Some(&owner) => {}
        Some((_, owners)) => owners.push(owner),
        None => groups.push((key, vec![owner])),
    }
}

/// The rows of each stage together, in the order in which the stages first appear.
fn rows<'a>(steps: Vec<(&'a str, Vec<&'a Owner>)>) -> Vec<Row<'a>> {
    let mut rows: Vec<Row> = Vec::new();
    for (step, owners) in steps {
        let (stage, name) = step.split_once('.').unwrap_or((step, step));
        if let Some(row) = rows.iter_mut().find(|row| row.stage == stage && row.owners == owners) {
            row.steps.push(name);
            continue;
        }
        let end = rows.iter().rposition(|row| row.stage == stage).map_or(rows.len(), |last| last + 1);
        rows.insert(end, Row { stage, owners, steps: vec![name] });
    }
    rows
}

fn listed(owners: &[&Owner], all: usize) -> String {
    match owners.len() {
        count if count == all && count > 1 => format!("all {count} nodes"),
        ..=FEW => owners.iter().map(ToString::to_string).collect::<Vec<_>>().join(", "),
        count => format!("{count} nodes"),
    }
}
