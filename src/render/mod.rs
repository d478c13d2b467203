//! Renders configuration files for nodes and manifests for the cluster.
//!
//! Everything here is a pure function of the wanted cluster and one of its nodes. Structured configuration is built as values
//! and written by a serializer, so names and addresses from an inventory are never interpreted as syntax. User overrides are
//! merged last. Plans contain no secrets: tokens are rendered as [`kubeadm::TOKEN`] and replaced on the node, and the key file
//! of [`encryption`] is created during a run.

pub mod containerd;
pub mod coredns;
pub mod cri_dockerd;
pub mod crictl;
pub mod encryption;
pub mod endpoint;
pub mod etcd;
pub mod extra_args;
pub mod firewall;
pub mod hosts;
pub mod identity;
pub(crate) mod image_cleanup;
pub mod images;
pub mod kernel;
pub mod kubeadm;
pub mod network;
pub mod packages;
pub mod proxy;
pub mod s3;
pub mod schedule;
pub mod security;
pub mod snapshot;
pub mod static_pods;
pub mod taints;
pub mod test_pod;
pub mod virtual_ip;
pub mod volumes;
pub mod yaml;

mod authentication;
mod authorization;
mod merge;
#[cfg(test)]
pub(crate) mod sample;

pub use yaml::{document, documents};

/// The first line of every file that kbootstrap manages completely.
pub(crate) const HEADER: &str = "# Written by kbootstrap, which overwrites changes: edit the inventory instead.\n";
