use std::fs;
use std::time::{Duration, SystemTime};

use super::*;
use crate::inventory::{Places, parse};
use crate::step::testing::{programs, sh_with};

pub const INVENTORY: &str = "
[cluster]
name = 'lab'
kubernetes = '1.31.13'
[backup]
recipients = ['age1example0example0example0example0example0example0qqqq4ds6jr']
schedule = 'daily'
s3 = { endpoint = 'https://s3.example.com', bucket = 'b', credentials = '/c' }
[backup.volumes]
password-file = '/p'
except = ['kube-logs']
[platform]
local-storage = true
[[node]]
name = 'cp1'
address = '10.0.0.1'
role = 'control-plane'
[[node]]
name = 'w1'
address = '10.0.0.2'
role = 'worker'
[[node]]
name = 'w2'
address = '10.0.0.3'
role = 'worker'
";

pub fn spec() -> ClusterSpec {
    parse("x.toml", INVENTORY, &Places::default()).unwrap()
}

/// The part of the fake kubectl that refuses one request if the node has the file `forbidden`.
const FORBID_ONCE: &str =
    "if rm \"$NODE/forbidden\" 2> /dev/null; then echo 'Error from server (Forbidden)' >&2; exit 1; fi";

/// The node w1, with fake programs.
struct Node(tempfile::TempDir);

impl Node {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    /// Runs its script with a restic and a kubectl that also do this. Returns the calls of restic, and the errors of a failure.
    fn back_up_with(&self, restic: &str, kubectl: &str) -> (String, Option<String>) {
        let (spec, folder) = (spec(), self.0.path());
        let at = folder.display().to_string();
        let volumes = [("w1", "a", "shop"), ("w2", "b", "shop"), ("w1", "c", "kube-logs"), ("w1", "d", "shop")];
        let volumes = volumes.map(|(node, name, namespace)| {
            format!("Bound {PROVISIONER} {node}|pv-{name}|{namespace}|{name}|1Gi|local|ReadWriteOnce|Delete|{at}\n")
        });
        let kubectl =
            format!("{FORBID_ONCE}\ncase $* in *persistentvolumes*) printf '{}' ;; {kubectl} esac", volumes.concat());
        let restic = format!("echo \"$*\" >> {at}/calls\n{restic}");
        let analyze = "echo \"  Next elapse: @$((${2#*@} + 86400))\"";
        let path = programs(
            folder,
            &[("kubectl", &kubectl), ("restic", &restic), ("systemd-analyze", analyze), ("sleep", "")],
        );
        let script = script(&spec.nodes[1], spec.backup.volumes.as_ref().unwrap());
        let script = script.replace(RESTIC_PATH, "restic").replace(FOLDER, &at).replace("/run/kube-volume-backup", &at);
        let script = script.replace(TIMER_PATH, &format!("{at}/timer"));
        fs::write(folder.join("calls"), "").unwrap();
        let ended = sh_with(&script, &[("PATH", &path), ("NODE", &at)]);
        assert_eq!(ended.is_err(), folder.join("started").exists());
        let read = |name: &str| fs::read_to_string(folder.join(name)).unwrap();
        let calls = read("calls");
        let short = |call| {
            str::split(call, ' ')
                .enumerate()
                .filter(|(at, word)| *at == 0 || word.starts_with("pv-") || *word == "0badf00d")
        };
        let calls: Vec<&str> = calls.lines().flat_map(short).map(|(_, word)| word).collect();
        (calls.join(" "), ended.err().map(|_| read("said").trim().to_owned()))
    }

    fn back_up(&self, restic: &str) -> (String, Option<String>) {
        self.back_up_with(restic, "")
    }
}

#[test]
fn a_node_saves_only_its_own_volumes() {
    assert_eq!(Node::new().back_up(""), ("cat backup pv-a backup pv-d forget prune".to_owned(), None));
}

#[test]
fn only_a_new_timer_waits_for_the_permission_to_list_volumes() {
    let back_up = |timer_age: Duration| {
        let node = Node::new();
        fs::write(node.0.path().join("forbidden"), "").unwrap();
        let timer = fs::File::create(node.0.path().join("timer")).unwrap();
        timer.set_modified(SystemTime::now() - timer_age).unwrap();
        node.back_up("")
    };
    assert_eq!(back_up(Duration::from_secs(60)), ("cat backup pv-a backup pv-d forget prune".to_owned(), None));
    assert_eq!(back_up(Duration::from_secs(3600)), (String::new(), Some("Error from server (Forbidden)".to_owned())));
}

#[test]
fn a_repository_is_only_created_if_the_server_has_none() {
    let answering = |text: &str| Node::new().back_up(&format!("[ $1 != cat ] || {{ echo '{text}'; exit 1; }}"));
    assert!(
        answering("unable to open config file: Stat: The specified key does not exist.").0.starts_with("cat init ")
    );
    assert_eq!(
        answering("Access Denied."),
        ("cat".to_owned(), Some("can't open the repository: Access Denied.".to_owned()))
    );
}

#[test]
fn a_failing_volume_replaces_no_good_backup() {
    let node = Node::new();
    let failing = |why: &str| {
        node.back_up(&format!(
            "case $* in *pv-a*) echo 'error: x: {why}'; echo snapshot 0badf00d saved; exit 3 ;; esac"
        ))
    };
    let (calls, failure) = failing("input/output error");
    assert_eq!(calls, "cat backup pv-a forget 0badf00d backup pv-d forget prune");
    assert_eq!(failure.unwrap(), "shop/a: error: x: input/output error");
    assert_eq!(failing("no such file or directory"), ("cat backup pv-a forget".to_owned(), None));
    assert_eq!(node.back_up("").0, "cat backup pv-a backup pv-d forget");
}

#[test]
fn old_backups_wait_while_another_node_works() {
    let (calls, failure) = Node::new().back_up("[ $1 != forget ] || { echo 'repository is already locked'; exit 1; }");
    assert!(calls.ends_with("forget unlock") && failure.is_none(), "{calls}");
}

#[test]
fn a_pod_cannot_name_the_container_of_another() {
    let kubectl = "*' pods '*) echo 'db a ' ;; *container*) echo x,io.kubernetes.pod.name=y ;; *) echo id ;;";
    let (calls, failure) = Node::new().back_up_with("", kubectl);
    assert!(!calls.contains("pv-a") && failure.unwrap().contains("invalid name"), "{calls}");
}

#[test]
fn the_old_format_is_only_asked_of_a_restic_that_knows_formats() {
    let created_with = |old_format: bool, help: &str| {
        let folder = tempfile::tempdir().unwrap();
        let restic = format!("case $* in cat*) exit 10 ;; *--help) echo '{help}' ;; *) echo \"$*\" >&2 ;; esac");
        let path = programs(folder.path(), &[("restic", &restic)]);
        let script = format!("{}kb_old_format={old_format}\nkb_open 2>&1", functions("restic"));
        sh_with(&script, &[("PATH", &path)]).unwrap()
    };
    assert_eq!(created_with(true, " --repository-version"), "init --repository-version 1\n");
    assert_eq!(created_with(true, " --repo"), "init\n");
    assert_eq!(created_with(false, " --repository-version"), "init\n");
}
