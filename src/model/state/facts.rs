//! Facts about a machine from one observation. Each part has its own file in `facts/`.

use std::collections::BTreeMap;
use std::net::IpAddr;

use serde::Serialize;

use super::trouble::MemberState;
use crate::model::value::{
    hex::Hex,
    name::{ClusterName, NodeName},
};

/// All facts about one node.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Facts {
    pub os: Os,
    pub identity: Identity,
    pub clock: Clock,
    pub hardware: Hardware,
    /// Disk space by mount point: `/`, `/var/lib` …
    pub disks: BTreeMap<String, Disk>,
    pub links: Vec<Link>,
    pub ports: Vec<ListeningPort>,
    /// What may drop packets from other machines, if anything was found.
    pub firewall: Option<Firewall>,
    pub kubernetes: Kubernetes,
    pub runs: Runs,
}

impl Facts {
    /// Whether one of the machine's network interfaces has this address.
    pub fn has_address(&self, ip: &IpAddr) -> bool {
        self.link_with(ip).is_some()
    }

    /// The network interface that has this address.
    pub fn link_with(&self, ip: &IpAddr) -> Option<&Link> {
        let ip = ip.to_string();
        self.links.iter().find(|link| link.addresses.iter().any(|address| address.split('/').next() == Some(&ip)))
    }

    /// The addresses of all network interfaces, without their prefix lengths.
    pub fn addresses(&self) -> impl Iterator<Item = &str> {
        let all = self.links.iter().flat_map(|link| &link.addresses);
        all.map(|address| address.split('/').next().unwrap_or_default())
    }
}

/// The operating system, from `/etc/os-release` and `uname`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Os {
    /// `ubuntu`, `debian`.
    pub id: String,
    /// `24.04`, `12`.
    pub version: String,
    pub codename: String,
    pub pretty: String,
    pub kernel: String,
    /// Debian's name: `amd64`, `arm64`.
    pub arch: String,
    /// systemd's version; `None` if PID 1 isn't systemd.
    pub systemd: Option<u32>,
    /// Whether systemd-resolved serves `/etc/resolv.conf` (a stub at 127.0.0.53).
    pub resolved_stub: bool,
    /// Whether `/etc/resolv.conf` names another resolver on the machine itself, which pods can't reach.
    pub local_resolver: bool,
    /// Whether the machine uses only cgroup v2.
    pub cgroup_v2: bool,
}

/// Identifiers that must be unique among nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Identity {
    pub hostname: String,
    pub machine_id: String,
    /// DMI product UUID, if the machine has one.
    pub product_uuid: Option<String>,
}

/// The node's clock.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Clock {
    /// Unix time when the script started, in seconds with a fraction.
    pub unix: f64,
    /// How far the node's clock is ahead of the operator's, as far as that's certain: 0 if the round trip time of the script
    /// can explain the difference. Set by `gather`.
    pub offset_s: Option<f64>,
    /// The active time daemon: `chrony`, `systemd-timesyncd`, `ntpsec`, …
    pub daemon: Option<String>,
}

/// CPUs and memory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Hardware {
    pub cpus: u32,
    pub memory_bytes: u64,
    /// Active swap devices and files, from `/proc/swaps`.
    pub swaps: Vec<String>,
    /// Lines of `/etc/fstab` that would turn swap on again at the next boot.
    pub fstab_swaps: Vec<String>,
}

/// One file system.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Disk {
    pub size_bytes: u64,
    pub free_bytes: u64,
}

/// A network interface with its addresses.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Link {
    pub name: String,
    pub mac: String,
    pub mtu: u32,
    /// `10.0.0.1/24`.
    pub addresses: Vec<String>,
}

/// A TCP port in use.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct ListeningPort {
    pub port: u16,
    /// The name of the program that listens on it, if known.
    pub program: Option<String>,
}

/// A host firewall.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Firewall {
    Ufw,
    Firewalld,
    /// The first chain that drops or rejects packets, as family, table and name: `inet filter input`. For rules of iptables,
    /// it's `ip filter INPUT`.
    Nftables(String),
}

impl std::fmt::Display for Firewall {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Ufw => f.write_str("ufw"),
            Self::Firewalld => f.write_str("firewalld"),
            Self::Nftables(chain) => write!(f, "rules in the chain `{chain}`"),
        }
    }
}

