//! Removes, adds and replaces nodes, and resets the whole cluster. Each function tests one behavior.

mod reading;

use std::collections::BTreeSet;
use std::fs;
use std::time::{Duration, Instant};

use rand::{Rng, SeedableRng, rngs::StdRng};

use crate::lab::probe::Prober;
use crate::lab::running::{Running, is};
use crate::lab::{CONTROL_PLANES, Lab, seed, until};

/// With many kills and many rounds.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn node_changes_are_repeated_and_interrupted() {
    let lab = Lab::formed("nodes-again");
    let inventory = lab.inventory().display().to_string();
    let fleet = Fleet { lab: &lab, inventory };
    fleet.control_planes_shrink_to_one_and_grow_to_three();
    for round in 0..5 {
        println!("round {round}");
        fleet.run(&["node", "remove", &fleet.inventory, "w2", "--yes"]);
        fleet.run(&[
            "node",
            "add",
            &fleet.inventory,
            "--name",
            "w2",
            "--address",
            "10.77.0.22",
            "--zone",
            "b",
            "--yes",
        ]);
    }
    fleet.assert_plan_is_empty();
    fleet.interrupted_commands_are_resumed();
    let reset = ["reset", &fleet.inventory, "--yes-delete", lab.cluster()];
    for round in 0..3 {
        println!("round {round}");
        fleet.run(&reset);
        fleet.run(&["up", &fleet.inventory, "--yes"]);
    }
    lab.assert_converged();
}

pub struct Fleet<'a> {
    pub lab: &'a Lab,
    pub inventory: String,
}

