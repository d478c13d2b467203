//! Helpers for tests of archives: keys, and archives that kbootstrap would never create.

use std::{
    fs,
    path::{Path, PathBuf},
};

use age::{Encryptor, secrecy::ExposeSecret, x25519};
use rcgen::{KeyPair, SigningKey};
use sha2::{Digest, Sha256};

use super::write::Head;
use crate::model::{
    storage::backup::{AgeRecipient, MANIFEST, Manifest, Part, PartName, SCHEMA, SIGNATURE, SIGNER, Snapshot},
    value::hex::{Hex, sha256},
};

/// Creates an age key in a file with this name.
pub fn key(folder: &Path, name: &str) -> (AgeRecipient, PathBuf) {
    let key = x25519::Identity::generate();
    let path = folder.join(name);
    fs::write(&path, key.to_string().expose_secret()).unwrap();
    (AgeRecipient::new(key.to_public().to_string()).unwrap(), path)
}

/// The content of the parts: a snapshot with its digest, and some files.
pub fn contents(size: usize) -> [(PartName, Vec<u8>); 2] {
    let mut snapshot: Vec<u8> = (0..size).map(|index| (index % 251) as u8).collect();
    snapshot.extend(Sha256::digest(&snapshot));
    [(PartName::Snapshot, snapshot), (PartName::Files, b"files".to_vec())]
}

pub fn part(name: PartName, bytes: &[u8]) -> Part {
    Part { name, bytes: bytes.len() as u64, sha256: sha256(bytes) }
}

pub fn manifest(contents: &[(PartName, Vec<u8>)]) -> Manifest {
    Manifest {
        schema: SCHEMA.into(),
        cluster: "lab".parse().unwrap(),
        id: Hex([1; 16]),
        kubernetes: "1.30.14".parse().unwrap(),
        node: "cp1".parse().unwrap(),
        taken: "2026-11-21T19:00:00Z".into(),
        program: "0".into(),
        control_planes: Vec::new(),
        keys: Vec::new(),
        fixed: Default::default(),
        etcd: Snapshot::default(),
        parts: contents.iter().map(|(name, bytes)| part(*name, bytes)).collect(),
    }
}

/// A manifest signed by a new CA.
pub fn head(manifest: &Manifest) -> Head {
    let manifest = serde_json::to_vec(manifest).unwrap();
    let ca = KeyPair::generate().unwrap();
    Head { signature: ca.sign(&manifest).unwrap(), signer: ca.public_key_pem().into_bytes(), manifest }
}

/// The files of a valid archive, in order.
pub fn files() -> Vec<(String, Vec<u8>)> {
    files_of(contents(9000))
}

/// The same with these parts.
pub fn files_of(contents: [(PartName, Vec<u8>); 2]) -> Vec<(String, Vec<u8>)> {
    let Head { manifest, signature, signer } = head(&manifest(&contents));
    let head = [(MANIFEST, manifest), (SIGNATURE, signature), (SIGNER, signer)];
    let head = head.into_iter().map(|(name, bytes)| (name.to_owned(), bytes));
    head.chain(contents.into_iter().map(|(name, bytes)| (name.to_string(), bytes))).collect()
}

/// An archive with these files and the key that decrypts it. Anyone who knows the recipient can create one.
pub fn forge(folder: &Path, files: &[(String, Vec<u8>)]) -> (PathBuf, PathBuf) {
    encrypt(folder, &tar(files))
}

pub fn tar(files: &[(String, Vec<u8>)]) -> Vec<u8> {
    let mut tar = tar::Builder::new(Vec::new());
    for (name, bytes) in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(bytes.len() as u64);
        tar.append_data(&mut header, name, bytes.as_slice()).unwrap();
    }
    tar.into_inner().unwrap()
}

/// Like [`forge`], for any bytes.
pub fn encrypt(folder: &Path, plain: &[u8]) -> (PathBuf, PathBuf) {
    let (recipient, identity) = key(folder, "key");
    let recipient: x25519::Recipient = recipient.as_str().parse().unwrap();
    let encryptor = Encryptor::with_recipients(std::iter::once(&recipient as &dyn age::Recipient)).unwrap();
    let path = folder.join("lab.backup.age");
    let mut writer = encryptor.wrap_output(fs::File::create(&path).unwrap()).unwrap();
    std::io::Write::write_all(&mut writer, plain).unwrap();
    writer.finish().unwrap();
    (path, identity)
}
