//! The endpoints of the API that the operator's machine can use.

use std::{net::SocketAddr, time::Duration};

use futures::future::join_all;
use tokio::{net::TcpStream, time::timeout};

use crate::{
    api::Way,
    cli::Output,
    model::{
        spec::cluster::{API_SERVER_PORT, ClusterSpec, EndpointKind},
        value::name::{Host, NodeName},
    },
};

/// How long to wait for a connection to a control plane's port, or to the load balancer.
const CONNECT: Duration = Duration::from_secs(2);

/// With the local proxy, each control plane gets its own context. All of their certificates are valid for the endpoint's name,
/// so no load balancer is needed, and any of them may be down. The virtual IP comes last.
pub fn of(spec: &ClusterSpec) -> Vec<Way> {
    let endpoint = &spec.endpoint;
    match endpoint.kind {
        EndpointKind::External => {
            vec![Way { name: spec.name.to_string(), server: format!("https://{endpoint}"), tls_server_name: None }]
        }
        EndpointKind::LocalProxy => {
            let each = spec.control_planes().map(|node| Way {
                name: format!("{}-{}", spec.name, node.name),
                server: format!("https://{}:{API_SERVER_PORT}", bracketed(&node.host)),
                tls_server_name: Some(endpoint.name.to_string()),
            });
            let shared = |address| Way {
                name: spec.name.to_string(),
                server: format!("https://{address}"),
                tls_server_name: None,
            };
            each.chain(virtual_ip(spec).map(shared)).collect()
        }
    }
}

fn virtual_ip(spec: &ClusterSpec) -> Option<SocketAddr> {
    spec.endpoint.virtual_ip.map(|ip| SocketAddr::new(ip, API_SERVER_PORT))
}

fn bracketed(host: &Host) -> String {
    match host {
        Host::Ip(ip) if ip.is_ipv6() => format!("[{ip}]"),
        host => host.to_string(),
    }
}

/// The way that this machine can use.
pub struct Reached {
    /// Its index.
    pub at: usize,
    /// What `kubectl` must be followed by: `--server URL` if it needs the tunnel that was shown, or else nothing.
    pub server: String,
}

/// The virtual IP, or else the first way whose API server is ready and whose port this machine can reach. If there is none, it shows how to open a
/// tunnel, and returns the first with a ready API server.
pub async fn reached(spec: &ClusterSpec, is_ready: impl Fn(&NodeName) -> bool, output: &Output) -> Reached {
    let directly = |at| Reached { at, server: String::new() };
    let nodes: Vec<_> = spec.control_planes().collect();
    let ready = (0..nodes.len()).filter(|at| is_ready(&nodes[*at].name));
    let first = ready.clone().next().unwrap_or_else(|| {
        output.warn("no API server is ready, so kubectl won't work yet. `kbootstrap status` shows why.");
        0
    });
    if let Some(address) = virtual_ip(spec) {
        if answers(address.to_string()).await {
            return directly(nodes.len());
        }
        output.warn(&format!("can't reach the virtual IP at {address}, so a single control plane is used."));
    }
    let (at, what) = if spec.endpoint.kind == EndpointKind::External {
        if answers(spec.endpoint.to_string()).await {
            return directly(0);
        }
        (0, spec.endpoint.to_string())
    } else {
        let ports = nodes.iter().map(|node| answers(format!("{}:{API_SERVER_PORT}", bracketed(&node.host))));
        let open = join_all(ports).await;
        if open.contains(&true) {
            return directly(ready.into_iter().find(|at| open[*at]).unwrap_or(first));
        }
        (first, format!("port {API_SERVER_PORT} of any control plane"))
    };
    let node = &nodes[first].name;
    let server = format!(" --server https://127.0.0.1:{API_SERVER_PORT}");
    output.warn(&format!(
        "can't reach {what}. If a firewall blocks it, open a tunnel \
         and leave it running:\n  kbootstrap ssh -L {API_SERVER_PORT}:127.0.0.1:{API_SERVER_PORT} {node}\n\
         Then pass `{}` to kubectl.",
        server.trim_start()
    ));
    Reached { at, server }
}

async fn answers(address: String) -> bool {
    matches!(timeout(CONNECT, TcpStream::connect(address)).await, Ok(Ok(_)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_of_both_families() {
        assert_eq!(bracketed(&"10.0.0.1".parse().unwrap()), "10.0.0.1");
        assert_eq!(bracketed(&"fd00::1".parse().unwrap()), "[fd00::1]");
        assert_eq!(bracketed(&"cp1.example".parse().unwrap()), "cp1.example");
    }
}
