//! Backups of volumes bring back a database: after a mistake, a deleted namespace, and the loss of all machines.

use std::fs;
use std::time::Duration;

use serde_json::Value;

use crate::catalogue::starts;
use crate::lab::running::{Running, is};
use crate::lab::{Lab, s3, until};
use crate::platform::up;
use crate::restore::without;

const CLAIM: &str = "store/data-db-0";
const MINUTES: Duration = Duration::from_secs(180);

pub struct Volumes<'a> {
    lab: &'a Lab,
    /// The inventory with all machines, of which the first cluster has cp1 and w1.
    whole: String,
    _bucket: s3::Server,
}

impl<'a> Volumes<'a> {
    pub fn on(lab: &'a Lab) -> Self {
        Self { lab, whole: fs::read_to_string(lab.inventory()).expect("an inventory"), _bucket: s3::Server::whole(lab) }
    }

    /// The kubelet would otherwise set modes and owners at each start.
    fn start_database(&self) {
        let policy = "fsGroupChangePolicy: OnRootMismatch, fsGroup:";
        self.lab.apply(&include_str!("catalogue/store.yaml").replace("fsGroup:", policy)).success();
    }

    fn db(&self, command: &str) -> String {
        self.lab.kubectl("cp1", &format!("-n store exec db-0 -- sh -c '{command}'")).success()
    }

    /// Content, owner and mode of everything but the file with the starts.
    fn checksum(&self) -> String {
        starts(self.lab);
        self.db("cd /data && sha256sum rows dump && stat -c \"%n %u %g %a\" . rows dump empty")
    }

    fn saved_checksum(&self) -> String {
        fs::read_to_string(self.lab.folder().join("checksum")).expect("an earlier stage has written it")
    }

    fn listed(&self) -> Value {
        let all: Value = serde_json::from_str(&self.lab.kb("volume ls --output json").success()).expect("JSON");
        all["claims"][0].clone()
    }

    fn annotate(&self, command: &str) {
        let annotate = format!("-n store annotate --overwrite pod db-0 'kbootstrap/before-backup={command}'");
        self.lab.kubectl("cp1", &annotate).success();
    }

    pub fn up_creates_the_repository(&self) {
        let (lab, (recipient, _)) = (self.lab, self.lab.age_key("volumes-cluster.key"));
        let password = "a 'password' with $ and \" in it";
        fs::write(lab.folder().join("volumes.key"), format!("{password}\r\n")).expect("written");
        let tables = format!(
            "[platform]\nlocal-storage = true\n[backup]\nrecipients = ['{recipient}']\nschedule = 'yearly'\n{}\
             [backup.volumes]\npassword-file = 'volumes.key'\nkeep = 2\n",
            s3::table(lab)
        );
        lab.edit_inventory(|text| without(text, &["w2"]).replacen("[[node]]", &format!("{tables}[[node]]"), 1));
        let first = lab.kb("up --yes -vv");
        assert!(
            first.ok() && !first.to_string().contains("with $ and") && !first.to_string().contains(s3::KEY[1]),
            "{first}"
        );

        fs::write(lab.folder().join("volumes.key"), "another password of some length").expect("written");
        let wrong = lab.kb("up --yes");
        assert!(!wrong.ok() && wrong.stderr.contains("wrong password"), "{wrong}");
        fs::write(lab.folder().join("volumes.key"), password).expect("written");
        up(lab, &[]);
    }

    pub fn failures_are_reported_and_old_backups_go(&self) {
        let lab = self.lab;
        self.start_database();
        starts(lab);
        self.db("head -c 20000000 /dev/urandom > /data/rows && chmod 640 /data/rows && mkdir -m 700 /data/empty");
        self.annotate("echo \"no dump\" >&2; exit 1");
        let failed = lab.kb("volume backup");
        assert!(failed.code == Some(4) && failed.stdout.contains("no dump"), "{failed}");
        let status = lab.kb("status");
        assert!(!status.ok() && status.stdout.contains("w1 failed "), "{status}");
        assert_eq!(self.listed()["backups"], serde_json::json!([]));

        self.annotate("cd /data &&\nsha256sum \"rows\" > dump");
        for _ in 0..3 {
            assert!(lab.kb("volume backup").success().contains("w1  1 saved"));
        }
        assert_eq!(self.listed()["backups"].as_array().expect("a list").len(), 2);
        assert!(lab.kb("status").success().contains("volume-backups: 1 saved"));
        fs::write(lab.folder().join("checksum"), self.checksum()).expect("written");
    }

