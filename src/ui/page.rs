//! The report of a run as a web page: a single file, without scripts, that loads nothing.
//!
//! Journals contain text from nodes, so all text goes through [`escaped`].

use std::collections::BTreeMap;

use serde_json::Value;

use super::{
    Paint,
    markup::escaped,
    report::{Part, Planned, chain_result, critical_path, planned, result},
    seconds,
};
use crate::{
    engine::run::account::{Account, ChainAccount, Span},
    model::{
        run::event::{Failure, Outcome},
        value::words::counted,
    },
};

/// Longer diffs are folded.
const SCREEN: usize = 40;

/// The page. `started` is the run's start as readable text, and `plan` its saved plan, if there is one.
pub fn page(account: &Account, plan: Option<&Value>, started: &str) -> String {
    let changes = plan.map(planned).unwrap_or_default();
    let titles = changes.iter().map(|change| (change.step, change.title)).collect();
    let timeline = Timeline { account, titles, total: account.seconds.max(0.001) };
    let errors = account.chains.iter().filter_map(|chain| Some(error(chain, chain.failure.as_ref()?)));
    let remarks = account.chains.iter().flat_map(|chain| chain.remarks.iter().map(move |remark| (chain, remark)));
    let remarks: String = remarks
        .map(|(chain, remark)| format!("<li><b>{}</b> {}</li>\n", escaped(&chain.owner.to_string()), escaped(remark)))
        .collect();
    let sections = [
        section("Errors", errors.collect()),
        section("Timeline", timeline.nodes()),
        section("Critical path <small>the steps that determined how long the run took</small>", timeline.critical()),
        section("Notes", if remarks.is_empty() { remarks } else { format!("<ul>\n{remarks}</ul>\n") }),
        section("Changes <small>as planned at the start of the run</small>", diffs(&changes)),
    ];
    format!(
        include_str!("page/page.html"),
        style = include_str!("page/page.css"),
        cluster = escaped(&account.cluster),
        result = escaped(&result(account, Paint::default())),
        state = state(account.outcome.as_ref()),
        command = escaped(&account.command),
        started = escaped(started),
        operator = escaped(&account.operator),
        run = escaped(&account.run),
        tick = timeline.share(timeline.tick()),
        sections = sections.concat(),
    )
}

/// A part of the page; nothing if it's empty.
fn section(title: &str, content: String) -> String {
    if content.is_empty() { content } else { format!("<section>\n<h2>{title}</h2>\n{content}</section>\n") }
}

/// The colour of a result.
fn state(outcome: Option<&Outcome>) -> &'static str {
    match outcome {
        Some(Outcome::Satisfied | Outcome::Changed) => "good",
        Some(Outcome::Failed) => "bad",
        Some(Outcome::BlockedBy { .. } | Outcome::NotReached) | None => "unsure",
    }
}

fn error(chain: &ChainAccount, failure: &Failure) -> String {
    let mut text = format!(
        "<div class=\"error\">\n<h3>{}: {} <small>{}</small></h3>\n<p class=\"bad\">{}</p>\n",
        escaped(&chain.owner.to_string()),
        escaped(&failure.what),
        escaped(failure.step.as_str()),
        escaped(&failure.cause),
    );
    if !failure.stderr.is_empty() {
        text += &format!("<pre>{}</pre>\n", escaped(&failure.stderr.join("\n")));
    }
    if let Some(hint) = &failure.hint {
        text += &format!("<p><b>Hint:</b> {}</p>\n", escaped(hint));
    }
    text + "</div>\n"
}

/// The changes, node by node.
fn diffs(changes: &[Planned]) -> String {
    let open = if changes.iter().map(|change| change.diff.len()).sum::<usize>() <= SCREEN { " open" } else { "" };
    let node = |changes: &[Planned]| {
        let name = escaped(&changes[0].owner.to_string());
        let count = counted(changes.len(), "change");
        let steps: String = changes.iter().map(diff).collect();
        let head = format!("<summary class=\"plain\"><b>{name}</b> <small>{count}</small></summary>");
        format!("<details{open}>\n{head}\n<div>\n{steps}</div>\n</details>\n")
    };
    changes.chunk_by(|one, next| one.owner == next.owner).map(node).collect()
}

