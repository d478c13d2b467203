//! Reads the main fields of certificates: subject, issuer, validity.

use std::net::IpAddr;

use time::OffsetDateTime;
use x509_parser::{extensions::GeneralName, pem::Pem};

/// The fields of a certificate that operators need.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Certificate {
    /// The subject's common name; empty if it has none.
    pub subject: String,
    /// The issuer's common name.
    pub issuer: String,
    /// Hex, as printed by `openssl x509 -serial`.
    pub serial: String,
    pub not_before: OffsetDateTime,
    pub not_after: OffsetDateTime,
    /// Whether it is a CA certificate.
    pub ca: bool,
    /// The IPs that it's valid for.
    pub ips: Vec<IpAddr>,
}

/// The certificates in a PEM text, in order. Anything else is skipped.
///
/// # Errors
/// The text isn't PEM, or a certificate can't be read.
pub fn certificates(text: &[u8]) -> Result<Vec<Certificate>, String> {
    let mut all = Vec::new();
    for pem in Pem::iter_from_buffer(text) {
        let pem = pem.map_err(|why| why.to_string())?;
        if pem.label != "CERTIFICATE" {
            continue;
        }
        let certificate = pem.parse_x509().map_err(|why| why.to_string())?;
        let name = |name: &x509_parser::x509::X509Name| {
            name.iter_common_name().find_map(|name| name.as_str().ok()).unwrap_or_default().to_owned()
        };
        let names = certificate.subject_alternative_name().ok().flatten();
        all.push(Certificate {
            subject: name(certificate.subject()),
            issuer: name(certificate.issuer()),
            serial: certificate.raw_serial().iter().map(|byte| format!("{byte:02X}")).collect(),
            not_before: certificate.validity().not_before.to_datetime(),
            not_after: certificate.validity().not_after.to_datetime(),
            ca: certificate.is_ca(),
            ips: names.iter().flat_map(|names| &names.value.general_names).filter_map(ip).collect(),
        });
    }
    Ok(all)
}

fn ip(name: &GeneralName<'_>) -> Option<IpAddr> {
    let GeneralName::IPAddress(bytes) = *name else { return None };
    <[u8; 4]>::try_from(bytes).map(IpAddr::from).or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subject_and_expiry_are_read() {
        let mut parameters = rcgen::CertificateParams::default();
        parameters.distinguished_name.push(rcgen::DnType::CommonName, "kubernetes");
        parameters.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
        parameters.not_after = OffsetDateTime::from_unix_timestamp(1_900_000_000).unwrap();
        let key = rcgen::KeyPair::generate().unwrap();
        let pem = parameters.self_signed(&key).unwrap().pem();
        let text = format!("{}{pem}{pem}", key.serialize_pem());
        let found = certificates(text.as_bytes()).unwrap();
        assert_eq!(found.len(), 2, "a key isn't a certificate");
        assert_eq!((found[0].subject.as_str(), found[0].issuer.as_str()), ("kubernetes", "kubernetes"));
        assert!(found[0].ca && found[0].not_after.unix_timestamp() == 1_900_000_000);
        assert_eq!(certificates(b"").unwrap(), []);
        assert!(certificates(b"-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n").is_err());
    }
}
