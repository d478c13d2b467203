//! Bytes written as hex.

use std::{fmt, str::FromStr};

use sha2::{Digest, Sha256};

use super::invalid::{Invalid, serde_as_text};

/// A fixed number of bytes in lower-case hex, such as an id or a digest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Hex<const BYTES: usize>(pub [u8; BYTES]);
serde_as_text!(Hex<const BYTES: usize>);

impl<const BYTES: usize> fmt::Display for Hex<BYTES> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

impl<const BYTES: usize> FromStr for Hex<BYTES> {
    type Err = Invalid;
    fn from_str(text: &str) -> Result<Self, Invalid> {
        let digits: Option<Vec<u8>> = text.bytes().map(digit).collect();
        match digits {
            Some(digits) if digits.len() == 2 * BYTES => {
                Ok(Self(std::array::from_fn(|at| digits[2 * at] << 4 | digits[2 * at + 1])))
            }
            _ => Err(Invalid::new(format!("`{}` is not {} lower-case hex digits", text.escape_debug(), 2 * BYTES))),
        }
    }
}

/// Any number of bytes in lower-case hex.
pub fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// SHA-256 in lower-case hex.
pub fn sha256(data: impl AsRef<[u8]>) -> String {
    hex(&Sha256::digest(data))
}

fn digit(byte: u8) -> Option<u8> {
    match byte {
        b'0'..=b'9' => Some(byte - b'0'),
        b'a'..=b'f' => Some(byte - b'a' + 10),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_hex_of_the_right_length_is_read() {
        let id: Hex<4> = "00ff1a2b".parse().unwrap();
        assert_eq!((id, id.to_string().as_str()), (Hex([0, 255, 26, 43]), "00ff1a2b"));
        for bad in ["", "00ff1a2", "00ff1a2b3", "00FF1A2B", "00ff1a2\0", "00ff1aé"] {
            assert!(bad.parse::<Hex<4>>().is_err(), "{bad:?}");
        }
    }
}
