//! Reads an archive as a stream. Anyone who knows a recipient can create one, so everything in it is checked.

use std::{
    fs::File,
    io::{BufReader, Read},
    iter::Peekable,
    path::{Path, PathBuf},
};

use age::{Decryptor, IdentityFile};
use sha2::{Digest, Sha256};

use super::{BackupError, record::Finder};
use crate::{
    model::{
        format::Record,
        spec::ca::CaDigest,
        storage::backup::{ArchiveName, MANIFEST, Manifest, Part, PartName, SCHEMA, SIGNATURE, SIGNER},
        value::hex::hex,
    },
    pki::signer,
};

/// Size limit in bytes for files that are read into memory. A manifest has a few hundred bytes.
const SMALL: u64 = 1 << 20;

/// An archive whose parts all match its manifest.
#[derive(Debug)]
pub struct Verified {
    pub path: PathBuf,
    pub manifest: Manifest,
    /// The CA that signed the manifest, if any. Anyone can sign with their own CA, so this only proves something if it's the CA
    /// of a cluster that the operator knows.
    pub signer: Option<CaDigest>,
    /// The kbootstrap that managed the cluster, if [`verify`] has found its record.
    pub managed_by: Option<Record>,
}

/// Decrypts an archive and compares all of it with its manifest. The snapshot must also match its own digest. Writes nothing.
///
/// # Errors
/// The key doesn't fit, the archive was truncated, altered or renamed, or kbootstrap didn't create it.
pub fn verify(path: &Path, identity: &Path) -> Result<Verified, BackupError> {
    let mut finder = Finder::default();
    let verified = read(path, identity, |part, bytes| {
        finder.read(part, bytes);
        true
    })?;
    let (name, own) = (path.file_name().unwrap_or_default().to_string_lossy(), own_name(&verified.manifest));
    // Files with other names were renamed by the operator.
    if ArchiveName::new(name.as_ref()).is_ok() && name != own {
        return Err(BackupError(format!(
            "{} contains the backup {own}: the file was replaced or renamed",
            path.display()
        )));
    }
    Ok(Verified { managed_by: finder.record(), ..verified })
}

/// The name that kbootstrap gives an archive, from the cluster and time in the manifest.
fn own_name(manifest: &Manifest) -> String {
    let digits: String = manifest.taken.chars().filter(char::is_ascii_digit).take(14).collect();
    let (day, time) = digits.split_at(digits.len().min(8));
    format!("{}-{day}-{time}{}", manifest.cluster, ArchiveName::SUFFIX)
}

/// As [`verify`], and passes on every part piece by piece, until `told` returns false.
///
/// # Errors
/// As [`verify`].
pub(super) fn read(
    path: &Path,
    identity: &Path,
    mut told: impl FnMut(PartName, &[u8]) -> bool,
) -> Result<Verified, BackupError> {
    let named = |what: &str| format!("{what} {}", path.display());
    let file = File::open(path).map_err(BackupError::of(&named("open")))?;
    let keys = IdentityFile::from_file(identity.display().to_string())
        .map_err(BackupError::of(&format!("read {}", identity.display())))?
        .into_identities()
        .map_err(|why| BackupError(format!("read {}: {why}", identity.display())))?;
    let decryptor = Decryptor::new_buffered(BufReader::new(file))
        .map_err(|why| BackupError(format!("{}: {why}", named("open"))))?;
    let plain = decryptor
        .decrypt(keys.iter().map(|key| key.as_ref() as &dyn age::Identity))
        .map_err(|why| BackupError(format!("{}: {why}", named("decrypt"))))?;
    let mut archive = tar::Archive::new(plain);
    // Raw, because otherwise `tar` reads GNU's long name entries into memory, whatever their size.
    let entries = archive.entries().map_err(altered(path))?.raw(true).peekable();
    let mut files = Files { path, entries };

    let text = files.small(MANIFEST)?;
    let signer = match files.is_next(SIGNATURE) {
        true => {
            let (signature, key) = (files.small(SIGNATURE)?, files.small(SIGNER)?);
            let forged =
                |why| BackupError(format!("the signature of {MANIFEST} in {} is invalid: {why}", path.display()));
            Some(signer(&text, &signature, &key).map_err(forged)?)
        }
        false => None,
    };
    let manifest = manifest(path, &text)?;
    for part in &manifest.parts {
        let mut entry = files.next(part.name.as_str())?;
        let (found, sealed) = measure(part.name, &mut entry, &mut told).map_err(altered(path))?;
        if found != *part {
            return Err(BackupError(format!("{} in {} doesn't match the manifest", part.name, path.display())));
        }
        if part.name == PartName::Snapshot && !sealed {
            return Err(BackupError(format!("the snapshot in {} doesn't match its own digest", path.display())));
        }
    }
    files.end()?;
    Ok(Verified { path: path.to_owned(), manifest, signer, managed_by: None })
}

