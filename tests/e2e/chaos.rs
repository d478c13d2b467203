//! Random commands and edits of the inventory, some of them wrong, while members are off and runs are killed. No acknowledged
//! write is lost, and two of three members always run.

mod watch;

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use rand::{Rng, SeedableRng, rngs::StdRng};

use crate::lab::{
    members::Members,
    running::{Running, is_boundary},
    seed, until,
};
use watch::{Census, Writer};

const STEPS: usize = 30;
const RUN: Duration = Duration::from_secs(900);
/// Some commands wait minutes for a member that is off. The operator gives up earlier.
const PATIENCE: Duration = Duration::from_secs(40);

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn chaos_with_static_pods_loses_nothing() {
    chaos(&Members::stacked("chaos-stacked"));
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn chaos_with_the_service_loses_nothing() {
    chaos(&Members::service("chaos-service"));
}

fn chaos(etcd: &Members) {
    let random = StdRng::seed_from_u64(seed());
    etcd.lab.kb("up --yes").success();
    let writer = Writer::start(etcd);
    let mut operator = Operator { etcd, random, off: None, is_wrong: false };
    for step in 1..=STEPS {
        let (census, began) = (Census::start(etcd), Instant::now());
        let done = operator.step(step);
        println!("  {step:2}. {done}, {:.0} s", began.elapsed().as_secs_f32());
        assert!(census.stop() >= 2, "the quorum was gone");
    }
    let census = Census::start(etcd);
    operator.tidy_up();
    etcd.lab.kb("up --yes --wait").success();
    assert!(census.stop() >= 2 && etcd.are_healthy());
    let acknowledged = writer.stop();
    let stored = etcd.kubectl("get configmaps -o name");
    let stored: BTreeSet<&str> = stored.lines().filter_map(|line| line.strip_prefix("configmap/")).collect();
    let lost: Vec<&String> = acknowledged.iter().filter(|name| !stored.contains(name.as_str())).collect();
    println!("  {} writes were acknowledged", acknowledged.len());
    assert!(acknowledged.len() > STEPS && lost.is_empty(), "lost: {lost:?}");
}

struct Operator<'a> {
    etcd: &'a Members,
    random: StdRng,
    /// The member whose machine is off.
    off: Option<&'static str>,
    /// Whether the inventory has a flag that etcd refuses.
    is_wrong: bool,
}

impl Operator<'_> {
    /// Every step draws the same numbers, whatever happens, so that a seed repeats the commands.
    fn step(&mut self, step: usize) -> String {
        let (choice, switch) = (self.random.random_range(0..20), self.random.random_range(0..6));
        let (victim, target) = (self.member(), self.member());
        let kill_at = Some(self.random.random_range(1..20)).filter(|at| *at < 6);
        match self.off {
            Some(node) if switch < 3 => self.switch_on(node),
            None if switch == 0 && self.is_at_rest() => {
                self.etcd.lab.kill(victim);
                self.off = Some(victim);
            }
            _ => {}
        }
        let (edit, command) = match choice {
            0..4 => {
                self.etcd.set_flag("snapshot-count", &(10_000 + step).to_string());
                self.is_wrong = false;
                ("new flag, ", "up --yes --wait".to_owned())
            }
            4..6 => {
                self.etcd.set_flag(["quota-backend-bytes", "snapshot-cuont"][choice - 4], "8Gi");
                self.is_wrong = true;
                ("wrong flag, ", "up --yes --wait".to_owned())
            }
            6..8 => return self.with_another_cluster_name(),
            8..11 => ("", "up --yes --wait".to_owned()),
            11..13 => ("", "etcd defrag --yes --wait".to_owned()),
            13..15 => ("", format!("etcd recover --yes --wait --destroyed {target}")),
            15 => ("", "certs renew --yes --wait".to_owned()),
            16 if self.off.is_none() => return self.replace(target, kill_at),
            16..18 if self.off.is_some_and(|off| off != target) => {
                ("", format!("node replace {target} --yes --wait --delete-local-data"))
            }
            _ => ("", "status".to_owned()),
        };
        let off = self.off.map(|node| format!("{node} is off, ")).unwrap_or_default();
        format!("{off}{edit}{command}: {}", self.run(&command, kill_at))
    }

    fn member(&mut self) -> &'static str {
        self.etcd.names[self.random.random_range(0..3)]
    }

    /// A machine that fails during a restart would take the quorum away itself.
    fn is_at_rest(&self) -> bool {
        let is_idle = |node: &&str| self.etcd.on(node, "systemctl list-units -q 'kbootstrap-batch-*'").is_empty();
        self.etcd.names.iter().all(is_idle) && self.etcd.are_healthy()
    }

    fn switch_on(&mut self, node: &str) {
        self.etcd.lab.start(node);
        self.off = None;
    }

    /// Kills it at this start or end of an op, if it gets there.
    fn run(&self, command: &str, kill_at: Option<usize>) -> String {
        let inventory = self.etcd.lab.inventory().display().to_string();
        let mut run = Running::start(&self.etcd.lab, &command.split(' ').chain(["-f", &inventory]).collect::<Vec<_>>());
        let (limit, began, mut boundaries) = (if self.off.is_some() { PATIENCE } else { RUN }, Instant::now(), 0);
        let is_due = run.until(limit, |event| {
            boundaries += usize::from(is_boundary(event));
            Some(boundaries) == kill_at
        });
        if is_due || self.off.is_some() && began.elapsed() >= PATIENCE {
            run.kill();
            return "killed".to_owned();
        }
        let ended = run.end(Duration::from_secs(60));
        assert!(matches!(ended.code, Some(0 | 1 | 4)), "{command}: {ended:?}");
        let reason = ended.stderr.lines().find(|line| line.starts_with("error")).unwrap_or_default();
        format!("status {} {reason}", ended.code.unwrap_or_default())
    }

    fn with_another_cluster_name(&self) -> String {
        let (right, wrong) = (format!("name = \"{}\"", self.etcd.lab.cluster()), "name = \"other\"");
        self.etcd.lab.edit_inventory(|text| text.replacen(&right, wrong, 1));
        let ended = self.run("up --yes --wait", None);
        assert!(!ended.starts_with("status 0"));
        self.etcd.lab.edit_inventory(|text| text.replacen(wrong, &right, 1));
        format!("wrong name, up: {ended}")
    }

    /// If it's killed, the same command finishes it.
    fn replace(&mut self, node: &str, kill_at: Option<usize>) -> String {
        self.tidy_up();
        self.etcd.lab.kb("up --yes --wait").success();
        let command = format!("node replace {node} --yes --wait --delete-local-data");
        let first = self.run(&command, kill_at);
        if !first.starts_with("status 0") {
            self.etcd.lab.kb(&command).success();
        }
        format!("{command}: {first}")
    }

    /// Takes back the faults of the test itself.
    fn tidy_up(&mut self) {
        if let Some(node) = self.off {
            self.switch_on(node);
        }
        if std::mem::take(&mut self.is_wrong) {
            self.etcd.set_flag("snapshot-count", "9999");
        }
        until("all members are back", RUN, || self.is_at_rest());
    }
}
