//! The program while it runs: its events as they arrive, and ways to end it.

use std::io::{BufRead, BufReader, Read};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use serde_json::Value;

use super::Lab;

/// A running `kbootstrap … --output json`. It's killed when dropped.
pub struct Running {
    child: Child,
    events: Receiver<Value>,
    stderr_reader: Option<JoinHandle<String>>,
    /// All events so far, in order.
    pub seen: Vec<Value>,
}

/// How a run ended by itself.
#[derive(Debug)]
pub struct Ended {
    pub code: Option<i32>,
    pub stderr: String,
    /// Its events that report a failure.
    failures: Vec<String>,
}

impl Ended {
    /// # Panics
    /// If the run didn't end with `code`. The message has its output and its failures.
    #[track_caller]
    pub fn with(self, code: i32) -> String {
        assert_eq!(self.code, Some(code), "{}{}", self.stderr, self.failures.join("\n"));
        self.stderr
    }
}

impl Running {
    /// Starts the program on the lab's network.
    pub fn start(lab: &Lab, arguments: &[&str]) -> Running {
        Running::of(Running::command(lab, arguments).spawn().expect("the program starts"))
    }

    /// Starts `up --yes` with the lab's inventory and more options.
    pub fn up(lab: &Lab, more: &[&str]) -> Running {
        let inventory = lab.inventory().display().to_string();
        Running::start(lab, &[&["up", &inventory, "--yes"], more].concat())
    }

    /// The command that [`start`](Self::start) runs, with empty standard input.
    pub fn command(lab: &Lab, arguments: &[&str]) -> Command {
        let mut command = lab.command(env!("CARGO_BIN_EXE_kbootstrap"));
        command.args(arguments).args(["--output", "json"]);
        command.env("XDG_STATE_HOME", lab.state_home());
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    /// Wraps a program that was started with both outputs piped.
    pub fn of(mut child: Child) -> Running {
        let (sender, events) = channel();
        let stdout = BufReader::new(child.stdout.take().expect("it is piped"));
        std::thread::spawn(move || {
            for line in stdout.lines().map_while(Result::ok) {
                if let Ok(event) = serde_json::from_str(&line)
                    && sender.send(event).is_err()
                {
                    return;
                }
            }
        });
        let mut stderr = child.stderr.take().expect("it is piped");
        let stderr_reader = std::thread::spawn(move || {
            let mut bytes = Vec::new();
            let _ = stderr.read_to_end(&mut bytes);
            String::from_utf8_lossy(&bytes).into_owned()
        });
        Running { child, events, stderr_reader: Some(stderr_reader), seen: Vec::new() }
    }

    /// Waits for an event. Returns false if the run ended or the time was up first.
    pub fn until(&mut self, limit: Duration, mut wanted: impl FnMut(&Value) -> bool) -> bool {
        let end = Instant::now() + limit;
        loop {
            match self.events.recv_timeout(end.saturating_duration_since(Instant::now())) {
                Ok(event) => {
                    let found = wanted(&event);
                    self.seen.push(event);
                    if found {
                        return true;
                    }
                }
                Err(RecvTimeoutError::Disconnected | RecvTimeoutError::Timeout) => return false,
            }
        }
    }

    /// Sends it a signal by name: `STOP`.
    pub fn signal(&self, name: &str) {
        let pid = self.child.id().to_string();
        let sent = Command::new("kill").args([&format!("-{name}"), &pid]).status().expect("kill runs");
        assert!(sent.success(), "{name}");
    }

    /// Runs `kill -9` on it and returns its output.
    pub fn kill(mut self) -> String {
        let _ = self.child.kill();
        let _ = self.child.wait();
        self.take_stderr()
    }

    /// Waits until its standard error is closed, and returns it. Later calls return nothing.
    fn take_stderr(&mut self) -> String {
        self.stderr_reader.take().map(|reader| reader.join().unwrap_or_default()).unwrap_or_default()
    }

    /// Waits until it ends.
    ///
    /// # Panics
    /// If it doesn't end in time.
    pub fn end(mut self, limit: Duration) -> Ended {
        let began = Instant::now();
        loop {
            while let Ok(event) = self.events.try_recv() {
                self.seen.push(event);
            }
            if let Some(status) = self.child.try_wait().expect("a child can be asked") {
                let stderr = self.take_stderr();
                // Events that arrived between the last check and its end.
                while let Ok(event) = self.events.recv() {
                    self.seen.push(event);
                }
                let failures = self.seen.iter().filter(|event| event["event"] == "failed");
                return Ended { code: status.code(), stderr, failures: failures.map(Value::to_string).collect() };
            }
            if began.elapsed() > limit {
                let last = self.seen.iter().rev().take(5).map(Value::to_string).collect::<Vec<_>>().join("\n");
                panic!(
                    "it has not ended after {} s; its last events were\n{last}\nand it said\n{}",
                    limit.as_secs(),
                    {
                        let _ = self.child.kill();
                        self.take_stderr()
                    }
                );
            }
            std::thread::sleep(Duration::from_millis(50));
        }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        // A run that is refused has no events, so only this says why a test waited in vain.
        if std::thread::panicking() && self.stderr_reader.is_some() {
            eprintln!("the run said:\n{}", self.take_stderr());
        }
    }
}

/// Whether an event is the start (`op-started`) or end (`op-finished`) of an op in a step of an owner (`cp1`, `cluster`).
pub fn is(event: &Value, kind: &str, owner: &str, step: &str) -> bool {
    let whose = event["owner"]["node"].as_str().or(event["owner"].as_str());
    event["event"] == kind && whose == Some(owner) && event["step"] == step
}

/// Whether an event is the start or end of an op.
pub fn is_boundary(event: &Value) -> bool {
    event["event"] == "op-started" || event["event"] == "op-finished"
}
