//! Verifies the signatures that a key has made on itself (RFC 4880, 5.2).

use ring::{
    digest::{SHA1_FOR_LEGACY_USE_ONLY, SHA256, SHA384, SHA512, digest},
    signature::{self, RsaPublicKeyComponents, UnparsedPublicKey},
};

use super::packet::{PRIMARY_KEY, SUBKEY, USER_ID, area, number, subpacket, write_number, write_subpacket};

const CREATED: u8 = 2;
const KEY_LIFETIME: u8 = 9;
const ISSUER: u8 = 16;
const EMBEDDED: u8 = 32;
const ISSUER_FINGERPRINT: u8 = 33;

/// A verified signature of version 4. Anybody can change the fields that it doesn't cover, so those are written again.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Signature {
    /// Unix time.
    pub created: u32,
    /// Seconds after the primary key's creation, 0 if it never expires. `None` for revocations and on subkeys.
    pub key_lifetime: Option<u32>,
    /// Version, type, algorithms and the first subpacket area: the part that is itself signed.
    head: Vec<u8>,
    /// The second subpacket area, with its length.
    unsigned: Vec<u8>,
    /// Two octets of the digest, and the numbers.
    proof: Vec<u8>,
}

impl Signature {
    /// `None` unless the primary key made this signature on the packet with this tag and body.
    pub fn on(primary: &[u8], (tag, subject): (u8, &[u8]), body: &[u8]) -> Option<Self> {
        let key = hashed_key(primary)?;
        match (tag, *body.get(1)?) {
            // Certifications and revocations.
            (PRIMARY_KEY, 0x1f | 0x20) => Self::by(primary, &key, body, None),
            (USER_ID, 0x10..=0x13 | 0x30) => {
                let length = u32::try_from(subject.len()).ok()?.to_be_bytes();
                Self::by(primary, &[&key[..], &[0xb4], &length, subject].concat(), body, None)
            }
            (SUBKEY, 0x18 | 0x28) => Self::by(primary, &[key, hashed_key(subject)?].concat(), body, Some(subject)),
            _ => None,
        }
    }

    fn by(signer: &[u8], data: &[u8], body: &[u8], subkey: Option<&[u8]>) -> Option<Self> {
        let [4, kind, _, hash, rest @ ..] = body else { return None };
        let (hashed, rest) = area(rest)?;
        let (unhashed, proof) = area(rest)?;
        let head = &body[..6 + hashed.len()];
        let fingerprint = fingerprint(signer)?;
        let id = &fingerprint[12..];
        let proof = if matches!(signer.get(5)?, 1 | 3 | 22) {
            verify(signer, *hash, &with_trailer(data, head)?, proof.get(2..)?)?
        } else {
            // ring doesn't support this type of key. apt verifies it anyway.
            let issuer = |area| subpacket(area, ISSUER).or_else(|| subpacket(area, ISSUER_FINGERPRINT));
            issuer(hashed).or_else(|| issuer(unhashed))?.ends_with(id).then(|| proof.to_vec())?
        };
        let mut unsigned = if subpacket(hashed, ISSUER).is_some() { Vec::new() } else { write_subpacket(ISSUER, id)? };
        // A subkey that signs files confirms its primary key with a signature of its own.
        let embedded = subkey.zip(subpacket(unhashed, EMBEDDED));
        if let Some(confirmation) = embedded.and_then(|(subkey, body)| Self::by(subkey, data, body, None)) {
            unsigned.extend(write_subpacket(EMBEDDED, &confirmation.body())?);
        }
        let seconds = |wanted| Some(u32::from_be_bytes(subpacket(hashed, wanted)?.try_into().ok()?));
        Some(Self {
            created: seconds(CREATED)?,
            key_lifetime: matches!(kind, 0x10..=0x13 | 0x1f).then(|| seconds(KEY_LIFETIME).unwrap_or(0)),
            head: head.to_vec(),
            unsigned: [&u16::try_from(unsigned.len()).ok()?.to_be_bytes()[..], &unsigned].concat(),
            proof,
        })
    }

    /// The body of its packet.
    pub fn body(&self) -> Vec<u8> {
        [&self.head[..], &self.unsigned, &self.proof].concat()
    }

    /// Adds it to a sorted list. Of two copies, the one with a subkey's confirmation stays.
    pub fn add_to(self, all: &mut Vec<Self>) {
        match all.iter().position(|known| known.head == self.head && known.proof == self.proof) {
            Some(at) if all[at].unsigned.len() < self.unsigned.len() => all[at] = self,
            Some(_) => {}
            None => all.push(self),
        }
        all.sort();
    }
}

/// All that a signature of version 4 with this head covers.
pub(super) fn with_trailer(data: &[u8], head: &[u8]) -> Option<Vec<u8>> {
    let length = u32::try_from(head.len()).ok()?.to_be_bytes();
    Some([data, head, &[4, 0xff], &length].concat())
}

/// Verifies the numbers of a signature by an RSA or Ed25519 key, and returns them after two octets of the digest.
pub(super) fn verify(signer: &[u8], hash: u8, signed: &[u8], numbers: &[u8]) -> Option<Vec<u8>> {
    let (hash, rsa) = match hash {
        2 => (&SHA1_FOR_LEGACY_USE_ONLY, &signature::RSA_PKCS1_2048_8192_SHA1_FOR_LEGACY_USE_ONLY),
        8 => (&SHA256, &signature::RSA_PKCS1_2048_8192_SHA256),
        9 => (&SHA384, &signature::RSA_PKCS1_2048_8192_SHA384),
        10 => (&SHA512, &signature::RSA_PKCS1_2048_8192_SHA512),
        _ => return None,
    };
    let digest = digest(hash, signed);
    let padded = |value: &[u8], size: usize| Some([&vec![0; size.checked_sub(value.len())?], value].concat());
    let (algorithm, key) = signer.get(5..)?.split_first()?;
    let (first, rest) = number(numbers)?;
    let numbers = if *algorithm == 22 {
        // Ed25519, after the length and name of its curve.
        let (point, _) = number(key.get(1 + usize::from(*key.first()?)..)?)?;
        let (second, _) = number(rest)?;
        let key = UnparsedPublicKey::new(&signature::ED25519, point.strip_prefix(&[0x40])?);
        key.verify(digest.as_ref(), &[padded(first, 32)?, padded(second, 32)?].concat()).ok()?;
        [write_number(first)?, write_number(second)?].concat()
    } else {
        let (n, rest) = number(key)?;
        let (e, _) = number(rest)?;
        RsaPublicKeyComponents { n, e }.verify(rsa, signed, &padded(first, n.len())?).ok()?;
        write_number(first)?
    };
    Some([&digest.as_ref()[..2], &numbers].concat())
}

/// The fingerprint of a version 4 key (RFC 4880, 12.2).
pub fn fingerprint(body: &[u8]) -> Option<Vec<u8>> {
    Some(digest(&SHA1_FOR_LEGACY_USE_ONLY, &hashed_key(body)?).as_ref().to_vec())
}

/// A key in the form that signatures hash.
fn hashed_key(body: &[u8]) -> Option<Vec<u8>> {
    Some([&[0x99][..], &u16::try_from(body.len()).ok()?.to_be_bytes(), body].concat())
}
