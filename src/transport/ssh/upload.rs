//! Writes files on a node: the request, and the meaning of the answer.

use std::time::Duration;

use bytes::Bytes;

use crate::model::value::{hex::sha256, mode::Mode};
use crate::transport::{Cause, Limits, Output};

/// The slowest supported connection for uploads, in bytes per second.
const SLOWEST: u64 = 100_000;

/// The lines before the content: path, then mode, size and checksum.
pub(super) fn header(path: &str, mode: Mode, content: &[u8]) -> Result<Bytes, Cause> {
    let is_file = path.starts_with('/') && !path.ends_with('/') && !path.contains(['\n', '\0']);
    if !is_file {
        return Err(refused(path, "the path must be absolute, on one line, and refer to a file"));
    }
    Ok(Bytes::from(format!("{path}\n{mode} {} {}\n", content.len(), sha256(content))))
}

/// One minute, plus the time that the slowest connection needs.
pub(super) fn limits(size: usize) -> Limits {
    Limits { stdout: 4096, stderr: 64 << 10, timeout: Duration::from_secs(60 + size as u64 / SLOWEST) }
}

/// Checks whether the file was written.
pub(super) fn check(path: &str, output: &Output) -> Result<(), Cause> {
    if output.exit.is_success() {
        return Ok(());
    }
    let words = String::from_utf8_lossy(output.stderr.trim_ascii());
    Err(refused(path, if words.is_empty() { output.exit.to_string() } else { words.into_owned() }))
}

fn refused(path: &str, message: impl Into<String>) -> Cause {
    Cause::Upload { path: path.to_owned(), message: message.into() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_header_describes_the_content() {
        let header = header("/etc/a b", Mode::PRIVATE, b"abc").unwrap();
        let sum = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        assert_eq!(header, format!("/etc/a b\n0600 3 {sum}\n"));
    }

    #[test]
    fn invalid_paths_are_refused() {
        for path in ["", "etc/x", "/etc/", "/a\nb", "/a\0b"] {
            assert!(header(path, Mode::PUBLIC, b"").is_err(), "{path:?}");
        }
    }
}
