//! `up` and `plan`: create the cluster, or repair it.

use std::path::Path;

use super::witness;
use crate::{
    api::AdminConf,
    engine::{Change, Connections, Desired, Failure, Keep, MayChange, Session, Survey, Workflow, faults},
    error::ExitStatus,
    inventory,
    model::{run::plan::Plan, spec::cluster::ClusterSpec, state::rolling::RollTerms},
    plan,
};

/// Runs `up`. Also returns the cluster if this command has completed it.
///
/// # Errors
/// What prevents the change, or what failed.
pub async fn run(session: &Session<'_>, desired: &Desired) -> Result<(ExitStatus, Option<Ready>), Failure> {
    let mut up = Up::default();
    let session = session.planned_like_up();
    let mut ended = session.run(desired, &mut up).await?;
    // A digest stands for one plan.
    if up.renewal == Renewal::Follows && session.continues_after(ended) && session.expect.is_none() {
        session.say("Certificates expire soon, and are renewed now.");
        ended = session.run(desired, &mut Up::default()).await?;
    }
    Ok((ended, up.ready.filter(|_| ended == ExitStatus::Done && up.was_incomplete)))
}

/// Observes once, and returns what `up` would do.
pub async fn preview(desired: &Desired, inventory: &Path) -> Plan {
    let survey = desired.observe(Connections::new(), Keep::ControlPlanes).await;
    if let Some(refusal) = plan::newer::refusal(&survey.spec, &survey.observations) {
        return refusal;
    }
    let plan = build(desired, &survey, inventory).await;
    let mut plan = plan::expiry::renewal(&desired.input(&survey), &plan).unwrap_or(plan);
    faults::warn(desired, &survey, &mut plan).await;
    plan::check::unless_unsafe(desired.unless_keys_changed(plan, &survey, inventory, MayChange::Nothing))
}

#[derive(Default)]
struct Up {
    /// The cluster, if it was complete in the last observation.
    ready: Option<Ready>,
    /// Whether it wasn't before the first change.
    was_incomplete: bool,
    renewal: Renewal,
}

/// Whether a run renews certificates. One with other changes leaves that to a second run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Renewal {
    #[default]
    IfDue,
    No,
    Follows,
}

impl Workflow for Up {
    async fn plan(&mut self, change: &Change<'_>, survey: &Survey) -> Result<Plan, Failure> {
        self.ready = Ready::of(survey);
        let usual = build(change.desired, survey, change.session.inventory).await;
        self.renewal = match plan::expiry::renewal(&change.desired.input(survey), &usual) {
            Some(renewal) if self.renewal == Renewal::IfDue => return Ok(renewal),
            Some(_) => Renewal::Follows,
            None => Renewal::No,
        };
        Ok(usual)
    }

    async fn before(&mut self, change: &Change<'_>, survey: &Survey, _: &Plan) -> Result<(), Failure> {
        self.was_incomplete = self.ready.is_none();
        witness::write(change.session, survey);
        let (path, version) = (change.session.inventory, change.desired.spec.kubernetes());
        if inventory::pin_version(path, version)? {
            change.session.say(&format!("Set kubernetes = \"{version}\" in {}.", path.display()));
        }
        Ok(())
    }
}

async fn build(desired: &Desired, survey: &Survey, inventory: &Path) -> Plan {
    let input = desired.input(survey);
    // Without credentials from the inventory's CA, these may be the machines of another cluster.
    if let Some(repair) = plan::repair::build(&input).filter(|_| survey.admin_conf.is_some()) {
        return repair;
    }
    let mut plan = match roll(desired, survey).await {
        Some(roll) => roll,
        None => plan::away::around_restarts(&input, plan::repair::unless_full(&input, plan::build(&input))),
    };
    plan.notices.extend(witness::notice(inventory, survey));
    plan
}

/// The plan of a rolling update, if one is needed.
async fn roll(desired: &Desired, survey: &Survey) -> Option<Plan> {
    let base = desired.input(survey);
    if !plan::upgrade::is_due(&base) {
        return None;
    }
    let rolling = desired
        .rolling(survey)
        .await
        .inspect_err(|error| tracing::warn!("can't plan a rolling update: {error}"))
        .ok()?;
    let terms = RollTerms::with(desired.spec.drain);
    plan::upgrade::build(&plan::upgrade::Input { base, rolling: &rolling, terms, later: &[] })
}

/// A running cluster that all nodes have joined.
pub struct Ready {
    pub spec: ClusterSpec,
    pub admin_conf: AdminConf,
}

impl Ready {
    /// `None` if no cluster is running, or a node is missing.
    fn of(survey: &Survey) -> Option<Self> {
        let live = survey.cluster.live()?;
        let admin_conf = survey.admin_conf.clone()?;
        let is_complete = survey.spec.nodes.iter().all(|node| live.nodes.contains_key(&node.name));
        is_complete.then(|| Self { spec: survey.spec.clone(), admin_conf })
    }
}
