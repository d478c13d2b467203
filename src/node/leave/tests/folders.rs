//! Folders that are links or disks of their own, and audit logs.

use std::{fs, os::unix::fs::symlink, path::PathBuf};

use super::*;

/// A machine in a folder. Its mounts are only lines in a file, so whatever ignores them deletes their content.
struct Disk(tempfile::TempDir);

impl Disk {
    fn with(files: &[&str], links: &[(&str, &str)], mounts: &[&str]) -> Self {
        let disk = Self(tempfile::tempdir().unwrap());
        let new = |path: &str| {
            fs::create_dir_all(disk.at(path).parent().unwrap()).unwrap();
            disk.at(path)
        };
        for file in files {
            fs::write(new(file), "").unwrap();
        }
        for (link, target) in links {
            symlink(disk.at(target), new(link)).unwrap();
        }
        let line = |at: &&str| format!("disk {} ext4 rw 0 0\n", disk.at(at).to_str().unwrap().replace(' ', "\\040"));
        fs::write(new("proc/mounts"), mounts.iter().map(line).collect::<String>()).unwrap();
        fs::create_dir(disk.at("bin")).unwrap();
        disk
    }

    fn at(&self, path: &str) -> PathBuf {
        self.0.path().canonicalize().unwrap().join(path)
    }

    fn run(&self, script: &str) -> String {
        let path = silent(&self.at("bin"));
        programs(&self.at("bin"), &[("ip", "exit 1")]);
        fs::remove_file(self.at("bin/rm")).unwrap();
        let root = self.at("").to_str().unwrap().to_owned();
        let moved = |script: String, folder: &str| script.replace(&format!("/{folder}"), &format!("{root}{folder}"));
        let script =
            ["var/", "etc/", "opt/", "run/", "proc/mounts"].into_iter().fold(shell::with_library(script), moved);
        sh_with(&script, &[("PATH", &path)]).unwrap().replace(&root, "/")
    }

    fn find(&self, purge: bool) -> String {
        self.run(&finding(&World::bare().spec, purge))
    }

    fn clean(&self, purge: bool) {
        self.run(&clean::script(&World::bare().spec, purge));
        assert_eq!(self.find(purge), "", "a second run has nothing to do");
    }
}

#[test]
fn links_and_disks_are_emptied_and_stay() {
    let gone = [
        "data/kubelet/pki/kubelet.key",
        "data/kubelet/.hidden",
        "data/logs/pod/0.log",
        "var/lib/kbootstrap/etcd/member/wal",
        "var/lib/kbootstrap/aside/1/etcd/db",
        "etc/kbootstrap/haproxy.cfg",
    ];
    let kept = [
        "data/kubelet/lost+found/1",
        "data/logs/lost+found/1",
        "data/logs/pod/nfs 1/file",
        "data/containerd/image",
        "data/plugins/bridge",
        "var/lib/kbootstrap/etcd/lost+found/1",
        "var/lib/kbootstrap/etcd/photos/1",
        "var/lib/kbootstrap/etcd/member/share/file",
        "var/lib/kbootstrap/aside/1/share/file",
        "etc/kbootstrap/share/file",
    ];
    let links = [
        ("var/lib/kubelet", "data/kubelet"),
        ("var/log/pods", "data/logs"),
        ("var/lib/containerd", "data/containerd"),
        ("opt/cni/bin", "data/plugins"),
    ];
    let mounts = [
        "data/logs/pod/nfs 1",
        "var/lib/kbootstrap/etcd",
        "var/lib/kbootstrap/etcd/member/share",
        "var/lib/kbootstrap/aside/1/share",
        "etc/kbootstrap/share",
    ];
    let disk = Disk::with(&[&gone[..], &kept[..]].concat(), &links, &mounts);
    disk.clean(true);
    for file in gone.iter().chain(&kept) {
        assert_eq!(disk.at(file).exists(), kept.contains(file), "{file}");
    }
    assert!(links[..3].iter().all(|(link, _)| disk.at(link).is_symlink()));
}

#[test]
fn audit_logs_are_named_and_only_a_purge_deletes_them() {
    let log = "var/log/kubernetes/audit/audit.log";
    let disk = Disk::with(&[log], &[], &[]);
    assert_eq!(disk.find(false), "audit logs in /var/log/kubernetes/audit, moved to /var/lib/kbootstrap/aside\n");
    disk.clean(false);
    let aside = fs::read_dir(disk.at("var/lib/kbootstrap/aside")).unwrap().next().unwrap().unwrap().path();
    assert!(aside.join("audit.log").exists() && !disk.at(log).exists());
    let disk = Disk::with(&[log], &[], &[]);
    assert_eq!(disk.find(true), "audit logs in /var/log/kubernetes/audit, deleted\n");
    disk.clean(true);
    assert!(!disk.at(log).exists());
}
