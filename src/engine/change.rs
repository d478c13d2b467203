//! One change of the cluster, from the first observation to the last.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use tokio::time::Instant;

use super::{
    Desired, Failure, Keep, MayChange, Mode, Needs, Operator, Rules, Session, Survey, Workflow, ca,
    ending::{as_expected, failed_status, finished, has_refusals, left_behind, not_reached, only_symptom, unsatisfied},
    execute::{Connections, execute, wait_for_found},
    faults,
    locks::{self, Quorum, Taking},
    run::ChainReport,
};
use crate::{
    error::{Error, ExitStatus},
    exec::{Holder, Locks},
    model::{
        run::{
            event::Outcome,
            plan::{Extent, Notice, Owner, Plan, RefusalCause},
        },
        spec::{cluster::ClusterSpec, node::NodeSpec},
        state::{live::Cluster, observe::Observation},
        value::name::NodeName,
    },
    node::etcd,
    plan::{check, convert, expiry, layout, newer},
};

/// How long to retry if the control planes answer but the cluster doesn't.
const STARTING: Duration = Duration::from_secs(60);

/// One run of a workflow.
pub struct Change<'a> {
    pub session: &'a Session<'a>,
    pub desired: &'a Desired,
    /// This run, as it appears in locks and journals.
    holder: Holder,
    operator: &'a dyn Operator,
}

/// How a run has ended.
pub(super) enum Ended {
    With(ExitStatus),
    /// It has done its part, and the rest can be planned now.
    Continues,
}

/// One observation, and what the workflow makes of it.
struct Planned {
    survey: Survey,
    plan: Plan,
    rules: Rules,
}

impl<'a> Change<'a> {
    pub(super) fn new(session: &'a Session<'a>, desired: &'a Desired, holder: Holder) -> Self {
        Self { session, desired, holder, operator: &*session.operator }
    }

    /// `is_last`: no further run may follow, even if this one's plan isn't whole.
    pub(super) async fn run(&self, workflow: &mut impl Workflow, is_last: bool) -> Result<Ended, Failure> {
        let mut now = self.settled(workflow).await?;
        if now.plan.settling {
            now = self.come_up(now, workflow).await?;
        }
        if self.session.mode == Mode::Show {
            return self.show(&now.plan).map(Ended::With);
        }
        let taking = Taking::new(self.desired, &self.holder, self.session.wait, now.rules.quorum, self.operator);
        match locks::holder_seen(&now.survey) {
            // Another run's unfinished work would look like problems, so the plan isn't checked.
            Some((node, by)) if self.session.wait.is_none() => return Err(locks::held(node, &by).into()),
            Some(_) => {}
            // The same is true for work left running by an interrupted run, which is waited for below.
            None if is_at_work(&now.survey) => {}
            None => {
                self.can_begin(&now)?;
                if !now.plan.has_changes() {
                    return self.nothing_to_do(&now, workflow).await.map(Ended::With);
                }
            }
        }
        // Observe again once locked: another run may have changed something, or the plan may now need more locks.
        let mut locks = Locks::default();
        while taking.take(&mut now.survey, &now.plan, &mut locks).await? {
            let was_at_work = is_at_work(&now.survey);
            wait_for_found(&now.survey, self.operator).await?;
            now = self.look(workflow, now.survey.connections, Keep::All).await?;
            if was_at_work || now.plan.settling {
                now = self.come_up(now, workflow).await?;
            }
            self.can_begin(&now)?;
            if !now.plan.has_changes() {
                return self.nothing_to_do(&now, workflow).await.map(Ended::With);
            }
        }
        self.operator.preview(&now.plan);
        self.operator.confirm(&now.survey, &now.plan, self.session.approval, now.rules.named.as_ref())?;
        workflow.before(self, &now.survey, &now.plan).await?;
        self.apply(now, locks, workflow, is_last).await
    }

