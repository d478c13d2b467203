//! Kubernetes from its release files: by choice, and while the key of pkgs.k8s.io is expired.

use std::fs;

use crate::lab::{Lab, Shape, Stages};
use crate::{maintenance, platform::up, proxy::Proxy, restore::without, upgrade};

const SOURCE: &str = "/etc/apt/sources.list.d/kubernetes.list";
const NOTICE: &str = "Kubernetes is installed from release files";

fn assert_installed(lab: &Lab, version: &str) {
    for node in lab.nodes() {
        let installed = lab.root(&node, "dpkg-query -W -f '${Version}\\n' kubeadm kubectl kubelet | sort -u");
        assert_eq!(installed, version, "{node}");
        lab.root(&node, "apt-get update --error-on=any");
    }
}

/// Runs `up`, which must neither restart nor install anything. Returns the apt source of cp1.
fn up_restarts_nothing(lab: &Lab) -> String {
    let read = "systemctl show -p InvocationID kubelet containerd kube-endpoint
        crictl ps -q --label io.kubernetes.pod.namespace=kube-system | sort
        sha256sum /var/log/dpkg.log";
    let before = lab.root("cp1", read);
    up(lab, &[]);
    assert_eq!(lab.root("cp1", read), before);
    lab.ssh("cp1", &format!("cat {SOURCE}")).stdout
}

pub fn cluster_from_packages_upgrades_with_files(lab: &Lab) {
    lab.expire_key();
    upgrade::all_nodes_are_upgraded(lab);
    assert_installed(lab, "1.31.4-0kb1");
}

fn changed_file_is_refused(lab: &Lab) {
    let folder = lab.folder().join("www/release/v1.30.3/bin/linux/amd64");
    fs::create_dir_all(&folder).expect("the lab's folder can be written to");
    fs::write(folder.join("kubeadm"), "changed").expect("written");
    let refused = lab.kb("up --yes").failure(1);
    assert!(refused.contains("the SHA-256 of https://dl.k8s.io/release/v1.30.3/bin/linux/amd64/kubeadm"), "{refused}");
    lab.root("cp1", "test ! -e /usr/bin/kubeadm; test ! -e /usr/bin/kubelet");
    fs::remove_dir_all(folder).expect("removed");
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn all_commands_work_with_an_expired_key() {
    let lab = &Lab::beside_another("expired-key", Shape::of(1, 1));
    Stages::on("expired key")
        .stage("the plan says why", || {
            lab.edit_inventory(|text| without(text, &["w1"]));
            lab.expire_key();
            let plan = lab.kb("plan").success();
            assert!(plan.contains(NOTICE) && plan.contains("expired on"), "{plan}");
        })
        .stage("a changed file", || changed_file_is_refused(lab))
        .stage("up", || up(lab, &[]))
        .stage("node add", || {
            lab.kb("node add --name w1 --address 10.77.0.21 --yes").success();
            assert_installed(lab, "1.30.3-0kb1");
        })
        .stage("patch", || maintenance::security_update_reboots_a_worker(lab))
        .stage("a later version has no checksums", || {
            let refused = lab.kb("upgrade --to 1.32.1 --yes");
            assert!(!refused.ok() && refused.to_string().contains("no checksum: kubelet-1.32.1-amd64"), "{refused}");
            assert_installed(lab, "1.30.3-0kb1");
        })
        .stage("upgrade", || {
            upgrade::all_nodes_are_upgraded(lab);
            assert_installed(lab, "1.31.4-0kb1");
        })
        .stage("reset", || {
            lab.kb(&format!("reset --purge --yes-delete {}", lab.cluster())).success();
            for node in lab.nodes() {
                let left = format!("ls -d /usr/bin/kubelet /var/lib/kbootstrap-packages {SOURCE} 2> /dev/null || :");
                assert_eq!(lab.root(&node, &left), "", "{node}");
            }
        })
        .end();
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn cluster_from_files_follows_the_key_and_upgrades_with_packages() {
    let lab = &Lab::beside_another("files-to-packages", Shape::of(1, 0));
    let _proxy = Proxy::start(lab);
    let files = "[repository]\nsource = \"files\"\nfiles-url = \"https://10.77.0.3/mirror\"\n";
    Stages::on("files to packages")
        .stage("up from a mirror, behind a proxy", || {
            Proxy::block_other_ways(lab);
            let proxy = "\n[proxy]\nurl = \"http://10.77.0.1:3128\"\n";
            lab.edit_inventory(|text| text.replace("[repository]\n", files) + proxy);
            up(lab, &[]);
            assert_installed(lab, "1.30.3-0kb1");
            let log = fs::read_to_string(lab.folder().join("proxy.log")).expect("a log");
            assert!(log.contains("10.77.0.3:443"), "{log}");
            for host in ["pkgs.k8s.io", "dl.k8s.io", "github.com"] {
                assert!(!log.contains(host), "{log}");
            }
        })
        .stage("the key is valid", || {
            lab.publish_key("v1.30", "10d");
            lab.edit_inventory(|text| text.replace(files, "[repository]\n"));
            assert!(up_restarts_nothing(lab).contains("pkgs.k8s.io"));
        })
        .stage("the key expires", || {
            lab.expire_key();
            lab.kb("patch --plan").success();
            assert_eq!(up_restarts_nothing(lab), "");
        })
        .stage("the key is renewed", || {
            lab.publish_key("v1.38", "300d");
            assert!(up_restarts_nothing(lab).contains("pkgs.k8s.io"));
            assert!(!lab.kb("plan").success().contains(NOTICE));
        })
        .stage("upgrade", || {
            upgrade::all_nodes_are_upgraded(lab);
            assert_installed(lab, "1.31.4-2.1");
        })
        .end();
}
