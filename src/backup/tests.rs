//! Tests that a control plane's own script creates a normal archive. The script runs in a real shell, with fake programs for
//! etcd and age.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;
use rcgen::{KeyPair, PublicKeyData};
use sha2::{Digest, Sha256};

use super::{Taken, testing::encrypt, verify};
use crate::{
    model::{
        kubernetes::version::KubeVersion,
        run::op::{Op, Work},
        spec::{
            ca::CaDigest,
            encryption,
            etcd::EtcdLayout,
            node::{NodeSpec, Role},
        },
        storage::backup::Schedule,
        value::{
            hex::{Hex, sha256},
            mode::Mode,
        },
    },
    node::{restore, upgrade},
    render::schedule::{self, EXPECTED, FAILURES, FOLDER, GOOD, ORIGINS},
    step::testing::{self, programs},
    transport::{Attempt, Dial, Effect, Exit, Follow, Held, Limits, Observe, Output, Probe, Script, Stream},
};

/// A script that uses this folder instead of the machine's root.
fn inside(root: &Path, script: &str) -> String {
    let at = root.display();
    let mut script = script.to_owned();
    for (path, marked) in [("/etc/", ""), ("/var/lib/", ""), ("/run/", ""), ("/ ", "tar -C "), ("/$kb_path\"", "\"")] {
        script = script.replace(&format!("{marked}{path}"), &format!("{marked}{at}{path}"));
    }
    script
}

fn uid(number: u8) -> String {
    format!("{number:08x}-1111-4222-8333-444444444444")
}

fn text(op: Op) -> String {
    let Work::Node { script, .. } = op.work else { panic!("an op of a node") };
    script
}

/// A machine in a folder.
struct Machine {
    root: tempfile::TempDir,
    path: String,
    script: String,
    ca: KeyPair,
}

