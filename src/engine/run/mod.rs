//! Runs a plan: chains, gates, events, journal and report.

pub mod account;
mod chain;
mod events;
pub mod forecast;
mod gates;
pub mod history;
pub mod journal;
mod ops;
pub mod probe;
mod report;
mod stop;

use std::{collections::BTreeMap, sync::Arc};

use futures::future::join_all;
use tracing::{Instrument, info_span};

pub use events::Events;
pub use ops::{Acting, Ops};
pub use report::{ChainReport, Report};
pub use stop::Stop;

use crate::{
    exec::{Link, Locks},
    model::{
        run::{
            event::{Event, Outcome},
            plan::{Owner, Plan},
        },
        value::name::NodeName,
    },
};
use forecast::Forecast;
use gates::Gates;

/// Everything that a run needs.
pub struct Run {
    /// The run's ID, also used in the names of files and units on the nodes.
    pub id: String,
    pub plan: Plan,
    /// A node is changed only while its lock is held.
    pub locks: Arc<Locks>,
    /// The connections to all nodes.
    pub links: BTreeMap<NodeName, Arc<Link>>,
    pub actions: Arc<dyn Ops>,
    pub events: Events,
    pub stop: Stop,
}

impl Run {
    /// Runs all chains of the plan at the same time, each to its end. A failed chain stops only those that wait for it.
    pub async fn execute(&self) -> Report {
        if !self.plan.founds() {
            // The plan doesn't create the CAs and the cluster's identity, so they exist already. Nodes that need them would
            // otherwise wait forever if the API is down, as when all certificates have expired.
            self.actions.founded();
        }
        let gates = Gates::of(&self.plan);
        let forecast = Forecast::of(&self.plan);
        let chains = self.plan.chains.iter().map(|chain| {
            chain::run(self, chain, &gates, &forecast).instrument(info_span!("chain", owner = %chain.owner))
        });
        let chains = join_all(chains).await;
        let report = Report::new(chains, self.events.elapsed());
        let outcome = if report.was_stopped() {
            Outcome::NotReached
        } else if report.failed() {
            Outcome::Failed
        } else if self.plan.has_changes() {
            Outcome::Changed
        } else {
            Outcome::Satisfied
        };
        self.events.send(Event::RunFinished { outcome, seconds: self.events.elapsed() });
        report
    }

    fn link(&self, owner: &Owner) -> Option<&Arc<Link>> {
        match owner {
            Owner::Node(node) => self.links.get(node),
            Owner::Cluster => None,
        }
    }
}
