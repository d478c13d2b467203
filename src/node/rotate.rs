//! Replaces the CAs of a cluster with new ones: what is read from a node, and the ops that change it. `plan::rotate`
//! decides when each is due.
//!
//! During the rotation, each control plane keeps the old and new CAs in [`FOLDER`], so that an interrupted run can
//! continue.

pub(super) mod files;
mod look;
mod ops;

pub use files::{CAS, CONFIGS, FOLDER, SERVERS, SIGNING};
pub use look::{ASKED, File, Sight, script};
pub use ops::{backup, check_servers, clean, configs, stage, switch, trust};

use crate::pki::Ca;

/// The CA that signs the certificate in this file.
pub fn signer(path: &str) -> Ca {
    if path.contains("/pki/etcd/") || path.ends_with("/apiserver-etcd-client.crt") {
        Ca::Etcd
    } else if path.ends_with("/front-proxy-client.crt") {
        Ca::FrontProxy
    } else {
        Ca::Kubernetes
    }
}
