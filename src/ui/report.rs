//! The report of a past run: times per node and stage, the critical path, and failures.

use std::fmt::Write;

use serde_json::Value;

use super::{Paint, lines, seconds};
use crate::{
    engine::run::account::{Account, ChainAccount, Span},
    model::run::{
        event::Outcome,
        plan::{Gate, Owner},
    },
};

/// Shorter parts of the critical path are only counted, as a share of the total time.
const SMALL: f64 = 0.01;

/// The report as readable text. `plan` is the saved plan (`kbootstrap.plan/v1`), if there is one.
pub fn report(account: &Account, plan: Option<&Value>, paint: Paint) -> String {
    let mut text = String::new();
    let say =
        |text: &mut String, line: &str| writeln!(text, "{}", line.trim_end()).expect("writing to a String never fails");
    say(&mut text, &format!("{}  {}", paint.bold(&account.run), account.command));
    say(&mut text, &format!("cluster {}, by {}: {}", account.cluster, account.operator, result(account, paint)));
    say(&mut text, "");
    table(&mut text, account, paint);
    if !account.critical.is_empty() {
        say(&mut text, "");
        say(&mut text, &format!("{} the steps that determined how long the run took", paint.bold("Critical path:")));
        let (parts, small) = critical_path(account);
        for part in parts {
            let line = match part {
                Part::Idle { from, to, gate } => {
                    let why = gate.map(|gate| format!(", waiting for {gate}")).unwrap_or_default();
                    paint.dim(format!("{:>10}  idle{why}", seconds(to - from)))
                }
                Part::Step(span) => format!("{:>10}  {}  {}", seconds(span.seconds()), span.owner, span.step),
            };
            say(&mut text, &line);
        }
        if small > 0 {
            say(&mut text, &paint.dim(format!("{:>10}  and {small} short steps", "")));
        }
    }
    for chain in &account.chains {
        for remark in &chain.remarks {
            say(&mut text, &format!("\n{}  {remark}", chain.owner));
        }
        if let Some(failure) = &chain.failure {
            say(&mut text, &format!("\n{}", paint.red(lines::failed(&chain.owner.to_string(), failure))));
        }
    }
    if let Some(plan) = plan {
        changes(&mut text, &planned(plan), paint);
    }
    text
}

/// How the run ended, and after what time.
pub(super) fn result(account: &Account, paint: Paint) -> String {
    let took = seconds(account.seconds);
    match &account.outcome {
        Some(outcome) => format!("{} after {took}", word(outcome, paint)),
        None => paint.yellow(format!("unfinished after {took}: interrupted, or still running")),
    }
}

/// A part of the critical path.
pub(super) enum Part<'a> {
    /// No step ran. The next one may have waited for a gate.
    Idle {
        from: f64,
        to: f64,
        gate: Option<&'a Gate>,
    },
    Step(&'a Span),
}

/// The critical path without its short parts, and the number of short steps.
pub(super) fn critical_path(account: &Account) -> (Vec<Part<'_>>, usize) {
    let is_long = |seconds: f64| seconds >= account.seconds * SMALL;
    let (mut parts, mut small, mut at) = (Vec::new(), 0, 0.0);
    for span in &account.critical {
        if is_long(span.from - at) {
            parts.push(Part::Idle { from: at, to: span.from, gate: span.waited.as_ref().map(|(gate, _)| gate) });
        }
        at = span.to;
        if is_long(span.seconds()) {
            parts.push(Part::Step(span));
        } else {
            small += 1;
        }
    }
    (parts, small)
}

