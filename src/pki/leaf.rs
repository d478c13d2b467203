//! Certificates of programs on a node, signed by one of the cluster's CAs.

use std::{fmt, net::IpAddr};

use rand::CryptoRng;
use rcgen::{
    CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, Issuer, KeyPair, KeyUsagePurpose, SanType,
};
use time::{Duration, OffsetDateTime};

use super::generate::{BACKDATE, serial};
use super::{Ca, Pair, PkiError};
use crate::model::value::name::NodeName;
use crate::model::value::secret::Secret;

/// One year, as for kubeadm's certificates (`CertificateValidityPeriod`).
const VALIDITY: Duration = Duration::days(365);

/// The program that a certificate is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Leaf {
    /// An etcd member that runs as a service. It uses its certificate as a server, and as a client of its peers and of
    /// itself (etcd's gateway connects to its own member with the server certificate, so it must work for both).
    ///
    /// The names are the same as in kubeadm: the node's name, `localhost`, and the node's and loopback addresses.
    EtcdMember,
    /// A kubelet, which uses it as a server. It has the subject that Kubernetes requires of such certificates
    /// (`kubernetes.io/kubelet-serving`), and is valid for the node's name and addresses.
    Kubelet,
    /// A kubelet as a client of API servers, which recognize it by the same subject. It needs no names or addresses.
    KubeletClient,
}

impl Leaf {
    /// The CA that signs it.
    pub const fn ca(self) -> Ca {
        match self {
            Self::EtcdMember => Ca::Etcd,
            Self::Kubelet | Self::KubeletClient => Ca::Kubernetes,
        }
    }
}

impl fmt::Display for Leaf {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::EtcdMember => "etcd member",
            Self::Kubelet | Self::KubeletClient => "kubelet",
        })
    }
}

/// Creates a key, and a certificate that is signed by `ca`, the CA of this [`Leaf`].
///
/// # Errors
/// The CA can't sign.
pub fn issue(
    leaf: Leaf,
    ca: &Pair,
    node: &NodeName,
    addresses: &[IpAddr],
    now: OffsetDateTime,
    rng: &mut impl CryptoRng,
) -> Result<Pair, PkiError> {
    let failed = |why: rcgen::Error| PkiError::Generate { ca: leaf.ca(), reason: why.to_string() };
    let signing = KeyPair::from_pem(ca.key.expose()).map_err(failed)?;
    let issuer = Issuer::from_ca_cert_pem(&ca.certificate, signing).map_err(failed)?;
    let key = KeyPair::generate().map_err(failed)?;
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    let (mut names, mut addresses) = (vec![node.as_str()], addresses.to_vec());
    match leaf {
        Leaf::EtcdMember => {
            params.distinguished_name.push(DnType::CommonName, node.as_str());
            params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
            names.push("localhost");
            addresses.extend([IpAddr::from([127, 0, 0, 1]), IpAddr::from([0, 0, 0, 0, 0, 0, 0, 1])]);
        }
        Leaf::Kubelet | Leaf::KubeletClient => {
            params.distinguished_name.push(DnType::OrganizationName, "system:nodes");
            params.distinguished_name.push(DnType::CommonName, format!("system:node:{node}"));
            let serves = leaf == Leaf::Kubelet;
            let usage = if serves { ExtendedKeyUsagePurpose::ServerAuth } else { ExtendedKeyUsagePurpose::ClientAuth };
            params.extended_key_usages = vec![usage];
            names.retain(|_| serves);
        }
    }
    for name in names {
        params.subject_alt_names.push(SanType::DnsName(name.try_into().map_err(failed)?));
    }
    params.subject_alt_names.extend(addresses.into_iter().map(SanType::IpAddress));
    params.not_before = now - BACKDATE;
    params.not_after = now + VALIDITY;
    params.serial_number = Some(serial(rng));
    // During a CA rotation, two CAs have the same name. Without this identifier, OpenSSL uses the first one.
    params.use_authority_key_identifier_extension = true;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature, KeyUsagePurpose::KeyEncipherment];
    let certificate = params.signed_by(&key, &issuer).map_err(failed)?;
    Ok(Pair { certificate: certificate.pem(), key: Secret::new(key.serialize_pem()) })
}

