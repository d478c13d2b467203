use std::fs;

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

/// Runs the script of w1 with a restic that does this. Returns the calls of restic, and the errors if it has failed.
fn back_up(restic: &str) -> (Vec<String>, Option<String>) {
    let (spec, folder) = (spec(), tempfile::tempdir().unwrap());
    let at = folder.path().display().to_string();
    let volumes = [("w1", "a", "shop"), ("w2", "b", "shop"), ("w1", "c", "kube-logs"), ("w1", "d", "shop")];
    let volumes = volumes.map(|(node, name, namespace)| {
        format!("Bound {PROVISIONER} {node}|pv-{name}|{namespace}|{name}|1Gi|local|ReadWriteOnce|Delete|{at}\n")
    });
    let kubectl = format!("case $* in *persistentvolumes*) printf '{}' ;; esac", volumes.concat());
    let restic = format!("echo \"$*\" >> {at}/calls\n{restic}");
    let path = programs(folder.path(), &[("kubectl", &kubectl), ("restic", &restic)]);
    let script = script(&spec.nodes[1], spec.backup.volumes.as_ref().unwrap());
    let script = script.replace(RESTIC_PATH, "restic").replace(FOLDER, &at).replace("/run/kube-volume-backup", &at);
    let ended = sh_with(&script, &[("PATH", &path)]);
    assert_eq!(ended.is_ok(), folder.path().join("last-good").exists());
    let read = |name: &str| fs::read_to_string(folder.path().join(name)).unwrap();
    let short = |call: &str| call.split(' ').filter(|word| word.starts_with("pv-") || call.starts_with(word)).collect();
    (read("calls").lines().map(short).collect(), ended.err().map(|_| read("said")))
}

#[test]
fn a_node_saves_only_its_own_volumes() {
    let (calls, failure) = back_up("");
    assert_eq!((calls.join(" ").as_str(), failure), ("cat backuppv-a backuppv-d forget prune", None));
}

#[test]
fn a_repository_is_only_created_if_the_server_has_none() {
    let answering = |text: &str| back_up(&format!("[ $1 != cat ] || {{ echo '{text}'; exit 1; }}"));
    assert_eq!(answering("unable to open config file: Stat: The specified key does not exist.").0[1], "init");
    let (calls, failure) = answering("Stat: Access Denied.");
    assert_eq!((calls.len(), failure.unwrap().trim()), (1, "can't open the repository: Stat: Access Denied."));
}

#[test]
fn one_failure_does_not_stop_other_volumes() {
    let failing = |why: &str| back_up(&format!("case $* in *pv-a*) echo 'error: open x: {why}'; exit 3 ;; esac"));
    let (calls, failure) = failing("input/output error");
    assert!(calls.contains(&"backuppv-d".to_owned()) && failure.unwrap().starts_with("shop/a: error"));
    assert_eq!(failing("no such file or directory").1, None);
}

#[test]
fn old_backups_wait_while_another_node_works() {
    let (calls, failure) = back_up("[ $1 != forget ] || { echo 'repository is already locked by PID 1'; exit 1; }");
    assert_eq!((&calls[3..], failure), (&["forget".to_owned(), "unlock".to_owned()][..], None));
}
