//! Creates a key and a certificate signing request for a user.

use rcgen::{CertificateParams, DistinguishedName, DnType, KeyPair};

use crate::model::value::secret::Secret;

/// Creates a key, and a request for a client certificate with this user (common name) and group (organisation). Returns the
/// request and the key as PEM.
///
/// # Errors
/// A name can't be used in a certificate.
pub fn request(user: &str, group: Option<&str>) -> Result<(String, Secret<String>), String> {
    let key = KeyPair::generate().map_err(|why| why.to_string())?;
    let mut name = DistinguishedName::new();
    name.push(DnType::CommonName, user);
    if let Some(group) = group {
        name.push(DnType::OrganizationName, group);
    }
    let mut parameters = CertificateParams::default();
    parameters.distinguished_name = name;
    let request = parameters.serialize_request(&key).and_then(|request| request.pem());
    Ok((request.map_err(|why| why.to_string())?, Secret::new(key.serialize_pem())))
}
