//! Writes files on a node atomically.

use crate::{
    model::value::mode::Mode,
    shell::{function, quote},
};

/// Where the content of a file comes from.
#[derive(Clone, Copy, Debug)]
pub enum Source<'a> {
    Text(&'a str),
    /// A late input: a path in `$KB_IN`.
    Input(&'a str),
    /// The output of a shell command.
    Output(&'a str),
}

/// A call of the shell function `kb_write`, which writes a file atomically. With `set -e`, a failure also ends the surrounding
/// script.
pub fn put(path: &str, source: Source<'_>, mode: Mode, owner: &str) -> String {
    let call = format!("kb_write {} {mode} {}", quote(path), quote(owner));
    match source {
        Source::Text(text) => format!("{call} printf %s {}", quote(text)),
        Source::Input(name) => format!("{call} cat \"$KB_IN\"/{}", quote(name)),
        Source::Output(command) => format!("{}{call} kb_content", function("kb_content", command)),
    }
}

/// The folder for replaced data, which kbootstrap never deletes.
pub const ASIDE: &str = "/var/lib/kbootstrap/aside";
/// The folder for stamps, such as the digests of a service's files at its last restart.
pub const STAMPS: &str = "/var/lib/kbootstrap/stamps";
/// The owner of nearly all files.
pub const ROOT: &str = "root:root";
