//! What commit e584bb34 was the first release to record: its use as a library, its format, and backups of volumes.

#[expect(dead_code, reason = "only the example calls its `main`")]
#[path = "../fixtures/releases/e584bb34/render.rs"]
mod example;

use std::fs;
use std::path::{Path, PathBuf};

use kbootstrap::model::format::Record;
use kbootstrap::model::storage::volume::Claim;
use kbootstrap::{backup, facts};
use tempfile::TempDir;

use super::fixture;

/// A change in one of these files restarts or reloads a service.
const SERVICE_FILES: [&str; 5] = [
    "cp1/etc/containerd/config.toml",
    "cp1/etc/systemd/system/kbootstrap-etcd.service",
    "cp1/etc/systemd/system/kube-endpoint.service",
    "cp2/etc/kbootstrap/haproxy.cfg",
    "w2/etc/systemd/system/cri-dockerd.service",
];

fn recorded(path: &str) -> PathBuf {
    PathBuf::from(fixture("e584bb34")).join(path)
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Runs the release's example program, with today's crate.
fn render(inventory: &str) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    example::render(&recorded("inventories").join(inventory), folder.path()).unwrap();
    folder
}

#[test]
fn its_program_renders_the_reference_cluster() {
    let folder = render("reference.toml");
    for (path, wanted) in [
        ("cp1/kubeadm.yaml", "v1.30.3"),
        ("w2/kubeadm.yaml", "JoinConfiguration"),
        ("w2/etc/kbootstrap/haproxy.cfg", "server cp2 10.0.0.12:6443"),
        ("flannel.yaml", "DaemonSet"),
    ] {
        let text = read(&folder.path().join(path));
        assert!(text.contains(wanted), "{path} lacks {wanted}: {text}");
    }
}

#[test]
fn its_services_keep_their_files() {
    let folder = render("demo.toml");
    for path in SERVICE_FILES.map(Path::new) {
        let then = read(&recorded("node").join(path.file_name().unwrap()));
        assert_eq!(read(&folder.path().join(path)), then, "{}", path.display());
    }
}

#[test]
fn its_record_is_read_from_nodes_and_backups() {
    let record: Record = toml::from_str(&read(&recorded("node/format.toml"))).unwrap();
    assert_eq!(record.to_string(), "kbootstrap 0.2.0 (format 3)");
    assert!(!record.is_newer_than(&Record::own()));
    let verified = backup::verify(&recorded("demo.backup.age"), Path::new(&fixture("throwaway.age-key"))).unwrap();
    assert_eq!(verified.managed_by, Some(record));
}

#[test]
fn its_repository_of_volumes_stays_in_use() {
    let folder = render("demo.toml");
    let now = read(&folder.path().join("w1/etc/kbootstrap/restic"));
    let then = read(&recorded("node/restic"));
    for variable in ["kb_repository=", "kb_key=", "kb_password="] {
        let assignment = then.lines().find(|line| line.starts_with(variable)).unwrap();
        assert!(now.lines().any(|line| line == assignment), "{assignment} is missing: {now}");
    }
}

#[test]
fn its_volume_snapshots_are_listed() {
    let snapshots = facts::volumes::snapshots(read(&recorded("volume-snapshots.json")).as_bytes()).unwrap();
    let claim: Claim = "store/data-db-0".parse().unwrap();
    let snapshot = &snapshots[&claim][0];
    assert_eq!(snapshot.volume.as_str(), "pvc-1");
    assert_eq!(snapshot.node.as_str(), "w1");
    assert_eq!(snapshot.terms.capacity, "10Mi");
    assert_eq!(snapshot.terms.class.as_str(), "local");
    assert_eq!(snapshot.terms.access, "ReadWriteOnce");
    assert!(!snapshot.terms.is_retained);
}
