//! Tables of volumes and their backups.

use std::collections::BTreeSet;

use serde::Serialize;

use super::{Paint, table};
use crate::model::{
    spec::cluster::ClusterSpec,
    storage::{
        backup::moment_text,
        volume::{Backing, Claim, Claims, Snapshot, Snapshots},
    },
    value::name::NodeName,
};

/// A claim that exists, or has backups.
#[derive(Debug, Serialize)]
pub struct VolumeRow<'a> {
    pub claim: &'a Claim,
    /// Why it gets no new backups, or `covered`.
    pub state: &'static str,
    pub node: Option<&'a NodeName>,
    /// Oldest first.
    pub backups: &'a [Snapshot],
}

pub fn volume_rows<'a>(spec: &ClusterSpec, claims: &'a Claims, snapshots: &'a Snapshots) -> Vec<VolumeRow<'a>> {
    let row = |claim: &'a Claim| {
        let is_covered = spec.backup.volumes.as_ref().is_some_and(|it| it.covers(claim));
        let (state, node) = match claims.get(claim) {
            Some(Backing::Local(volume)) if spec.node(&volume.node).is_none() => ("lost", Some(&volume.node)),
            Some(Backing::Local(volume)) => (if is_covered { "covered" } else { "excepted" }, Some(&volume.node)),
            Some(Backing::Missing(_)) => ("lost", None),
            Some(Backing::Unbound) => ("unbound", None),
            Some(Backing::Other) => ("other-storage", None),
            None => ("deleted", None),
        };
        VolumeRow { claim, state, node, backups: snapshots.get(claim).map(Vec::as_slice).unwrap_or_default() }
    };
    claims.keys().chain(snapshots.keys()).collect::<BTreeSet<_>>().into_iter().map(row).collect()
}

pub fn volumes(rows: &[VolumeRow<'_>], paint: Paint) -> String {
    let or_none = |text: Option<String>| text.unwrap_or_else(|| "-".to_owned());
    let row = |it: &VolumeRow<'_>| {
        let (claim, node, last) = (it.claim.to_string(), or_none(it.node.map(ToString::to_string)), it.backups.last());
        let (at, size) = (or_none(last.map(|it| moment_text(it.at))), or_none(last.map(|it| table::mib(it.bytes))));
        [claim, it.state.to_owned(), node, it.backups.len().to_string(), at, size]
    };
    shown(["CLAIM", "STATE", "NODE", "BACKUPS", "NEWEST", "SIZE"], &rows.iter().map(row).collect::<Vec<_>>(), paint)
}

pub fn snapshots(all: &[Snapshot], paint: Paint) -> String {
    let row = |it: &Snapshot| {
        [it.id.to_string(), moment_text(it.at), table::mib(it.bytes), it.node.to_string(), it.volume.to_string()]
    };
    shown(["ID", "TIME", "SIZE", "NODE", "VOLUME"], &all.iter().map(row).collect::<Vec<_>>(), paint)
}

fn shown<const N: usize>(head: [&str; N], rows: &[[String; N]], paint: Paint) -> String {
    let (head, rows) = table::lines(head, rows);
    [paint.dim(head)].into_iter().chain(rows).map(|line| line + "\n").collect()
}
