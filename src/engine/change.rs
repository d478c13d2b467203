//! One change of the cluster, from the first observation to the last.

use std::{collections::BTreeMap, path::Path, sync::Arc, time::Duration};

use tokio::time::Instant;

use super::{
    Failure, Operator, ca,
    ending::{as_expected, failed_status, finished, has_refusals, left_behind, not_reached, unsatisfied},
    execute::{Connections, execute, wait_for_found},
    locks::{self, Quorum, Taking},
    run::ChainReport,
    survey::{Desired, Survey},
};
use crate::{
    error::{Error, ExitStatus},
    exec::{Holder, Locks},
    model::{
        cluster::ClusterSpec,
        event::Outcome,
        live::Cluster,
        name::NodeName,
        node::NodeSpec,
        observe::Observation,
        plan::{Notice, Owner},
    },
    node::etcd_takeover,
    plan::{convert, layout},
};

/// How long to retry if the control planes answer but the cluster doesn't.
const STARTING: Duration = Duration::from_secs(60);

/// Parameters of a command that changes a cluster.
pub struct Change<'a> {
    pub desired: &'a Desired,
    /// The inventory's file.
    pub inventory: &'a Path,
    /// The command as typed: `node add`.
    pub command: &'static str,
    /// This run, as it appears in locks and journals.
    pub holder: Holder,
    pub quorum: Quorum,
    /// Refuse to run if the cluster's state can't be determined.
    pub needs_cluster: bool,
    /// Show the plan without running it.
    pub plan_only: bool,
    /// The digest that the plan must have, if any.
    pub expect: Option<&'a str>,
    /// The node that the command removes or replaces. Naming it is enough confirmation.
    pub named: Option<&'a NodeName>,
    /// How long to wait for another run, if at all.
    pub wait: Option<Duration>,
    /// Keys of the inventory that are `fixed` for every command but this one.
    pub changes_keys: &'static [&'static str],
    pub operator: Box<dyn Operator + 'a>,
}

