//! The wanted state of one run, and how to reach its machines.

use std::{cell::RefCell, collections::BTreeMap, path::Path, rc::Rc, sync::Arc};

use super::{Backend, Connections, Keep, MayChange, Survey};
use crate::{
    api::{KubeError, Link, Route},
    error::Error,
    model::{
        connection::ssh::SshTarget,
        kubernetes::drain::{NodePod, NodeVolume},
        run::{plan::Plan, step::Step},
        spec::{ca::CaDigest, cluster::ClusterSpec, node::NodeSpec},
        state::{
            live::{Cluster, Live},
            observe::Read,
            rolling::Rolling,
        },
        value::name::NodeName,
    },
    plan::{self, Scope, expiry, fixed},
    playbook::Playbook,
    shell,
    transport::Connector,
};

/// How machines are reached.
pub trait Reach {
    /// Opens connections.
    fn connector(&self) -> Arc<dyn Connector>;

    /// The SSH settings of a node.
    fn target(&self, node: &NodeSpec) -> SshTarget;
}

/// What a command needs besides the cluster. With it, a command can compare the machines with several wanted clusters.
pub struct Means {
    pub playbook: Playbook,
    pub reach: Box<dyn Reach>,
    pub backend: Rc<dyn Backend>,
}

impl Means {
    /// A wanted cluster, with its steps and the SSH settings of its machines.
    pub fn desired(&self, spec: ClusterSpec) -> Desired {
        let steps = |node: &NodeSpec| (node.name.clone(), plan::expand::node_steps(&self.playbook, &spec, node));
        let steps = spec.nodes.iter().map(steps).collect();
        Desired {
            ca: RefCell::new(spec.ca.clone()),
            backend: Rc::clone(&self.backend),
            connector: self.reach.connector(),
            targets: spec.nodes.iter().map(|node| (node.name.clone(), self.reach.target(node))).collect(),
            steps,
            cluster_steps: plan::expand::cluster_steps(&self.playbook, &spec),
            reads: BTreeMap::new(),
            scope: Scope::All,
            leaving: None,
            spec,
        }
    }
}

/// The wanted state, and how to reach its machines. It's the same for all observations of a run.
pub struct Desired {
    pub spec: ClusterSpec,
    /// The trusted CAs of the cluster. If there are none yet, any is accepted.
    pub ca: RefCell<Vec<CaDigest>>,
    pub backend: Rc<dyn Backend>,
    pub connector: Arc<dyn Connector>,
    pub targets: BTreeMap<NodeName, SshTarget>,
    pub steps: BTreeMap<NodeName, Vec<Step>>,
    pub cluster_steps: Vec<Step>,
    /// What a command reads on some nodes, in addition to what their steps need.
    pub reads: BTreeMap<NodeName, Vec<Read>>,
    pub scope: Scope,
    /// The node that is being removed. Its API server is asked last.
    pub leaving: Option<NodeName>,
}

impl Desired {
    /// Observes the nodes in scope and the cluster, over the open connections or new ones.
    pub async fn observe(&self, open: Connections, keep: Keep) -> Survey {
        self.backend.observe(self, open, keep).await
    }

    /// What a rolling update also needs to know about the cluster.
    ///
    /// # Errors
    /// A request to the API failed.
    pub async fn rolling(&self, survey: &Survey) -> Result<Rolling, KubeError> {
        self.backend.rolling(self, survey).await
    }

    /// The running cluster, for a rolling change that can't be planned without it. `attempted` is what the command does.
    ///
    /// # Errors
    /// There is none, or it doesn't answer.
    pub async fn running<'s>(&self, survey: &'s Survey, attempted: &str) -> Result<(&'s Live, Rolling), Error> {
        let (cause, hint) = match &survey.cluster {
            Cluster::Live(live) => {
                let rolling = self.rolling(survey).await;
                return Ok((live, rolling.map_err(|why| Error::new("read the cluster's state").cause(why))?));
            }
            Cluster::Absent => (
                "no control plane of the inventory is part of a cluster".to_owned(),
                "create one with `kbootstrap up`; it gets the inventory's version",
            ),
            Cluster::HalfFormed { node, reason } => {
                (format!("the cluster is incomplete: {node}: {reason}"), "finish that first: kbootstrap up")
            }
            Cluster::Unknown { reason } => (
                format!("the cluster's state is unknown: {reason}"),
                expiry::outage_hint(&survey.spec, &survey.observations).unwrap_or(
                    "start the control planes, or wait until they have booted; `kbootstrap status` shows them",
                ),
            ),
        };
        Err(Error::new(attempted).cause(cause).hint(hint))
    }

    /// The pods on a node that leaves.
    ///
    /// # Errors
    /// A request to the API failed.
    pub async fn pods(&self, survey: &Survey, node: &NodeName) -> Result<Vec<NodePod>, KubeError> {
        self.backend.pods(self, survey, node).await
    }

    /// The volumes on the disks of a node that leaves. Empty if the cluster isn't running.
    ///
    /// # Errors
    /// A request to the API failed.
    pub async fn volumes(&self, survey: &Survey, node: &NodeName) -> Result<Vec<NodeVolume>, KubeError> {
        self.backend.volumes(self, survey, node).await
    }

    /// The input for a plan.
    pub fn input<'a>(&'a self, survey: &'a Survey) -> plan::Input<'a> {
        plan::Input {
            spec: &survey.spec,
            steps: &self.steps,
            cluster_steps: &self.cluster_steps,
            observations: &survey.observations,
            cluster: &survey.cluster,
        }
    }

    /// The plan, or a refusal in its place if a `fixed` key of the inventory differs from the running cluster.
    pub fn unless_keys_changed(&self, plan: Plan, survey: &Survey, inventory: &Path, except: MayChange) -> Plan {
        let inventory = shell::quote(&inventory.display().to_string());
        let terms = fixed::Terms { inventory: &inventory, except: except.keys(), leaving: self.leaving.as_ref() };
        let conflicts = fixed::conflicts(&self.input(survey), &terms);
        if conflicts.is_empty() { plan } else { fixed::refuse(conflicts, plan.notices) }
    }

    /// The nodes in scope, in the inventory's order.
    pub fn nodes(&self) -> impl Iterator<Item = &NodeSpec> {
        self.spec.nodes.iter().filter(|node| self.scope.contains(&node.name))
    }

    /// A link to the API through any control plane.
    pub fn link(&self) -> Link {
        let route = |node: &NodeSpec| Route { node: node.name.clone(), target: self.targets[&node.name].clone() };
        let mut routes: Vec<Route> = self.spec.control_planes().map(route).collect();
        routes.sort_by_key(|route| self.leaving.as_ref() == Some(&route.node));
        Link::new(Arc::clone(&self.connector), routes)
    }
}
