//! Control planes take backups on a schedule, and these can restore the cluster. Failures are reported, and never delete
//! older backups.

use std::{fs, time::Duration};

use crate::lab::s3::{self, ADDRESS as S3, KEY};
use crate::lab::{CONTROL_PLANES, Lab, until};

const FOLDER: &str = "/var/lib/kbootstrap/backup/scheduled";

/// A cluster with scheduled backups, and the key that opens them.
struct Scheduled {
    lab: Lab,
    inventory: String,
    identity: String,
}

impl Scheduled {
    /// `up` installs the schedule, on control planes only. A second `up` has nothing to do.
    fn of(lab: Lab) -> Self {
        let (recipient, identity) = lab.age_key("schedule.key");
        let inventory = lab.inventory().display().to_string();
        let text = fs::read_to_string(&inventory).expect("an inventory");
        // The timer must not fire during the test.
        let table = format!("[backup]\nrecipients = [\"{recipient}\"]\nschedule = \"yearly\" # by night\nkeep = 2\n");
        let ([_, secret], table) = (KEY, table + &s3::table(&lab));
        fs::write(&inventory, format!("{text}\n{table}")).expect("written");
        let up = lab.kbootstrap(&["up", &inventory, "--yes", "-vv"]);
        assert!(up.ok(), "{up}");
        assert!(!up.stdout.contains(secret) && !up.stderr.contains(secret), "the secret is printed");
        let this = Self { lab, inventory, identity };
        for node in this.lab.nodes() {
            let runs = this.lab.ssh(&node, "systemctl is-active kube-backup.timer").stdout;
            assert_eq!(runs.trim() == "active", node.starts_with("cp"), "{node}: {runs}");
            let key = this.lab.ssh(&node, "sudo stat -c '%a %U' /etc/kbootstrap/backup-s3").stdout;
            assert_eq!(key.trim(), if node.starts_with("cp") { "600 root" } else { "" }, "{node}");
        }
        this.assert_plan_is_empty();
        let status = this.lab.kbootstrap(&["status", &this.inventory]);
        assert!(status.ok() && status.stdout.contains("backups: no backup yet; the first one is due in "), "{status}");
        this
    }

    fn assert_plan_is_empty(&self) {
        let plan = self.lab.kbootstrap(&["plan", &self.inventory, "--exit-code"]);
        assert_eq!(plan.code, Some(0), "{plan}");
    }

    /// Takes a backup, like the timer. Returns whether it succeeded.
    fn take(&self, node: &str) -> bool {
        // After a failure, `start` would wait for the next attempt.
        self.lab.ssh(node, "sudo systemctl restart kube-backup.service").ok()
    }

    /// The archives on a control plane, oldest first.
    fn archives(&self, node: &str) -> Vec<String> {
        let list = self.lab.ssh(node, &format!("sudo ls {FOLDER}")).success();
        list.lines().filter(|name| name.ends_with(".backup.age")).map(str::to_owned).collect()
    }

    /// No unencrypted files are left, and only root can read the archives.
    fn assert_nothing_readable(&self, node: &str) {
        let modes = self.lab.ssh(node, &format!("sudo find {FOLDER} -printf '%m\\n'")).success();
        assert!(modes.lines().all(|mode| ["600", "700"].contains(&mode)), "{modes}");
        assert!(!self.lab.ssh(node, &format!("ls {FOLDER}")).ok(), "others can read the archives");
        // The login user isn't allowed to expand these patterns.
        let drafts = format!("sudo sh -c 'ls -d {FOLDER}/.new /var/lib/etcd/kbootstrap-snapshot.db*'");
        assert_eq!(self.lab.ssh(node, &drafts).stdout, "", "drafts are left on {node}");
        let clear = format!("sudo sh -c 'grep -aqE \"PRIVATE KEY|/registry/|manifest.json\" {FOLDER}/*.age'");
        assert_eq!(self.lab.ssh(node, &clear).code, Some(1), "something isn't encrypted");
    }

    /// Fetches the newest backup, and returns its path.
    fn fetch(&self) -> String {
        let file = self.lab.folder().join("fetched.backup.age").display().to_string();
        let fetched = self.lab.kbootstrap(&["backup", "fetch", &self.inventory, "--to", &file]);
        assert!(fetched.ok() && fetched.stdout.contains(&file), "{fetched}");
        let (_, other) = self.lab.age_key("schedule-other.key");
        assert!(!self.lab.kbootstrap(&["backup", "verify", &file, "--identity", &other]).ok(), "any key opens it");
        let verified = ["backup", "verify", &file, "--identity", &self.identity, "--ca", &self.inventory];
        let verified = self.lab.kbootstrap(&verified);
        let signed = format!("signed by the CA of cluster {} ", self.lab.cluster());
        assert!(verified.ok() && verified.stdout.contains(&signed), "{verified}");
        file
    }

