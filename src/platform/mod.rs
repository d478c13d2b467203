//! What runs on a cluster: turns components, folders, kustomizations and Helm charts into sets of objects.
//!
//! `cluster::manifests` compares these sets with the cluster, and `api::ops` applies them.

pub mod artifacts;
mod cache;
pub mod components;
mod download;
pub mod manifests;
pub(crate) mod online;
pub mod programs;
pub mod servers;
