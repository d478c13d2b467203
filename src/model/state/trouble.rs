//! Why an etcd member doesn't work.

use std::{collections::BTreeMap, fmt};

use crate::model::spec::etcd::EtcdLayout;

/// What a machine shows about its etcd member, without asking it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MemberState {
    /// Whether it refuses to start a new cluster if its data is gone.
    pub sealed: bool,
    /// Why it doesn't run; `None` if it runs, is starting, or isn't set up.
    pub trouble: Option<Trouble>,
    /// For each layout's data folder, the disk that should hold it but isn't mounted: a mount point, or the target of a link.
    pub unmounted: BTreeMap<EtcdLayout, String>,
}

/// A cause. Texts come from the node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Trouble {
    /// Nothing shows a fault. After a boot, it may be about to start.
    Stopped,
    /// It exits at every start with this message, and its data may be fine.
    Crashes(String),
    /// The disk with its data is missing at this path.
    Unmounted(String),
    DiskFull,
    /// Its folder has no data.
    Empty,
    /// It has less data than it has confirmed to the others.
    RolledBack,
    /// etcd can't read its data, with this message.
    Corrupt(String),
    /// It has started a new cluster after losing its data.
    Alone,
}

impl Trouble {
    /// Whether the member can only come back with the data of another one.
    pub fn has_lost_data(&self) -> bool {
        matches!(self, Self::Empty | Self::RolledBack | Self::Corrupt(_) | Self::Alone)
    }
}

/// Continues "the etcd member on cp1".
impl fmt::Display for Trouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Stopped => f.write_str("isn't running"),
            Self::Crashes(message) => write!(f, "exits at every start: {message}"),
            Self::Unmounted(path) => write!(f, "has no data, because the disk for {path} isn't mounted"),
            Self::DiskFull => f.write_str("can't start, because its disk is full"),
            Self::Empty => f.write_str("has lost its data: its folder is empty"),
            Self::RolledBack => f.write_str("has lost data that it had confirmed, as after a rollback of its disk"),
            Self::Corrupt(message) => write!(f, "has corrupt data: {message}"),
            Self::Alone => f.write_str("has lost its data, and runs an empty cluster of its own"),
        }
    }
}
