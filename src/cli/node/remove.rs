//! `kbootstrap node remove`: removes a node from a running cluster and its inventory.

use std::{cell::RefCell, sync::Arc};

use clap::{Args, ValueHint};

use crate::{
    api::{self, KubeError},
    cli::{Machines, Output, changing::Changing, drain::DrainOptions, open},
    diag::suggestion,
    engine::{Connections, Desired, Failure, Survey, ask_patiently},
    error::{Error, ExitStatus},
    model::{
        access::SshSettings,
        cluster::{ClusterSpec, EndpointKind, NodeSpec, Role},
        drain::NodePod,
        etcd::EtcdLayout,
        live::{Cluster, Live},
        name::NodeName,
    },
    plan::{
        self, layout,
        remove::{self, Leaving, Terms},
    },
};

/// Remove a node from the cluster and the inventory
///
/// Evicts its pods within the limits of their PodDisruptionBudgets, removes a control plane from etcd, and cleans the machine;
/// its packages stay. Refuses if etcd would lose its quorum. If it's interrupted, run the same command again.
#[derive(Debug, Args)]
#[command(allow_missing_positional = true, after_help = "Example: kbootstrap node remove w3")]
pub struct Remove {
    #[command(flatten)]
    machines: Machines,

    /// Name of the node
    #[arg(value_name = "NAME", value_hint = ValueHint::Hostname)]
    name: NodeName,

    #[command(flatten)]
    options: Options,

    #[command(flatten)]
    changing: Changing,
}

/// Options of `node remove` and `node replace`.
#[derive(Debug, Clone, Args)]
pub struct Options {
    #[command(flatten)]
    drain: DrainOptions,

    /// Also delete the packages of Kubernetes and of the local proxy, and old keys, Secrets and data in /var/lib/kbootstrap;
    /// encrypted backups stay
    #[arg(long)]
    purge: bool,

    /// Confirm that the node's current machine is powered off for good; the cluster must report it as down, too
    ///
    /// Nothing is done on that machine. Don't start it again: its pods could write to volumes that are now in use elsewhere. Its
    /// kubelet certificate and, on a control plane, the CA keys are still valid.
    #[arg(long, conflicts_with = "purge")]
    pub dead: bool,
}

impl Options {
    /// `replaced` tells whether another machine joins under the same name.
    pub fn terms(&self, replaced: bool) -> Terms {
        Terms { drain: self.drain.policy(), purge: self.purge, dead: self.dead, replaced }
    }
}

impl Remove {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let home = std::env::home_dir();
        let mut draft = self.machines.inventory.draft()?;
        let spec = draft.spec(home.as_deref())?;
        let known = spec.node(&self.name).is_some();
        let means = open::means(&spec, &self.machines)?;
        let node = match spec.node(&self.name) {
            Some(node) => node.clone(),
            None => stranger(means.desired(spec.clone()), &self.name, &self.machines).await?,
        };
        draft.remove(&self.name)?;
        let removal = Removal::new(spec, node, self.options.terms(false), &means)?;
        if known {
            // The inventory must still be valid without the node.
            draft.spec(home.as_deref())?;
        }
        let mut change = self.changing.change("node remove", &self.machines, &removal.desired, output);
        change.named = Some(&self.name);
        let draft = RefCell::new(draft);
        let look = async |open: Connections, keep: bool| removal.look(open, keep).await;
        change.run(look, async |_| Ok(()), || Ok(draft.borrow_mut().save()?)).await
    }
}

/// A removal of one node.
pub struct Removal {
    /// The cluster with the node.
    pub desired: Desired,
    /// The cluster without the node.
    after: ClusterSpec,
    node: NodeSpec,
    terms: Terms,
}

