//! Renders a kustomization with the user's own kubectl or kustomize.

use std::io::{self, ErrorKind, Read, Seek};
use std::path::{self, Path};
use std::process::{Command, Stdio};

use crate::model::{invalid::Invalid, mask};
use crate::{input, shell};

/// The programs to try, each with its command.
const PROGRAMS: [(&str, &str); 2] = [("kubectl", "kustomize"), ("kustomize", "build")];
/// How many bytes of a program's complaint are shown.
const SHOWN: u64 = 1000;

/// The manifests that the kustomization in this folder describes.
///
/// # Errors
/// Neither program is installed, or it fails.
pub fn render(folder: &Path) -> Result<String, Invalid> {
    for (program, command) in PROGRAMS {
        match run(program, command, folder) {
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

fn run(program: &str, command: &str, folder: &Path) -> io::Result<String> {
    // A second pipe could fill up while the first is read.
    let mut complaints = tempfile::tempfile().map_err(io::Error::other)?;
    let mut child = Command::new(program)
        .arg(command)
        // A relative path could be taken for an option, or for the address of a repository.
        .arg(path::absolute(folder)?)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(complaints.try_clone()?)
        .spawn()?;
    let output = input::stream(child.stdout.take().expect("it has a pipe"), input::GENERATED);
    if output.is_err() {
        child.kill()?;
    }
    let status = child.wait()?;
    let output = output.map_err(|why| io::Error::other(format!("its output: {why}")))?;
    if status.success() {
        return Ok(input::decode(output).map_err(io::Error::other)?.0);
    }
    let mut said = Vec::new();
    complaints.rewind()?;
    complaints.take(SHOWN).read_to_end(&mut said)?;
    let said: Vec<String> = String::from_utf8_lossy(&said).lines().map(mask::line).collect();
    Err(io::Error::other(if said.is_empty() { status.to_string() } else { said.join("; ") }))
}
