//! The objects of components and manifests in the cluster.

mod listed;
pub(crate) mod manifests;
pub(crate) mod prune;
pub(super) mod replicas;
pub(super) mod served;
