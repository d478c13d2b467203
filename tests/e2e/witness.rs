//! Two control planes and a witness: any one of the three machines can fail, and the cluster still accepts writes. The
//! layout stays when nodes are added or removed.

use std::collections::BTreeSet;
use std::fs;
use std::time::{Duration, Instant};

use crate::lab::{Lab, Shape, kills::through_kills, probe::Prober, until};

/// Where a control plane has the key of etcd's CA.
const KEY: &str = "/etc/kbootstrap/pki/etcd-ca.key";

/// Two control planes and one worker.
pub fn up_makes_a_worker_the_witness(lab: &Lab) {
    let fleet = Fleet::of(lab);
    let plan = lab.kbootstrap(&["plan", &fleet.inventory]).success();
    assert!(plan.contains("w1: becomes etcd's witness for 2 control planes"), "where, and why: {plan}");
    // The CAs exist, but etcd has no member yet. The next run creates the cluster with these CAs.
    through_kills(lab, &["up", &fleet.inventory, "--yes"], &[("step-finished", "cp1", "endpoint.pki")]);
    fleet.assert_healthy("cp1", &["cp1", "cp2", "w1"]);
    assert_eq!(fleet.text().matches("etcd-witness = true").count(), 1, "{}", fleet.text());
    let listening = lab
        .ssh("w1", "sudo ls /etc/kubernetes/pki /etc/kbootstrap/etcd; systemctl show -p User kbootstrap-etcd")
        .success();
    assert!(!listening.contains("ca.key") && listening.contains("User=kbootstrap-etcd"), "{listening}");
    fleet.assert_etcd_ca_key_location(&["cp1", "cp2"], &["w1"]);
    fleet.up_moves_the_etcd_ca_key();
}

pub fn cluster_survives_any_failure(lab: &Lab) {
    let fleet = Fleet::of(lab);
    for (victim, asked) in [("cp1", "cp2"), ("cp2", "cp1"), ("w1", "cp1")] {
        fleet.cluster_works_without(victim, asked);
    }
    fleet.assert_plan_is_empty();
}

/// 2 → 3 → 2 control planes, new certificates, another witness, a lost control plane, and an upgrade.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn etcd_layout_stays_when_nodes_change() {
    let lab = Lab::up("witness-nodes", Shape::of(3, 2));
    let fleet = Fleet::of(&lab);
    let whole = fleet.text();
    fs::write(&fleet.inventory, fleet.without("cp3")).expect("an inventory");
    fleet.run(&["up", &fleet.inventory, "--yes"]);
    fleet.assert_healthy("cp1", &["cp1", "cp2", "w1"]);
    let layout = "[etcd]\nlayout = \"stacked\"\n\n[[node]]";
    let stacked = lab.folder().join("stacked.toml");
    fs::write(&stacked, whole.replacen("[[node]]", layout, 1)).expect("an inventory");
    let error = lab.kbootstrap(&["up", &stacked.display().to_string(), "--yes"]).failure(1);
    assert!(error.contains("runs with service, the inventory has stacked"), "{error}");

    let prober = Prober::start(&lab, "w2");
    let cp3 = [
        "node",
        "add",
        &fleet.inventory,
        "--role",
        "control-plane",
        "--name",
        "cp3",
        "--address",
        "10.77.0.13",
        "--yes",
    ];
    fleet.run(&cp3);
    fleet.assert_healthy("cp1", &["cp1", "cp2", "cp3"]);
    assert_eq!(lab.ssh("w1", "ls /etc/kbootstrap/etcd /opt/kbootstrap/etcd 2> /dev/null; true").success(), "");
    fleet.run(&["node", "remove", &fleet.inventory, "cp3", "--yes", "--delete-local-data"]);
    fleet.assert_healthy("cp1", &["cp1", "cp2", "w1"]);
    // Neither command installs this etcd, which couldn't read the data.
    let inventory = fleet.text();
    lab.edit_inventory(|text| format!("{text}\n[override.cluster]\netcd.local.imageTag = \"3.4.13-0\"\n"));
    let refused = lab.kbootstrap(&["up", &fleet.inventory, "--yes"]);
    assert!(!refused.ok() && refused.to_string().contains("the data of a newer minor version"), "{refused}");
    fleet.run(&["certs", "renew", &fleet.inventory, "--yes"]);
    fs::write(&fleet.inventory, inventory).expect("an inventory");
    fleet.assert_healthy("cp1", &["cp1", "cp2", "w1"]);
    fleet.run(&["node", "remove", &fleet.inventory, "w1", "--yes", "--delete-local-data"]);
    fleet.assert_healthy("cp1", &["cp1", "cp2", "w2"]);
    prober.assert_available(500);

    fleet.run(&["node", "add", &fleet.inventory, "--name", "w1", "--address", "10.77.0.21", "--yes"]);
    lab.kill("cp2");
    until("the cluster notices that it's gone", Duration::from_secs(90), || {
        lab.kubectl("cp1", "get node cp2 --no-headers").stdout.contains("NotReady")
    });
    lab.wipe("cp2");
    fleet.run(&["node", "replace", &fleet.inventory, "cp2", "--dead", "--yes"]);
    fleet.assert_healthy("cp1", &["cp1", "cp2", "w2"]);

    let prober = Prober::start(&lab, "w1");
    fleet.run(&["upgrade", &fleet.inventory, "--to", "1.31.4", "--yes"]);
    prober.assert_available(500);
    fleet.assert_healthy("cp1", &["cp1", "cp2", "w2"]);
}

