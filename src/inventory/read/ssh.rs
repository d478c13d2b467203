//! `[ssh]` and a node's `ssh`, which have the same keys.

use std::path::{Path, PathBuf};

use crate::diag::toml::{Table, Value};
use crate::inventory::Places;
use crate::inventory::keys::elsewhere;
use crate::inventory::raw::Ssh;
use crate::model::connection::access::SudoMode;
use crate::model::connection::jump::JumpHost;
use crate::model::value::invalid::Invalid;

/// Reads the settings and resolves paths.
pub fn settings(mut table: Table<'_>, places: &Places) -> Ssh {
    let modes = [("none", SudoMode::None), ("passwordless", SudoMode::Passwordless), ("password", SudoMode::Password)];
    let ssh = Ssh {
        user: table.parsed("user"),
        port: table.number("port", 1, 65535),
        jump: table.value("jump").map(|value| jump_hosts(&value)),
        keys: table.value("key").map(|value| paths(&value, places)),
        agent: table.boolean("agent"),
        known_hosts: table.value("known-hosts").map(|value| paths(&value, places)),
        sudo: table.choice("sudo", &modes),
        timeout: table.parsed("timeout"),
    };
    table.finish(elsewhere);
    ssh
}

fn jump_hosts(value: &Value<'_>) -> Vec<JumpHost> {
    value.one_or_more().iter().filter_map(|host| Some(host.parsed()?.value)).collect()
}

/// The files that `ssh` reads by default. Companies usually list revoked keys in the second.
pub(super) fn known_hosts(home: &Path) -> Vec<PathBuf> {
    vec![home.join(".ssh/known_hosts"), "/etc/ssh/ssh_known_hosts".into()]
}

/// The path under a key, if there is one.
pub(super) fn path(table: &mut Table<'_>, key: &'static str, places: &Places) -> Option<PathBuf> {
    paths(&table.value(key)?, places).into_iter().next()
}

pub fn paths(value: &Value<'_>, places: &Places) -> Vec<PathBuf> {
    let path = |value: &Value<'_>| {
        let text = value.text()?;
        match resolve(text.value, places) {
            Ok(path) => Some(path),
            Err(why) => {
                value.refuse(&why);
                None
            }
        }
    };
    value.one_or_more().iter().filter_map(path).collect()
}

/// Resolves a path from the inventory: `~` is the home folder, and relative paths start at the inventory's folder, so that the
/// folder can be moved and the working directory doesn't matter.
fn resolve(text: &str, places: &Places) -> Result<PathBuf, Invalid> {
    if text.is_empty() {
        return Err(Invalid::new("a path can't be empty"));
    }
    if text.contains('\0') {
        return Err(Invalid::new("a path can't contain a NUL byte"));
    }
    if text.contains(" AAAA") {
        return Err(Invalid::new("this is a public key, not a path").hint("write the path of its file"));
    }
    let Some(rest) = text.strip_prefix('~') else {
        return Ok(places.folder.join(text));
    };
    if !rest.is_empty() && !rest.starts_with('/') {
        let why = Invalid::new(format!("`{}` refers to another user's home folder", text.escape_debug()));
        return Err(why.hint("only `~/` is supported: write the full path, or `./~…` for a file with that name"));
    }
    let home = places.home.as_ref().ok_or_else(|| {
        Invalid::new("can't resolve `~`: there is no home folder").hint("set HOME, or write the full path")
    })?;
    Ok(home.join(rest.trim_start_matches('/')))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_relative_to_the_inventory_or_home() {
        let places = Places { folder: "inv".into(), home: Some("/home/me".into()) };
        for (text, path) in [
            ("id", "inv/id"),
            ("../id", "inv/../id"),
            ("/etc/id", "/etc/id"),
            ("~/.ssh/id", "/home/me/.ssh/id"),
            ("~", "/home/me"),
            ("~//etc", "/home/me/etc"),
        ] {
            assert_eq!(resolve(text, &places), Ok(path.into()), "{text}");
        }
        assert!(resolve("~root/id", &places).is_err());
        assert!(resolve("~/id", &Places::default()).is_err());
    }
}
