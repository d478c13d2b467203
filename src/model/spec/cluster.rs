//! The wanted cluster: what a checked inventory describes.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;

use serde::Serialize;
use serde_json::{Map, Value};

use super::authorization::AuthorizationSpec;
use super::ca::{CaDigest, CaFile};
use super::coredns::CorednsSpec;
use super::encryption::EncryptionProvider;
use super::etcd::EtcdLayout;
use super::mirror::ImagesSpec;
use super::oidc::OidcSpec;
use super::proxy::ProxySpec;
use super::wait::Wait;
use crate::model::capacity::pool::{Pool, PoolName};
use crate::model::kubernetes::drain::DrainPolicy;
use crate::model::kubernetes::release::Release;
use crate::model::kubernetes::version::KubeVersion;
use crate::model::platform::component::Component;
use crate::model::platform::manifest::{Entry, UserSet};
use crate::model::storage::backup::{AgeRecipient, Schedule};
use crate::model::storage::s3::S3Spec;
use crate::model::storage::volume::VolumeBackups;
use crate::model::value::image::{ImageRepository, ImageTag};
use crate::model::value::invalid::Invalid;
use crate::model::value::name::{ClusterName, DnsName, Host, NodeName};
use crate::model::value::net::{Cidr, Families, Family, HasFamily};

pub use super::node::{NodeSpec, Role};
pub use super::runtime::{RuntimeKind, RuntimeSpec};
pub use crate::model::value::package::RepositorySpec;

/// The port of every API server on its own machine.
pub const API_SERVER_PORT: u16 = 6443;
/// The default of `service-cidr`.
pub const SERVICE_CIDR: &str = "10.96.0.0/12";
/// The port of every kubelet.
pub const KUBELET_PORT: u16 = 10250;

/// A complete cluster as wanted.
///
/// [`ClusterSpec::new`] sets every default, and an inventory changes single fields. The caller checks conditions between
/// fields, such as an odd number of control planes or separate networks.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ClusterSpec {
    /// Its name: kubeadm's `clusterName` and part of every node's identity. Fixed at init.
    pub name: ClusterName,
    /// The Kubernetes version with the images and packages that belong to it. Changed by upgrades.
    pub release: Release,
    /// Pod networks. Default `10.244.0.0/16`. Fixed at init.
    pub pod_cidrs: Families<Cidr>,
    /// Service networks, with the same families in the same order. Default `10.96.0.0/12`. Fixed at init.
    pub service_cidrs: Families<Cidr>,
    /// The size of each node's share of the pod networks. Fixed at init.
    pub node_mask: NodeMask,
    /// The DNS domain of services. Default `cluster.local`. Fixed at init.
    pub dns_domain: DnsName,
    /// How everything in the cluster reaches the API. Fixed at init.
    pub endpoint: Endpoint,
    /// Additional names and IPs in the API server certificates.
    pub extra_sans: Vec<Host>,
    /// Where the Kubernetes images are pulled from. Default `registry.k8s.io`.
    pub image_repository: ImageRepository,
    /// The container runtime of nodes without their own.
    pub runtime: RuntimeSpec,
    /// The pod network.
    pub network: NetworkSpec,
    /// The cluster's DNS.
    pub coredns: CorednsSpec,
    /// The nodes' own firewalls.
    pub firewall: FirewallSpec,
    /// Where packages come from.
    pub repository: RepositorySpec,
    /// The proxy for downloads; `None` to connect directly.
    pub proxy: Option<ProxySpec>,
    /// Mirrors of image registries.
    pub images: ImagesSpec,
    /// Time synchronisation.
    pub time: TimeSpec,
    /// How nodes are drained, unless a command's options say otherwise.
    pub drain: DrainPolicy,
    /// What each drain waits for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub drain_wait: Option<Wait>,
    /// Backups.
    pub backup: BackupSpec,
    /// How Secrets are encrypted at rest; `None` if they aren't. Can't be turned off again.
    pub encryption: Option<EncryptionProvider>,
    /// How strict the settings of Kubernetes are.
    pub security: SecurityProfile,
    /// The identity provider that users log in with; `None` if there is none.
    pub oidc: Option<OidcSpec>,
    /// The webhook that decides what users may do.
    pub authorization: Option<AuthorizationSpec>,
    /// What users merge into generated configuration.
    pub overrides: Overrides,
    /// Components of the platform.
    pub components: Vec<Component>,
    /// The folder with the user's own playbooks.
    pub playbook: Option<PathBuf>,
    /// Where the user's own manifests are.
    pub manifests: Vec<Entry>,
    /// The manifests of the components, and the user's own. `None` if the running command leaves them alone.
    #[serde(skip)]
    pub sets: Option<Arc<[UserSet]>>,
    /// Whether to delete objects that left the manifests.
    #[serde(skip)]
    pub prune: bool,
    /// How etcd runs: as set in the inventory, otherwise depending on the number of control planes. Fixed at init; for a
    /// running cluster it is read from the cluster.
    pub etcd: EtcdLayout,
    /// The layout set in the inventory, if any.
    pub etcd_given: Option<EtcdLayout>,
    /// The worker with an etcd member, only with the layout [`Service`](EtcdLayout::Service): set in the inventory or chosen by
    /// kbootstrap.
    pub witness: Option<NodeName>,
    /// The CA that signs this cluster's backups, as recorded in the inventory. Two during a CA rotation, none before the
    /// cluster is created.
    pub ca: Vec<CaDigest>,
    /// The machines, in inventory order.
    pub nodes: Vec<NodeSpec>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub pools: Vec<Pool>,
}

