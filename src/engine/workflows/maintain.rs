//! `reboot` and `patch`: maintain the machines of a running cluster.

use std::collections::BTreeMap;

use crate::{
    engine::{Change, Desired, Failure, Session, Survey, Workflow},
    error::ExitStatus,
    facts::{boot, updates},
    model::{
        run::plan::Plan,
        state::{
            live::Cluster,
            observe::Observation,
            rolling::{Boots, RollTerms},
        },
        value::{name::NodeName, timeout::Timeout},
    },
    plan::{
        Scope, expiry, patch, reboot,
        roll::{self, Machines, Roll},
    },
};

/// The nodes to maintain, with the operator's options.
pub struct Maintain {
    pub task: Task,
    pub nodes: Vec<NodeName>,
    pub terms: RollTerms,
    pub reboot_timeout: Timeout,
}

#[derive(Clone, Copy, Debug)]
pub enum Task {
    Reboot,
    Patch { security_only: bool },
}

impl Maintain {
    /// Runs the task, or continues it after an interruption.
    ///
    /// # Errors
    /// What prevents the change, or what failed.
    pub async fn run(&self, session: &Session<'_>, mut desired: Desired) -> Result<ExitStatus, Failure> {
        let control_planes = desired.spec.control_planes().map(|node| &node.name);
        desired.scope = Scope::Only(control_planes.chain(&self.nodes).cloned().collect());
        for name in &self.nodes {
            let mut reads = vec![boot::read()];
            if let Task::Patch { security_only } = self.task {
                reads.push(updates::read(&patch::held(&desired.steps[name]), security_only));
            }
            desired.reads.insert(name.clone(), reads);
        }
        session.run(&desired, &mut Maintenance { options: self, boots: Boots::new(), confirmed: None }).await
    }
}

struct Maintenance<'a> {
    options: &'a Maintain,
    /// The boots that `reboot` ends.
    boots: Boots,
    /// The observation that the run began with.
    confirmed: Option<BTreeMap<NodeName, Observation>>,
}

impl Workflow for Maintenance<'_> {
    async fn plan(&mut self, change: &Change<'_>, survey: &Survey) -> Result<Plan, Failure> {
        let Maintain { task, nodes, terms, reboot_timeout } = self.options;
        let (verb, prefix) = match task {
            Task::Reboot => ("reboot nodes", "reboot."),
            Task::Patch { .. } => ("patch nodes", "patch."),
        };
        if let Cluster::Unknown { reason } = &survey.cluster {
            return Ok(roll::unknown_state(prefix, reason, expiry::outage_hint(&survey.spec, &survey.observations)));
        }
        let (live, rolling) = change.desired.running(survey, verb).await?;
        let roll = Roll { spec: &survey.spec, live, rolling: &rolling, terms: *terms, prefix };
        let input = change.desired.input(survey);
        let machines = Machines { roll, input: &input, chosen: nodes, reboot_timeout: *reboot_timeout };
        if let Task::Patch { .. } = task {
            return Ok(patch::build(&machines, self.confirmed.as_ref()));
        }
        if self.confirmed.is_none() {
            self.boots = reboot::boots(&machines);
        }
        Ok(reboot::build(&machines, &self.boots, self.confirmed.is_some()))
    }

    async fn before(&mut self, _: &Change<'_>, survey: &Survey, _: &Plan) -> Result<(), Failure> {
        self.confirmed = Some(survey.observations.clone());
        Ok(())
    }
}
