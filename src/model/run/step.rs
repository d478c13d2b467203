//! Steps: typed descriptions of what must be true on a node. A playbook's template becomes a step when its values are resolved
//! for one node.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::op::Late;
use crate::model::kubernetes::version::KubeVersion;
use crate::model::{
    spec::runtime::RuntimeKind,
    value::{mode::Mode, package::KeyFile, timeout::Timeout},
};

/// The id of a step, such as `runtime.config`: stage, dot, name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct StepId(pub String);

impl StepId {
    pub fn new(id: impl Into<String>) -> Self {
        Self(id.into())
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The name of a preflight check, without its stage.
    pub fn check(&self) -> Option<&str> {
        self.0.strip_prefix("preflight.")
    }
}

impl fmt::Display for StepId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// A step of one node or of the cluster, with all values resolved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    pub id: StepId,
    /// Its description for users: "containerd configuration".
    pub title: String,
    /// Which machines it applies to, as far as only the machine's facts can tell.
    pub only: Only,
    pub kind: StepKind,
}

/// The part of a step's `when` that depends on a machine's facts. Empty lists match anything.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Only {
    /// `debian`, `ubuntu`, or with a version: `ubuntu-24.04`.
    pub os: Vec<String>,
    /// Debian's names: `amd64`, `arm64`.
    pub arch: Vec<String>,
}

impl Only {
    /// Whether it applies to machines with this operating system.
    pub fn fits(&self, os: &crate::model::state::facts::Os) -> bool {
        let versioned = format!("{}-{}", os.id, os.version);
        (self.os.is_empty() || self.os.iter().any(|wanted| *wanted == os.id || *wanted == versioned))
            && (self.arch.is_empty() || self.arch.contains(&os.arch))
    }
}

/// All kinds of steps. Each has its own file in `step/`, and actions have theirs in `node/` or `cluster/`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StepKind {
    File(File),
    Directory(Directory),
    /// Lines that kbootstrap manages in a file that it doesn't own.
    Block(Block),
    /// The node's name is the machine's host name.
    Hostname,
    /// All in one apt transaction.
    Packages(Vec<PackageWish>),
    Repository(Repository),
    Service(Service),
    Sysctls(Sysctls),
    Modules(Vec<String>),
    /// No swap: none active, none in fstab, and no unit that turns it on.
    SwapOff,
    Time(Time),
    Images(Images),
    /// A condition on the facts, checked before any change.
    Assert(Assert),
    /// A test on the machine before any change, which only runs if the plan has a change that depends on it.
    Probe(Probe),
    Script(Script),
    /// A named action of kbootstrap.
    Action(Action),
}

/// A file that kbootstrap manages completely.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct File {
    pub path: String,
    pub content: Content,
    pub mode: Mode,
    /// `user:group`.
    pub owner: String,
}

/// The wanted content of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Content {
    Text(String),
    /// Only known during the run, or once the cluster is running.
    Late(LateFile),
    /// The file must not exist.
    Absent,
}

/// Files whose content may be unknown when planning.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum LateFile {
    /// The cluster's CA certificate.
    ClusterCa,
    /// The cluster's identity, which every node has.
    Identity,
}

impl LateFile {
    /// The late input that provides it during a run.
    pub const fn late(self) -> Late {
        match self {
            Self::ClusterCa => Late::ClusterCa,
            Self::Identity => Late::Identity,
        }
    }

    /// The file's name in `$KB_IN`.
    pub const fn name(self) -> &'static str {
        match self {
            Self::ClusterCa => "ca.crt",
            Self::Identity => "cluster.toml",
        }
    }
}

/// A directory that must exist.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Directory {
    pub path: String,
    pub mode: Mode,
    pub owner: String,
}

/// Lines between two markers in a file that kbootstrap doesn't own, such as `/etc/hosts`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Block {
    pub path: String,
    /// The name in the markers: `# BEGIN kbootstrap NAME`.
    pub name: String,
    pub lines: Vec<String>,
    /// If the file doesn't exist, don't create it.
    pub optional: bool,
}

/// A Debian package.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Package {
    pub name: String,
    /// The exact version, or a prefix with `*`; `None` for any.
    pub version: Option<String>,
}

/// A package that a step wants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PackageWish {
    pub package: Package,
    /// Whether to hold it, so that unattended upgrades never change it.
    pub hold: bool,
    /// Skips the package if something else on the machine does its job.
    pub unless: Option<Unless>,
}

/// What makes a package unnecessary on a machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unless {
    /// A time daemon is running, or the machine doesn't control its own clock.
    TimeKept,
}

/// An apt source with its signing key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Repository {
    /// File name without extension in `/etc/apt/sources.list.d` and `/etc/apt/keyrings`.
    pub name: String,
    /// The text after `deb [signed-by=…]`: URL and suite.
    pub source: String,
    /// Where the signing key is published. All copies are merged.
    pub key_urls: Vec<String>,
    /// Where to search for a renewed copy if those expire soon.
    pub search_urls: Vec<String>,
    /// The operator's copy.
    pub key_file: Option<KeyFile>,
    /// The full fingerprint of the signing key: 40 hex digits in upper case. Any other key is refused.
    pub fingerprint: String,
    /// Shell text that makes a script use the proxy; empty without one.
    pub proxy: String,
    /// A copy of the key that is built into kbootstrap.
    pub(crate) known_key: Option<&'static str>,
    pub(crate) release_files: ReleaseFiles,
}

