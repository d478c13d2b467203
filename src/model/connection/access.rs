//! How the inventory says to log in to a node. Other parameters of a connection are in `model::ssh`.

use std::path::PathBuf;

use serde::Serialize;

use super::ssh::Agent;
use crate::model::value::invalid::{Invalid, checked_text};
use crate::model::value::name::Host;
use crate::model::value::timeout::Timeout;

/// SSH settings of one node, resolved from defaults, `~/.ssh/config`, the inventory's `[ssh]` and the node's own `ssh`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct SshSettings {
    /// Login user. Default `root`, so that an inventory works the same for every operator.
    pub user: UserName,
    /// TCP port. Default 22.
    pub port: u16,
    /// Key files, tried in this order before the agent. Absolute, or relative to the working directory like the inventory's
    /// path. Default: none, so the agent's keys and then `~/.ssh/id_*` are tried.
    pub keys: Vec<PathBuf>,
    /// Whether to use only those of the agent's keys that are in `keys`. Only `~/.ssh/config` can set it. Default false.
    pub only_keys: bool,
    /// The agent that is tried after the key files. Default: the one at `SSH_AUTH_SOCK`.
    pub agent: Agent,
    /// Files with known host keys; newly accepted keys are added to the first. Default `~/.ssh/known_hosts` and
    /// `/etc/ssh/ssh_known_hosts`; empty only if there is no home folder.
    pub known_hosts: Vec<PathBuf>,
    /// The host's name in those files, instead of its address. Only `~/.ssh/config` can set it. Default none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub host_key_alias: Option<HostKeyAlias>,
    /// How to become root after login. Default: not needed for `root`, passwordless `sudo` for other users.
    pub sudo: SudoMode,
    /// Timeout for connecting, the handshake and authentication, each. Default 10 s.
    pub timeout: Timeout,
    /// The jump host that leads to the node. Default: none, the connection is direct.
    pub jump: Option<Box<Jump>>,
}

/// A jump host and how to log in there, which may again need a jump host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Jump {
    /// Its address, as seen from the operator's machine or from the jump host before it.
    pub host: Host,
    /// Its own user, port and keys; everything else is as for the node.
    pub ssh: SshSettings,
}

impl Default for SshSettings {
    fn default() -> Self {
        Self {
            user: UserName("root".to_owned()),
            port: 22,
            keys: Vec::new(),
            only_keys: false,
            agent: Agent::Environment,
            known_hosts: Vec::new(),
            host_key_alias: None,
            sudo: SudoMode::None,
            timeout: Timeout::secs(10),
            jump: None,
        }
    }
}

/// How to become root after login.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum SudoMode {
    /// Not needed: the user is root.
    None,
    /// With passwordless `sudo`.
    Passwordless,
    /// With `sudo` and a password. The user is prompted once at the start; the password is never in the inventory.
    Password,
}

impl std::fmt::Display for SudoMode {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(match self {
            Self::None => "none",
            Self::Passwordless => "passwordless",
            Self::Password => "password",
        })
    }
}

/// Name of a login user, as Debian's and Ubuntu's tools create them. Safe in shells and logs.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct UserName(String);
checked_text!(UserName);

impl UserName {
    fn check(text: &str) -> Result<(), Invalid> {
        let fits = |c: char| c.is_ascii_alphanumeric() || "-_.@\\".contains(c);
        let begins = |c: char| c.is_ascii_alphanumeric() || c == '_';
        if text.starts_with(begins) && text.chars().all(fits) && text.len() <= 256 {
            return Ok(());
        }
        Err(Invalid::new(format!("`{}` is not a valid user name", text.escape_debug())))
    }
}

/// A host's name in known_hosts files. It isn't a pattern, so a key that is recorded under it counts for no other host.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HostKeyAlias(String);
checked_text!(HostKeyAlias);

impl HostKeyAlias {
    fn check(text: &str) -> Result<(), Invalid> {
        let fits = |c: char| c.is_ascii_alphanumeric() || "-_.:[]".contains(c);
        if text.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '[') && text.chars().all(fits) {
            return Ok(());
        }
        let why = format!("`{}` can't be used as a `HostKeyAlias`", text.escape_debug());
        Err(Invalid::new(why).hint("use a name with letters, digits, `-`, `_` and `.` there"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn user_names() {
        for good in ["root", "ubuntu", "_apt", "admin@example.com", "EXAMPLE\\admin"] {
            assert!(UserName::new(good).is_ok(), "{good}");
        }
        for bad in ["", "-x", "a b", "a;b", "a\nb"] {
            assert!(UserName::new(bad).is_err(), "{bad:?}");
        }
    }
}
