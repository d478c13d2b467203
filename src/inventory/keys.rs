//! Every inventory key: its meaning, its default, and what changing it does to a running cluster.

use super::catalogue;
use crate::diag::did_you_mean;

/// What changing a key does to a running cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Class {
    /// Set when the cluster is created. An inventory that differs later is an error.
    Fixed,
    /// Applied by `up`.
    Live,
    /// Rolled out node by node. Where that isn't implemented yet, the plan says so.
    Rolling,
}

impl Class {
    /// As written in documentation and plans.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Fixed => "fixed",
            Self::Live => "live",
            Self::Rolling => "rolling",
        }
    }
}

/// One key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Key {
    /// Its path, with dots between tables: `cluster.pod-cidr`, `node.name`. A node's `ssh` table has the same keys as `[ssh]`.
    pub path: &'static str,
    /// What changing it does.
    pub class: Class,
    /// Its default in words; empty if the key is required.
    pub default: &'static str,
    /// What it means, in one line.
    pub doc: &'static str,
}

const fn key(path: &'static str, class: Class, default: &'static str, doc: &'static str) -> Key {
    Key { path, class, default, doc }
}

use Class::{Fixed, Live, Rolling};

/// All keys, in the order of the documentation. The catalogue has [those of its components](catalogue::keys).
#[rustfmt::skip]
pub const KEYS: &[Key] = &[
    key("cluster.name", Fixed, "", "name of the cluster, one DNS label"),
    key("cluster.kubernetes", Rolling, "", "Kubernetes version including the patch, in quotes"),
    key("cluster.pod-cidr", Fixed, "10.244.0.0/16", "pod network; for dual-stack, a list with one network per IP family"),
    key("cluster.service-cidr", Fixed, "10.96.0.0/12", "service network; same IP families in the same order as pod-cidr"),
    key("cluster.node-mask", Fixed, "24", "prefix length of each node's share of the IPv4 pod network"),
    key("cluster.node-mask-v6", Fixed, "64", "prefix length of each node's share of the IPv6 pod network"),
    key("cluster.dns-domain", Fixed, "cluster.local", "DNS domain of services"),
    key("cluster.extra-sans", Rolling, "none", "additional names and IPs in the API server certificates"),
    key("cluster.image-repository", Rolling, "registry.k8s.io", "where the Kubernetes images are pulled from"),
    key("cluster.playbook", Live, "none", "folder with your own playbooks, which extend the built-in one"),
    key("cluster.ca-sha256", Live, "written by `up`", "SHA-256 of the cluster's CA; backups must be signed by it"),
    key("cluster.endpoint.kind", Fixed, "local-proxy", "local-proxy (one on every node) or external (your load balancer)"),
    key("cluster.endpoint.name", Fixed, "api.NAME.internal", "DNS name of the API inside the cluster; required for external"),
    key("cluster.endpoint.port", Fixed, "7443; external 6443", "port of the API at that name"),
    key("cluster.endpoint.virtual-ip", Live, "none", "free IP in the control planes' subnet, for clients outside the cluster"),
    key("ssh.user", Live, "root", "user to log in as"),
    key("ssh.port", Live, "22", "TCP port of sshd"),
    key("ssh.jump", Live, "none", "jump host or hosts on the way to the nodes: user@host:port"),
    key("ssh.key", Live, "the agent's, then ~/.ssh/id_*", "key file or files: absolute, `~/…`, or relative to the inventory"),
    key("ssh.agent", Live, "true", "whether to try the keys in ssh-agent after the key files"),
    key("ssh.known-hosts", Live, "~/.ssh/known_hosts and /etc/ssh/ssh_known_hosts", "known_hosts file or files; the first one gets newly accepted keys"),
    key("ssh.sudo", Live, "none for root, else passwordless", "none, passwordless or password (prompts once at the start)"),
    key("ssh.timeout", Live, "10s", "timeout for connecting, the handshake and authentication, each"),
    key("repository.source", Live, "packages, or files if apt can't use pkgs.k8s.io", "where nodes get Kubernetes from: packages or files"),
    key("repository.url", Live, "https://pkgs.k8s.io", "base URL of the Kubernetes package repositories"),
    key("repository.key-fingerprint", Live, "the key of pkgs.k8s.io", "fingerprint of the only signing key trusted for them"),
    key("repository.key-url", Live, "none", "URL where nodes download a renewed copy of that key"),
    key("repository.key-file", Live, "none", "file on your machine with a renewed copy of that key"),
    key("repository.files-url", Live, "none", "mirror of the release files, with the folders dl.k8s.io and github.com"),
    key("repository.sha256", Live, "the built-in ones", "checksums of release files, a table with keys such as kubelet-1.30.5-amd64"),
    key("proxy.url", Live, "none", "HTTP proxy for everything that nodes download: http://HOST:PORT"),
    key("proxy.no-proxy", Live, "none", "hosts, domains and networks that nodes reach directly, in addition to the cluster's own"),
    key("images.mirrors", Live, "none", "registries to pull from instead: \"docker.io\" = \"https://HOST/PATH\""),
    key("images.ca", Live, "none", "file with the mirrors' CA certificates, if the nodes don't trust them"),
    key("images.credentials", Live, "none", "file with the mirrors' logins, in the format of Docker's config.json"),
    key("runtime.kind", Fixed, "containerd", "containerd, or docker"),
    key("runtime.package", Rolling, "containerd; for docker: docker.io", "package that provides it"),
    key("runtime.version", Rolling, "whatever the repositories offer", "version of that package, in apt's syntax"),
    key("runtime.cri-dockerd", Live, "0.3.24 from GitHub", "URL or file with your own cri-dockerd: the program, or an archive like the published ones"),
    key("runtime.cri-dockerd-sha256", Live, "none", "SHA-256 of that file"),
    key("network.kind", Fixed, "flannel", "flannel (VXLAN), routed (no tunnel, flat layer 2) or none (install your own)"),
    key("network.kube-proxy", Fixed, "true", "false if your own pod network implements Services"),
    key("network.ports", Live, "none", "TCP and UDP ports that your own pod network needs between nodes"),
    key("network.mtu", Live, "derived from the nodes' network interfaces", "MTU of the pods' network interfaces, in bytes"),
    key("network.flannel", Rolling, "built into kbootstrap", "image tag of flannel, or TAG@sha256:… to pin the exact image"),
    key("network.kube-router", Rolling, "built into kbootstrap", "image tag of kube-router, or TAG@sha256:…"),
    key("coredns.replicas", Live, "2, or more if you scale it", "how many pods of CoreDNS run"),
    key("coredns.cpu-request", Live, "100m", "CPU that each of them requests"),
    key("coredns.memory-request", Live, "70Mi", "memory that each of them requests"),
    key("coredns.memory-limit", Live, "170Mi", "memory that each of them may use"),
    key("coredns.forwarders", Live, "the DNS servers of the nodes", "DNS servers for names outside the cluster: IPs, with a port if it isn't 53"),
    key("coredns.stub-zones", Live, "none", "domains with their own DNS servers: \"corp.example\" = [\"10.0.0.53\"]"),
    key("coredns.hosts", Live, "none", "names with fixed IPs: \"db.corp.example\" = \"10.0.0.7\""),
    key("time.manage", Live, "true", "whether kbootstrap makes sure that a time daemon runs"),
    key("time.servers", Live, "the distribution's servers", "NTP servers"),
    key("firewall.manage", Live, "false", "whether kbootstrap opens the cluster's ports in the nodes' own firewalls"),
    key("drain.timeout", Live, "5m", "how long draining one node may take"),
    key("drain.on-blocked", Live, "abort", "after that time: abort, or force to delete the pods that are left"),
    key("drain.delete-emptydir-data", Live, "false", "whether drains evict pods that lose an emptyDir"),
    key("drain.delete-unmanaged-pods", Live, "false", "whether drains evict pods without a controller, which nothing re-creates"),
    key("drain.wait.resource", Live, "none", "objects of a storage system that each drain waits for: GROUP/VERSION/PLURAL"),
    key("drain.wait.field", Live, "none", "their field that tells whether they are healthy: status.robustness"),
    key("drain.wait.until", Live, "none", "values of that field that end the wait"),
    key("drain.wait.timeout", Live, "1h", "how long the wait before one node may take"),
    key("etcd.layout", Fixed, "stacked; service with an even number of control planes", "stacked (kubeadm's static pods) or service (systemd)"),
    key("backup.recipients", Live, "none", "age recipients that backups are encrypted to"),
    key("backup.schedule", Live, "none", "when control planes take backups, as systemd's OnCalendar: daily, Mon..Fri 03:00"),
    key("backup.keep", Live, "7", "how many scheduled backups each control plane keeps"),
    key("backup.s3.endpoint", Live, "none", "S3 endpoint that scheduled backups are uploaded to: https://HOST"),
    key("backup.s3.bucket", Live, "none", "S3 bucket"),
    key("backup.s3.region", Live, "us-east-1", "region of the bucket"),
    key("backup.s3.prefix", Live, "none", "prefix of the object names, followed by NODE/ARCHIVE"),
    key("backup.s3.credentials", Live, "none", "file with the access key, in the format of the AWS CLI"),
    key("backup.volumes.password-file", Live, "none", "file with the password that encrypts backups of volumes; turns them on"),
    key("backup.volumes.credentials", Live, "that of [backup.s3]", "file with the access key for them, which all nodes get"),
    key("backup.volumes.schedule", Live, "that of [backup]", "when nodes back up their volumes"),
    key("backup.volumes.keep", Live, "that of [backup]", "how many backups of each volume are kept"),
    key("backup.volumes.except", Live, "none", "namespaces and claims (NAMESPACE/NAME) that aren't backed up"),
    key("encryption.provider", Rolling, "none", "secretbox encrypts Secrets in etcd; it can't be turned off again"),
    key("security.profile", Rolling, "baseline", "baseline, cis (may refuse pods), or none (kubeadm's settings)"),
    key("oidc.issuer", Rolling, "none", "URL of the identity provider that users log in with, exactly as in its tokens"),
    key("oidc.client-id", Rolling, "none", "the provider's client ID for this cluster"),
    key("oidc.username-claim", Rolling, "sub", "claim with a user's name"),
    key("oidc.username-prefix", Rolling, "oidc:", "put before the names of users"),
    key("oidc.groups-claim", Rolling, "groups", "claim with a user's groups"),
    key("oidc.groups-prefix", Rolling, "oidc:", "put before the names of groups"),
    key("oidc.ca", Rolling, "none", "file with the provider's CA certificates, if the nodes don't trust them"),
    key("authorization.webhook", Rolling, "none", "URL of a service that decides what users may do, before RBAC"),
    key("authorization.on-failure", Rolling, "deny", "if it doesn't answer: deny, or rbac to let RBAC decide"),
    key("authorization.ca", Rolling, "none", "file with the webhook's CA certificates, if the nodes don't trust them"),
    key("platform.manifests.name", Live, "", "name of a set of your own manifests"),
    key("platform.manifests.path", Live, "none", "its YAML files: a folder or a file"),
    key("platform.manifests.chart", Live, "none", "instead of `path`, a Helm chart: a folder, an archive, oci://…, or a name in `repository`"),
    key("platform.manifests.repository", Live, "none", "URL of the chart's repository, or @NAME for one that Helm knows"),
    key("platform.manifests.version", Live, "none", "exact version of a chart from a repository or registry"),
    key("platform.manifests.values", Live, "none", "values of the chart: a file, a table, or a list of these"),
    key("platform.manifests.hooks", Live, "a chart with hooks is refused", "the chart's hooks: apply (as ordinary objects) or skip"),
    key("platform.manifests.api-versions", Live, "none", "APIs that the chart asks for, and that no earlier entry defines"),
    key("platform.manifests.needs", Live, "all components and earlier entries", "it's skipped if one of these fails"),
    key("platform.manifests.phase", Live, "workloads", "when it's applied: pod-network (before the health check) or workloads"),
    key("platform.manifests.namespace", Live, "none", "namespace of its objects, like `kubectl apply -n`"),
    key("override.cluster", Rolling, "none", "merged into kubeadm's ClusterConfiguration"),
    key("override.kubelet", Rolling, "none", "merged into KubeletConfiguration"),
    key("override.kube-proxy", Rolling, "none", "merged into KubeProxyConfiguration"),
    key("override.containerd", Live, "none", "merged into containerd's config.toml"),
    key("override.audit-policy", Rolling, "none", "merged into the audit policy of API servers"),
    key("override.admission", Rolling, "none", "merged into the AdmissionConfiguration of API servers"),
    key("node.name", Fixed, "", "name of the node; new machines get it as their host name"),
    key("node.address", Live, "", "where SSH reaches it: an IP or a DNS name"),
    key("node.host-key", Live, "known_hosts", "its SSH host key or keys, such as ssh-ed25519 AAAA…"),
    key("node.role", Fixed, "", "control-plane or worker"),
    key("node.zone", Live, "none", "failure zone, set as label topology.kubernetes.io/zone"),
    key("node.labels", Live, "none", "labels, a table of strings"),
    key("node.taints", Live, "none", "taints in kubectl's syntax: key=value:Effect"),
    key("node.runtime", Fixed, "`kind` in [runtime]", "container runtime of this node: containerd or docker"),
    key("node.etcd-witness", Rolling, "kbootstrap chooses a worker", "true makes this worker the etcd witness, false rules it out"),
    key("node.node-ip", Fixed, "`address`, if that is an IP", "IP that other nodes reach it by; for dual-stack, one per IP family"),
    key("node.ssh", Live, "[ssh]", "overrides keys of [ssh] for this node"),
    key("node.price", Live, "that of its pool", "what it costs in a month, for `kbootstrap cost`"),
    key("node.pool", Live, "none", "the pool that it belongs to; `kbootstrap autoscale` may remove it, and delete its machine"),
    key("pool.name", Live, "", "name of a pool of workers for `kbootstrap autoscale`"),
    key("pool.cpu", Live, "", "CPUs of one machine"),
    key("pool.memory", Live, "", "memory of one machine, such as 8Gi"),
    key("pool.min", Live, "0", "the fewest nodes"),
    key("pool.max", Live, "all spares; required with `create`", "the most nodes"),
    key("pool.spares", Live, "none", "IPs of bare machines that it may use"),
    key("pool.create", Live, "none", "instead of `spares`, a program with arguments that creates a machine"),
    key("pool.delete", Live, "none", "a program with arguments that deletes a machine"),
    key("pool.idle", Live, "10m", "how long a node must be idle before it's removed"),
    key("pool.zone", Live, "none", "failure zone of its nodes"),
    key("pool.labels", Live, "none", "labels of its nodes, besides kbootstrap/pool"),
    key("pool.taints", Live, "none", "taints of its nodes"),
    key("pool.price", Live, "none", "what one machine costs in a month"),
];

