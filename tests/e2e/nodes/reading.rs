//! Reading from a cluster: certificates, kubeconfigs for other users, backups.

use std::fs;

use super::Fleet;

impl Fleet<'_> {
    /// Every node reports its certificates, but none of their keys.
    pub fn certificates_are_reported(&self) {
        let output = self.lab.kbootstrap(&["certs", "status", &self.inventory]).success();
        for node in self.lab.nodes() {
            assert!(output.contains(&format!("{node}\n")), "{node} is missing: {output}");
        }
        for word in ["/etc/kubernetes/pki/etcd/peer.crt", "kubelet-client-current.pem", "364 days"] {
            assert!(output.contains(word), "{word:?} is missing: {output}");
        }
        self.lab.kbootstrap(&["certs", "status", &self.inventory, "--fail-under", "400d"]).failure(1);
        let file = self.lab.folder().join("jane.kubeconfig").display().to_string();
        let jane = ["kubeconfig", &self.inventory, "--user", "jane", "--group", "devs", "--ttl", "10m", "--to", &file];
        let made = self.lab.kbootstrap(&jane);
        assert!(made.ok(), "{made}");
        let kubectl = crate::lab::asset("kubernetes-1.30.3", "kubectl");
        let who = self.lab.run(&kubectl, &["--kubeconfig", &file, "auth", "whoami"]).success();
        assert!(who.contains("jane") && who.contains("devs"), "{who}");
        let may = self.lab.run(&kubectl, &["--kubeconfig", &file, "get", "nodes"]);
        assert!(!may.ok() && may.stderr.contains("jane"), "no RBAC rule allows anything yet: {may}");
    }

    /// A backup that is taken during writes is complete. Only its key opens it, and nothing of it stays on the node.
    pub fn backup_is_complete(&self) {
        let folder = self.lab.folder();
        let (recipient, identity) = self.lab.age_key("backup.key");
        let nobody = self.lab.kbootstrap(&["backup", &self.inventory]).failure(2);
        assert!(nobody.contains("age-keygen"), "{nobody}");
        let archive = folder.join("one.backup.age").display().to_string();
        let write = "sudo sh -c 'for i in $(seq 200); do kubectl --kubeconfig /etc/kubernetes/admin.conf create configmap \
                     backup-$i --from-literal=a=$i; done > /dev/null 2>&1 &'";
        self.lab.ssh("cp1", write).success();
        let taken = self.lab.kbootstrap(&["backup", &self.inventory, "--to", &archive, "--recipient", &recipient]);
        assert!(taken.ok() && taken.stdout.trim() == archive, "{taken}");
        let verified = self.lab.kbootstrap(&["backup", "verify", &archive, "--identity", &identity]).success();
        assert!(verified.contains(&format!("Cluster {}", self.lab.cluster())), "{verified}");
        println!("  {verified}");
        crate::docs::backup_can_be_opened_by_hand(&archive, &identity, &verified);
        let bytes = fs::read(&archive).expect("an archive");
        let cut = folder.join("cut.backup.age").display().to_string();
        fs::write(&cut, &bytes[..bytes.len() / 2]).expect("written");
        self.lab.kbootstrap(&["backup", "verify", &cut, "--identity", &identity]).failure(1);
        let again = self.lab.kbootstrap(&["backup", &self.inventory, "--to", &archive, "--recipient", &recipient]);
        assert_eq!(again.code, Some(2), "an existing file must not be overwritten: {again}");
        for node in &self.lab.control_planes() {
            let left =
                self.lab.ssh(node, "sudo ls /var/lib/kbootstrap/backup/drafts /var/lib/etcd/kbootstrap-snapshot.db");
            assert_eq!(left.stdout, "", "left on {node}");
        }
        self.lab
            .ssh("cp1", "sudo kubectl --kubeconfig /etc/kubernetes/admin.conf delete configmap --all --wait=false")
            .success();
    }
}
