//! A machine as wanted: its name, location, role, and how to reach it.

use std::collections::BTreeMap;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use super::label::{LabelKey, LabelValue, Taint};
use super::runtime::RuntimeKind;
use crate::model::capacity::pool::PoolName;
use crate::model::capacity::price::Price;
use crate::model::connection::access::SshSettings;
use crate::model::connection::host_key::HostKey;
use crate::model::value::name::{Host, NodeName};
use crate::model::value::net::Families;

/// The role of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// Runs the control plane components and an etcd member.
    ControlPlane,
    /// Runs workloads only.
    Worker,
}

impl Role {
    /// The value in inventories and output: `control-plane` or `worker`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::ControlPlane => "control-plane",
            Self::Worker => "worker",
        }
    }

    /// The fewest CPUs that a machine needs for this role. For control planes, it's kubeadm's minimum.
    pub const fn least_cpus(self) -> u32 {
        match self {
            Self::ControlPlane => 2,
            Self::Worker => 1,
        }
    }

    /// The least memory for this role, in bytes: kubeadm's minimum for control planes. Workers need enough for the node's own
    /// programs and a few pods.
    pub const fn least_memory(self) -> u64 {
        match self {
            Self::ControlPlane => 1700 << 20,
            Self::Worker => 700 << 20,
        }
    }
}

impl std::fmt::Display for Role {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(self.as_str())
    }
}

/// One machine in the inventory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct NodeSpec {
    /// Its host name, and the name of its Node object.
    pub name: NodeName,
    /// Where SSH reaches it from the operator's machine.
    pub address: Host,
    /// What the operator's `~/.ssh/config` replaces the address with, for connections from that machine only. Otherwise the
    /// address itself.
    pub host: Host,
    /// Its SSH host keys. If there are any, those in known_hosts files don't count.
    pub host_keys: Vec<HostKey>,
    /// Its role.
    pub role: Role,
    /// Failure zone, set as label `topology.kubernetes.io/zone`; `None` if not set.
    pub zone: Option<LabelValue>,
    /// Labels from the inventory, without the zone.
    pub labels: BTreeMap<LabelKey, LabelValue>,
    /// Taints from the inventory, without the one of control planes.
    pub taints: Vec<Taint>,
    /// Its container runtime; `None` for the cluster's.
    pub runtime: Option<RuntimeKind>,
    /// Whether this worker must be the etcd witness (`true`) or must not be chosen (`false`).
    pub etcd_witness: Option<bool>,
    /// IPs that other nodes reach it by, primary family first: the kubelet's `node-ip`, and the address that a control plane's
    /// API server and etcd advertise. Defaults to the inventory's `address` if that is an IP.
    pub node_ips: Families<IpAddr>,
    /// How to log in, resolved from `[ssh]` and the node's own settings.
    pub ssh: SshSettings,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pool: Option<PoolName>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub price: Option<Price>,
}

impl NodeSpec {
    /// A node with this name, address and role, and otherwise defaults.
    pub fn new(name: NodeName, address: IpAddr, role: Role) -> Self {
        Self {
            name,
            address: Host::Ip(address),
            host: Host::Ip(address),
            host_keys: Vec::new(),
            role,
            zone: None,
            labels: BTreeMap::new(),
            taints: Vec::new(),
            runtime: None,
            etcd_witness: None,
            node_ips: Families::one(address),
            ssh: SshSettings::default(),
            pool: None,
            price: None,
        }
    }

    /// Whether it is a control plane.
    pub fn is_control_plane(&self) -> bool {
        self.role == Role::ControlPlane
    }

    /// All addresses in the inventory: those for other nodes, and the one for SSH.
    pub fn addresses(&self) -> impl Iterator<Item = IpAddr> {
        let ssh = self.address.ip().filter(|ip| !self.node_ips.iter().any(|own| own == ip));
        self.node_ips.iter().copied().chain(ssh)
    }

    /// The address of the primary family.
    pub fn node_ip(&self) -> IpAddr {
        *self.node_ips.primary()
    }

    /// The loopback address, as in URLs, on which kubeadm lets the node's etcd member listen.
    pub fn loopback(&self) -> &'static str {
        match self.node_ip() {
            IpAddr::V4(_) => "127.0.0.1",
            IpAddr::V6(_) => "[::1]",
        }
    }
}
