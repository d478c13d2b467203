//! The engine's operator for the command line: a person at a terminal, or a program that reads JSON.

use std::{
    io::{IsTerminal, stderr},
    path::Path,
    sync::atomic::{AtomicBool, Ordering},
};

use futures::{FutureExt, future::BoxFuture};
use tokio::{signal, sync::mpsc::UnboundedReceiver};

use super::{Format, Output, confirm, runs};
use crate::{
    engine::{
        Approval, Failure, Operator, Survey,
        run::{Report, Stop, forecast, journal::Journal},
    },
    error::{Error, ExitStatus},
    exec::Holder,
    model::{
        run::{
            event::Stamped,
            plan::{Notice, Owner, Plan, Verdict},
        },
        spec::cluster::ClusterSpec,
        state::observe::Observation,
        value::name::NodeName,
    },
    ui::{self, Bars, Detail, Row, Screen, Titles, print},
};

/// Longer plans are summarised before they run, in lines.
const SCREEN: usize = 40;

/// Whether Ctrl-C was pressed since the first run began. From then on, it no longer ends the program by itself.
static INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// The user who started the program.
pub struct Terminal<'a> {
    pub output: &'a Output,
    pub inventory: &'a Path,
}

impl Operator for Terminal<'_> {
    fn say(&self, line: &str) {
        self.output.say(line);
    }

    fn note(&self, notice: &Notice) {
        self.output.say(&ui::notice(notice, self.output.paint_messages()));
    }

    fn plan(&self, plan: &Plan) -> Result<(), Failure> {
        match self.output.format() {
            Format::Human => self.output.result(&ui::plan_tree(plan, self.output.paint(), Detail::All)),
            Format::Json => self.output.document(&ui::json::plan(plan)),
        }
    }

    /// Shows every diff if that fits on a screen or `--verbose` is given. The diffs of a new cluster have a thousand lines.
    fn preview(&self, plan: &Plan) {
        if self.output.format() == Format::Json {
            return;
        }
        let changes = ui::plan_tree(plan, self.output.paint_messages(), Detail::Changes);
        if self.output.is_verbose() || changes.lines().count() <= SCREEN {
            self.output.say(&changes);
        } else {
            self.output.say(&ui::plan_tree(plan, self.output.paint_messages(), Detail::Summary));
        }
    }

    /// Asks before changing machines that aren't in a cluster yet, since an address may be wrong, and before any disruption.
    /// Without a terminal, both need `--yes`.
    fn confirm(&self, survey: &Survey, plan: &Plan, approval: Approval, named: Option<&NodeName>) -> Result<(), Error> {
        if INTERRUPTED.load(Ordering::Relaxed) {
            let error = Error::new("continue").cause("interrupted").exit(ExitStatus::Interrupted);
            return Err(error.hint("run the same command again to continue"));
        }
        let new = new_machines(survey, plan, named);
        let disrupted = disruptions(plan);
        if approval == Approval::Given || new.is_empty() && disrupted.is_empty() {
            return Ok(());
        }
        let mut lines = vec![confirm::cluster(survey.spec.name.as_str(), &survey.spec, self.inventory)];
        if !new.is_empty() {
            lines.push(format!("These machines aren't part of a cluster yet, and will be changed: {}", new.join(", ")));
        }
        if let Some(seconds) = expected(plan) {
            lines.push(format!("An earlier run like this took about {}.", forecast::about(seconds)));
        } else if plan.founds() {
            lines.push("Creating a cluster takes about two minutes, or longer if downloads are slow.".to_owned());
        }
        if !disrupted.is_empty() {
            lines.push("This disrupts:".to_owned());
            lines.extend(disrupted.iter().map(|line| format!("  {}", ui::indented(line, 4))));
        }
        let refused = |cause: &str| Error::new("change the machines").cause(cause.to_owned());
        if !confirm::can_ask() {
            return Err(refused("no terminal to confirm on")
                .details(&lines)
                .hint("pass `--yes` to confirm")
                .exit(ExitStatus::Usage));
        }
        let question = format!("{}\nContinue? [y/N] (d shows the diffs) ", lines.join("\n"));
        loop {
            match print::ask(&question).to_lowercase().as_str() {
                "y" | "yes" => return Ok(()),
                // Requested, so it's shown even with --quiet.
                "d" => print::talk(&ui::plan_tree(plan, self.output.paint_messages(), Detail::Changes)),
                _ => return Err(refused("not confirmed; nothing was changed").exit(ExitStatus::Interrupted)),
            }
        }
    }

    fn confirm_by_name(&self, attempted: &str, option: &str, name: &str, spec: &ClusterSpec) -> Result<(), Error> {
        confirm::by_name(attempted, option, name, &confirm::cluster(name, spec, self.inventory))
    }

    fn progress(&self) -> Box<dyn Fn(u64, u64)> {
        let bar = self.output.progress();
        Box::new(move |done, all| bar.show(done, all))
    }

    fn follow(
        &self,
        holder: &Holder,
        plan: &Plan,
        events: UnboundedReceiver<Stamped>,
        stop: Stop,
    ) -> Result<BoxFuture<'static, ()>, Failure> {
        let screen = match self.output.format() {
            Format::Json => Screen::Json,
            Format::Human if self.output.is_quiet() => Screen::Quiet(Titles::of(plan)),
            Format::Human if stderr().is_terminal() && !console::is_dumb() => {
                Screen::Bars(Box::new(Bars::new(plan, expected(plan), self.output.paint_messages())))
            }
            Format::Human => Screen::Lines(Titles::of(plan)),
        };
        let journal = journal(holder, plan)?;
        // Outlives this run, because a command may have another one.
        tokio::spawn(signal::ctrl_c().map(|pressed| INTERRUPTED.store(pressed.is_ok(), Ordering::Relaxed)));
        let interrupts = interrupts(stop, holder.command.clone(), self.output.clone());
        Ok(async move {
            tokio::select! {
                () = show(events, screen, journal) => {}
                () = interrupts => {}
            }
        }
        .boxed())
    }

    fn summarise(&self, report: &Report) {
        if self.output.format() != Format::Human {
            return;
        }
        let rows: Vec<Row> = report
            .chains
            .iter()
            .map(|chain| Row {
                owner: &chain.owner,
                outcome: &chain.outcome,
                changed: chain.changed,
                seconds: chain.seconds,
                failure: chain.failure.as_ref(),
            })
            .collect();
        self.output.say(ui::summary(&rows, report.seconds, self.output.paint_messages()).trim_end());
    }

    /// With JSON, prints the plan as the only line, instead of events. It names the nodes that didn't answer.
    fn unchanged(&self, plan: &Plan) {
        if self.output.format() == Format::Json {
            // Nothing is left to do if this can't be written.
            let _ = print::json(&format!("{}\n", serde_json::json!(ui::json::plan(plan))));
        }
        self.output.say(&ui::nothing_to_change(plan));
    }
}

