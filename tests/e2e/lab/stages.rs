//! Many checks on one cluster, each with a result of its own.

use std::any::Any;
use std::io::{Write, stderr};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::time::Instant;

/// Each stage begins with the cluster that the one before has left. So after a failure, the others are only listed.
#[must_use = "`end` fails the test"]
pub struct Stages {
    cluster: &'static str,
    failure: Option<Box<dyn Any + Send>>,
    /// The stage to continue with, until it's reached.
    first: Option<String>,
}

/// The stage that continues on the lab of a failed test.
pub fn continued() -> Option<String> {
    std::env::var("KBOOTSTRAP_TEST_FROM").ok()
}

impl Stages {
    pub fn on(cluster: &'static str) -> Self {
        Self { cluster, failure: None, first: continued() }
    }

    pub fn stage(mut self, name: &str, work: impl FnOnce()) -> Self {
        self.first.take_if(|first| first == name);
        let result = if self.failure.is_some() || self.first.is_some() {
            "not run".to_owned()
        } else {
            let began = Instant::now();
            self.failure = catch_unwind(AssertUnwindSafe(work)).err();
            format!("{} {:4} s", if self.failure.is_some() { "FAILED" } else { "ok    " }, began.elapsed().as_secs())
        };
        // Unlike `eprintln!`, this is also shown if the test passes. `tests/run` repeats these lines.
        let line = format!("\nstage {:<58} {result}\n", format!("{}: {name}", self.cluster));
        stderr().write_all(line.as_bytes()).expect("standard error is open");
        self
    }

    /// A stage that runs only with `--long`. The following stages must work with and without it.
    pub(crate) fn long_stage(self, name: &str, work: impl FnOnce()) -> Self {
        if super::long() { self.stage(name, work) } else { self }
    }

    /// # Panics
    /// If a stage has failed.
    pub fn end(self) {
        assert_eq!(self.first, None, "there is no such stage");
        if let Some(failure) = self.failure {
            resume_unwind(failure);
        }
    }
}
