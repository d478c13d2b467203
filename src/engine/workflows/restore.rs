//! `restore`: several runs in a row. The first replaces what the control planes have by the backup, and the second starts them as
//! `up` would. The others forget destroyed workers, connect the rest, and restore lost volumes.

use std::path::Path;

use time::OffsetDateTime;

use super::volumes;
use crate::{
    backup::{self, Verified},
    engine::{Change, Desired, Failure, MayChange, Needs, Quorum, Rules, Session, Survey, Workflow, ca},
    error::{Error, ExitStatus},
    model::{
        format::Record,
        run::{
            plan::{Owner, Plan},
            step::{Action, Step, StepKind},
        },
        spec::cluster::ClusterSpec,
        storage::backup::Manifest,
        value::name::{ClusterName, NodeName},
    },
    plan::{self, Scope, restore, volumes::Wanted},
    shell,
};

/// A backup, and the operator's options for restoring it.
pub struct Restore<'a> {
    pub backup: &'a Verified,
    /// The file with the age key that decrypts it.
    pub identity: &'a Path,
    pub trust: Trust<'a>,
    /// Nodes of the backup that are gone for good.
    pub destroyed: &'a [NodeName],
    /// The cluster's name, if it was given in advance.
    pub confirmed: Option<&'a ClusterName>,
}

/// Who must have signed the backup.
#[derive(Clone, Copy)]
pub enum Trust<'a> {
    /// A CA that the inventory names.
    Inventory,
    /// A CA in this file.
    File(&'a Path),
    Anyone,
}

/// A backup that is trusted, and fits the inventory.
pub struct Checked<'a>(Restore<'a>);

impl<'a> Restore<'a> {
    /// Checks what can be checked without the machines.
    ///
    /// # Errors
    /// The backup isn't the cluster's, or doesn't fit the inventory.
    pub fn check(self, session: &Session<'_>, spec: &ClusterSpec) -> Result<Checked<'a>, Failure> {
        self.is_trusted(session, spec)?;
        self.is_not_newer()?;
        restore::fits(spec, &self.backup.manifest, self.destroyed)?;
        Ok(Checked(self))
    }

    /// Anyone who knows the age recipient can create an archive, and anyone with write access to the backups can plant one.
    fn is_trusted(&self, session: &Session<'_>, spec: &ClusterSpec) -> Result<(), Failure> {
        let Manifest { cluster, taken, node, .. } = &self.backup.manifest;
        if *cluster != spec.name {
            return Err(failed()
                .cause(format!("the backup is from cluster {cluster}, but the inventory describes {}", spec.name))
                .hint("check that you passed the right backup and the right inventory")
                .exit(ExitStatus::Usage)
                .into());
        }
        let trusted = match self.trust {
            Trust::Inventory => Some(spec.ca.clone()),
            Trust::File(file) => Some(ca::of_file(file)?),
            Trust::Anyone => None,
        };
        let said = match trusted {
            Some(trusted) => {
                ca::check(self.backup, &trusted)?;
                "signed by the cluster's CA"
            }
            None => "its signature was not checked",
        };
        let age = backup::age(self.backup.manifest.age(OffsetDateTime::now_utc().unix_timestamp()));
        session.say(&format!("The backup is from cluster {cluster}, taken {taken} on {node} ({age} ago); {said}."));
        Ok(())
    }

    /// New machines have no record that would stop this program.
    fn is_not_newer(&self) -> Result<(), Error> {
        let own = Record::own();
        let Some(newer) = self.backup.managed_by.filter(|record| record.is_newer_than(&own)) else { return Ok(()) };
        Err(failed()
            .cause(format!("{newer} managed the cluster of this backup; this is {own}, and could undo its changes"))
            .hint(format!("install kbootstrap {} or newer", newer.kbootstrap))
            .exit(ExitStatus::Usage))
    }

    fn confirm(&self, change: &Change<'_>) -> Result<(), Error> {
        let spec = &change.desired.spec;
        match self.confirmed {
            Some(given) if *given == spec.name => Ok(()),
            Some(given) => Err(failed()
                .cause(format!("the cluster is {}, not {given}; nothing was changed", spec.name))
                .exit(ExitStatus::Usage)),
            None => change.session.operator.confirm_by_name(
                "restore the cluster",
                "--yes-restore",
                spec.name.as_str(),
                spec,
            ),
        }
    }
}

impl Checked<'_> {
    /// Restores the cluster. It asks for the cluster's name, and nothing else.
    ///
    /// # Errors
    /// What prevents the change, or what failed.
    pub async fn run(&self, session: &Session<'_>, mut desired: Desired) -> Result<ExitStatus, Failure> {
        let session = session.approved();
        let laid = session.run(&desired, &mut Lay { restore: &self.0, laid: false }).await?;
        if !session.continues_after(laid) {
            return Ok(laid);
        }
        desired.scope = Scope::control_planes(&desired.spec);
        // Workers aren't connected to the new control planes yet, so checks that need them come last.
        let steps = std::mem::take(&mut desired.cluster_steps);
        let needs_workers =
            |kind: &StepKind| matches!(kind, StepKind::Action(Action::HealthCheck | Action::CorednsSpread));
        desired.cluster_steps = steps.iter().filter(|step| !needs_workers(&step.kind)).cloned().collect();
        // Nor does the cluster have to wait for a bucket.
        let node_steps = desired.steps.clone();
        let is_for_volumes = |step: &Step| matches!(step.kind, StepKind::Action(Action::VolumeBackups));
        desired.steps.values_mut().for_each(|steps| steps.retain(|step| !is_for_volumes(step)));
        let formed = session.run(&desired, &mut Start).await?;
        if !session.continues_after(formed) {
            return Ok(formed);
        }
        desired.scope = Scope::All;
        (desired.cluster_steps, desired.steps) = (steps, node_steps);
        if !self.0.destroyed.is_empty() {
            let forgotten = session.run(&desired, &mut Forget(self.0.destroyed)).await?;
            if !session.continues_after(forgotten) {
                return Ok(forgotten);
            }
        }
        let started = session.run(&desired, &mut Start).await;
        if desired.spec.backup.volumes.is_none() {
            return started;
        }
        // From here on, the same command would replace the cluster again.
        let inventory = shell::quote(&session.inventory.display().to_string());
        let command = format!("kbootstrap volume restore -f {inventory}");
        if !started.as_ref().is_ok_and(|status| session.continues_after(*status)) {
            session.say(&format!("No volume was restored. After `kbootstrap up` has succeeded, run `{command}`."));
            return started;
        }
        session
            .say(&format!("The cluster is restored. To continue with its volumes after a failure, run `{command}`."));
        let session = Session { plan_command: format!("{command} --plan"), command, ..session };
        volumes::restore(&session, desired, &Wanted::default()).await
    }
}

