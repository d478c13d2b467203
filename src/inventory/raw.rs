//! The inventory as it was read: typed values with their positions, not yet compared or filled with defaults.
//!
//! A missing value was either not set or refused; refused values have a problem.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;

use serde_json::{Map, Value};

use super::ssh_config::SshConfig;
use crate::diag::Span;
use crate::diag::toml::At;
use crate::model::capacity::pool::{self, PoolName};
use crate::model::capacity::price::Price;
use crate::model::connection::access::{SudoMode, UserName};
use crate::model::connection::host_key::HostKey;
use crate::model::connection::jump::JumpHost;
use crate::model::kubernetes::drain::DrainPolicy;
use crate::model::kubernetes::release::Release;
use crate::model::platform::component::Component;
use crate::model::platform::manifest::{Phase, Source};
use crate::model::spec::authorization::{OnFailure, WebhookUrl};
use crate::model::spec::ca::CaDigest;
use crate::model::spec::cluster::{EndpointKind, Mtu, NetworkKind, Role, RuntimeKind, SecurityProfile};
use crate::model::spec::coredns::CorednsSpec;
use crate::model::spec::encryption::EncryptionProvider;
use crate::model::spec::etcd::EtcdLayout;
use crate::model::spec::label::{LabelKey, LabelValue, Taint};
use crate::model::spec::mirror::{Mirror, RegistryName};
use crate::model::spec::oidc::{Issuer, NamePrefix, TokenText};
use crate::model::spec::proxy::{NoProxy, ProxyUrl};
use crate::model::spec::wait::Wait;
use crate::model::storage::backup::{AgeRecipient, Calendar};
use crate::model::storage::s3::{S3Endpoint, S3Prefix, S3Word};
use crate::model::storage::volume::Exception;
use crate::model::value::image::{ImageRepository, ImageTag};
use crate::model::value::name::{ClusterName, DnsName, Host, Namespace, NodeName, SetName};
use crate::model::value::net::Cidr;
use crate::model::value::package::{BaseUrl, KeyFingerprint, KeyUrl, PackageName, PackageVersion};
use crate::model::value::timeout::Timeout;
use crate::model::value::{hex, package};

/// A whole inventory.
#[derive(Debug, Default)]
pub struct Inventory {
    pub cluster: Cluster,
    pub endpoint: Endpoint,
    pub ssh: Ssh,
    pub repository: Repository,
    pub proxy: Option<Proxy>,
    pub images: Images,
    pub runtime: Runtime,
    pub network: Network,
    pub firewall: Firewall,
    pub time: Time,
    /// No other value depends on these two, so they need no positions.
    pub drain: DrainPolicy,
    pub drain_wait: Option<Wait>,
    pub coredns: CorednsSpec,
    pub backup: Backup,
    pub etcd: Etcd,
    pub encryption: Encryption,
    pub security: Security,
    pub oidc: Option<Oidc>,
    pub authorization: Option<Authorization>,
    pub overrides: Overrides,
    pub components: Vec<At<Component>>,
    pub manifests: Vec<Manifests>,
    pub nodes: Vec<Node>,
    pub pools: Vec<Pool>,
    /// Files that `ssh` reads, the operator's own first; empty if the operator has no home folder.
    pub default_known_hosts: Vec<PathBuf>,
    /// The operator's `~/.ssh/config`.
    pub ssh_config: SshConfig,
}

/// `[cluster]`
#[derive(Debug, Default)]
pub struct Cluster {
    pub name: Option<At<ClusterName>>,
    pub kubernetes: Option<At<Release>>,
    pub pod_cidrs: Vec<At<Cidr>>,
    pub service_cidrs: Vec<At<Cidr>>,
    /// Whether a network was set and refused: the remaining ones then prove nothing.
    pub networks_refused: bool,
    pub node_mask_v4: Option<At<u64>>,
    pub node_mask_v6: Option<At<u64>>,
    pub dns_domain: Option<At<DnsName>>,
    pub extra_sans: Vec<At<Host>>,
    pub image_repository: Option<At<ImageRepository>>,
    pub playbook: Option<PathBuf>,
    pub ca: Vec<At<CaDigest>>,
}

