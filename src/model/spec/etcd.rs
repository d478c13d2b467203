//! Where etcd's files are on a node: the only module that names its folders and manifest.

use serde::Serialize;
use serde_json::Value;

/// How etcd members run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum EtcdLayout {
    /// As a static pod on each control plane, managed by kubeadm. The default for an odd number of control planes.
    Stacked,
    /// As a systemd service managed by kbootstrap; for kubeadm it is an external etcd. The default for an even number of
    /// control planes, which need one more member on a worker, the witness: two members alone are less safe than one.
    /// `kbootstrap etcd convert` turns static pods into services, but there is no way back.
    Service,
}

impl EtcdLayout {
    /// Both layouts.
    pub const ALL: [Self; 2] = [Self::Stacked, Self::Service];
    /// The port for clients.
    pub const CLIENT_PORT: u16 = 2379;
    /// The port for other members.
    pub const PEER_PORT: u16 = 2380;
    /// The folder with the service's CA certificate, certificate and key. kubeadm doesn't read it, and moving `/etc/kubernetes`
    /// aside doesn't affect it.
    pub const SERVICE_FOLDER: &'static str = "/etc/kbootstrap/etcd";
    /// The folder of the service's [`ca_key`](Self::ca_key), readable by root only.
    pub const CA_KEY_FOLDER: &'static str = "/etc/kbootstrap/pki";
    /// Where a conversion keeps the static pod's manifest: next to its folder, so that one rename removes or restores it. If
    /// this file exists, the conversion of this machine is unfinished.
    pub const KEPT_MANIFEST: &'static str = "/etc/kubernetes/etcd.yaml.kbootstrap";
    /// The service's unit.
    pub const UNIT: &'static str = "kbootstrap-etcd.service";
    /// The unit's path.
    pub const UNIT_PATH: &'static str = "/etc/systemd/system/kbootstrap-etcd.service";
    /// The parameters of the service's first start. etcd reads them only while it has no data, and each member has its own.
    /// They are in a separate file, so that the unit is always rendered the same.
    pub const START_PATH: &'static str = "/var/lib/kbootstrap/etcd-start.env";

    /// The layout of a running cluster, from its `ClusterConfiguration`.
    pub fn configured(cluster: &Value) -> Self {
        if cluster.pointer("/etcd/external").is_some() { Self::Service } else { Self::Stacked }
    }

    /// The URL of a machine's own member, for curl only.
    ///
    /// Members listen on 127.0.0.1, or on ::1 if the node IP is an IPv6 address. curl tries both for `localhost`, whatever
    /// `/etc/hosts` says (since 7.78), and every member's certificate has that name.
    pub fn local_url() -> String {
        format!("https://localhost:{}", Self::CLIENT_PORT)
    }

