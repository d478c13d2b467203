//! Inspects machines that aren't in the inventory yet, with the SSH settings that they would have there.

use std::net::IpAddr;
use std::time::{Duration, Instant};

use crate::{
    cli::control_planes::Access,
    engine::Failure,
    error::Error,
    inventory::{Draft, NewNode},
    model::{
        spec::node::{NodeSpec, Role},
        state::observe::{Observation, Seen},
        value::name::Host,
    },
    plan::capacity::autoscale::Move,
};

/// How long a new machine may take to answer over SSH.
const BOOT: Duration = Duration::from_secs(300);

pub fn node(wanted: &Move, address: IpAddr) -> NewNode {
    NewNode { pool: Some(wanted.pool.clone()), ..NewNode::new(wanted.node.clone(), Host::Ip(address), Role::Worker) }
}

/// The first free spare that answers and is bare.
pub async fn spare(access: &Access, draft: &Draft, wanted: &Move, spares: &[IpAddr]) -> Result<NewNode, Failure> {
    let spec = draft.spec(std::env::home_dir().as_deref())?;
    let mut problems = Vec::new();
    for spare in spares.iter().filter(|ip| spec.nodes.iter().flat_map(|it| it.addresses()).all(|it| it != **ip)) {
        let node = node(wanted, *spare);
        match inspect(access, &listed(draft, &node)?).await {
            Observation::Seen(seen) if !seen.facts.kubernetes.has_anything() => return Ok(node),
            Observation::Seen(_) => problems.push(format!("{spare}: it's part of a cluster")),
            Observation::Unknown { error, hint } => {
                problems.extend([format!("{spare}: {error}")].into_iter().chain(hint))
            }
        }
    }
    let why = format!("pool {} has no free spare that can be used", wanted.pool);
    let error = Error::new(format!("get a machine for {}", wanted.node)).cause(why);
    Err(error.details(problems).hint("repair one, or add another to `spares`").into())
}

/// Waits until a new machine answers.
pub async fn booted(access: &Access, draft: &Draft, node: &NewNode) -> Result<Box<Seen>, Failure> {
    let (node, end) = (listed(draft, node)?, Instant::now() + BOOT);
    loop {
        let (error, hint) = match inspect(access, &node).await {
            Observation::Seen(seen) => return Ok(seen),
            Observation::Unknown { error, hint } => (error, hint),
        };
        // An observation has the cause only as text.
        let is_hopeless =
            access.connector.connect(&access.target(&node)).await.is_err_and(|it| it.cause().is_host_key());
        if is_hopeless || Instant::now() >= end {
            let hint = hint.unwrap_or_else(|| "check the machine; the next run tries again".to_owned());
            return Err(Error::new(format!("get a machine for {}", node.name)).cause(error).hint(hint).into());
        }
        tokio::time::sleep(Duration::from_secs(3)).await;
    }
}

fn listed(draft: &Draft, node: &NewNode) -> Result<NodeSpec, Failure> {
    let mut draft = draft.clone();
    draft.add(node)?;
    Ok(draft.spec(std::env::home_dir().as_deref())?.node(&node.name).expect("it was added").clone())
}

async fn inspect(access: &Access, node: &NodeSpec) -> Observation {
    access.look_at([node].into_iter(), &[]).await.remove(&node.name).expect("it was observed")
}
