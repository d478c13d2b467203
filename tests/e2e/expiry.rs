//! Nothing expires or is deleted silently: certificates, backups, local volumes and audit logs.

use crate::lab::{Lab, Shape};

const BACKUPS: &str = "/var/lib/kbootstrap/backup/scheduled";

const VOLUME: &str = r#"{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "unused"}, "spec": {
  "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "local": {"path": "/srv/unused"},
  "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [
    {"key": "kubernetes.io/hostname", "operator": "In", "values": ["w1"]}]}]}}}}"#;

/// The folders of the kubelet and containerd are links to another disk.
const LINKS: &str = "for name in kubelet containerd; do
  mkdir /srv/$name; mount --bind /var/lib/$name /srv/$name; umount /var/lib/$name; mkdir /srv/$name/lost+found
  rmdir /var/lib/$name; ln -s /srv/$name /var/lib/$name
done";

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn certificates_are_renewed_and_data_is_named() {
    let lab = Lab::up("expiry", Shape::of(2, 1));
    let (recipient, _) = lab.age_key("expiry.key");
    let backup = format!("[backup]\nrecipients = [\"{recipient}\"]\nschedule = \"yearly\"\nkeep = 1\n");
    lab.edit_inventory(|text| format!("{text}\n{backup}"));
    let inventory = lab.inventory().display().to_string();
    let run = |words: &[&str]| lab.kbootstrap(&[words, &["-f", &inventory]].concat());
    lab.root("w1", LINKS);
    run(&["up", "--yes"]).success();

    lab.age_certificates("cp2", 45);
    let status = run(&["status"]).success();
    assert!(status.contains("WARN  the certificate in ") && status.contains(" on cp2 expires on "), "{status}");
    let plan = run(&["plan", "--exit-code"]);
    assert!(plan.code == Some(3) && plan.stdout.contains(" on cp2 expires on "), "{plan}");
    run(&["up", "--yes"]).success();
    run(&["certs", "status", "--fail-under", "300d"]).success();
    assert!(!run(&["status"]).success().contains("WARN"));
    lab.assert_plan_is_empty(&inventory);

    lab.age_certificates("cp1", 200);
    run(&["certs", "status", "--fail-under", "300d"]).failure(1);
    run(&["upgrade", "--to", "1.31.4", "--yes"]).success();
    run(&["certs", "status", "--fail-under", "300d"]).success();

    let root = |text: &str| lab.root("cp1", text);
    let take = "systemctl restart kube-backup.service";
    let kept =
        root(&format!("{take}; cd {BACKUPS}; : > {}-20200101-000000.backup.age; {take}; ls *.age", lab.cluster()));
    assert!(kept.lines().count() == 2 && kept.contains("-20200101-"), "{kept}");
    let uid = lab.kubectl("cp1", "get namespace kube-system -o jsonpath={.metadata.uid}").success();
    assert_eq!(root(&format!("cut -d ' ' -f 2 {BACKUPS}/origins")), uid);

    root(&format!("echo '{VOLUME}' | kubectl --kubeconfig /etc/kubernetes/admin.conf create -f -"));
    let plan = run(&["node", "replace", "w1", "--plan"]);
    assert!(plan.code == Some(1) && plan.stdout.contains("is on w1: unused (no claim, in /srv/unused)"), "{plan}");

    run(&["reset", "--yes-delete", lab.cluster()]).success();
    root("test -s /var/lib/kbootstrap/aside/*-audit/audit.log");
    lab.root("w1", "test -L /var/lib/kubelet -a -d /srv/kubelet/lost+found -a ! -e /srv/kubelet/pki");
    let plan = run(&["reset", "--purge", "--plan"]).success();
    assert!(plan.contains("--purge leaves the data of local"), "{plan}");
    run(&["reset", "--purge", "--yes-delete", lab.cluster()]).success();
    lab.root("w1", "test -d /srv/containerd/lost+found -a -d /srv/kubelet/lost+found");
}
