//! `certs rotate-ca`: one phase of replacing the cluster's CAs, with one run for each of its passes.

use std::sync::Arc;

use crate::{
    api::{self, KubeError},
    engine::{Change, Connections, Desired, Failure, Keep, Mode, Session, Survey, Workflow},
    error::ExitStatus,
    model::{
        run::{
            plan::Plan,
            step::{Action, Content, LateFile, Only, Script, Step, StepId, StepKind},
        },
        state::rotation::Trusting,
        value::timeout::Timeout,
    },
    node::rotate as look,
    plan::rotate::{self, Pass, Phase},
};

/// A phase of a rotation, with the operator's options.
pub struct RotateCa {
    pub phase: Phase,
    /// Restart workloads with pods that started before the new CAs were trusted.
    pub restart: bool,
    /// Continue even if there are such pods.
    pub ignore_old_pods: bool,
}

impl RotateCa {
    /// Runs the passes that have something to do.
    ///
    /// # Errors
    /// What prevents the change, or what failed.
    pub async fn run(&self, session: &Session<'_>, mut desired: Desired) -> Result<ExitStatus, Failure> {
        let check = Script { check: look::script(), run: String::new(), timeout: Timeout::secs(30) };
        let (id, title) = (StepId::new(look::ASKED), "certificates on the node".to_owned());
        let asks = Step { id, title, only: Only::default(), kind: StepKind::Script(check) };
        for steps in desired.steps.values_mut() {
            steps.retain(concerns);
            steps.push(asks.clone());
        }
        desired.cluster_steps.clear();
        let mut left = self.phase.passes();
        if session.mode == Mode::Show {
            let pass = left[self.first_due(&desired, left).await.unwrap_or(0)];
            return session.run(&desired, &mut OnePass { rotation: self, pass }).await;
        }
        while let Some(at) = self.first_due(&desired, left).await {
            let ended = session.run(&desired, &mut OnePass { rotation: self, pass: left[at] }).await?;
            if !session.continues_after(ended) {
                return Ok(ended);
            }
            left = &left[at + 1..];
        }
        Ok(ExitStatus::Done)
    }

    /// Observes, and finds the first pass with a change or a refusal.
    async fn first_due(&self, desired: &Desired, passes: &[Pass]) -> Option<usize> {
        let survey = desired.observe(Connections::new(), Keep::ControlPlanes).await;
        let trusting = trusting(desired, &survey).await.map_err(|error| error.to_string());
        passes.iter().position(|pass| {
            let plan = self.plan_of(desired, &survey, &trusting, *pass);
            plan.has_changes() || plan.refusals().next().is_some()
        })
    }

    fn plan_of(&self, desired: &Desired, survey: &Survey, trusting: &Result<Trusting, String>, pass: Pass) -> Plan {
        let input = rotate::Input {
            base: desired.input(survey),
            trusting: trusting.as_ref().map_err(String::as_str),
            restart: self.restart,
            ignore_pods: self.ignore_old_pods,
        };
        rotate::build(self.phase, pass, &input)
    }
}

struct OnePass<'a> {
    rotation: &'a RotateCa,
    pass: Pass,
}

impl Workflow for OnePass<'_> {
    async fn plan(&mut self, change: &Change<'_>, survey: &Survey) -> Result<Plan, Failure> {
        let trusting = trusting(change.desired, survey).await.map_err(|error| error.to_string());
        Ok(self.rotation.plan_of(change.desired, survey, &trusting, self.pass))
    }
}

/// Whether a step of the playbook depends on the trusted CAs.
fn concerns(step: &Step) -> bool {
    match &step.kind {
        StepKind::Action(Action::StaticPods) => true,
        StepKind::File(file) => matches!(file.content, Content::Late(LateFile::ClusterCa | LateFile::Identity)),
        StepKind::Service(service) => {
            service.watches.iter().any(|watch| watch.wanted == Some(Content::Late(LateFile::ClusterCa)))
        }
        _ => false,
    }
}

async fn trusting(desired: &Desired, survey: &Survey) -> Result<Trusting, KubeError> {
    let Some(conf) = &survey.admin_conf else { return Err(KubeError::Unreachable { tried: Vec::new() }) };
    let client = api::client(Arc::new(desired.link()), conf)?;
    api::trusting(&client).await
}
