//! The wanted cluster, as an inventory describes it.

pub mod authorization;
pub mod ca;
pub mod cluster;
pub mod coredns;
pub mod encryption;
pub mod etcd;
pub mod label;
pub mod mirror;
pub mod node;
pub mod oidc;
pub mod proxy;
pub mod runtime;
pub mod wait;
