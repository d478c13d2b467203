//! Which boot a machine is in, and whether it needs another one.

use crate::model::state::observe::{Read, Seen};

/// The file with a random id, which changes with every boot.
pub const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";

/// The shell function `kb_reboot_reasons`.
pub const REASONS: &str = include_str!("boot/reasons.sh");

/// The id of the [`read`].
pub const ASKED: &str = ":boot";

/// The answer to the [`read`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Boot {
    pub id: String,
    /// Why the machine needs a reboot.
    pub reasons: Vec<String>,
}

pub fn read() -> Read {
    let script = [REASONS, &format!("cat {BOOT_ID}"), "kb_reboot_reasons"].join("\n");
    Read::Command { id: ASKED.to_owned(), script }
}

/// `None` if the machine wasn't asked, or has no boot id.
pub fn of(seen: &Seen) -> Option<Boot> {
    let said = seen.output(ASKED)?;
    let mut lines = said.lines();
    let id = id(lines.next()?)?;
    Some(Boot { id, reasons: lines.take(3).map(|line| line.chars().take(300).collect()).collect() })
}

/// A line with a boot id.
pub fn id(line: &str) -> Option<String> {
    let is_valid = line.len() == 36 && line.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-');
    is_valid.then(|| line.to_owned())
}

#[cfg(test)]
mod tests {
    use std::{fs, path::Path, process::Command};

    use super::*;

    fn write(root: &Path, path: &str, text: &str) {
        let path = root.join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn reasons(root: &Path) -> Vec<String> {
        let moved = |script: String, folder: &str| script.replace(folder, &format!("{}{folder}", root.display()));
        let script = ["/run/", "/proc/", "/boot"].into_iter().fold(REASONS.to_owned(), moved);
        let script = format!("systemctl() {{ cat {}/units; }}\n{script}\nkb_reboot_reasons", root.display());
        let output = Command::new("sh").args(["-euc", &script]).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect()
    }

    #[test]
    fn packages_kernels_and_replaced_libraries_need_a_reboot() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        write(root, "boot/vmlinuz-6.12.0", "");
        write(root, "proc/stat", "cpu 1 2\nbtime 9999999999\n");
        write(root, "units", "MainPID=7\nId=ssh.service\n\nMainPID=0\nId=off.service\n\nMainPID=8\nId=db.service\n");
        write(root, "proc/7/maps", "7f-80 r-xp 0 fe:01 1    /usr/lib/x86_64-linux-gnu/libssl.so.3\n");
        write(root, "proc/8/maps", "7f-80 rw-s 0 00:01 2    /var/lib/db/table (deleted)\n");
        assert_eq!(reasons(root), [""; 0]);

        write(root, "proc/stat", "btime 1\n");
        write(root, "run/reboot-required", "");
        write(root, "run/reboot-required.pkgs", "libc6\ndbus\nlibc6\n");
        write(root, "proc/7/maps", "7f-80 r-xp 0 fe:01 1    /usr/lib/x86_64-linux-gnu/libssl.so.3 (deleted)\n");
        let all = [
            "packages ask for it: dbus libc6",
            "a kernel was installed since the boot",
            "services still use replaced files: ssh",
        ];
        assert_eq!(reasons(root), all);
    }
}
