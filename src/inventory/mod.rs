//! The inventory: one TOML file, read into a [`ClusterSpec`]. All mistakes are reported at once.
//!
//! `read` turns text into typed values with their positions, `check` compares the values, `build` fills in the defaults and what
//! `~/.ssh/config` says. Each mistake becomes a problem with a position and a hint, and reading continues.

mod build;
pub mod catalogue;
mod check;
pub mod credentials;
mod draft;
mod edit;
mod file;
mod import;
pub mod keys;
mod new;
mod owned;
mod raw;
mod read;
mod ssh_config;
mod version;

use std::path::{Path, PathBuf};

pub use draft::Draft;
pub use edit::NewNode;
pub use import::{Surroundings, import};
pub use new::{Login, NewInventory, NewMachine};
pub use version::{pin_version, set_version};

use crate::diag::toml::Document;
use crate::diag::{Problem, Problems};
use crate::error::Error;
use crate::model::spec::cluster::ClusterSpec;
use crate::model::value::mask;

/// Why an inventory can't be used.
#[derive(Debug)]
pub enum Refusal {
    /// The file can't be read.
    Unreadable(Error),
    /// The file has errors.
    Invalid(Box<Problems>),
}

impl From<Refusal> for Error {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::Unreadable(error) => error,
            Refusal::Invalid(problems) => Self::new("read the inventory").cause(problems.count_in_words()),
        }
    }
}

/// What paths in an inventory are relative to.
#[derive(Debug, Clone, Default)]
pub struct Places {
    /// The inventory's folder, for relative paths.
    pub folder: PathBuf,
    /// The operator's home folder, for `~`.
    pub home: Option<PathBuf>,
}

/// Which numbers of control planes are allowed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Count {
    /// Only odd numbers: the goal for every cluster.
    Odd,
    /// Any number above zero: a running cluster may have an even number for a while, for example after a control plane was
    /// removed. The plan then decides whether more may join.
    Any,
}

/// Reads an inventory from a file.
///
/// # Errors
/// The file can't be read, or the inventory has errors.
pub fn load(path: &Path, home: Option<&Path>, count: Count) -> Result<ClusterSpec, Refusal> {
    let name = path.display().to_string();
    let (text, _) = file::read(path)?;
    let places =
        Places { folder: path.parent().map(Path::to_path_buf).unwrap_or_default(), home: home.map(Path::to_path_buf) };
    parse_counting(&name, &text, &places, count).map_err(|problems| Refusal::Invalid(Box::new(problems)))
}

/// Reads an inventory from a stream; `name` is its name in error messages. Paths in it are relative to the current folder.
///
/// # Errors
/// The stream can't be read, or the inventory has errors.
pub fn load_stream(name: &str, from: impl std::io::Read, home: Option<PathBuf>) -> Result<ClusterSpec, Refusal> {
    let (text, _) = file::text(name, crate::input::stream(from, crate::input::SETTINGS))?;
    parse(name, &text, &Places { home, ..Places::default() }).map_err(|problems| Refusal::Invalid(Box::new(problems)))
}

/// Reads an inventory from text; `name` is the file name in error messages.
///
/// # Errors
/// Everything that is wrong in the text.
pub fn parse(name: &str, text: &str, places: &Places) -> Result<ClusterSpec, Problems> {
    parse_counting(name, text, places, Count::Odd)
}

fn parse_counting(name: &str, text: &str, places: &Places, count: Count) -> Result<ClusterSpec, Problems> {
    // Errors would quote it line by line.
    if mask::has_private_key(text) {
        let hint = "pass an inventory, and set `key` in it to the path of the key's file";
        return Err(file::refused(name, String::new(), Problem::whole("this file contains a private key").hint(hint)));
    }
    let document = Document::parse(text).describing(keys::describe);
    if !document.is_whole()
        && let Some(problem) = import::recognise(name, text)
    {
        return Err(file::refused(name, text.to_owned(), problem));
    }
    let raw = read::inventory(&document, places);
    check::all(&document, &raw, count);
    let spec = if document.has_problems() { None } else { build::cluster(&document, raw) };
    match (spec, document.into_problems(name)) {
        (_, Some(problems)) => Err(problems),
        (Some(spec), None) => Ok(spec),
        (None, None) => unreachable!("a missing value was reported as a problem"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A key that is read but not listed would have no class, and changing it would silently do nothing.
    #[test]
    fn every_key_that_is_read_is_listed() {
        let tables = "[cluster.endpoint]\nkind = \"external\"\n[ssh]\n[repository]\n[proxy]\nno-proxy = []\n[images]\n[runtime]\n[network]\n[coredns]\n[drain.wait]\nfield = \"x\"\n[backup.volumes]\nkeep = 1\n[firewall]\n[time]\n[etcd]\n[backup.s3]\nregion = \"x\"\n[encryption]\n[security]\n[oidc]\nca = \"x\"\n[authorization]\nca = \"x\"\n[override]\n[[platform.manifests]]\nname = \"x\"\n[[node]]\nssh = {}\n[[pool]]\n";
        let document = Document::parse(tables);
        read::inventory(&document, &Places::default());
        let asked = document.asked();
        for path in &asked {
            let is_table = keys::KEYS.iter().any(|key| key.path.starts_with(&format!("{path}.")));
            assert!(is_table || keys::find(path).is_some(), "{path} is not listed");
        }
        for key in keys::KEYS {
            assert!(asked.contains(key.path), "{} is not read", key.path);
        }
    }
}
