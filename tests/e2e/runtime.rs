//! A new version of the container runtime or of the network in the inventory is rolled out node by node, without downtime.

use std::{fs, time::Duration};

use serde_json::Value;

use crate::lab::{Lab, Shape, probe::Prober, running::Running, workload::SERVICE};

const NODES: [&str; 3] = ["cp1", "w1", "w2"];
/// Another version of kube-router that the lab serves, besides kbootstrap's default.
const KUBE_ROUTER: &str = "v2.11.1-lab";
const RUN: Duration = Duration::from_secs(900);

/// The versions of containerd that the lab serves, oldest first.
fn versions(lab: &Lab) -> [String; 2] {
    let listed = lab.ssh("w1", "sudo apt-get -qq update > /dev/null && apt-cache madison containerd").success();
    let mut found: Vec<String> =
        listed.lines().filter_map(|line| Some(line.split('|').nth(1)?.trim().to_owned())).collect();
    found.reverse();
    found.try_into().unwrap_or_else(|found| panic!("two versions are served, and not {found:?}"))
}

/// A cluster, and the versions in its inventory.
struct Pinned<'a> {
    lab: &'a Lab,
    inventory: String,
    text: String,
}

impl<'a> Pinned<'a> {
    fn of(lab: &'a Lab) -> Self {
        let inventory = lab.inventory().display().to_string();
        let text = fs::read_to_string(&inventory).expect("an inventory");
        Self { lab, inventory, text }
    }

    fn pin_containerd(&self, version: &str) {
        self.write(&format!("[runtime]\nversion = \"{version}\"\n"));
    }

    fn write(&self, tables: &str) {
        fs::write(&self.inventory, format!("{}\n{tables}", self.text)).expect("written");
    }

    /// This version is installed, held and running on every node.
    fn assert_installed(&self, version: &str) {
        for node in NODES {
            let installed = self.lab.ssh(node, "dpkg-query -W -f='${Version} ${db:Status-Want}' containerd").success();
            assert_eq!(installed, format!("{version} hold"), "{node}");
            // If the daemon wasn't restarted, its program is a deleted file.
            let program = "sudo readlink /proc/$(systemctl show -p MainPID --value containerd)/exe";
            assert_eq!(self.lab.ssh(node, program).success(), "/usr/bin/containerd", "{node}");
        }
    }

    /// A version that no repository has is detected before anything is disrupted.
    fn missing_version_disrupts_nothing(&self) {
        self.pin_containerd("9.9.9");
        let mut run = Running::up(self.lab, &[]);
        run.until(RUN, |event| event["event"] == "run-finished");
        let seen = std::mem::take(&mut run.seen);
        let ended = run.end(RUN);
        assert_ne!(ended.code, Some(0), "{}", ended.stderr);
        let failed: Vec<&Value> = seen.iter().filter(|event| event["event"] == "failed").collect();
        assert!(!failed.is_empty(), "{}", ended.stderr);
        for event in failed {
            assert_eq!(event["failure"]["step"], "upgrade.fetch", "{event}");
            assert!(event["failure"].to_string().contains("9.9.9"), "{event}");
        }
        let closed = self.lab.kubectl("cp1", "get nodes -o jsonpath='{.items[*].spec.unschedulable}'").success();
        assert_eq!(closed, "", "a node was cordoned");
    }

    /// Each node is drained, changed, checked and uncordoned.
    fn plan_shows_the_rollout(&self) {
        let plan = self.lab.kbootstrap(&["plan", &self.inventory, "--exit-code", "--output", "json"]);
        assert_eq!(plan.code, Some(3), "{plan}");
        let plan: Value = serde_json::from_str(&plan.stdout).unwrap_or_else(|error| panic!("{error}: {plan}"));
        let chains = plan["chains"].as_array().expect("chains");
        for node in NODES {
            let chain = chains.iter().find(|chain| chain["owner"]["node"] == node).expect("a chain");
            let steps = chain["steps"].as_array().expect("steps").iter();
            let changes: Vec<&str> =
                steps.filter(|step| step["verdict"] == "change").filter_map(|step| step["step"].as_str()).collect();
            let mut wanted = vec!["upgrade.fetch", "upgrade.drain", "packages.install", "upgrade.healthy"];
            if node == "cp1" {
                wanted.push("upgrade.return-traffic");
            }
            wanted.push("upgrade.uncordon");
            assert_eq!(changes, wanted, "{node}");
        }
    }

