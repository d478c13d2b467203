//! Reads key files: private and public keys, and certificates.

use std::path::Path;
use std::sync::Arc;

use russh::keys::{self, Algorithm, Certificate, PrivateKey, PublicKey};
use zeroize::Zeroizing;

use crate::input;

/// The content of a key file.
pub(super) enum KeyFile {
    /// A key that can sign.
    Private(Arc<PrivateKey>),
    /// A key that only an agent can use, for this reason.
    Public(Box<PublicKey>, String),
    /// A certificate for a key in another file.
    Certificate(Box<Certificate>),
}

/// Reads a key file, or says why that's impossible.
pub(super) async fn load(path: &Path) -> Result<KeyFile, String> {
    let text = Zeroizing::new(read(path).await?);
    if let Ok(certificate) = Certificate::from_openssh(&text) {
        return Ok(KeyFile::Certificate(certificate.into()));
    }
    if let Ok(key) = PublicKey::from_openssh(&text) {
        return Ok(KeyFile::Public(key.into(), "a public key, so the private one must be in ssh-agent".into()));
    }
    let by_agent = |key: &PrivateKey, what: &str| {
        let why = format!("{what}, so it must be loaded into ssh-agent (ssh-add {})", path.display());
        KeyFile::Public(key.public_key().clone().into(), why)
    };
    match keys::decode_secret_key(&text, None) {
        Ok(key) if matches!(key.algorithm(), Algorithm::SkEd25519 | Algorithm::SkEcdsaSha2NistP256) => {
            Ok(by_agent(&key, "on a hardware token"))
        }
        Ok(key) => Ok(KeyFile::Private(key.into())),
        // Only the public half of an encrypted key is readable.
        Err(keys::Error::KeyIsEncrypted) => match PrivateKey::from_openssh(text.as_bytes()) {
            Ok(key) => Ok(by_agent(&key, "encrypted")),
            Err(_) => {
                Err("encrypted in a format without a readable public key: load it into ssh-agent (ssh-add)".into())
            }
        },
        Err(error) => Err(error.to_string()),
    }
}

async fn read(path: &Path) -> Result<String, String> {
    let path = path.to_owned();
    let text = tokio::task::spawn_blocking(move || input::text(&path, input::SETTINGS)).await;
    text.map_err(|error| error.to_string())?.map_err(|error| error.to_string())
}

/// The certificate next to a private key, where ssh-keygen writes it.
pub(super) async fn certificate(key: &Path) -> Option<Certificate> {
    let mut path = key.as_os_str().to_owned();
    path.push("-cert.pub");
    Certificate::from_openssh(&read(path.as_ref()).await.ok()?).ok()
}
