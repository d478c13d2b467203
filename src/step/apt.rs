//! Shell functions for everything that uses apt.

/// The functions: `kb_apt`, `kb_mark`, `kb_lists_fresh`, `kb_lists`, `kb_update`, `kb_room` and `kb_twice`.
pub const FUNCTIONS: &str = include_str!("apt/functions.sh");

/// How long the functions wait for locks in one script. The time limit of its op must include this.
pub const LOCK_S: u32 = 3600;

/// Time limit for an installation, including slow mirrors.
pub const INSTALL_S: u32 = 1200 + LOCK_S;

#[cfg(test)]
pub mod testing;

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::{
        shell::with_library,
        step::testing::{in_no_time, programs, sh_with},
    };

    /// apt installs nothing before `dpkg --configure -a`, and that fails because of a missing dependency.
    #[test]
    fn installation_recovers_from_a_power_failure() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().to_str().unwrap();
        let (bin, journal) = (folder.path().join("bin"), folder.path().join("dpkg/updates"));
        for folder in [&bin, &journal] {
            fs::create_dir_all(folder).unwrap();
        }
        fs::write(journal.join("0001"), "Package: runc\n").unwrap();
        let apt = r#"all="$*"
echo "${all##*Retries=3 }" >> ROOT/log
case $all in *install*) [ -z "$(ls ROOT/dpkg/updates)" ] ;; esac"#;
        let (apt, dpkg) = (apt.replace("ROOT", root), format!("rm -f {root}/dpkg/updates/*\nexit 1"));
        let path = programs(&bin, &[("apt-get", &apt), ("dpkg", &dpkg), ("df", "echo; echo disk 0 0 999999")]);
        let script = format!("{FUNCTIONS}\nkb_twice kb_apt install runc").replace("/var/lib/", &format!("{root}/"));
        sh_with(&script, &[("PATH", &path)]).unwrap();
        let said = fs::read_to_string(folder.path().join("log")).unwrap();
        let repair = "install --fix-broken --no-install-recommends --no-remove --allow-change-held-packages";
        assert_eq!(said.lines().collect::<Vec<_>>(), ["install runc", "clean", "update", repair, "install runc"]);
    }

    /// apt itself doesn't wait for the lock of the package lists.
    #[test]
    fn an_update_waits_for_another_one() {
        let folder = tempfile::tempdir().unwrap();
        let apt = r#"log=${0%/*}/log
echo . >> "$log"
[ "$(wc -l < "$log")" = 3 ] || { echo 'E: Could not get lock'; exit 100; }"#;
        let path = programs(folder.path(), &[("apt-get", apt), ("find", ":")]);
        let script = in_no_time(folder.path(), &with_library(&format!("{FUNCTIONS}\nkb_update")));
        sh_with(&script, &[("PATH", &path)]).unwrap();
        assert_eq!(fs::read_to_string(folder.path().join("log")).unwrap(), ".\n.\n.\n");
    }

    #[test]
    fn every_function_waits_for_locks() {
        let machine = testing::Machine::offering(&[("runc", "1.1", "")]);
        for (call, installed) in [
            ("kb_update", None),
            ("kb_apt install --download-only runc", None),
            ("kb_apt install runc", Some("runc 1.1")),
            ("kb_mark hold runc", Some("runc 1.1 hold")),
            ("kb_unlocked dpkg --configure -a", Some("runc 1.1 hold")),
        ] {
            machine.run_locked(&format!("{FUNCTIONS}\n{call}")).unwrap();
            assert_eq!(machine.installed().first().map(String::as_str), installed, "{call}");
        }
    }

    /// As in Debian 12, and in Debian 13.
    #[test]
    fn locks_are_recognized_in_the_words_of_each_dpkg() {
        for holder in ["another", "/usr/bin/python3.13"] {
            let folder = tempfile::tempdir().unwrap();
            let said = format!("dpkg: error: dpkg frontend lock was locked by {holder} process with pid 7");
            let dpkg = format!("[ ! -e \"$0.tried\" ] || exit 0\n: > \"$0.tried\"\necho '{said}' >&2\nexit 2");
            let script = in_no_time(folder.path(), &with_library(&format!("{FUNCTIONS}\nkb_configure")));
            sh_with(&script, &[("PATH", &programs(folder.path(), &[("dpkg", &dpkg)]))]).unwrap();
        }
    }

    #[test]
    fn waiting_ends_with_the_error_of_apt() {
        let folder = tempfile::tempdir().unwrap();
        let clock = folder.path().join("uptime");
        let error = |said: &str| {
            let script = in_no_time(folder.path(), &with_library(&format!("{FUNCTIONS}\nkb_apt install runc")));
            let sleep = format!("echo {LOCK_S}.00 > {}", clock.display());
            let apt = format!("echo '{said}' >&2\nexit 100");
            sh_with(&script, &[("PATH", &programs(folder.path(), &[("apt-get", &apt), ("sleep", &sleep)]))])
                .unwrap_err()
        };
        assert_eq!(error("E: no such package"), "E: no such package\n");
        let waited = "waiting for another process to release the lock of apt or dpkg\nE: Could not get lock\n";
        assert_eq!(error("E: Could not get lock"), waited);
    }
}
