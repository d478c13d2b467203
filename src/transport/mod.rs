//! Three levels of access to a node, observe, probe and effect, and their implementation over SSH.
//!
//! Each level is a trait: planning code only gets [`Observe`] and so can't change anything, while [`Effect`] includes the other
//! two. All scripts run as root, each as one function on standard input of `sh -s`.

mod dial;
mod error;
#[cfg(test)]
pub mod fake;
mod held;
mod remedy;
mod reuse;
mod script;
pub mod ssh;
mod stream;
mod tunnel;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;

use crate::model::{connection::ssh::SshTarget, value::mode::Mode};

pub use dial::{Dial, Stream};
pub use error::{Cause, OutputStream, Stage, TransportError};
pub use held::Held;
pub use remedy::{Remedy, SetIn};
pub use reuse::Reuse;
pub use script::{Exit, Limits, Output, Script};
pub use ssh::unattended_key_problem;
pub use stream::{BACKLOG, Follow, FollowEvent};
pub use tunnel::{Lease, Tunnel};

/// The result of a request over a connection.
pub type Attempt<'a, T> = BoxFuture<'a, Result<T, TransportError>>;

/// Read-only access: scripts that change nothing and answer in milliseconds.
pub trait Observe: Send + Sync {
    /// Runs a read-only script to its end. Dropping the future closes the script's channel.
    ///
    /// # Errors
    /// A limit was exceeded, the script could not start, or its exit status never arrived. A non-zero exit status isn't an
    /// error here.
    fn observe<'a>(&'a self, script: &'a Script, limits: Limits) -> Attempt<'a, Output>;
}

/// Access for tests: scripts that may write temporary files or wait for the network.
pub trait Probe: Observe {
    /// Runs a script that leaves nothing behind, to its end.
    ///
    /// # Errors
    /// As [`Observe::observe`].
    fn probe<'a>(&'a self, script: &'a Script, limits: Limits) -> Attempt<'a, Output>;
}

/// Access for changes.
///
/// A connection runs at most two scripts or streams at a time, which works with a server's `MaxSessions 2`: one for a held lock
/// and one for other work. A third waits.
pub trait Effect: Probe {
    /// Runs a script that makes changes, to its end.
    ///
    /// # Errors
    /// As [`Observe::observe`]. After an error, the script may have done part of its work.
    fn run<'a>(&'a self, script: &'a Script, limits: Limits) -> Attempt<'a, Output>;

    /// Starts a script and returns its output as it arrives, for at most `timeout`.
    ///
    /// # Errors
    /// No channel could be opened. [`Follow::next`] returns later errors.
    fn follow<'a>(&'a self, script: &'a Script, timeout: Duration) -> Attempt<'a, Follow>;

    /// Starts a script whose standard input stays open until the [`Held`] is dropped, without a time limit.
    ///
    /// The script's first line of output must signal that it is running. After that, its standard input receives one newline
    /// per beat. So it must be wrapped with `shell::wrap_listening`: `shell::wrap` gives the script an empty input, and it
    /// would end immediately. A connection that holds a script doesn't count towards the [`Connector`]'s limit of open
    /// connections.
    ///
    /// # Errors
    /// No channel could be opened. [`Held::next_line`] returns later errors.
    fn hold<'a>(&'a self, script: &'a Script) -> Attempt<'a, Held>;

    /// Opens a byte stream to a service on the node. It uses `socat` as the login user, so it works even if sshd forbids
    /// forwarding.
    ///
    /// # Errors
    /// No channel could be opened. If the service is unreachable, reading the [`Stream`] fails.
    fn dial(&self, to: Dial) -> Attempt<'_, Stream>;

    /// Writes a file atomically: writes it to a hidden file in the same folder, checks its SHA-256 there, sets its mode, and
    /// renames it to `path`, which must be absolute. The owner is root. After an error, the old file is unchanged. After
    /// [`Cause::Lost`] or a timeout, either the old or the new file is there, complete.
    ///
    /// # Errors
    /// As [`Observe::observe`], and [`Cause::Upload`] with the node's output.
    fn upload<'a>(&'a self, path: &'a str, mode: Mode, content: Bytes) -> Attempt<'a, ()>;
}

/// Opens connections to nodes.
pub trait Connector: Send + Sync {
    /// Opens a new connection. It closes when the last reference to it, and to everything started on it, is dropped.
    ///
    /// # Errors
    /// The node is unreachable, its host key isn't known, no key was accepted, or a stage timed out.
    fn connect<'a>(&'a self, target: &'a SshTarget) -> Attempt<'a, Arc<dyn Effect>>;

    /// Makes sure that the next connection to a node that didn't answer is a new one.
    fn close(&self, _node: &str) {}
}
