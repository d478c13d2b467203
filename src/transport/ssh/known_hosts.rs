//! Reads known_hosts files in OpenSSH's format (sshd(8), "SSH_KNOWN_HOSTS FILE FORMAT").

use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ring::hmac;
use russh::keys::{Certificate, PublicKey};

use crate::model::connection::{host_key::HostKey, pattern};

/// The result of looking up a host's key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Verdict {
    /// The key is recorded for the host.
    Known,
    /// No usable key is recorded for the host.
    Unknown,
    /// A different key, of any type, is recorded for the host, first at this `file:line` or in the inventory.
    Changed(String),
    /// The entry at this `file:line` marks the key as revoked.
    Revoked(String),
}

/// All entries for one host. Lines about other hosts are skipped, even invalid ones.
#[derive(Debug, Default)]
pub(super) struct Record {
    /// Whether the keys are from the inventory. Then files can only revoke keys, not add any.
    pinned: bool,
    keys: Vec<Entry>,
    /// Keys that may sign a certificate for the host.
    cas: Vec<HostKey>,
    revoked: Vec<Entry>,
    /// Entries for the host that can't be used.
    pub(super) notes: Vec<String>,
}

#[derive(Debug)]
struct Entry {
    /// `file:line`
    at: String,
    key: HostKey,
}

impl Record {
    /// The keys of a host in the inventory, if any.
    pub(super) fn of(keys: &[HostKey]) -> Self {
        let entry = |key: &HostKey| Entry { at: "`host-key` in the inventory".into(), key: key.clone() };
        Self { pinned: !keys.is_empty(), keys: keys.iter().map(entry).collect(), ..Self::default() }
    }

    /// Adds a file's entries for `host`, which must be in known_hosts format: bare for port 22, otherwise `[host]:port`.
    pub(super) fn read(&mut self, host: &str, path: &Path, text: &[u8]) {
        let host = host.to_ascii_lowercase();
        let without_port = host.strip_prefix('[').and_then(|host| host.split_once("]:")).map(|(host, _)| host);
        for (index, line) in text.split(|b| *b == b'\n').enumerate() {
            let at = || format!("{}:{}", path.display(), index + 1);
            let Some(line) = Line::split(line) else { continue };
            // As for `ssh`, a CA for `*.example.com` counts on every port. So a revocation must too.
            let names = [Some(host.as_str()), line.marker.and(without_port)];
            if !names.into_iter().flatten().any(|name| is_meant(line.hosts, name)) {
                continue;
            }
            match (line.marker, HostKey::decode(line.algorithm, line.key)) {
                (_, Err(why)) => self.notes.push(format!("{}: {why}; skipped", at())),
                (None | Some(b"@cert-authority"), Ok(_)) if self.pinned => {}
                (None, Ok(key)) => self.keys.push(Entry { at: at(), key }),
                (Some(b"@revoked"), Ok(key)) => {
                    self.revoked.push(Entry { at: at(), key: certified(&key).unwrap_or(key) })
                }
                (Some(b"@cert-authority"), Ok(key)) => self.cas.push(key),
                (Some(marker), Ok(_)) => {
                    self.notes.push(format!("{}: unknown marker {}; skipped", at(), marker.escape_ascii()));
                }
            }
        }
    }

    /// Looks up a key in its binary form.
    pub(super) fn judge(&self, blob: &[u8]) -> Verdict {
        if let Some(at) = self.revoked_at(blob) {
            return Verdict::Revoked(at.to_owned());
        }
        match self.keys.first() {
            _ if self.keys.iter().any(|entry| entry.key.blob == blob) => Verdict::Known,
            Some(other) => Verdict::Changed(other.at.clone()),
            None => Verdict::Unknown,
        }
    }

    /// The `file:line` that revokes a key, of a host or of a CA.
    pub(super) fn revoked_at(&self, blob: &[u8]) -> Option<&str> {
        self.revoked.iter().find(|entry| entry.key.blob == blob).map(|entry| entry.at.as_str())
    }

    /// The keys that may sign a certificate for the host, unless they are revoked.
    pub(super) fn cas(&self) -> &[HostKey] {
        &self.cas
    }

    /// Types of the recorded keys, such as `ssh-ed25519`, in file order.
    pub(super) fn algorithms(&self) -> impl Iterator<Item = &str> {
        self.keys.iter().map(|entry| entry.key.algorithm.as_str())
    }
}

/// The key in a certificate. As for `ssh`, revoking the certificate revokes it.
fn certified(certificate: &HostKey) -> Option<HostKey> {
    let key = PublicKey::from(Certificate::from_bytes(&certificate.blob).ok()?.public_key().clone());
    Some(HostKey { algorithm: key.algorithm().to_string(), blob: key.to_bytes().ok()? })
}

/// The fields of a line that is neither empty nor a comment.
///
/// They are bytes, because the comment after the key may have any encoding, and a line with a `ü` must not be skipped.
struct Line<'a> {
    marker: Option<&'a [u8]>,
    hosts: &'a [u8],
    algorithm: &'a [u8],
    key: &'a [u8],
}

impl<'a> Line<'a> {
    fn split(line: &'a [u8]) -> Option<Self> {
        let mut fields = line.split(u8::is_ascii_whitespace).filter(|field| !field.is_empty()).peekable();
        let marker = fields.next_if(|field| field.starts_with(b"@"));
        let hosts = fields.next().filter(|hosts| !hosts.starts_with(b"#"))?;
        Some(Self { marker, hosts, algorithm: fields.next().unwrap_or(b""), key: fields.next().unwrap_or(b"") })
    }
}

/// Whether the first field of a line matches this host, given in lower case.
fn is_meant(hosts: &[u8], host: &str) -> bool {
    if let Some(hashed) = hosts.strip_prefix(b"|1|") {
        return is_hash_of(hashed, host).unwrap_or(false);
    }
    pattern::means(hosts.split(|b| *b == b','), host, pattern::Case::Any)
}

/// Whether `salt|hash` is the HMAC-SHA1 of the host; `None` if it has another format.
fn is_hash_of(hashed: &[u8], host: &str) -> Option<bool> {
    let (salt, hash) = std::str::from_utf8(hashed).ok()?.split_once('|')?;
    let salt = STANDARD.decode(salt).ok()?;
    let hash = STANDARD.decode(hash).ok()?;
    let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, &salt);
    Some(hmac::verify(&key, host.as_bytes(), &hash).is_ok())
}

#[cfg(test)]
#[path = "known_hosts_tests.rs"]
mod tests;