/// Restores the cluster from a backup with the same three members. Then resets the machines.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn restore_includes_the_witness() {
    let lab = Lab::up("witness-restored", Shape::of(2, 2));
    let fleet = Fleet::of(&lab);
    fleet.run(&["up", &fleet.inventory, "--yes"]);
    let (recipient, identity) = lab.age_key("witness.key");
    let archive = lab.folder().join("witness.backup.age").display().to_string();
    lab.kubectl("cp1", "create configmap before --from-literal=a=b").success();
    fleet.run(&["backup", &fleet.inventory, "--to", &archive, "--recipient", &recipient]);
    lab.kubectl("cp1", "create configmap after --from-literal=a=b").success();
    let from = ["restore", &fleet.inventory, "--from", &archive, "--identity", &identity];
    // Both others are lost, and so is the quorum. One of them comes back with an empty disk.
    for node in ["cp2", "w1"] {
        lab.kill(node);
    }
    lab.wipe("cp2");
    for node in ["cp2", "w1"] {
        lab.start(node);
    }
    fleet.run(&[&from[..], &["--yes-restore", lab.cluster()]].concat());
    let kept = lab.kubectl("cp1", "get configmaps -o name").success();
    assert!(kept.contains("before") && !kept.contains("after"), "{kept}");
    fleet.assert_healthy("cp1", &["cp1", "cp2", "w1"]);
    fleet.run(&["reset", &fleet.inventory, "--yes-delete", lab.cluster()]);
    let left = "ls -d /var/lib/kbootstrap/etcd/member /etc/kbootstrap /opt/kbootstrap /etc/systemd/system/kbootstrap-etcd.service 2> /dev/null; true";
    for node in ["cp1", "cp2", "w1", "w2"] {
        assert_eq!(lab.ssh(node, left).success(), "", "left on {node}");
    }
}

/// While the cluster runs, etcd's CA is replaced on all three members, and Secrets get a new key.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn rotations_include_the_witness() {
    let lab = Lab::up("witness-keys", Shape::of(2, 2));
    let fleet = Fleet::of(&lab);
    let encrypted = fleet.text().replacen("[[node]]", "[encryption]\nprovider = \"secretbox\"\n\n[[node]]", 1);
    fs::write(&fleet.inventory, encrypted).expect("an inventory");
    fleet.run(&["up", &fleet.inventory, "--yes"]);
    let digest = |path: &str| lab.ssh("cp1", &format!("sudo sha256sum {path} | cut -d ' ' -f 1")).success();
    let (old_key, old_ca) = (digest(KEY), digest("/etc/kbootstrap/etcd/ca.crt"));

    let prober = Prober::start(&lab, "w2");
    // Kill it when the witness has its new certificate, but before kbootstrap has checked that it's in use.
    let reissued = ("op-finished", "w1", "rotate.etcd");
    for (step, kills) in [(&["start"][..], &[][..]), (&["continue", "--restart"], &[reissued]), (&["finish"], &[])] {
        let arguments = [&["certs", "rotate-ca", &fleet.inventory], step, &["--yes", "--wait"]].concat();
        through_kills(&lab, &arguments, kills);
        fleet.assert_healthy("cp1", &["cp1", "cp2", "w1"]);
    }
    prober.assert_available(1000);
    let new_ca = digest("/etc/kbootstrap/etcd/ca.crt");
    assert_ne!(new_ca, old_ca);
    for node in ["cp1", "cp2", "w1"] {
        let outcome = lab.ssh(
            node,
            "cd /etc/kbootstrap/etcd; openssl verify -CAfile ca.crt member.crt; sha256sum ca.crt | cut -d ' ' -f 1; \
             openssl s_client -connect 127.0.0.1:2379 -CAfile ca.crt < /dev/null 2> /dev/null | grep -c 'Verify return code: 0'",
        );
        assert!(
            outcome.stdout.contains("member.crt: OK") && outcome.stdout.contains(new_ca.trim()),
            "{node}: {outcome}"
        );
        let keys = lab.ssh(node, "sudo find /etc /var/lib/kbootstrap -name '*.key' -exec sha256sum {} +").success();
        assert!(!keys.contains(old_key.trim()), "{node} keeps the old key: {keys}");
    }
    fleet.assert_etcd_ca_key_location(&["cp1", "cp2"], &["w1", "w2"]);
    fleet.run(&["secrets", "rotate-key", &fleet.inventory, "--yes"]);
    fleet.assert_healthy("cp1", &["cp1", "cp2", "w1"]);
}

