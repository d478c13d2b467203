//! A scripted node for unit tests. It answers the expected requests in order and panics on any other.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use tokio::sync::mpsc;

use crate::model::{connection::ssh::SshTarget, value::mode::Mode};

use super::stream::{self, Events};
use super::{
    Attempt, Cause, Connector, Dial, Effect, Exit, Follow, FollowEvent, Held, Limits, Observe, Output, Probe, Script,
    Stream, TransportError,
};

/// An expected request and its answer.
#[derive(Debug)]
enum Expected {
    Observe(String, Result<Output, Cause>),
    Probe(String, Result<Output, Cause>),
    Run(String, Result<Output, Cause>),
    Follow(String, Vec<FollowEvent>),
    /// The lines that it writes, and whether it then ends.
    Hold(String, Vec<String>, bool),
    Dial(Dial, Vec<u8>),
    Upload(String, Result<(), Cause>),
}

/// A node with a list of expected requests. Dropping it with requests left panics.
#[derive(Debug)]
pub struct FakeNode {
    name: String,
    expected: Mutex<VecDeque<Expected>>,
    held: Mutex<Vec<mpsc::Receiver<Bytes>>>,
    uploads: Mutex<Vec<(String, Mode, Bytes)>>,
}

/// The answer of a script that exits with 0 and this output.
pub fn says(stdout: &str) -> Result<Output, Cause> {
    Ok(Output { stdout: stdout.into(), stderr: Vec::new(), exit: Exit::Code(0) })
}

/// The answer of a script that exits with this status and this standard error.
pub fn fails(code: u32, stderr: &str) -> Result<Output, Cause> {
    Ok(Output { stdout: Vec::new(), stderr: stderr.into(), exit: Exit::Code(code) })
}

impl FakeNode {
    /// A node without expected requests.
    pub fn new(name: &str) -> Self {
        Self { name: name.into(), expected: Mutex::default(), held: Mutex::default(), uploads: Mutex::default() }
    }

    /// Expects an observation script that contains `part`.
    pub fn on_observe(self, part: &str, answer: Result<Output, Cause>) -> Self {
        self.expect(Expected::Observe(part.into(), answer))
    }

    /// Expects a probe script that contains `part`.
    pub fn on_probe(self, part: &str, answer: Result<Output, Cause>) -> Self {
        self.expect(Expected::Probe(part.into(), answer))
    }

    /// Expects a script that makes changes and contains `part`.
    pub fn on_run(self, part: &str, answer: Result<Output, Cause>) -> Self {
        self.expect(Expected::Run(part.into(), answer))
    }

    /// Expects a followed script that contains `part`. Without a final [`FollowEvent::Exit`], the connection is lost. `NONCE`
    /// in the output is replaced with the script's own nonce, its word of 32 hex digits.
    pub fn on_follow(self, part: &str, events: Vec<FollowEvent>) -> Self {
        self.expect(Expected::Follow(part.into(), events))
    }

    /// Expects a held script that contains `part`, which writes these lines and runs until it is dropped.
    pub fn on_hold(self, part: &str, lines: &[&str]) -> Self {
        self.expect(Expected::Hold(part.into(), lines.iter().map(|line| format!("{line}\n")).collect(), false))
    }

    /// Expects a held script that contains `part`, which writes these lines and ends.
    pub fn on_short_hold(self, part: &str, lines: &[&str]) -> Self {
        self.expect(Expected::Hold(part.into(), lines.iter().map(|line| format!("{line}\n")).collect(), true))
    }

    /// Expects a stream, which returns these bytes and then ends.
    pub fn on_dial(self, to: Dial, bytes: &[u8]) -> Self {
        self.expect(Expected::Dial(to, bytes.into()))
    }

    /// Expects an upload to `path`.
    pub fn on_upload(self, path: &str, answer: Result<(), Cause>) -> Self {
        self.expect(Expected::Upload(path.into(), answer))
    }

    /// The uploaded files, in order.
    pub fn uploads(&self) -> Vec<(String, Mode, Bytes)> {
        lock(&self.uploads).clone()
    }

    fn expect(self, expected: Expected) -> Self {
        lock(&self.expected).push_back(expected);
        self
    }

    fn error(&self, cause: Cause) -> TransportError {
        TransportError::new(&self.name, "fake:22", cause)
    }

    fn next(&self, request: &str) -> Expected {
        let expected = lock(&self.expected).pop_front();
        expected.unwrap_or_else(|| panic!("node {} got an unexpected request:\n{request}", self.name))
    }

    fn panic_unexpected(&self, expected: &Expected, request: &str) -> ! {
        panic!("node {} expected {expected:?}, but got:\n{request}", self.name)
    }

    fn finished<T: Send + 'static>(&self, answer: Result<T, Cause>) -> Attempt<'_, T> {
        let answer = answer.map_err(|cause| self.error(cause));
        async { answer }.boxed()
    }

    fn events(&self, all: Vec<FollowEvent>) -> Events {
        let (sender, events) = stream::events();
        let ended = matches!(all.last(), Some(FollowEvent::Exit(_)));
        let lost = self.error(Cause::Lost { message: "the fake has no more events".into() });
        tokio::spawn(async move {
            for event in all {
                // The reader may be gone, as after a final frame.
                let _ = sender.send(event);
                // Let the test's other tasks react before the next event.
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
            if !ended {
                sender.fail(lost);
            }
        });
        events
    }
}

impl Drop for FakeNode {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            let left = lock(&self.expected);
            assert!(left.is_empty(), "node {} never got {left:?}", self.name);
        }
    }
}

