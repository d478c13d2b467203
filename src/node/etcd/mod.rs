//! The etcd member on a machine: it's created, joined, restarted, converted, repaired and removed here.

pub(super) mod alone;
pub mod certificate;
pub(super) mod client;
pub mod conversion;
pub(super) mod guard;
pub mod maintenance;
pub(super) mod member;
pub(super) mod membership;
pub mod old_entries;
pub mod recovery;
pub mod repair;
pub(super) mod service;
pub mod takeover;
pub mod version;
