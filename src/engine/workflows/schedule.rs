//! `backup schedule`: changes the schedule in the inventory and on every control plane.

use crate::{
    engine::{Change, Desired, Failure, Session, Survey, Workflow},
    error::{Error, ExitStatus},
    inventory::Draft,
    model::{run::plan::Plan, state::live::Cluster},
    plan::{self, Scope},
};

/// The steps of the playbook that set up the schedule.
const STEPS: [&str; 2] = ["packages.backup", "kubernetes.backup"];

/// Applies the schedule of `draft`, the inventory that `desired` comes from.
///
/// # Errors
/// What prevents the change, or what failed.
pub async fn run(session: &Session<'_>, mut desired: Desired, draft: Draft) -> Result<ExitStatus, Failure> {
    for steps in desired.steps.values_mut() {
        steps.retain(|step| STEPS.contains(&step.id.as_str()));
    }
    desired.cluster_steps.clear();
    desired.scope = Scope::control_planes(&desired.spec);
    session.run(&desired, &mut Schedule { draft }).await
}

struct Schedule {
    draft: Draft,
}

impl Workflow for Schedule {
    async fn plan(&mut self, change: &Change<'_>, survey: &Survey) -> Result<Plan, Failure> {
        match &survey.cluster {
            Cluster::Absent | Cluster::HalfFormed { .. } => Err(Error::new("schedule backups")
                .cause("there is no cluster yet")
                .hint("set the schedule in the inventory, and create the cluster with `kbootstrap up`")
                .into()),
            _ => Ok(plan::build(&change.desired.input(survey))),
        }
    }

    /// Saves the inventory before any change, so `up` can finish this run if it is interrupted.
    async fn before(&mut self, _: &Change<'_>, _: &Survey, _: &Plan) -> Result<(), Failure> {
        Ok(self.draft.save()?)
    }
}
