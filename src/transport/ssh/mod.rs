//! SSH with russh. No other module uses russh.
//!
//! `connect`, `host_key` and `auth` open a connection, if necessary through a `jump` host. `connection` opens its sessions,
//! `exec` runs the command in one, `remote` builds the command line, and `preamble` finds the start of its output. `node` is
//! the interface for the rest of the program, and `pool` opens many connections.

mod auth;
mod connect;
mod connection;
mod exec;
mod handler;
mod host_certificate;
mod host_key;
mod jump;
mod key_file;
mod known_hosts;
mod node;
mod pool;
mod preamble;
mod record;
mod remote;
mod sink;
mod unattended;
mod upload;

pub use pool::SshConnector;
pub use unattended::unattended_key_problem;
