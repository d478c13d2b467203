//! Secrets are encrypted in etcd from the start, or when encryption is turned on. While that happens, or while the key
//! changes, no Secret is lost or unreadable, even if the program is killed. Backups restore readable Secrets.

mod writer;

use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;

use base64::{Engine, prelude::BASE64_STANDARD};
use serde_json::Value;

use crate::lab::{CONTROL_PLANES, Lab, Shape, kills::through_most_kills, probe::Prober, until};
use writer::Writer;

const FILE: &str = "/etc/kubernetes/pki/encryption/config.yaml";
pub const ON: &str = "\n[encryption]\nprovider = \"secretbox\"\n";

/// Which key has encrypted each Secret in etcd: `key1-3fa9c1d2`, or `plain`.
fn keys_in_etcd(lab: &Lab) -> BTreeSet<String> {
    // Reads the range from /registry/secrets/ to /registry/secrets0, and only the start of each value.
    let ask = r#"sudo curl -fsS --cacert /etc/kubernetes/pki/etcd/ca.crt --cert /etc/kubernetes/pki/etcd/server.crt --key /etc/kubernetes/pki/etcd/server.key -d '{"key":"L3JlZ2lzdHJ5L3NlY3JldHMv","range_end":"L3JlZ2lzdHJ5L3NlY3JldHMw"}' https://127.0.0.1:2379/v3/kv/range | sed 's/"value":"\([A-Za-z0-9+\/=]\{0,80\}\)[A-Za-z0-9+\/=]*"/"value":"\1"/g'"#;
    let text = lab.ssh("cp1", ask).success();
    let answer: Value = serde_json::from_str(&text).expect("etcd answers with JSON");
    let all = answer["kvs"].as_array().expect("there are Secrets");
    assert!(!all.is_empty(), "{text}");
    let by = |kv: &Value| {
        let value = BASE64_STANDARD.decode(kv["value"].as_str().expect("a value")).expect("base64");
        let text = String::from_utf8_lossy(&value).into_owned();
        text.strip_prefix("k8s:enc:secretbox:v1:")
            .map_or("plain".to_owned(), |rest| rest.split(':').next().expect("a key's name").to_owned())
    };
    all.iter().map(by).collect()
}

/// The key that has encrypted all Secrets in etcd. There must be only one.
fn key(lab: &Lab) -> String {
    let all = keys_in_etcd(lab);
    assert_eq!(all.len(), 1, "{all:?}");
    all.into_iter().next().expect("one")
}

pub fn key_is_replaced(lab: &Lab) {
    lab.kubectl("cp1", "create secret generic first --from-literal=a=b").success();
    let first = key(lab);
    lab.kb("secrets rotate-key --yes").success();
    let second = key(lab);
    assert!(first.starts_with("key1-") && second.starts_with("key") && second != first, "{first}, {second}");
    assert_eq!(lab.kubectl("cp1", "get secret first -o jsonpath={.data.a}").success(), BASE64_STANDARD.encode("b"));
}

fn turn_on(lab: &Lab) -> String {
    let inventory = lab.inventory().display().to_string();
    let text = fs::read_to_string(&inventory).expect("an inventory");
    fs::write(&inventory, text.clone() + ON).expect("written");
    text
}