    /// The folder of a member's data.
    ///
    /// `kubeadm reset` wipes `/var/lib/etcd` even with an external etcd, also on workers, so the service uses another folder.
    pub const fn data_folder(self) -> &'static str {
        match self {
            Self::Stacked => "/var/lib/etcd",
            Self::Service => "/var/lib/kbootstrap/etcd",
        }
    }

    /// The static pod's manifest; `None` if etcd is a service.
    pub const fn manifest(self) -> Option<&'static str> {
        match self {
            Self::Stacked => Some("/etc/kubernetes/manifests/etcd.yaml"),
            Self::Service => None,
        }
    }

    /// The layout whose members kubeadm starts and stops; `None` if they run independently of kubeadm.
    pub fn of_kubeadm(self) -> Option<Self> {
        (self == Self::Stacked).then_some(self)
    }

    /// The CA certificate that signs all etcd certificates, for members and their clients.
    pub const fn ca_certificate(self) -> &'static str {
        match self {
            Self::Stacked => "/etc/kubernetes/pki/etcd/ca.crt",
            Self::Service => "/etc/kbootstrap/etcd/ca.crt",
        }
    }

    /// The CA's key, only on control planes. With the service layout it is outside of the folders that kubeadm reads.
    pub const fn ca_key(self) -> &'static str {
        match self {
            Self::Stacked => "/etc/kubernetes/pki/etcd/ca.key",
            Self::Service => "/etc/kbootstrap/pki/etcd-ca.key",
        }
    }

    /// Certificate and key for asking a member about its health and the member list. The service has its own pair, which the
    /// witness has too.
    pub const fn client_certificate(self) -> (&'static str, &'static str) {
        match self {
            Self::Stacked => {
                ("/etc/kubernetes/pki/etcd/healthcheck-client.crt", "/etc/kubernetes/pki/etcd/healthcheck-client.key")
            }
            Self::Service => ("/etc/kbootstrap/etcd/member.crt", "/etc/kbootstrap/etcd/member.key"),
        }
    }

    /// A shell snippet that sets `$kb_etcd_ca`, `$kb_etcd_crt` and `$kb_etcd_key` for this machine's layout. It fails if the
    /// machine has no etcd member.
    pub fn credentials() -> String {
        let (service, stacked) = (Self::Service, Self::Stacked);
        let set = |layout: Self| {
            let (certificate, key) = layout.client_certificate();
            format!("kb_etcd_ca={} kb_etcd_crt={certificate} kb_etcd_key={key}", layout.ca_certificate())
        };
        format!("{}; [ -e \"$kb_etcd_key\" ] || {{ {}; [ -e \"$kb_etcd_key\" ]; }}", set(service), set(stacked))
    }
}

impl std::fmt::Display for EtcdLayout {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(match self {
            Self::Stacked => "stacked",
            Self::Service => "service",
        })
    }
}

/// The voting members of etcd, for counting a quorum.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Voters {
    /// All voting members, healthy or not.
    pub total: usize,
    /// Those that answer.
    pub healthy: usize,
}

impl Voters {
    /// Checks whether a voter can be removed.
    ///
    /// # Errors
    /// The rest would have no quorum, or this is the last voter. The message includes the numbers.
    pub fn can_lose(self, node: &crate::model::value::name::NodeName, its_healthy: bool) -> Result<(), String> {
        let healthy = self.healthy - usize::from(its_healthy);
        let left = Self { total: self.total - 1, healthy };
        let numbers = format!(
            "{} of {} voters are healthy; removing {node} would leave {} of {}",
            self.healthy, self.total, left.healthy, left.total
        );
        if left.total == 0 {
            return Err(format!("{numbers}: it is the last voter"));
        }
        // etcd only accepts membership changes while it has a quorum, and the remaining members need one too.
        if self.healthy < quorum(self.total) {
            return Err(format!("{numbers}, but any change needs {}", quorum(self.total)));
        }
        if healthy < quorum(left.total) {
            return Err(format!("{numbers}, but a quorum needs {}", quorum(left.total)));
        }
        Ok(())
    }
}

/// How many voters must answer for a quorum.
pub const fn quorum(voters: usize) -> usize {
    voters / 2 + 1
}

#[cfg(test)]
mod tests {
    use super::*;

    fn can_lose(healthy: usize, total: usize, its_healthy: bool) -> Result<(), String> {
        Voters { total, healthy }.can_lose(&"cp2".parse().unwrap(), its_healthy)
    }

    #[test]
    fn losing_the_quorum_is_refused() {
        assert_eq!(can_lose(3, 3, true), Ok(()));
        assert_eq!(can_lose(2, 3, false), Ok(()));
        assert_eq!(
            can_lose(2, 3, true).unwrap_err(),
            "2 of 3 voters are healthy; removing cp2 would leave 1 of 2, but a quorum needs 2"
        );
        assert_eq!(can_lose(2, 2, true), Ok(()));
        assert_eq!(
            can_lose(1, 2, false).unwrap_err(),
            "1 of 2 voters are healthy; removing cp2 would leave 1 of 1, but any change needs 2"
        );
        assert_eq!(
            can_lose(1, 1, true).unwrap_err(),
            "1 of 1 voters are healthy; removing cp2 would leave 0 of 0: it is the last voter"
        );
    }
}
