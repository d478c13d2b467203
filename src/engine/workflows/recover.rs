//! `etcd recover`: continues with the data of one member, then lets the others join again.

use super::up;
use crate::{
    engine::{Change, Desired, Failure, Needs, Quorum, Rules, Session, Survey, Workflow},
    error::{Error, ExitStatus},
    model::{
        run::plan::{Extent, Plan},
        state::observe::Observation,
    },
    plan::recover::{self, Terms},
};

/// Recovers etcd unless it has a quorum. Then does what `up` does, if members are missing that can join again.
///
/// # Errors
/// What prevents the change, or what failed.
pub async fn run(session: &Session<'_>, desired: &Desired, terms: Terms) -> Result<ExitStatus, Failure> {
    if let Some(name) = terms.from.iter().chain(&terms.destroyed).find(|name| desired.spec.node(name).is_none()) {
        let cause = format!("{} has no node {name}", session.inventory.display());
        return Err(failed().cause(cause).hint("check the name").exit(ExitStatus::Usage).into());
    }
    let mut recover = Recover { terms, lacking: 0, gone: Vec::new() };
    let recovered = session.run(desired, &mut recover).await?;
    if !session.continues_after(recovered) {
        return Ok(recovered);
    }
    if recover.lacking == 0 {
        session.say("etcd has a quorum and all of its members, so there is nothing to recover.");
        return Ok(recovered);
    }
    session.say("etcd has a quorum, and the API answers.");
    let ended = match recover.lacking == recover.gone.len() {
        true => ExitStatus::Partial,
        false => up::run(session, desired).await?.0,
    };
    for name in &recover.gone {
        session.say(&format!(
            "{name} is no longer part of the cluster. Give it a new machine and run `kbootstrap up`, or run `kbootstrap node \
             remove {name}`."
        ));
    }
    Ok(ended)
}

struct Recover {
    terms: Terms,
    /// How many of the inventory's members had no vote in the last observation.
    lacking: usize,
    /// The destroyed machines that it didn't reach.
    gone: Vec<String>,
}

impl Workflow for Recover {
    fn rules(&self) -> Rules {
        Rules { needs: Needs::Machines, quorum: Quorum::Reachable, ..Rules::default() }
    }

    async fn plan(&mut self, change: &Change<'_>, survey: &Survey) -> Result<Plan, Failure> {
        let input = change.desired.input(survey);
        let plan = recover::build(&input, &self.terms);
        if plan.extent == Extent::Repair && plan.has_changes() && survey.admin_conf.is_none() {
            let cause = "no control plane has credentials from the CA that the inventory names (`ca-sha256`)";
            return Err(failed().cause(cause).hint("check that the inventory belongs to these machines").into());
        }
        self.lacking = recover::former(&input).count();
        let is_silent = |name| !matches!(survey.observations.get(name), Some(Observation::Seen(_)));
        let gone =
            recover::former(&input).filter(|node| self.terms.destroyed.contains(&node.name) && is_silent(&node.name));
        self.gone = gone.map(|node| node.name.to_string()).collect();
        Ok(plan)
    }
}

fn failed() -> Error {
    Error::new("recover etcd")
}