    /// `up` does that, one node at a time.
    fn up_updates_one_node_at_a_time(&self) {
        let mut run = Running::up(self.lab, &[]);
        run.until(RUN, |event| event["event"] == "run-finished");
        let seen = std::mem::take(&mut run.seen);
        run.end(RUN).with(0);
        let (mut order, mut away) = (Vec::new(), Vec::new());
        for event in &seen {
            let node = event["owner"]["node"].as_str().unwrap_or_default();
            if event["event"] == "step-started" && event["step"] == "upgrade.drain" {
                order.push(node);
                away.push(node);
                assert_eq!(away, [node], "more than one is out of service");
            }
            if event["event"] == "step-finished" && event["step"] == "upgrade.uncordon" {
                away.retain(|other| *other != node);
            }
        }
        assert_eq!(order, NODES);
        let seconds = seen.last().map(|event| event["seconds"].to_string()).unwrap_or_default();
        println!("rolled in {seconds} s");
    }

    /// If an image doesn't exist, every node reports it, and no pod is changed. If it exists, it replaces the old one on
    /// all nodes, and no other pods are restarted.
    fn network_is_updated(&self, containerd: &str) {
        let of = |version: &str| {
            self.write(&format!("[runtime]\nversion = \"{containerd}\"\n[network]\nkube-router = \"{version}\"\n"));
        };
        let pods = |what: &str, selector: &str| {
            let list = format!("get pods -A -l {selector} -o jsonpath='{{.items[*].{what}}}'");
            self.lab.kubectl("cp1", &list).success()
        };
        let firewall = "app.kubernetes.io/name=kube-router";
        let (routers, web) = (pods("metadata.uid", firewall), pods("metadata.uid", "app=web"));
        of("v9.9.9");
        let nowhere = self.lab.kbootstrap(&["up", &self.inventory, "--yes"]);
        assert!(!nowhere.ok() && nowhere.stderr.contains("kube-router:v9.9.9"), "{nowhere}");
        assert_eq!(pods("metadata.uid", firewall), routers, "a pod was replaced by one that has no image");
        of(KUBE_ROUTER);
        let up = self.lab.kbootstrap(&["up", &self.inventory, "--yes"]);
        assert!(up.ok(), "{up}");
        let image = format!("docker.io/cloudnativelabs/kube-router:{KUBE_ROUTER}");
        assert_eq!(pods("spec.containers[*].image", firewall), [image.as_str(); NODES.len()].join(" "));
        assert_eq!(pods("metadata.uid", "app=web"), web, "the network's roll moves nobody");
    }

    /// Another program's runtime survives a change of containerd's configuration. A drop-in that would break pods never
    /// reaches the running daemon.
    fn drop_ins_are_imported(&self) {
        let drop_in = |version: u8, plugin: &str| {
            let text = format!(
                "version = {version}\n[plugins.\"io.containerd.{plugin}\".containerd.runtimes.gpu]\n\
                 runtime_type = \"io.containerd.runc.v2\""
            );
            let write = format!(
                "sudo mkdir -p /etc/containerd/conf.d; echo '{text}' | sudo tee /etc/containerd/conf.d/gpu.toml"
            );
            self.lab.ssh("w2", &write).success();
        };
        let daemon = || self.lab.ssh("w2", "systemctl show -p MainPID --value containerd").success();
        let before = daemon();
        self.lab.edit_inventory(|text| format!("{text}[override.containerd]\ndebug.level = \"warn\"\n"));
        drop_in(3, "cri.v1.runtime");
        let refused = self.lab.kbootstrap(&["up", &self.inventory, "--yes"]);
        assert!(!refused.ok() && refused.stderr.contains("conf.d/gpu.toml, runc would lose"), "{refused}");
        assert_eq!(daemon(), before);
        drop_in(2, "grpc.v1.cri");
        self.lab.kbootstrap(&["up", &self.inventory, "--yes"]).success();
        let info: Value = serde_json::from_str(&self.lab.ssh("w2", "sudo crictl info").success()).expect("JSON");
        let runtimes = &info["config"]["containerd"]["runtimes"];
        assert!(runtimes["gpu"].is_object() && runtimes["runc"]["options"]["SystemdCgroup"] == true, "{runtimes}");
    }
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn runtime_and_network_updates_roll_out_node_by_node() {
    let lab = Lab::up("runtime", Shape::of(1, 2));
    let [older, newer] = versions(&lab);
    assert!(older.starts_with("1.") && newer.starts_with("2."), "{older} to {newer}");
    let pinned = Pinned::of(&lab);
    pinned.pin_containerd(&older);
    let up = lab.kbootstrap(&["up", &pinned.inventory, "--yes"]);
    assert!(up.ok(), "{up}");
    pinned.assert_installed(&older);
    lab.start_workload();
    pinned.missing_version_disrupts_nothing();
    pinned.assert_installed(&older);
    pinned.pin_containerd(&newer);
    pinned.plan_shows_the_rollout();
    let prober = Prober::with(&lab, "w1", &[("service", SERVICE)]);
    pinned.up_updates_one_node_at_a_time();
    pinned.assert_installed(&newer);
    pinned.network_is_updated(&newer);
    pinned.drop_ins_are_imported();
    prober.assert_available(200);
    lab.assert_converged();
}