impl ClusterSpec {
    pub fn pool(&self, name: &PoolName) -> Option<&Pool> {
        self.pools.iter().find(|pool| pool.name == *name)
    }

    /// The CA files that API servers get, each with the name of its table in the inventory.
    pub fn ca_files(&self) -> impl Iterator<Item = (&'static str, &CaFile)> {
        let oidc = self.oidc.iter().filter_map(|oidc| Some(("oidc", oidc.ca.as_ref()?)));
        oidc.chain(self.authorization.iter().filter_map(|webhook| Some(("authorization", webhook.ca.as_ref()?))))
    }

    /// The `fixed` inventory keys whose values are part of etcd's data: pod and Service addresses, and names.
    pub fn stored(&self) -> BTreeMap<String, String> {
        let mut keys = BTreeMap::from([
            ("cluster.pod-cidr", self.pod_cidrs.to_string()),
            ("cluster.service-cidr", self.service_cidrs.to_string()),
            ("cluster.dns-domain", self.dns_domain.to_string()),
            ("network.kind", self.network.kind.to_string()),
        ]);
        if self.pod_cidrs.of(Family::V4).is_some() {
            keys.insert("cluster.node-mask", self.node_mask.v4.to_string());
        }
        if self.pod_cidrs.of(Family::V6).is_some() {
            keys.insert("cluster.node-mask-v6", self.node_mask.v6.to_string());
        }
        keys.into_iter().map(|(key, value)| (key.to_owned(), value)).collect()
    }

    /// A cluster of these nodes with all defaults.
    pub fn new(name: ClusterName, release: Release, nodes: Vec<NodeSpec>) -> Self {
        let cidr = |text: &str| Families::one(text.parse::<Cidr>().expect("a default network"));
        Self {
            endpoint: Endpoint::local_proxy_of(&name),
            name,
            release,
            pod_cidrs: cidr("10.244.0.0/16"),
            service_cidrs: cidr(SERVICE_CIDR),
            node_mask: NodeMask::default(),
            dns_domain: DnsName::new("cluster.local").expect("a default name"),
            extra_sans: Vec::new(),
            image_repository: ImageRepository::default(),
            runtime: RuntimeSpec::default(),
            network: NetworkSpec::default(),
            coredns: CorednsSpec::default(),
            firewall: FirewallSpec::default(),
            repository: RepositorySpec::default(),
            proxy: None,
            images: ImagesSpec::default(),
            time: TimeSpec::default(),
            drain: DrainPolicy::default(),
            drain_wait: None,
            backup: BackupSpec::default(),
            encryption: None,
            security: SecurityProfile::default(),
            oidc: None,
            authorization: None,
            overrides: Overrides::default(),
            components: Vec::new(),
            pools: Vec::new(),
            playbook: None,
            manifests: Vec::new(),
            sets: None,
            prune: false,
            etcd: EtcdLayout::Stacked,
            etcd_given: None,
            witness: None,
            ca: Vec::new(),
            nodes,
        }
    }

    /// The names and IPs that clients outside the cluster use, besides those of the control planes.
    pub fn outer_names(&self) -> impl Iterator<Item = String> {
        self.extra_sans.iter().map(ToString::to_string).chain(self.endpoint.virtual_ip.map(|ip| ip.to_string()))
    }

