//! Verifies signed text, such as the Release file of an apt repository (RFC 4880, 5.2 and 7).

use super::packet::{self, PRIMARY_KEY, SIGNATURE, SUBKEY, area};
use super::{PublicKey, signature};

const BEGIN_MESSAGE: &str = "-----BEGIN PGP SIGNED MESSAGE-----";
const BEGIN_SIGNATURE: &str = "-----BEGIN PGP SIGNATURE-----";
/// Repositories have one or two signatures, and each takes time to verify.
const MOST_SIGNATURES: usize = 16;

/// Text with signatures that aren't verified yet.
pub(crate) struct Document {
    pub text: String,
    signatures: Vec<u8>,
}

pub(crate) enum Verdict {
    /// The key has made a signature in this version of the format. The key may have expired.
    Good {
        version: u8,
    },
    Bad,
    /// ring doesn't support this type of key.
    Unsupported,
}

impl Document {
    /// Parses a file that has both the text and its signatures.
    pub(crate) fn inline(file: &[u8]) -> Option<Self> {
        let message = std::str::from_utf8(file).ok()?.strip_prefix(BEGIN_MESSAGE)?;
        let (message, armored) = message.split_once(BEGIN_SIGNATURE)?;
        let lines: Vec<&str> = after_headers(message).map(|line| line.strip_prefix("- ").unwrap_or(line)).collect();
        Some(Self { text: lines.join("\r\n"), signatures: packet::decode_armor(armored)? })
    }

    pub(crate) fn detached(text: &[u8], signatures: &[u8]) -> Option<Self> {
        let signatures = match String::from_utf8_lossy(signatures).split_once(BEGIN_SIGNATURE) {
            Some((_, armored)) => packet::decode_armor(armored)?,
            None => signatures.to_vec(),
        };
        Some(Self { text: String::from_utf8(text.to_vec()).ok()?, signatures })
    }

    pub(crate) fn verify(&self, key: &PublicKey) -> Verdict {
        let signers = || key.parts.iter().filter(|part| [PRIMARY_KEY, SUBKEY].contains(&part.tag));
        let mut rest = &self.signatures[..];
        for _ in 0..MOST_SIGNATURES {
            let Some((SIGNATURE, body, next)) = packet::read(rest) else { break };
            if signers().any(|signer| self.verify_one(&signer.body, body).is_some()) {
                return Verdict::Good { version: body[0] };
            }
            rest = next;
        }
        // The sixth octet of a key is its algorithm. These two are DSA and ECDSA.
        if signers().any(|signer| matches!(signer.body.get(5), Some(17 | 19))) {
            return Verdict::Unsupported;
        }
        Verdict::Bad
    }

    fn verify_one(&self, signer: &[u8], body: &[u8]) -> Option<Vec<u8>> {
        match body {
            // Type and time (5 octets), key id (8), the algorithms of key and hash, and two octets of the digest.
            [3, 5, kind, ..] => {
                let signed = [self.signed_text(*kind)?.as_bytes(), body.get(2..7)?].concat();
                signature::verify(signer, *body.get(16)?, &signed, body.get(19..)?)
            }
            [4, kind, _, hash, rest @ ..] => {
                let (hashed, rest) = area(rest)?;
                let (_, proof) = area(rest)?;
                let head = &body[..6 + hashed.len()];
                let signed = signature::with_trailer(self.signed_text(*kind)?.as_bytes(), head)?;
                signature::verify(signer, *hash, &signed, proof.get(2..)?)
            }
            _ => None,
        }
    }

    /// Signatures of type 0 are on the bytes, and those of type 1 on lines that end with CRLF.
    fn signed_text(&self, kind: u8) -> Option<String> {
        match kind {
            0 => Some(self.text.clone()),
            1 => Some(self.text.replace("\r\n", "\n").replace('\n', "\r\n")),
            _ => None,
        }
    }
}

/// The lines that follow a `BEGIN` marker and its headers. Spaces at their ends aren't signed.
fn after_headers(block: &str) -> impl Iterator<Item = &str> {
    block.lines().map(str::trim_ascii_end).skip(1).skip_while(|line| !line.is_empty()).skip(1)
}
