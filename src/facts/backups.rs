//! Scheduled backups on a control plane: the timer, the results of the last attempts, and the archives.
//!
//! Only read for backup commands and `status`, never for a plan.

use super::error::FactError;
use crate::{
    model::{
        state::observe::{CommandSeen, Read, Seen},
        storage::backup::{Archive, ArchiveName, Failed, Good, Kept},
        value::name::ClusterName,
    },
    shell,
};

/// The id of the read.
const ASKED: &str = "backups";

/// The last second of the year 9999, the latest that can be shown as a date.
pub(super) const LATEST: i64 = 253_402_300_799;

/// The command that reads them. `folder` contains the archives, `good` a line about the last successful backup. The last
/// failure is in one of `failures`. `timer` and `service` are the units' names.
pub fn read(folder: &str, good: &str, failures: &[&str], timer: &str, service: &str) -> Read {
    let script = shell::file(
        include_str!("backups/read.sh"),
        &[
            ("kb_folder", &folder),
            ("kb_good", &good),
            ("kb_failures", &failures.join(" ")),
            ("kb_timer", &timer),
            ("kb_service", &service),
            ("kb_suffix", &ArchiveName::SUFFIX),
        ],
    );
    Read::Command { id: ASKED.to_owned(), script }
}

/// The answer of one node, without leftovers of an earlier cluster.
///
/// # Errors
/// The node wasn't asked, the command failed, or the answer is invalid.
pub fn of(seen: &Seen, cluster: &ClusterName) -> Result<Kept, FactError> {
    match seen.commands.get(ASKED) {
        Some(CommandSeen { code: 0, stdout }) => {
            let mut kept = parse(&String::from_utf8_lossy(stdout))?;
            kept.good = kept.good.filter(|good| good.name.is_of(cluster));
            kept.archives.retain(|archive| archive.name.is_of(cluster));
            Ok(kept)
        }
        Some(CommandSeen { code, .. }) => Err(FactError::new("backups", format!("exit status {code}"))),
        None => Err(FactError::new("backups", "they were not requested")),
    }
}

fn parse(text: &str) -> Result<Kept, FactError> {
    let mut kept = Kept::default();
    for line in text.lines() {
        let (what, rest) = line.split_once(' ').unwrap_or((line, ""));
        let broken = || FactError::new("backups", format!("invalid line `{}`", line.escape_debug()));
        let moment = |text: &str| text.parse().ok().filter(|at| (0..=LATEST).contains(at)).ok_or_else(broken);
        let named = |text: &str| ArchiveName::new(text).map_err(|why| FactError::new("backups", why.message()));
        match what {
            "timer" => kept.timer = rest == "active",
            // While systemd waits for a retry, the state is `auto-restart`.
            "service" => kept.busy = rest == "start",
            "next" => kept.next = Some(moment(rest)?),
            "good" => {
                let words: Vec<&str> = rest.split(' ').collect();
                let [at, name, revision, keys] = words[..] else { return Err(broken()) };
                let number = |text: &str| text.parse::<u64>().unwrap_or_default();
                let (at, name) = (moment(at)?, named(name)?);
                kept.good = Some(Good { at, name, revision: number(revision), keys: number(keys) });
            }
            "failure" => {
                let (at, why) = rest.split_once(' ').ok_or_else(broken)?;
                kept.failure = Some(Failed { at: moment(at)?, why: why.trim().to_owned() });
            }
            "archive" => {
                let mut words = rest.splitn(3, ' ');
                let mut word = || words.next().ok_or_else(broken);
                let (at, bytes, name) = (word()?, word()?, word()?);
                let at = moment(at.split('.').next().unwrap_or_default())?;
                kept.archives.push(Archive { name: named(name)?, bytes: bytes.parse().map_err(|_| broken())?, at });
            }
            _ => return Err(broken()),
        }
    }
    kept.archives.sort_by(|a, b| (a.at, &a.name).cmp(&(b.at, &b.name)));
    Ok(kept)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answer_is_read_completely_or_refused() {
        let kept = parse(
            "timer active\nservice dead\nnext 1795392000\ngood 1795305600 lab-20261122-000000.backup.age 1234 567\n\
             failure 1795309200 12 KiB are free, and a backup needs 99\n\
             archive 1795305600.1234567890 4096 lab-20261122-000000.backup.age\n\
             archive 1795219200.0 2048 lab-20261121-000000.backup.age\n",
        )
        .unwrap();
        assert!(kept.timer && !kept.busy);
        assert_eq!(kept.next, Some(1_795_392_000));
        assert_eq!(kept.good.unwrap().revision, 1234);
        assert_eq!(kept.failure.unwrap().why, "12 KiB are free, and a backup needs 99");
        assert_eq!(kept.archives.iter().map(|archive| archive.bytes).collect::<Vec<_>>(), [2048, 4096]);
        let none = parse("timer inactive\nservice start\n").unwrap();
        assert_eq!(none, Kept { busy: true, ..Kept::default() });
        for bad in ["good", "good x y 1 2", "archive 1 2", "failure x", "what"] {
            assert!(parse(bad).is_err(), "{bad}");
        }
        for at in ["-1", "253402300800", "99999999999999999999", "x"] {
            assert!(parse(&format!("failure {at} why")).is_err(), "{at}");
        }
    }

    #[test]
    fn a_path_is_not_the_name_of_a_backup() {
        let name = "lab-20261122-000000.backup.age";
        let line = |name: &str| format!("archive 1795305600.0 4096 {name}");
        assert!(parse(&line(name)).is_ok());
        for bad in ["/abs", "../", "a/b", ".x", "-"].map(|bad| format!("{bad}{name}")) {
            assert!(parse(&line(&bad)).is_err(), "{bad}");
            assert!(parse(&format!("good 1 {bad} 1 2")).is_err(), "{bad}");
        }
        for bad in ["", "/etc/passwd", ".backup.age", "lab-20261122-00000é.backup.age", "lab-1-1.backup.age"] {
            assert!(parse(&line(bad)).is_err(), "{bad}");
        }
    }

    #[test]
    fn backups_of_an_earlier_cluster_are_left_out() {
        let text = "good 1795305600 old-20261122-000000.backup.age 1 2\n\
                    archive 1795305600.0 1 old-20261122-000000.backup.age\n\
                    archive 1795305600.0 1 lab-20261122-000000.backup.age\n";
        let mut seen = Seen::default();
        seen.commands.insert(ASKED.into(), CommandSeen { code: 0, stdout: text.into() });
        let kept = of(&seen, &"lab".parse().unwrap()).unwrap();
        assert_eq!((kept.good, kept.archives.len()), (None, 1));
        assert_eq!(kept.archives[0].name.as_str(), "lab-20261122-000000.backup.age");
    }

    #[test]
    fn failed_command_is_an_error() {
        let mut seen = Seen::default();
        let lab = "lab".parse().unwrap();
        assert!(of(&seen, &lab).is_err());
        seen.commands.insert(ASKED.into(), CommandSeen { code: 1, stdout: Vec::new() });
        assert!(of(&seen, &lab).is_err());
        let Read::Command { script, .. } = read("/a", "/a/good", &["/b", "/a/c"], "x.timer", "x.service") else {
            panic!("a command")
        };
        let understood = std::process::Command::new("/bin/sh").args(["-n", "-c", &script]).status();
        assert!(understood.unwrap().success());
    }
}