/// The key at this path. A node's `ssh` keys are those of `[ssh]`.
pub fn find(path: &str) -> Option<&'static Key> {
    let path = path.strip_prefix("node.ssh.").map_or_else(|| path.to_owned(), |key| format!("ssh.{key}"));
    KEYS.iter().chain(catalogue::keys()).find(|key| key.path == path)
}

/// The header of a table in the inventory.
pub fn header(table: &str) -> String {
    let is_list = ["node", "platform.manifests", "pool"].contains(&table);
    if is_list { format!("[[{table}]]") } else { format!("[{table}]") }
}

/// Describes a key, as a hint next to a value that it doesn't accept. Inside a free-form table, describes the table.
pub(super) fn describe(path: &str) -> Option<String> {
    let Some(key) = find(path) else { return describe(path.rsplit_once('.')?.0) };
    let default = match key.default {
        "" => String::new(),
        default => format!(" (default: {default})"),
    };
    Some(format!("`{}`: {}{default}", key.path, key.doc))
}

/// Where an unknown key may belong: a hint, or `None` if nothing similar exists.
pub(super) fn elsewhere(word: &str) -> Option<String> {
    let parts = || KEYS.iter().filter_map(|key| key.path.rsplit_once('.'));
    // Table names get mixed up too: `[endpoint]` for `[cluster.endpoint]`.
    let tables = [("endpoint", "cluster.endpoint"), ("nodes", "[node]"), ("kubelet", "override.kubelet")];
    if word == "node" {
        return Some("move `node = [...]` above the first table, or write `[[node]]` for each node".to_owned());
    }
    if let Some((_, table)) = tables.iter().find(|(name, _)| *name == word) {
        return Some(format!("did you mean `[{table}]`?"));
    }
    // What other tools call our keys.
    let others = [
        ("version kubernetes-version kube-version", "`kubernetes`"),
        ("hostname", "`name`"),
        ("ip", "`address`"),
        ("username", "`user` in [ssh]"),
        ("bastion proxy-jump", "`jump` in [ssh]"),
    ];
    if let Some((_, key)) = others.iter().find(|(names, _)| names.split(' ').any(|name| name == word.replace('_', "-")))
    {
        return Some(format!("did you mean {key}?"));
    }
    if KEYS.iter().any(|key| key.path.split('.').next() == Some(word)) {
        return Some(format!("`[{word}]` is a separate table"));
    }
    // Among the keys of all tables, one that merely contains the word is rarely meant.
    let keys = parts().map(|(_, last)| last).filter(|last| *last == word || !last.split('-').any(|part| part == word));
    let meant = did_you_mean(word, keys)?;
    let (table, _) = parts().find(|(_, last)| *last == meant)?;
    let table = header(table);
    Some(if meant == word {
        format!("`{meant}` belongs in {table}")
    } else {
        format!("did you mean `{meant}` in {table}?")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_unique_and_found() {
        for (index, key) in KEYS.iter().enumerate() {
            assert_eq!(KEYS.iter().position(|other| other.path == key.path), Some(index), "{}", key.path);
        }
        assert_eq!(find("node.ssh.user").map(|key| key.path), Some("ssh.user"));
        assert_eq!(find("cluster.nope"), None);
    }

    #[test]
    fn key_in_the_wrong_table_gets_a_hint() {
        assert_eq!(elsewhere("pod-cidr").unwrap(), "`pod-cidr` belongs in [cluster]");
        assert_eq!(elsewhere("podcidr").unwrap(), "did you mean `pod-cidr` in [cluster]?");
        assert_eq!(elsewhere("endpoint").unwrap(), "did you mean `[cluster.endpoint]`?");
        assert_eq!(elsewhere("ssh").unwrap(), "`[ssh]` is a separate table");
        assert_eq!(elsewhere("version").unwrap(), "did you mean `kubernetes`?");
        assert_eq!(elsewhere("zzz"), None);
        assert_eq!(elsewhere("password"), None, "`password-file` is for backups");
    }
}
