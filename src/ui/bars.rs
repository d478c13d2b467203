//! Progress on a terminal: what each node is doing, and a bar for the whole run.

use std::{collections::BTreeMap, fmt::Write, time::Duration};

use console::Term;
use indicatif::{MultiProgress, ProgressBar, ProgressState, ProgressStyle};

use super::{
    Paint,
    lines::Titles,
    print::{keep_below, talk, visible},
    report::{stage, word},
    seconds,
    summary::mark,
};
use crate::{
    engine::run::forecast::about,
    model::run::{
        event::{Event, Outcome, Stamped},
        plan::{Owner, Plan},
    },
};

/// How many lines of the terminal stay free for messages.
const FREE: usize = 8;

pub struct Bars {
    overall: ProgressBar,
    chains: BTreeMap<Owner, ProgressBar>,
    titles: Titles,
    paint: Paint,
}

impl Bars {
    /// `expected` is how many seconds the run will probably take.
    pub fn new(plan: &Plan, expected: Option<f64>, paint: Paint) -> Self {
        let all = MultiProgress::new();
        let style = |template| ProgressStyle::with_template(template).expect("a valid template");
        let titles = Titles::of(plan);
        let most = usize::from(Term::stderr().size().0).saturating_sub(FREE);
        let line = || all.add(ProgressBar::new(0)).with_style(style("{prefix}  {pos:>3}/{len:3}  {wide_msg}"));
        let mut chains = BTreeMap::new();
        let mut last: Option<ProgressBar> = None;
        let mut steps = 0;
        for chain in &plan.chains {
            let changes = chain.items.iter().filter(|item| item.verdict.is_change()).count() as u64;
            steps += changes;
            if changes > 0 {
                // Nodes that don't fit on the screen share the last line.
                let bar = last.take().filter(|_| chains.len() >= most).unwrap_or_else(line);
                bar.inc_length(changes);
                bar.set_prefix(format!("  {}", titles.name(&chain.owner)));
                last = Some(bar.clone());
                chains.insert(chain.owner.clone(), bar);
            }
        }
        let expected = expected.map(|expected| format!(" of about {}", about(expected))).unwrap_or_default();
        let time = move |state: &ProgressState, text: &mut dyn Write| {
            let _ = write!(text, "{}{expected}", seconds(state.elapsed().as_secs_f64()));
        };
        let overall = all.add(ProgressBar::new(steps));
        overall.set_style(style("{spinner} {prefix}  {pos:>3}/{len:3}  {bar:20}  {time}").with_key("time", time));
        overall.set_prefix(titles.name("all"));
        overall.enable_steady_tick(Duration::from_millis(250));
        keep_below(Some(all));
        Self { overall, chains, titles, paint }
    }

    pub fn show(&self, stamped: &Stamped) {
        match &stamped.event {
            Event::StepStarted { owner, step } => {
                let (stage, title) = (stage(step.as_str()), self.titles.title(step.as_str()));
                self.update(owner, "▸", &format!("{stage}: {title}"));
            }
            Event::Waiting { owner, gate, .. } => self.update(owner, "·", &format!("waiting for {gate}")),
            Event::StepFinished { owner, outcome: Outcome::Changed, .. } => {
                self.overall.inc(1);
                if let Some(bar) = self.chains.get(owner) {
                    bar.inc(1);
                }
            }
            Event::ChainFinished { owner, outcome } => {
                let end = format!("{} after {}", word(outcome, self.paint), seconds(stamped.at));
                self.update(owner, &mark(outcome, self.paint), &end);
            }
            Event::Failed { .. } | Event::Remark { .. } | Event::Reconnecting { .. } => {
                if let Some(line) = self.titles.line(stamped) {
                    talk(&line);
                }
            }
            _ => {}
        }
    }

    /// Changes the line of a node.
    fn update(&self, owner: &Owner, mark: &str, text: &str) {
        if let Some(bar) = self.chains.get(owner) {
            bar.set_prefix(visible(&format!("{mark} {}", self.titles.name(owner))).into_owned());
            bar.set_message(visible(text).into_owned());
        }
    }

    /// Removes everything, because the summary has the results.
    pub fn end(&self) {
        self.chains.values().for_each(ProgressBar::finish_and_clear);
        self.overall.finish_and_clear();
        keep_below(None);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::run::{
        plan::{Chain, Change, Gate, Item, Verdict},
        step::StepId,
    };

    const JOIN: &str = "kubernetes.join";

    /// Bars for a plan in which these nodes join.
    fn joining(nodes: &[Owner]) -> Bars {
        let item = || Item::new(StepId::new(JOIN), "joined", Verdict::Change(Change::default()));
        let chains = nodes.iter().map(|owner| Chain { owner: owner.clone(), items: vec![item()] }).collect();
        Bars::new(&Plan { chains, ..Plan::default() }, Some(120.0), Paint::default())
    }

    #[test]
    fn a_node_shows_what_it_is_doing() {
        let (owner, step) = (Owner::Node("w1".parse().unwrap()), StepId::new(JOIN));
        let bars = joining(std::slice::from_ref(&owner));
        let shown = |event| {
            bars.show(&Stamped { at: 12.0, event });
            let bar = &bars.chains[&owner];
            format!("{}  {}", bar.prefix(), bar.message())
        };
        let waiting = Event::Waiting { owner: owner.clone(), step: step.clone(), gate: Gate::ApiAnswers };
        assert_eq!(shown(waiting), "· w1  waiting for the API to answer");
        assert_eq!(shown(Event::StepStarted { owner: owner.clone(), step }), "▸ w1  kubernetes: joined");
        let finished = Event::ChainFinished { owner: owner.clone(), outcome: Outcome::Failed };
        assert_eq!(shown(finished), "✗ w1  failed after 12 s");
    }

    #[test]
    fn nodes_that_do_not_fit_on_the_screen_share_a_line() {
        let nodes: Vec<Owner> = (100..600).map(|number| Owner::Node(format!("w{number}").parse().unwrap())).collect();
        let bars = joining(&nodes);
        let event = Event::StepStarted { owner: nodes[498].clone(), step: StepId::new(JOIN) };
        bars.show(&Stamped { at: 12.0, event });
        assert_eq!(bars.chains[&nodes[499]].prefix(), "▸ w598");
        assert_eq!(bars.chains[&nodes[0]].prefix(), "  w100");
    }
}
