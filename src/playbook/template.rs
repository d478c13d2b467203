//! A playbook with all fields checked, whose values are not yet resolved for a node.

use super::{Given, Name, When};
use crate::model::{
    run::step::{Action, Assert, Directory, Package, Repository, Script, ServiceState, StepId, Unless},
    value::mode::Mode,
};

/// Ordered stages of steps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Playbook {
    pub stages: Vec<Stage>,
    /// In running order, stage by stage.
    pub steps: Vec<Template>,
    /// Steps that a user's playbook removed, and why.
    pub skipped: Vec<Skipped>,
}

/// A named group of steps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stage {
    pub id: String,
    pub title: String,
    pub chain: Chain,
}

/// Whether a stage runs per node or once per cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Chain {
    /// On each node.
    Node,
    /// Once for the whole cluster, through its API.
    Cluster,
}

/// One step as written in the playbook.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Template {
    pub id: StepId,
    pub stage: String,
    pub title: String,
    pub when: When,
    pub kind: TemplateKind,
    /// The file that defines it.
    pub file: String,
    /// Files that changed some of its fields.
    pub patched_by: Vec<String>,
}

/// A step that a user's playbook removed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Skipped {
    pub step: StepId,
    pub why: String,
    pub file: String,
}

/// [`crate::model::run::step::StepKind`] with unresolved values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TemplateKind {
    File {
        path: String,
        content: Given<String>,
        mode: Mode,
        owner: String,
    },
    Directory(Directory),
    Block {
        path: String,
        name: String,
        lines: Given<Vec<String>>,
        optional: bool,
    },
    /// Sets the host name to the node's name.
    Hostname,
    Packages(Vec<PackageItem>),
    Repository(Given<Repository>),
    Service {
        unit: String,
        state: ServiceState,
        watches: Vec<String>,
        reload: bool,
        check: Option<String>,
    },
    Sysctls {
        exact: Given<Vec<(String, String)>>,
        at_least: Vec<(String, u64)>,
    },
    Modules(Given<Vec<String>>),
    SwapOff,
    /// The inventory's time servers.
    Time,
    Images(Vec<Given<String>>),
    Assert(Assert),
    /// The repository's key.
    ProbeRepository(Name),
    /// URLs that must answer.
    ProbeRegistry(Given<Vec<String>>),
    /// The disk for etcd's data, on nodes where a new etcd member will start.
    ProbeEtcdDisk,
    /// The ports of other nodes, for connections from or to nodes that will join.
    ProbeConnections,
    Script(Script),
    Action(Action),
}

/// One or more packages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PackageItem {
    pub what: Given<Package>,
    pub hold: bool,
    pub unless: Option<Unless>,
}

impl TemplateKind {
    /// The name in playbooks.
    pub const fn word(&self) -> &'static str {
        match self {
            Self::File { .. } => "file",
            Self::Directory(_) => "directory",
            Self::Block { .. } => "block",
            Self::Hostname => "hostname",
            Self::Packages(_) => "packages",
            Self::Repository(_) => "repository",
            Self::Service { .. } => "service",
            Self::Sysctls { .. } => "sysctls",
            Self::Modules(_) => "modules",
            Self::SwapOff => "swap-off",
            Self::Time => "time",
            Self::Images(_) => "images",
            Self::Assert(_) => "assert",
            Self::ProbeRepository(_) | Self::ProbeRegistry(_) | Self::ProbeEtcdDisk | Self::ProbeConnections => "probe",
            Self::Script(_) => "script",
            Self::Action(_) => "action",
        }
    }
}

impl TemplateKind {
    /// Which chain a step of this kind belongs to.
    pub const fn chain(&self) -> Chain {
        match self {
            Self::Action(
                Action::ClusterIdentity
                | Action::ClusterConfig
                | Action::Network
                | Action::CorednsSpread
                | Action::Tokens
                | Action::HealthCheck
                | Action::Manifests,
            ) => Chain::Cluster,
            _ => Chain::Node,
        }
    }
}

impl Playbook {
    /// The step with this id.
    pub fn step(&self, id: &str) -> Option<&Template> {
        self.steps.iter().find(|step| step.id.as_str() == id)
    }

    /// The steps of a chain, in order.
    pub fn steps_of(&self, chain: Chain) -> impl Iterator<Item = &Template> {
        self.stages
            .iter()
            .filter(move |stage| stage.chain == chain)
            .flat_map(|stage| self.steps.iter().filter(move |step| step.stage == stage.id))
    }
}
