//! Tables of backups and of the backup schedule.

use std::{collections::BTreeMap, fmt::Write};

use time::OffsetDateTime;

use super::{Paint, indented, table};
use crate::{
    backup::age,
    model::{
        storage::backup::{Kept, Schedule, moment_text},
        value::name::NodeName,
    },
};

/// One backup.
#[derive(Clone, Debug)]
pub struct BackupRow {
    /// When it was written.
    pub at: OffsetDateTime,
    pub bytes: u64,
    /// The control plane that has it; `None` for a file on this machine.
    pub node: Option<String>,
    /// Its path on this machine, or its name on the control plane.
    pub path: String,
}

/// One line per backup.
pub fn backups(rows: &[BackupRow]) -> String {
    let line = |row: &BackupRow| {
        let at = moment_text(row.at.unix_timestamp());
        let node = row.node.as_ref().map(|node| format!("{node}  ")).unwrap_or_default();
        format!("{at}  {:>8} KiB  {node}{}\n", row.bytes.div_ceil(1024), indented(&row.path, 6))
    };
    rows.iter().map(line).collect()
}

/// The schedule and the last results as readable text. `now` is Unix time.
pub fn backup_schedule(
    schedule: Option<&Schedule>,
    all: &BTreeMap<NodeName, Kept>,
    health: Option<&(bool, String)>,
    now: i64,
    paint: Paint,
) -> String {
    let mut text = match schedule {
        Some(schedule) => format!("{}, {} kept on each control plane\n\n", schedule.calendar, schedule.keep),
        None => "No backups are scheduled.\n\n".to_owned(),
    };
    let mut line = |line: String| writeln!(text, "{line}").expect("writing to a String never fails");
    let none = || "-".to_owned();
    let rows: Vec<[String; 5]> = all
        .iter()
        .map(|(node, kept)| {
            let state = match kept {
                Kept { busy: true, .. } => "running",
                Kept { failure: Some(_), .. } => "failed",
                Kept { timer: true, .. } => "scheduled",
                _ => "no timer",
            };
            [
                node.to_string(),
                state.to_owned(),
                kept.good.as_ref().map_or_else(none, |good| format!("{} ago", age(now - good.at))),
                kept.next.map_or_else(none, |next| format!("in {}", age(next - now))),
                kept.archives.len().to_string(),
            ]
        })
        .collect();
    let (head, lines) = table::lines(["NODE", "STATE", "LAST GOOD", "NEXT", "KEPT"], &rows);
    line(paint.dim(head));
    for (row, kept) in lines.into_iter().zip(all.values()) {
        line(if kept.failure.is_some() { paint.red(row) } else { row });
        if let Some(failure) = &kept.failure {
            line(format!("  {} ago: {}", age(now - failure.at), indented(&failure.why, 2)));
        }
    }
    if let Some((holds, detail)) = health {
        let mark = if *holds { paint.green("ok  ") } else { paint.red("FAIL") };
        line(format!("\n{mark}  {}", indented(detail, 6)));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::storage::backup::{Archive, Failed, Good};

    #[test]
    fn schedule_with_results() {
        let schedule = Schedule { calendar: "daily".parse().unwrap(), keep: 7 };
        let good = Good { at: 100, name: "lab-20261121-190000.backup.age".parse().unwrap(), revision: 5, keys: 3 };
        let archive = Archive { name: good.name.clone(), bytes: 4096, at: 100 };
        let healthy =
            Kept { timer: true, next: Some(260), good: Some(good), archives: vec![archive], ..Kept::default() };
        let failed = Kept { failure: Some(Failed { at: 130, why: "no room".into() }), ..healthy.clone() };
        let all = [("cp1", healthy), ("cp2", failed), ("cp3", Kept::default())];
        let all = all.into_iter().map(|(name, kept)| (name.parse().unwrap(), kept)).collect();
        let health = (false, "the last good backup is 60 s old, on cp1; cp2 failed 30 s ago: no room".to_owned());
        let paint = Paint { colour: false };
        insta::assert_snapshot!(backup_schedule(Some(&schedule), &all, Some(&health), 160, paint));
        insta::assert_snapshot!(backup_schedule(None, &BTreeMap::new(), None, 160, paint));
    }
}