impl Removal {
    /// Prepares the removal of `node`.
    ///
    /// # Errors
    /// It is the last control plane.
    pub fn new(mut spec: ClusterSpec, node: NodeSpec, terms: Terms, means: &open::Means) -> Result<Self, Error> {
        let mut after = spec.clone();
        after.nodes.retain(|other| other.name != node.name);
        if after.control_planes().next().is_none() {
            return Err(Error::new(format!("remove node {}", node.name)).cause("it is the last control plane").hint(
                "add two others first (`kbootstrap node add --role control-plane`). To move the cluster to another \
                 machine, use `kbootstrap backup` and `kbootstrap restore`. To delete it, use `kbootstrap reset`",
            ));
        }
        if spec.node(&node.name).is_none() {
            spec.nodes.push(node.clone());
        }
        let mut desired = means.desired(spec);
        for (name, steps) in means.desired(after.clone()).steps {
            desired.steps.insert(name, remove::staying_steps(steps));
        }
        desired.steps.insert(node.name.clone(), remove::leaving_steps(&after, terms.purge));
        desired.cluster_steps.retain(remove::can_fail);
        // With an even number of control planes, another worker may have to become etcd's witness.
        let even = after.control_planes().count().is_multiple_of(2);
        if !even && (node.role == Role::Worker || after.endpoint.kind == EndpointKind::External) {
            let control_planes = after.control_planes().map(|node| node.name.clone());
            desired.scope = Some(control_planes.chain([node.name.clone()]).collect());
        }
        desired.leaving = Some(node.name.clone());
        Ok(Self { desired, after, node, terms })
    }

    /// Observes the cluster and plans the removal.
    pub async fn look(&self, open: Connections, keep: bool) -> Result<Survey, Failure> {
        let mut survey = self.desired.survey(open, keep).await;
        let pods = self
            .pods(&survey)
            .await
            .map_err(|why| Error::new(format!("list the pods of {}", self.node.name)).cause(why))?;
        let mut after = layout::settled(&self.after, &survey.cluster, &survey.observations);
        // A replacement makes the number of control planes odd only for a moment, so the witness stays.
        if self.terms.replaced && survey.spec.etcd == EtcdLayout::Service && after.witness.is_none() {
            after.witness = layout::present(&after, survey.cluster.live(), &survey.observations);
        }
        let input = plan::Input { spec: &after, ..self.desired.input(&survey) };
        let leaving = Leaving { input: &input, node: &self.node, pods: pods.as_deref(), terms: &self.terms };
        survey.plan = remove::remove(&leaving);
        Ok(survey)
    }

    /// The pods on the node, if the API knows the node.
    async fn pods(&self, survey: &Survey) -> Result<Option<Vec<NodePod>>, KubeError> {
        let (Cluster::Live(live), Some(conf)) = (&survey.cluster, &survey.admin_conf) else { return Ok(None) };
        if !live.nodes.contains_key(&self.node.name) || self.terms.dead {
            return Ok(None);
        }
        let link = Arc::new(self.desired.link());
        for (name, connection) in &survey.connections {
            if *name != self.node.name && self.after.node(name).is_some_and(NodeSpec::is_control_plane) {
                link.adopt(name, Some(Arc::clone(connection))).await;
                break;
            }
        }
        ask_patiently(link, conf, async |client| api::node_pods(&client, &self.node.name).await).await.map(Some)
    }
}

/// A node that is in the cluster but not in the inventory.
async fn stranger(mut desired: Desired, name: &NodeName, machines: &Machines) -> Result<NodeSpec, Failure> {
    desired.scope = Some(desired.spec.control_planes().map(|node| node.name.clone()).collect());
    let survey = desired.survey(Connections::new(), false).await;
    let failed = || Error::new(format!("remove node {name}")).exit(ExitStatus::Usage);
    let file = machines.inventory.display();
    let live = match &survey.cluster {
        Cluster::Live(live) => live,
        _ => return Err(failed().cause(format!("{file} has no such node, and the cluster doesn't answer")).into()),
    };
    if let Some(node) = of_live(live, name, &desired.spec) {
        return Ok(node);
    }
    let hint = suggestion(name.as_str(), "nodes", desired.spec.nodes.iter().map(|node| node.name.as_str()));
    Err(failed().cause(format!("neither {file} nor the cluster has such a node")).hint(hint).into())
}

/// Uses the SSH settings of the first control plane, since the inventory has none for this node. But not its name
/// in known_hosts.
fn of_live(live: &Live, name: &NodeName, spec: &ClusterSpec) -> Option<NodeSpec> {
    let node = live.nodes.get(name)?;
    let address = node.internal_ips.first()?.parse().ok()?;
    let role = if node.is_control_plane() { Role::ControlPlane } else { Role::Worker };
    let ssh = SshSettings { host_key_alias: None, ..spec.control_planes().next()?.ssh.clone() };
    Some(NodeSpec { ssh, ..NodeSpec::new(name.clone(), address, role) })
}
