//! Runs one batch: starts it, follows it, and resumes following after a lost connection.

use super::{
    files::{ALTERED, Files, LateFile},
    frame::{self, Frame, Lines},
    link::Link,
};
use crate::{
    model::run::op::{Op, Work},
    transport::{Effect, FollowEvent, Script, TransportError},
};

/// Consecutive ops of one node between two gates.
pub struct Batch(Files);

/// What happens while a batch runs. Ops are numbered from 0.
#[derive(Clone, Debug, PartialEq)]
pub enum BatchEvent {
    Started(usize),
    Done(usize),
    /// The connection was lost, and this is an attempt to reconnect. The work on the node continues.
    Reconnecting {
        error: String,
        attempt: u32,
    },
}

/// How an op failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpFailure {
    pub op: usize,
    /// "exit status 100", "timed out after 300 s", "killed: out of memory".
    pub cause: String,
    /// The last lines of its output.
    pub tail: Vec<String>,
}

/// Why a batch didn't finish.
#[derive(Debug)]
pub enum BatchError {
    Op(OpFailure),
    /// The stop file ended it before this op.
    Stopped(usize),
    /// It didn't start, because the run has lost the node's lock.
    NotLocked,
    /// It didn't start for another reason.
    Refused(String),
    /// The node rebooted or the batch's files were removed after this many ops.
    Gone {
        done: usize,
    },
    /// The node became unreachable. The batch may still be running there.
    Transport(TransportError),
}

impl Batch {
    /// A batch of node ops. `run` and `batch` identify it on the node.
    ///
    /// # Panics
    /// If an op isn't a node op.
    pub fn new(run: &str, batch: usize, ops: &[Op], inputs: Vec<LateFile>) -> Self {
        let ops = ops
            .iter()
            .map(|op| match &op.work {
                Work::Node { script, .. } => (script.clone(), op.timeout_s),
                Work::Reboot { .. } | Work::Cluster(_) => panic!("{} is not a node op", op.kind),
            })
            .collect();
        let nonce = format!("{:032x}", rand::random::<u128>());
        Self(Files { run: run.to_owned(), batch, nonce, ops, inputs })
    }

    /// Runs the batch to completion.
    ///
    /// # Errors
    /// The first op that failed, or why the rest didn't run.
    pub async fn run(&self, link: &Link, mut told: impl FnMut(BatchEvent)) -> Result<(), BatchError> {
        let mut progress = Progress::default();
        let mut connection = link.get().await.map_err(BatchError::Transport)?;
        loop {
            let lost = match self.follow(&*connection, &mut progress, &mut told).await {
                Ok(end) => return end,
                Err(error) => error,
            };
            if !lost.is_transient() {
                return Err(BatchError::Transport(lost));
            }
            told(BatchEvent::Reconnecting { error: lost.to_string(), attempt: 0 });
            connection = link
                .reopen(|error, attempt| {
                    told(BatchEvent::Reconnecting { error: error.to_string(), attempt });
                })
                .await
                .map_err(BatchError::Transport)?;
        }
    }

