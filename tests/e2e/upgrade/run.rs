//! One run of `kbootstrap upgrade` that can be killed after a certain event.

use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::lab::{Lab, running::Running};

/// The time limit for one run.
const RUN: Duration = Duration::from_secs(7200);

/// This long after this step of this node is complete.
pub struct Moment<'a> {
    pub node: &'a str,
    pub step: &'a str,
    pub delay: Duration,
}

/// A run that has ended.
pub struct Upgrade {
    /// The index of the moment when it was killed.
    pub killed: Option<usize>,
    pub code: Option<i32>,
    pub seconds: f64,
    pub stderr: String,
    /// The node, the id and the duration in seconds of each completed step.
    steps: Vec<(String, String, f64)>,
}

impl Upgrade {
    pub fn run(lab: &Lab, to: &str, moments: &[Moment<'_>]) -> Self {
        let began = Instant::now();
        let inventory = lab.inventory().display().to_string();
        let mut run = Running::start(lab, &["upgrade", &inventory, "--yes", "--to", to]);
        let mut killed = None;
        run.until(RUN, |event| {
            let node = event["owner"]["node"].as_str();
            let done = event["event"] == "step-finished" && event["outcome"] == "changed";
            if event["event"] == "failed" || event["event"] == "run-finished" {
                println!("  {event}");
            }
            killed =
                moments.iter().position(|moment| done && Some(moment.node) == node && event["step"] == moment.step);
            killed.is_some()
        });
        let seen = std::mem::take(&mut run.seen);
        let (code, stderr) = match killed {
            Some(index) => {
                thread::sleep(moments[index].delay);
                (None, run.kill())
            }
            None => {
                let ended = run.end(RUN);
                (ended.code, ended.stderr)
            }
        };
        let steps = seen.iter().filter(|event| event["event"] == "step-finished" && event["outcome"] == "changed");
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let seconds = |event: &Value| event["seconds"].as_f64().unwrap_or(0.0);
        let steps = steps.map(|event| (text(&event["owner"]["node"]), text(&event["step"]), seconds(event))).collect();
        Self { killed, code, seconds: began.elapsed().as_secs_f64(), stderr, steps }
    }

    /// The seconds spent waiting for pods to leave and for nodes to become healthy.
    pub fn waited(&self) -> f64 {
        let waits = ["upgrade.drain", "upgrade.healthy", "upgrade.server-healthy"];
        self.steps.iter().filter(|(_, step, _)| waits.contains(&step.as_str())).map(|(.., seconds)| seconds).sum()
    }

    pub fn drains(&self, node: &str) -> usize {
        self.steps.iter().filter(|(owner, step, _)| owner == node && step == "upgrade.drain").count()
    }
}
