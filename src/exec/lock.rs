//! The lock of a node: `flock` on `/run/kbootstrap/lock`, held by a script that reads heartbeats.
//!
//! If kbootstrap or the network fails, the heartbeats stop, the script ends, and the kernel releases the lock, so nobody has to
//! break a lock by hand. Each acquisition has a number. It shows a run that lost its connection whether another run had the
//! lock in the meantime. Only if not may the run take its lock again and continue.

use std::{
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

use serde::{Deserialize, Serialize};
use tokio::task::JoinHandle;

use super::{Link, RUN_DIR};
use crate::{
    shell::{self, wrap_listening},
    transport::{Effect, Script, TransportError},
};

/// Time between heartbeats.
const BEAT: Duration = Duration::from_secs(2);

/// Seconds without a heartbeat after which the node releases the lock.
const EXPIRY: u32 = 15;

/// How long a run waits for its own lock, which the node may still hold for a lost connection.
const LAPSE: Duration = Duration::from_secs(20);

/// Who holds a lock, as recorded in the lock file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holder {
    pub run: String,
    /// `user@host` of the operator's machine.
    pub operator: String,
    /// The command line. It never contains secrets.
    pub command: String,
    /// Start, RFC 3339.
    pub since: String,
}

impl Holder {
    /// Formats the content of a lock file for the user. Text in another format is returned unchanged.
    pub fn read(words: &str) -> String {
        serde_json::from_str::<Self>(words).map_or_else(|_| words.to_owned(), |holder| holder.to_string())
    }
}

impl std::fmt::Display for Holder {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} ({}, since {}, run {})", self.operator, self.command, self.since, self.run)
    }
}

/// A held lock. Dropping it releases the lock.
pub struct NodeLock {
    holder: Holder,
    /// Its number, counted since the node's boot.
    turn: u64,
    beats: JoinHandle<()>,
    last_beat: Arc<Mutex<Instant>>,
}

/// Why a lock could not be acquired.
#[derive(Debug)]
pub enum LockError {
    /// Another run holds it; the content of the lock file.
    Held(String),
    /// It was lost, and another run had it since then, or the node rebooted.
    Overtaken,
    Transport(TransportError),
    /// The script that acquires it failed with this output.
    Failed(String),
}

impl std::fmt::Display for LockError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Held(by) => write!(f, "another run is in progress: {by}"),
            Self::Overtaken => {
                f.write_str("the lock was lost, and since then another run took it or the node rebooted")
            }
            Self::Transport(error) => error.fmt(f),
            Self::Failed(why) => f.write_str(why),
        }
    }
}

impl std::error::Error for LockError {}

impl NodeLock {
    /// Takes the lock of a node. If another run holds it, waits for at most `patience` (rounded up to seconds, zero for no
    /// wait) and calls `waits` with the holder.
    ///
    /// # Errors
    /// Another run still holds it, or the node is unreachable.
    pub async fn take(
        node: &dyn Effect,
        holder: &Holder,
        patience: Duration,
        waits: impl FnMut(&str),
    ) -> Result<Self, LockError> {
        Self::take_after(None, node, holder, patience, waits).await
    }

    /// As [`take`](Self::take). After a lost lock, succeeds only if no other run had it since.
    async fn take_after(
        lost: Option<u64>,
        node: &dyn Effect,
        holder: &Holder,
        patience: Duration,
        mut waits: impl FnMut(&str),
    ) -> Result<Self, LockError> {
        let seconds = patience.as_millis().div_ceil(1000);
        let mut held = node.hold(&Script::new(script(holder, seconds, lost))).await.map_err(LockError::Transport)?;
        let mut by: Option<String> = None;
        let turn = loop {
            let Some(line) = held.next_line().await.map_err(LockError::Transport)? else {
                return Err(by.map_or_else(|| LockError::Failed(held.stderr()), LockError::Held));
            };
            if line == "overtaken" {
                return Err(LockError::Overtaken);
            }
            if let Some(turn) = line.strip_prefix("locked ").and_then(|turn| turn.parse().ok()) {
                break turn;
            }
            let said = Holder::read(line.strip_prefix("held ").unwrap_or(&line));
            if seconds > 0 && by.is_none() {
                waits(&said);
            }
            by = Some(said);
        };
        let last_beat = Arc::new(Mutex::new(Instant::now()));
        let beaten = Arc::clone(&last_beat);
        let beats = tokio::spawn(async move {
            let mut tick = tokio::time::interval(BEAT);
            loop {
                tick.tick().await;
                if !held.beat() {
                    return;
                }
                *beaten.lock().expect("no holder panics") = Instant::now();
            }
        });
        Ok(Self { holder: holder.clone(), turn, beats, last_beat })
    }

    /// Takes the lock again after it was lost with its connection.
    ///
    /// # Errors
    /// Another run had it since, or the node is unreachable.
    pub async fn regain(&mut self, link: &Link) -> Result<(), LockError> {
        self.beats.abort();
        *self = match self.again(link.get().await).await {
            Err(LockError::Transport(error)) if error.is_transient() => {
                self.again(link.reopen(|_, _| {}).await).await?
            }
            other => other?,
        };
        Ok(())
    }

    /// Takes the lock again after a reboot, which has reset its number.
    ///
    /// # Errors
    /// As [`regain`](Self::regain).
    pub async fn after_reboot(&mut self, link: &Link) -> Result<(), LockError> {
        self.turn = 0;
        self.regain(link).await
    }

    /// Takes it again over this connection.
    async fn again(&self, connection: Result<Arc<dyn Effect>, TransportError>) -> Result<Self, LockError> {
        let connection = connection.map_err(LockError::Transport)?;
        Self::take_after(Some(self.turn), connection.as_ref(), &self.holder, LAPSE, |_| {}).await
    }

    /// Whether the lock may still be held. False once the script or its connection has ended, or if the last heartbeat is so
    /// old that the node has released the lock (for example after a laptop slept).
    pub fn is_held(&self) -> bool {
        let last = *self.last_beat.lock().expect("no holder panics");
        !self.beats.is_finished() && last.elapsed() < Duration::from_secs(EXPIRY.into())
    }
}

impl Drop for NodeLock {
    fn drop(&mut self) {
        self.beats.abort();
    }
}

/// The script that holds the lock.
fn script(holder: &Holder, patience: u128, lost: Option<u64>) -> String {
    wrap_listening(&shell::file(
        include_str!("lock.sh"),
        &[
            ("kb_folder", &RUN_DIR),
            ("kb_holder", &serde_json::to_string(holder).expect("strings become JSON")),
            ("kb_patience", &patience),
            ("kb_lost", &lost.map(|turn| turn.to_string()).unwrap_or_default()),
            ("kb_expiry", &EXPIRY),
        ],
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn script_is_valid_shell() {
        let holder = Holder {
            run: "r".into(),
            operator: "o'brien@host".into(),
            command: "kbootstrap up".into(),
            since: "2026-01-01T00:00:00Z".into(),
        };
        for (patience, lost) in [(0, None), (90, Some(7))] {
            let text = script(&holder, patience, lost);
            let out = std::process::Command::new("sh").args(["-n", "-c", &text]).output().expect("sh runs");
            assert!(out.status.success(), "{}", String::from_utf8_lossy(&out.stderr));
        }
    }
}
