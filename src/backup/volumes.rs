//! Starts, lists and evaluates the backups of volumes.

use std::{collections::BTreeMap, time::Duration};

use super::{BackupError, age, take::run};
use crate::{
    facts::volumes as facts,
    model::{
        state::observe::Read,
        storage::volume::{Results, Snapshots},
        value::name::NodeName,
    },
    render::volumes::{FAILURES, GOOD, RESTIC_PATH, SAVED, SERVICE, STARTED, TIMER},
    shell,
    transport::Effect,
};

/// What to read on a node to learn about its backups.
pub fn read() -> Read {
    facts::read_results(TIMER, SERVICE, GOOD, &FAILURES, STARTED)
}

/// Whether all nodes back up their volumes, in one line. A node has no results if its answer is invalid.
pub fn health(all: &BTreeMap<&NodeName, Option<Results>>, now: i64) -> (bool, String) {
    let wrong = all.iter().filter_map(|(node, results)| match results {
        None => Some(format!("{node}: its results can't be read")),
        Some(Results { timer: false, .. }) => {
            Some(format!("{node}: the timer is inactive (`kbootstrap up` starts it)"))
        }
        Some(Results { failure, .. }) => {
            failure.as_ref().map(|it| format!("{node} failed {} ago: {}", age(now - it.at), it.why))
        }
    });
    let wrong: Vec<String> = wrong.collect();
    let good = || all.values().filter_map(|results| results.as_ref()?.good).filter(|(_, count)| *count > 0);
    let said = match good().map(|(at, _)| at).min() {
        Some(at) => format!("{} saved, the oldest {} ago", good().map(|(_, count)| count).sum::<u64>(), age(now - at)),
        None => "none saved yet".to_owned(),
    };
    (wrong.is_empty(), [vec![said], wrong].concat().join("; "))
}

/// Makes a node back up its volumes, and waits for that. Returns how many it has saved.
///
/// # Errors
/// The node's reason.
pub async fn take(connection: &dyn Effect) -> Result<u64, BackupError> {
    let script = shell::file(
        include_str!("volumes/take.sh"),
        &[
            ("kb_restic", &RESTIC_PATH),
            ("kb_service", &SERVICE),
            ("kb_good", &GOOD),
            ("kb_failure", &FAILURES[0]),
            ("kb_saved", &SAVED),
        ],
    );
    let count = run(connection, &script, Duration::from_secs(24 * 3600)).await?;
    String::from_utf8_lossy(&count).trim().parse().map_err(|_| BackupError("its answer is invalid".to_owned()))
}

/// Asks a node for all backups in the bucket.
///
/// # Errors
/// It can't read all of them.
pub async fn list(connection: &dyn Effect) -> Result<Snapshots, BackupError> {
    let script = shell::file(include_str!("volumes/list.sh"), &[("kb_restic", &RESTIC_PATH)]);
    let json = run(connection, &script, Duration::from_secs(600)).await?;
    facts::snapshots(&json).map_err(|why| BackupError(why.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::storage::backup::Failed;

    #[test]
    fn one_failed_node_is_enough_to_fail() {
        let [a, b, c] = ["a", "b", "c"].map(|name| NodeName::new(name).unwrap());
        let good = |at, count| Results { timer: true, good: Some((at, count)), failure: None };
        let mut all = BTreeMap::from([(&a, Some(good(0, 0))), (&b, Some(good(40, 2))), (&c, Some(good(50, 1)))]);
        assert_eq!(health(&all, 100), (true, "3 saved, the oldest 60 s ago".to_owned()));
        all.insert(&c, Some(Results { failure: Some(Failed { at: 90, why: "full".into() }), ..good(50, 1) }));
        assert_eq!(health(&all, 100), (false, "3 saved, the oldest 60 s ago; c failed 10 s ago: full".to_owned()));
    }
}