#[cfg(test)]
mod tests {
    use rand::{SeedableRng, rngs::StdRng};
    use x509_parser::{certificate::X509Certificate, extensions::ParsedExtension, pem::parse_x509_pem};

    use super::*;
    use crate::pki::SharedPki;

    #[test]
    fn etcd_member_certificate_is_for_servers_and_clients() {
        let now = OffsetDateTime::from_unix_timestamp(1_800_000_000).unwrap();
        let mut rng = StdRng::seed_from_u64(7);
        let made = SharedPki::generate(now, &mut rng).unwrap();
        let own = ["10.0.0.21".parse().unwrap()];
        let pair = issue(Leaf::EtcdMember, &made.etcd, &"w1".parse().unwrap(), &own, now, &mut rng).unwrap();
        let (_, pem) = parse_x509_pem(pair.certificate.as_bytes()).unwrap();
        let (_, ca) = parse_x509_pem(made.etcd.certificate.as_bytes()).unwrap();
        let (leaf, ca) = (pem.parse_x509().unwrap(), ca.parse_x509().unwrap());
        leaf.verify_signature(Some(ca.public_key())).unwrap();
        assert_eq!((leaf.subject().to_string(), leaf.issuer().to_string()), ("CN=w1".into(), "CN=etcd-ca".into()));
        let identifier = |certificate: &X509Certificate| -> Option<Vec<u8>> {
            certificate.extensions().iter().find_map(|extension| match extension.parsed_extension() {
                ParsedExtension::AuthorityKeyIdentifier(own) => own.key_identifier.as_ref().map(|key| key.0.to_vec()),
                ParsedExtension::SubjectKeyIdentifier(own) if certificate.is_ca() => Some(own.0.to_vec()),
                _ => None,
            })
        };
        assert!(
            identifier(&leaf).is_some() && identifier(&leaf) == identifier(&ca),
            "tells CAs with the same name apart"
        );
        let usage = leaf.extended_key_usage().unwrap().unwrap().value;
        assert!(usage.server_auth && usage.client_auth && !leaf.is_ca());
        let names = leaf.subject_alternative_name().unwrap().unwrap().value.general_names.clone();
        assert_eq!(names.len(), 5, "{names:?}");
        assert_eq!(leaf.validity().not_after.timestamp(), now.unix_timestamp() + 365 * 86400);
    }
    #[test]
    fn kubelet_has_separate_server_and_client_certificates() {
        let now = OffsetDateTime::from_unix_timestamp(1_800_000_000).unwrap();
        let mut rng = StdRng::seed_from_u64(7);
        let ca = SharedPki::generate(now, &mut rng).unwrap().kubernetes;
        let addresses = ["10.0.0.21", "fd00::21"].map(|ip| ip.parse().unwrap());
        let pair = issue(Leaf::Kubelet, &ca, &"w1".parse().unwrap(), &addresses, now, &mut rng).unwrap();
        let own = crate::pki::bundle(&pair.certificate).unwrap().remove(0);
        assert!(crate::pki::bundle(&ca.certificate).unwrap()[0].signed(&own));
        assert_eq!(own.names().into_iter().collect::<Vec<_>>(), ["10.0.0.21", "fd00::21", "w1"]);
        let (_, pem) = parse_x509_pem(pair.certificate.as_bytes()).unwrap();
        let leaf = pem.parse_x509().unwrap();
        assert_eq!(leaf.subject().to_string(), "O=system:nodes, CN=system:node:w1");
        let usage = leaf.extended_key_usage().unwrap().unwrap().value;
        assert!(usage.server_auth && !usage.client_auth && !leaf.is_ca());

        let pair = issue(Leaf::KubeletClient, &ca, &"w1".parse().unwrap(), &[], now, &mut rng).unwrap();
        let (_, pem) = parse_x509_pem(pair.certificate.as_bytes()).unwrap();
        let client = pem.parse_x509().unwrap();
        assert_eq!(client.subject().to_string(), "O=system:nodes, CN=system:node:w1");
        let usage = client.extended_key_usage().unwrap().unwrap().value;
        assert!(usage.client_auth && !usage.server_auth && !client.is_ca());
        assert!(client.subject_alternative_name().unwrap().is_none());
    }
}