/// Traces of Kubernetes on the node's disk, and what etcd reports.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Kubernetes {
    /// `/var/lib/kbootstrap/cluster.toml`, if it exists.
    pub identity: Option<ClusterIdentity>,
    /// Which kbootstrap manages the cluster; `None` on workers, and before version 0.2.0.
    pub format: Option<crate::model::format::Record>,
    /// Files that exist in `/etc/kubernetes`: `admin.conf`, `kubelet.conf`, `super-admin.conf`, …
    pub configs: Vec<String>,
    /// Files in `/etc/kubernetes/manifests`.
    pub manifests: Vec<String>,
    /// Network configurations of the container runtime, in `/etc/cni/net.d`.
    pub cni: Vec<String>,
    /// `/etc/kubernetes/pki/ca.crt`, PEM.
    pub ca_crt: Option<String>,
    /// Which of the eight shared PKI files exist, independent of the etcd layout: `ca.crt`, `etcd/ca.key`, …
    pub shared_pki: Vec<String>,
    /// Whether `/var/lib/etcd/member` exists.
    pub etcd_data: bool,
    /// Whether that folder shows that etcd never stored a cluster.
    #[serde(skip)]
    pub etcd_blank: bool,
    /// Whether there is data of etcd as a service.
    pub etcd_service: bool,
    /// Whether a conversion of etcd to a service is unfinished on this machine
    /// ([`KEPT_MANIFEST`](crate::model::spec::etcd::EtcdLayout::KEPT_MANIFEST)).
    pub etcd_taken: bool,
    /// Whether there is a snapshot for the next init to start from, which means that a restore is unfinished.
    pub restoring: bool,
    /// What the local etcd reports; `None` if it isn't running or doesn't answer.
    pub etcd: Option<Etcd>,
    #[serde(skip)]
    pub etcd_state: MemberState,
    /// HTTP status of `https://127.0.0.1:6443/readyz`; `None` if there is no answer.
    pub readyz: Option<u16>,
    /// Encryption of Secrets at rest; `None` if the machine has no trace of it.
    pub encryption: Option<Encryption>,
}

/// What a control plane has for encrypting Secrets: names and digests, never keys.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Encryption {
    /// The key file, if it exists.
    pub file: Option<EncryptionFile>,
    /// Whether the API server's manifest refers to that file.
    pub flag: bool,
    /// Whether Secrets from before encryption may still be plain text ([`PENDING`](crate::model::spec::encryption::PENDING)).
    pub pending: bool,
}

/// The key file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct EncryptionFile {
    /// Names of keys, and `identity`, in order. Anything else in a file that kbootstrap didn't write is left out.
    pub providers: Vec<String>,
    /// SHA-256 (hex) of the whole file.
    pub sha256: String,
    /// Permission bits and owner: `600 root:root`.
    pub mode: String,
}

impl Kubernetes {
    /// Whether the machine has cluster state: anything written by kubeadm or its etcd. What kbootstrap prepares isn't state:
    /// the identity, packages, and an etcd member as a service that no API server has used.
    pub fn has_state(&self) -> bool {
        self.etcd_data || !self.configs.is_empty() || !self.manifests.is_empty()
    }

    /// Whether the machine has joined a cluster: its kubelet is configured.
    pub fn has_joined(&self) -> bool {
        self.configs.iter().any(|name| name == "kubelet.conf")
    }

    /// Whether its API server is ready, and not just serving an etcd that started again without its data.
    pub fn serves(&self) -> bool {
        self.readyz == Some(200) && self.etcd.as_ref().is_none_or(|etcd| !etcd.is_empty())
    }

    /// Whether the machine has the key of the cluster's CA, which only control planes get.
    pub fn has_ca_key(&self) -> bool {
        self.shared_pki.iter().any(|name| name == "ca.key")
    }

    /// Whether kubeadm has written this manifest, such as `etcd.yaml`.
    pub fn has_manifest(&self, name: &str) -> bool {
        self.manifests.iter().any(|manifest| manifest == name)
    }

    /// Whether the machine has an API server's manifest and all eight shared PKI files.
    pub fn is_whole_control_plane(&self) -> bool {
        self.has_manifest("kube-apiserver.yaml") && self.shared_pki.len() == 8
    }

