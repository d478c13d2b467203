//! kbootstrap's own work on the node: running batches, and the holder of the node's lock.

use std::collections::BTreeMap;

use super::{error::FactError, section::Section, texts::Texts};
use crate::model::state::{facts::Runs, observe::UnitSeen};

/// Batches are units named `kbootstrap-batch-*.service`.
pub const BATCH_PREFIX: &str = "kbootstrap-batch-";

/// The lock file of runs. It contains a description of the holder.
const LOCK: &str = "/run/kbootstrap/lock";

/// The section with the result of trying the lock.
pub const NAME: &str = "lock";

/// The small files that [`parse`] needs.
pub const TEXTS: &[&str] = &[LOCK];

/// A run empties the file when it releases the lock, so usually there is nothing to try. Trying doesn't disturb a holder. If a
/// killed holder left its description, the lock is held in shared mode for a moment. The kernel's lock table isn't used,
/// because reading it stops all file locks for 15 ms, and in a container it omits locks whose process has ended.
pub fn command() -> String {
    format!("[ ! -s {LOCK} ] || _r {NAME} flock -n -s {LOCK} true")
}

/// # Errors
/// The lock file exists but could not be tried or read.
pub fn parse(
    texts: &Texts,
    section: Option<&Section<'_>>,
    units: &BTreeMap<String, UnitSeen>,
) -> Result<Runs, FactError> {
    let lock_holder = match section {
        None => None,
        Some(Section { code: 0, .. }) => None,
        // The lock was taken after the small files were read.
        Some(Section { code: 1, err: b"", .. }) => Some(texts.get(LOCK)?.unwrap_or("another run").trim().to_owned()),
        Some(section) => return Err(section.failure("the lock")),
    };
    let goes_on = |seen: &UnitSeen| !["inactive", "failed"].contains(&seen.active.as_str());
    let batches = units.iter().filter(|(name, seen)| name.starts_with(BATCH_PREFIX) && goes_on(seen));
    Ok(Runs { active_batches: batches.map(|(name, _)| name.clone()).collect(), lock_holder })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_held_lock_names_its_holder() {
        let texts = Texts::of([(LOCK, "alice@desk: kbootstrap up\n")]);
        let tried = |code, err| {
            let section = Section { code, out: b"", err };
            parse(&texts, Some(&section), &BTreeMap::new()).map(|runs| runs.lock_holder)
        };
        assert_eq!(tried(1, b""), Ok(Some("alice@desk: kbootstrap up".to_owned())));
        assert_eq!(tried(0, b""), Ok(None), "left by a killed holder");
        assert!(tried(1, b"flock: cannot open lock file").is_err());
        assert!(tried(127, b"").is_err());
        assert_eq!(parse(&texts, None, &BTreeMap::new()), Ok(Runs::default()));
    }

    #[test]
    fn running_batches_are_listed() {
        let seen = |active: &str| UnitSeen { active: active.to_owned(), ..UnitSeen::default() };
        let units = BTreeMap::from([
            ("kbootstrap-batch-a-1.service".to_owned(), seen("active")),
            ("kbootstrap-batch-a-2.service".to_owned(), seen("deactivating")),
            ("kbootstrap-batch-a-0.service".to_owned(), seen("failed")),
            ("kubelet.service".to_owned(), seen("active")),
        ]);
        let runs = parse(&Texts::default(), None, &units).expect("read");
        assert_eq!(runs.active_batches, ["kbootstrap-batch-a-1.service", "kbootstrap-batch-a-2.service"]);
    }
}
