//! Runs one remote command in one channel.

use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use russh::client::Msg;
use russh::{ChannelMsg, ChannelReadHalf, ChannelWriteHalf, Sig};
use tokio::io::{AsyncReadExt, ReadHalf, SimplexStream};
use tokio::sync::mpsc;
use tokio::time::Instant;

use crate::model::value::secret::Secret;
use crate::transport::{Cause, Exit, Stage};

use super::handler::Seen;
use super::preamble::Preamble;
use super::remote::Remote;
use super::sink::Sink;

/// How many bytes of standard error to keep for the message of a timeout.
const TAIL: usize = 2048;

/// The content of standard input: first these bytes, then the rest.
pub(super) struct Input {
    pub(super) first: Vec<Bytes>,
    pub(super) then: Then,
}

/// What follows on standard input.
pub(super) enum Then {
    /// Nothing.
    End,
    /// Messages, until their sender is dropped.
    Messages(mpsc::Receiver<Bytes>),
    /// Bytes, until the writer is shut down or dropped.
    Stream(ReadHalf<SimplexStream>),
}

/// A remote command and its limits.
pub(super) struct Command {
    pub(super) remote: Remote,
    pub(super) password: Option<Secret<String>>,
    pub(super) input: Input,
    /// `None` for no limit.
    pub(super) timeout: Option<Duration>,
}

/// The progress of a command, reported by the reader of its outputs to the writer of its input.
enum Progress {
    Asked,
    Started,
}

/// Runs a command until it ends, exceeds a limit, or its caller is gone. The caller closes the channel.
pub(super) async fn drive(
    incoming: &mut ChannelReadHalf,
    outgoing: &ChannelWriteHalf<Msg>,
    command: Command,
    sink: &mut Sink,
    seen: &Seen,
) -> Result<Exit, Cause> {
    let mut run = Run::new(&command);
    let deadline = command.timeout.map(|timeout| Instant::now() + timeout);
    let (progress, heard) = mpsc::unbounded_channel();
    let line = command.remote.command.clone();
    let mut feeding = pin!(async {
        // A failed write means a lost connection, which the reading side reports with its reason.
        let _ = outgoing.exec(true, line).await;
        feed(outgoing, command.password, command.input, heard).await
    });
    let mut fed = false;
    loop {
        tokio::select! {
            message = incoming.wait() => match message {
                Some(ChannelMsg::Close) | None => return run.end(seen),
                Some(message) => run.take(message, sink, &progress)?,
            },
            () = &mut feeding, if !fed => fed = true,
            () = sink.abandoned() => return Err(Cause::Lost { message: "its caller is gone".into() }),
            () = sleep_until(deadline) => {
                let after = command.timeout.unwrap_or_default();
                return Err(Cause::Timeout { stage: Stage::Command, after, stderr: run.words() });
            }
        }
    }
}

async fn sleep_until(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => tokio::time::sleep_until(deadline).await,
        None => std::future::pending().await,
    }
}

/// Writes standard input: the password if sudo asks for it, then the rest, then the end.
async fn feed(
    outgoing: &ChannelWriteHalf<Msg>,
    password: Option<Secret<String>>,
    input: Input,
    mut heard: mpsc::UnboundedReceiver<Progress>,
) {
    if let Some(password) = password {
        // Without a prompt, sudo needs no password, and the shell would run it as a command.
        while let Some(Progress::Asked) = heard.recv().await {
            let line = Bytes::from(format!("{}\n", password.expose()));
            if outgoing.data_bytes(line).await.is_err() {
                return;
            }
        }
    }
    for part in input.first {
        if outgoing.data_bytes(part).await.is_err() {
            return;
        }
    }
    match input.then {
        Then::End => {}
        Then::Messages(mut messages) => {
            while let Some(message) = messages.recv().await {
                if outgoing.data_bytes(message).await.is_err() {
                    return;
                }
            }
        }
        Then::Stream(stream) => send(stream, outgoing).await,
    }
    let _ = outgoing.eof().await;
}

/// Sends the bytes of a stream until its writer is shut down or the connection is lost.
pub(super) async fn send(mut stream: ReadHalf<SimplexStream>, outgoing: &ChannelWriteHalf<Msg>) {
    let mut buffer = vec![0; 32 << 10];
    while let Ok(len @ 1..) = stream.read(&mut buffer).await {
        if outgoing.data_bytes(Bytes::copy_from_slice(&buffer[..len])).await.is_err() {
            return;
        }
    }
}

