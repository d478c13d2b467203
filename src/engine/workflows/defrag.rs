//! `etcd defrag`: returns etcd's unused space to the disks.

use crate::{
    engine::{Change, Desired, Failure, Needs, Rules, Session, Survey, Workflow},
    error::ExitStatus,
    model::run::plan::Plan,
    plan::{Scope, defrag},
};

/// Defragments all members.
///
/// # Errors
/// What prevents the change, or what failed.
pub async fn run(session: &Session<'_>, mut desired: Desired) -> Result<ExitStatus, Failure> {
    desired.scope = Scope::control_planes(&desired.spec);
    session.run(&desired, &mut Defrag).await
}

struct Defrag;

impl Workflow for Defrag {
    /// The API may be down because of the `nospace` alarm, so the members are asked directly.
    fn rules(&self) -> Rules {
        Rules { needs: Needs::Machines, ..Rules::default() }
    }

    async fn plan(&mut self, change: &Change<'_>, survey: &Survey) -> Result<Plan, Failure> {
        Ok(defrag::build(&change.desired.input(survey)))
    }
}
