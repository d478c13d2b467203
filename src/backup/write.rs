//! Writes an archive as a stream, without holding it in memory.

use std::{io::Write, path::Path, str::FromStr};

use age::{Encryptor, stream::StreamWriter, x25519};
use sha2::{Digest, Sha256};
use tempfile::NamedTempFile;

use super::{BackupError, part};
use crate::model::{
    storage::backup::{AgeRecipient, MANIFEST, Part, SIGNATURE, SIGNER},
    value::hex::hex,
};

/// The start of an archive: the signed manifest.
pub struct Head {
    pub manifest: Vec<u8>,
    /// Made with the key of the cluster's CA.
    pub signature: Vec<u8>,
    /// The CA's public key (PEM).
    pub signer: Vec<u8>,
}

/// An archive that is being written. It gets its final name when it is complete.
pub struct Writer {
    /// How many bytes of the current part are missing.
    left: u64,
    digest: Sha256,
    parts: std::vec::IntoIter<Part>,
    part: Option<Part>,
    inner: StreamWriter<NamedTempFile>,
}

impl Writer {
    /// Starts an archive in its final folder.
    pub fn begin(
        folder: &Path,
        recipients: &[AgeRecipient],
        head: &Head,
        parts: Vec<Part>,
    ) -> Result<Self, BackupError> {
        let recipients: Vec<x25519::Recipient> = recipients
            .iter()
            .map(|recipient| {
                x25519::Recipient::from_str(recipient.as_str())
                    .map_err(|why| BackupError(format!("{recipient} isn't an age recipient: {why}")))
            })
            .collect::<Result<_, _>>()?;
        let encryptor = Encryptor::with_recipients(recipients.iter().map(|one| one as &dyn age::Recipient))
            .map_err(|why| BackupError(why.to_string()))?;
        let inner = encryptor.wrap_output(part::begin(folder)?).map_err(BackupError::of("start the archive"))?;
        let parts = parts.into_iter();
        let mut writer = Self { left: 0, digest: Sha256::new(), parts, part: None, inner };
        for (name, text) in [(MANIFEST, &head.manifest), (SIGNATURE, &head.signature), (SIGNER, &head.signer)] {
            writer.entry(name, text.len() as u64)?;
            writer.write(text)?;
            writer.pad(text.len() as u64)?;
        }
        Ok(writer)
    }

    /// Starts the next part.
    pub fn next(&mut self) -> Result<Option<Part>, BackupError> {
        self.close()?;
        self.part = self.parts.next();
        let Some(part) = self.part.clone() else { return Ok(None) };
        self.entry(part.name.as_str(), part.bytes)?;
        self.left = part.bytes;
        self.digest = Sha256::new();
        Ok(Some(part))
    }

    /// Appends to the current part.
    pub fn more(&mut self, bytes: &[u8]) -> Result<(), BackupError> {
        let rest = self.left.checked_sub(bytes.len() as u64);
        self.left = rest.ok_or_else(|| BackupError("the node sent more data than it had announced".into()))?;
        self.digest.update(bytes);
        self.write(bytes)
    }

    /// Finishes the archive, gives it its name and syncs it to disk.
    pub fn finish(mut self, path: &Path) -> Result<(), BackupError> {
        self.close()?;
        // A tar archive ends with two empty blocks.
        self.write(&[0; 1024])?;
        let failed = format!("write {}", path.display());
        part::end(self.inner.finish().map_err(BackupError::of(&failed))?, path)
    }

    fn close(&mut self) -> Result<(), BackupError> {
        let Some(part) = self.part.take() else { return Ok(()) };
        let found = hex(&std::mem::take(&mut self.digest).finalize());
        if self.left > 0 || found != part.sha256 {
            return Err(BackupError(format!("{} was damaged in transit", part.name)));
        }
        self.pad(part.bytes)
    }

    fn entry(&mut self, name: &str, bytes: u64) -> Result<(), BackupError> {
        let mut header = tar::Header::new_ustar();
        header.set_path(name).map_err(BackupError::of("start an entry"))?;
        header.set_size(bytes);
        header.set_mode(0o600);
        header.set_cksum();
        self.write(header.as_bytes())
    }

    fn pad(&mut self, bytes: u64) -> Result<(), BackupError> {
        let rest = usize::try_from(bytes % 512).expect("less than 512");
        if rest == 0 { Ok(()) } else { self.write(&vec![0; 512 - rest]) }
    }

    fn write(&mut self, bytes: &[u8]) -> Result<(), BackupError> {
        self.inner.write_all(bytes).map_err(BackupError::of("write the archive"))
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::{
        super::{testing, verify},
        *,
    };
    use crate::model::storage::backup::PartName;

    fn written(folder: &Path, to: &[AgeRecipient]) -> PathBuf {
        let contents = testing::contents(200_000);
        let path = folder.join("lab.backup.age");
        let manifest = testing::manifest(&contents);
        let mut writer = Writer::begin(folder, to, &testing::head(&manifest), manifest.parts.clone()).unwrap();
        for (name, bytes) in &contents {
            assert_eq!(writer.next().unwrap().unwrap().name, *name);
            bytes.chunks(70_000).for_each(|chunk| writer.more(chunk).unwrap());
        }
        assert!(writer.next().unwrap().is_none());
        writer.finish(&path).unwrap();
        path
    }

    #[test]
    fn archive_opens_only_with_the_right_key() {
        let folder = tempfile::tempdir().unwrap();
        let (recipient, identity) = testing::key(folder.path(), "key");
        let (_, other) = testing::key(folder.path(), "other");
        let path = written(folder.path(), &[recipient]);
        let verified = verify(&path, &identity).unwrap();
        assert!(verified.manifest.parts.len() == 2 && verified.signer.is_some(), "{verified:?}");
        assert!(verify(&path, &other).unwrap_err().to_string().contains("decrypt"));
        let whole = std::fs::read(&path).unwrap();
        assert!(!whole.windows(5).any(|some| some == b"files"), "nothing is unencrypted");
        for cut in [whole.len() - 1, whole.len() / 2, 100, 0] {
            std::fs::write(&path, &whole[..cut]).unwrap();
            assert!(verify(&path, &identity).is_err(), "cut at {cut}");
        }
        let mut altered = whole;
        let middle = altered.len() / 2;
        altered[middle] ^= 1;
        std::fs::write(&path, altered).unwrap();
        assert!(verify(&path, &identity).is_err());
    }

    #[test]
    fn data_must_match_the_manifest() {
        let folder = tempfile::tempdir().unwrap();
        let (recipient, _) = testing::key(folder.path(), "key");
        let manifest = testing::manifest(&[(PartName::Snapshot, b"data".to_vec())]);
        for (bytes, valid) in [(&b"data"[..], true), (b"dat", false), (b"dota", false), (b"data!", false)] {
            let to = std::slice::from_ref(&recipient);
            let mut writer =
                Writer::begin(folder.path(), to, &testing::head(&manifest), manifest.parts.clone()).unwrap();
            writer.next().unwrap();
            let path = folder.path().join(format!("{}.backup.age", bytes.len()));
            let ended = writer.more(bytes).and_then(|()| writer.finish(&path));
            assert_eq!((ended.is_ok(), path.exists()), (valid, valid), "{bytes:?}");
            let _ = std::fs::remove_file(path);
        }
    }
}