impl Observe for FakeNode {
    fn observe<'a>(&'a self, script: &'a Script, _: Limits) -> Attempt<'a, Output> {
        match self.next(script.expose()) {
            Expected::Observe(part, answer) if script.expose().contains(&part) => self.finished(answer),
            expected => self.panic_unexpected(&expected, script.expose()),
        }
    }
}

impl Probe for FakeNode {
    fn probe<'a>(&'a self, script: &'a Script, _: Limits) -> Attempt<'a, Output> {
        match self.next(script.expose()) {
            Expected::Probe(part, answer) if script.expose().contains(&part) => self.finished(answer),
            expected => self.panic_unexpected(&expected, script.expose()),
        }
    }
}

impl Effect for FakeNode {
    fn run<'a>(&'a self, script: &'a Script, _: Limits) -> Attempt<'a, Output> {
        match self.next(script.expose()) {
            Expected::Run(part, answer) if script.expose().contains(&part) => self.finished(answer),
            expected => self.panic_unexpected(&expected, script.expose()),
        }
    }

    fn follow<'a>(&'a self, script: &'a Script, _: Duration) -> Attempt<'a, Follow> {
        match self.next(script.expose()) {
            Expected::Follow(part, events) if script.expose().contains(&part) => {
                let is_hex = |c: char| c.is_ascii_hexdigit();
                let nonce = script.expose().split(|c| !is_hex(c)).find(|word| word.len() == 32).unwrap_or_default();
                let events = events.into_iter().map(|event| match event {
                    FollowEvent::Stdout(text) => {
                        FollowEvent::Stdout(String::from_utf8_lossy(&text).replace("NONCE", nonce).into())
                    }
                    other => other,
                });
                self.finished(Ok(Follow(self.events(events.collect()))))
            }
            expected => self.panic_unexpected(&expected, script.expose()),
        }
    }

    fn hold<'a>(&'a self, script: &'a Script) -> Attempt<'a, Held> {
        match self.next(script.expose()) {
            Expected::Hold(part, lines, ends) if script.expose().contains(&part) => {
                let (input, beats) = mpsc::channel(8);
                let (sender, events) = stream::events();
                for line in lines {
                    sender.send(FollowEvent::Stdout(line.into())).expect("the lines of a test are few");
                }
                if ends {
                    sender.send(FollowEvent::Exit(Exit::Code(0))).expect("the lines of a test are few");
                } else {
                    // Runs until it is dropped, so the events must not end before the reader.
                    tokio::spawn(async move { sender.closed().await });
                }
                lock(&self.held).push(beats);
                self.finished(Ok(Held::new(input, events)))
            }
            expected => self.panic_unexpected(&expected, script.expose()),
        }
    }

    fn dial(&self, to: Dial) -> Attempt<'_, Stream> {
        match self.next(&format!("{to:?}")) {
            Expected::Dial(expected, bytes) if expected == to => {
                let (_, input) = tokio::io::simplex(64 << 10);
                let events = self.events(vec![FollowEvent::Stdout(bytes.into()), FollowEvent::Exit(Exit::Code(0))]);
                self.finished(Ok(Stream::new(input, events)))
            }
            expected => self.panic_unexpected(&expected, &format!("{to:?}")),
        }
    }

    fn upload<'a>(&'a self, path: &'a str, mode: Mode, content: Bytes) -> Attempt<'a, ()> {
        match self.next(&format!("upload of {path}")) {
            Expected::Upload(expected, answer) if expected == path => {
                lock(&self.uploads).push((path.into(), mode, content));
                self.finished(answer)
            }
            expected => self.panic_unexpected(&expected, &format!("upload of {path}")),
        }
    }
}

/// A connector to fake nodes by name. Other nodes are unreachable.
#[derive(Debug, Default)]
pub struct FakeConnector(BTreeMap<String, Arc<FakeNode>>);

impl FakeConnector {
    /// A connector for these nodes.
    pub fn to(nodes: impl IntoIterator<Item = FakeNode>) -> Self {
        Self(nodes.into_iter().map(|node| (node.name.clone(), Arc::new(node))).collect())
    }
}

impl Connector for FakeConnector {
    fn connect<'a>(&'a self, target: &'a SshTarget) -> Attempt<'a, Arc<dyn Effect>> {
        let node = self.0.get(&target.node).cloned();
        async move {
            match node {
                Some(node) => Ok(node as Arc<dyn Effect>),
                None => {
                    let cause = Cause::Unreachable { message: "No route to host".into() };
                    Err(TransportError::new(&target.node, &target.host, cause))
                }
            }
        }
        .boxed()
    }
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn answers_expected_requests() {
        let node = FakeNode::new("cp1").on_observe("uname", says("Linux\n")).on_hold("flock", &["held"]);
        let look: &dyn Observe = &node;
        let out = look.observe(&Script::new("uname -s"), Limits::default()).await.unwrap();
        assert_eq!(out.stdout, b"Linux\n");
        let mut held = node.hold(&Script::new("flock")).await.unwrap();
        assert_eq!(held.next_line().await.unwrap().as_deref(), Some("held"));
        assert!(held.beat());
    }

    #[tokio::test]
    #[should_panic(expected = "got an unexpected request")]
    async fn panics_on_unexpected_requests() {
        let node = FakeNode::new("cp1");
        let _ = node.run(&Script::new("reboot"), Limits::default()).await;
    }

    #[test]
    #[should_panic(expected = "never got")]
    fn panics_on_missing_requests() {
        drop(FakeNode::new("cp1").on_run("reboot", says("")));
    }
}
