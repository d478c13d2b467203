//! Loads playbooks: the built-in one, then the user's files in alphabetical order.

use std::path::Path;

use super::{Playbook, merge};
use crate::{diag::Problems, error::Error, input};

/// Files with the names that the user knows them by, in reading order.
pub type Files = Vec<(String, String)>;

/// Why a playbook can't be used.
#[derive(Debug)]
pub enum LoadError {
    /// The folder or a file in it can't be read.
    Read(Error),
    /// All errors, file by file.
    Problems(Vec<Problems>),
}

/// The built-in playbook.
///
/// # Panics
/// Never: a test loads it.
pub fn builtin() -> Playbook {
    check(&Vec::new()).unwrap_or_else(|problems| {
        let all: Vec<String> = problems.iter().map(|problems| problems.render(false)).collect();
        panic!("the built-in playbook is invalid:\n{}", all.join("\n\n"))
    })
}

/// The built-in playbook with the changes of every `*.toml` in a folder.
///
/// # Errors
/// The folder can't be read or has no such file, or a file has errors.
pub fn load(folder: &Path) -> Result<Playbook, LoadError> {
    let files = read(folder).map_err(LoadError::Read)?;
    check(&files).map_err(LoadError::Problems)
}

/// The built-in playbook with the changes of these files.
///
/// # Errors
/// All errors, file by file.
pub fn check(files: &Files) -> Result<Playbook, Vec<Problems>> {
    merge::merge(super::files().iter().chain(files).map(|(name, text)| (name.as_str(), text.as_str())))
}

fn read(folder: &Path) -> Result<Files, Error> {
    let attempt = |path: &Path| Error::new(format!("load playbook {}", path.display()));
    let mut files = Files::new();
    for entry in std::fs::read_dir(folder).map_err(|why| attempt(folder).cause(why))? {
        let path = entry.map_err(|why| attempt(folder).cause(why))?.path();
        if path.extension().is_some_and(|extension| extension == "toml") {
            let text =
                input::verbatim(&path, input::SETTINGS).map_err(|why| attempt(&path).hint(why.way_out()).cause(why))?;
            files.push((path.display().to_string(), text));
        }
    }
    files.sort();
    if files.is_empty() {
        return Err(attempt(folder)
            .cause("it contains no *.toml file")
            .hint("for an example, run `kbootstrap playbook show --source`")
            .exit(crate::error::ExitStatus::Usage));
    }
    Ok(files)
}
