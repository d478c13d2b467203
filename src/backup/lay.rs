//! Copies the parts of an archive to a control plane. They are encrypted by SSH on the way and never stored decrypted on this
//! machine.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use tokio::sync::mpsc;

use super::{BackupError, Verified, read::read, take::run};
use crate::{
    model::storage::backup::PartName,
    node::restore::{INCOMING, room},
    shell::{self, print_bytes},
    transport::Effect,
};

/// Bytes per transfer.
const CHUNK: usize = 4 << 20;
const WITHIN: Duration = Duration::from_secs(120);

/// Copies the parts of an archive to a folder on a node that only root can read. `told` is called with the bytes transferred
/// and the total.
/// # Errors
/// The archive is incomplete, the node has too little space, or it is unreachable.
pub async fn lay(
    connection: &dyn Effect,
    verified: &Verified,
    identity: &Path,
    mut told: impl FnMut(u64, u64),
) -> Result<(), BackupError> {
    let parts = &verified.manifest.parts;
    let all: u64 = parts.iter().map(|part| part.bytes).sum();
    run(connection, &begin(room(parts)), WITHIN).await?;
    let (sender, mut pieces) = mpsc::channel::<(PartName, Vec<u8>)>(2);
    let (path, identity): (PathBuf, PathBuf) = (verified.path.clone(), identity.to_owned());
    let reading = tokio::task::spawn_blocking(move || {
        let mut piece = (PartName::ALL[0], Vec::new());
        let read = read(&path, &identity, |name, bytes| {
            if piece.0 != name || piece.1.len() + bytes.len() > CHUNK {
                let full = std::mem::replace(&mut piece, (name, Vec::with_capacity(CHUNK)));
                if !full.1.is_empty() && sender.blocking_send(full).is_err() {
                    return false;
                }
            }
            piece.1.extend_from_slice(bytes);
            true
        });
        if read.is_ok() && !piece.1.is_empty() {
            let _ = sender.blocking_send(piece);
        }
        read
    });
    let (mut here, mut name, mut offset) = (0, PartName::ALL[0], 0);
    while let Some((part, bytes)) = pieces.recv().await {
        if part != name {
            (name, offset) = (part, 0);
        }
        run(connection, &more(name, offset, &bytes), WITHIN).await?;
        offset += bytes.len();
        here += bytes.len() as u64;
        told(here, all);
    }
    let read = reading.await.map_err(|why| BackupError(why.to_string()))??;
    match read.manifest == verified.manifest {
        true => Ok(()),
        false => Err(BackupError(format!("{} was replaced since it was checked", verified.path.display()))),
    }
}

/// Creates the folder, if there is enough space.
fn begin(need: u64) -> String {
    shell::file(include_str!("lay/begin.sh"), &[("kb_incoming", &INCOMING), ("kb_need", &(need / 1024))])
}

/// Appends a chunk.
fn more(part: PartName, offset: usize, bytes: &[u8]) -> String {
    let path = format!("{INCOMING}/{part}");
    shell::function("kb_print_bytes", &print_bytes(bytes, ""))
        + &shell::file(include_str!("lay/append.sh"), &[("kb_path", &path), ("kb_offset", &offset)])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripts_are_valid_shell() {
        for script in [begin(1 << 20), more(PartName::Snapshot, 7, b"some bytes")] {
            let checked =
                std::process::Command::new("/bin/sh").args(["-n", "-c", &crate::shell::wrap(&script)]).status();
            assert!(checked.unwrap().success(), "{script}");
        }
    }
}
