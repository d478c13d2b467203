//! The user's own programs: those that render manifests, create machines or scan images.

mod helm;
mod kustomize;
pub mod machines;
pub mod trivy;

use std::io::{self, Read, Seek};
use std::path::Path;
use std::process::{Command, ExitStatus, Stdio};

pub(crate) use helm::download_again;
pub use helm::needs_download;

use crate::input;
use crate::model::{
    platform::chart::Rendering,
    value::{invalid::Invalid, mask},
};

/// How many bytes of a program's complaint are shown.
const SHOWN: u64 = 1000;

pub trait Programs {
    /// The manifests that the kustomization in this folder describes.
    ///
    /// # Errors
    /// No program for it is installed, or it fails.
    fn kustomize(&self, folder: &Path) -> Result<String, Invalid>;

    /// The output of `helm template`.
    ///
    /// # Errors
    /// Helm isn't installed, the chart or its values can't be read, or Helm fails.
    fn helm(&self, rendering: &Rendering<'_>) -> Result<String, Invalid>;
}

/// Those in `PATH`.
pub struct Installed;

impl Programs for Installed {
    fn kustomize(&self, folder: &Path) -> Result<String, Invalid> {
        kustomize::render(folder)
    }

    fn helm(&self, rendering: &Rendering<'_>) -> Result<String, Invalid> {
        helm::render(rendering)
    }
}

/// What a program prints. If it fails, the error has its complaint.
fn output(command: &mut Command) -> io::Result<String> {
    // A second pipe could fill up while the first is read.
    let mut complaints = tempfile::tempfile().map_err(io::Error::other)?;
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(complaints.try_clone()?).spawn()?;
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
    Err(complaint(&said, status))
}

/// What a program that has failed wrote to standard error, without secrets.
fn complaint(said: &[u8], status: ExitStatus) -> io::Error {
    let said = &said[..said.len().min(SHOWN as usize)];
    let said: Vec<String> = String::from_utf8_lossy(said).lines().map(mask::line).collect();
    io::Error::other(if said.is_empty() { status.to_string() } else { said.join("; ") })
}
