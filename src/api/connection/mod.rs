//! The way to an API server: a Kubernetes client on top of SSH.

pub(super) mod client;
pub(super) mod link;
