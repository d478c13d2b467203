//! `volume restore`: restores volumes from their backups.

use crate::{
    backup,
    engine::{Change, Connections, Desired, Failure, Keep, Session, Survey, Workflow},
    error::{Error, ExitStatus},
    model::{
        run::plan::Plan,
        storage::volume::{Claims, Snapshots},
    },
    plan::{
        Scope, expiry,
        roll::unknown_state,
        volumes::{self, Restoring, Wanted},
    },
};

/// The claims of the cluster, and the backups in the bucket.
///
/// # Errors
/// The cluster doesn't answer, or no control plane can read the bucket.
pub async fn list(desired: &mut Desired) -> Result<(Claims, Snapshots), Error> {
    desired.scope = Scope::control_planes(&desired.spec);
    let survey = desired.observe(Connections::new(), Keep::ControlPlanes).await;
    let claims = claims(desired, &survey).await?;
    let mut outcome = Err(Error::new("list the backups of volumes").cause("no control plane answers"));
    for (node, connection) in &survey.connections {
        outcome = backup::volumes::list(connection.as_ref())
            .await
            .map_err(|why| Error::new("list the backups of volumes").node(node).cause(why));
        if outcome.is_ok() {
            break;
        }
    }
    Ok((claims, outcome?))
}

async fn claims(desired: &Desired, survey: &Survey) -> Result<Claims, Error> {
    let failed =
        |why| Error::new("read the cluster's volumes").cause(why).hint("`kbootstrap status` shows what is wrong");
    desired.backend.claims(desired, survey).await.map_err(failed)
}

/// # Errors
/// What prevents the change, or what failed.
pub async fn restore(session: &Session<'_>, mut desired: Desired, wanted: &Wanted) -> Result<ExitStatus, Failure> {
    let (claims, snapshots) = list(&mut desired).await?;
    let read = volumes::read(&desired.spec, &claims);
    desired.reads = desired.spec.nodes.iter().map(|node| (node.name.clone(), vec![read.clone()])).collect();
    desired.scope = Scope::All;
    session.run(&desired, &mut Restore { wanted, snapshots, has_replaced: false }).await
}

struct Restore<'a> {
    wanted: &'a Wanted,
    snapshots: Snapshots,
    has_replaced: bool,
}

impl Workflow for Restore<'_> {
    async fn plan(&mut self, change: &Change<'_>, survey: &Survey) -> Result<Plan, Failure> {
        let Some(live) = survey.cluster.live() else {
            let remedy = expiry::outage_hint(&survey.spec, &survey.observations);
            return Ok(unknown_state("volume.", "its API doesn't answer", remedy));
        };
        Ok(volumes::build(&Restoring {
            input: &change.desired.input(survey),
            live,
            claims: &claims(change.desired, survey).await?,
            snapshots: &self.snapshots,
            wanted: self.wanted,
            has_replaced: self.has_replaced,
        }))
    }

    async fn before(&mut self, _: &Change<'_>, _: &Survey, _: &Plan) -> Result<(), Failure> {
        self.has_replaced = true;
        Ok(())
    }
}