    /// Whether the inventory has this component of the platform.
    pub fn has_component(&self, name: &str) -> bool {
        self.components.iter().any(|component| component.name.as_str() == name)
    }

    /// The Kubernetes version.
    pub fn kubernetes(&self) -> KubeVersion {
        self.release.kubernetes
    }

    /// The control planes, in inventory order.
    pub fn control_planes(&self) -> impl Iterator<Item = &NodeSpec> {
        self.nodes.iter().filter(|node| node.is_control_plane())
    }

    /// Whether this is the only control plane. It can't be removed or replaced: without it, there is no cluster.
    pub fn is_only_control_plane(&self, node: &NodeSpec) -> bool {
        node.is_control_plane() && self.control_planes().count() == 1
    }

    /// The workers, in inventory order.
    pub fn workers(&self) -> impl Iterator<Item = &NodeSpec> {
        self.nodes.iter().filter(|node| !node.is_control_plane())
    }

    /// The machines with an etcd member: the control planes and the witness, if there is one.
    pub fn members(&self) -> impl Iterator<Item = &NodeSpec> {
        self.nodes.iter().filter(|node| self.is_member(node))
    }

    /// Whether a machine should have an etcd member.
    pub fn is_member(&self, node: &NodeSpec) -> bool {
        node.is_control_plane() || self.witness.as_ref() == Some(&node.name)
    }

    /// How many members etcd should have.
    pub fn voters(&self) -> usize {
        self.control_planes().count() + usize::from(self.witness.is_some())
    }

    /// How many control planes can fail without an outage: etcd needs the majority of its members.
    pub fn tolerated_failures(&self) -> usize {
        self.voters().saturating_sub(1) / 2
    }

    /// The node with this name.
    pub fn node(&self, name: &NodeName) -> Option<&NodeSpec> {
        self.nodes.iter().find(|node| node.name == *name)
    }

    /// The container runtime of a node.
    pub fn runtime_of(&self, node: &NodeSpec) -> RuntimeKind {
        node.runtime.unwrap_or(self.runtime.kind)
    }

    /// How many nodes fit into the pod networks.
    pub fn node_capacity(&self) -> u64 {
        let room = |cidr: &Cidr| cidr.subnets(self.node_mask.of(cidr.family()));
        self.pod_cidrs.iter().map(room).min().unwrap_or(0)
    }
}

/// Prefix length of each node's share of the pod networks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct NodeMask {
    /// For IPv4. Default 24: up to 254 pods per node.
    pub v4: u8,
    /// For IPv6. Default 64.
    pub v6: u8,
}

impl NodeMask {
    /// The mask for this family.
    pub const fn of(self, family: Family) -> u8 {
        match family {
            Family::V4 => self.v4,
            Family::V6 => self.v6,
        }
    }
}

impl Default for NodeMask {
    /// The controller manager's defaults.
    fn default() -> Self {
        Self { v4: 24, v6: 64 }
    }
}

/// How everything in the cluster reaches the API: kubeadm's `controlPlaneEndpoint`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Endpoint {
    /// What forwards connections to a running API server.
    pub kind: EndpointKind,
    /// The name in certificates and kubeconfigs. Default `api.CLUSTER.internal`.
    pub name: DnsName,
    /// The port at that name. Default 7443 for the local proxy, 6443 for an external endpoint.
    pub port: u16,
    /// An address for clients outside the cluster, which one healthy control plane has.
    pub virtual_ip: Option<IpAddr>,
}

impl Endpoint {
    /// The default port of the local proxy. Control planes already use 6443.
    pub const LOCAL_PROXY_PORT: u16 = 7443;

    /// The default endpoint of a cluster.
    ///
    /// `.internal` is reserved for private use, so the name can't belong to anyone else.
    pub fn local_proxy_of(cluster: &ClusterName) -> Self {
        Self {
            kind: EndpointKind::LocalProxy,
            name: DnsName::new(format!("api.{cluster}.internal")).expect("a label between labels is a name"),
            port: Self::LOCAL_PROXY_PORT,
            virtual_ip: None,
        }
    }
}

impl std::fmt::Display for Endpoint {
    /// `NAME:PORT`, as kubeadm expects it.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(&format!("{}:{}", self.name, self.port))
    }
}

