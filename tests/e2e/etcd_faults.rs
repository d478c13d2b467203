//! Wrong settings, a member that is off, a full etcd, damaged data and a lost majority, with etcd on disks of its own.

use std::time::{Duration, Instant};

use crate::lab::{Lab, Outcome, Shape, Stages, members::Members, until};

const LIMIT: Duration = Duration::from_secs(180);

/// Shell functions: `put N` writes 120 kB. Keys are base64, and all of these begin with the same bytes.
const ETCD_API: &str = r#"d=/etc/kbootstrap/etcd f=member; [ -e $d/$f.key ] || d=/etc/kubernetes/pki/etcd f=server
    ask() { curl -fsS -o /dev/null --cacert $d/ca.crt --cert $d/$f.crt --key $d/$f.key -d @- https://127.0.0.1:2379/v3/kv/$1; }
    value=$(head -c 120000 /dev/urandom | base64 -w0)
    put() { printf '{"key":"zzzz%04d","value":"%s"}' "$1" "$value" | ask put; }"#;
/// Deletes all that `put` has written.
const DELETE: &str = r#"echo '{"key":"zzzz","range_end":"zzz0"}' | ask deleterange"#;

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn static_pods_of_etcd_survive_faults() {
    let etcd = Members::stacked("etcd-faults-stacked");
    let recover = || {
        etcd.lab.kill("cp3");
        // Not cp2, which has joined last, and would fetch the data from cp1.
        etcd.while_stopped("cp1", "rm -r $data/member");
        names(&etcd, "cp1 has lost its data", "bring the other members back");
        has(etcd.lab.kb("etcd recover --yes"), 1, "--destroyed cp3");
        has(etcd.lab.kb("etcd recover --yes --destroyed cp3"), 4, "kbootstrap node remove");
        assert_eq!(etcd.lab.etcd_members("cp2").len(), 2);
        etcd.lab.wipe("cp3");
        has(etcd.lab.kb("up --yes --accept-new-host-keys"), 0, "");
    };
    through_all_faults(Stages::on("static pods"), &etcd, recover);
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn service_of_etcd_survives_faults() {
    let etcd = Members::service("etcd-faults-service");
    through_all_faults(Stages::on("service"), &etcd, || witness_recovers_the_cluster(&etcd));
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn cluster_is_not_founded_again_without_its_data() {
    let lab = Lab::up("etcd-lost", Shape::of(1, 1));
    let inventory = lab.inventory().display().to_string();
    let up = || lab.kbootstrap(&["up", &inventory, "--yes"]);
    has(up(), 0, "");
    lab.kubectl("cp1", "create configmap before").success();
    lab.edit_inventory(|text| {
        text.lines().filter(|line| !line.starts_with("ca-sha256")).map(|line| format!("{line}\n")).collect()
    });
    lab.kill("w1");
    let stop = "sudo systemctl stop kubelet; sudo crictl ps -q --name '^etcd$' | xargs sudo crictl stop";
    lab.ssh("cp1", &format!("{stop}; sudo mv /var/lib/etcd/member /root/")).success();
    lab.kill("cp1");
    lab.start("cp1");
    until("etcd has tried to start", LIMIT, || lab.ssh("cp1", "sudo test -d /var/lib/etcd/member/snap").ok());
    has(up(), 1, "cp1 has lost its data");
    lab.ssh("cp1", "sudo test ! -e /var/lib/etcd/member/wal").success();
    lab.ssh("cp1", "sudo rm -r /var/lib/etcd/member; sudo mv /root/member /var/lib/etcd/").success();
    has(up(), 4, "");
    lab.kubectl("cp1", "get configmap before").success();
}

fn through_all_faults(stages: Stages, etcd: &Members, recover: impl FnOnce()) {
    stages
        .stage("own disks", || members_get_their_own_disks(etcd))
        .stage("wrong flag", || wrong_flag_is_taken_back(etcd))
        .stage("no quorum", || broken_majority_is_repaired(etcd))
        .stage("member off", || no_member_restarts_while_one_is_off(etcd))
        .stage("damage", || damage_is_named(etcd))
        // After the replacement, because a member that joins so young a cluster replays its whole log, and would be full again.
        .stage("full", || quota_is_raised(etcd))
        .stage("majority gone", recover)
        .stage("nothing is lost", || nothing_is_lost(etcd))
        .end();
}

fn members_get_their_own_disks(etcd: &Members) {
    let disk = "mkdir -p /srv/disk/lost+found $data; echo \"/srv/disk $data none bind,nofail 0 0\" >> /etc/fstab";
    etcd.on("cp1", disk);
    etcd.on("cp2", "mkdir -p /srv/etcd/lost+found ${data%/*}; ln -s /srv/etcd $data");
    has(etcd.lab.kb("up --yes"), 1, "which isn't mounted");
    etcd.on("cp1", "mount $data");
    has(etcd.lab.kb("up --yes"), 0, "");
    etcd.kubectl("create configmap before");
}

/// The databases shrink by what was deleted.
pub fn defrag_returns_space(etcd: &Members) {
    let size = || -> u64 {
        etcd.lab.etcd_status("cp1")["dbSize"].as_str().and_then(|size| size.parse().ok()).expect("a size")
    };
    etcd.on("cp1", &format!("{ETCD_API}\nfor n in $(seq 200); do put $n; done\n{DELETE}"));
    // API servers do this every five minutes.
    let revision = &etcd.lab.etcd_status("cp1")["header"]["revision"];
    etcd.on("cp1", &format!("{ETCD_API}\necho '{{\"revision\":{revision},\"physical\":true}}' | ask compaction"));
    let before = size();
    has(etcd.lab.kb("etcd defrag --yes"), 0, "");
    assert!(size() + 10_000_000 < before, "{} bytes, and {before} before", size());
    has(etcd.lab.kb("etcd alarms"), 0, "");
}

/// Both control planes lose their data.
pub fn witness_recovers_the_cluster(etcd: &Members) {
    etcd.kubectl("create configmap last");
    for node in ["cp1", "cp2"] {
        etcd.while_stopped(node, "rm -r $data/member");
    }
    names(etcd, "cp2 has lost its data", "kbootstrap etcd recover");
    has(etcd.lab.kb("etcd recover --yes"), 1, "--from w1");
    has(etcd.lab.kb("etcd recover --yes --from w1"), 0, "");
    assert!(etcd.are_healthy());
    etcd.kubectl("get configmap last");
}

fn wrong_flag_is_taken_back(etcd: &Members) {
    etcd.set_flag("quota-backend-bytes", "8Gi");
    for _ in 0..2 {
        let said = has(etcd.lab.kb("up --yes"), 1, "etcd works again");
        assert!(said.contains("invalid value \"8Gi\""), "{said}");
        etcd.wait_until_healthy();
    }
    etcd.set_flag("snapshot-count", "10000");
}

fn broken_majority_is_repaired(etcd: &Members) {
    let (file, reload) = match etcd.is_stacked() {
        true => ("/etc/kubernetes/manifests/etcd.yaml", ":"),
        false => ("/etc/systemd/system/kbootstrap-etcd.service", "systemctl daemon-reload"),
    };
    for node in ["cp1", "cp2"] {
        etcd.while_stopped(node, &format!("sed -i s/snapshot-count=10000/snapshot-count=many/ {file}; {reload}"));
    }
    until("both crash", LIMIT, || etcd.lab.kb("status").stdout.matches("exits at every start").count() == 2);
    has(etcd.lab.kb("up --yes"), 0, "");
    assert!(etcd.are_healthy());
}

fn no_member_restarts_while_one_is_off(etcd: &Members) {
    let processes = || ["cp1", "cp2"].map(|node| etcd.on(node, "pidof etcd"));
    let before = processes();
    etcd.lab.kill(etcd.names[2]);
    etcd.set_flag("quota-backend-bytes", "50331648");
    has(etcd.lab.kb("up --yes"), 4, "keeps its old settings");
    assert_eq!(processes(), before);
    etcd.lab.start(etcd.names[2]);
    etcd.wait_until_healthy();
    has(etcd.lab.kb("up --yes"), 0, "");
    assert!(processes().iter().zip(&before).all(|(now, then)| now != then));
}

fn quota_is_raised(etcd: &Members) {
    // A first defrag may still win some room.
    let refused = (1..6).find_map(|round| {
        etcd.on("cp1", &format!("{ETCD_API}\nfor n in $(seq {round}001 {round}999); do put $n || break; done"));
        names(etcd, "etcd is full", "kbootstrap etcd defrag");
        Some(etcd.lab.kb("etcd defrag --yes")).filter(|defrag| !defrag.ok())
    });
    has(refused.expect("the data stops fitting"), 1, "the data doesn't fit");
    etcd.set_flag("quota-backend-bytes", "67108864");
    has(etcd.lab.kb("up --yes"), 0, "");
    // This time, old revisions fill it.
    etcd.on("cp1", &format!("{ETCD_API}\n{DELETE}\nfor n in $(seq 999); do put 1 || break; done"));
    has(etcd.lab.kb("etcd alarms"), 1, "");
    has(etcd.lab.kb("etcd defrag --yes"), 0, "");
    etcd.kubectl("create configmap after-defrag");
}

fn damage_is_named(etcd: &Members) {
    etcd.while_stopped("cp2", "cp -a $data/member /root/old");
    etcd.wait_until_healthy();
    etcd.kubectl("create configmap confirmed");
    etcd.while_stopped("cp2", "mv $data/member /root/good; mv /root/old $data/member");
    names(etcd, "cp2 has lost data that it had confirmed", "kbootstrap node replace");
    etcd.while_stopped("cp2", "dd if=/dev/urandom of=$data/member/snap/db bs=4096 count=2 conv=notrunc");
    names(etcd, "cp2 has corrupt data", "kbootstrap node replace");
    has(etcd.lab.kb("node replace cp2 --yes --delete-local-data"), 0, "");
    etcd.on("cp2", "test -L $data -a -d /srv/etcd/member/wal -a -d /srv/etcd/lost+found");

    etcd.while_stopped("cp1", "umount $data");
    names(etcd, "isn't mounted", "mount the disk");
    etcd.on("cp1", "test ! -e $data/member/wal; mount $data");
    has(etcd.lab.kb("up --yes"), 0, "");
    etcd.wait_until_healthy();
}

fn nothing_is_lost(etcd: &Members) {
    assert!(etcd.are_healthy());
    etcd.kubectl("get configmap before confirmed after-defrag");
    etcd.on("cp1", "test -d /srv/disk/member/wal -a -d /srv/disk/lost+found");
    etcd.lab.assert_plan_is_empty(&etcd.lab.inventory().display().to_string());
}

/// `status` and `up` both name the cause and the repair.
#[track_caller]
fn names(etcd: &Members, cause: &str, repair: &str) {
    until(cause, LIMIT, || etcd.lab.kb("status").stdout.contains(cause));
    for command in ["status", "up --yes"] {
        let began = Instant::now();
        let said = etcd.lab.kb(command);
        let text = said.to_string();
        assert!(!said.ok() && text.contains(cause) && text.contains(repair), "{text}");
        println!("    {command}: {cause:?} after {:.1} s", began.elapsed().as_secs_f32());
    }
}

/// Returns all output. A run in which only some nodes fail ends with 4 instead of 1.
#[track_caller]
fn has(outcome: Outcome, code: i32, words: &str) -> String {
    let text = outcome.to_string();
    assert!(outcome.code == Some(code) || code == 1 && outcome.code == Some(4), "expected {code}: {text}");
    assert!(text.contains(words), "{words:?} is missing: {text}");
    text
}