/// `[cluster.endpoint]`
#[derive(Debug, Default)]
pub struct Endpoint {
    pub kind: Option<At<EndpointKind>>,
    pub name: Option<At<DnsName>>,
    pub port: Option<At<u64>>,
    pub virtual_ip: Option<At<IpAddr>>,
}

/// `[ssh]`, or a node's `ssh`
#[derive(Debug, Clone, Default)]
pub struct Ssh {
    pub user: Option<At<UserName>>,
    pub port: Option<At<u64>>,
    /// In the order of the connection; the last one leads to the node.
    pub jump: Option<Vec<JumpHost>>,
    pub keys: Option<Vec<PathBuf>>,
    pub agent: Option<At<bool>>,
    pub known_hosts: Option<Vec<PathBuf>>,
    pub sudo: Option<At<SudoMode>>,
    pub timeout: Option<At<Timeout>>,
}

impl Ssh {
    /// These settings, and those of `other` for what is missing.
    pub fn or(self, other: &Self) -> Self {
        let other = other.clone();
        Self {
            user: self.user.or(other.user),
            port: self.port.or(other.port),
            jump: self.jump.or(other.jump),
            keys: self.keys.or(other.keys),
            agent: self.agent.or(other.agent),
            known_hosts: self.known_hosts.or(other.known_hosts),
            sudo: self.sudo.or(other.sudo),
            timeout: self.timeout.or(other.timeout),
        }
    }
}

/// `[repository]`
#[derive(Debug, Default)]
pub struct Repository {
    pub url: Option<At<BaseUrl>>,
    pub key_fingerprint: Option<At<KeyFingerprint>>,
    pub key_url: Option<At<KeyUrl>>,
    pub key_file: Option<PathBuf>,
    pub(crate) source: Option<At<package::Source>>,
    pub(crate) files_url: Option<At<BaseUrl>>,
    pub(crate) sha256: BTreeMap<String, hex::Hex<32>>,
}

/// `[proxy]`
#[derive(Debug)]
pub struct Proxy {
    pub url: Option<At<ProxyUrl>>,
    pub no_proxy: Vec<At<NoProxy>>,
}

/// `[images]`
#[derive(Debug, Default)]
pub struct Images {
    pub mirrors: BTreeMap<RegistryName, Mirror>,
    pub ca: Option<PathBuf>,
    pub credentials: Option<PathBuf>,
}

/// `[runtime]`
#[derive(Debug, Default)]
pub struct Runtime {
    pub kind: Option<At<RuntimeKind>>,
    pub package: Option<At<PackageName>>,
    pub version: Option<At<PackageVersion>>,
    pub cri_dockerd: Option<At<crate::model::spec::runtime::CriDockerd>>,
}

/// `[network]`
#[derive(Debug, Default)]
pub struct Network {
    pub kind: Option<At<NetworkKind>>,
    pub mtu: Option<At<Mtu>>,
    pub flannel: Option<At<ImageTag>>,
    pub kube_router: Option<At<ImageTag>>,
    pub kube_proxy: Option<At<bool>>,
    pub ports: Option<At<Vec<u16>>>,
}

/// `[firewall]`
#[derive(Debug, Default)]
pub struct Firewall {
    pub manage: Option<At<bool>>,
}

/// `[time]`
#[derive(Debug, Default)]
pub struct Time {
    pub manage: Option<At<bool>>,
    pub servers: Vec<At<Host>>,
}

/// `[backup]`
#[derive(Debug, Default)]
pub struct Backup {
    pub recipients: Vec<At<AgeRecipient>>,
    pub schedule: Option<At<Calendar>>,
    pub keep: Option<At<u64>>,
    pub s3: Option<S3>,
    pub volumes: Option<At<Volumes>>,
}

/// `[backup.volumes]`
#[derive(Debug)]
pub struct Volumes {
    pub password: Option<PathBuf>,
    pub credentials: Option<PathBuf>,
    pub schedule: Option<At<Calendar>>,
    pub keep: Option<At<u64>>,
    pub except: Vec<At<Exception>>,
}

