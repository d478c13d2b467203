//! Files with several CA certificates, as used during a CA rotation.

use std::{collections::BTreeSet, net::IpAddr};

use base64::{Engine, prelude::BASE64_STANDARD};
use sha2::{Digest, Sha256};
use time::OffsetDateTime;
use x509_parser::{extensions::GeneralName, pem::Pem, prelude::FromDer, x509::SubjectPublicKeyInfo};

use crate::model::value::hex::{Hex, sha256};

/// A certificate from a PEM text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Trusted {
    /// In the usual format: 64 columns, with a newline at the end.
    pub pem: String,
    /// SHA-256 (hex) of the whole certificate.
    pub sha256: String,
    /// SHA-256 of its public key, as in [`ca_sha256`](super::ca_sha256).
    pub key_sha256: Hex<32>,
    /// Hex.
    pub serial: String,
    pub not_before: OffsetDateTime,
    pub not_after: OffsetDateTime,
    der: Vec<u8>,
    key: Vec<u8>,
}

impl Trusted {
    /// Whether this certificate's key signed the other one. Names can't tell, because a cluster's old and new CA have the same
    /// name.
    pub fn signed(&self, other: &Self) -> bool {
        let Ok((_, key)) = SubjectPublicKeyInfo::from_der(&self.key) else { return false };
        x509_parser::parse_x509_certificate(&other.der)
            .is_ok_and(|(_, certificate)| certificate.verify_signature(Some(&key)).is_ok())
    }

    /// The DNS names and IPs that a server can use it for.
    pub fn names(&self) -> BTreeSet<String> {
        let Ok((_, certificate)) = x509_parser::parse_x509_certificate(&self.der) else { return BTreeSet::new() };
        let Ok(Some(names)) = certificate.subject_alternative_name() else { return BTreeSet::new() };
        let name = |name: &GeneralName<'_>| match name {
            GeneralName::DNSName(name) => Some((*name).to_owned()),
            GeneralName::IPAddress(bytes) => {
                let v6 = |_| <[u8; 16]>::try_from(*bytes).map(IpAddr::from);
                let ip = <[u8; 4]>::try_from(*bytes).map(IpAddr::from).or_else(v6);
                ip.ok().map(|ip| ip.to_string())
            }
            _ => None,
        };
        names.value.general_names.iter().filter_map(name).collect()
    }
}

/// The certificates in a PEM text, in order. Anything else is skipped.
///
/// # Errors
/// The text isn't PEM, or a certificate can't be read.
pub fn bundle(text: &str) -> Result<Vec<Trusted>, String> {
    let mut all = Vec::new();
    for pem in Pem::iter_from_buffer(text.as_bytes()) {
        let pem = pem.map_err(|why| why.to_string())?;
        if pem.label != "CERTIFICATE" {
            continue;
        }
        let certificate = pem.parse_x509().map_err(|why| why.to_string())?;
        let key = certificate.public_key().raw.to_vec();
        all.push(Trusted {
            pem: encode(&pem.contents),
            sha256: sha256(&pem.contents),
            key_sha256: Hex(Sha256::digest(&key).into()),
            serial: certificate.raw_serial().iter().map(|byte| format!("{byte:02X}")).collect(),
            not_before: certificate.validity().not_before.to_datetime(),
            not_after: certificate.validity().not_after.to_datetime(),
            key,
            der: pem.contents.clone(),
        });
    }
    Ok(all)
}

/// A PEM text with all certificates, in this order.
pub fn bundle_text<'a>(all: impl IntoIterator<Item = &'a Trusted>) -> String {
    all.into_iter().map(|one| one.pem.as_str()).collect()
}

