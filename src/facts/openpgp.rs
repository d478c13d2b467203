//! Parses and merges OpenPGP public keys in the format of apt repositories (RFC 4880).
//!
//! Only what the key itself has signed is kept, because a mirror could add a later date.

pub(crate) mod document;
mod packet;
mod signature;

use packet::{PRIMARY_KEY, SIGNATURE, SUBKEY, USER_ATTRIBUTE, USER_ID};
use signature::Signature;

/// A primary key with its user ids, subkeys and self-signatures.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PublicKey {
    /// 40 hexadecimal digits in upper case.
    pub fingerprint: String,
    /// Unix time.
    created: u32,
    /// The primary key, then the user ids, then the subkeys.
    parts: Vec<Part>,
}

/// A packet and the signatures on it, oldest first.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Part {
    tag: u8,
    body: Vec<u8>,
    signatures: Vec<Signature>,
}

/// The file can't be used as a key. Files with several primary keys are refused, because apt would trust all of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("this is not a single OpenPGP key")]
pub struct NotOneKey;

impl PublicKey {
    /// Parses a key with or without ASCII armor.
    ///
    /// # Errors
    /// The file isn't a key, is truncated, or contains several primary keys.
    pub fn parse(file: &[u8]) -> Result<Self, NotOneKey> {
        let packets = match packet::dearmor(file) {
            Some(packets) => packets?,
            None => file.to_vec(),
        };
        Self::read(&packets).ok_or(NotOneKey)
    }

    fn read(packets: &[u8]) -> Option<Self> {
        let (PRIMARY_KEY, primary @ [4, ..], mut rest) = packet::read(packets)? else { return None };
        let mut key = Self {
            fingerprint: signature::fingerprint(primary)?.iter().map(|byte| format!("{byte:02X}")).collect(),
            created: u32::from_be_bytes(*primary[1..].first_chunk()?),
            parts: vec![Part { tag: PRIMARY_KEY, body: primary.to_vec(), signatures: Vec::new() }],
        };
        // The packet that the next signatures apply to.
        let mut subject = (PRIMARY_KEY, primary);
        while !rest.is_empty() {
            let (tag, body);
            (tag, body, rest) = packet::read(rest)?;
            match tag {
                PRIMARY_KEY => return None,
                USER_ID | USER_ATTRIBUTE | SUBKEY => subject = (tag, body),
                SIGNATURE => {
                    if let Some(signature) = Signature::on(primary, subject, body) {
                        key.add(subject, signature);
                    }
                }
                _ => {}
            }
        }
        // A key without a self-signature is unusable.
        key.lifetime()?;
        Some(key)
    }

    /// The key with the signatures of another copy of it. A renewed copy often lacks the earlier self-signatures, but sqv
    /// verifies a file only with one that existed when the file was signed. Another key adds nothing.
    #[must_use]
    pub fn merged(mut self, other: &Self) -> Self {
        if self.parts[0].body == other.parts[0].body {
            for part in &other.parts {
                for signature in &part.signatures {
                    self.add((part.tag, &part.body), signature.clone());
                }
            }
        }
        self
    }

    fn add(&mut self, (tag, body): (u8, &[u8]), signature: Signature) {
        let known = self.parts.iter().position(|part| part.tag == tag && part.body == body);
        let at = known.unwrap_or_else(|| {
            let at = self.parts.partition_point(|part| part.tag <= tag);
            self.parts.insert(at, Part { tag, body: body.to_vec(), signatures: Vec::new() });
            at
        });
        signature.add_to(&mut self.parts[at].signatures);
    }

    /// Unix time; `None` if it never expires.
    pub fn expires(&self) -> Option<i64> {
        self.lifetime().filter(|lifetime| *lifetime != 0).map(|lifetime| i64::from(self.created) + i64::from(lifetime))
    }

    /// As for gpgv, the newest self-signature counts.
    fn lifetime(&self) -> Option<u32> {
        let all = self.parts.iter().flat_map(|part| &part.signatures);
        all.filter_map(|signature| Some((signature.created, signature.key_lifetime?)))
            .max()
            .map(|(_, lifetime)| lifetime)
    }

    /// The binary form, as in apt's keyrings.
    pub fn packets(&self) -> Vec<u8> {
        let mut packets = Vec::new();
        for part in &self.parts {
            packets.extend(packet::write(part.tag, &part.body));
            packets.extend(part.signatures.iter().flat_map(|signature| packet::write(SIGNATURE, &signature.body())));
        }
        packets
    }
}

#[cfg(test)]
mod tests;
