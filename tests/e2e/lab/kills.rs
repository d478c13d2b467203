//! Kills a command repeatedly and resumes it by running it again.

use std::time::{Duration, Instant};

use super::{
    Lab,
    running::{Running, is},
};

/// The time limit for one run.
const RUN: Duration = Duration::from_secs(600);

/// A moment in a run: `op-started`, `op-finished` or `step-finished`; the owner (`cp1`, `cluster`); the step.
pub type Moment = (&'static str, &'static str, &'static str);

/// Runs the command repeatedly, and kills it with `kill -9` at each of these moments. The last run must complete. Every
/// moment must be reached.
#[track_caller]
pub fn through_kills(lab: &Lab, arguments: &[&str], kills: &[Moment]) {
    let missed = killed(lab, arguments, kills);
    assert!(missed.is_empty(), "never reached: {missed:?}");
}

/// Like [`through_kills`], but some moments may be missed, because work continues on the nodes after a kill.
#[track_caller]
pub fn through_most_kills(lab: &Lab, arguments: &[&str], kills: &[Moment]) {
    let missed = killed(lab, arguments, kills);
    assert!(missed.len() < 2.min(kills.len()), "too many moments missed: {missed:?}");
}

/// Like [`through_kills`], but returns the moments that no run reached.
#[track_caller]
pub fn killed(lab: &Lab, arguments: &[&str], kills: &[Moment]) -> Vec<Moment> {
    let mut left = kills.to_vec();
    let began = Instant::now();
    loop {
        let mut run = Running::start(lab, arguments);
        let mut at = None;
        run.until(RUN, |event| {
            at = left.iter().position(|(kind, owner, step)| is(event, kind, owner, step));
            at.is_some()
        });
        let Some(at) = at else {
            run.end(RUN).with(0);
            break;
        };
        run.kill();
        lab.record(arguments);
        let (kind, owner, step) = left.remove(at);
        println!("  killed at {kind} of {step} on {owner}, {:.0} s", began.elapsed().as_secs_f32());
    }
    let done = kills.len() - left.len();
    println!("  {} in {:.0} s with {done} kills", arguments[..2].join(" "), began.elapsed().as_secs_f32());
    left
}
