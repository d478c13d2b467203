//! What a machine shows about its etcd member: whether it may start a cluster, and why it doesn't run.

use serde_json::Value;

use super::section::Section;
use crate::{
    model::{
        spec::etcd::EtcdLayout,
        state::trouble::{MemberState, Trouble},
    },
    shell,
};

/// The section's name.
pub const NAME: &str = "etcd-member";

/// A pattern for the lines with which etcd ends, for `grep -E`.
pub const FATAL: &str =
    r#"^panic: |^fatal error: |"level":"(fatal|panic)"|^flag provided but|^invalid .*value|failed to verify flags"#;

/// Parts of the messages with which etcd 3.5 to 3.7 and its database end if their files are damaged.
const CORRUPT: [&str; 16] = [
    "failed to open database",
    "invalid database",
    "checksum error",
    "crc mismatch",
    "freepages: ",
    "assertion failed",
    "already freed",
    "invalid page type",
    "failed to recover ",
    "of the backend is missing",
    "failed to read WAL",
    "failed to repair WAL",
    "failed to unmarshal",
    "data inconsistency",
    "wal: ",
    "fatal error: fault",
];
/// Part of the message of raft if the leader knows that a member had more than it has.
const ROLLED_BACK: &str = "is out of range [lastIndex(";

pub fn command() -> String {
    shell::file(
        include_str!("etcd_member/read.sh"),
        &[
            ("kb_section", &NAME),
            ("kb_fatal", &FATAL),
            ("kb_manifest", &EtcdLayout::Stacked.manifest().unwrap_or_default()),
            ("kb_stacked_data", &EtcdLayout::Stacked.data_folder()),
            ("kb_service_data", &EtcdLayout::Service.data_folder()),
            ("kb_service_file", &EtcdLayout::UNIT_PATH),
            ("kb_service_start", &EtcdLayout::START_PATH),
            ("kb_service", &EtcdLayout::UNIT),
            ("kb_peer_port", &EtcdLayout::PEER_PORT),
        ],
    )
}

/// Never fails: a log that can't be read only leaves the cause open.
pub fn parse(section: Option<&Section<'_>>) -> MemberState {
    let text = section.map(|section| String::from_utf8_lossy(section.out)).unwrap_or_default();
    let layout = |name: &str| EtcdLayout::ALL.into_iter().find(|layout| layout.to_string() == name);
    let mut state = MemberState::default();
    let (mut down, mut empty, mut log) = (None, false, Vec::new());
    for line in text.lines() {
        match line.split_once(' ').unwrap_or((line, "")) {
            ("sealed", _) => state.sealed = true,
            ("down", name) => down = layout(name),
            ("empty", _) => empty = true,
            ("log", line) => log.push(message(line)),
            ("unmounted", rest) => {
                let disk = rest.split_once(' ').and_then(|(name, path)| Some((layout(name)?, path.to_owned())));
                state.unmounted.extend(disk);
            }
            _ => {}
        }
    }
    state.trouble = down.map(|layout| {
        let trouble = if empty { Trouble::Empty } else { of_log(&log) };
        // A member that has joined may have begun a new log in the folder below its disk.
        let disk = state.unmounted.get(&layout).filter(|_| matches!(trouble, Trouble::Empty | Trouble::RolledBack));
        disk.cloned().map_or(trouble, Trouble::Unmounted)
    });
    state
}

fn of_log(log: &[String]) -> Trouble {
    let find = |parts: &[&str]| log.iter().find(|line| parts.iter().any(|part| line.contains(part))).cloned();
    if find(&["no space left on device"]).is_some() {
        return Trouble::DiskFull;
    }
    if find(&[ROLLED_BACK]).is_some() {
        return Trouble::RolledBack;
    }
    // Files that can't be opened aren't damaged.
    match (find(&["permission denied", "read-only file system"]), find(&CORRUPT)) {
        (None, Some(line)) => Trouble::Corrupt(line),
        (other, _) => other.or_else(|| log.last().cloned()).map_or(Trouble::Stopped, Trouble::Crashes),
    }
}

