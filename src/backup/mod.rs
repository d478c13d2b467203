//! Backups on the operator's machine: one archive, encrypted to age recipients, with everything needed to restore a cluster.
//!
//! ```text
//! NAME-20261121-190000.backup.age      age, in it a tar:
//!   manifest.json                      the cluster, its versions, and the digest of each file below
//!   etcd.db                            a snapshot of etcd
//!   files.tar                          /etc/kubernetes, /etc/kbootstrap and the cluster's identity
//! ```

mod kept;
mod lay;
mod part;
mod read;
mod record;
mod take;
#[cfg(test)]
pub mod testing;
#[cfg(test)]
mod tests;
pub mod volumes;
mod write;

pub use crate::render::schedule::SUFFIX;
pub use kept::{age, fetch, health, read as kept_read};
pub use lay::lay;
pub use read::{Verified, verify};
pub use take::{Taken, take};

/// Why a backup failed, or why a file isn't a valid backup.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct BackupError(pub String);

impl BackupError {
    fn of(what: &str) -> impl Fn(std::io::Error) -> Self + '_ {
        move |why| Self(format!("{what}: {why}"))
    }
}
