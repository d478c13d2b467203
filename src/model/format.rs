//! Which kbootstrap manages a cluster. An older one would take what a newer one has added for drift, and remove it.

use std::{fmt, str::FromStr};

use serde::{Deserialize, Serialize};

use super::value::invalid::{Invalid, serde_as_text};

/// The file on control planes. It's a file, so that it can be read while the API is down. It isn't part of `cluster.toml`,
/// because earlier releases refuse unknown keys there.
pub const PATH: &str = "/etc/kbootstrap/format.toml";

/// The format of everything that kbootstrap stores on nodes, in the cluster and in backups. Formats 1 and 2 have no record.
/// Format 4 has packages from release files.
const FORMAT: u32 = 4;

/// The content of that file. Later releases may add keys, but must keep these.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    pub format: u32,
    pub kbootstrap: ProgramVersion,
}

impl Record {
    /// The record of this program.
    ///
    /// # Panics
    /// Never: cargo checks the version.
    pub fn own() -> Self {
        Self { format: FORMAT, kbootstrap: env!("CARGO_PKG_VERSION").parse().expect("a version") }
    }

    /// The version counts too: a release may bring a newer pod network in the same format.
    pub fn is_newer_than(&self, other: &Self) -> bool {
        self.format > other.format || self.kbootstrap > other.kbootstrap
    }
}

impl fmt::Display for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "kbootstrap {} (format {})", self.kbootstrap, self.format)
    }
}

/// A version of kbootstrap. A pre-release counts as its release.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ProgramVersion([u32; 3]);
serde_as_text!(ProgramVersion);

impl FromStr for ProgramVersion {
    type Err = Invalid;

    fn from_str(text: &str) -> Result<Self, Invalid> {
        let release = text.split(['-', '+']).next().unwrap_or_default();
        let numbers: Option<Vec<u32>> = release.split('.').map(|number| number.parse().ok()).collect();
        let numbers = numbers.and_then(|numbers| numbers.try_into().ok());
        numbers.map(Self).ok_or_else(|| Invalid::new(format!("`{}` is not a version", text.escape_debug())))
    }
}

impl fmt::Display for ProgramVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [major, minor, patch] = self.0;
        write!(f, "{major}.{minor}.{patch}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_higher_format_or_version_is_newer() {
        let record = |format, version: &str| Record { format, kbootstrap: version.parse().unwrap() };
        let is_newer = |format, version| record(format, version).is_newer_than(&record(3, "0.9.1"));
        assert!(is_newer(4, "0.9.1") && is_newer(3, "0.10.0") && is_newer(3, "0.9.2") && is_newer(4, "0.1.0"));
        assert!(!is_newer(3, "0.9.1") && !is_newer(3, "0.9.1-rc.1") && !is_newer(2, "0.9.0"));
        for bad in ["", "1.2", "1.2.3.4", "1.2.x"] {
            assert!(bad.parse::<ProgramVersion>().is_err(), "{bad}");
        }
    }
}