/// What is known about a running command.
struct Run {
    stdout: Preamble,
    stderr: Preamble,
    /// The end of standard error.
    tail: Vec<u8>,
    prompt: Option<String>,
    asked: bool,
    /// Whether the command uses sudo.
    by_sudo: bool,
    eof: bool,
    exit: Option<Exit>,
}

impl Run {
    fn new(command: &Command) -> Self {
        let mark = &command.remote.mark;
        Self {
            stdout: Preamble::until(mark),
            stderr: Preamble::until(mark),
            tail: Vec::new(),
            prompt: command.remote.prompt.clone(),
            asked: false,
            by_sudo: command.remote.command.starts_with("exec sudo "),
            eof: false,
            exit: None,
        }
    }

    /// Processes one message of the channel.
    fn take(
        &mut self,
        message: ChannelMsg,
        sink: &mut Sink,
        progress: &mpsc::UnboundedSender<Progress>,
    ) -> Result<(), Cause> {
        match message {
            ChannelMsg::Data { data } => {
                let before = self.stdout.has_started();
                let data = self.stdout.pass(data);
                if !before && self.stdout.has_started() {
                    let _ = progress.send(Progress::Started);
                }
                sink.stdout(data)?;
            }
            ChannelMsg::ExtendedData { data, .. } => {
                let data = self.stderr.pass(data);
                self.tail.extend_from_slice(&data);
                let excess = self.tail.len().saturating_sub(TAIL);
                self.tail.drain(..excess);
                self.answer_prompt(progress)?;
                sink.stderr(data)?;
            }
            ChannelMsg::ExitStatus { exit_status } => self.exit = Some(Exit::Code(exit_status)),
            ChannelMsg::ExitSignal { signal_name, error_message, .. } => {
                let name = match signal_name {
                    Sig::Custom(name) => name,
                    known => format!("{known:?}"),
                };
                self.exit = Some(Exit::Signal { name, message: error_message });
            }
            ChannelMsg::Eof => self.eof = true,
            ChannelMsg::Failure => {
                return Err(Cause::ChannelRefused { message: "it doesn't run commands for this user".into() });
            }
            _ => {}
        }
        Ok(())
    }

    /// Sends the password at the first prompt. A second prompt means that it is wrong: sudo would read further attempts from
    /// our input and count each one against the user.
    fn answer_prompt(&mut self, progress: &mpsc::UnboundedSender<Progress>) -> Result<(), Cause> {
        let Some(prompt) = &self.prompt else { return Ok(()) };
        match self.stderr.count(prompt) {
            0 => Ok(()),
            1 => {
                if !std::mem::replace(&mut self.asked, true) {
                    let _ = progress.send(Progress::Asked);
                }
                Ok(())
            }
            _ => Err(Cause::Sudo { message: self.words() }),
        }
    }

    /// The end of standard error without our own prompts: the script's output, or why it didn't start.
    fn words(&self) -> String {
        let noise = self.stderr.noise();
        let text = if self.stderr.has_started() { &self.tail } else { &noise[noise.len().saturating_sub(TAIL)..] };
        let text = String::from_utf8_lossy(text);
        match &self.prompt {
            Some(prompt) => text.replace(prompt, "").trim().to_owned(),
            None => text.trim().to_owned(),
        }
    }

    /// The channel was closed, by the server or because the connection was lost.
    fn end(&mut self, seen: &Seen) -> Result<Exit, Cause> {
        // If the outputs didn't end properly, they may be truncated, whatever the exit status is.
        let Some(exit) = self.exit.take().filter(|_| self.eof) else {
            return Err(seen.lost("the server ended the command without an exit status"));
        };
        if self.stdout.has_started() {
            return Ok(exit);
        }
        let mut words = self.words();
        if self.by_sudo && words.contains("sudo") {
            return Err(Cause::Sudo { message: words });
        }
        if words.is_empty() {
            words = String::from_utf8_lossy(self.stdout.noise().trim_ascii()).into_owned();
        }
        Err(Cause::NotStarted { exit, words })
    }
}