    /// The names of the objects that this control plane has uploaded.
    fn uploaded(&self, node: &str) -> Vec<String> {
        let entries = fs::read_dir(self.lab.folder().join("objects/backups/lab").join(node)).into_iter().flatten();
        let mut names: Vec<String> =
            entries.filter_map(|entry| entry.expect("an object").file_name().into_string().ok()).collect();
        names.sort();
        names
    }

    /// Archives are uploaded unchanged. If an upload fails, that is reported, and the next backup uploads the archive
    /// again.
    fn archives_are_uploaded(&self) {
        assert!(self.take("cp1"));
        self.assert_failure_reported("cp1", "could not be uploaded to http://10.77.0.1:9000");
        assert!(self.uploaded("cp1").is_empty());
        let server = s3::Server::for_uploads(&self.lab);
        until("it is sent", Duration::from_secs(30), || self.take("cp1") && !self.uploaded("cp1").is_empty());
        self.wait_until_healthy();
        let kept = self.archives("cp1");
        assert!(kept.iter().all(|name| self.uploaded("cp1").contains(name)), "{kept:?}");
        let object = self.lab.folder().join("objects/backups/lab/cp1").join(&kept[0]).display().to_string();
        let verified = self.lab.kbootstrap(&["backup", "verify", &object, "--identity", &self.identity]);
        assert!(verified.ok(), "{verified}");
        // Uploads without the key are rejected.
        let stranger = format!("curl -s -o /dev/null -w '%{{http_code}}' -T /etc/hostname http://{S3}/backups/x");
        assert_eq!(self.lab.ssh("cp1", &stranger).stdout, "403");
        drop(server);
        // Disable uploads for the rest of the test.
        let text = fs::read_to_string(&self.inventory).expect("an inventory");
        let (before, _) = text.split_once("[backup.s3]").expect("the table");
        fs::write(&self.inventory, before).expect("written");
        let up = self.lab.kbootstrap(&["up", &self.inventory, "--yes"]);
        assert!(up.ok(), "{up}");
        assert!(!self.lab.ssh("cp1", "sudo test -e /etc/kbootstrap/backup-s3").ok(), "the key is left");
        self.assert_plan_is_empty();
        assert!(self.take("cp1"));
        self.wait_until_healthy();
    }

    /// `status` fails, and names this node and the reason.
    fn assert_failure_reported(&self, node: &str, why: &str) {
        let status = self.lab.kbootstrap(&["status", &self.inventory]);
        let line = status.stdout.lines().find(|line| line.contains("backups: ")).unwrap_or_default();
        assert!(line.contains(&format!("{node} failed ")) && line.contains(why), "{status}");
        assert!(line.starts_with("FAIL") && line.contains("the last good backup is ") && !status.ok(), "{status}");
    }

    fn wait_until_healthy(&self) {
        until("backups are healthy", Duration::from_secs(240), || {
            let status = self.lab.kbootstrap(&["status", &self.inventory]);
            status.ok() && status.stdout.contains("backups: the last good backup is ")
        });
    }

