//! `reset`: deletes a cluster and cleans its machines.

use crate::{
    engine::{Change, Desired, Failure, Needs, Quorum, Rules, Session, Survey, Workflow, ca},
    error::{Error, ExitStatus},
    model::{run::plan::Plan, spec::node::NodeSpec, state::observe::Observation, value::name::ClusterName},
    plan::{remove, reset},
};

/// The operator's options for deleting a cluster.
pub struct Reset {
    /// The cluster's name, if it was given in advance.
    pub confirmed: Option<ClusterName>,
    /// Also delete the cluster's keys, data and packages.
    pub purge: bool,
}

impl Reset {
    /// Deletes the cluster. It asks for the cluster's name, and nothing else.
    ///
    /// # Errors
    /// What prevents the change, or what failed.
    pub async fn run(&self, session: &Session<'_>, mut desired: Desired) -> Result<ExitStatus, Failure> {
        for steps in desired.steps.values_mut() {
            *steps = remove::leaving_steps(&desired.spec, self.purge);
        }
        desired.cluster_steps.clear();
        let mut deletion = Deletion { options: self, all_answer: false, changes: false };
        session.approved().run(&desired, &mut deletion).await
    }

    /// The name must match the one stored on the machines. Machines that were only prepared have none.
    fn confirm(&self, change: &Change<'_>, name: Option<&ClusterName>) -> Result<(), Error> {
        let refused = |cause: String, exit| Error::new("delete the cluster").cause(cause).exit(exit);
        let wanted = name.map_or("no cluster", ClusterName::as_str);
        if let Some(given) = &self.confirmed {
            return match name {
                Some(name) if name != given => Err(refused(
                    format!("the machines belong to cluster {name}, not to {given}; nothing was changed"),
                    ExitStatus::Usage,
                )
                .hint("check that this is the right inventory")),
                _ => Ok(()),
            };
        }
        change.session.operator.confirm_by_name("delete the cluster", "--yes-delete", wanted, &change.desired.spec)
    }
}

struct Deletion<'a> {
    options: &'a Reset,
    /// Whether all control planes answered in the last observation.
    all_answer: bool,
    /// Whether there was anything to delete.
    changes: bool,
}

impl Workflow for Deletion<'_> {
    fn rules(&self) -> Rules {
        Rules { needs: Needs::Machines, quorum: Quorum::Reachable, ..Rules::default() }
    }

    async fn plan(&mut self, change: &Change<'_>, survey: &Survey) -> Result<Plan, Failure> {
        let spec = &change.desired.spec;
        let answers = |node: &NodeSpec| matches!(survey.observations.get(&node.name), Some(Observation::Seen(_)));
        self.all_answer = spec.control_planes().all(answers);
        Ok(reset::reset(spec, &survey.observations, self.options.purge))
    }

    async fn before(&mut self, change: &Change<'_>, survey: &Survey, plan: &Plan) -> Result<(), Failure> {
        self.changes = plan.has_changes();
        if self.changes {
            let identity = reset::identity(&change.desired.spec, &survey.observations);
            self.options.confirm(change, identity.map(|identity| &identity.name))?;
        }
        Ok(())
    }

    fn after(&mut self, change: &Change<'_>) -> Result<(), Failure> {
        let session = change.session;
        // A control plane that doesn't answer may still have the cluster, and backups are verified with its CA.
        if self.all_answer {
            ca::replace(session.inventory, change.desired, &[], &*session.operator);
        }
        if self.changes && !self.options.purge {
            session.say(
                "The cluster's keys, Secrets and data are still in /var/lib/kbootstrap on the machines. To delete them, \
                 too:\n  kbootstrap reset --purge",
            );
        }
        Ok(())
    }
}
