//! Errors between the operator's machine and a node.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use super::{Remedy, SetIn, script::Exit};

/// A failure to reach a node or to run something on it: the node, and the [`Cause`].
#[derive(Debug, Clone)]
pub struct TransportError(Box<Inner>);

#[derive(Debug, Clone)]
struct Inner {
    node: String,
    address: String,
    cause: Cause,
}

impl TransportError {
    /// An error for this node at this address (`host:port`).
    pub fn new(node: impl Into<String>, address: impl Into<String>, cause: Cause) -> Self {
        Self(Box::new(Inner { node: node.into(), address: address.into(), cause }))
    }

    /// Name of the node.
    pub fn node(&self) -> &str {
        &self.0.node
    }

    /// What went wrong.
    pub fn cause(&self) -> &Cause {
        &self.0.cause
    }

    /// Whether retrying may help without any other change.
    ///
    /// This doesn't say what the failed attempt did: after [`Cause::Lost`] or a timeout, the script may have run.
    pub fn is_transient(&self) -> bool {
        self.0.cause.is_transient()
    }

    /// What the operator can do about it, if there is something general to say.
    pub fn hint(&self) -> Option<String> {
        self.0.cause.hint(&self.0.address)
    }

    /// The same, if the remedy is another SSH setting.
    pub fn remedy(&self) -> Option<Remedy> {
        self.0.cause.remedy()
    }
}

impl fmt::Display for TransportError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "node {} ({}): {}", self.0.node, self.0.address, self.0.cause)
    }
}

impl std::error::Error for TransportError {}

/// A stage with its own timeout.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// DNS lookup and TCP connect.
    Connect,
    /// Version exchange, key exchange and host key verification.
    Handshake,
    /// Trying keys.
    Auth,
    /// Waiting for one of the connection's two sessions, and for the server to open it.
    Session,
    /// Running a script, from start to end.
    Command,
}

impl fmt::Display for Stage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Connect => "connecting",
            Self::Handshake => "the SSH handshake",
            Self::Auth => "authentication",
            Self::Session => "opening a session",
            Self::Command => "the command",
        })
    }
}

/// One of a script's two outputs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OutputStream {
    /// Standard output.
    Stdout,
    /// Standard error.
    Stderr,
}

impl fmt::Display for OutputStream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Stdout => "standard output",
            Self::Stderr => "standard error",
        })
    }
}

