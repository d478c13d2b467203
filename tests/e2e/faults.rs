//! Kill the program anywhere, damage what is unfinished, and run `up` again: the result is always the same healthy cluster.
//!
//! Many faults share one cluster. Each run is stopped a little later, and the last one completes. To repeat a sequence of
//! faults, set `KBOOTSTRAP_TEST_SEED` to the printed seed.

use std::fs;
use std::time::{Duration, Instant};

use rand::{Rng, SeedableRng, rngs::StdRng};
use serde_json::Value;

use crate::lab::{
    Lab, Shape, long,
    running::{Running, is, is_boundary},
    seed,
};

const RUN: Duration = Duration::from_secs(600);

/// Runs `up` until it succeeds, as a user would: it fails while an API server is still starting.
#[track_caller]
fn converge(lab: &Lab) {
    let began = Instant::now();
    Running::up(lab, &[]).end(RUN).with(0);
    eprintln!("  converged in {:.1} s", began.elapsed().as_secs_f32());
    lab.assert_converged();
}

/// How many op boundaries a run would have now.
fn boundaries(lab: &Lab) -> usize {
    let inventory = lab.inventory().display().to_string();
    let plan: Value = serde_json::from_str(&lab.kbootstrap(&["plan", &inventory, "--output", "json"]).stdout)
        .expect("a plan is JSON");
    let chains = plan["chains"].as_array().expect("chains");
    let steps = chains.iter().flat_map(|chain| chain["steps"].as_array().expect("steps"));
    2 * steps.map(|step| step["ops"].as_array().map_or(0, Vec::len)).sum::<usize>()
}

/// When a run is killed.
enum Point {
    /// After this many op boundaries.
    Boundary(usize),
    /// This long after its start.
    Moment(Duration),
    /// This long after the first of these events (event, owner, step).
    Event(&'static [(&'static str, &'static str, &'static str)], Duration),
}

/// Events after the preparation. The first control plane runs everything up to init in one batch, so if a run is killed
/// during that batch, the next one finds init complete.
const MILESTONES: &[(&str, &str, &str)] = &[
    ("op-started", "cp1", "kubernetes.init"),
    ("op-finished", "cp1", "kubernetes.init"),
    ("op-started", "cp2", "kubernetes.join"),
    ("op-started", "cp2", "kubernetes.control-plane"),
    ("op-finished", "cp2", "kubernetes.control-plane"),
    ("op-started", "cp3", "kubernetes.control-plane"),
    ("op-started", "cluster", "cluster.network"),
    ("op-finished", "cp3", "kubernetes.control-plane"),
    ("op-started", "cluster", "cluster.coredns"),
    ("op-started", "cluster", "cluster.tokens"),
    ("op-started", "cluster", "cluster.health-check"),
];

/// Starts a run and kills it at this point. Returns false if the run ended first.
fn kill_at(lab: &Lab, point: &Point) -> bool {
    let mut run = Running::up(lab, &[]);
    let reached = match point {
        Point::Boundary(number) => {
            let mut left = *number;
            run.until(RUN, |event| {
                left -= usize::from(is_boundary(event));
                left == 0
            })
        }
        Point::Moment(moment) => {
            std::thread::sleep(*moment);
            true
        }
        Point::Event(wanted, delay) => {
            let wanted = |event: &Value| wanted.iter().any(|(kind, owner, step)| is(event, kind, owner, step));
            let reached = run.until(RUN, wanted);
            std::thread::sleep(*delay);
            reached
        }
    };
    let what = match point {
        Point::Boundary(number) => format!("boundary {number}"),
        Point::Moment(moment) => format!("{:.1} s", moment.as_secs_f32()),
        Point::Event(_, delay) => format!("a milestone + {:.1} s", delay.as_secs_f32()),
    };
    let last = run.seen.last().map(Value::to_string).unwrap_or_default();
    let stderr = run.kill();
    eprintln!("  killed at {what} (reached: {reached}): {last} {}", stderr.lines().last().unwrap_or_default());
    lab.record(&["up"]);
    reached
}

/// Kills runs between ops and at random times, from the first op to the final health check.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn up_resumes_after_kills_at_any_time() {
    let mut random = StdRng::seed_from_u64(seed());
    let lab = Lab::up("faults-killed", Shape::of(3, 1));
    let inventory = fs::read_to_string(lab.inventory()).expect("an inventory");
    let mut points = 0;
    loop {
        let left = boundaries(&lab);
        points += usize::from(kill_at(&lab, &Point::Boundary(random.random_range(1..(left / 3).max(2)))));
        points += usize::from(kill_at(&lab, &Point::Moment(Duration::from_millis(random.random_range(1000..9000)))));
        for first in (0..MILESTONES.len()).step_by(if long() { 1 } else { 2 }) {
            // Events of completed steps don't occur again, so take the first of those that are left.
            let delay = Duration::from_millis(random.random_range(0..1500));
            if !kill_at(&lab, &Point::Event(&MILESTONES[first..], delay)) {
                break;
            }
            points += 1;
        }
        converge(&lab);
        if !long() || points >= 25 {
            break;
        }
        lab.start_over(&inventory);
    }
    assert!(points >= 5, "only {points} points were reached");
    eprintln!("  {points} points");
}