/// All CA certificates in these texts without duplicates, oldest first. During a CA rotation, their order differs between
/// control planes, but it doesn't matter for verification. A single CA is returned in its original text. If no text can be
/// parsed, returns the first one unchanged; without any text, returns `None`.
pub fn union<'a>(texts: impl IntoIterator<Item = &'a str>) -> Option<String> {
    let mut texts = texts.into_iter().peekable();
    let mut first = *texts.peek()?;
    let mut all: Vec<Trusted> = Vec::new();
    for text in texts {
        for one in bundle(text).unwrap_or_default() {
            if all.is_empty() {
                first = text;
            }
            if all.iter().all(|known| known.sha256 != one.sha256) {
                all.push(one);
            }
        }
    }
    if all.len() < 2 {
        return Some(first.to_owned());
    }
    all.sort_by(|a, b| (a.not_before, &a.sha256).cmp(&(b.not_before, &b.sha256)));
    Some(bundle_text(&all))
}

/// Whether two texts contain the same CA certificates in any order. False if one is empty or can't be read.
pub fn trusts_the_same(one: &str, other: &str) -> bool {
    let set = |text: &str| -> Option<BTreeSet<String>> {
        Some(bundle(text).ok()?.into_iter().map(|one| one.sha256).collect())
    };
    set(one).is_some_and(|all| !all.is_empty() && Some(all) == set(other))
}

/// Whether two texts have a CA certificate in common.
pub fn overlap(one: &str, other: &str) -> bool {
    let theirs = bundle(other).unwrap_or_default();
    bundle(one).unwrap_or_default().iter().any(|one| theirs.iter().any(|other| other.sha256 == one.sha256))
}

/// Whether a text contains several certificates, which means that a CA rotation is in progress.
pub fn is_bundle(text: &str) -> bool {
    text.matches("-----BEGIN CERTIFICATE-----").count() > 1
}

fn encode(der: &[u8]) -> String {
    let text = BASE64_STANDARD.encode(der);
    let lines = text.as_bytes().chunks(64).map(|line| String::from_utf8_lossy(line));
    let body: String = lines.map(|line| format!("{line}\n")).collect();
    format!("-----BEGIN CERTIFICATE-----\n{body}-----END CERTIFICATE-----\n")
}

#[cfg(test)]
mod tests {
    use rand::{SeedableRng, rngs::StdRng};

    use super::*;
    use crate::pki::SharedPki;

    fn made(seed: u64, at: i64) -> String {
        let now = OffsetDateTime::from_unix_timestamp(1_800_000_000 + at).unwrap();
        SharedPki::generate(now, &mut StdRng::seed_from_u64(seed)).unwrap().kubernetes.certificate
    }

    #[test]
    fn bundle_round_trips_and_checks_signatures() {
        let (old, new) = (made(1, 0), made(2, 60));
        let all = bundle(&format!("{old}{new}")).unwrap();
        assert_eq!(bundle_text(&all).replace('\r', ""), format!("{old}{new}").replace('\r', ""));
        assert_eq!(all[0].key_sha256, crate::pki::ca_sha256(&old).unwrap());
        assert!(all[0].signed(&all[0]) && all[1].signed(&all[1]));
        assert!(!all[0].signed(&all[1]) && !all[1].signed(&all[0]), "their names are the same");
    }

    #[test]
    fn union_is_sorted_and_keeps_single_bundles() {
        let (old, new) = (made(1, 0), made(2, 60));
        let odd = format!("# a remark\n{old}");
        assert_eq!(union([odd.as_str(), old.as_str()]), Some(odd.clone()));
        let wanted = Some(bundle_text(&bundle(&format!("{old}{new}")).unwrap()));
        for texts in [vec![format!("{old}{new}")], vec![format!("{new}{old}")], vec![new.clone(), old.clone()]] {
            assert_eq!(union(texts.iter().map(String::as_str)), wanted);
        }
        assert_eq!((union([]), union(["?"])), (None, Some("?".to_owned())));
        assert!(trusts_the_same(&format!("{old}{new}"), &format!("{new}{old}")) && !trusts_the_same(&old, &new));
        assert!(!trusts_the_same("-----BEGIN", "-----BEGIN"));
        assert!(overlap(&format!("{old}{new}"), &new) && !overlap(&old, &new) && !overlap("?", "?"));
        assert!(is_bundle(&format!("{old}{new}")) && !is_bundle(&old));
    }
}