impl Fleet<'_> {
    fn text(&self) -> String {
        fs::read_to_string(&self.inventory).expect("an inventory")
    }

    fn address(&self, node: &str) -> String {
        let text = self.text();
        let table = text.split("[[node]]").find(|table| table.contains(&format!("name = \"{node}\""))).expect(node);
        table.split("address = \"").nth(1).and_then(|rest| rest.split('"').next()).expect("an address").to_owned()
    }

    fn assert_plan_is_empty(&self) {
        self.lab.assert_plan_is_empty(&self.inventory);
    }

    /// The names of etcd's voters, as reported by a node's member.
    fn voters(&self, node: &str) -> BTreeSet<String> {
        let list = self.lab.etcd_members(node);
        list.iter().filter(|member| member["isLearner"] != true).map(|member| member["name"].to_string()).collect()
    }

    /// The command must succeed. Prints its time.
    #[track_caller]
    fn run(&self, arguments: &[&str]) {
        let began = Instant::now();
        let outcome = self.lab.kbootstrap(arguments);
        assert!(outcome.ok(), "{outcome}");
        println!("  {}: {:.1} s", arguments[..2].join(" "), began.elapsed().as_secs_f64());
    }

    /// Removes control planes one at a time until one is left, then adds two at once, without downtime.
    fn control_planes_shrink_to_one_and_grow_to_three(&self) {
        let prober = Prober::start(self.lab, "w1");
        for node in ["cp3", "cp1"] {
            self.run(&["node", "remove", &self.inventory, node, "--yes", "--delete-local-data"]);
        }
        assert_eq!(self.voters("cp2").len(), 1);
        let last = self.lab.kbootstrap(&["node", "remove", &self.inventory, "cp2", "--yes"]).failure(1);
        assert!(last.contains("it is the last control plane"), "{last}");
        let add = ["node", "add", &self.inventory, "--role", "control-plane", "--yes"];
        let both = ["--name", "cp3", "--address", "10.77.0.13", "--name", "cp1", "--address", "10.77.0.11"];
        self.run(&[&add[..], &both].concat());
        assert_eq!(self.voters("cp2").len(), 3);
        prober.assert_available(500);
        self.assert_plan_is_empty();
    }

    /// Kills each command ten times. The last run must complete.
    fn interrupted_commands_are_resumed(&self) {
        let mut random = StdRng::seed_from_u64(seed());
        let mut through = |arguments: &[&str], millis: u64| {
            let mut kills = 0;
            for _ in 0..10 {
                let mut run = Running::start(self.lab, arguments);
                let moment = Duration::from_millis(random.random_range(300..millis));
                if run.until(moment, |event| event["event"] == "run-finished") {
                    break;
                }
                run.kill();
                kills += 1;
            }
            println!("  {} was killed {kills} times", arguments[..2].join(" "));
            let last = self.lab.kbootstrap(arguments);
            // If the removal is already complete, there is no such node any more.
            let gone = arguments[1] == "remove" && last.code == Some(2) && last.stderr.contains("has such a node");
            assert!(last.ok() || gone, "{last}");
        };
        through(&["node", "remove", &self.inventory, "w1", "--yes"], 3000);
        through(
            &["node", "add", &self.inventory, "--name", "w1", "--address", "10.77.0.21", "--zone", "a", "--yes"],
            3000,
        );
        self.assert_plan_is_empty();
        let replace = ["node", "replace", &self.inventory, "cp3", "--yes", "--delete-local-data"];
        through(&replace, 6000);
        self.assert_plan_is_empty();
        // The random kills all come before the join.
        let mut run = Running::start(self.lab, &replace);
        let joins = run.until(Duration::from_secs(300), |event| is(event, "op-started", "cp3", "kubernetes.join"));
        assert!(joins, "{}", run.kill());
        until("cp3 is a member", Duration::from_secs(120), || self.lab.etcd_members("cp2").len() == 3);
        run.kill();
        self.run(&replace);
        assert_eq!(self.voters("cp2").len(), 3);
        self.assert_plan_is_empty();
        through(&["reset", &self.inventory, "--yes-delete", self.lab.cluster()], 1500);
    }

    /// Wrong arguments end with status 2 and change nothing.
    pub fn invalid_arguments_are_refused(&self) {
        let before = self.text();
        let inventory = self.inventory.as_str();
        for (arguments, word) in [
            (&["node", "remove", inventory, "w9"][..], "w9"),
            (&["node", "add", inventory, "--name", "w1", "--address", "10.77.0.99"][..], "another name"),
            (&["node", "add", inventory, "--name", "cp1", "--address", "10.77.0.11"][..], "control-plane"),
            (&["node", "replace", inventory, "w9"][..], "no such node"),
            (&["reset", inventory][..], "--yes-delete"),
            (&["reset", inventory, "--yes-delete", "other"][..], "other"),
        ] {
            let error = self.lab.kbootstrap(arguments).failure(2);
            assert!(error.contains(word), "{word:?} is missing: {error}");
        }
        let nobody = ["node", "add", inventory, "--name", "w7", "--address", "10.77.0.99", "--yes"];
        let error = self.lab.kbootstrap(&nobody).failure(1);
        assert!(error.contains("can't inspect its machine"), "{error}");
        assert_eq!(self.text(), before, "a refused command changed the inventory");
        self.assert_plan_is_empty();
    }

    /// The error names the pod and its PodDisruptionBudget, and the node is uncordoned.
    pub fn blocking_pdb_stops_the_drain(&self, worker: &str) {
        let manifest = include_str!("nodes/budget.yaml").replace("@NODE@", worker);
        let apply = format!(
            "sudo tee /root/budget.yaml > /dev/null <<'Y'\n{manifest}\nY\nsudo kubectl --kubeconfig \
             /etc/kubernetes/admin.conf apply -f /root/budget.yaml"
        );
        self.lab.ssh("cp1", &apply).success();
        let kubectl = |arguments: &str| self.lab.kubectl("cp1", arguments).success();
        kubectl("-n budget rollout status deployment held --timeout=90s");
        let error = self
            .lab
            .kbootstrap(&["node", "remove", &self.inventory, worker, "--yes", "--drain-timeout", "8s"])
            .failure(4);
        for word in ["budget/held-", "disruption budget never"] {
            assert!(error.contains(word), "{word:?} is missing: {error}");
        }
        assert_eq!(
            kubectl(&format!("get node {worker} -o jsonpath='{{.spec.unschedulable}}'")),
            "",
            "{worker} is cordoned still"
        );
        let planned = self.lab.kbootstrap(&["node", "remove", &self.inventory, worker, "--plan"]).success();
        assert!(
            planned.contains("- pod budget/held-") && planned.contains("blocked by PodDisruptionBudget never"),
            "{planned}"
        );
        self.assert_plan_is_empty();
    }

    /// Things that don't belong to kbootstrap survive the removal of a node. `force` ignores PodDisruptionBudgets.
    pub fn removed_worker_keeps_files_of_others(&self, worker: &str) {
        self.lab.root(worker, include_str!("nodes/of_others.sh"));
        let began = Instant::now();
        let force =
            ["node", "remove", &self.inventory, worker, "--yes", "--drain-timeout", "5s", "--on-blocked", "force"];
        let done = self.lab.kbootstrap(&force);
        assert!(done.ok(), "{done}");
        println!("{worker} left in {:.1} s", began.elapsed().as_secs_f64());
        assert!(!self.text().contains(&format!("\"{worker}\"")), "{}", self.text());
        let nodes = self.lab.kubectl("cp1", "get nodes -o name").success();
        assert!(!nodes.contains(worker), "{nodes}");
        let rules = self.lab.ssh(worker, "sudo iptables-save").success();
        assert!(rules.contains("4711") && rules.contains("-A FORWARD -j MINE"), "{rules}");
        assert!(!rules.contains(":KUBE-") && !rules.contains(":FLANNEL-") && !rules.contains(":CNI-"), "{rules}");
        let tasks = self.lab.ssh(worker, "sudo ctr -n mine tasks ls").success();
        assert!(tasks.contains("RUNNING"), "a container of others: {tasks}");
        let left = "sudo cat /etc/cni/net.d/99-mine.conf.off /etc/sysctl.d/50-mine.conf; ls -d /etc/kbootstrap /etc/kubernetes \
                    /var/lib/kbootstrap/cluster.toml 2> /dev/null; ip -br link | grep -E 'cni0|flannel'; \
                    apt-mark showhold; grep -c kbootstrap /etc/hosts; true";
        assert_eq!(self.lab.ssh(worker, left).success(), "mine\nmine\n0");
        self.assert_plan_is_empty();
        let again = self.lab.kbootstrap(&["node", "remove", &self.inventory, worker, "--yes"]);
        assert_eq!(again.code, Some(2), "there is no {worker} any more: {again}");
        self.lab.kubectl("cp1", "delete namespace budget --wait=false").success();
    }

    /// Killed during the join and run again, the command adds the node and changes no other.
    pub fn added_worker_changes_no_other_node(&self, worker: &str, address: &str) {
        let text = self.text();
        self.lab.edit_inventory(|text| format!("{text}\n[network]\nkube-router = \"v2.11.1-lab\"\n"));
        let add = ["node", "add", &self.inventory, "--name", worker, "--address", address, "--zone", "a", "--yes"];
        assert!(self.lab.kbootstrap(&add).failure(1).contains("the pod network has changes pending"));
        self.lab.edit_inventory(|_| text);
        let mut run = Running::start(self.lab, &add);
        let joins = run.until(Duration::from_secs(200), |event| is(event, "op-started", worker, "kubernetes.join"));
        let mut events = run.seen.clone();
        let stderr = run.kill();
        assert!(joins, "{stderr}{events:?}");
        assert!(self.text().contains(&format!("\"{worker}\"")), "the inventory has it from the beginning");
        let began = Instant::now();
        let mut run = Running::start(self.lab, &add);
        run.until(Duration::from_secs(300), |event| event["event"] == "run-finished");
        events.extend_from_slice(&run.seen);
        run.end(Duration::from_secs(60)).with(0);
        println!("{worker} came in {:.1} s", began.elapsed().as_secs_f64());
        // Other nodes run preflight checks, which change nothing.
        let changed: BTreeSet<&str> = events
            .iter()
            .filter(|event| event["event"] == "step-finished" && event["outcome"] == "changed")
            .filter_map(|event| event["owner"]["node"].as_str())
            .collect();
        assert_eq!(changed, BTreeSet::from([worker]));
        self.assert_plan_is_empty();
    }

    /// 3 → 2 → 3 control planes, including the etcd leader, while a worker's proxy gets ten requests per second.
    pub fn control_plane_is_replaced_without_downtime(&self) {
        let prober = Prober::start(self.lab, "w1");
        let began = Instant::now();
        let removed = self.lab.kbootstrap(&["node", "remove", &self.inventory, "cp2", "--yes", "--delete-local-data"]);
        assert!(removed.ok(), "{removed}");
        println!("cp2 left in {:.1} s", began.elapsed().as_secs_f64());
        assert_eq!(self.voters("cp1").len(), 2);
        // A cluster with two control planes has nothing to do, and can get a third one.
        let plan = self.lab.kbootstrap(&["plan", &self.inventory, "--exit-code"]);
        assert!(plan.ok() && plan.stdout.contains("2 control planes"), "{plan}");
        let began = Instant::now();
        let add =
            ["node", "add", &self.inventory, "--role", "control-plane", "--name", "cp2", "--address", "10.77.0.12"];
        let added = self.lab.kbootstrap(&[&add[..], &["--yes"]].concat());
        assert!(added.ok(), "{added}");
        println!("cp2 came in {:.1} s", began.elapsed().as_secs_f64());
        assert_eq!(self.voters("cp1").len(), 3);
        prober.assert_available(500);
        self.assert_plan_is_empty();
    }

    /// The control plane with the etcd leader is off for good. A bare machine has its name and address.
    pub fn dead_control_plane_is_replaced(&self) {
        let victim = self.leader();
        let others: Vec<&str> = CONTROL_PLANES.into_iter().filter(|node| *node != victim).collect();
        let (witness, other) = (others[0], others[1]);
        let address = self.address(victim);
        let before = self.lab.etcd_members(witness);
        let dead = before.iter().find(|member| member["name"] == victim).expect("a member")["ID"].clone();
        self.lab.kill(victim);
        until("another leads", Duration::from_secs(30), || {
            self.lab.etcd_status(witness)["leader"]
                .as_str()
                .is_some_and(|leader| Some(leader) != dead.as_str() && leader != "0")
        });
        let quorum = self.lab.kbootstrap(&["node", "remove", &self.inventory, other, "--yes"]).failure(1);
        assert!(
            quorum.contains(&format!("2 of 3 voters are healthy; removing {other} would leave 1 of 2")),
            "{quorum}"
        );
        let silent = self.lab.kbootstrap(&["node", "remove", &self.inventory, victim, "--yes"]).failure(1);
        assert!(silent.contains("doesn't answer") && silent.contains("--dead"), "{silent}");
        until("the cluster notices that it's gone", Duration::from_secs(90), || {
            self.lab.kubectl(witness, &format!("get node {victim} --no-headers")).stdout.contains("NotReady")
        });
        self.lab.wipe(victim);
        let began = Instant::now();
        let replaced = self.lab.kbootstrap(&["node", "replace", &self.inventory, victim, "--dead", "--yes"]);
        assert!(replaced.ok(), "{replaced}");
        println!("{victim}, which led etcd, was replaced in {:.1} s", began.elapsed().as_secs_f64());
        let after = self.lab.etcd_members(witness);
        assert_eq!(after.len(), 3);
        assert!(after.iter().all(|member| member["ID"] != dead && member["isLearner"] != true), "{after:?}");
        assert_eq!(self.address(victim), address);
        self.assert_plan_is_empty();
    }

    /// cp2 joins again on the same machine, as a new member of etcd.
    pub(crate) fn running_control_plane_is_replaced(&self) {
        let member_id = || {
            let members = self.lab.etcd_members("cp1");
            members.iter().find(|member| member["name"] == "cp2").expect("cp2 is a member")["ID"].clone()
        };
        let old_id = member_id();
        let voters = self.voters("cp1");
        self.run(&["node", "replace", &self.inventory, "cp2", "--yes", "--delete-local-data"]);
        assert_ne!(member_id(), old_id);
        assert_eq!(self.voters("cp1"), voters);
        self.assert_plan_is_empty();
    }

    /// The control plane with the etcd leader.
    fn leader(&self) -> &'static str {
        let leader = self.lab.etcd_status("cp1")["leader"].clone();
        let members = self.lab.etcd_members("cp1");
        let found = members.iter().find(|member| member["ID"] == leader).expect("the leader is a member");
        CONTROL_PLANES.into_iter().find(|node| found["name"] == *node).expect("a control plane")
    }

    /// Killed, run again, and run a third time. Afterwards the machines are as good as new.
    pub fn cluster_is_reset(&self) {
        let reset = ["reset", &self.inventory, "--yes-delete", self.lab.cluster()];
        let mut run = Running::start(self.lab, &reset);
        run.until(Duration::from_secs(60), |event| is(event, "op-started", "w1", "reset.reset"));
        run.kill();
        let began = Instant::now();
        let done = self.lab.kbootstrap(&reset);
        assert!(done.ok(), "{done}");
        println!("the cluster was reset in {:.1} s", began.elapsed().as_secs_f64());
        let again = self.lab.kbootstrap(&reset);
        assert!(again.ok() && again.stderr.contains("Nothing to change"), "{again}");
        for node in &self.lab.nodes() {
            let left =
                self.lab.ssh(node, "ls -d /etc/kubernetes /etc/kbootstrap /var/lib/etcd/member 2> /dev/null; true");
            assert_eq!(left.success(), "", "left on {node}");
        }
    }
}
