//! How to reach one node over SSH.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use serde::Serialize;

use super::host_key::HostKey;
use crate::model::value::secret::Secret;

/// The SSH parameters of one node or jump host: address, user, keys, and how to become root.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SshTarget {
    /// The node's name, for messages only.
    pub node: String,
    /// Address or DNS name to connect to, also used to look up the node in known_hosts. A jump host resolves it, if there is
    /// one.
    pub host: String,
    /// TCP port. Default 22.
    pub port: u16,
    /// Login user. Default `root`.
    pub user: String,
    /// Key files, tried in this order before the agent. Default none. If the agent has the private key, its public one or a
    /// certificate is enough.
    pub identity_files: Vec<PathBuf>,
    /// Where to find an agent, which is tried after these key files. Default [`Agent::Environment`].
    pub agent: Agent,
    /// Whether to use only those of the agent's keys that are in `identity_files`. Default: no.
    pub identities_only: bool,
    /// Key files that are tried after the agent. Default none.
    pub default_files: Vec<PathBuf>,
    /// Files with known host keys; missing files count as empty. Default: none, so no host is known.
    ///
    /// Newly accepted keys are added to the first.
    pub known_hosts: Vec<PathBuf>,
    /// Host keys that count instead of those in the files, which can still revoke them. Default none.
    pub host_keys: Vec<HostKey>,
    /// The name of the host in those files and in its certificate, instead of its address and port. Default none.
    pub host_key_alias: Option<String>,
    /// Whether to accept and record the keys of unknown hosts. Default: no. Changed keys are never accepted.
    pub accept_new_host_keys: bool,
    /// How to become root after login. Default [`Sudo::Root`].
    pub sudo: Sudo,
    /// Timeouts of each stage.
    pub timeouts: SshTimeouts,
    /// When to consider a silent connection dead.
    pub keepalive: Keepalive,
    /// The jump host that the connection goes through. Default: none, the connection is direct.
    pub jump: Option<Box<SshTarget>>,
}

impl SshTarget {
    /// A target with all defaults: port 22, user `root`, no key files, the environment's agent, no known hosts.
    pub fn new(node: impl fmt::Display, host: impl fmt::Display) -> Self {
        Self {
            node: node.to_string(),
            host: host.to_string(),
            port: 22,
            user: String::from("root"),
            identity_files: Vec::new(),
            agent: Agent::Environment,
            identities_only: false,
            default_files: Vec::new(),
            known_hosts: Vec::new(),
            host_keys: Vec::new(),
            host_key_alias: None,
            accept_new_host_keys: false,
            sudo: Sudo::Root,
            timeouts: SshTimeouts::default(),
            keepalive: Keepalive::default(),
            jump: None,
        }
    }

    /// `host:port`, with brackets around an IPv6 address.
    pub fn address(&self) -> String {
        let Self { host, port, .. } = self;
        if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
    }

    /// Arguments that make `ssh` log in to the same machine, for hints.
    pub fn arguments(&self) -> String {
        let jump = self.jump.as_ref().map(|jump| format!("-J {} ", jump.way())).unwrap_or_default();
        let port = if self.port == 22 { String::new() } else { format!("-p {} ", self.port) };
        format!("{jump}{port}{}@{}", self.user, self.host)
    }

    /// The jump hosts and this machine, in the order of the connection, as `ssh -J` expects them.
    fn way(&self) -> String {
        let before = self.jump.as_ref().map(|jump| format!("{},", jump.way())).unwrap_or_default();
        format!("{before}{}@{}", self.user, self.address())
    }

    /// The host as written in known_hosts: its alias, or the bare host for port 22, otherwise `[host]:port`.
    pub fn known_as(&self) -> String {
        match (&self.host_key_alias, self.port) {
            (Some(alias), _) => alias.clone(),
            (None, 22) => self.host.clone(),
            (None, port) => format!("[{}]:{port}", self.host),
        }
    }
}

/// Where to find an SSH agent. A missing or empty agent is not an error, it just adds no keys.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Agent {
    /// Don't use an agent.
    Off,
    /// The socket in `SSH_AUTH_SOCK`, if set.
    Environment,
    /// This socket.
    Socket(PathBuf),
}

/// How to become root after login.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Sudo {
    /// The login user is root.
    Root,
    /// With `sudo -n`, which must not ask for a password.
    Passwordless,
    /// With `sudo -S` and this password, sent on standard input only when sudo asks for it.
    Password(Secret<String>),
}

/// Timeouts for talking to a node. Commands have their own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SshTimeouts {
    /// DNS lookup and TCP connect. Default 10 s.
    pub connect: Duration,
    /// From the TCP connection to the end of the key exchange, including host key verification. Default 15 s.
    pub handshake: Duration,
    /// Trying all keys, including prompts that the agent shows to its user. Default 15 s.
    pub auth: Duration,
}

impl Default for SshTimeouts {
    fn default() -> Self {
        Self { connect: Duration::from_secs(10), handshake: Duration::from_secs(15), auth: Duration::from_secs(15) }
    }
}

/// Keepalive messages on a silent connection. If the peer answers none of them, the connection is closed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Keepalive {
    /// How long the connection must be silent before a message is sent, and the time between messages. Default 5 s.
    pub interval: Duration,
    /// How many unanswered messages close the connection. Default 3.
    pub count: u8,
}

impl Keepalive {
    /// The longest silence before the connection is closed: 20 s by default.
    pub fn patience(self) -> Duration {
        self.interval * (u32::from(self.count) + 1)
    }
}

impl Default for Keepalive {
    fn default() -> Self {
        Self { interval: Duration::from_secs(5), count: 3 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_hosts_name_matches_openssh() {
        let mut target = SshTarget::new("cp1", "10.0.0.1");
        assert_eq!(target.known_as(), "10.0.0.1");
        target.port = 2222;
        assert_eq!(target.known_as(), "[10.0.0.1]:2222");
        target.host_key_alias = Some("compute.1".into());
        assert_eq!(target.known_as(), "compute.1");
    }

    #[test]
    fn arguments_lead_through_all_jump_hosts() {
        let behind =
            |name: &str, jump: Option<SshTarget>| SshTarget { jump: jump.map(Box::new), ..SshTarget::new(name, name) };
        let mut node = behind("10.0.0.1", Some(behind("inner", Some(behind("fd00::1", None)))));
        assert_eq!(node.arguments(), "-J root@[fd00::1]:22,root@inner:22 root@10.0.0.1");
        node.jump = None;
        node.port = 2222;
        assert_eq!(node.arguments(), "-p 2222 root@10.0.0.1");
    }
}
