//! The updates that apt offers on a machine.

use std::{collections::BTreeSet, fmt};

use crate::{
    model::state::observe::{Read, Seen},
    shell,
};

/// The id of the [`read`].
pub const ASKED: &str = ":updates";

/// The answer to the [`read`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Updates {
    pub packages: BTreeSet<Update>,
    /// Packages with a newer version that isn't installed: they are held, are phased, or would remove another one.
    pub kept: BTreeSet<String>,
    /// Whether an installation was interrupted.
    pub unfinished: bool,
    /// Whether apt can't tell the updates before that is finished.
    pub unknown: bool,
    /// Why some package lists are outdated.
    pub stale: Option<String>,
}

/// A package that gets another version.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Update {
    pub name: String,
    /// `None` for a new package that another one needs, such as a kernel.
    pub from: Option<String>,
    pub to: String,
}

/// A line of a plan.
impl fmt::Display for Update {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.from {
            Some(from) => write!(f, "~ {}: {from} -> {}", self.name, self.to),
            None => write!(f, "+ {} ({})", self.name, self.to),
        }
    }
}

/// `held` are left out.
pub fn read(held: &[&str], security_only: bool) -> Read {
    let values: [(&str, &dyn fmt::Display); 2] = [("kb_held", &held.join(" ")), ("kb_security_only", &security_only)];
    Read::Command { id: ASKED.to_owned(), script: shell::file(include_str!("updates/read.sh"), &values) }
}

/// # Errors
/// Why the updates are unknown.
pub fn of(seen: &Seen) -> Result<Updates, String> {
    let answer = seen.commands.get(ASKED).ok_or("apt wasn't asked")?;
    let updates = parse(&String::from_utf8_lossy(&answer.stdout))?;
    if answer.code == 0 {
        Ok(updates)
    } else {
        Err(format!("the script that asks apt ended with status {}", answer.code))
    }
}

/// Parses the output of the [`read`].
///
/// # Errors
/// As for [`of`].
pub fn parse(said: &str) -> Result<Updates, String> {
    let mut updates = Updates::default();
    for line in said.lines() {
        let invalid = || format!("apt printed an invalid line: {}", line.chars().take(100).collect::<String>());
        match line.split_once(' ').unwrap_or((line, "")) {
            ("Inst", rest) => drop(updates.packages.insert(update(rest).ok_or_else(invalid)?)),
            ("kept", name) => updates.kept.extend(word(name)),
            ("stale", why) => updates.stale = Some(why.to_owned()),
            ("unfinished", "") => updates.unfinished = true,
            ("failed", _) if updates.unfinished => updates.unknown = true,
            ("failed", why) => return Err(why.to_owned()),
            _ => return Err(invalid()),
        }
    }
    Ok(updates)
}

/// Parses `libc6 [2.36-9] (2.36-9+deb12u1 Debian:12/stable [amd64])`.
fn update(text: &str) -> Option<Update> {
    let (before, after) = text.split_once(" (")?;
    let (name, from) = match before.split_once(" [") {
        Some((name, from)) => (name, Some(word(from.strip_suffix(']')?)?)),
        None => (before, None),
    };
    Some(Update { name: word(name)?, from, to: word(after.split(' ').next()?)? })
}

/// A name or a version, and neither an option nor a pattern of apt.
fn word(text: &str) -> Option<String> {
    let fits = |byte: u8| byte.is_ascii_alphanumeric() || b"+-.:~".contains(&byte);
    (text.starts_with(|first: char| first.is_ascii_alphanumeric()) && text.bytes().all(fits)).then(|| text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::step::testing::{programs, sh_with};

    #[test]
    fn lines_of_apt_are_read() {
        let said = "kept containerd\n\
            Inst libc6:i386 [2.39-0ubuntu8.3] (2.39-0ubuntu8.4 Ubuntu:24.04/noble-updates, Ubuntu:24.04/noble-security [i386]) []\n\
            Inst linux-image-6.8.0-51-generic (6.8.0-51.52 Ubuntu:24.04/noble-updates [amd64])\n";
        let updates = parse(said).unwrap();
        let lines: Vec<String> = updates.packages.iter().map(ToString::to_string).collect();
        assert_eq!(
            lines,
            ["~ libc6:i386: 2.39-0ubuntu8.3 -> 2.39-0ubuntu8.4", "+ linux-image-6.8.0-51-generic (6.8.0-51.52)"]
        );
        assert!(updates.kept.contains("containerd"));
    }

    #[test]
    fn held_and_phased_updates_are_named() {
        let folder = tempfile::tempdir().unwrap();
        let lists = "The following upgrades have been deferred due to phasing:\n  netplan.io python3-netplan\n\
            The following packages have been kept back:\n  containerd\nThe following packages will be upgraded:\n  vim";
        let path = programs(folder.path(), &[("apt-get", &format!("echo '{lists}'")), ("dpkg-query", ":")]);
        let Read::Command { script, .. } = read(&[], false) else { panic!("a command") };
        let kept = parse(&sh_with(&format!("set +e\n{script}"), &[("PATH", &path)]).unwrap()).unwrap().kept;
        assert_eq!(Vec::from_iter(kept), ["containerd", "netplan.io", "python3-netplan"]);
    }

    #[test]
    fn an_error_is_not_an_empty_list() {
        assert_eq!(parse("failed E: Unmet dependencies\n").unwrap_err(), "E: Unmet dependencies");
        assert!(parse("unfinished\nfailed E: Unmet dependencies\n").unwrap().unfinished);
        for line in ["Inst -oA=b [1] (2 x)", "Inst a* [1] (2 x)", "Inst a [1] ($(x) y)", "Segmentation fault"] {
            assert!(parse(line).is_err(), "{line}");
        }
    }
}
