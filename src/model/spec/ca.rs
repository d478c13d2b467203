//! The cluster's CA as the inventory identifies it, and the CAs of other services.

use std::path::PathBuf;

use crate::model::value::{hex::Hex, invalid::Invalid};

/// A file with the CA certificates of another service, on the operator's machine.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
#[serde(transparent)]
pub struct CaFile {
    pub path: PathBuf,
    /// The certificates; `None` if the file can't be used.
    #[serde(skip)]
    pub pem: Option<String>,
}

/// SHA-256 of a CA's public key (DER SubjectPublicKeyInfo): the value after `sha256:` in `kubeadm join
/// --discovery-token-ca-cert-hash`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CaDigest(pub Hex<32>);

impl std::fmt::Display for CaDigest {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(f)
    }
}

impl std::str::FromStr for CaDigest {
    type Err = Invalid;

    /// Accepts upper and lower case, with or without kubeadm's prefix `sha256:`.
    fn from_str(text: &str) -> Result<Self, Invalid> {
        let digits = text.strip_prefix("sha256:").unwrap_or(text).to_ascii_lowercase();
        digits.parse().map(Self).map_err(|_| {
            Invalid::new(format!("`{}` is not a SHA-256 digest", text.escape_debug()))
                .hint("remove the key, and `kbootstrap up` writes it")
        })
    }
}

crate::model::value::invalid::serde_as_text!(CaDigest);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kubeadm_format_is_accepted() {
        let digits = "ab".repeat(32);
        for text in [digits.clone(), digits.to_uppercase(), format!("sha256:{digits}")] {
            assert_eq!(text.parse::<CaDigest>().unwrap().to_string(), digits);
        }
        for bad in ["", "sha256:", &digits[1..], &digits.replace('b', "g"), &format!("md5:{digits}")] {
            assert!(bad.parse::<CaDigest>().is_err(), "{bad}");
        }
    }
}