/// The machines that join a cluster in this plan, with their addresses. A machine with a cluster's identity was confirmed in an
/// earlier run.
fn new_machines(survey: &Survey, plan: &Plan, named: Option<&NodeName>) -> Vec<String> {
    let is_new = |name: &NodeName| match survey.observations.get(name) {
        Some(Observation::Seen(seen)) => {
            let kubernetes = &seen.facts.kubernetes;
            kubernetes.identity.is_none() && !kubernetes.has_anything()
        }
        _ => false,
    };
    let changed = plan.chains.iter().filter(|chain| chain.items.iter().any(|item| item.verdict.is_change()));
    changed
        .filter_map(|chain| match &chain.owner {
            Owner::Node(name) if named != Some(name) && is_new(name) => survey.spec.node(name),
            _ => None,
        })
        .map(|node| format!("{} ({})", node.name, node.address))
        .collect()
}

fn disruptions(plan: &Plan) -> Vec<String> {
    let disrupts = |verdict: &Verdict| match verdict {
        Verdict::Change(change) => change.disrupts.clone(),
        _ => None,
    };
    plan.items()
        .filter_map(|(owner, item)| Some(format!("{owner}  {}: {}", item.step, disrupts(&item.verdict)?)))
        .collect()
}

/// How many seconds a plan will probably take, if this machine has made a similar run.
fn expected(plan: &Plan) -> Option<f64> {
    forecast::expected(&runs::folder().ok()?, plan)
}

fn journal(holder: &Holder, plan: &Plan) -> Result<Option<Journal>, Failure> {
    let Ok(folder) = runs::folder() else { return Ok(None) };
    let begun = Journal::create(&folder, &holder.run).and_then(|journal| {
        Journal::keep_plan(&folder, &holder.run, &ui::json::plan(plan))?;
        Ok(journal)
    });
    let journal = begun.map_err(|why| {
        Error::new(format!("create the run's journal in {}", folder.display()))
            .cause(why)
            .hint("set XDG_STATE_HOME to another folder")
    })?;
    Ok(Some(journal))
}

/// Shows events and writes them to the journal until the run ends.
async fn show(mut received: UnboundedReceiver<Stamped>, screen: Screen, mut journal: Option<Journal>) {
    while let Some(event) = received.recv().await {
        if let Some(open) = &mut journal
            && let Err(why) = open.write(&event)
        {
            // A full disk on this machine must not stop the run.
            tracing::warn!("can't write to the journal {}, so it's incomplete: {why}", open.path().display());
            journal = None;
        }
        screen.show(&event);
    }
    screen.end();
}

/// The first Ctrl-C stops the run after the current op of each node. The second exits at once, and the nodes finish their
/// current work on their own.
async fn interrupts(stop: Stop, command: String, output: Output) {
    let _ = signal::ctrl_c().await;
    output.say("stopping after the current operation on each node; press Ctrl-C again to exit at once");
    stop.request();
    let _ = signal::ctrl_c().await;
    output.say(&format!("exited; nodes finish their current work on their own, and `{command}` continues from there"));
    std::process::exit(ExitStatus::Interrupted.code().into());
}
