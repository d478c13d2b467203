//! Finds the record of the kbootstrap that managed the cluster among the files of a backup.

use std::io::Read;

use crate::model::{
    format::{self, Record},
    storage::backup::PartName,
};

/// A control plane's files take less than a megabyte.
const LIMIT: usize = 16 << 20;

/// The beginning of the part with the files.
#[derive(Default)]
pub(super) struct Finder(Vec<u8>);

impl Finder {
    pub fn read(&mut self, part: PartName, bytes: &[u8]) {
        if part == PartName::Files && self.0.len() < LIMIT {
            self.0.extend_from_slice(bytes);
        }
    }

    /// `None` for backups of formats 1 and 2.
    pub fn record(&self) -> Option<Record> {
        let mut archive = tar::Archive::new(self.0.as_slice());
        let mut entries = archive.entries().ok()?.raw(true).map_while(Result::ok);
        let mut entry = entries.find(|entry| *entry.path_bytes() == format::PATH.as_bytes()[1..])?;
        let mut text = String::new();
        entry.read_to_string(&mut text).ok()?;
        toml::from_str(&text).ok()
    }
}