fn diff(change: &Planned) -> String {
    let line = |line: &&str| match (line.as_bytes().first(), escaped(line)) {
        (Some(b'-'), line) => format!("<del>{line}</del>\n"),
        (Some(b'+'), line) => format!("<ins>{line}</ins>\n"),
        (_, line) => format!("{line}\n"),
    };
    let lines: String = change.diff.iter().map(line).collect();
    format!("<h3>{} <small>{}</small></h3>\n<pre>{lines}</pre>\n", escaped(change.title), escaped(change.step))
}

/// Rows of bars on a common time axis.
struct Timeline<'a> {
    account: &'a Account,
    /// The titles of the planned steps.
    titles: BTreeMap<&'a str, &'a str>,
    /// The length of the axis in seconds, never 0.
    total: f64,
}

impl Timeline<'_> {
    /// One row per node, which opens to a list of its steps.
    fn nodes(&self) -> String {
        let mut text = self.axis();
        for chain in &self.account.chains {
            let bars: String = chain.steps.iter().map(|span| self.step(chain, span)).collect();
            let name = chain.owner.to_string();
            let head = row(&name, &chain_result(chain, Paint::default()), state(chain.outcome.as_ref()), &bars);
            let steps = chain.steps.iter().map(|span| {
                let (from, took) = (clock(span.from), seconds(span.seconds()));
                format!("<tr><td>{from}</td><td>{took}</td><td>{}</td></tr>\n", escaped(&self.title(span)))
            });
            let steps: String = steps.collect();
            let table = format!("<table>\n<tr><th>Start</th><th>Time</th><th>Step</th></tr>\n{steps}</table>");
            text += &format!("<details>\n<summary>{head}</summary>\n<div>{table}</div>\n</details>\n");
        }
        text + "<p class=\"key\"><span class=\"step\">step</span><span class=\"critical\">on the critical path</span>\
                <span class=\"failed\">failed</span><span class=\"waiting\">waiting</span></p>\n"
    }

    /// The critical path, one step per row.
    fn critical(&self) -> String {
        let (parts, small) = critical_path(self.account);
        let shown = |part: &Part| match part {
            Part::Idle { from, to, gate } => {
                let why = gate.map(|gate| format!(", waiting for {gate}")).unwrap_or_default();
                let hover = format!("{}{why}", seconds(to - from));
                row("idle", &hover, "", &self.bar("waiting", *from, *to, "", &hover))
            }
            Part::Step(span) => {
                let whose = format!("{}, {}", span.owner, seconds(span.seconds()));
                let bar = self.bar("critical", span.from, span.to, "", &self.hover(span));
                row(span.step.as_str(), &whose, "", &bar)
            }
        };
        let mut rows: String = parts.iter().map(shown).collect();
        if small > 0 {
            rows += &format!("<p class=\"plain\"><small>and {small} short steps</small></p>\n");
        }
        rows
    }

    /// The bar of a step, and what it waited for.
    fn step(&self, chain: &ChainAccount, span: &Span) -> String {
        let class = if chain.failure.as_ref().is_some_and(|failure| failure.step == span.step) {
            "failed"
        } else if self.account.critical.contains(span) {
            "critical"
        } else {
            "step"
        };
        let waited = span.waited.as_ref().map(|(gate, since)| {
            let hover = format!("{}, waiting for {gate}", seconds(span.from - since));
            self.bar("waiting", *since, span.from, "", &hover)
        });
        waited.unwrap_or_default() + &self.bar(class, span.from, span.to, span.step.as_str(), &self.hover(span))
    }

    /// A bar. Its text is left out if there is no room for it.
    fn bar(&self, class: &str, from: f64, to: f64, text: &str, hover: &str) -> String {
        let (left, width) = (self.share(from), self.share(to - from));
        let text = if to - from >= self.total * 0.08 { escaped(text) } else { String::new() };
        let hover = escaped(hover);
        format!("<i class=\"{class}\" style=\"left: {left}%; width: {width}%\" title=\"{hover}\">{text}</i>")
    }

    fn hover(&self, span: &Span) -> String {
        format!("{}\n{}, from {} to {}", self.title(span), seconds(span.seconds()), clock(span.from), clock(span.to))
    }

    /// The ID of a step, and its title in the plan.
    fn title(&self, span: &Span) -> String {
        let title = self.titles.get(span.step.as_str());
        title.map_or_else(|| span.step.to_string(), |title| format!("{}: {title}", span.step))
    }

    /// The times above the first row.
    fn axis(&self) -> String {
        let tick = self.tick();
        // A mark at the very end would have no room for its text.
        let marks = (0_u32..).map(|index| f64::from(index) * tick).take_while(|at| *at < self.total * 0.95);
        let marks: String =
            marks.map(|at| format!("<i style=\"left: {}%\">{}</i>", self.share(at), clock(at))).collect();
        let track = format!("<span class=\"track\" aria-hidden=\"true\">{marks}</span>");
        format!("<div class=\"row axis\"><span class=\"label\"></span>{track}</div>\n")
    }

    /// The time between two marks. At most six fit on a phone.
    fn tick(&self) -> f64 {
        let round = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600].map(f64::from);
        round.into_iter().find(|tick| self.total / tick <= 6.0).unwrap_or(self.total / 6.0)
    }

    /// A time in percent of the axis.
    fn share(&self, seconds: f64) -> String {
        format!("{:.3}", 100.0 * seconds / self.total)
    }
}

