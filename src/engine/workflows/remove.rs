//! `node remove`: removes a node from a running cluster, and then from its inventory.

use std::{collections::BTreeMap, path::Path};

use crate::{
    diag::suggestion,
    engine::{Change, Connections, Desired, Failure, Keep, Means, Rules, Session, Survey, Workflow},
    error::{Error, ExitStatus},
    inventory::Draft,
    model::{
        connection::access::SshSettings,
        kubernetes::drain::NodePod,
        run::{plan::Plan, step::Step},
        spec::{
            cluster::{ClusterSpec, NodeSpec, Role},
            etcd::EtcdLayout,
        },
        state::live::{Cluster, Live},
        value::name::NodeName,
    },
    plan::{
        self, Move, Scope, layout,
        remove::{self, Leaving, Terms},
    },
};

/// The node to remove, with the operator's options.
pub struct Remove<'a> {
    pub name: &'a NodeName,
    pub terms: Terms,
}

impl Remove<'_> {
    /// Removes the node. `spec` is the cluster of `draft`, which doesn't have to list the node.
    ///
    /// # Errors
    /// What prevents the change, or what failed.
    pub async fn run(
        self,
        session: &Session<'_>,
        means: &Means,
        spec: ClusterSpec,
        mut draft: Draft,
    ) -> Result<ExitStatus, Failure> {
        let known = spec.node(self.name).is_some();
        let node = match spec.node(self.name) {
            Some(node) => node.clone(),
            None => stranger(means.desired(spec.clone()), self.name, session.inventory).await?,
        };
        draft.remove(self.name)?;
        let (desired, removal) = Removal::prepare(spec, node, self.terms, means)?;
        if known {
            // The inventory must still be valid without the node.
            draft.spec(std::env::home_dir().as_deref())?;
        }
        session.run(&desired, &mut ForGood { removal, draft }).await
    }
}

/// A removal that ends with the node's removal from the inventory.
struct ForGood {
    removal: Removal,
    draft: Draft,
}

impl Workflow for ForGood {
    fn rules(&self) -> Rules {
        Rules { named: Some(self.removal.node.name.clone()), ..Rules::default() }
    }

    async fn plan(&mut self, change: &Change<'_>, survey: &Survey) -> Result<Plan, Failure> {
        Ok(self.removal.plan(change.desired, survey).await?)
    }

    fn after(&mut self, _: &Change<'_>) -> Result<(), Failure> {
        Ok(self.draft.save()?)
    }
}

/// A removal of one node from the cluster.
pub(super) struct Removal {
    /// The cluster without the node.
    after: ClusterSpec,
    /// The steps that the removal can change. The others are only observed.
    steps: BTreeMap<NodeName, Vec<Step>>,
    cluster_steps: Vec<Step>,
    node: NodeSpec,
    terms: Terms,
}

impl Removal {
    /// Prepares the removal of `node`. Also returns the cluster to observe, which has the node.
    ///
    /// # Errors
    /// It is the last control plane.
    pub fn prepare(
        mut spec: ClusterSpec,
        node: NodeSpec,
        terms: Terms,
        means: &Means,
    ) -> Result<(Desired, Self), Error> {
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
        let mut steps = BTreeMap::from([(node.name.clone(), remove::leaving_steps(&after, terms.purge))]);
        desired.steps.clone_from(&steps);
        for (name, all) in means.desired(after.clone()).steps {
            let staying = remove::staying_steps(all.clone());
            // Pending changes don't matter if the machine is dead.
            desired.steps.insert(name.clone(), if terms.dead { staying.clone() } else { all });
            steps.insert(name, staying);
        }
        let cluster_steps = desired.cluster_steps.iter().filter(|step| remove::can_fail(step)).cloned().collect();
        desired.scope = Scope::around(&after, &[&node], Move::Leave);
        desired.leaving = Some(node.name.clone());
        Ok((desired, Self { after, steps, cluster_steps, node, terms }))
    }

    /// Plans the removal.
    ///
    /// # Errors
    /// The node's pods or volumes can't be listed.
    pub async fn plan(&self, desired: &Desired, survey: &Survey) -> Result<Plan, Error> {
        let whole = desired.input(survey);
        if !self.terms.dead
            && let Some(refusal) = plan::pending::before_removal(&whole, &plan::build(&whole), &self.node)
        {
            return Ok(refusal);
        }
        let pods = self.pods(desired, survey).await?;
        let volumes = desired.volumes(survey, &self.node.name).await;
        let volumes =
            volumes.map_err(|why| Error::new(format!("list the volumes of {}", self.node.name)).cause(why))?;
        let mut after = layout::settled(&self.after, &survey.cluster, &survey.observations);
        // A replacement makes the number of control planes odd only for a moment, so the witness stays.
        if self.terms.replaced && survey.spec.etcd == EtcdLayout::Service && after.witness.is_none() {
            after.witness = layout::present(&after, survey.cluster.live(), &survey.observations);
        }
        let input = plan::Input { spec: &after, steps: &self.steps, cluster_steps: &self.cluster_steps, ..whole };
        let leaving =
            Leaving { input: &input, node: &self.node, pods: pods.as_deref(), volumes: &volumes, terms: &self.terms };
        Ok(remove::remove(&leaving))
    }

    /// The pods on the node, if the API knows the node.
    async fn pods(&self, desired: &Desired, survey: &Survey) -> Result<Option<Vec<NodePod>>, Error> {
        let name = &self.node.name;
        if self.terms.dead || !survey.cluster.live().is_some_and(|live| live.nodes.contains_key(name)) {
            return Ok(None);
        }
        let pods = desired.pods(survey, name).await;
        pods.map(Some).map_err(|why| Error::new(format!("list the pods of {name}")).cause(why))
    }
}

/// A node that is in the cluster but not in the inventory.
async fn stranger(mut desired: Desired, name: &NodeName, inventory: &Path) -> Result<NodeSpec, Failure> {
    desired.scope = Scope::control_planes(&desired.spec);
    let survey = desired.observe(Connections::new(), Keep::ControlPlanes).await;
    let failed = || Error::new(format!("remove node {name}")).exit(ExitStatus::Usage);
    let file = inventory.display();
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
