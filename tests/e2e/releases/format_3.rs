//! The cluster, backup, volume snapshots and charts of commit e584bb34 are taken over. One machine is enough for that.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use serde_json::Value;

use crate::charts;
use crate::lab::{Lab, Outcome, Shape, Stages, build_assets, released, s3, until};

const CLAIM: &str = "store/data-db-0";
const DATABASE: &str = include_str!("../catalogue/store.yaml");
const ARCHIVE: &str = "release.backup.age";
const IDENTITY: &str = "release.key";
const PATIENCE: Duration = Duration::from_secs(300);

const TABLES: &str = r#"
[backup.volumes]
password-file = "volumes.key"

[platform]
local-storage = true

[[platform.manifests]]
name = "shop"
chart = "shop"
namespace = "shop"
values = { host = "a.example.com", replicas.min = 1 }
"#;

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn cluster_of_format_3_is_taken_over() {
    let earlier_program = released::program("e584bb34");
    build_assets(&["helm", "image-storage", "s3"]);
    let lab = &Lab::beside_another("release-e584bb34", Shape::of(1, 0));
    let _bucket = s3::Server::whole(lab);
    let takeover = Takeover { lab, earlier_program };
    Stages::on("format 3")
        .stage("earlier up", || takeover.earlier_release_creates_the_cluster())
        .stage("earlier backups", || takeover.earlier_release_takes_backups())
        .stage("up", || takeover.up_restarts_and_deletes_nothing())
        .stage("restore", || takeover.earlier_backup_is_restored())
        .stage("volume restore", || takeover.earlier_snapshot_is_restored())
        .stage("chart", || takeover.earlier_chart_is_changed_and_pruned())
        .stage("earlier release again", || takeover.earlier_release_respects_the_record())
        .end();
}

struct Takeover<'a> {
    lab: &'a Lab,
    earlier_program: PathBuf,
}

impl Takeover<'_> {
    fn earlier_release_creates_the_cluster(&self) {
        let lab = self.lab;
        // The release's sources are beside its program.
        let chart = self.earlier_program.with_file_name("docs").join("shop");
        lab.run("cp", &["-r", &chart.display().to_string(), &lab.folder().display().to_string()]).success();
        fs::write(lab.folder().join("volumes.key"), "the password of the earlier release").expect("written");
        let recipient = lab.age_key(IDENTITY).0;
        let backup = format!("[backup]\nrecipients = ['{recipient}']\nschedule = 'yearly'\n{}", s3::table(lab));
        released::remove_checksums(lab);
        lab.edit_inventory(|text| format!("{text}\n{backup}{TABLES}"));
        self.earlier("up --yes").success();
        lab.apply(DATABASE).success();
    }

    fn earlier_release_takes_backups(&self) {
        self.in_database("echo saved > /data/rows");
        let saved = self.earlier("volume backup").success();
        assert!(saved.contains("cp1  1 saved"), "{saved}");
        self.kubectl("create configmap before");
        self.earlier(&format!("backup --to {ARCHIVE}")).success();
        self.kubectl("create configmap after");
        self.in_database("echo later > /data/rows");
    }

    fn up_restarts_and_deletes_nothing(&self) {
        let processes = self.processes();
        let objects = self.chart_objects();
        charts::up(self.lab, "--prune");
        assert_eq!(self.processes(), processes, "something has restarted");
        assert_eq!(self.chart_objects(), objects, "the chart's objects have changed");
    }

    fn earlier_backup_is_restored(&self) {
        let cluster = self.lab.cluster();
        self.current(&format!("restore --from {ARCHIVE} --identity {IDENTITY} --yes-restore {cluster}")).success();
        assert_eq!(self.kubectl("get configmap before after --ignore-not-found -o name"), "configmap/before");
        assert_eq!(self.in_database("cat /data/rows"), "later", "an intact volume must keep its data");
    }

    fn earlier_snapshot_is_restored(&self) {
        let earlier = self.snapshots();
        assert_eq!(earlier.len(), 1, "{earlier:?}");
        self.current("volume backup").success();
        assert_eq!(self.snapshots().len(), 2, "both releases must use the same repository");

        self.kubectl("-n store delete statefulset db --cascade=foreground");
        let restore = format!("volume restore {CLAIM} --snapshot {}", earlier[0]["id"].as_str().expect("an id"));
        until("the volume is unmounted", PATIENCE, || self.current(&format!("{restore} --plan")).ok());
        self.current(&format!("{restore} --yes")).success();
        self.lab.apply(DATABASE).success();
        assert_eq!(self.in_database("cat /data/rows"), "saved");
    }

    /// Since the restore, the chart's objects and their record are again as the earlier release wrote them.
    fn earlier_chart_is_changed_and_pruned(&self) {
        let budgets = "-n shop get poddisruptionbudgets -o name";
        assert_ne!(self.kubectl(budgets), "");
        self.lab.edit_inventory(|text| text.replace("a.example.com", "b.example.com"));
        fs::remove_file(self.lab.folder().join("shop/templates/disruptions.yaml")).expect("removed");
        charts::up(self.lab, "--prune");
        assert_eq!(self.kubectl("-n shop get ingress shop -o jsonpath='{.spec.rules[0].host}'"), "b.example.com");
        assert_eq!(self.kubectl(budgets), "");
    }

    /// The earlier release still reads the cluster, but doesn't undo the changes of a newer one.
    fn earlier_release_respects_the_record(&self) {
        self.earlier("status").success();
        let refusal = self.earlier("up --yes").failure(1);
        assert!(refusal.contains("manages this cluster"), "{refusal}");
    }

    /// Runs a command of the earlier release in the lab's folder.
    fn earlier(&self, words: &str) -> Outcome {
        let program = self.earlier_program.display().to_string();
        charts::with_helm(self.lab, &program, &format!("{words} -f inventory.toml"))
    }

    /// Runs a command of the program under test in the lab's folder.
    fn current(&self, words: &str) -> Outcome {
        charts::kb(self.lab, words)
    }

    #[track_caller]
    fn kubectl(&self, arguments: &str) -> String {
        self.lab.kubectl("cp1", arguments).success()
    }

    /// Waits for the database's container, and runs shell code in it. After a restore, the pod's status may be out of date.
    #[track_caller]
    fn in_database(&self, code: &str) -> String {
        let exec = |code: &str| self.lab.kubectl("cp1", &format!("-n store exec db-0 -- sh -c '{code}'"));
        until("the database runs", PATIENCE, || exec(":").ok());
        exec(code).success()
    }

    /// The ids of the main services and containers. A restart changes them.
    fn processes(&self) -> String {
        let script = "systemctl show -p Id -p InvocationID containerd kubelet kube-endpoint
            for name in etcd kube-apiserver db web; do
              echo $name
              crictl ps -q --state Running --name \"^$name\\$\" | grep .
            done";
        self.lab.root("cp1", script)
    }

    /// The chart's objects, with fields that change if an object is created again or gets another specification.
    fn chart_objects(&self) -> String {
        let columns = "KIND:.kind,UID:.metadata.uid,GENERATION:.metadata.generation";
        self.kubectl(&format!("-n shop get deployment,service,secret,ingress,pdb shop -o custom-columns={columns}"))
    }

    /// The snapshots of the database's volume, oldest first.
    fn snapshots(&self) -> Vec<Value> {
        let listed = self.current(&format!("volume ls {CLAIM} --output json")).success();
        let listed: Value = serde_json::from_str(&listed).expect("JSON");
        listed["claims"][0]["backups"].as_array().expect("a list").clone()
    }
}
