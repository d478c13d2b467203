//! Whom backups are encrypted to, and the manifest of an archive.

use std::{collections::BTreeMap, fmt};

use serde::{Deserialize, Deserializer, Serialize, de};
use time::{OffsetDateTime, format_description::well_known::Rfc3339, macros::format_description};

use crate::model::{
    kubernetes::version::KubeVersion,
    value::{
        hex::Hex,
        invalid::{Invalid, checked_text},
        name::{ClusterName, Host, NodeName},
    },
};

/// The public half of an age key (`age1…`, see age-encryption.org). It can't decrypt anything.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AgeRecipient(String);
checked_text!(AgeRecipient);

/// A bech32 text of 32 bytes with the prefix `age`.
const LENGTH: usize = 62;

impl AgeRecipient {
    fn check(text: &str) -> Result<(), Invalid> {
        if text.to_ascii_uppercase().starts_with("AGE-SECRET-KEY-") {
            return Err(Invalid::new("this is a secret age key and must not be stored here")
                .hint("use its public key instead: `age-keygen -y FILE` prints it"));
        }
        let digits = |rest: &str| rest.bytes().all(|byte| b"qpzry9x8gf2tvdw0s3jn54khce6mua7l".contains(&byte));
        if text.len() != LENGTH || !text.strip_prefix("age1").is_some_and(digits) {
            return Err(Invalid::new(format!("`{}` is not an age recipient", text.escape_debug()))
                .hint("`age-keygen` creates a key and prints its recipient, which starts with `age1`"));
        }
        if text.parse::<age::x25519::Recipient>().is_err() {
            return Err(Invalid::new(format!("`{text}` is not an age recipient: its checksum is wrong"))
                .hint("it probably has a typo; `age-keygen -y FILE` prints the recipient of your key"));
        }
        Ok(())
    }
}

/// When backups are taken, and how many are kept.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Schedule {
    pub calendar: Calendar,
    /// How many backups each control plane keeps, including the newest.
    pub keep: u16,
}

impl Schedule {
    /// The default for `keep`.
    pub const KEEP: u16 = 7;
}

/// A recurring time in systemd's `OnCalendar` syntax: `daily`, `Mon..Fri 03:00`, `*-*-* 00/6:00 UTC`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Calendar(String);
checked_text!(Calendar);

impl Calendar {
    /// Catches typos only. systemd on a node checks the rest before the schedule is used.
    fn check(text: &str) -> Result<(), Invalid> {
        const WORDS: [&str; 9] =
            ["minutely", "hourly", "daily", "weekly", "monthly", "quarterly", "semiannually", "yearly", "annually"];
        let words: Vec<&str> = text.split(' ').collect();
        let named = WORDS.contains(&words[0]);
        let moment = words.iter().any(|word| is_weekdays(word) || is_numbers(word));
        let known = |word: &&str| WORDS.contains(word) || is_weekdays(word) || is_numbers(word) || is_zone(word);
        if words.len() <= 4 && words.iter().all(known) && (named || moment) && text.len() <= 100 {
            return Ok(());
        }
        Err(Invalid::new(format!("`{}` is not a valid systemd calendar expression", text.escape_debug())).hint(
            "use `daily`, `hourly`, `Mon..Fri 03:00` or `*-*-* 00/6:00`; for the full syntax, see `man systemd.time`",
        ))
    }
}

/// `Mon..Fri`, `sat,sun`.
fn is_weekdays(word: &str) -> bool {
    const DAYS: [&str; 7] = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];
    let is = |day: &str| {
        let day = day.to_ascii_lowercase();
        DAYS.iter().any(|known| *known == day || known[..3] == day)
    };
    word.replace("..", ",").split(',').all(is)
}

/// A date or a time: `*-*-01`, `00/6:00`.
fn is_numbers(word: &str) -> bool {
    let digits = word.bytes().all(|byte| byte.is_ascii_digit() || b"*-/,.~:".contains(&byte));
    digits && word.contains([':', '-', '~'])
}

/// `UTC`, `Europe/Berlin`.
fn is_zone(word: &str) -> bool {
    word == "UTC" || word.contains('/') && word.bytes().all(|b| b.is_ascii_alphanumeric() || b"/_-+".contains(&b))
}

/// The name of a scheduled backup: `lab-20261121-190000.backup.age`.
///
/// `backup fetch` uses this name for a file on the operator's machine, so it accepts nothing else from a node.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ArchiveName(String);
checked_text!(ArchiveName);

impl ArchiveName {
    /// The suffix of all backups.
    pub const SUFFIX: &'static str = ".backup.age";

    fn check(text: &str) -> Result<(), Invalid> {
        match Self::parts(text) {
            Some((cluster, date, time))
                if is_digits(date, 8) && is_digits(time, 6) && ClusterName::new(cluster).is_ok() =>
            {
                Ok(())
            }
            _ => Err(Invalid::new(format!("`{}` is not the name of a scheduled backup", text.escape_debug()))
                .hint("the name looks like `lab-20261121-190000.backup.age`")),
        }
    }

    /// Cluster, date and time.
    fn parts(text: &str) -> Option<(&str, &str, &str)> {
        let (rest, time) = text.strip_suffix(Self::SUFFIX)?.rsplit_once('-')?;
        let (cluster, date) = rest.rsplit_once('-')?;
        Some((cluster, date, time))
    }

    /// Whether it is a backup of this cluster.
    pub fn is_of(&self, cluster: &ClusterName) -> bool {
        Self::parts(&self.0).is_some_and(|(name, ..)| name == cluster.as_str())
    }
}

