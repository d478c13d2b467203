use std::{path::Path, process::Command};

use proptest::prelude::*;

use super::*;

/// The key of pkgs.k8s.io as published in 2022, and renewed in 2024.
const PUBLISHED: [(&str, i64); 2] = [
    (include_str!("../testdata/pkgs.k8s.io-2022.asc"), 1_730_564_471),
    (crate::model::value::package::KEY_OF_2024, 1_798_508_024),
];

#[test]
fn kubernetes_key_is_read() {
    for (file, expires) in PUBLISHED {
        let key = PublicKey::parse(file.as_bytes()).unwrap();
        assert_eq!(key.fingerprint, crate::model::value::package::RepositorySpec::default().key_fingerprint.as_str());
        assert_eq!(key.expires(), Some(expires));
        assert_eq!(PublicKey::parse(&key.packets()), Ok(key.clone()), "the same without armor");
        let published = packet::dearmor(file.as_bytes()).unwrap().unwrap();
        assert!(published.starts_with(&key.packets()), "only the certification by another key is left out");
        assert_eq!(PublicKey::parse(&key.packets().repeat(2)), Err(NotOneKey));
    }
}

/// Runs gpg with its own home folder.
fn gpg(home: &Path, arguments: &[&str]) -> Vec<u8> {
    let command = ["--batch", "--quiet", "--passphrase", "", "--pinentry-mode", "loopback"];
    let output = Command::new("gpg").arg("--homedir").arg(home).args(command).args(arguments).output();
    let output = output.expect("gpg is installed, as by `tests/run unit`");
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}

/// The fingerprint and expiry date of the only key in a home folder, according to gpg.
fn read_with_gpg(home: &Path) -> (String, Option<i64>) {
    let listing = String::from_utf8(gpg(home, &["--with-colons", "--list-keys"])).unwrap();
    let field = |record: &str, index: usize| {
        let line = listing.lines().find(|line| line.starts_with(record)).unwrap();
        line.split(':').nth(index).unwrap().to_owned()
    };
    (field("fpr", 9), field("pub", 6).parse().ok())
}

#[test]
fn expiry_dates_match_gpg() {
    for kind in ["rsa2048", "ed25519"] {
        let home = tempfile::tempdir().unwrap();
        let at =
            |time: &str, arguments: &[&str]| gpg(home.path(), &[&["--faked-system-time", time], arguments].concat());
        at("20260101T000000", &["--quick-gen-key", "one@localhost", kind, "sign", "20d"]);
        let (fingerprint, first) = read_with_gpg(home.path());
        let exported = |arguments: &[&str]| PublicKey::parse(&gpg(home.path(), arguments)).unwrap();
        let agree = || {
            let key = exported(&["--export"]);
            assert_eq!((key.fingerprint.clone(), key.expires()), read_with_gpg(home.path()), "{kind}");
            assert_eq!(exported(&["--armor", "--export"]), key);
            // Signatures of Ed25519 can start with zeros, which gpg doesn't always remove.
            if kind == "rsa2048" {
                assert_eq!(key.packets(), gpg(home.path(), &["--export"]), "nothing is lost");
            }
            key.expires()
        };
        assert_eq!(agree(), first);
        // A subkey has its own expiry date.
        at("20260102T000000", &["--quick-add-key", &fingerprint, kind, "sign", "5d"]);
        assert_eq!(agree(), first);
        at("20260103T000000", &["--quick-set-expire", &fingerprint, "60d"]);
        assert!(agree() > first);
        at("20260104T000000", &["--quick-set-expire", &fingerprint, "0"]);
        assert_eq!(agree(), None);
    }
}

/// A mirror can add packets to the file, but it can't sign them.
#[test]
fn unsigned_expiry_date_is_ignored() {
    let (file, expires) = PUBLISHED[1];
    let key = PublicKey::parse(file.as_bytes()).unwrap();
    let issuer: Vec<u8> =
        (24..40).step_by(2).map(|at| u8::from_str_radix(&key.fingerprint[at..at + 2], 16).unwrap()).collect();
    // Created in 2030, never expires, and claims to be made by the key.
    let created = 1_893_456_000_u32.to_be_bytes();
    let body = [&[4, 0x13, 1, 8, 0, 6, 5, 2][..], &created, &[0, 10, 9, 16], &issuer, &[0, 0, 0, 8, 0xff]].concat();
    let (user, subkey) = (packet::write(USER_ID, b"mirror"), packet::write(SUBKEY, &key.parts[0].body));
    let signature = packet::write(SIGNATURE, &body);
    let forged = [key.packets(), signature.clone(), user, signature.clone(), subkey, signature].concat();
    let forged = PublicKey::parse(&forged).unwrap();
    assert_eq!(forged.expires(), Some(expires));
    assert_eq!(forged.packets(), key.packets(), "nothing of it reaches a node");
}

/// A signature doesn't cover its issuer. gpgv would ignore this one, so it must not displace the real one.
#[test]
fn unsigned_fields_of_a_signature_are_repaired() {
    let key = PublicKey::parse(PUBLISHED[1].0.as_bytes()).unwrap();
    let mut damaged = key.packets();
    let issuer = damaged.windows(4).position(|bytes| bytes == [0x9a, 0x29, 0x64, 0x36]).unwrap();
    // The end of the issuer, and the two octets of the digest.
    damaged[issuer..issuer + 6].fill(0);
    assert_eq!(PublicKey::parse(&damaged).unwrap().packets(), key.packets());
}

#[test]
fn copies_are_merged_in_any_order() {
    let [old, new] = PUBLISHED.map(|(file, _)| PublicKey::parse(file.as_bytes()).unwrap());
    let merged = old.clone().merged(&new);
    assert_eq!(merged.expires(), new.expires());
    assert_eq!(merged.parts.iter().map(|part| part.signatures.len()).collect::<Vec<_>>(), [0, 2]);
    assert_eq!(new.clone().merged(&old), merged);
    assert_eq!(merged.clone().merged(&old).merged(&new), merged);
    assert_eq!(PublicKey::parse(&merged.packets()), Ok(merged));
}

#[test]
fn other_files_are_refused() {
    let armored = "-----BEGIN PGP PUBLIC KEY BLOCK-----\n\n!!\n-----END PGP PUBLIC KEY BLOCK-----\n";
    for file in ["", "<html>login</html>", armored, &PUBLISHED[0].0[..400]] {
        assert_eq!(PublicKey::parse(file.as_bytes()), Err(NotOneKey), "{file}");
    }
}

proptest! {
    #[test]
    fn no_file_panics(mut bytes in proptest::collection::vec(any::<u8>(), 0..200), at in 0..700_usize) {
        let _ = PublicKey::parse(&bytes);
        // The same inside a key.
        let mut key = PublicKey::parse(PUBLISHED[0].0.as_bytes()).unwrap().packets();
        bytes.truncate(8);
        key.splice(at.min(key.len()).., bytes);
        let _ = PublicKey::parse(&key);
    }
}