impl Change<'_> {
    /// The command line that shows the plan.
    fn shows(&self) -> String {
        match self.command {
            "up" => "kbootstrap plan".to_owned(),
            _ => format!("{} --plan", self.holder.command),
        }
    }

    /// Runs the whole change. `look` observes the cluster and makes the plan. `before` runs before the first change, `after`
    /// when the machines are in the wanted state.
    ///
    /// # Errors
    /// What prevents the change, or what failed.
    pub async fn run(
        &self,
        look: impl AsyncFn(Connections, bool) -> Result<Survey, Failure>,
        before: impl AsyncFnOnce(&Survey) -> Result<(), Failure>,
        after: impl FnOnce() -> Result<(), Failure>,
    ) -> Result<ExitStatus, Failure> {
        let look = async |open: Connections, keep: bool| -> Result<Survey, Failure> {
            let mut survey = look(open, keep).await?;
            // A cluster that is being deleted doesn't have to match the inventory.
            if self.quorum == Quorum::Majority {
                survey.refuse_changed_keys(self.desired, self.inventory, self.changes_keys);
            }
            Ok(survey)
        };
        let mut survey = self.settled(&look).await?;
        if survey.plan.settling {
            survey = self.come_up(survey, &look).await?;
        }
        if self.plan_only {
            return self.show(&survey);
        }
        let taking = Taking::new(self.desired, &self.holder, self.wait, self.quorum, &*self.operator);
        match locks::holder_seen(&survey) {
            // Another run's unfinished work would look like problems, so the plan isn't checked.
            Some((node, by)) if self.wait.is_none() => return Err(locks::held(node, &by).into()),
            Some(_) => {}
            // The same is true for work left running by an interrupted run, which is waited for below.
            None if is_at_work(&survey) => {}
            None => {
                self.can_begin(&survey)?;
                if !survey.plan.has_changes() {
                    return self.nothing_to_do(&survey, before, after).await;
                }
            }
        }
        // Observe again once locked: another run may have changed something, or the plan may now need more locks.
        let mut locks = Locks::default();
        while taking.take(&mut survey, &mut locks).await? {
            let was_at_work = is_at_work(&survey);
            wait_for_found(&survey, &*self.operator).await?;
            survey = look(survey.connections, true).await?;
            if was_at_work || survey.plan.settling {
                survey = self.come_up(survey, &look).await?;
            }
            self.can_begin(&survey)?;
            if !survey.plan.has_changes() {
                return self.nothing_to_do(&survey, before, after).await;
            }
        }
        self.operator.preview(&survey.plan);
        self.operator.confirm(&survey, self.named)?;
        before(&survey).await?;
        let unknown = !survey.plan.unknown().is_empty();
        let plan = survey.plan.clone();
        let locks = Arc::new(locks);
        let (report, connections) =
            execute(self.desired, survey, &self.holder, Arc::clone(&locks), &*self.operator).await?;
        self.operator.summarise(&report);
        for line in left_behind(&plan, &report) {
            self.operator.say(&line);
        }
        finished(&report, &self.holder.command)?;
        if report.failed() {
            // Every machine is in the wanted state, even if the cluster as a whole isn't healthy yet. For a named node, only
            // that node counts.
            let well = |chain: &ChainReport| matches!(chain.outcome, Outcome::Satisfied | Outcome::Changed);
            let done = match self.named {
                Some(name) => report.chains.iter().any(|chain| chain.owner == Owner::Node(name.clone()) && well(chain)),
                None => report.chains.iter().all(|chain| chain.owner == Owner::Cluster || well(chain)),
            };
            if done {
                after()?;
            }
            // Without the CA in the inventory, no backup could be restored.
            if self.desired.ca.borrow().is_empty()
                && let Ok(survey) = look(connections, false).await
            {
                self.write_down_ca(&survey);
            }
            return Ok(failed_status(&report));
        }
        let survey = look(connections, false).await?;
        let left = unsatisfied(&survey.plan);
        if !left.is_empty() {
            self.operator.preview(&survey.plan);
            return Err(not_reached(&left).hint(format!("`{}` shows the differences", self.shows())).into());
        }
        after()?;
        self.write_down_ca(&survey);
        drop(locks);
        Ok(if unknown { ExitStatus::Partial } else { ExitStatus::Done })
    }

    /// Observes everything. If all control planes answer but the cluster doesn't, it retries for a minute: after a reboot or an
    /// interrupted init, the API server is probably starting.
    async fn settled(
        &self,
        look: &impl AsyncFn(Connections, bool) -> Result<Survey, Failure>,
    ) -> Result<Survey, Failure> {
        let end = Instant::now() + STARTING;
        let mut survey = look(BTreeMap::new(), !self.plan_only).await?;
        let mut said = false;
        while let (Cluster::Unknown { reason }, true) = (&survey.cluster, self.needs_cluster) {
            let seen = |node: &NodeSpec| matches!(survey.observations.get(&node.name), Some(Observation::Seen(_)));
            // Another run may be why the cluster doesn't answer.
            let at_work = locks::holder_seen(&survey).is_some() || is_at_work(&survey);
            if at_work || Instant::now() >= end || !self.desired.spec.control_planes().all(seen) {
                break;
            }
            if !said {
                self.operator
                    .say(&format!("the cluster doesn't answer, but may be starting; retrying for a minute: {reason}"));
                said = true;
            }
            tokio::time::sleep(Duration::from_secs(3)).await;
            survey = look(survey.connections, true).await?;
        }
        Ok(survey)
    }

    /// Retries a refused plan for a minute. Work left running by an interrupted run has just ended, and its last op may have
    /// restarted an etcd member or an API server.
    async fn come_up(
        &self,
        mut survey: Survey,
        look: &impl AsyncFn(Connections, bool) -> Result<Survey, Failure>,
    ) -> Result<Survey, Failure> {
        let end = Instant::now() + STARTING;
        let mut said = false;
        loop {
            let reason = survey.plan.refusals().next().map(|(_, _, refusal)| refusal.reason.clone());
            let Some(reason) = reason.filter(|_| Instant::now() < end) else { return Ok(survey) };
            if !said {
                self.operator.say(&format!("the cluster may still be starting; retrying for a minute: {reason}"));
                said = true;
            }
            tokio::time::sleep(Duration::from_secs(3)).await;
            survey = look(survey.connections, true).await?;
        }
    }

    /// Prints the plan. The exit status tells whether it could run.
    fn show(&self, survey: &Survey) -> Result<ExitStatus, Failure> {
        let plan = &survey.plan;
        self.operator.plan(plan)?;
        Ok(match (plan.refusals().next(), plan.unknown().is_empty()) {
            (Some(_), _) => ExitStatus::Failed,
            (None, false) => ExitStatus::Partial,
            (None, true) => ExitStatus::Done,
        })
    }

    fn can_begin(&self, survey: &Survey) -> Result<(), Failure> {
        // Only `etcd convert` can deal with a half-converted etcd. A cluster that is being deleted loses both kinds of members.
        if self.quorum == Quorum::Majority && !self.changes_keys.contains(&"etcd.layout") {
            refuse_in_between(&survey.spec, &survey.cluster, &survey.observations)?;
            // Choosing another worker as the witness would remove the real one's etcd member.
            if let (Some(unknown), Some(_)) = (layout::unknown_witness(&survey.spec), survey.cluster.live()) {
                return Err(Error::new("start").cause(unknown.text).hint(unknown.hint.unwrap_or_default()).into());
            }
        }
        if let Cluster::Unknown { reason } = &survey.cluster
            && self.needs_cluster
            // Refusals for other reasons are reported below.
            && survey.plan.refusals().all(|(_, _, refusal)| refusal.reason.contains(reason.as_str()))
        {
            let told = |notice: &&Notice| notice.node.is_none() && notice.text.ends_with(reason.as_str());
            survey.plan.notices.iter().filter(|notice| !told(notice)).for_each(|notice| self.operator.note(notice));
            return Err(Error::new("start")
                .cause(format!("the cluster's state is unknown: {reason}"))
                .hint(
                    "start the control planes, then run the same command again; if one is gone for good and there never was a \
                     cluster, put a bare machine in its place",
                )
                .into());
        }
        if survey.plan.refusals().next().is_some() {
            self.notices(survey);
            return Err(has_refusals(&survey.plan).into());
        }
        as_expected(&survey.plan, self.expect, &self.shows())?;
        Ok(())
    }

    async fn nothing_to_do(
        &self,
        survey: &Survey,
        before: impl AsyncFnOnce(&Survey) -> Result<(), Failure>,
        after: impl FnOnce() -> Result<(), Failure>,
    ) -> Result<ExitStatus, Failure> {
        self.notices(survey);
        before(survey).await?;
        after()?;
        self.write_down_ca(survey);
        self.operator.unchanged(&survey.plan);
        Ok(if survey.plan.unknown().is_empty() { ExitStatus::Done } else { ExitStatus::Partial })
    }

    fn write_down_ca(&self, survey: &Survey) {
        if survey.cluster.live().is_some() {
            let known = self.desired.ca.borrow();
            ca::write_down(self.inventory, &known, survey.admin_conf.as_ref(), &*self.operator);
        }
    }

    fn notices(&self, survey: &Survey) {
        survey.plan.notices.iter().for_each(|notice| self.operator.note(notice));
    }
}

/// Whether a batch of an interrupted run is still running on any node.
fn is_at_work(survey: &Survey) -> bool {
    let busy = |observation: &Observation| matches!(observation, Observation::Seen(seen) if !seen.facts.runs.active_batches.is_empty());
    survey.observations.values().any(busy)
}

/// Refuses to change a cluster with an unfinished conversion of etcd.
///
/// # Errors
/// The conversion is unfinished.
pub fn refuse_in_between(
    settled: &ClusterSpec,
    cluster: &Cluster,
    observations: &BTreeMap<NodeName, Observation>,
) -> Result<(), Error> {
    if !convert::is_under_way(settled, cluster, observations) {
        return Ok(());
    }
    let (reason, hint) = etcd_takeover::UNDER_WAY;
    Err(Error::new("start").cause(reason).hint(hint))
}
