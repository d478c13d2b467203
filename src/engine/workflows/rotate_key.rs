//! `secrets rotate-key`: replaces the encryption key of Secrets.

use crate::{
    engine::{Change, Desired, Failure, Session, Survey, Workflow},
    error::ExitStatus,
    model::run::plan::Plan,
    plan::encryption,
};

/// Starts a rotation, or finishes an interrupted one.
///
/// # Errors
/// What prevents the change, or what failed.
pub async fn run(session: &Session<'_>, desired: &Desired) -> Result<ExitStatus, Failure> {
    session.run(desired, &mut RotateKey { begun: false }).await
}

struct RotateKey {
    /// Without this, the observation after the run would plan the next rotation.
    begun: bool,
}

impl Workflow for RotateKey {
    async fn plan(&mut self, change: &Change<'_>, survey: &Survey) -> Result<Plan, Failure> {
        Ok(encryption::rotate(&change.desired.input(survey), self.begun))
    }

    async fn before(&mut self, _: &Change<'_>, _: &Survey, _: &Plan) -> Result<(), Failure> {
        self.begun = true;
        Ok(())
    }
}