impl Machine {
    /// A control plane that keeps this many backups.
    fn keeping(keep: u16) -> Self {
        let root = tempfile::tempdir().unwrap();
        let ca = KeyPair::generate().unwrap();
        let programs_in = root.path().join("programs");
        fs::create_dir(&programs_in).unwrap();
        let path = programs(
            &programs_in,
            &[
                (
                    "crictl",
                    "for kb_last; do :; done\ncase $* in\n*' ps '* | 'ps '*) echo id ;;\n*'snapshot save'*)\n  \
                     [ ! -e \"${0%/*}/broken\" ] || { echo no such member >&2; exit 1; }\n  \
                     [ ! -e \"${0%/*}/meanwhile\" ] || . \"${0%/*}/meanwhile\"\n  cat \"${0%/*}/snapshot\" > \"$kb_last\" ;;\n\
                     *'snapshot status'*) echo '{\"hash\":7,\"revision\":12,\"totalKey\":3,\"totalSize\":4096}' ;;\nesac",
                ),
                ("curl", "case $* in *count_only*) cat \"${0%/*}/answer\" ;; *) cat \"${0%/*}/namespace\" ;; esac"),
                // The last two arguments are `-o FILE`.
                ("age", "for kb_last; do :; done\ncat > \"$kb_last\""),
            ],
        );
        let mut snapshot = vec![7; 9000];
        snapshot.extend(Sha256::digest(&snapshot));
        fs::write(programs_in.join("snapshot"), snapshot).unwrap();
        fs::write(programs_in.join("answer"), r#"{"header":{},"count":"1"}"#).unwrap();
        let file = |path: &str, text: &str| {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        file("etc/kubernetes/manifests/kube-apiserver.yaml", "    image: registry.k8s.io/kube-apiserver:v1.30.14\n");
        file("etc/kubernetes/pki/ca.key", &ca.serialize_pem());
        file("etc/kbootstrap/haproxy.cfg", "");
        file("var/lib/kbootstrap/cluster.toml", &format!("id = \"{}\"\nname = \"lab\"\n", Hex([1; 16])));
        file("var/lib/etcd/member/snap/db", "db");
        fs::create_dir_all(root.path().join("run/kube-backup")).unwrap();
        let mut spec = testing::spec();
        let recipient = "age1example0example0example0example0example0example0qqqq4ds6jr";
        spec.backup.recipients = vec![recipient.parse().unwrap()];
        let schedule = Schedule { calendar: "daily".parse().unwrap(), keep };
        let script = schedule::script(&spec, &spec.nodes[0], &schedule)
            .replace("PATH=/usr/local/sbin", &format!("PATH={}:/usr/local/sbin", programs_in.display()));
        let script = inside(root.path(), &script);
        let machine = Self { root, path, script, ca };
        machine.has_data(1);
        machine
    }

    /// Different numbers are the data of different clusters.
    fn has_data(&self, number: u8) {
        let value = STANDARD.encode(format!("k8s\0\n\x0bkube-system\x12\0*${}2\0", uid(number)));
        fs::write(self.at("programs/namespace"), format!(r#"{{"kvs":[{{"value":"{value}"}}],"count":"1"}}"#)).unwrap();
    }

    fn archives(&self) -> Vec<String> {
        self.archive_names().into_iter().filter(|name| name.ends_with(schedule::SUFFIX)).collect()
    }

    fn ca(&self) -> CaDigest {
        CaDigest(Hex(Sha256::digest(self.ca.subject_public_key_info()).into()))
    }

    fn at(&self, path: &str) -> PathBuf {
        self.root.path().join(path.trim_start_matches('/'))
    }

    /// Runs the script like its service does, including the cleanup. Returns whether it succeeded.
    fn back_up(&self) -> bool {
        let run = |word: &str, result: &str| {
            let mut command = Command::new("/bin/sh");
            command.args(["-c", &self.script, "backup.sh"]).arg(word).env("PATH", &self.path);
            command.env("SERVICE_RESULT", result).env("EXIT_CODE", "exited").env("EXIT_STATUS", "1");
            command.output().unwrap().status.success()
        };
        let healthy = run("", "");
        assert!(run("ended", if healthy { "success" } else { "exit-code" }), "it tidies up");
        healthy
    }

    /// The names in the archive folder.
    fn archive_names(&self) -> Vec<String> {
        let entries = fs::read_dir(self.at(FOLDER)).unwrap();
        let mut names: Vec<String> = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        names
    }
}

/// Only the parts of `Effect` that backups need.
impl Effect for Machine {
    fn run<'a>(&'a self, script: &'a Script, _: Limits) -> Attempt<'a, Output> {
        let mut command = Command::new("/bin/sh");
        let output = command.args(["-c", &inside(self.root.path(), script.expose())]).env("PATH", &self.path).output();
        let std::process::Output { status, stdout, stderr } = output.unwrap();
        let exit = Exit::Code(status.code().unwrap().try_into().unwrap());
        Box::pin(async move { Ok(Output { stdout, stderr, exit }) })
    }

    fn follow<'a>(&'a self, _: &'a Script, _: Duration) -> Attempt<'a, Follow> {
        unreachable!()
    }

    fn hold<'a>(&'a self, _: &'a Script) -> Attempt<'a, Held> {
        unreachable!()
    }

    fn dial(&self, _: Dial) -> Attempt<'_, Stream> {
        unreachable!()
    }

    fn upload<'a>(&'a self, _: &'a str, _: Mode, _: Bytes) -> Attempt<'a, ()> {
        unreachable!()
    }
}

impl Probe for Machine {
    fn probe<'a>(&'a self, _: &'a Script, _: Limits) -> Attempt<'a, Output> {
        unreachable!()
    }
}

impl Observe for Machine {
    fn observe<'a>(&'a self, _: &'a Script, _: Limits) -> Attempt<'a, Output> {
        unreachable!()
    }
}

#[tokio::test]
async fn backup_is_signed_on_the_node_and_arrives_unchanged() {
    let machine = Machine::keeping(7);
    let folder = tempfile::tempdir().unwrap();
    let (recipient, identity) = super::testing::key(folder.path(), "key");
    let path = folder.path().join("one.backup.age");
    let (cluster, ca) = ("lab".parse().unwrap(), machine.ca());
    let node = NodeSpec::new("cp1".parse().unwrap(), "10.0.0.11".parse().unwrap(), Role::ControlPlane);
    let take = async |ca: &[CaDigest]| {
        let taken = Taken {
            cluster: &cluster,
            id: Hex([1; 16]),
            kubernetes: KubeVersion::new(30, 14),
            node: &node,
            etcd: EtcdLayout::Stacked,
            images: &Default::default(),
            at: "2026-11-21T19:00:00Z".into(),
            name: "one".into(),
            recipients: std::slice::from_ref(&recipient),
            control_planes: Vec::new(),
            keys: Vec::new(),
            fixed: Default::default(),
            ca,
        };
        super::take(&machine, &taken, &path, |_, _| {}).await.map_err(|why| why.to_string())
    };
    let error = take(&[CaDigest(Hex([0xab; 32]))]).await.unwrap_err();
    assert!(error.contains("ca.key on cp1 isn't the key of the cluster's CA") && !path.exists(), "{error}");
    assert_eq!(take(std::slice::from_ref(&ca)).await.unwrap().signer.as_ref(), Some(&ca));
    assert!(!machine.at("/var/lib/kbootstrap/backup/drafts").exists(), "something is left on the node");

    let verified = verify(&path, &identity).unwrap();
    assert_eq!(verified.signer.as_ref(), Some(&ca));
    super::lay(&machine, &verified, &identity, |_, _| {}).await.unwrap();
    let laid = fs::read(machine.at(crate::node::restore::INCOMING).join("etcd.db")).unwrap();
    assert_eq!(sha256(laid), verified.manifest.parts[0].sha256);

    // Someone with write access replaces the archive while the operator reads the plan.
    let (other, identity) = super::testing::forge(folder.path(), &super::testing::files());
    fs::rename(other, &path).unwrap();
    let error = super::lay(&machine, &verified, &identity, |_, _| {}).await.unwrap_err().to_string();
    assert!(error.contains("was replaced since it was checked"), "{error}");
}

#[test]
fn scheduled_backup_is_a_normal_archive() {
    let machine = Machine::keeping(7);
    assert!(machine.back_up(), "{:?}", fs::read_to_string(machine.at("run/kube-backup/said")));
    let names = machine.archive_names();
    assert_eq!(names[1..], ["last-good", "last-origin", "origins"]);
    let path = machine.at(FOLDER).join(&names[0]);
    use std::os::unix::fs::PermissionsExt;
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
    assert_eq!(fs::metadata(machine.at(FOLDER)).unwrap().permissions().mode() & 0o777, 0o700);
    let folder = tempfile::tempdir().unwrap();
    // The machine's `age` is a fake that doesn't encrypt.
    let (archive, identity) = encrypt(folder.path(), &fs::read(&path).unwrap());
    let verified = verify(&archive, &identity).unwrap();
    assert_eq!(verified.signer, Some(machine.ca()), "signed with the control plane's key");
    let manifest = verified.manifest;
    assert_eq!((manifest.cluster.as_str(), manifest.id, manifest.node.as_str()), ("lab", Hex([1; 16]), "cp1"));
    assert_eq!((manifest.kubernetes, manifest.etcd.revision, manifest.etcd.keys), (KubeVersion::new(30, 14), 12, 3));
    assert_eq!(manifest.control_planes.len(), 3);
    assert_eq!(manifest.control_planes[2].address.to_string(), "10.0.0.13");
    let good = fs::read_to_string(machine.at(GOOD)).unwrap();
    assert!(good.ends_with(&format!(" {} 12 3\n", names[0])), "{good}");
    let digest = sha256(fs::read(machine.root.path().join("programs/snapshot")).unwrap());
    assert_eq!(manifest.parts[0].sha256, digest);
}

#[test]
fn old_backups_are_deleted_only_after_a_good_one() {
    let machine = Machine::keeping(2);
    let folder = machine.at(FOLDER);
    fs::create_dir_all(&folder).unwrap();
    let old = ["lab-20200101-000000.backup.age", "lab-20200102-000000.backup.age", "lab-20200103-000000.backup.age"];
    let others = ["lab-prod-20200101-000000.backup.age", "mine.backup.age"];
    old.iter().chain(&others).for_each(|name| fs::write(folder.join(name), "").unwrap());
    fs::write(machine.at(ORIGINS), old.map(|name| format!("{name} {}\n", uid(1))).concat()).unwrap();
    for (broken, text, why) in [
        ("broken", "", "no such member"),
        ("answer", r#"{"code":14,"message":"no leader"}"#, "has no quorum"),
        ("namespace", r#"{"header":{}}"#, "no namespace kube-system"),
        // Unsigned backups aren't kept.
        ("../etc/kubernetes/pki/ca.key", "no key", "ca.key"),
    ] {
        let path = machine.root.path().join("programs").join(broken);
        let was = fs::read(&path).ok();
        fs::write(&path, text).unwrap();
        assert!(!machine.back_up());
        for failure in FAILURES {
            let reported = fs::read_to_string(machine.at(failure)).unwrap();
            assert!(reported.contains(why) && reported.split(' ').next().unwrap().parse::<u64>().is_ok(), "{reported}");
        }
        assert!(old.iter().all(|name| folder.join(name).exists()));
        assert_eq!(machine.archive_names().len(), 7, "no unfinished files are left: {:?}", machine.archive_names());
        match was {
            Some(was) => fs::write(&path, was).unwrap(),
            None => fs::remove_file(&path).unwrap(),
        }
    }
    assert!(machine.back_up(), "{:?}", fs::read_to_string(machine.at("run/kube-backup/said")));
    let left = machine.archive_names();
    assert!(left.contains(&old[2].to_owned()) && !left.contains(&old[1].to_owned()), "{left:?}");
    assert!(others.iter().all(|name| left.contains(&(*name).to_owned())), "other files stay: {left:?}");
    assert!(FAILURES.iter().all(|failure| !machine.at(failure).exists()), "it works again");
}

#[test]
fn backups_of_other_data_never_replace_good_ones() {
    let machine = Machine::keeping(1);
    fs::create_dir_all(machine.at(FOLDER)).unwrap();
    fs::write(machine.at(FOLDER).join("lab-20200101-000000.backup.age"), "of another cluster").unwrap();
    assert!(machine.back_up() && machine.back_up());
    let (good, last) = (machine.archives(), fs::read(machine.at(GOOD)).unwrap());
    assert_eq!(good.len(), 2, "the unknown one, and the newest");
    assert_eq!(fs::read_to_string(machine.at(ORIGINS)).unwrap(), format!("{} {}\n", good[1], uid(1)));

    // etcd started empty, and got the objects of a new cluster.
    machine.has_data(2);
    assert!(!machine.back_up());
    assert!(fs::read_to_string(machine.at(FAILURES[1])).unwrap().contains("etcd has lost the data"));
    assert_eq!((machine.archives(), fs::read(machine.at(GOOD)).unwrap()), (good.clone(), last));

    // After a reset, another cluster has the same name.
    fs::write(machine.at("var/lib/kbootstrap/cluster.toml"), format!("id = \"{}\"\n", Hex([2; 16]))).unwrap();
    assert!(machine.back_up() && machine.back_up());
    assert_eq!((&machine.archives()[..2], machine.archives().len()), (&good[..], 3));

    // The first data is restored.
    machine.has_data(1);
    let fence = text(restore::fence(&testing::spec()));
    let forget = fence.lines().find(|line| line.contains(EXPECTED)).unwrap();
    testing::sh(&inside(machine.root.path(), forget)).unwrap();
    assert!(machine.back_up());
    assert_eq!((machine.archives().len(), machine.archives().contains(&good[1])), (3, false));
}

#[test]
fn backup_before_a_change_replaces_only_one_of_the_same_data() {
    let machine = Machine::keeping(1);
    let op = testing::World::live("cp1").judge("cp1", |context| upgrade::keep("upgrade", "", context));
    let script = inside(machine.root.path(), &text(op)).replace("-d \"/$kb_apart_pki", "-d \"/nowhere");
    let origins = |data: u8| {
        machine.has_data(data);
        testing::sh_with(&script, &[("PATH", &machine.path)]).unwrap();
        let folders = fs::read_dir(machine.at(upgrade::FOLDER)).unwrap().map(|entry| entry.unwrap().path());
        let mut all: Vec<String> = folders.map(|folder| fs::read_to_string(folder.join("origin")).unwrap()).collect();
        all.sort();
        all.concat()
    };
    assert_eq!([origins(1), origins(1)], [uid(1) + "\n", uid(1) + "\n"]);
    assert_eq!(origins(2), format!("{}\n{}\n", uid(1), uid(2)));
}

#[test]
fn snapshot_is_taken_again_if_the_keys_change_meanwhile() {
    let machine = Machine::keeping(1);
    let (keys, hook) = (machine.at(encryption::PATH), machine.at("programs/meanwhile"));
    fs::create_dir_all(keys.parent().unwrap()).unwrap();
    fs::write(&keys, "- name: key2\n- name: key1\n").unwrap();
    let taken = machine.at("taken");
    fs::write(&hook, format!("echo '- name: key2' > {}; echo >> {}", keys.display(), taken.display())).unwrap();
    assert!(machine.back_up(), "{:?}", fs::read_to_string(machine.at("run/kube-backup/said")));
    assert_eq!(fs::read_to_string(taken).unwrap().lines().count(), 2);
    let archive = fs::read(machine.at(FOLDER).join(&machine.archives()[0])).unwrap();
    assert!(String::from_utf8_lossy(&archive).contains(r#""keys": ["key2"]"#));
    fs::write(&hook, format!("echo >> {}", keys.display())).unwrap();
    assert!(!machine.back_up());
    assert!(fs::read_to_string(machine.at(FAILURES[1])).unwrap().contains("kept changing"));
}