    /// Whether the machine has anything to clean up when it leaves the cluster.
    pub fn has_anything(&self) -> bool {
        self.has_state() || self.etcd_service
    }

    /// Names of the keys that Secrets may be encrypted with here.
    pub fn keys(&self) -> Vec<String> {
        let file = self.encryption.as_ref().and_then(|encryption| encryption.file.as_ref());
        let providers = file.map(|file| file.providers.clone()).unwrap_or_default();
        providers.into_iter().filter(|provider| provider != "identity").collect()
    }
}

/// The cluster's identity, which every node has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, serde::Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClusterIdentity {
    /// Random.
    pub id: Hex<16>,
    pub name: ClusterName,
    /// SHA-256 of the CA's SubjectPublicKeyInfo, as in kubeadm's `caCertHashes`.
    pub ca_sha256: Hex<32>,
}

#[cfg(test)]
impl ClusterIdentity {
    /// A cluster named `lab`. Different numbers are different clusters.
    pub fn lab(number: u8) -> Self {
        Self { id: Hex([number; 16]), name: "lab".parse().expect("a name"), ca_sha256: Hex([0; 32]) }
    }
}

/// What this node's etcd member reports.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Etcd {
    pub members: Vec<EtcdMember>,
    /// Id of the leader (hex); `None` without a quorum.
    pub leader: Option<String>,
    /// This node's member id (hex).
    pub member: String,
    pub db_bytes: u64,
    /// The part that is in use; a defragmentation frees the rest.
    pub db_in_use_bytes: u64,
    pub version: String,
    pub alarms: Vec<String>,
    /// Whether the key `/registry/configmaps/kube-system/kubeadm-config` exists, read with quorum (`/v3/kv/range`,
    /// `count_only`); `None` without an answer. It reveals an unfinished init when the API server isn't running.
    pub kubeadm_config: Option<bool>,
}

impl Etcd {
    /// Whether this node's member is the leader.
    pub fn leads(&self) -> bool {
        self.leader.as_ref() == Some(&self.member)
    }

    /// Whether it has a quorum, but no cluster's data.
    pub fn is_empty(&self) -> bool {
        self.kubeadm_config == Some(false)
    }

    /// Whether it refuses writes, because its data has reached the quota.
    pub fn is_full(&self) -> bool {
        self.alarms.iter().any(|alarm| alarm == "NOSPACE")
    }

    /// A node's member: by name, otherwise by address, because a member has no name before its first start. The name has
    /// priority: after addresses were swapped, the address belongs to another node.
    pub fn member_of(&self, node: &NodeName, peer_url: &str) -> Option<&EtcdMember> {
        let by_name = self.members.iter().find(|member| member.name == node.as_str());
        by_name.or_else(|| self.members.iter().find(|member| member.peer_urls.iter().any(|url| url == peer_url)))
    }
}

/// One member of etcd.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct EtcdMember {
    /// Hex, as `etcdctl` prints it.
    pub id: String,
    /// Empty until the member's first start.
    pub name: String,
    pub peer_urls: Vec<String>,
    pub learner: bool,
}

/// kbootstrap's own work that is running on the node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Runs {
    /// Active units `kbootstrap-batch-*`.
    pub active_batches: Vec<String>,
    /// Who holds the node's lock, as recorded by the holder; `None` if the lock is free.
    pub lock_holder: Option<String>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_known_by_name_then_by_address() {
        let member = |id: &str, name: &str, url: &str| EtcdMember {
            id: id.into(),
            name: name.into(),
            peer_urls: vec![url.into()],
            learner: false,
        };
        let members = vec![member("a", "cp1", "https://10.0.0.11:2380"), member("b", "", "https://10.0.0.12:2380")];
        let etcd = Etcd { members, ..Etcd::default() };
        let id = |name: &str, url: &str| etcd.member_of(&name.parse().unwrap(), url).map(|member| member.id.as_str());
        assert_eq!(id("cp2", "https://10.0.0.12:2380"), Some("b"), "it has not started");
        assert_eq!(id("cp1", "https://10.0.0.99:2380"), Some("a"), "its address changed");
        assert_eq!(id("cp1", "https://10.0.0.12:2380"), Some("a"), "its address is now another member's");
        assert_eq!(id("cp3", "https://10.0.0.13:2380"), None);
    }
}
