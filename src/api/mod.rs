//! The Kubernetes API over SSH: a client, the state of the cluster, and what that state means.

mod admin_conf;
mod admission;
mod ask;
mod boots;
mod classify;
mod client;
mod edited;
mod error;
mod faults;
mod kubeconfig;
mod link;
pub(crate) mod manifests;
mod node_pods;
mod node_volumes;
pub mod ops;
pub(crate) mod partial;
pub(crate) mod prune;
pub(crate) mod rolling;
pub(crate) mod rotation;
mod user_certificate;
pub(crate) mod view;
pub(crate) mod watch;

pub use admin_conf::{AdminConf, trusted_ca};
pub use ask::ask;
pub use classify::{Answer, Sight, classify};
pub use client::client;
pub use error::KubeError;
pub use kubeconfig::{MergeError, Merged, Way, admin, is_kubeconfig_of, kubeconfig, merge};
pub use link::{Link, Route};
pub use node_pods::{all_node_pods, node_pods};
pub use node_volumes::node_volumes;
pub use rolling::rolling;
pub use rotation::trusting;
pub use user_certificate::user_certificate;
pub use view::{FIELD_MANAGER, IDENTITY_KEY, IDENTITY_MAP, SYSTEM, view};