fn is_digits(text: &str, count: usize) -> bool {
    text.len() == count && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// What a control plane reports about its scheduled backups.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Kept {
    /// Whether its timer is active.
    pub timer: bool,
    /// When the next backup is due, as Unix time; `None` if the timer is inactive.
    pub next: Option<i64>,
    /// Whether a backup is running now.
    pub busy: bool,
    /// The last successful backup.
    pub good: Option<Good>,
    /// Why the last attempt failed; `None` if it succeeded.
    pub failure: Option<Failed>,
    /// The archives on the control plane, oldest first.
    pub archives: Vec<Archive>,
}

/// A successful backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Good {
    /// Unix time.
    pub at: i64,
    pub name: ArchiveName,
    pub revision: u64,
    pub keys: u64,
}

/// A failed attempt.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Failed {
    /// Unix time.
    pub at: i64,
    /// The last lines that the node logged.
    pub why: String,
}

/// An archive on a control plane.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Archive {
    pub name: ArchiveName,
    pub bytes: u64,
    /// Unix time.
    pub at: i64,
}

/// The first entry of every archive (`kbootstrap.backup/v1`). Anyone can write one, so its fields have checked types.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    pub schema: String,
    /// The cluster's name and random id.
    pub cluster: ClusterName,
    pub id: Hex<16>,
    pub kubernetes: KubeVersion,
    /// The control plane that took the backup.
    pub node: NodeName,
    /// RFC 3339.
    #[serde(deserialize_with = "moment")]
    pub taken: String,
    pub program: String,
    /// The control planes at that time; empty in archives of versions that didn't record them.
    #[serde(default)]
    pub control_planes: Vec<Machine>,
    /// Names of the keys that may encrypt Secrets in the backup; empty if Secrets are not encrypted.
    #[serde(default)]
    pub keys: Vec<String>,
    /// [`ClusterSpec::stored`](crate::model::spec::cluster::ClusterSpec::stored): a cluster with different values can't use the data.
    #[serde(default)]
    pub fixed: BTreeMap<String, String>,
    /// What etcd reports about the snapshot.
    pub etcd: Snapshot,
    pub parts: Vec<Part>,
}

impl Manifest {
    /// Its age in seconds at `now`, a Unix time.
    pub fn age(&self, now: i64) -> i64 {
        OffsetDateTime::parse(&self.taken, &Rfc3339).map_or(0, |taken| now - taken.unix_timestamp())
    }
}

/// A Unix time for people: `2026-11-21 19:00 UTC`.
pub fn moment_text(at: i64) -> String {
    let format = format_description!("[year]-[month]-[day] [hour]:[minute] UTC");
    OffsetDateTime::from_unix_timestamp(at).ok().and_then(|at| at.format(format).ok()).unwrap_or_default()
}

fn moment<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    let text = String::deserialize(deserializer)?;
    OffsetDateTime::parse(&text, &Rfc3339).map_err(de::Error::custom)?;
    Ok(text)
}

/// The output of `etcdctl snapshot status`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshot {
    pub hash: u64,
    pub revision: u64,
    #[serde(rename = "totalKey")]
    pub keys: u64,
    #[serde(rename = "totalSize")]
    pub bytes: u64,
}

/// One file in the archive.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Part {
    pub name: PartName,
    pub bytes: u64,
    /// SHA-256 (hex).
    pub sha256: String,
}

/// The files of an archive. The list is closed, because a name from an archive or a node becomes a path on control planes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PartName {
    #[serde(rename = "etcd.db")]
    Snapshot,
    #[serde(rename = "files.tar")]
    Files,
}

impl PartName {
    /// All files, in the order of the archive.
    pub const ALL: [Self; 2] = [Self::Snapshot, Self::Files];

    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Snapshot => "etcd.db",
            Self::Files => "files.tar",
        }
    }
}

impl fmt::Display for PartName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// The first file of an archive: a [`Manifest`] as JSON.
pub const MANIFEST: &str = "manifest.json";
/// The second file: the cluster CA's signature of the first. Archives of early versions have neither this nor the third file.
pub const SIGNATURE: &str = "manifest.sig";
/// The third file: the CA's public key (PEM).
pub const SIGNER: &str = "ca.pub";
/// The only schema version.
pub const SCHEMA: &str = "kbootstrap.backup/v1";

/// A control plane as listed in the inventory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Machine {
    pub name: NodeName,
    pub address: Host,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calendar_has_systemd_syntax() {
        for good in [
            "daily",
            "hourly UTC",
            "03:00",
            "Mon..Fri 03:00",
            "sat,sun *-*-* 04:30:00 Europe/Berlin",
            "*-*-* 00/6:00",
            "*-*-01 UTC",
            "weekly",
        ] {
            assert!(Calendar::new(good).is_ok(), "{good}");
        }
        for bad in
            ["", "dayly", "every day", "UTC", "daily\nExecStart=x", "%i 03:00", "03:00  ", "3", "Mo 03:00", "daily; x"]
        {
            assert!(Calendar::new(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn only_public_keys_are_accepted() {
        let good = "age1example0example0example0example0example0example0qqqq4ds6jr";
        assert!(good.len() == LENGTH && AgeRecipient::new(good).is_ok());
        for bad in ["", "age1", "AGE-SECRET-KEY-1QQQ", "ssh-ed25519 AAAA", &good[..61], &good.replace('q', "b")] {
            assert!(AgeRecipient::new(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn a_typo_in_a_recipient_is_refused() {
        let good = age::x25519::Identity::generate().to_public().to_string();
        assert!(AgeRecipient::new(good.as_str()).is_ok());
        for at in "age1".len()..LENGTH {
            let mut typo = good.clone();
            typo.replace_range(at..=at, if good[at..].starts_with('q') { "p" } else { "q" });
            let refused = AgeRecipient::new(typo).unwrap_err();
            assert!(refused.message().contains("its checksum is wrong"), "{refused:?}");
        }
    }
}