/// `[backup.s3]`
#[derive(Debug)]
pub struct S3 {
    pub endpoint: Option<At<S3Endpoint>>,
    pub bucket: Option<At<S3Word>>,
    pub region: Option<At<S3Word>>,
    pub prefix: Option<At<S3Prefix>>,
    pub credentials: Option<PathBuf>,
}

/// `[etcd]`
#[derive(Debug, Default)]
pub struct Etcd {
    pub layout: Option<At<EtcdLayout>>,
}

/// `[encryption]`
#[derive(Debug, Default)]
pub struct Encryption {
    pub provider: Option<At<EncryptionProvider>>,
}

/// `[security]`
#[derive(Debug, Default)]
pub struct Security {
    pub profile: Option<At<SecurityProfile>>,
}

/// `[oidc]`
#[derive(Debug)]
pub struct Oidc {
    pub issuer: Option<At<Issuer>>,
    pub client_id: Option<At<TokenText>>,
    pub username_claim: Option<At<TokenText>>,
    pub username_prefix: Option<At<NamePrefix>>,
    pub groups_claim: Option<At<TokenText>>,
    pub groups_prefix: Option<At<NamePrefix>>,
    pub ca: Option<PathBuf>,
}

/// `[authorization]`
#[derive(Debug)]
pub struct Authorization {
    pub webhook: Option<At<WebhookUrl>>,
    pub on_failure: Option<At<OnFailure>>,
    pub ca: Option<PathBuf>,
}

/// `[override.*]`
#[derive(Debug, Default)]
pub struct Overrides {
    pub cluster: Map<String, Value>,
    pub kubelet: Map<String, Value>,
    pub kube_proxy: Map<String, Value>,
    pub containerd: Map<String, Value>,
    pub audit_policy: Map<String, Value>,
    pub admission: Map<String, Value>,
}

/// `[[platform.manifests]]`
#[derive(Debug)]
pub struct Manifests {
    pub name: Option<At<SetName>>,
    pub namespace: Option<At<Namespace>>,
    pub source: Option<Source>,
    pub phase: Option<At<Phase>>,
    pub needs: Option<Vec<At<SetName>>>,
}

/// `[[node]]`
#[derive(Debug)]
pub struct Node {
    /// The position of its header.
    pub span: Span,
    pub name: Option<At<NodeName>>,
    pub address: Option<At<Host>>,
    pub host_keys: Vec<At<HostKey>>,
    pub role: Option<At<Role>>,
    pub zone: Option<At<LabelValue>>,
    pub labels: Vec<(At<LabelKey>, LabelValue)>,
    pub taints: Vec<At<Taint>>,
    pub runtime: Option<At<RuntimeKind>>,
    pub etcd_witness: Option<At<bool>>,
    pub node_ips: Vec<At<IpAddr>>,
    /// Whether `node-ip` was set at all, refused or not.
    pub node_ip_given: bool,
    /// Whether one of its addresses was refused.
    pub node_ip_refused: bool,
    pub ssh: Ssh,
    pub pool: Option<At<PoolName>>,
    pub price: Option<Price>,
}

/// `[[pool]]`
#[derive(Debug)]
pub struct Pool {
    pub name: Option<At<PoolName>>,
    pub spares: Vec<At<IpAddr>>,
    pub labels: Vec<(At<LabelKey>, LabelValue)>,
    pub taints: Vec<At<Taint>>,
    /// `None` if it has problems.
    pub whole: Option<pool::Pool>,
}

impl Node {
    /// The IPs that other nodes reach it by: `node-ip`, or `address` by default.
    pub fn ips(&self) -> Vec<At<IpAddr>> {
        if self.node_ip_given {
            return self.node_ips.clone();
        }
        let own = |address: &At<Host>| Some(At { value: address.value.ip()?, span: address.span.clone() });
        self.address.as_ref().and_then(own).into_iter().collect()
    }
}

impl Inventory {
    /// The nodes with `etcd-witness = true`.
    pub fn witnesses(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(|node| node.etcd_witness.as_ref().is_some_and(|witness| witness.value))
    }

    /// The nodes that are known to be control planes.
    pub fn control_planes(&self) -> Vec<&Node> {
        let is = |node: &&Node| node.role.as_ref().is_some_and(|role| role.value == Role::ControlPlane);
        self.nodes.iter().filter(is).collect()
    }
}
