//! Clients of the [servers](crate::model::platform::server) in a cluster.
//!
//! They connect from the node of a pod, which every NetworkPolicy allows. That needs neither an open port nor the API.

pub mod alerts;
mod http;
pub mod logs;
pub mod metrics;
pub mod proxy;

use crate::model::{platform::server::Server, state::observe::Read};
use crate::shell;

pub use http::HttpError;

/// The id of [`find`].
pub const FOUND: &str = "replicas";

/// Asks a node's container runtime for the IPs of a server's pods, one per line.
pub fn find(server: Server) -> Read {
    let values: [(&str, &dyn std::fmt::Display); 2] =
        [("kb_namespace", &server.namespace), ("kb_label", &server.selector())];
    Read::Command { id: FOUND.to_owned(), script: shell::file(include_str!("servers/find.sh"), &values) }
}
