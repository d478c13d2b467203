//! What to ask one node: always the facts, plus these reads.

use std::{collections::BTreeSet, time::Duration};

use crate::{facts::files, model::state::observe::Read};

/// Reads of one node, grouped by the program that answers them. Duplicates are read once. If two reads of a file differ, the
/// one that includes more wins.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ask {
    pub(super) files: files::Wanted,
    pub(super) packages: BTreeSet<String>,
    pub(super) units: BTreeSet<String>,
    pub(super) sysctls: BTreeSet<String>,
    pub(super) modules: BTreeSet<String>,
    /// Id and script. For each id, only the first script runs.
    pub(super) commands: Vec<(String, String)>,
    pub(super) admin_conf: bool,
    /// A time limit in place of the usual one.
    pub(super) timeout: Option<Duration>,
}

impl Ask {
    /// Only the facts.
    pub fn facts() -> Self {
        Self::default()
    }

    /// The facts, and an answer to every read.
    pub fn new<'a>(reads: impl IntoIterator<Item = &'a Read>) -> Self {
        let mut ask = Self::default();
        for read in reads {
            ask.add(read);
        }
        ask
    }

    /// Also reads `/etc/kubernetes/admin.conf` if it exists. Only for control planes.
    pub fn with_admin_conf(mut self) -> Self {
        self.admin_conf = true;
        self
    }

    /// For reads that take longer than the usual half minute.
    pub fn within(self, timeout: Duration) -> Self {
        Self { timeout: Some(timeout), ..self }
    }

    fn add(&mut self, read: &Read) {
        match read {
            Read::File { path, content } => files::want(&mut self.files, path, content),
            Read::Package(name) => drop(self.packages.insert(name.clone())),
            Read::Unit(name) => drop(self.units.insert(name.clone())),
            Read::Sysctl(name) => drop(self.sysctls.insert(name.clone())),
            Read::Module(name) => drop(self.modules.insert(name.clone())),
            Read::Command { id, script } => {
                if !self.commands.iter().any(|(known, _)| known == id) {
                    self.commands.push((id.clone(), script.clone()));
                }
            }
        }
    }
}
