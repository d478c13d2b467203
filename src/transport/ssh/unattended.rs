//! Checks a private key that OpenSSH will use without a person.

use russh::keys::{self, Algorithm};

/// Why a pod can't log in with this key, if it can't.
pub fn unattended_key_problem(text: &str) -> Option<&'static str> {
    // russh also reads PuTTY's format, but OpenSSH doesn't.
    if !text.starts_with("-----BEGIN ") {
        return Some("it isn't a private key in the format of OpenSSH or PEM");
    }
    match keys::decode_secret_key(text, None) {
        Ok(key) if matches!(key.algorithm(), Algorithm::SkEd25519 | Algorithm::SkEcdsaSha2NistP256) => {
            Some("the key is on a hardware token")
        }
        Ok(_) => None,
        Err(keys::Error::KeyIsEncrypted) => Some("the key has a passphrase"),
        Err(_) => Some("it has no complete private key without a passphrase"),
    }
}