    pub fn a_mistake_is_undone(&self) {
        let lab = self.lab;
        self.db("echo wrong > /data/rows");
        lab.kb("volume backup --on w1").success();
        let restore =
            format!("volume restore {CLAIM} --snapshot {}", self.listed()["backups"][0]["id"].as_str().expect("an id"));
        assert!(lab.kb(&format!("{restore} --yes")).failure(1).contains("uses its volume"));
        lab.kb("volume restore").success();
        lab.kubectl("cp1", "-n store delete statefulset db --cascade=foreground").success();
        until("it's unmounted", MINUTES, || lab.kb(&format!("{restore} --plan")).ok());
        assert!(lab.kb(&restore).failure(2).contains("--yes"));
        lab.kb(&format!("{restore} --yes")).success();
        self.start_database();
        assert_eq!(self.checksum(), self.saved_checksum());
        assert_eq!(lab.root("w1", "cat /var/lib/local-storage/*.replaced-*/rows"), "wrong");
        lab.kb("volume backup").success();
    }

    pub fn a_deleted_namespace_comes_back(&self) {
        let lab = self.lab;
        lab.kubectl("cp1", "delete namespace store").success();
        until("the volume is gone", MINUTES, || lab.kubectl("cp1", "get pv -o name").success().is_empty());
        assert_eq!(self.listed()["state"], "deleted");
        lab.kb(&format!("volume restore {CLAIM}")).success();
        self.start_database();
        assert_eq!(self.checksum(), self.saved_checksum());
        lab.kb("volume backup").success();
    }

    /// The control plane comes back with its name, and the worker with another one.
    pub fn all_machines_are_wiped(&self) {
        let lab = self.lab;
        lab.root("cp1", "systemctl restart kube-backup.service");
        let [archive, identity] = ["from-bucket.backup.age", "volumes-cluster.key"].map(|it| lab.folder().join(it));
        let name = lab.root("cp1", "cat /var/lib/kbootstrap/backup/scheduled/sent");
        s3::download(lab, &format!("cp1/{name}"), &archive);
        lab.wipe("cp1");
        lab.wipe("w1");
        let nodes = without(&self.whole, &["w1"]);
        let (_, nodes) = nodes.split_once("[[node]]").expect("nodes");
        lab.edit_inventory(|text| format!("{}[[node]]{nodes}", text.split("[[node]]").next().unwrap_or_default()));
        let [inventory, archive, identity] = [lab.inventory(), archive, identity].map(|it| it.display().to_string());
        let arguments = ["restore", &inventory, "--from", &archive, "--identity", &identity, "--destroyed", "w1"];
        let mut run = Running::start(lab, &[&arguments[..], &["--yes-restore", lab.cluster()]].concat());
        let restores = run.until(4 * MINUTES, |event| is(event, "op-started", "w2", "volume.restore"));
        let stderr = run.kill();
        assert!(restores && stderr.contains("kbootstrap volume restore"), "{stderr}");
        lab.kb("volume restore --yes --wait=2m").success();
        assert_eq!(self.checksum(), self.saved_checksum());
        lab.assert_plan_is_empty(&inventory);
        assert!(lab.kb("volume backup").success().contains("w2  1 saved"));
        lab.root("cp1", "/etc/kbootstrap/restic check --read-data");
    }

    /// The provisioner takes the restored volume for its own.
    pub fn nothing_is_left(&self, worker: &str) {
        let lab = self.lab;
        lab.kubectl("cp1", "delete namespace store").success();
        until("the folder is gone", MINUTES, || !lab.ssh(worker, "ls -d /var/lib/local-storage/*-db-0").ok());
        lab.edit_inventory(|text| text.replace("[backup.volumes]\npassword-file = 'volumes.key'\nkeep = 2\n", ""));
        up(lab, &["--prune"]);
        let left = "ls /etc/kbootstrap/vol* /var/lib/kbootstrap/volumes/s3 /etc/systemd/system/kube-volume* || :";
        assert_eq!(lab.root(worker, left), "");
    }
}