/// What forwards connections to a running API server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum EndpointKind {
    /// A proxy on every node, including control planes. The name resolves to 127.0.0.1 everywhere.
    LocalProxy,
    /// The user's load balancer. The user's DNS resolves the name.
    External,
}

impl std::fmt::Display for EndpointKind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(match self {
            Self::LocalProxy => "local-proxy",
            Self::External => "external",
        })
    }
}

/// The pod network.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct NetworkSpec {
    /// The kind of network.
    pub kind: NetworkKind,
    /// MTU of the pods' network interfaces; `None` to derive it from the nodes' interfaces.
    pub mtu: Option<Mtu>,
    /// Version of flannel; `None` for the one built into kbootstrap.
    pub flannel: Option<ImageTag>,
    /// Version of kube-router, likewise.
    pub kube_router: Option<ImageTag>,
    /// Whether kubeadm installs kube-proxy. Otherwise, the user's network implements Services.
    pub kube_proxy: bool,
    /// TCP and UDP ports that the user's network needs between nodes.
    pub ports: Vec<u16>,
}

impl Default for NetworkSpec {
    fn default() -> Self {
        Self {
            kind: NetworkKind::default(),
            mtu: None,
            flannel: None,
            kube_router: None,
            kube_proxy: true,
            ports: Vec::new(),
        }
    }
}

/// Pod networks.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum NetworkKind {
    /// flannel with VXLAN for pod traffic, and kube-router for network policies.
    #[default]
    Flannel,
    /// kube-router alone, without a tunnel: for nodes on one flat layer 2 network.
    Routed,
    /// The user installs a network.
    None,
}

impl std::fmt::Display for NetworkKind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(match self {
            Self::Flannel => "flannel",
            Self::Routed => "routed",
            Self::None => "none",
        })
    }
}

/// The largest packet of a network interface in bytes: 576 to 9216, and at least 1280 with IPv6 (RFC 8200).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(transparent)]
pub struct Mtu(u16);

impl Mtu {
    /// The MTU of this many bytes.
    ///
    /// # Errors
    /// The value is out of range.
    pub fn new(bytes: u16) -> Result<Self, Invalid> {
        if (576..=9216).contains(&bytes) {
            return Ok(Self(bytes));
        }
        Err(Invalid::new(format!("the MTU must be between 576 and 9216 bytes, not {bytes}")))
    }

    /// Bytes.
    pub const fn bytes(self) -> u16 {
        self.0
    }
}

/// The nodes' own firewalls.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct FirewallSpec {
    /// Whether kbootstrap opens the ports that the cluster needs. Default false.
    pub manage: bool,
}

/// Time synchronisation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct TimeSpec {
    /// Whether kbootstrap makes sure that a time daemon runs. Default true.
    pub manage: bool,
    /// NTP servers; empty to keep the distribution's servers.
    pub servers: Vec<Host>,
}

impl Default for TimeSpec {
    fn default() -> Self {
        Self { manage: true, servers: Vec::new() }
    }
}

/// Manual and scheduled backups.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct BackupSpec {
    /// The age recipients that backups are encrypted to. If empty, backup commands need `--recipient`.
    pub recipients: Vec<AgeRecipient>,
    /// When every control plane takes a backup; `None` for never.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schedule: Option<Schedule>,
    /// Where scheduled backups are uploaded to; `None` for no upload.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub s3: Option<S3Spec>,
    /// Backups of volumes, to that bucket.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub volumes: Option<VolumeBackups>,
}

/// How strict the settings of Kubernetes are.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum SecurityProfile {
    /// kubeadm's settings.
    None,
    /// What doesn't disturb workloads.
    #[default]
    Baseline,
    /// The CIS benchmark, which refuses some pods.
    Cis,
}

/// Tables that users merge into generated configuration. Keys that kbootstrap sets itself are refused when the inventory is
/// read.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct Overrides {
    /// Into kubeadm's `ClusterConfiguration`.
    pub cluster: Map<String, Value>,
    /// Into `KubeletConfiguration`.
    pub kubelet: Map<String, Value>,
    /// Into `KubeProxyConfiguration`.
    pub kube_proxy: Map<String, Value>,
    /// Into containerd's `config.toml`.
    pub containerd: Map<String, Value>,
    /// Into the audit policy of API servers.
    pub audit_policy: Map<String, Value>,
    /// Into the `AdmissionConfiguration` of API servers.
    pub admission: Map<String, Value>,
}