/// The table of times per node and stage.
fn table(text: &mut String, account: &Account, paint: Paint) {
    let mut stages: Vec<&str> = Vec::new();
    for span in account.chains.iter().flat_map(|chain| &chain.steps) {
        let stage = stage(span.step.as_str());
        if !stages.contains(&stage) {
            stages.push(stage);
        }
    }
    let owners = account.chains.iter().map(|chain| chain.owner.to_string().len()).max().unwrap_or(0);
    let width = |stage: &str| stage.len().max(9);
    let mut head = format!("{:owners$}", "");
    for stage in &stages {
        write!(head, "  {stage:>width$}", width = width(stage)).expect("writing to a String never fails");
    }
    writeln!(text, "{}", paint.dim(head)).expect("writing to a String never fails");
    for chain in &account.chains {
        write!(text, "{:owners$}", chain.owner.to_string()).expect("writing to a String never fails");
        for stage in &stages {
            let spent = spent(chain, stage);
            let cell = if spent > 0.0 { seconds(spent) } else { "-".to_owned() };
            write!(text, "  {cell:>width$}", width = width(stage)).expect("writing to a String never fails");
        }
        writeln!(text, "  {}", chain_result(chain, paint)).expect("writing to a String never fails");
    }
}

/// How a chain ended, and how often the connection was lost.
pub(super) fn chain_result(chain: &ChainAccount, paint: Paint) -> String {
    let end = chain.outcome.as_ref().map_or_else(|| paint.yellow("unfinished"), |outcome| word(outcome, paint));
    match chain.reconnects {
        0 => end,
        1 => format!("{end}, connection lost once"),
        often => format!("{end}, connection lost {often} times"),
    }
}

/// The stage of a step, which its ID begins with.
pub(super) fn stage(step: &str) -> &str {
    step.split('.').next().unwrap_or(step)
}

/// The steps of a chain never overlap, so their times can be added.
fn spent(chain: &ChainAccount, wanted: &str) -> f64 {
    chain.steps.iter().filter(|span| stage(span.step.as_str()) == wanted).map(|span| span.seconds()).sum()
}

pub(super) fn word(outcome: &Outcome, paint: Paint) -> String {
    match outcome {
        Outcome::Satisfied => paint.green("satisfied"),
        Outcome::Changed => paint.green("changed"),
        Outcome::Failed => paint.red("failed"),
        Outcome::BlockedBy { owner, step } => paint.yellow(format!("blocked by {owner} ({step})")),
        Outcome::NotReached => paint.yellow("stopped"),
    }
}

/// A change in the saved plan.
pub(super) struct Planned<'a> {
    pub owner: Owner,
    pub step: &'a str,
    pub title: &'a str,
    pub diff: Vec<&'a str>,
}

/// The changes in a saved plan, node by node.
pub(super) fn planned(plan: &Value) -> Vec<Planned<'_>> {
    let mut changes = Vec::new();
    for chain in list(&plan["chains"]) {
        let Ok(owner) = serde_json::from_value::<Owner>(chain["owner"].clone()) else { continue };
        changes.extend(list(&chain["steps"]).iter().filter(|step| step["verdict"] == "change").map(|step| Planned {
            owner: owner.clone(),
            step: step["step"].as_str().unwrap_or_default(),
            title: step["title"].as_str().unwrap_or_default(),
            diff: list(&step["diff"]).iter().filter_map(Value::as_str).collect(),
        }));
    }
    changes
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn changes(text: &mut String, planned: &[Planned], paint: Paint) {
    if planned.is_empty() {
        return;
    }
    writeln!(text, "\n{} as planned at the start of the run", paint.bold("Changes:"))
        .expect("writing to a String never fails");
    for change in planned {
        writeln!(text, "{}  {}", change.owner, change.step).expect("writing to a String never fails");
        for line in &change.diff {
            let line = match line.as_bytes().first() {
                Some(b'-') => paint.red(line),
                Some(b'+') => paint.green(line),
                _ => (*line).to_owned(),
            };
            writeln!(text, "    {line}").expect("writing to a String never fails");
        }
    }
}

/// One run in the list of `kbootstrap runs`.
pub fn run_line(account: &Account, started: &str, paint: Paint) -> String {
    let end = account.outcome.as_ref().map_or_else(|| paint.yellow("unfinished"), |outcome| word(outcome, paint));
    let (run, took) = (paint.bold(&account.run), seconds(account.seconds));
    format!("{run}  {started}  {end} after {took}  {}  {}", account.operator, account.command)
}