fn altered(path: &Path) -> impl Fn(std::io::Error) -> BackupError + '_ {
    move |why| BackupError(format!("{} is truncated or altered: {why}", path.display()))
}

/// Parses a manifest, which must list every part once.
fn manifest(path: &Path, text: &[u8]) -> Result<Manifest, BackupError> {
    let refused = |why: String| BackupError(format!("{MANIFEST} in {}: {why}", path.display()));
    let manifest: Manifest = serde_json::from_slice(text).map_err(|why| refused(why.to_string()))?;
    if manifest.schema != SCHEMA {
        return Err(refused(format!(
            "its schema is {}, but this version of kbootstrap reads {SCHEMA}",
            manifest.schema
        )));
    }
    if !manifest.parts.iter().map(|part| part.name).eq(PartName::ALL) {
        return Err(refused(format!("it must list {} and {} once each", PartName::Snapshot, PartName::Files)));
    }
    Ok(manifest)
}

/// The files of an archive. Each must have the expected name.
struct Files<'a, R: Read> {
    path: &'a Path,
    entries: Peekable<tar::Entries<'a, R>>,
}

impl<'a, R: Read> Files<'a, R> {
    fn next(&mut self, name: &str) -> Result<tar::Entry<'a, R>, BackupError> {
        let Some(entry) = self.entries.next() else {
            return Err(BackupError(format!("{} has no {name}: it is truncated or altered", self.path.display())));
        };
        let entry = entry.map_err(altered(self.path))?;
        if entry.path_bytes() != name.as_bytes() || !entry.header().entry_type().is_file() {
            return Err(self.stranger(&entry, &format!("instead of {name}")));
        }
        Ok(entry)
    }

    /// Whether the next file has this name. Only valid after the current file was read, because this skips the rest of it.
    fn is_next(&mut self, name: &str) -> bool {
        matches!(self.entries.peek(), Some(Ok(entry)) if *entry.path_bytes() == *name.as_bytes())
    }

    /// Reads a complete file into memory.
    fn small(&mut self, name: &str) -> Result<Vec<u8>, BackupError> {
        let mut entry = self.next(name)?;
        if entry.size() > SMALL {
            let (size, path) = (entry.size(), self.path.display());
            return Err(BackupError(format!("{name} in {path} has {size} bytes, but the limit is {SMALL}")));
        }
        let mut text = Vec::new();
        entry.read_to_end(&mut text).map_err(altered(self.path))?;
        Ok(text)
    }

    fn end(&mut self) -> Result<(), BackupError> {
        match self.entries.next() {
            None => Ok(()),
            Some(entry) => Err(self.stranger(&entry.map_err(altered(self.path))?, "after its last part")),
        }
    }

    fn stranger(&self, entry: &tar::Entry<'a, R>, place: &str) -> BackupError {
        let name = String::from_utf8_lossy(&entry.path_bytes()).escape_debug().to_string();
        BackupError(format!("{} has `{name}` {place}: kbootstrap didn't create it", self.path.display()))
    }
}

/// Reads a part to its end, and checks whether its last 32 bytes are the SHA-256 of everything before them.
fn measure(
    name: PartName,
    entry: &mut impl Read,
    told: &mut impl FnMut(PartName, &[u8]) -> bool,
) -> std::io::Result<(Part, bool)> {
    let (mut all, mut inner) = (Sha256::new(), Sha256::new());
    let (mut bytes, mut tail) = (0_u64, Vec::new());
    let mut buffer = vec![0; 1 << 16];
    loop {
        let count = entry.read(&mut buffer)?;
        if count == 0 {
            break;
        }
        bytes += count as u64;
        if !told(name, &buffer[..count]) {
            return Err(std::io::Error::other("the receiver is gone"));
        }
        all.update(&buffer[..count]);
        tail.extend_from_slice(&buffer[..count]);
        let sure = tail.len().saturating_sub(32);
        inner.update(&tail[..sure]);
        tail.drain(..sure);
    }
    let sealed = inner.finalize().as_slice() == tail.as_slice();
    Ok((Part { name, bytes, sha256: hex(&all.finalize()) }, sealed))
}

#[cfg(test)]
mod tests {
    use super::{super::testing, *};

    /// The error for an archive with these files, which must be refused.
    fn refused(change: impl FnOnce(&mut Vec<(String, Vec<u8>)>)) -> String {
        let folder = tempfile::tempdir().unwrap();
        let mut files = testing::files();
        // A forged archive may be unsigned.
        files.drain(1..3);
        change(&mut files);
        let (archive, identity) = testing::forge(folder.path(), &files);
        verify(&archive, &identity).expect_err("it was accepted").to_string()
    }