/// Moves the old state aside, and copies the archive to the first control plane.
struct Lay<'a> {
    restore: &'a Restore<'a>,
    /// Whether this command has copied the archive.
    laid: bool,
}

impl Workflow for Lay<'_> {
    fn rules(&self) -> Rules {
        Rules { needs: Needs::Machines, quorum: Quorum::Reachable, may_change: MayChange::Machines, named: None }
    }

    async fn plan(&mut self, change: &Change<'_>, survey: &Survey) -> Result<Plan, Failure> {
        Ok(restore::build(&restore::Restoring {
            spec: &survey.spec,
            observations: &survey.observations,
            usual: &plan::build(&change.desired.input(survey)),
            steps: &change.desired.steps,
            archive: &self.restore.backup.manifest,
            laid: self.laid,
        }))
    }

    async fn before(&mut self, change: &Change<'_>, survey: &Survey, _: &Plan) -> Result<(), Failure> {
        let (session, desired, restore) = (change.session, change.desired, self.restore);
        restore.confirm(change)?;
        let signer = restore.backup.signer.as_slice();
        if !signer.iter().any(|signer| desired.ca.borrow().contains(signer)) {
            ca::replace(session.inventory, desired, signer, &*session.operator);
        }
        let first = desired.spec.control_planes().next().expect("an inventory has a control plane");
        let connection = &survey.connections[&first.name];
        backup::lay(connection.as_ref(), restore.backup, restore.identity, session.operator.progress())
            .await
            .map_err(|why| failed().node(&first.name).cause(why))?;
        self.laid = true;
        Ok(())
    }
}

/// Deletes the Node objects of destroyed workers.
struct Forget<'a>(&'a [NodeName]);

impl Workflow for Forget<'_> {
    fn rules(&self) -> Rules {
        Start.rules()
    }

    async fn plan(&mut self, change: &Change<'_>, survey: &Survey) -> Result<Plan, Failure> {
        Ok(restore::forget(&change.desired.input(survey), self.0))
    }
}

/// Does what `up` does, on the nodes in scope.
struct Start;

impl Workflow for Start {
    fn rules(&self) -> Rules {
        Rules { may_change: MayChange::Machines, ..Rules::default() }
    }

    async fn plan(&mut self, change: &Change<'_>, survey: &Survey) -> Result<Plan, Failure> {
        let mut plan = plan::build(&change.desired.input(survey));
        // The plan may contain a worker outside of the scope: the witness, which is observed with the control planes.
        plan.chains.retain(|chain| match &chain.owner {
            Owner::Node(name) => change.desired.scope.contains(name),
            Owner::Cluster => true,
        });
        Ok(plan)
    }
}

fn failed() -> Error {
    Error::new("restore the cluster")
}
