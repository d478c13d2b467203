//! Renders a kustomization with kubectl or kustomize.

use std::io::ErrorKind;
use std::path::{self, Path};
use std::process::Command;

use super::output;
use crate::model::value::invalid::Invalid;
use crate::shell;

/// The programs to try, each with its command.
const PROGRAMS: [(&str, &str); 2] = [("kubectl", "kustomize"), ("kustomize", "build")];

pub fn render(folder: &Path) -> Result<String, Invalid> {
    for (program, command) in PROGRAMS {
        // A relative path could be taken for an option, or for the address of a repository.
        match path::absolute(folder).and_then(|folder| output(Command::new(program).arg(command).arg(folder))) {
            Ok(text) => return Ok(text),
            Err(why) if why.kind() == ErrorKind::NotFound => {}
            Err(why) => {
                let folder = folder.display().to_string();
                return Err(Invalid::new(format!("`{program} {command}` failed: {why}"))
                    .hint(format!("correct it until this works: {program} {command} {}", shell::quote(&folder))));
            }
        }
    }
    Err(Invalid::new("this folder needs Kustomize, but neither kubectl nor kustomize is installed")
        .hint("install one of them, or set `path` to a file with the output of `kubectl kustomize`"))
}
