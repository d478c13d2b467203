//! What drains, upgrades, reboots and CA rotations must know about the workloads.

pub(super) mod admission;
pub(super) mod boots;
pub(super) mod edited;
pub(super) mod eviction;
pub(super) mod node_pods;
pub(crate) mod rolling;
pub(crate) mod rotation;
