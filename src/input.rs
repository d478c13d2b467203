//! The one way in for the user's files: a size limit, byte order marks, UTF-16 and line ends.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use zeroize::Zeroizing;

/// The largest file with settings, in bytes: an inventory, a playbook, an SSH configuration, a key.
pub const SETTINGS: u64 = 4 << 20;
/// The largest file that a program may have written, in bytes: manifests, a file to import, a kubeconfig, known hosts.
pub const GENERATED: u64 = 64 << 20;

const MARK: &str = "\u{feff}";

/// Why a file can't be read as text. It never quotes the content.
#[derive(Debug, thiserror::Error)]
pub enum Unreadable {
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The limit in bytes.
    #[error("larger than {} MiB", .0 >> 20)]
    TooLarge(u64),
    #[error("this is a binary file")]
    Binary,
    /// The position of the first invalid byte, from 1.
    #[error("not {encoding} text at line {line} column {column}")]
    Encoding { encoding: &'static str, line: usize, column: usize },
}

impl Unreadable {
    /// Whether the file doesn't exist.
    pub fn is_missing(&self) -> bool {
        matches!(self, Self::Io(why) if why.kind() == io::ErrorKind::NotFound)
    }

    /// What to do next.
    pub fn way_out(&self) -> &'static str {
        match self {
            Self::Io(_) => "check the path and its permissions",
            Self::TooLarge(_) => "check that this is the right file",
            Self::Binary => "check that this is the right file, and that it's saved as UTF-8",
            Self::Encoding { .. } => "save the file as UTF-8",
        }
    }
}

/// Reads a file as text without a byte order mark, in which all lines end with `\n`.
///
/// # Errors
/// It can't be read, has more bytes than `limit`, or is neither UTF-8 nor UTF-16.
pub fn text(path: &Path, limit: u64) -> Result<String, Unreadable> {
    let text = verbatim(path, limit)?;
    if !text.contains('\r') {
        return Ok(text);
    }
    let text = Zeroizing::new(text);
    Ok(Zeroizing::new(text.replace("\r\n", "\n")).replace('\r', "\n"))
}

/// The same as [`text`], but `\r\n` stays. For text that is copied to nodes, where another line end is a changed file.
///
/// # Errors
/// The same as for [`text`].
pub fn verbatim(path: &Path, limit: u64) -> Result<String, Unreadable> {
    Ok(decode(bytes(path, limit)?)?.0)
}

/// Reads a file, which may also be a pipe or a device.
///
/// # Errors
/// It can't be read, or has more bytes than `limit`.
pub fn bytes(path: &Path, limit: u64) -> Result<Vec<u8>, Unreadable> {
    let file = File::open(path)?;
    match file.metadata()?.len() {
        size if size > limit => Err(Unreadable::TooLarge(limit)),
        size => collect(file, size, limit),
    }
}

/// Reads a stream to its end.
///
/// # Errors
/// The same as for [`bytes()`].
pub fn stream(from: impl Read, limit: u64) -> Result<Vec<u8>, Unreadable> {
    collect(from, 0, limit)
}

fn collect(from: impl Read, expected: u64, limit: u64) -> Result<Vec<u8>, Unreadable> {
    // A buffer that grows would leave copies of keys in freed memory.
    let mut bytes = Vec::with_capacity(expected as usize + 1);
    from.take(limit + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > limit { Err(Unreadable::TooLarge(limit)) } else { Ok(bytes) }
}

/// How a text was saved, so that it can be saved in the same way again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Form {
    encoding: Encoding,
    has_mark: bool,
    line_end: &'static str,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Encoding {
    Utf8,
    Utf16Little,
    Utf16Big,
}

impl Form {
    /// The bytes of a text in this form.
    pub fn encode(self, text: &str) -> Vec<u8> {
        let mark = if self.has_mark { MARK } else { "" };
        let text = format!("{mark}{}", text.replace("\r\n", "\n").replace('\n', self.line_end));
        match self.encoding {
            Encoding::Utf8 => text.into_bytes(),
            Encoding::Utf16Little => text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            Encoding::Utf16Big => text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        }
    }
}

/// Converts bytes to text without a byte order mark. `\r\n` stays; if all lines end with `\r` alone, it becomes `\n`.
///
/// # Errors
/// They are neither UTF-8 nor UTF-16 text.
pub fn decode(bytes: Vec<u8>) -> Result<(String, Form), Unreadable> {
    // Without a mark, the zero half of the first character shows UTF-16.
    let encoding = match bytes[..] {
        [0xff, 0xfe, ..] | [1..=0x7f, 0, ..] => Encoding::Utf16Little,
        [0xfe, 0xff, ..] | [0, 1..=0x7f, ..] => Encoding::Utf16Big,
        _ => Encoding::Utf8,
    };
    let mut text = match encoding {
        Encoding::Utf8 if bytes.contains(&0) => return Err(Unreadable::Binary),
        Encoding::Utf8 => String::from_utf8(bytes).map_err(|why| {
            invalid_after(&String::from_utf8_lossy(&why.as_bytes()[..why.utf8_error().valid_up_to()]), "UTF-8")
        })?,
        Encoding::Utf16Little => utf16(&Zeroizing::new(bytes), u16::from_le_bytes)?,
        Encoding::Utf16Big => utf16(&Zeroizing::new(bytes), u16::from_be_bytes)?,
    };
    let marks = text.len() - text.trim_start_matches(MARK).len();
    text.replace_range(..marks, "");
    let line_end = ["\r\n", "\n", "\r"].into_iter().find(|end| text.contains(end)).unwrap_or("\n");
    if line_end == "\r" {
        text = Zeroizing::new(text).replace('\r', "\n");
    }
    Ok((text, Form { encoding, has_mark: marks > 0, line_end }))
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, Unreadable> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    let mut text = String::with_capacity(bytes.len());
    for next in char::decode_utf16(pairs.iter().copied().map(unit)) {
        match next {
            Ok('\0') => return Err(Unreadable::Binary),
            Ok(next) => text.push(next),
            Err(_) => return Err(invalid_after(&text, "UTF-16")),
        }
    }
    if rest.is_empty() { Ok(text) } else { Err(invalid_after(&text, "UTF-16")) }
}

fn invalid_after(valid: &str, encoding: &'static str) -> Unreadable {
    let last = valid.trim_start_matches(MARK).rsplit('\n').next().unwrap_or_default();
    Unreadable::Encoding { encoding, line: valid.matches('\n').count() + 1, column: last.chars().count() + 1 }
}

#[cfg(test)]
pub mod testing;
#[cfg(test)]
mod tests;