/// Why an attempt failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Cause {
    /// The connection to a jump host failed, or it doesn't let us through.
    #[error("jump host {address}: {cause}")]
    Jump {
        /// Its `host:port`.
        address: String,
        /// What went wrong there.
        cause: Box<Cause>,
    },
    /// A jump host refuses to open connections to other machines.
    #[error("it doesn't allow connections to {to}")]
    ForwardingRefused {
        /// `host:port` of the other machine.
        to: String,
    },
    /// No TCP connection: refused, no route, unknown name.
    #[error("can't connect: {message}")]
    Unreachable {
        /// The operating system's error message.
        message: String,
    },
    /// The server closed the connection before the key exchange was complete, for example because of its `MaxStartups`.
    #[error("the SSH handshake failed: {message}")]
    Handshake {
        /// What was observed.
        message: String,
    },
    /// Both sides support no common algorithm of one kind.
    #[error("no common {kind} algorithm: kbootstrap supports {ours}; the server supports {theirs}")]
    NoCommonAlgorithm {
        /// Key exchange, host key, cipher or MAC.
        kind: String,
        /// Names that kbootstrap offers.
        ours: String,
        /// Names that the server offers.
        theirs: String,
    },
    /// A stage took longer than its timeout. A command may have done part of its work.
    #[error("{stage} took longer than {}{}", seconds(.after), tail(.stderr))]
    Timeout {
        /// The stage.
        stage: Stage,
        /// Its timeout.
        after: Duration,
        /// The last lines of a command's standard error; empty for other stages.
        stderr: String,
    },
    /// No known_hosts file has a key for the host.
    #[error("host key {fingerprint} ({algorithm}) of {host} is unknown")]
    HostKeyUnknown {
        /// The host as written in known_hosts.
        host: String,
        /// `SHA256:…` of the key that was offered.
        fingerprint: String,
        /// Its type, such as `ssh-ed25519`.
        algorithm: String,
        /// The command that records the host's keys. Boxed to keep errors small.
        keyscan: Box<str>,
    },
    /// A known_hosts file has a CA for the host, but no key, and the host has no valid certificate.
    #[error("host key {fingerprint} of {host} is unknown, and {why}")]
    HostKeyUncertified {
        /// The host as written in known_hosts.
        host: String,
        /// `SHA256:…` of the key that was offered.
        fingerprint: String,
        /// What is wrong with its certificate.
        why: String,
        /// The command that records the host's keys.
        keyscan: Box<str>,
    },
    /// A known_hosts file or the inventory has a different key for the host: the machine was reinstalled, or someone intercepts
    /// the connection.
    #[error(
        "host key of {host} has CHANGED: it offers {fingerprint} ({algorithm}), but {known_at} has a different key"
    )]
    HostKeyChanged {
        /// The host as written in known_hosts.
        host: String,
        /// `SHA256:…` of the key that was offered.
        fingerprint: String,
        /// Its type, such as `ssh-ed25519`.
        algorithm: String,
        /// `file:line` of the first conflicting entry, or a description without `:`.
        known_at: String,
        /// The command that records the host's keys.
        keyscan: Box<str>,
    },
    /// A known_hosts file marks this key, or the CA of its certificate, as revoked.
    #[error("host key {fingerprint} ({algorithm}) of {host} is marked as revoked at {known_at}")]
    HostKeyRevoked {
        /// The host as written in known_hosts.
        host: String,
        /// `SHA256:…` of the key that was offered.
        fingerprint: String,
        /// Its type, such as `ssh-ed25519`.
        algorithm: String,
        /// `file:line` of the `@revoked` entry.
        known_at: String,
    },
    /// A known_hosts file can't be read, or a newly accepted key can't be recorded.
    #[error("known_hosts file {}: {message}", .path.display())]
    KnownHosts {
        /// The file.
        path: PathBuf,
        /// The operating system's error message.
        message: String,
    },
    /// The server accepted no key.
    #[error("user {user} can't log in: {}", list(.tried))]
    Auth {
        /// The login user.
        user: String,
        /// Every key that was tried or skipped, with the result.
        tried: Vec<String>,
        /// Whether the server closed the connection before all keys were tried.
        cut_off: bool,
    },
    /// sudo didn't grant root.
    #[error("sudo failed: {message}")]
    Sudo {
        /// sudo's output.
        message: String,
    },
    /// The login shell ended before the script started.
    #[error("the login shell didn't start the script ({exit}){}", tail(.words))]
    NotStarted {
        /// How the login shell ended.
        exit: Exit,
        /// The end of its output.
        words: String,
    },
    /// The server refused to open a channel, for example because of its `MaxSessions`, or to run a command.
    #[error("the server refused a session: {message}")]
    ChannelRefused {
        /// The server's message.
        message: String,
    },
    /// The connection or the exit status was lost. It is unknown whether the script finished.
    #[error("the connection was lost: {message}")]
    Lost {
        /// What was observed.
        message: String,
    },
    /// A script wrote more than its [`Limits`](super::Limits) allow, or the reader of a stream was too slow.
    #[error("more than {limit} bytes on {stream}")]
    TooMuch {
        /// The output stream.
        stream: OutputStream,
        /// The limit in bytes.
        limit: usize,
    },
    /// A file could not be written. The old file, if any, is unchanged.
    #[error("can't write {path}: {message}")]
    Upload {
        /// Path on the node.
        path: String,
        /// The node's output.
        message: String,
    },
}