    /// A full disk, an etcd member that is down, and a kill are all reported, and older backups are kept.
    fn failures_are_reported(&self) {
        let kept = self.archives("cp1");
        // Give the archives their own disk: if the whole disk were full, the kubelet would delete images.
        self.lab.ssh("cp1", &format!("sudo mount -t tmpfs -o size=20m tmpfs {FOLDER}")).success();
        assert!(!self.take("cp1"));
        self.lab.ssh("cp1", &format!("sudo umount {FOLDER}")).success();
        self.assert_failure_reported("cp1", "KiB are free");
        assert_eq!(self.archives("cp1"), kept);

        // It waits for a lock on snapshots, and is killed while it waits.
        let hold = "sudo systemd-run -q --unit hold-snapshot flock /run/kbootstrap-snapshot.lock sleep 300";
        self.lab.ssh("cp1", &format!("{hold}; sudo systemctl restart --no-block kube-backup.service")).success();
        until("it has begun", Duration::from_secs(20), || {
            self.lab.ssh("cp1", &format!("sudo ls -d {FOLDER}/.new")).ok()
        });
        self.lab.ssh("cp1", "sudo systemctl kill -s KILL kube-backup.service").success();
        until("it's reported", Duration::from_secs(20), || {
            self.lab.kbootstrap(&["backup", "schedule", &self.inventory]).stdout.contains("it ended by signal")
        });
        self.lab.ssh("cp1", "sudo systemctl stop hold-snapshot.service").success();
        self.assert_nothing_readable("cp1");
        assert_eq!(self.archives("cp1"), kept);
        assert!(self.take("cp1"));
        assert_eq!(self.archives("cp1").len(), 2);
        self.wait_until_healthy();

        assert!(self.take("cp2"));
        let kept = self.archives("cp2");
        self.lab.ssh("cp2", "sudo mv /etc/kubernetes/manifests/etcd.yaml /root/etcd.yaml").success();
        until("the member is away", Duration::from_secs(90), || {
            !self.lab.ssh("cp2", "sudo ss -ltn | grep -q :2379").ok()
        });
        assert!(!self.take("cp2"));
        self.assert_failure_reported("cp2", "does not answer or has no quorum");
        assert_eq!(self.archives("cp2"), kept);
        self.lab.ssh("cp2", "sudo mv /root/etcd.yaml /etc/kubernetes/manifests/etcd.yaml").success();
        until("the member is back", Duration::from_secs(120), || self.take("cp2"));
        self.wait_until_healthy();
    }

    /// The cluster is restored from the archive, and its backups continue.
    fn cluster_is_restored_from(&self, file: &str) {
        let (from, key) = (["--from", file], ["--identity", &self.identity]);
        let restore = [&["restore", &self.inventory][..], &from, &key, &["--yes-restore", self.lab.cluster()]].concat();
        let restored = self.lab.kbootstrap(&restore);
        assert!(restored.ok(), "{restored}");
        let all = self.lab.kubectl("cp1", "get configmaps -o name").success();
        let has = |name: &str| all.lines().any(|line| line == format!("configmap/{name}"));
        assert!(has("before") && !has("after"), "{all}");
        self.assert_plan_is_empty();
        for node in CONTROL_PLANES {
            assert!(self.take(node), "{node} takes no backups any more");
        }
        self.wait_until_healthy();
    }

    /// `--off` removes the schedule from the inventory and the timer from the nodes. The archives stay.
    fn schedule_is_removed(&self) {
        let kept = self.archives("cp1");
        let off = self.lab.kbootstrap(&["backup", "schedule", &self.inventory, "--off", "--yes"]);
        assert!(off.ok() && off.stderr.contains(&format!("{} archives stay in {FOLDER}", kept.len())), "{off}");
        let text = fs::read_to_string(&self.inventory).expect("an inventory");
        assert!(!text.contains("schedule =") && text.contains("recipients ="), "{text}");
        for node in CONTROL_PLANES {
            let left = "ls /etc/kbootstrap/backup.sh /etc/systemd/system/kube-backup.* 2> /dev/null; systemctl list-timers --all | grep kube-backup";
            assert_eq!(self.lab.ssh(node, left).stdout, "", "{node}");
        }
        assert_eq!(self.archives("cp1"), kept);
        let listed = self.lab.kbootstrap(&["backup", "ls", &self.inventory]);
        assert!(listed.ok() && kept.iter().all(|name| listed.stdout.contains(&format!("cp1  {name}"))), "{listed}");
        self.assert_plan_is_empty();
    }
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn scheduled_backups_can_be_restored() {
    let scheduled = Scheduled::of(Lab::formed("schedule"));
    let lab = &scheduled.lab;
    scheduled.archives_are_uploaded();
    for _ in 0..3 {
        assert!(scheduled.take("cp1"), "{}", lab.ssh("cp1", "sudo journalctl -u kube-backup.service").stdout);
    }
    assert_eq!(scheduled.archives("cp1").len(), 2, "two are kept");
    scheduled.assert_nothing_readable("cp1");
    scheduled.failures_are_reported();
    lab.kubectl("cp1", "create configmap before --from-literal=a=b").success();
    assert!(scheduled.take("cp3"));
    lab.kubectl("cp1", "create configmap after --from-literal=a=b").success();
    let file = scheduled.fetch();
    scheduled.cluster_is_restored_from(&file);
    scheduled.schedule_is_removed();
    lab.assert_converged();
}