/// A name with a detail below it, and its bars. Screen readers skip the bars: a table has the same times.
fn row(name: &str, detail: &str, state: &str, bars: &str) -> String {
    let (name, detail) = (escaped(name), escaped(detail));
    let label = format!("<span class=\"label\"><b>{name}</b> <small class=\"{state}\">{detail}</small></span>");
    format!("<span class=\"row\">{label}<span class=\"track\" aria-hidden=\"true\">{bars}</span></span>\n")
}

/// A time after the start: `1:05`.
fn clock(seconds: f64) -> String {
    let whole = seconds.round() as u64;
    format!("{}:{:02}", whole / 60, whole % 60)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::run::{
        event::{Event, Stamped},
        plan::Owner,
        step::StepId,
    };

    #[test]
    fn text_from_elsewhere_stays_text() {
        let hostile = "\"'><script>alert(1)</script>\u{202e}{run}";
        let (owner, step) = (Owner::Node("w1".parse().unwrap()), StepId::new(hostile));
        let failure = Failure {
            step: step.clone(),
            what: hostile.into(),
            cause: hostile.into(),
            stderr: vec![hostile.into()],
            hint: Some(hostile.into()),
        };
        let events = [
            Event::RunStarted {
                run: hostile.into(),
                command: hostile.into(),
                cluster: hostile.into(),
                plan: hostile.into(),
                operator: hostile.into(),
                unix: 0,
            },
            Event::StepStarted { owner: owner.clone(), step: step.clone() },
            Event::Remark { owner: owner.clone(), step, text: hostile.into() },
            Event::Failed { owner, failure },
        ];
        let events: Vec<Stamped> =
            events.into_iter().enumerate().map(|(at, event)| Stamped { at: at as f64, event }).collect();
        let change = serde_json::json!({ "step": hostile, "title": hostile, "verdict": "change", "diff": [hostile] });
        let plan = serde_json::json!({ "chains": [{ "owner": { "node": "w1" }, "steps": [change] }] });
        let page = page(&Account::of(&events), Some(&plan), hostile);
        assert!(!page.contains("<script") && !page.contains("\"'>") && !page.contains('\u{202e}'), "{page}");
        let safe = r"&quot;&#39;&gt;&lt;script&gt;alert(1)&lt;/script&gt;\u{202e}{run}";
        assert!(page.matches(safe).count() > 10, "{page}");
    }

    #[test]
    fn the_axis_has_round_times() {
        let marks = |total: f64| {
            let account = Account { seconds: total, ..Account::default() };
            Timeline { account: &account, titles: BTreeMap::new(), total }.axis().matches("<i ").count()
        };
        assert_eq!([0.5, 6.2, 50.4, 125.0, 40_000.0].map(marks), [1, 3, 5, 4, 6]);
        assert_eq!((clock(0.0), clock(65.4)), ("0:00".to_owned(), "1:05".to_owned()));
    }
}
