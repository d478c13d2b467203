//! The Kubernetes API over SSH: a client, the state of the cluster, and what that state means.

mod capacity;
mod connection;
mod credentials;
mod error;
pub(crate) mod maintenance;
pub mod ops;
pub(crate) mod platform;
pub(crate) mod state;
mod storage;

pub use capacity::ledger::StoredLedger;
pub use capacity::load::{load, usage};
pub use connection::client::client;
pub use connection::link::{Link, Route};
pub use credentials::admin_conf::{AdminConf, trusted_ca};
pub use credentials::kubeconfig::{MergeError, Merged, Way, admin, is_kubeconfig_of, kubeconfig, merge};
pub use credentials::user_certificate::user_certificate;
pub use error::KubeError;
pub use maintenance::admission::dead_webhooks;
pub use maintenance::node_pods::{all_node_pods, node_pods};
pub use maintenance::rolling::rolling;
pub use maintenance::rotation::trusting;
pub use platform::replicas::replicas;
pub use state::ask::ask;
pub use state::classify::{Answer, Sight, classify};
pub use state::view::{FIELD_MANAGER, IDENTITY_KEY, IDENTITY_MAP, SYSTEM, view};
pub use storage::claims::claims;
pub use storage::node_volumes::node_volumes;
