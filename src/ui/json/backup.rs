//! `backup --output json`.

use std::{collections::BTreeMap, path::Path};

use serde::Serialize;
use time::format_description::well_known::Rfc3339;

use crate::{
    backup::Verified,
    model::{
        spec::ca::CaDigest,
        storage::backup::{Archive, Kept, Manifest, Schedule},
        value::name::NodeName,
    },
    ui::BackupRow,
};

/// One backup with its manifest (`kbootstrap.backup/v1`).
#[derive(Serialize)]
pub struct Backup<'a> {
    path: String,
    /// SHA-256 of the CA that signed it; null if it isn't signed.
    signer: Option<&'a CaDigest>,
    /// Whether the signer was checked against the cluster's CA.
    signer_checked: bool,
    #[serde(flatten)]
    manifest: &'a Manifest,
}

pub fn backup(verified: &Verified, signer_checked: bool) -> Backup<'_> {
    Backup {
        path: verified.path.display().to_string(),
        signer: verified.signer.as_ref(),
        signer_checked,
        manifest: &verified.manifest,
    }
}

/// The backups in a folder or on control planes (`kbootstrap.backups/v1`).
#[derive(Serialize)]
pub struct Backups<'a> {
    schema: &'static str,
    backups: Vec<Listed<'a>>,
}

#[derive(Serialize)]
struct Listed<'a> {
    /// Omitted for a file on this machine.
    #[serde(skip_serializing_if = "Option::is_none")]
    node: Option<&'a str>,
    path: &'a str,
    bytes: u64,
    written: Option<String>,
}

pub fn backups(rows: &[BackupRow]) -> Backups<'_> {
    let backups = rows.iter().map(|row| Listed {
        node: row.node.as_deref(),
        path: &row.path,
        bytes: row.bytes,
        written: row.at.format(&Rfc3339).ok(),
    });
    Backups { schema: "kbootstrap.backups/v1", backups: backups.collect() }
}

/// A backup that was copied to this machine (`kbootstrap.backup-fetch/v1`).
#[derive(Serialize)]
pub struct Fetched<'a> {
    schema: &'static str,
    path: String,
    node: &'a NodeName,
    #[serde(flatten)]
    archive: &'a Archive,
}

pub fn fetched<'a>(path: &Path, node: &'a NodeName, archive: &'a Archive) -> Fetched<'a> {
    Fetched { schema: "kbootstrap.backup-fetch/v1", path: path.display().to_string(), node, archive }
}

/// Scheduled backups (`kbootstrap.backup-schedule/v1`).
#[derive(Serialize)]
pub struct Scheduled<'a> {
    schema: &'static str,
    /// Null if no backups are scheduled.
    schedule: Option<&'a Schedule>,
    /// Null if no backups are scheduled.
    healthy: Option<bool>,
    detail: Option<&'a str>,
    nodes: &'a BTreeMap<NodeName, Kept>,
}

pub fn backup_schedule<'a>(
    schedule: Option<&'a Schedule>,
    nodes: &'a BTreeMap<NodeName, Kept>,
    health: Option<&'a (bool, String)>,
) -> Scheduled<'a> {
    Scheduled {
        schema: "kbootstrap.backup-schedule/v1",
        schedule,
        healthy: health.map(|(healthy, _)| *healthy),
        detail: health.map(|(_, detail)| detail.as_str()),
        nodes,
    }
}
