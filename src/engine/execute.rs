//! Runs the plan of any command.

use std::{collections::BTreeMap, sync::Arc};

use tokio::sync::mpsc;

use super::{
    Desired, Failure, Operator, Survey,
    run::{Events, Report, Run, Stop},
};
use crate::{
    api::{
        Route,
        ops::{Fleet, Setup},
    },
    error::Error,
    exec::{Holder, Link, Locks, wait_for_batches},
    model::{
        run::{
            event::Event,
            op::{Op, Work},
            plan::{Owner, Plan},
        },
        state::{live::Cluster, observe::Observation},
        value::name::NodeName,
    },
    plan, render,
};

/// Waits until work that interrupted runs left running on the nodes has ended.
pub async fn wait_for_found(survey: &Survey, operator: &dyn Operator) -> Result<(), Error> {
    for (name, observation) in &survey.observations {
        let (Observation::Seen(seen), Some(connection)) = (observation, survey.connections.get(name)) else { continue };
        for unit in &seen.facts.runs.active_batches {
            operator.say(&format!("{name}  waiting for {unit}, left running by an interrupted run"));
        }
        if !seen.facts.runs.active_batches.is_empty() {
            wait_for_batches(connection.as_ref())
                .await
                .map_err(|error| Error::new("wait for work of an interrupted run").node(name).cause(error))?;
        }
    }
    Ok(())
}

/// Open connections to nodes, which can be reused after a run.
pub type Connections = BTreeMap<NodeName, Arc<dyn crate::transport::Effect>>;

/// Runs the plan, and returns the connections for the last observation: those that no reboot has ended.
pub async fn execute(
    desired: &Desired,
    mut survey: Survey,
    plan: Plan,
    holder: &Holder,
    locks: Arc<Locks>,
    operator: &dyn Operator,
) -> Result<(Report, Connections), Failure> {
    let (queue, received) = mpsc::unbounded_channel();
    let events = Events::new(queue);
    events.send(Event::RunStarted {
        run: holder.run.clone(),
        command: holder.command.clone(),
        cluster: desired.spec.name.to_string(),
        plan: plan.digest(),
        operator: holder.operator.clone(),
        unix: time::OffsetDateTime::now_utc().unix_timestamp().unsigned_abs(),
    });
    let stop = Stop::default();
    let following = tokio::spawn(operator.follow(holder, &plan, received, stop.clone())?);
    let links: Fleet = desired
        .targets
        .iter()
        .map(|(name, target)| {
            let connection = survey.connections.get(name).cloned();
            (name.clone(), Arc::new(Link::new(Arc::clone(&desired.connector), target.clone(), connection)))
        })
        .collect();
    let actions = desired.backend.ops(desired, setup(desired, &survey, links.clone()));
    for (owner, item) in plan.items() {
        if let (Owner::Node(node), [Op { work: Work::Reboot { .. }, .. }]) = (owner, item.verdict.ops()) {
            survey.connections.remove(node);
        }
    }
    let run = Run { id: holder.run.clone(), plan, locks, links, actions, events, stop };
    let report = run.execute().await;
    // Dropping the run closes the queue. Then the remaining events are shown and written.
    drop(run);
    let _ = following.await;
    Ok((report, survey.connections))
}

/// What is known about the cluster when the run starts.
fn setup(desired: &Desired, survey: &Survey, fleet: Fleet) -> Setup {
    let input = desired.input(survey);
    let leader = plan::leader(&input);
    let lives = matches!(survey.cluster, Cluster::Live(_));
    let joined = |name: &NodeName| match &survey.observations[name] {
        Observation::Seen(seen) => seen.facts.kubernetes.configs.iter().any(|config| config == "admin.conf"),
        Observation::Unknown { .. } => false,
    };
    let route = |node: NodeName| Route { target: desired.targets[&node].clone(), node };
    let others = desired.spec.control_planes().map(|node| &node.name).filter(|name| lives && joined(name));
    let others: Vec<NodeName> = others.filter(|name| **name != leader).cloned().collect();
    let forming = (!lives).then(|| leader.clone());
    let mut routes: Vec<Route> = std::iter::once(leader).chain(others).map(route).collect();
    routes.sort_by_key(|route| desired.leaving.as_ref() == Some(&route.node));
    Setup {
        cluster: desired.spec.name.clone(),
        forming,
        routes,
        fleet,
        nodes: desired.spec.nodes.clone(),
        admin_conf: survey.admin_conf.clone().filter(|_| lives),
        identity: plan::identity(&input),
        excused: survey.cluster.live().map(|live| live.faults.excused(&live.nodes)).unwrap_or_default(),
        test_image: render::images::health_check(&desired.spec).to_string(),
        s3_key: desired.spec.backup.s3.as_ref().map(|s3| s3.credentials.clone()),
        volume_keys: desired.spec.backup.volumes.as_ref().map(|it| it.keys.clone()),
        images: desired.spec.images.clone(),
        cri_dockerd: desired.spec.runtime.cri_dockerd_file().cloned(),
    }
}
