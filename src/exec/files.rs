//! The files of a batch, and the script that creates them, starts the unit and follows it.

use sha2::{Digest, Sha256};

use super::{RUN_DIR, UNIT_PREFIX};
use crate::{
    model::value::{hex::hex, secret::Secret},
    shell::{self, function, print_bytes, quote, wrap},
};

/// Why a batch doesn't start if its run has lost the node's lock.
pub const NOT_LOCKED: &str = "the run no longer holds the lock of this node";

/// Why a batch doesn't start if its scripts were damaged on the way.
pub const ALTERED: &str = "the files arrived altered";

/// A late input: a file in `$KB_IN` with its content.
#[derive(Clone, Debug)]
pub struct LateFile {
    /// `token`, `ca.crt`, `pki/etcd/ca.key`: a relative path without `..`.
    pub name: String,
    pub content: Secret<Vec<u8>>,
}

/// The parts of a batch.
#[derive(Clone, Debug)]
pub struct Files {
    /// The run's id: lower-case letters, digits and dashes.
    pub run: String,
    /// The batch's number within its chain.
    pub batch: usize,
    /// A random text at the start of every frame.
    pub nonce: String,
    /// Shell script and time limit in seconds of each op.
    pub ops: Vec<(String, u32)>,
    pub inputs: Vec<LateFile>,
}

impl Files {
    pub fn unit(&self) -> String {
        format!("{UNIT_PREFIX}{}-{}", self.run, self.batch)
    }

    fn dir(&self) -> String {
        format!("{RUN_DIR}/{}/{}", self.run, self.batch)
    }

    /// The script that the unit runs.
    fn runner(&self) -> String {
        let limits: Vec<String> = self.ops.iter().map(|(_, limit)| limit.to_string()).collect();
        shell::file(
            include_str!("files/run.sh"),
            &[
                ("kb_folder", &RUN_DIR),
                ("kb_run", &self.run),
                ("kb_batch", &self.dir()),
                ("kb_nonce", &self.nonce),
                ("kb_not_locked", &NOT_LOCKED),
                ("kb_limits", &limits.join(" ")),
            ],
        )
    }

    /// What systemd runs after the unit has ended.
    fn last(&self) -> String {
        shell::file(include_str!("files/last.sh"), &[("kb_batch", &self.dir()), ("kb_nonce", &self.nonce)])
    }

    /// Every file except the inputs with its text, in the order of the digest.
    fn texts(&self) -> Vec<(String, String)> {
        let mut texts = vec![("run.sh".to_owned(), self.runner()), ("last.sh".to_owned(), self.last())];
        texts.extend(self.ops.iter().enumerate().map(|(i, (text, _))| (format!("{i}.sh"), text.clone())));
        texts
    }

    /// Starts the batch unless it has already started, then prints its frames from `offset` to the final one. When sent again
    /// after a lost connection, it only follows.
    pub fn start_and_follow(&self, offset: usize) -> String {
        let new = format!("{}.new", self.dir());
        let texts = self.texts();
        let mut digest = Sha256::new();
        let mut create = Vec::new();
        for (name, text) in &texts {
            digest.update(text);
            create.push(print_bytes(text.as_bytes(), &format!("> {new}/{name}")));
        }
        for input in &self.inputs {
            let path = format!("{new}/in/{}", input.name);
            if let Some((folder, _)) = path.rsplit_once('/') {
                create.push(format!("mkdir -p {}", quote(folder)));
            }
            create.push(print_bytes(input.content.expose(), &format!("> {}", quote(&path))));
        }
        let digest = hex(&digest.finalize());
        let names: Vec<&str> = texts.iter().map(|(name, _)| name.as_str()).collect();
        let start = shell::file(
            include_str!("files/start.sh"),
            &[
                ("kb_batch", &self.dir()),
                ("kb_nonce", &self.nonce),
                ("kb_names", &names.join(" ")),
                ("kb_digest", &digest),
                ("kb_altered", &ALTERED),
                ("kb_unit", &self.unit()),
                ("kb_description", &format!("kbootstrap run {}, batch {}", self.run, self.batch)),
            ],
        );
        wrap(&[function("kb_create", &create.join("\n")), start, self.follow(offset)].join("\n"))
    }

    /// Only follows a batch that is known to have started. Prints `gone` if its files don't exist any more.
    pub fn follow_only(&self, offset: usize) -> String {
        wrap(&self.follow(offset))
    }

    fn follow(&self, offset: usize) -> String {
        shell::file(
            include_str!("files/follow.sh"),
            &[("kb_batch", &self.dir()), ("kb_nonce", &self.nonce), ("kb_from", &(offset + 1))],
        )
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    fn files() -> Files {
        Files {
            run: "r1".into(),
            batch: 0,
            nonce: "n0nce".into(),
            ops: vec![("echo one".into(), 10), ("echo 'two' >&2; exit 3".into(), 10)],
            inputs: vec![LateFile { name: "pki/etcd/ca.key".into(), content: Secret::new(b"key".to_vec()) }],
        }
    }

    #[test]
    fn scripts_are_valid_shell() {
        let files = files();
        let mut texts = vec![files.start_and_follow(0), files.follow_only(7)];
        texts.extend(files.texts().into_iter().map(|(_, text)| text));
        for text in texts {
            let out = Command::new("sh").args(["-n", "-c", &text]).output().expect("sh runs");
            assert!(out.status.success(), "{}\n{text}", String::from_utf8_lossy(&out.stderr));
        }
    }
}
