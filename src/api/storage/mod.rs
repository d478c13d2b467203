//! Volumes and claims, and the nodes that have their data.

pub(super) mod claims;
pub(super) mod node_volumes;
pub(super) mod volume;
