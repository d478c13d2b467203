//! Checks the certificate of a host (OpenSSH's PROTOCOL.certkeys).

use russh::keys::ssh_key::certificate::CertType;
use russh::keys::{Algorithm, Certificate, HashAlg};

/// Checks that a certificate is valid for the host `name` at a Unix time. The caller must check that its CA is trusted.
///
/// # Errors
/// Why it isn't, as the end of a sentence about the certificate.
pub(super) fn check(certificate: &Certificate, name: &str, now: u64) -> Result<(), String> {
    let is_for_host = |principal: &String| principal.eq_ignore_ascii_case(name);
    let why = if certificate.cert_type() != CertType::Host {
        "is for a user"
    } else if now < certificate.valid_after() {
        "isn't valid yet"
    } else if now >= certificate.valid_before() {
        "has expired"
    } else if !certificate.valid_principals().iter().any(is_for_host) {
        // No names, or `*`, would make it valid for every machine.
        return Err(format!("doesn't name {name}"));
    } else if !certificate.critical_options().is_empty() {
        "has critical options"
    } else if certificate.signature().algorithm() == (Algorithm::Rsa { hash: None }) {
        "is signed with SHA-1"
    } else if certificate.validate_at(now, [&certificate.signature_key().fingerprint(HashAlg::Sha256)]).is_err() {
        "has a wrong signature"
    } else {
        return Ok(());
    };
    Err(why.to_owned())
}

/// What sshd refuses to load. `tests/sshd/host_certificates.rs` has the other cases.
#[cfg(test)]
mod tests {
    use russh::keys::PrivateKey;
    use russh::keys::ssh_key::{certificate::Builder, private::Ed25519Keypair};

    use super::*;

    fn signed(kind: CertType) -> Certificate {
        let key = |seed: u8| PrivateKey::from(Ed25519Keypair::from_seed(&[seed; 32]));
        let mut builder = Builder::new([0; 16], key(1).public_key(), 0, 10).unwrap();
        builder.cert_type(kind).unwrap().valid_principal("cp1").unwrap();
        builder.sign(&key(2)).unwrap()
    }

    #[test]
    fn a_user_cannot_be_a_host() {
        assert_eq!(check(&signed(CertType::Host), "cp1", 5), Ok(()));
        assert_eq!(check(&signed(CertType::User), "cp1", 5), Err("is for a user".into()));
    }

    #[test]
    fn a_changed_certificate_is_refused() {
        let mut bytes = signed(CertType::Host).to_bytes().unwrap();
        let name = bytes.windows(3).position(|bytes| bytes == b"cp1").unwrap();
        bytes[name + 2] = b'2';
        assert_eq!(check(&Certificate::from_bytes(&bytes).unwrap(), "cp2", 5), Err("has a wrong signature".into()));
    }
}
