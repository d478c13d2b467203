//! `etcd convert`: moves etcd from static pods to a systemd service while the cluster runs.

use crate::{
    engine::{Change, Desired, Failure, MayChange, Mode, Needs, Rules, Session, Survey, Workflow},
    error::ExitStatus,
    inventory::Draft,
    model::{run::plan::Plan, spec::etcd::EtcdLayout},
    plan::convert,
};

/// Converts etcd. If the cluster doesn't answer, a first run starts the members with an unfinished conversion.
///
/// # Errors
/// What prevents the change, or what failed.
pub async fn run(session: &Session<'_>, desired: &Desired) -> Result<ExitStatus, Failure> {
    let mut draft = None;
    // Opened before any change, so a file that can't be written fails early.
    if session.mode == Mode::Run && desired.spec.etcd != EtcdLayout::Service {
        draft.insert(Draft::open(session.inventory)?).etcd_service()?;
    }
    let mut workflow = Convert { stage: Stage::First, draft };
    let ended = session.run(desired, &mut workflow).await?;
    if workflow.stage != Stage::Rescue || !session.continues_after(ended) {
        return Ok(ended);
    }
    workflow.stage = Stage::AfterRescue;
    session.run(desired, &mut workflow).await
}

struct Convert {
    stage: Stage,
    /// The inventory with the new layout. `None` if it has it already, or if the plan is only shown.
    draft: Option<Draft>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// The first run converts, unless it finds stranded members.
    First,
    /// The first run only starts those members.
    Rescue,
    AfterRescue,
}

impl Workflow for Convert {
    fn rules(&self) -> Rules {
        let needs = match self.stage {
            Stage::First | Stage::Rescue => Needs::Machines,
            Stage::AfterRescue => Needs::Cluster,
        };
        Rules { needs, may_change: MayChange::EtcdLayout, ..Rules::default() }
    }

    async fn plan(&mut self, change: &Change<'_>, survey: &Survey) -> Result<Plan, Failure> {
        let input = change.desired.input(survey);
        if self.stage == Stage::First && convert::is_stranded(&input) {
            self.stage = Stage::Rescue;
        }
        Ok(match self.stage {
            Stage::Rescue => convert::rescue(&input),
            Stage::First | Stage::AfterRescue => convert::build(&input),
        })
    }

    fn after(&mut self, change: &Change<'_>) -> Result<(), Failure> {
        if let Some(draft) = &mut self.draft
            && self.stage != Stage::Rescue
        {
            draft.save()?;
            change.session.say(&format!("Set layout = \"service\" in {}.", change.session.inventory.display()));
        }
        Ok(())
    }
}
