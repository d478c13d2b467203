//! Facts about Kubernetes itself: its versions, kinds and quantities, and how it places, evicts and defaults.

pub mod drain;
pub mod etcd_version;
pub(crate) mod files;
pub mod kinds;
pub mod placement;
pub mod quantity;
pub mod release;
pub mod subset;
pub mod version;
