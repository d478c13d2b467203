//! SSH host keys, as in known_hosts files and in `/etc/ssh/ssh_host_ed25519_key.pub`.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use crate::model::value::invalid::{Invalid, serde_as_text};

/// A public host key: `ssh-ed25519 AAAA…`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostKey {
    /// Its type.
    pub algorithm: String,
    /// Its binary form, which starts with its type.
    pub blob: Vec<u8>,
}
serde_as_text!(HostKey);

impl HostKey {
    /// Decodes type and key of a line.
    ///
    /// # Errors
    /// What is wrong with the key.
    pub fn decode(algorithm: &[u8], key: &[u8]) -> Result<Self, &'static str> {
        let blob = STANDARD.decode(key).map_err(|_| "the key is not base64")?;
        let (length, rest) = blob.split_first_chunk().ok_or("the key is truncated")?;
        let length = u32::from_be_bytes(*length) as usize;
        if rest.len() <= length || &rest[..length] != algorithm {
            return Err("the key doesn't match the type before it");
        }
        Ok(Self { algorithm: String::from_utf8_lossy(algorithm).into_owned(), blob })
    }
}

impl std::fmt::Display for HostKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {}", self.algorithm, STANDARD.encode(&self.blob))
    }
}

impl std::str::FromStr for HostKey {
    type Err = Invalid;

    /// Accepts a comment after the key.
    fn from_str(text: &str) -> Result<Self, Invalid> {
        let mut fields = text.split_whitespace().map(str::as_bytes);
        let mut field = || fields.next().unwrap_or_default();
        let key = Self::decode(field(), field());
        let whole = key.and_then(|key| if is_whole(&key.blob) { Ok(key) } else { Err("the key is truncated") });
        whole.map_err(|why| {
            Invalid::new(format!("`{}` is not a host key: {why}", text.escape_debug())).hint(
                "copy the line in /etc/ssh/ssh_host_ed25519_key.pub on the machine; it begins with `ssh-ed25519 AAAA`",
            )
        })
    }
}

/// Whether a key consists of whole fields, each after its length.
fn is_whole(mut blob: &[u8]) -> bool {
    while let Some((length, rest)) = blob.split_first_chunk() {
        let Some((_, rest)) = rest.split_at_checked(u32::from_be_bytes(*length) as usize) else { return false };
        blob = rest;
    }
    blob.is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIG/tzWKyobtx4Ms95dG4XhbB2EoUTUN9f3xyVQA8hoEk";

    #[test]
    fn type_and_key_must_match() {
        assert_eq!(format!("{KEY} root@cp1\n").parse::<HostKey>().unwrap().to_string(), KEY);
        let keyscan = format!("10.0.0.1 {KEY}");
        for bad in ["", "ssh-ed25519", &KEY[12..], &KEY[..40], &KEY.replace("ssh-ed25519", "ssh-rsa"), &keyscan] {
            assert!(bad.parse::<HostKey>().is_err(), "{bad}");
        }
    }
}