impl Cause {
    fn is_transient(&self) -> bool {
        match self {
            Self::Jump { cause, .. } => cause.is_transient(),
            Self::Unreachable { .. }
            | Self::Handshake { .. }
            | Self::Timeout { .. }
            | Self::Lost { .. }
            | Self::ChannelRefused { .. } => true,
            _ => false,
        }
    }

    /// Whether the host, or a jump host, has answered with a key that isn't trusted.
    pub fn is_host_key(&self) -> bool {
        match self {
            Self::Jump { cause, .. } => cause.is_host_key(),
            Self::HostKeyUnknown { .. }
            | Self::HostKeyUncertified { .. }
            | Self::HostKeyChanged { .. }
            | Self::HostKeyRevoked { .. } => true,
            _ => false,
        }
    }

    fn remedy(&self) -> Option<Remedy> {
        match self {
            Self::Jump { cause, .. } => cause.remedy(),
            Self::Auth { cut_off: true, .. } => Some(Remedy::NameKey),
            Self::Auth { user, .. } => Some(Remedy::GiveKey { user: user.clone() }),
            Self::Sudo { .. } => Some(Remedy::AllowSudo),
            _ => None,
        }
    }

    fn hint(&self, address: &str) -> Option<String> {
        Some(match self {
            Self::Jump { address, cause } => return cause.hint(address),
            Self::ForwardingRefused { .. } => {
                String::from("set AllowTcpForwarding to yes in its sshd_config, and check PermitOpen there")
            }
            Self::Unreachable { .. } | Self::Timeout { stage: Stage::Connect, .. } => {
                format!("check that the machine is running and that its sshd listens on {address}")
            }
            Self::Handshake { .. } => {
                String::from("if the server limits new connections, increase MaxStartups in its sshd_config")
            }
            Self::HostKeyUnknown { keyscan, .. } => format!(
                "check the fingerprint on the machine (ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub), then run \
                 the same command with --accept-new-host-keys, or record the key with {keyscan}"
            ),
            Self::HostKeyUncertified { keyscan, .. } => format!(
                "known_hosts has a CA for this host, so --accept-new-host-keys doesn't apply. Give it a certificate from \
                 that CA, or check the fingerprint on the machine and record the key with {keyscan}"
            ),
            Self::HostKeyChanged { host, known_at, keyscan, .. } => {
                let update = match known_at.rsplit_once(':') {
                    Some((file, _line)) => format!(
                        "remove the old key with ssh-keygen -R '{host}' -f '{file}' and record the new one with {keyscan}"
                    ),
                    None => format!("update {known_at}; {keyscan} prints the new key"),
                };
                format!("if the machine was reinstalled, {update}; if not, someone may be intercepting the connection")
            }
            Self::HostKeyRevoked { .. } => String::from(
                "if that is the machine's key, remove its host keys and run ssh-keygen -A; if it's a CA's, sign them with another CA",
            ),
            Self::ChannelRefused { .. } => String::from(
                "kbootstrap needs two sessions per connection: check MaxSessions in the server's sshd_config",
            ),
            _ => self.remedy()?.hint(SetIn::Inventory),
        })
    }
}

fn seconds(duration: &Duration) -> String {
    format!("{} s", duration.as_secs_f32())
}

fn tail(stderr: &str) -> String {
    match stderr.trim() {
        "" => String::new(),
        text => format!(": {text}"),
    }
}

fn list(tried: &[String]) -> String {
    match tried {
        [] => String::from("no key was found"),
        tried => tried.join("; "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_keys_differ_from_failures_of_a_booting_machine() {
        let (host, fingerprint, algorithm, known_at, keyscan) = Default::default();
        let changed = Cause::HostKeyChanged { host, fingerprint, algorithm, known_at, keyscan };
        assert!(Cause::Jump { address: String::new(), cause: Box::new(changed) }.is_host_key());
        assert!(!Cause::Auth { user: String::new(), tried: Vec::new(), cut_off: false }.is_host_key());
    }
}
