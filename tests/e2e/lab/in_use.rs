//! What a cluster in use has, and the lab lacks: operators, policies, things that are broken, and updates for its machines.

use std::time::Duration;

use super::{Lab, until};

impl Lab {
    /// Adds a database whose PodDisruptionBudget allows no eviction, with a stand-in for its operator; a policy that requires
    /// limits; a broken DaemonSet; a dead aggregated API; and more memory for CoreDNS.
    pub fn put_to_use(&self) {
        let (objects, operator) = (include_str!("in_use/objects.yaml"), include_str!("in_use/operator.sh"));
        self.root(
            "cp1",
            &format!("kubectl --kubeconfig /etc/kubernetes/admin.conf apply -f - << 'Y'\n{objects}\nY\n{operator}"),
        );
        self.kubectl("cp1", "-n kube-system set resources deployment coredns --limits memory=500Mi").success();
        self.kubectl("cp1", "-n kube-system rollout status deployment coredns --timeout=120s").success();
        self.kubectl("cp1", "rollout status deployment db --timeout=120s").success();
        let warnings = ["WARN  DaemonSet default/agent isn't ready", "WARN  the aggregated API v1.dead.example.com"];
        until("status reports what is broken", Duration::from_secs(60), || {
            let status = self.kb("status");
            status.ok() && warnings.iter().all(|warning| status.stdout.contains(warning))
        });
    }

    /// Installs version 1 of two packages on a node, and offers version 2. That of `lab-fix` is a security update, and asks
    /// for a reboot if `reboots` is true.
    pub fn offer_updates(&self, node: &str, reboots: bool) {
        self.root(node, &format!("reboots={reboots}\n{}", include_str!("in_use/updates.sh")));
    }

    pub fn boot_id(&self, node: &str) -> String {
        self.ssh(node, "cat /proc/sys/kernel/random/boot_id").success()
    }
}
