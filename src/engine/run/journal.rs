//! The journal: every event of a run as one line of JSON, on the operator's machine. It's only a record, and never an input for
//! decisions.

use std::{
    fs::{DirBuilder, File, OpenOptions},
    io::{self, Write},
    os::unix::fs::{DirBuilderExt, OpenOptionsExt},
    path::{Path, PathBuf},
};

use serde::Serialize;

use super::history::SUFFIX;
use crate::model::run::event::Stamped;

/// An open journal.
pub struct Journal {
    file: File,
    path: PathBuf,
}

impl Journal {
    /// Creates the journal of a run, `FOLDER/RUN.jsonl`, readable for its owner only.
    ///
    /// # Errors
    /// The folder can't be created, or the file exists.
    pub fn create(folder: &Path, run: &str) -> io::Result<Self> {
        DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
        let path = folder.join(format!("{run}{SUFFIX}"));
        let file = OpenOptions::new().create_new(true).append(true).mode(0o600).open(&path)?;
        Ok(Self { file, path })
    }

    /// Appends one event and syncs it to disk, so a crash loses nothing that was shown.
    ///
    /// # Errors
    /// The disk is full or gone.
    pub fn write(&mut self, event: &Stamped) -> io::Result<()> {
        let mut line = serde_json::to_vec(event)?;
        line.push(b'\n');
        self.file.write_all(&line)?;
        self.file.sync_data()
    }

    /// Saves the plan of the run for `kbootstrap report`, in `FOLDER/RUN.plan.json`.
    ///
    /// # Errors
    /// The disk is full or gone.
    pub fn keep_plan(folder: &Path, run: &str, plan: &impl Serialize) -> io::Result<()> {
        let path = plan_path(folder, run);
        let mut file = OpenOptions::new().create_new(true).write(true).mode(0o600).open(path)?;
        file.write_all(&serde_json::to_vec(plan)?)
    }

    pub fn path(&self) -> &Path {
        &self.path
    }
}

/// The file with the plan of a run.
pub fn plan_path(folder: &Path, run: &str) -> PathBuf {
    folder.join(format!("{run}.plan.json"))
}
