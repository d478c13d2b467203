//! `node fence`: frees the volumes of a node that is powered off.

use crate::{
    engine::{Change, Desired, Failure, Session, Survey, Workflow},
    error::ExitStatus,
    model::{run::plan::Plan, value::name::NodeName},
    plan::{Scope, fence},
};

pub struct Fence<'a> {
    pub name: &'a NodeName,
    /// `false` ends the fence.
    pub is_off: bool,
}

impl Fence<'_> {
    /// # Errors
    /// What prevents the change, or what failed.
    pub async fn run(mut self, session: &Session<'_>, mut desired: Desired) -> Result<ExitStatus, Failure> {
        let nodes = desired.spec.nodes.iter().filter(|node| node.is_control_plane() || node.name == *self.name);
        desired.scope = Scope::Only(nodes.map(|node| node.name.clone()).collect());
        session.run(&desired, &mut self).await
    }
}

impl Workflow for Fence<'_> {
    async fn plan(&mut self, change: &Change<'_>, survey: &Survey) -> Result<Plan, Failure> {
        Ok(fence::build(&change.desired.input(survey), self.name, self.is_off))
    }
}
