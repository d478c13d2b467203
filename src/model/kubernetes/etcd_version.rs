//! Versions of etcd, and its rules for changing them.

use std::fmt;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct EtcdVersion {
    pub minor: (u32, u32),
    patch: u32,
}

impl EtcdVersion {
    /// Of a member's version, or of an image's tag such as `3.5.24-0`.
    pub fn of(text: &str) -> Option<Self> {
        let mut parts = text.trim_start_matches('v').split(['.', '-']).map(|part| part.parse().ok());
        Some(Self { minor: (parts.next()??, parts.next()??), patch: parts.next()?? })
    }

    /// The oldest version from which an upgrade to this one is safe.
    pub fn needs(self) -> Option<Self> {
        match self.minor {
            (3, 6) => Some(Self { minor: (3, 5), patch: 26 }),
            (3, 7) => Some(Self { minor: (3, 6), patch: 11 }),
            _ => None,
        }
    }
}

impl fmt::Display for EtcdVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.minor.0, self.minor.1, self.patch)
    }
}
