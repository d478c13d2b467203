//! The connection, a node's power, its disk or a service fails during `up`. Everything unaffected continues, and the rest
//! fails in bounded time with an error that names the node and the step. Then the same `up` converges.

use std::fs;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::lab::{
    Lab, Shape,
    running::{Running, is},
};

const RUN: Duration = Duration::from_secs(480);

fn wait_for(run: &mut Running, kind: &str, owner: &str, step: &str) {
    let found = run.until(RUN, |event| is(event, kind, owner, step));
    assert!(found, "no {kind} of {owner} {step}: {:?}", run.seen.iter().rev().take(3).collect::<Vec<_>>());
}

/// Ends all SSH connections between the operator and the node, like a restart of sshd in the worst case.
fn drop_connections(lab: &Lab, node: &str) {
    lab.lab("enter", &[node, "pkill", "-9", "-f", "^sshd: ubuntu"]);
}

/// What happens to a node during an op.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Fault {
    /// Its connections are lost, but new ones work.
    Dropped,
    /// Its network is down for 40 s.
    Cut,
    /// Its power is off for 10 s.
    Power,
}

/// When it happens: during apt, init and join.
const MOMENTS: [(&str, &str); 3] =
    [("w1", "packages.install"), ("cp1", "kubernetes.init"), ("cp3", "kubernetes.control-plane")];

/// One run with these faults at these moments. Lost connections don't fail anything. A node that loses its power fails
/// alone, except during init, because there is no cluster to join without it. The same command converges afterwards.
fn up_with_faults(lab: &Lab, faults: [Fault; 3]) {
    println!("faults: {faults:?}");
    let mut run = Running::up(lab, &[]);
    let failures = std::thread::scope(|scope| {
        for ((node, step), fault) in MOMENTS.into_iter().zip(faults) {
            if !run.until(RUN, |event| is(event, "op-started", node, step) || event["event"] == "run-finished")
                || run.seen.last().is_some_and(|event| event["event"] == "run-finished")
            {
                break;
            }
            if node == "w1" {
                // After preflight, the other worker's disk becomes full.
                scope.spawn(|| lab.fill("w2"));
            }
            scope.spawn(move || match fault {
                Fault::Dropped => drop_connections(lab, node),
                Fault::Cut => {
                    lab.cut_from(node, "lab");
                    std::thread::sleep(Duration::from_secs(40));
                    lab.heal(node);
                }
                Fault::Power => {
                    lab.kill(node);
                    std::thread::sleep(Duration::from_secs(10));
                    lab.start(node);
                }
            });
        }
        let began = Instant::now();
        let (code, failures) = finish(run);
        println!("ended with {code:?} {:.0} s after the last fault", began.elapsed().as_secs_f32());
        assert!(matches!(code, Some(1 | 4)), "w2 has no room");
        failures
    });
    assert!(failures.iter().any(|failure| failure.starts_with("w2 ")), "{failures:?}");
    for ((node, step), fault) in MOMENTS.into_iter().zip(faults) {
        let failed = failures.iter().any(|failure| failure.starts_with(&format!("{node} {step}")));
        assert!(!failed || fault == Fault::Power, "{node} {fault:?}: {failures:?}");
    }
    lab.unfill("w2");
    Running::up(lab, &[]).end(RUN).with(0);
    lab.assert_converged();
}

/// Lost connections, a network that is down for 40 s, and a power failure, during apt, init and join.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn outages_fail_only_the_affected_nodes() {
    let lab = Lab::up("outages", Shape::of(3, 2));
    let mut faults = [Fault::Cut, Fault::Dropped, Fault::Power];
    let inventory = fs::read_to_string(lab.inventory()).expect("an inventory");
    for round in 0..3 {
        if round > 0 {
            lab.start_over(&inventory);
        }
        up_with_faults(&lab, faults);
        faults.rotate_right(1);
    }
}

/// How the run ended, and what failed: `node step: cause`.
#[track_caller]
fn finish(mut run: Running) -> (Option<i32>, Vec<String>) {
    run.until(RUN, |event| event["event"] == "run-finished");
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let failures: Vec<String> = run
        .seen
        .iter()
        .filter(|event| event["event"] == "failed")
        .map(|event| {
            let failure = &event["failure"];
            let words =
                failure["stderr"].as_array().map(|lines| lines.iter().map(&text).collect::<Vec<_>>().join(" | "));
            format!(
                "{} {}: {} {}",
                text(&event["owner"]["node"]),
                text(&failure["step"]),
                text(&failure["cause"]),
                words.unwrap_or_default()
            )
        })
        .collect();
    let ended = run.end(Duration::from_secs(60));
    println!("failed: {failures:#?}\n{}", ended.stderr);
    (ended.code, failures)
}

/// A node hangs, and a registry accepts connections but never responds. The run must end in bounded time and complete the
/// other nodes.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn hanging_node_does_not_stop_the_others() {
    let lab = Lab::up("hangs", Shape::of(1, 3));
    let mut run = Running::up(&lab, &[]);
    // After preflight: a node that hangs earlier is reported before anything changes.
    wait_for(&mut run, "op-started", "w2", "packages.install");
    lab.pause("w1");
    // systemd listens, but nothing ever accepts the connection.
    let hang = "sudo sh -c 'systemd-run --quiet --unit=hang --socket-property=ListenStream=127.0.0.9:443 sleep infinity \
                && echo 127.0.0.9 registry.k8s.io >> /etc/hosts'";
    lab.ssh("w2", hang).success();
    let began = Instant::now();
    let (code, failures) = finish(run);
    println!("ended {:.0} s after w1 froze", began.elapsed().as_secs_f32());
    assert_eq!(code, Some(4), "the others are done");
    for node in ["w1 ", "w2 runtime.images"] {
        assert!(failures.iter().any(|failure| failure.starts_with(node)), "{failures:?}");
    }
    lab.resume("w1");
    lab.ssh("w2", "sudo sed -i /127.0.0.9/d /etc/hosts").success();
    Running::up(&lab, &[]).end(RUN).with(0);
    lab.assert_converged();
}