/// When the release files of Kubernetes replace a repository.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReleaseFiles {
    Never,
    /// If the repository of this version has an expired key, or a signature in a format that apt refuses.
    Fallback(KubeVersion),
    Always,
}

impl Repository {
    /// Its URL: the source without its suite.
    pub fn url(&self) -> &str {
        self.source.split(' ').next().unwrap_or_default()
    }
}

/// A systemd unit and its wanted state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Service {
    /// Including its suffix: `containerd.service`.
    pub unit: String,
    pub state: ServiceState,
    /// The unit needs a restart when one of these files changes. `/var/lib/kbootstrap/stamps/<unit>` has the digest of the
    /// files at the last restart.
    pub watches: Vec<Watch>,
    /// Whether to reload the unit instead of restarting it, which keeps connections open if the daemon supports it.
    pub reload: bool,
    /// Shell script that must succeed before a restart or reload (`haproxy -c`).
    pub check: Option<String>,
}

/// The wanted state of a unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServiceState {
    /// Enabled and active.
    Running,
    /// Enabled, running or not (the kubelet before it has joined).
    Enabled,
    /// Masked before its package is installed, so that it never starts. A unit that already exists is left alone, because
    /// someone may use it.
    Masked,
}

/// A file whose change requires a restart.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Watch {
    pub path: String,
    /// What an earlier step on the same node writes to it; `None` if kbootstrap doesn't manage the file.
    pub wanted: Option<Content>,
}

/// Kernel parameters by dotted name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sysctls {
    /// Must have exactly this value.
    pub exact: Vec<(String, String)>,
    /// Must have at least this value. Machines with higher values keep them.
    pub at_least: Vec<(String, u64)>,
}

/// Time synchronisation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Time {
    /// NTP servers; empty to keep the distribution's servers.
    pub servers: Vec<String>,
}

/// A user's script with its own check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Script {
    /// Read-only shell script. Exit status 0 means satisfied.
    pub check: String,
    /// Shell script that makes the change.
    pub run: String,
    pub timeout: Timeout,
}

/// Images that the container runtime must have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Images {
    pub runtime: RuntimeKind,
    pub names: Vec<String>,
}

/// Conditions on facts. `step/assert/` has their error messages and hints.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Assert {
    Os,
    Systemd,
    /// cgroup v2, for versions of Kubernetes that need it.
    Cgroups,
    /// The kernel has the modules that Kubernetes and the pod network need.
    Kernel,
    /// The host name is the node's name. Only in users' playbooks: the built-in one sets it.
    Hostname,
    /// machine-id and MAC addresses are unique among all nodes.
    Identity,
    /// The clock differs by at most ten seconds from the operator's, and by at most two seconds from other nodes.
    Clock,
    Memory,
    Cpus,
    Disk,
    /// Ports that Kubernetes needs are free, or used by this cluster's own programs.
    Ports,
    /// No Kubernetes installation other than this cluster.
    OtherKubernetes,
    /// One of the node's network interfaces has the inventory's node-ip.
    NodeIp,
    /// None of the machine's addresses and routes is in the pod or service networks.
    Networks,
    /// Pods can use the machine's DNS servers.
    Dns,
    /// Packets of pods fit through the network interfaces of all nodes.
    Mtu,
    /// No stuck process has a lock of apt, and no hold keeps a package at another version.
    Apt,
    /// AppArmor doesn't keep curl from etcd's certificates or Docker's socket.
    Apparmor,
}

/// Tests that run on the machine before any change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Probe {
    /// The package repository answers, and apt accepts its signature.
    Repository(Repository),
    /// The image registries answer.
    Registry { urls: Vec<String> },
    /// The disk for etcd's data is fast enough.
    EtcdDisk,
    /// The node reaches the ports that it needs on the other nodes.
    Connections,
}

/// Actions of kbootstrap. `node/` and `cluster/` judge them, and `api/ops` performs those that need the API.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Action {
    /// The user's own copy of cri-dockerd.
    CriDockerd,
    /// The registries that images are pulled from instead of their own.
    ImageMirrors,
    /// The shared CAs, created on the first control plane.
    Pki,
    /// The file with the keys that encrypt Secrets.
    Encryption,
    /// An etcd member, if etcd runs as a service.
    EtcdMember,
    /// On the first control plane: the whole init, or the phases that are missing after an interrupted init.
    KubeadmInit,
    /// Makes a machine a node, whatever its role is.
    KubeadmJoin,
    /// Makes a node a control plane.
    KubeadmPromote,
    /// Flags of the control plane components that kubeadm runs.
    StaticPods,
    /// The kubelet configuration of a node that has joined.
    KubeletConfig,
    /// Labels and taints of a node.
    NodeLabels,
    /// The systemd timer for a control plane's backups.
    BackupSchedule,
    /// The timer that backs up the volumes on a node.
    VolumeBackups,
    /// keepalived on a control plane, if there is a virtual IP.
    VirtualIp,
    /// Checks that the control plane can take that address.
    VirtualIpFree,
    /// ConfigMap `kube-system/kbootstrap`.
    ClusterIdentity,
    /// The configuration that kubeadm stores in the cluster's ConfigMaps.
    ClusterConfig,
    /// Pod network and policies.
    Network,
    /// The replicas of CoreDNS run on two nodes.
    CorednsSpread,
    /// Removes kbootstrap's bootstrap tokens.
    Tokens,
    /// The conditions of a healthy cluster.
    HealthCheck,
    /// The user's own manifests.
    Manifests,
}
