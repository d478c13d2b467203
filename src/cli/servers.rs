//! Finds the pods of Prometheus, Alertmanager and VictoriaLogs, for `open`, `logs` and `status`.

use std::{net::SocketAddr, sync::Arc};

use super::Output;
use super::control_planes::{Access, ControlPlanes};
use crate::{
    api,
    error::{Error, ExitStatus},
    model::{
        platform::server::{Replica, Server},
        state::observe::Observation,
    },
    platform::servers,
    transport::Tunnel,
};

/// Finds a server, also while the API is down. The result isn't empty.
///
/// # Errors
/// No pod of it runs on a node that answers.
pub async fn find(access: &Access, server: Server, output: &Output) -> Result<Vec<Replica>, Error> {
    let Server { title, component, namespace, .. } = server;
    let seen = access.look(&[]).await;
    let (found, why) = match by_api(&seen, server).await {
        Ok(found) if !found.is_empty() => (found, String::new()),
        // Pods also run on while only their kubelet is down.
        Ok(_) => {
            let found = by_nodes(access, server).await;
            if let Some(Replica { node, .. }) = found.first() {
                output.warn(&format!("{title} on {node} isn't ready, so the newest data may be missing"));
            }
            (found, "none of its pods is ready".to_owned())
        }
        Err(why) => (by_nodes(access, server).await, format!("no node that answers runs it, and {why}")),
    };
    if !found.is_empty() {
        return Ok(found);
    }
    let failed = Error::new(format!("find {title}"));
    Err(match access.spec.has_component(component) {
        true => failed.cause(why).hint(format!(
            "`kbootstrap status` shows the nodes, `kubectl -n {namespace} get pods` the pods, and `kbootstrap up` installs it"
        )),
        false => failed
            .cause(format!("the inventory doesn't have the component {component}"))
            .hint(format!("add `{component} = true` and `local-storage = true` to [platform], and run `kbootstrap up`"))
            .exit(ExitStatus::Usage),
    })
}

/// The ready pods on nodes of the inventory.
pub async fn by_api(seen: &ControlPlanes, server: Server) -> Result<Vec<Replica>, String> {
    let client = seen.client()?;
    let mut found = api::replicas(&client, server).await.map_err(|why| why.to_string())?;
    found.retain(|replica| seen.spec.node(&replica.node).is_some());
    Ok(found)
}

async fn by_nodes(access: &Access, server: Server) -> Vec<Replica> {
    let mut found = Vec::new();
    for (node, observation) in access.look_at(access.spec.nodes.iter(), &[servers::find(server)]).await {
        let Observation::Seen(seen) = observation else { continue };
        let ip = seen.output(servers::FOUND).and_then(|said| said.lines().find_map(|line| line.parse().ok()));
        found.extend(ip.map(|ip| Replica { node, ip }));
    }
    found
}

/// The way to a pod that [`find`] or [`by_api`] returned.
pub fn tunnel(access: &Access, server: Server, replica: &Replica) -> Tunnel {
    let node = access.spec.node(&replica.node).expect("only nodes of the inventory are found");
    Tunnel::new(Arc::clone(&access.connector), access.target(node), SocketAddr::new(replica.ip, server.port))
}
