//! `kbootstrap kubeconfig --merge` adds a cluster to the user's own kubeconfig.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use crate::api::{self, Api};
use crate::hostile::{Cluster, INVENTORY, Machine};

#[test]
fn a_cluster_is_added_and_never_replaces_another() {
    let api = Api::start(|path| api::healthy(&["cp1"], &[], path));
    let mut cluster = Cluster::new();
    cluster.add(api.joined(Machine::control_plane("cp1")));
    let folder = cluster.home().join("dotfiles");
    fs::create_dir(&folder).unwrap();
    let (link, file) = (cluster.home().join("config"), folder.join("config"));
    std::os::unix::fs::symlink(&file, &link).unwrap();
    let theirs = "current-context: other\nclusters: []\ncontexts:\n- {name: other, context: {cluster: a, user: b}}\n";
    fs::write(&file, theirs).unwrap();
    let merge = |more: &[&str]| {
        let mut command = cluster.command(&["kubeconfig", INVENTORY, "--merge"]);
        let output = command.args(more).env("KUBECONFIG", &link).output().unwrap();
        (output.status.code(), String::from_utf8_lossy(&output.stderr).into_owned())
    };

    let (code, stderr) = merge(&[]);
    assert_eq!(code, Some(0), "{stderr}");
    // No API server listens on port 6443 here, so it needs the tunnel.
    assert!(stderr.contains("\n  kubectl --context lab --server https://127.0.0.1:6443 get nodes\n"), "{stderr}");
    assert!(link.is_symlink() && fs::metadata(&file).unwrap().permissions().mode() & 0o777 == 0o600);
    let merged = fs::read_to_string(&file).unwrap();
    assert!(merged.contains("current-context: other\n") && merged.contains("name: lab\n"), "{merged}");

    let (code, stderr) = merge(&["--use"]);
    assert_eq!(code, Some(0), "{stderr}");
    assert!(stderr.contains("\n  kubectl --server https://127.0.0.1:6443 get nodes\n"), "{stderr}");

    // kubectl uses the current context of the first file that has one.
    let new = cluster.home().join("new");
    let both = std::env::join_paths([&new, &file]).unwrap();
    let output = cluster.command(&["kubeconfig", INVENTORY, "--merge"]).env("KUBECONFIG", &both).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    assert!(!fs::read_to_string(&new).unwrap().contains("current-context"));

    // A cluster with the same name, but another CA.
    let elsewhere =
        fs::read_to_string(&file).unwrap().replace("certificate-authority-data: ", "certificate-authority: ");
    fs::write(&file, &elsewhere).unwrap();
    let (code, stderr) = merge(&[]);
    assert_eq!(code, Some(1), "{stderr}");
    assert!(stderr.contains("kubectl config delete-context lab && kubectl config delete-cluster lab"), "{stderr}");
    assert_eq!(fs::read_to_string(&file).unwrap(), elsewhere);
}

#[test]
fn a_separate_file_of_another_cluster_is_never_replaced() {
    let api = Api::start(|path| api::healthy(&["cp1"], &[], path));
    let mut cluster = Cluster::new();
    cluster.add(api.joined(Machine::control_plane("cp1")));
    let file = cluster.here().join("lab.kubeconfig");
    assert_eq!(cluster.run(&["kubeconfig", INVENTORY]).code, Some(0));
    assert_eq!(cluster.run(&["kubeconfig", INVENTORY]).code, Some(0), "it's replaced by a new one");

    // The same names, but another CA and another address.
    let ours = fs::read_to_string(&file).unwrap();
    let other =
        ours.replace("certificate-authority-data: ", "certificate-authority: ").replace("127.0.0.1", "192.0.2.1");
    fs::write(&file, &other).unwrap();
    let ran = cluster.run(&["kubeconfig", INVENTORY]);
    assert!(ran.code == Some(1) && ran.stderr.contains("pass another file with --to"), "{ran}");
    assert_eq!(fs::read_to_string(&file).unwrap(), other);
}

#[test]
fn a_load_balancer_that_is_out_of_reach_needs_the_tunnel() {
    let api = Api::start(|path| api::healthy(&["cp1"], &[], path));
    let mut cluster = Cluster::with("[cluster.endpoint]\nkind = \"external\"\nname = \"localhost\"\nport = 1\n");
    cluster.add(api.joined(Machine::control_plane("cp1")));
    let ran = cluster.run(&["kubeconfig", INVENTORY]);
    assert!(ran.code == Some(0) && ran.stderr.contains("can't reach localhost:1."), "{ran}");
    assert!(ran.stderr.contains("--server https://127.0.0.1:6443 get nodes"), "{ran}");
}

#[test]
fn an_expired_certificate_is_never_written() {
    let mut api = Api::start(|_| None);
    api.expire_admin();
    let mut cluster = Cluster::new();
    cluster.add(api.joined(Machine::control_plane("cp1")));
    for (more, file) in [
        (&["--merge"][..], cluster.home().join(".kube/config")),
        (&[], cluster.here().join("lab.kubeconfig")),
        (&["--user", "jane"], cluster.here().join("lab-jane.kubeconfig")),
    ] {
        let ran = cluster.run(&[&["kubeconfig", INVENTORY], more].concat());
        assert!(ran.code == Some(1) && ran.stderr.contains("admin.conf expired on 2020-02-03"), "{ran}");
        assert!(ran.stderr.contains("kbootstrap certs renew") && !file.exists(), "{ran}");
    }
}