    /// Follows the batch over one connection. The outer error is the connection's, the inner one the batch's.
    async fn follow(
        &self,
        connection: &dyn Effect,
        progress: &mut Progress,
        told: &mut impl FnMut(BatchEvent),
    ) -> Result<Result<(), BatchError>, TransportError> {
        // After the first frame, the batch is known to exist. If its files are gone, creating them again would run it twice.
        let text = match progress.offset {
            0 => self.0.start_and_follow(0),
            offset => self.0.follow_only(offset),
        };
        let limit = self.0.ops.iter().map(|(_, seconds)| u64::from(*seconds) + 15).sum::<u64>() + 60;
        let mut follow = connection.follow(&Script::new(text), std::time::Duration::from_secs(limit)).await?;
        let mut lines = Lines::default();
        let mut stderr = Vec::new();
        loop {
            match follow.next().await? {
                Some(FollowEvent::Stdout(chunk)) => {
                    for (line, length) in lines.push(&chunk) {
                        progress.offset += length;
                        let Some(frame) = frame::parse(&self.0.nonce, &line) else { continue };
                        if let Some(end) = progress.take(frame, told, &self.0.ops) {
                            return Ok(end);
                        }
                    }
                }
                Some(FollowEvent::Stderr(chunk)) => {
                    let room = 4096_usize.saturating_sub(stderr.len());
                    stderr.extend_from_slice(&chunk[..room.min(chunk.len())]);
                }
                // The script ended without a final frame: it could not create the files or start the unit.
                Some(FollowEvent::Exit(exit)) => {
                    let words = String::from_utf8_lossy(stderr.trim_ascii());
                    return Ok(Err(BatchError::Refused(format!("could not start ({exit}): {words}"))));
                }
                None => {
                    return Ok(Err(BatchError::Refused("the script that follows the batch ended unexpectedly".into())));
                }
            }
        }
    }
}

/// The progress of a batch across all connections.
#[derive(Default)]
struct Progress {
    /// How many bytes of the frames file were read.
    offset: usize,
    running: Option<usize>,
    done: usize,
    failure: Option<OpFailure>,
    stopped: Option<usize>,
    refused: Option<BatchError>,
}

impl Progress {
    /// Processes a frame. Returns the result of the batch after the last one.
    fn take(
        &mut self,
        frame: Frame,
        told: &mut impl FnMut(BatchEvent),
        ops: &[(String, u32)],
    ) -> Option<Result<(), BatchError>> {
        match frame {
            Frame::Start(op) => {
                self.running = Some(op);
                told(BatchEvent::Started(op));
            }
            Frame::Done { op, code: 0, .. } => {
                self.running = None;
                self.done = op + 1;
                told(BatchEvent::Done(op));
            }
            Frame::Done { op, code, tail } => {
                let limit = ops.get(op).map_or(0, |(_, seconds)| *seconds);
                let cause = match code {
                    // timeout(1) exits with 124. If it had to kill the process, the status is the same as after any other
                    // SIGKILL.
                    124 => format!("timed out after {limit} s"),
                    137 => "killed by signal KILL".to_owned(),
                    code => format!("exit status {code}"),
                };
                let tail = tail.lines().map(str::to_owned).collect();
                self.failure = Some(OpFailure { op, cause, tail });
            }
            Frame::Stopped(op) => self.stopped = Some(op),
            Frame::NotLocked => self.refused = Some(BatchError::NotLocked),
            Frame::Altered => return Some(Err(BatchError::Refused(ALTERED.to_owned()))),
            Frame::Refused(why) => self.refused = Some(BatchError::Refused(why)),
            Frame::Gone => return Some(Err(BatchError::Gone { done: self.done })),
            Frame::End { result, code, status } => {
                return Some(self.end(match result.as_str() {
                    "success" | "exit-code" => String::new(),
                    "oom-kill" => "killed: the node ran out of memory".into(),
                    _ => format!("the unit ended with {result} ({code} {status})"),
                }));
            }
        }
        None
    }

    fn end(&mut self, unit: String) -> Result<(), BatchError> {
        if let Some(failure) = self.failure.take() {
            return Err(BatchError::Op(failure));
        }
        if let Some(refused) = self.refused.take() {
            return Err(refused);
        }
        if let Some(op) = self.stopped {
            return Err(BatchError::Stopped(op));
        }
        match (self.running, unit.is_empty()) {
            (Some(op), _) => {
                let cause = if unit.is_empty() { "the unit ended unexpectedly".to_owned() } else { unit };
                Err(BatchError::Op(OpFailure { op, cause, tail: Vec::new() }))
            }
            (None, true) => Ok(()),
            (None, false) => Err(BatchError::Refused(unit)),
        }
    }
}
