//! Verifies texts that a cluster's CA signed with `openssl dgst -sha256 -sign ca.key`.

use ring::signature::{
    ECDSA_P256_SHA256_ASN1, ECDSA_P384_SHA256_ASN1, RSA_PKCS1_2048_8192_SHA256, UnparsedPublicKey,
    VerificationAlgorithm,
};
use sha2::{Digest, Sha256};
use x509_parser::{pem::parse_x509_pem, prelude::FromDer, public_key::PublicKey, x509::SubjectPublicKeyInfo};

use crate::model::{spec::ca::CaDigest, value::hex::Hex};

/// Verifies a signature and returns the digest of the CA that made it. `key` is the public key (PEM) that came with the
/// signature, so the caller must check whether it trusts this digest.
///
/// # Errors
/// Why the signature doesn't match this key and text.
pub fn signer(text: &[u8], signature: &[u8], key: &[u8]) -> Result<CaDigest, String> {
    let (_, pem) = parse_x509_pem(key).map_err(|_| "its public key isn't PEM")?;
    let (_, key) = SubjectPublicKeyInfo::from_der(&pem.contents).map_err(|_| "its public key can't be read")?;
    let algorithm: &dyn VerificationAlgorithm = match key.parsed() {
        Ok(PublicKey::RSA(_)) => &RSA_PKCS1_2048_8192_SHA256,
        Ok(PublicKey::EC(point)) if point.key_size() == 256 => &ECDSA_P256_SHA256_ASN1,
        Ok(PublicKey::EC(point)) if point.key_size() == 384 => &ECDSA_P384_SHA256_ASN1,
        _ => return Err("its key is neither RSA nor ECDSA P-256 or P-384".to_owned()),
    };
    UnparsedPublicKey::new(algorithm, &key.subject_public_key.data)
        .verify(text, signature)
        .map_err(|_| "the signature doesn't match")?;
    Ok(CaDigest(Hex(Sha256::digest(key.raw).into())))
}

#[cfg(test)]
mod tests {
    use std::{fs, process::Command};

    use super::*;

    fn openssl(folder: &std::path::Path, arguments: &str) -> Vec<u8> {
        let output = Command::new("openssl").current_dir(folder).args(arguments.split(' ')).output().unwrap();
        assert!(output.status.success(), "openssl {arguments}: {output:?}");
        output.stdout
    }

    /// The types of CA keys that kubeadm and kbootstrap create.
    #[test]
    fn openssl_signatures_are_valid() {
        let folder = tempfile::tempdir().unwrap();
        let folder = folder.path();
        fs::write(folder.join("text"), "text").unwrap();
        for kind in [
            "RSA -pkeyopt rsa_keygen_bits:2048",
            "EC -pkeyopt ec_paramgen_curve:P-256",
            "EC -pkeyopt ec_paramgen_curve:P-384",
        ] {
            openssl(folder, &format!("genpkey -algorithm {kind} -out ca.key"));
            let signature = openssl(folder, "dgst -sha256 -sign ca.key text");
            let key = openssl(folder, "pkey -in ca.key -pubout");
            let digest = openssl(folder, "pkey -in ca.key -pubout -outform der");
            assert_eq!(
                signer(b"text", &signature, &key).unwrap(),
                CaDigest(Hex(Sha256::digest(&digest).into())),
                "{kind}"
            );
            assert!(signer(b"test", &signature, &key).is_err(), "{kind}");
            assert!(signer(b"text", &signature[1..], &key).is_err(), "{kind}");
            openssl(folder, &format!("genpkey -algorithm {kind} -out ca.key"));
            let other = openssl(folder, "pkey -in ca.key -pubout");
            assert!(signer(b"text", &signature, &other).is_err(), "{kind}");
        }
        assert!(signer(b"text", b"", b"").is_err());
    }
}