    /// Runs a confirmed plan, and checks the result. The locks are held until the end.
    async fn apply(
        &self,
        now: Planned,
        locks: Locks,
        workflow: &mut impl Workflow,
        is_last: bool,
    ) -> Result<Ended, Failure> {
        let Planned { survey, plan, rules } = now;
        let locks = Arc::new(locks);
        let (report, connections) =
            execute(self.desired, survey, plan.clone(), &self.holder, Arc::clone(&locks), self.operator).await?;
        self.operator.summarise(&report);
        for line in left_behind(&plan, &report) {
            self.operator.say(&line);
        }
        finished(&report, &self.holder.command)?;
        if report.failed() {
            // Every machine is in the wanted state, even if the cluster as a whole isn't healthy yet. For a named node, only
            // that node counts.
            let well = |chain: &ChainReport| matches!(chain.outcome, Outcome::Satisfied | Outcome::Changed);
            let done = match &rules.named {
                Some(name) => report.chains.iter().any(|chain| chain.owner == Owner::Node(name.clone()) && well(chain)),
                None => report.chains.iter().all(|chain| chain.owner == Owner::Cluster || well(chain)),
            };
            if done {
                workflow.after(self)?;
            }
            // Without the CA in the inventory, no backup could be restored.
            if self.desired.ca.borrow().is_empty()
                && let Ok(last) = self.look(workflow, connections, Keep::ControlPlanes).await
            {
                self.write_down_ca(&last.survey);
            }
            return Ok(Ended::With(failed_status(&report)));
        }
        if plan.extent == Extent::Repair && !is_last {
            return Ok(Ended::Continues);
        }
        let last = self.look(workflow, connections, Keep::ControlPlanes).await?;
        // On busy machines, a pod may miss a probe right after the health check.
        let last = self.retry(last, workflow, Keep::ControlPlanes, only_symptom).await?;
        let left = unsatisfied(&last.plan);
        if !left.is_empty() && plan.extent == Extent::Postpones && !is_last {
            return Ok(Ended::Continues);
        }
        if !left.is_empty() {
            self.operator.preview(&last.plan);
            let hint = format!("`{}` shows the differences", self.session.plan_command);
            return Err(not_reached(&left).hint(hint).into());
        }
        workflow.after(self)?;
        self.write_down_ca(&last.survey);
        drop(locks);
        Ok(Ended::With(if plan.unknown().is_empty() { done(&last.plan) } else { ExitStatus::Partial }))
    }

    /// Observes once, and lets the workflow plan.
    async fn look(&self, workflow: &mut impl Workflow, open: Connections, keep: Keep) -> Result<Planned, Failure> {
        let survey = self.desired.observe(open, keep).await;
        let mut plan = workflow.plan(self, &survey).await?;
        faults::warn(self.desired, &survey, &mut plan).await;
        let rules = workflow.rules();
        // A cluster that is being deleted doesn't have to match the inventory.
        if rules.quorum == Quorum::Majority {
            plan = self.desired.unless_keys_changed(plan, &survey, self.session.inventory, rules.may_change);
        }
        let plan = newer::refusal(&survey.spec, &survey.observations).unwrap_or(plan);
        Ok(Planned { survey, plan: check::unless_unsafe(plan), rules })
    }

    /// Observes everything. If all control planes answer but the cluster doesn't, it retries for a minute: after a reboot or an
    /// interrupted init, the API server is probably starting.
    async fn settled(&self, workflow: &mut impl Workflow) -> Result<Planned, Failure> {
        let end = Instant::now() + STARTING;
        let keep = match self.session.mode {
            Mode::Show => Keep::ControlPlanes,
            Mode::Run => Keep::All,
        };
        let mut now = self.look(workflow, Connections::new(), keep).await?;
        let mut said = false;
        while let (Cluster::Unknown { reason }, Needs::Cluster) = (&now.survey.cluster, now.rules.needs) {
            let seen = |node: &NodeSpec| matches!(now.survey.observations.get(&node.name), Some(Observation::Seen(_)));
            // Another run may be why the cluster doesn't answer.
            let at_work = locks::holder_seen(&now.survey).is_some() || is_at_work(&now.survey);
            let is_broken = now.plan.extent == Extent::Repair && !now.plan.settling;
            if at_work || is_broken || Instant::now() >= end || !self.desired.spec.control_planes().all(seen) {
                break;
            }
            if !said {
                self.operator
                    .say(&format!("the cluster doesn't answer, but may be starting; retrying for a minute: {reason}"));
                said = true;
            }
            tokio::time::sleep(Duration::from_secs(3)).await;
            now = self.look(workflow, now.survey.connections, Keep::All).await?;
        }
        Ok(now)
    }

    /// Retries a refused plan for a minute. Work left running by an interrupted run has just ended, and its last op may have
    /// restarted an etcd member or an API server.
    async fn come_up(&self, now: Planned, workflow: &mut impl Workflow) -> Result<Planned, Failure> {
        self.retry(now, workflow, Keep::All, |plan| Some(&plan.refusals().next()?.2.reason)).await
    }