fn assert_key_files_match(lab: &Lab) {
    let files: BTreeSet<String> = CONTROL_PLANES
        .iter()
        .map(|node| lab.ssh(node, &format!("sudo sh -c 'stat -c \"%a %U %G\" {FILE}; sha256sum < {FILE}'")).success())
        .collect();
    assert!(files.len() == 1 && files.iter().all(|one| one.starts_with("600 root root")), "{files:?}");
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn key_rotation_loses_no_secrets() {
    let lab = Lab::up("secrets-at-rest", Shape::of(3, 1));
    let inventory = lab.inventory().display().to_string();
    let plain = turn_on(&lab);
    let up = lab.kbootstrap(&["up", &inventory, "--yes"]);
    assert!(up.ok(), "{up}");
    // A new cluster has no Secrets after its join token is deleted.
    lab.kubectl("cp1", "create secret generic first --from-literal=a=b").success();
    let first = key(&lab);
    assert!(first.starts_with("key1-"), "{first}");
    assert_key_files_match(&lab);

    // An inventory without `[encryption]` doesn't turn it off.
    let on = fs::read_to_string(&inventory).expect("an inventory");
    fs::write(&inventory, &plain).expect("written");
    let off = lab.kbootstrap(&["up", &inventory, "--yes"]);
    assert!(off.code == Some(1) && format!("{}{}", off.stdout, off.stderr).contains("no [encryption]"), "{off}");
    fs::write(&inventory, on).expect("written");

    let writer = Writer::start(&lab, "w1");
    let prober = Prober::start(&lab, "w1");
    through_most_kills(
        &lab,
        &["secrets", "rotate-key", &inventory, "--yes"],
        &[
            ("op-started", "cp2", "encryption.add-key"),
            ("step-finished", "cp3", "encryption.backup"),
            ("op-started", "cp1", "encryption.use-key"),
            ("op-started", "cluster", "encryption.rewrite"),
            ("step-finished", "cluster", "encryption.rewrite"),
        ],
    );
    prober.assert_available(500);
    writer.assert_complete(100);
    let second = key(&lab);
    assert!(second.starts_with("key"), "{second}");
    assert_ne!(second, first);
    assert_key_files_match(&lab);
    lab.assert_converged();

    // A new control plane gets the current key.
    let replaced = lab.kbootstrap(&["node", "replace", &inventory, "cp3", "--yes", "--delete-local-data"]);
    assert!(replaced.ok(), "{replaced}");
    assert_key_files_match(&lab);
    assert_eq!(key(&lab), second);
    lab.assert_converged();
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn encryption_can_be_turned_on_later() {
    let lab = Lab::formed("secrets-turned-on");
    let inventory = lab.inventory().display().to_string();
    let make = "for i in $(seq 40); do sudo kubectl --kubeconfig /etc/kubernetes/admin.conf create secret generic old-$i --from-literal=v=$i; done > /dev/null";
    lab.ssh("cp1", make).success();
    assert_eq!(key(&lab), "plain");
    turn_on(&lab);
    let writer = Writer::start(&lab, "w1");
    let prober = Prober::start(&lab, "w2");
    through_most_kills(
        &lab,
        &["up", &inventory, "--yes"],
        &[
            ("step-finished", "cp1", "kubernetes.static-pods"),
            ("step-finished", "cp2", "encryption.backup"),
            ("op-started", "cp3", "encryption.use-key"),
            ("op-started", "cluster", "encryption.rewrite"),
        ],
    );
    prober.assert_available(500);
    writer.assert_complete(100);
    let first = key(&lab);
    assert!(first.starts_with("key1-"), "{first}");
    assert_key_files_match(&lab);
    for node in CONTROL_PLANES {
        let kept = format!(
            "sudo sh -c 'tar -xzOf /var/lib/kbootstrap/backup/encryption-key1/kubernetes.tar.gz {} | grep -c {first}'",
            FILE.trim_start_matches('/')
        );
        assert_eq!(lab.ssh(node, &kept).success(), "1", "the backup on {node} has no key");
    }
    until("the plan is empty", Duration::from_secs(60), || lab.kbootstrap(&["plan", &inventory, "--exit-code"]).ok());
    lab.assert_converged();

    // `plan` detects a manual change on one control plane, and `up` repairs it there.
    lab.ssh("cp2", &format!("sudo sed -i 's/secret: ..../secret: AAAA/' {FILE}")).success();
    lab.ssh("cp3", &format!("sudo chmod 644 {FILE}")).success();
    let plan = lab.kbootstrap(&["plan", &inventory, "--exit-code"]);
    assert!(plan.code == Some(3) && plan.stdout.matches(FILE).count() >= 2, "{plan}");
    let mended = lab.kbootstrap(&["up", &inventory, "--yes"]);
    assert!(mended.ok(), "{mended}");
    assert_key_files_match(&lab);
    lab.assert_converged();
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn restored_secrets_can_be_decrypted() {
    let lab = Lab::up("secrets-restored", Shape::of(1, 1));
    let inventory = lab.inventory().display().to_string();
    turn_on(&lab);
    let up = lab.kbootstrap(&["up", &inventory, "--yes"]);
    assert!(up.ok(), "{up}");
    lab.kubectl("cp1", "create secret generic kept --from-literal=v=value").success();
    let before = key(&lab);
    let (recipient, identity) = lab.age_key("secrets.key");
    let archive = lab.folder().join("secrets.backup.age").display().to_string();
    let taken = lab.kbootstrap(&["backup", &inventory, "--to", &archive, "--recipient", &recipient]);
    assert!(taken.ok(), "{taken}");
    lab.wipe("cp1");
    let restore = ["restore", &inventory, "--from", &archive, "--identity", &identity, "--yes-restore", lab.cluster()];
    let on = fs::read_to_string(&inventory).expect("an inventory");
    fs::write(&inventory, on.replace(ON, "")).expect("written");
    let refused = lab.kbootstrap(&restore);
    assert!(refused.code == Some(2) && refused.stderr.contains(&before), "{refused}");
    fs::write(&inventory, on).expect("written");
    let restored = lab.kbootstrap(&restore);
    assert!(restored.ok(), "{restored}");
    assert_eq!(lab.kubectl("cp1", "get secret kept -o jsonpath={.data.v}").success(), BASE64_STANDARD.encode("value"));
    assert_eq!(key(&lab), before);
    lab.assert_converged();
}
