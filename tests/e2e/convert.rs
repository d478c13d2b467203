//! `etcd convert` moves etcd into a service while the cluster keeps running, and keeps the same members. If it's killed,
//! the same command resumes it. Until it's complete, all other changes are refused.

use std::fs;
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::lab::running::{Running, is};
use crate::lab::{CONTROL_PLANES, Lab, Shape, probe::Prober, until};

/// The time limit for one run.
const RUN: Duration = Duration::from_secs(900);

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn etcd_conversion_keeps_the_cluster_available() {
    let lab = Lab::formed("convert");
    let inventory = lab.inventory().display().to_string();
    let before = fs::read_to_string(&inventory).expect("an inventory");
    let members = members(&lab);
    lab.kubectl("cp1", "create configmap before --from-literal=a=b").success();
    let plan = lab.kbootstrap(&["etcd", "convert", &inventory, "--plan"]).success();
    assert!(plan.contains("can't be converted back"), "{plan}");
    assert_eq!(lab.kbootstrap(&["plan", &inventory, "--exit-code"]).code, Some(0), "showing it changed something");
    let unconfirmed = lab.kbootstrap(&["etcd", "convert", &inventory]);
    assert!(!unconfirmed.ok() && unconfirmed.stderr.contains("--yes"), "it asks: {unconfirmed}");

    let prober = Prober::start(&lab, "w1");
    let began = Instant::now();
    // During a takeover. Its batch finishes on the node.
    let first = start_and_kill(&lab, is_takeover, Duration::from_secs(1));
    assert_others_refused(&lab, &inventory);
    // Right after another takeover.
    let second = start_and_kill(
        &lab,
        |event| {
            event["event"] == "step-finished" && event["outcome"] == "changed" && event["step"] == "convert.etcd-member"
        },
        Duration::ZERO,
    );
    assert_ne!(first, second, "it started over");
    assert_others_refused(&lab, &inventory);
    convert(&lab).with(0);
    println!("  converted in {:.0} s with two kills", began.elapsed().as_secs_f32());
    prober.assert_available(150);

    assert_converted(&lab, &CONTROL_PLANES);
    assert_eq!(self::members(&lab), members, "its membership has changed");
    let text = fs::read_to_string(&inventory).expect("an inventory");
    assert!(text.contains("layout = \"service\"") && text.starts_with(before.trim_end()), "{text}");
    let kept = lab.kubectl("cp1", "get configmap before -o 'jsonpath={.data.a}'").success();
    assert_eq!(kept, "b");
    let pods = lab.kubectl("cp1", "-n kube-system get pods -l component=etcd -o name").success();
    assert_eq!(pods, "");
    let again = lab.kbootstrap(&["etcd", "convert", &inventory]);
    assert!(again.ok(), "nothing is left to do, and nothing to ask: {again}");
    // The new layout also works with `certs renew`, which restarts all members once more.
    let renewed = lab.kbootstrap(&["certs", "renew", &inventory, "--yes"]);
    assert!(renewed.ok(), "{renewed}");
    assert_converted(&lab, &CONTROL_PLANES);
}

/// Two members are worse than one, so a witness joins.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn conversion_with_two_control_planes_adds_a_witness() {
    let lab = Lab::formed("convert-two");
    let inventory = lab.inventory().display().to_string();
    let removed = lab.kbootstrap(&["node", "remove", &inventory, "cp3", "--yes", "--delete-local-data"]);
    assert!(removed.ok(), "{removed}");
    let prober = Prober::start(&lab, "w2");
    convert(&lab).with(0);
    // There is no quorum while one of the two restarts, so some requests may fail.
    for probes in prober.end() {
        println!("  {}: {} of {} failed", probes.name, probes.failed, probes.asked);
        assert!(probes.asked >= 100 && probes.failed * 5 < probes.asked, "{probes:?}");
    }
    assert_converted(&lab, &["cp1", "cp2"]);
    let members = members(&lab);
    let named = |name: &str| members.iter().any(|member| member.contains(&format!("\"{name}\"")));
    assert!(members.len() == 3 && named("cp1") && named("cp2") && (named("w1") || named("w2")), "{members:?}");
}

/// With a single member, the API is down during the takeover. If the power fails at that moment, it stays down.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn conversion_resumes_after_a_power_failure() {
    let lab = Lab::up("convert-one", Shape::of(1, 1));
    let inventory = lab.inventory().display().to_string();
    let up = lab.kbootstrap(&["up", &inventory, "--yes"]);
    assert!(up.ok(), "{up}");
    let members = members(&lab);
    lab.kubectl("cp1", "create configmap before --from-literal=a=b").success();
    let mut run = start(&lab);
    assert!(run.until(RUN, is_takeover), "{:?}", run.seen.last());
    // The manifest has been moved away, but its pod may still be stopping.
    until("the member is being taken over", Duration::from_secs(30), || {
        lab.ssh("cp1", "test -e /etc/kubernetes/etcd.yaml.kbootstrap").ok()
    });
    lab.kill("cp1");
    run.kill();
    lab.start("cp1");
    convert(&lab).with(0);
    assert_converted(&lab, &["cp1"]);
    assert_eq!(self::members(&lab), members);
    lab.kubectl("cp1", "get configmap before").success();
}