    /// Observes again for up to a minute, as long as the plan gives a reason to.
    async fn retry(
        &self,
        mut now: Planned,
        workflow: &mut impl Workflow,
        keep: Keep,
        reason: fn(&Plan) -> Option<&str>,
    ) -> Result<Planned, Failure> {
        let end = Instant::now() + STARTING;
        let mut said = false;
        loop {
            let Some(reason) = reason(&now.plan).filter(|_| Instant::now() < end) else { return Ok(now) };
            if !said {
                self.operator.say(&format!("the cluster may still be starting; retrying for a minute: {reason}"));
                said = true;
            }
            tokio::time::sleep(Duration::from_secs(3)).await;
            now = self.look(workflow, now.survey.connections, keep).await?;
        }
    }

    /// Prints the plan. The exit status tells whether it could run.
    fn show(&self, plan: &Plan) -> Result<ExitStatus, Failure> {
        self.operator.plan(plan)?;
        Ok(match (plan.refusals().next(), plan.unknown().is_empty()) {
            (Some(_), _) => ExitStatus::Failed,
            (None, false) => ExitStatus::Partial,
            (None, true) => ExitStatus::Done,
        })
    }

    fn can_begin(&self, Planned { survey, plan, rules }: &Planned) -> Result<(), Failure> {
        // Only `etcd convert` can deal with a half-converted etcd. A cluster that is being deleted loses both kinds of members.
        if rules.quorum == Quorum::Majority && rules.may_change != MayChange::EtcdLayout {
            refuse_in_between(&survey.spec, &survey.cluster, &survey.observations)?;
            // Choosing another worker as the witness would remove the real one's etcd member.
            if let (Some(unknown), Some(_)) = (layout::unknown_witness(&survey.spec), survey.cluster.live()) {
                return Err(Error::new("start").cause(unknown.text).hint(unknown.hint.unwrap_or_default()).into());
            }
        }
        if let Cluster::Unknown { reason } = &survey.cluster
            && rules.needs == Needs::Cluster
            && plan.extent != Extent::Repair
            // Refusals for other reasons are reported below.
            && plan.refusals().all(|(_, _, refusal)| refusal.cause == RefusalCause::UnknownState)
        {
            let told = |notice: &&Notice| notice.is_silence_of(&Owner::Cluster, reason);
            plan.notices.iter().filter(|notice| !told(notice)).for_each(|notice| self.operator.note(notice));
            let hint = expiry::outage_hint(&survey.spec, &survey.observations).unwrap_or(
                "start the control planes, then run the same command again. If most etcd members are gone for good, run \
                 `kbootstrap etcd recover`; if there never was a cluster, put bare machines in their place",
            );
            return Err(Error::new("start")
                .cause(format!("the cluster's state is unknown: {reason}"))
                .hint(hint)
                .into());
        }
        if plan.refusals().next().is_some() {
            self.notices(plan);
            return Err(has_refusals(plan).into());
        }
        as_expected(plan, self.session.expect, &self.session.plan_command)?;
        Ok(())
    }

    async fn nothing_to_do(&self, now: &Planned, workflow: &mut impl Workflow) -> Result<ExitStatus, Failure> {
        self.notices(&now.plan);
        workflow.before(self, &now.survey, &now.plan).await?;
        workflow.after(self)?;
        self.write_down_ca(&now.survey);
        self.operator.unchanged(&now.plan);
        Ok(if now.plan.unknown().is_empty() { done(&now.plan) } else { ExitStatus::Partial })
    }

    fn write_down_ca(&self, survey: &Survey) {
        if survey.cluster.live().is_some() {
            let known = self.desired.ca.borrow();
            ca::write_down(self.session.inventory, &known, survey.admin_conf.as_ref(), self.operator);
        }
    }

    fn notices(&self, plan: &Plan) {
        plan.notices.iter().for_each(|notice| self.operator.note(notice));
    }
}

/// The status of a run that leaves this plan, which has no changes.
fn done(plan: &Plan) -> ExitStatus {
    if plan.extent == Extent::Postpones { ExitStatus::Partial } else { ExitStatus::Done }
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
    let (reason, hint) = etcd::conversion::UNDER_WAY;
    Err(Error::new("start").cause(reason).hint(hint))
}