struct Fleet<'a> {
    lab: &'a Lab,
    inventory: String,
}

impl<'a> Fleet<'a> {
    fn of(lab: &'a Lab) -> Self {
        Self { lab, inventory: lab.inventory().display().to_string() }
    }

    fn text(&self) -> String {
        fs::read_to_string(&self.inventory).expect("an inventory")
    }

    /// The inventory without one node.
    fn without(&self, node: &str) -> String {
        let text = self.text();
        let mut tables = text.split("[[node]]");
        let head = tables.next().expect("a head").to_owned();
        let own = format!("name = \"{node}\"");
        tables.filter(|table| !table.contains(&own)).fold(head, |text, table| text + "[[node]]" + table)
    }

    /// The command must succeed. Prints its time.
    #[track_caller]
    fn run(&self, arguments: &[&str]) {
        let began = Instant::now();
        let outcome = self.lab.kbootstrap(arguments);
        assert!(outcome.ok(), "{outcome}");
        println!("  {}: {:.1} s", arguments[0], began.elapsed().as_secs_f64());
    }

    /// Controllers may need another moment.
    #[track_caller]
    fn assert_plan_is_empty(&self) {
        self.lab.assert_plan_is_empty(&self.inventory);
    }

    /// etcd has exactly these members, all of them voters, and the plan is empty.
    #[track_caller]
    fn assert_healthy(&self, node: &str, members: &[&str]) {
        let list = self.lab.etcd_members(node);
        let voters: BTreeSet<&str> = list
            .iter()
            .filter(|member| member["isLearner"] != true)
            .filter_map(|member| member["name"].as_str())
            .collect();
        assert_eq!((list.len(), voters), (members.len(), members.iter().copied().collect()), "{list:?}");
        self.assert_plan_is_empty();
        let status = self.lab.kbootstrap(&["status", &self.inventory]);
        assert!(status.ok() && status.stdout.contains(&format!("{} voters", members.len())), "{status}");
        let rows = self.lab.kbootstrap(&["etcd", "members", &self.inventory]).success();
        for member in members {
            assert!(rows.contains(member), "{rows}");
        }
    }

    /// Only these machines have the key of etcd's CA. It's readable by root only, and not where kubeadm reads it.
    #[track_caller]
    fn assert_etcd_ca_key_location(&self, on: &[&str], not_on: &[&str]) {
        // Check for copies with other names, too: any key that matches the CA certificate.
        let find = "sudo sh -c 'want=$(openssl x509 -noout -pubkey -in /etc/kbootstrap/etcd/ca.crt 2> /dev/null); \
                    find /etc/kubernetes /etc/kbootstrap /var/lib/kbootstrap -type f -name \"*.key\" | while read -r key; do \
                    [ \"$(openssl pkey -pubout -in \"$key\" 2> /dev/null)\" != \"$want\" ] || stat -c \"%a %U %n\" \"$key\"; done'";
        for node in on {
            assert_eq!(self.lab.ssh(node, find).success(), format!("600 root {KEY}"), "{node}");
        }
        for node in not_on {
            let keys =
                "sudo find /etc /root /opt /var/lib/kbootstrap \\( -name etcd-ca.key -o -path '*/etcd/ca.key' \\)";
            assert_eq!(self.lab.ssh(node, keys).success(), "", "{node} has the key of etcd's CA");
        }
    }

    /// In clusters of older versions, the key is where kubeadm reads it. `up` moves it, and until then everything works.
    fn up_moves_the_etcd_ca_key(&self) {
        self.lab.ssh("cp2", &format!("sudo mv {KEY} /etc/kubernetes/pki/etcd/ca.key")).success();
        let plan = self.lab.kbootstrap(&["plan", &self.inventory]).success();
        assert!(plan.contains(&format!("/etc/kubernetes/pki/etcd/ca.key -> {KEY}")), "{plan}");
        self.run(&["up", &self.inventory, "--yes"]);
        self.assert_etcd_ca_key_location(&["cp1", "cp2"], &[]);
        self.assert_plan_is_empty();
    }

    /// One machine loses its power. Writes through another control plane succeed again, and when the machine is back, the
    /// cluster recovers by itself.
    fn cluster_works_without(&self, victim: &str, asked: &str) {
        let write = |name: &str| {
            self.lab.kubectl(
                asked,
                &format!("--server https://127.0.0.1:6443 --request-timeout=3s create configmap {name}"),
            )
        };
        let began = Instant::now();
        self.lab.kill(victim);
        until("writes succeed", Duration::from_secs(60), || write(&format!("without-{victim}")).ok());
        println!("  {victim} off: a write through {asked} after {:.1} s", began.elapsed().as_secs_f64());
        let status = self.lab.kbootstrap(&["status", &self.inventory]);
        let silent = format!("the member on {victim} does not answer");
        assert!(!status.ok() && status.stdout.contains(&silent), "{status}");
        self.lab.start(victim);
        until("the cluster is healthy again", Duration::from_secs(180), || {
            self.lab.kbootstrap(&["status", &self.inventory]).ok()
        });
    }
}