    /// The manifest with `from` replaced by `to`.
    fn replace_in_manifest(files: &mut [(String, Vec<u8>)], from: &str, to: &str) {
        let text = String::from_utf8(files[0].1.clone()).unwrap();
        assert!(text.contains(from), "{text}");
        files[0].1 = text.replace(from, to).into_bytes();
    }

    #[test]
    fn signer_is_reported() {
        let folder = tempfile::tempdir().unwrap();
        let signer = |files: &[(String, Vec<u8>)]| {
            let (archive, identity) = testing::forge(folder.path(), files);
            verify(&archive, &identity).map(|verified| verified.signer).map_err(|why| why.to_string())
        };
        let (signed, other) = (testing::files(), testing::files());
        let (one, two) = (signer(&signed).unwrap(), signer(&other).unwrap());
        assert!(one.is_some() && two.is_some() && one != two, "they have different CAs");
        assert_eq!(signer(&[&signed[..1], &signed[3..]].concat()), Ok(None), "archives of early versions");
        // The signature of another manifest, or made with another key.
        for at in [0, 1, 2] {
            let mut mixed = signed.clone();
            mixed[at] = other[at].clone();
            mixed[0].1.extend(if at == 0 { &b" "[..] } else { b"" });
            assert!(signer(&mixed).unwrap_err().contains("is invalid: the signature doesn't match"));
        }
        let error = signer(&[&signed[..2], &signed[3..]].concat()).unwrap_err();
        assert!(error.contains("has `etcd.db` instead of ca.pub"), "{error}");
    }

    /// Someone with write access to the backups could replace the newest with an old one.
    #[test]
    fn file_name_must_match_the_time_of_the_backup() {
        let folder = tempfile::tempdir().unwrap();
        let (archive, identity) = testing::forge(folder.path(), &testing::files());
        for (name, fits) in [
            ("lab-20261121-190000.backup.age", true),
            ("lab-20261121-190001.backup.age", false),
            ("other-20261121-190000.backup.age", false),
            ("before-the-upgrade.backup.age", true),
            ("lab-20261121.age", true),
        ] {
            let path = folder.path().join(name);
            std::fs::copy(&archive, &path).unwrap();
            let result = verify(&path, &identity).map(drop).map_err(|why| why.to_string());
            assert_eq!(result.is_ok(), fits, "{name}: {result:?}");
            assert!(fits || result.unwrap_err().contains("contains the backup lab-20261121-190000.backup.age"));
        }
    }

    /// Part names become paths in a root shell on a control plane.
    #[test]
    fn unknown_parts_are_refused() {
        let evil = "x;id>PWNED;#";
        let error = refused(|files| {
            files.push((evil.to_owned(), b"x".to_vec()));
            let part = serde_json::to_string(&testing::part(PartName::Files, b"x")).unwrap();
            replace_in_manifest(files, "\"parts\":[", &format!("\"parts\":[{},", part.replace("files.tar", evil)));
        });
        assert!(error.contains("unknown variant `x;id>PWNED;#`"), "{error}");
        let error = refused(|files| files.push((evil.to_owned(), b"x".to_vec())));
        assert!(error.contains("has `x;id>PWNED;#` after its last part"), "{error}");
        let error = refused(|files| files[2].0 = "../files.tar".replace("../", "a/"));
        assert!(error.contains("has `a/files.tar` instead of files.tar"), "{error}");
    }

    #[test]
    fn each_part_must_occur_once() {
        let error = refused(|files| files.push(files[1].clone()));
        assert!(error.contains("has `etcd.db` after its last part"), "{error}");
        let error = refused(|files| {
            files.push(files[2].clone());
            let part = serde_json::to_string(&testing::part(PartName::Files, b"files")).unwrap();
            replace_in_manifest(files, &part, &format!("{part},{part}"));
        });
        assert!(error.contains("must list etcd.db and files.tar once each"), "{error}");
        let error = refused(|files| drop(files.pop()));
        assert!(error.contains("has no files.tar"), "{error}");
        let error = refused(|files| files.swap(0, 1));
        assert!(error.contains("has `etcd.db` instead of manifest.json"), "{error}");
        let error = refused(|files| files[2].1 = b"other".to_vec());
        assert!(error.contains("files.tar in ") && error.contains("doesn't match the manifest"), "{error}");
    }

    #[test]
    fn size_of_files_in_memory_is_limited() {
        let error = refused(|files| files[0].1 = vec![b' '; 2 << 20]);
        assert!(error.contains("has 2097152 bytes, but the limit is 1048576"), "{error}");
        // GNU's entry for a long name: its content is the name and may have any size.
        let error = refused(|files| files[0].0 = "x".repeat(200));
        assert!(error.contains("has `././@LongLink` instead of manifest.json"), "{error}");
    }
}
