//! Reads the state of the cluster, and decides whether there is one.

pub(super) mod ask;
pub(super) mod classify;
pub(super) mod faults;
pub(crate) mod partial;
pub(super) mod resource;
pub(crate) mod view;
pub(crate) mod watch;