/// The only member keeps its ID and its data.
pub fn single_member_is_converted(lab: &Lab) {
    let before = members(lab);
    lab.kubectl("cp1", "create configmap unconverted").success();
    convert(lab).with(0);
    assert_converted(lab, &["cp1"]);
    assert_eq!(members(lab), before);
    lab.kubectl("cp1", "get configmap unconverted").success();
}

fn is_takeover(event: &Value) -> bool {
    CONTROL_PLANES.iter().any(|node| is(event, "op-started", node, "convert.etcd-member"))
}

fn start(lab: &Lab) -> Running {
    let inventory = lab.inventory().display().to_string();
    Running::start(lab, &["etcd", "convert", &inventory, "--yes"])
}

/// Runs it until it ends.
fn convert(lab: &Lab) -> crate::lab::running::Ended {
    start(lab).end(RUN)
}

/// Starts it, and kills it this long after an event. Returns the owner of that event.
fn start_and_kill(lab: &Lab, moment: impl Fn(&Value) -> bool, delay: Duration) -> Value {
    let mut run = start(lab);
    assert!(run.until(RUN, moment), "the moment was never reached: {:?}", run.seen.last());
    let owner = run.seen.last().expect("an event")["owner"].clone();
    thread::sleep(delay);
    run.kill();
    println!("  killed at {owner}");
    owner
}

/// Everything else that changes the cluster, or depends on the layout, must be refused and name the right command.
fn assert_others_refused(lab: &Lab, inventory: &str) {
    // Wait for the batch that the killed run has left, because kbootstrap does that too before it plans.
    until("its batch has ended", Duration::from_secs(120), || {
        CONTROL_PLANES.iter().all(|node| {
            lab.ssh(node, "systemctl list-units --plain --no-legend 'kbootstrap-batch-*'").success().is_empty()
        })
    });
    for command in [&["plan"][..], &["up", "--yes"], &["certs", "renew", "--yes"], &["etcd", "defrag", "--yes"]] {
        // The locks of the killed run may not have expired yet.
        until(&format!("{command:?} is refused"), Duration::from_secs(30), || {
            let outcome = lab.kbootstrap(&[command, &[inventory]].concat());
            let all = format!("{}{}", outcome.stdout, outcome.stderr);
            outcome.code == Some(1) && all.contains(&format!("`kbootstrap etcd convert -f {inventory}` to continue"))
        });
    }
    let rows = lab.kbootstrap(&["etcd", "members", inventory]);
    assert!(rows.ok(), "members of both kinds answer: {rows}");
}

/// The ID, name and address of every member.
fn members(lab: &Lab) -> Vec<String> {
    let members = lab.etcd_members("cp1").into_iter();
    let mut all: Vec<String> =
        members.map(|member| format!("{} {} {}", member["ID"], member["name"], member["peerURLs"])).collect();
    all.sort();
    all
}

#[track_caller]
fn assert_converted(lab: &Lab, control_planes: &[&str]) {
    let inventory = lab.inventory().display().to_string();
    until("the plan is empty", Duration::from_secs(90), || lab.kbootstrap(&["plan", &inventory, "--exit-code"]).ok());
    let config = lab.kubectl("cp1", "-n kube-system get configmap kubeadm-config -o yaml").success();
    assert!(config.contains("external:") && !config.contains("local:"), "{config}");
    for node in control_planes {
        assert_eq!(lab.ssh(node, "systemctl is-active kbootstrap-etcd.service").success().trim(), "active", "{node}");
        let left = "sudo sh -c 'ls -d /etc/kubernetes/manifests/etcd.yaml /etc/kubernetes/etcd.yaml.kbootstrap \
                    /var/lib/etcd/member /etc/kubernetes/pki/etcd/server.key /etc/kubernetes/pki/etcd/ca.key 2> /dev/null; true'";
        assert_eq!(lab.ssh(node, left).success(), "", "left on {node}");
    }
    let rows = lab.kbootstrap(&["etcd", "members", &inventory]).success();
    for node in control_planes {
        assert!(rows.contains(node), "{rows}");
    }
    let status = lab.kbootstrap(&["status", &inventory]);
    assert!(status.ok(), "{status}");
}