/// The message and the error of a line of JSON, which may have been cut off. Any other line as it is.
fn message(line: &str) -> String {
    let field = |name: &str| {
        let (_, rest) = line.split_once(&format!("\"{name}\":"))?;
        let value = serde_json::Deserializer::from_str(rest).into_iter::<Value>().next()?.ok()?;
        value.as_str().map(str::to_owned)
    };
    let parts: Vec<String> = ["msg", "error"].into_iter().filter_map(field).collect();
    if parts.is_empty() { line.to_owned() } else { parts.join(": ") }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::step::testing::{programs, sh_with};

    fn state(out: &str) -> MemberState {
        parse(Some(&Section { code: 0, out: out.as_bytes(), err: b"" }))
    }

    #[test]
    fn causes_are_told_apart() {
        let json = |message: &str, error: &str| {
            format!(r#"log {{"level":"panic","msg":"{message}","error":"{error}","stacktrace":"go.etcd.io/etc"#)
        };
        let flag = r#"invalid value "8Gi" for flag -quota-backend-bytes: parse error"#;
        let cases = [
            (String::new(), Trouble::Stopped),
            (format!("log {flag}"), Trouble::Crashes(flag.into())),
            (format!("empty\n{}", json("discovery failed", "cannot fetch cluster info")), Trouble::Empty),
            ("empty\nunmounted service /srv".into(), Trouble::Empty),
            ("empty\nunmounted stacked /var/lib/etcd".into(), Trouble::Unmounted("/var/lib/etcd".into())),
            ("log panic: tocommit(912) is out of range [lastIndex(640)]. Was the raft log".into(), Trouble::RolledBack),
            (
                json("failed to open database", "invalid database"),
                Trouble::Corrupt("failed to open database: invalid database".into()),
            ),
            (
                json("failed to open database", "open db: permission denied"),
                Trouble::Crashes("failed to open database: open db: permission denied".into()),
            ),
            (json("failed to open database", "no space left on device"), Trouble::DiskFull),
        ];
        for (lines, wanted) in cases {
            assert_eq!(state(&format!("down stacked\n{lines}")).trouble, Some(wanted), "{lines}");
        }
        assert_eq!(state("sealed\n"), MemberState { sealed: true, ..MemberState::default() });
    }

    #[test]
    fn disks_that_are_not_mounted_are_found() {
        let root = tempfile::tempdir().unwrap();
        let at = root.path().to_str().unwrap();
        let script = command().replace("/var/lib", at).replace("/etc/", &format!("{at}/"));
        let path = programs(root.path(), &[("mountpoint", "case $2 in */mounted) ;; *) exit 32 ;; esac")]);
        let found = |fstab: &str| {
            std::fs::write(root.path().join("fstab"), fstab.replace("AT", at)).unwrap();
            let out = sh_with(&format!("set +e; _r() {{ $2; true; }}\n{script}"), &[("PATH", &path)]).unwrap();
            state(&out).unmounted.get(&EtcdLayout::Stacked).map(|path| path.replace(at, "AT"))
        };
        assert_eq!(found("/dev/a / ext4 defaults 0 1\n#/dev/b AT/etcd ext4 defaults\n/dev/c AT/et ext4 rw\n"), None);
        assert_eq!(found("/dev/b AT/etcd ext4 noauto 0 2\n"), None);
        assert_eq!(found("/dev/b AT/etcd/ ext4 nofail 0 2").as_deref(), Some("AT/etcd"));
        std::os::unix::fs::symlink("mounted/etcd", root.path().join("etcd")).unwrap();
        assert_eq!(found("").as_deref(), Some("AT/mounted/etcd"), "the link leads nowhere");
        std::fs::create_dir_all(root.path().join("mounted/etcd")).unwrap();
        assert_eq!(found("/dev/b AT/mounted ext4 nofail 0 2\n"), None);
    }
}
