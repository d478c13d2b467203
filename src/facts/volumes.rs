//! What nodes say about volumes: their folders, the results of their backups, and restic's list of snapshots.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

use super::{backups::LATEST, error::FactError};
use crate::{
    model::{
        kubernetes::quantity::Quantity,
        state::observe::{Read, Seen},
        storage::{
            backup::Failed,
            volume::{Claim, Results, Snapshot, Snapshots, Terms},
        },
    },
    shell,
};

const RESULTS: &str = "volume-backups";
const FOLDERS: &str = "volume-folders";

/// `started` counts as a failure unless the service runs.
pub fn read_results(timer: &str, service: &str, good: &str, failures: &[&str], started: &str) -> Read {
    let values: [(&str, &dyn std::fmt::Display); 5] = [
        ("kb_timer", &timer),
        ("kb_service", &service),
        ("kb_good", &good),
        ("kb_failures", &failures.join(" ")),
        ("kb_started", &started),
    ];
    Read::Command { id: RESULTS.to_owned(), script: shell::file(include_str!("volumes/results.sh"), &values) }
}

/// `None` if the answer is invalid.
pub fn results(seen: &Seen) -> Option<Results> {
    let mut results = Results::default();
    for line in seen.output(RESULTS)?.lines() {
        let (what, rest) = line.split_once(' ')?;
        let (first, rest) = rest.split_once(' ').unwrap_or((rest, ""));
        let at = || first.parse().ok().filter(|at| (0..=LATEST).contains(at));
        match what {
            "timer" => results.timer = first == "active",
            "good" => results.good = Some((at()?, rest.parse::<u32>().ok()?.into())),
            "failure" => results.failure = Some(Failed { at: at()?, why: rest.trim().to_owned() }),
            _ => return None,
        }
    }
    Some(results)
}

/// The volumes of a node.
#[derive(Debug, Default)]
pub struct Folders {
    /// Whether it can read backups.
    pub has_restic: bool,
    pub paths: BTreeSet<String>,
    /// The names of the volumes that pods use.
    pub mounted: BTreeSet<String>,
}

/// Lists what is in these folders. `restic` is the program for backups.
pub fn read_folders(parents: &BTreeSet<&str>, restic: &str) -> Read {
    let list = shell::file(include_str!("volumes/folders.sh"), &[("kb_restic", &restic)]);
    Read::Command {
        id: FOLDERS.to_owned(),
        script: shell::function("kb_list", &list) + &format!("kb_list {}", shell::words(parents)),
    }
}

/// `None` if they couldn't be listed.
pub fn folders(seen: &Seen) -> Option<Folders> {
    let answer = seen.output(FOLDERS)?;
    let all = |what: &str| answer.lines().filter_map(|line| line.strip_prefix(what)).map(str::to_owned).collect();
    Some(Folders { has_restic: answer.starts_with("restic\n"), paths: all("path "), mounted: all("mounted ") })
}

#[derive(Deserialize)]
struct Listed {
    id: String,
    time: String,
    #[serde(default)]
    hostname: String,
    #[serde(default)]
    tags: Vec<String>,
}

/// Parses `restic snapshots --json`. Any node can write snapshots, so those with invalid tags are left out.
///
/// # Errors
/// It's no such list.
pub fn snapshots(json: &[u8]) -> Result<Snapshots, FactError> {
    let listed: Option<Vec<Listed>> =
        serde_json::from_slice(json).map_err(|why| FactError::new("backups of volumes", why.to_string()))?;
    let mut all = Snapshots::new();
    for (claim, snapshot) in listed.iter().flatten().filter_map(snapshot) {
        all.entry(claim).or_default().push(snapshot);
    }
    all.values_mut().for_each(|list| list.sort_by_key(|snapshot| snapshot.at));
    Ok(all)
}

fn snapshot(listed: &Listed) -> Option<(Claim, Snapshot)> {
    let tags: BTreeMap<&str, &str> = listed.tags.iter().filter_map(|tag| tag.split_once('=')).collect();
    let tag = |name: &str| tags.get(name).copied();
    let snapshot = Snapshot {
        id: listed.id.get(..8)?.parse().ok()?,
        at: OffsetDateTime::parse(&listed.time, &Rfc3339).ok()?.unix_timestamp(),
        volume: listed.hostname.parse().ok()?,
        node: tag("node")?.parse().ok()?,
        bytes: tag("kib")?.parse::<u64>().ok()?.checked_mul(1024)?,
        terms: Terms {
            capacity: tag("capacity").filter(|it| Quantity::parse(it).is_some())?.to_owned(),
            class: tag("class")?.parse().ok()?,
            access: tag("access").filter(|it| it.chars().all(|c| c.is_ascii_alphabetic()))?.to_owned(),
            is_retained: tag("reclaim")? != "Delete",
        },
    };
    Some((tag("claim")?.parse().ok()?, snapshot))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn snapshots_are_sorted_and_checked() {
        let listed = |id: &str, time: &str, claim: &str| {
            let tags =
                format!("claim={claim},node=w1,capacity=1Gi,class=local,access=ReadWriteOnce,reclaim=Delete,kib=2");
            json!({"id": id.repeat(64), "time": time, "hostname": "pv", "tags": tags.split(',').collect::<Vec<_>>()})
        };
        let list = json!([
            listed("a", "2027-01-01T00:30:00.123456789Z", "shop/db"),
            listed("b", "2027-01-01T01:00:00+01:00", "shop/db"),
            listed("c", "2027-01-01T02:00:00Z", "shop/../../etc"),
            {"id": "d", "time": "by hand"},
        ]);
        let all = snapshots(list.to_string().as_bytes()).unwrap();
        let ids: Vec<String> = all.values().flatten().map(|it| it.id.to_string()).collect();
        assert_eq!(ids, ["bbbbbbbb", "aaaaaaaa"]);
        assert!(snapshots(b"null").unwrap().is_empty() && snapshots(b"").is_err());
    }
}
