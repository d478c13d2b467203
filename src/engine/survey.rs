//! One observation of everything: each node with one script, then the API. The plan follows from it.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    path::Path,
    sync::Arc,
    time::{Duration, Instant},
};

use futures::future::join_all;

use super::ca;
use crate::{
    api::{self, AdminConf, Answer, KubeError, Link, Route, Sight},
    cluster,
    gather::{self, Ask, Gathered, Looked},
    model::{
        ca::CaDigest,
        cluster::ClusterSpec,
        etcd::EtcdLayout,
        live::Cluster,
        name::NodeName,
        node::NodeSpec,
        observe::{Observation, Read},
        plan::Plan,
        rolling::{RollTerms, Rolling},
        ssh::SshTarget,
        step::Step,
    },
    node,
    plan::{self, fixed},
    playbook::Playbook,
    shell,
    transport::{Connector, Effect},
};

/// The wanted state, and how to reach its machines. It's the same for all observations of a command.
pub struct Desired {
    pub spec: ClusterSpec,
    /// The trusted CAs of the cluster. If there are none yet, any is accepted.
    pub ca: RefCell<Vec<CaDigest>>,
    pub connector: Arc<dyn Connector>,
    pub targets: BTreeMap<NodeName, SshTarget>,
    pub steps: BTreeMap<NodeName, Vec<Step>>,
    pub cluster_steps: Vec<Step>,
    /// The nodes to observe and plan for, including all control planes; `None` means all nodes.
    pub scope: Option<BTreeSet<NodeName>>,
    /// The node that is being removed. Its API server is asked last.
    pub leaving: Option<NodeName>,
    /// Whether to plan a rolling update for changes that need one.
    pub rolls: bool,
}

/// The result of one observation.
pub struct Survey {
    /// The wanted cluster, with the actual layout and witness of etcd.
    pub spec: ClusterSpec,
    pub observations: BTreeMap<NodeName, Observation>,
    pub cluster: Cluster,
    pub plan: Plan,
    /// Connections that are still open.
    pub connections: BTreeMap<NodeName, Arc<dyn Effect>>,
    /// The administrator's credentials, if a control plane has them.
    pub admin_conf: Option<AdminConf>,
}

/// How long to retry requests to the API.
const PATIENCE: Duration = Duration::from_secs(30);

/// With more nodes, connections are closed after the observation, because each costs memory on this machine and a process on
/// the node.
const KEEP: usize = 100;

impl Survey {
    /// If a `fixed` key of the inventory differs from the running cluster, replaces the plan with that refusal. `except` lists
    /// the keys that the command itself changes.
    pub fn refuse_changed_keys(&mut self, desired: &Desired, inventory: &Path, except: &[&str]) {
        let inventory = shell::quote(&inventory.display().to_string());
        let terms = fixed::Terms { inventory: &inventory, except, leaving: desired.leaving.as_ref() };
        let conflicts = fixed::conflicts(&desired.input(self), &terms);
        if !conflicts.is_empty() {
            self.plan = fixed::refuse(conflicts, std::mem::take(&mut self.plan.notices));
        }
    }
}

impl Desired {
    /// Combines a cluster with the steps of a playbook. `targets` has the SSH settings of each node.
    pub fn new(
        spec: ClusterSpec,
        playbook: &Playbook,
        connector: Arc<dyn Connector>,
        targets: BTreeMap<NodeName, SshTarget>,
    ) -> Self {
        let steps = spec.nodes.iter().map(|node| (node.name.clone(), plan::expand::node_steps(playbook, &spec, node)));
        let steps = steps.collect();
        let cluster_steps = plan::expand::cluster_steps(playbook, &spec);
        Self {
            ca: RefCell::new(spec.ca.clone()),
            connector,
            targets,
            steps,
            cluster_steps,
            scope: None,
            leaving: None,
            rolls: false,
            spec,
        }
    }

    /// Observes all nodes and the cluster, over the open connections or new ones.
    pub async fn survey(&self, open: BTreeMap<NodeName, Arc<dyn Effect>>, keep: bool) -> Survey {
        let keep = keep && self.nodes().count() <= KEEP;
        let gathered = self.gather(self.nodes(), open, keep).await;
        let mut observations = BTreeMap::new();
        let mut connections = BTreeMap::new();
        let mut found = Vec::new();
        for (name, Gathered { observation, secrets, connection }) in gathered {
            if let Some(connection) = connection {
                connections.insert(name.clone(), connection);
            }
            if let (Some(secret), Observation::Seen(seen)) = (secrets.admin_conf, &observation) {
                found.push((seen.facts.kubernetes.readyz == Some(200), name.clone(), secret));
            }
            observations.insert(name, observation);
        }
        // Prefer control planes with a ready API server.
        found.sort_by_key(|(ready, name, _)| (self.leaving.as_ref() == Some(name), !ready));
        let found = ca::admin_conf(found.into_iter().map(|(_, name, secret)| (name, secret)), &self.ca.borrow());
        let api = Arc::new(self.link());
        let (mut admin_conf, answer) = match found {
            Ok(Some((node, conf))) => {
                api.adopt(&node, connections.get(&node).cloned()).await;
                let (objects, sets) = (cluster::wanted_objects(&self.spec), self.spec.sets.as_deref());
                let answer = api::ask(Arc::clone(&api), Some(&conf), &objects, sets).await;
                (Some(conf), answer)
            }
            Ok(None) => (None, Answer::NotAsked),
            Err(why) => (None, Answer::Failed(why)),
        };
        let cluster = api::classify(&Sight::all(&self.spec, &observations), answer);
        if let (Some(conf), Cluster::Live(_)) = (&mut admin_conf, &cluster) {
            // The API accepted these credentials, so the other CAs in the file are the cluster's, too: it has two during a
            // rotation.
            conf.ca.clone_from(&conf.bundle);
        }
        let mut spec = plan::layout::settled(&self.spec, &cluster, &observations);
        // Observe the witness even if it isn't in scope, because etcd members come and go with control planes.
        let there = plan::layout::present(&self.spec, cluster.live(), &observations);
        let more: Vec<&NodeSpec> = [spec.witness.clone(), there]
            .into_iter()
            .flatten()
            .filter(|name| spec.etcd == EtcdLayout::Service && !observations.contains_key(name))
            .filter_map(|name| self.spec.node(&name))
            .collect();
        if !more.is_empty() {
            for (name, node) in self.gather(more.into_iter(), BTreeMap::new(), keep).await {
                connections.extend(node.connection.map(|connection| (name.clone(), connection)));
                observations.insert(name, node.observation);
            }
            spec = plan::layout::settled(&self.spec, &cluster, &observations);
        }
        let mut survey = Survey { spec, observations, cluster, plan: Plan::default(), connections, admin_conf };
        survey.plan = match self.roll(&survey).await {
            Some(roll) => roll,
            None => plan::build(&self.input(&survey)),
        };
        survey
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

    /// The nodes in scope, in the inventory's order.
    fn nodes(&self) -> impl Iterator<Item = &NodeSpec> {
        self.spec.nodes.iter().filter(|node| self.scope.as_ref().is_none_or(|scope| scope.contains(&node.name)))
    }

    /// The plan of a rolling update, if one is needed.
    async fn roll(&self, survey: &Survey) -> Option<Plan> {
        let base = self.input(survey);
        if !self.rolls || !plan::upgrade::is_due(&base) {
            return None;
        }
        let rolling = self
            .rolling(survey)
            .await
            .inspect_err(|error| tracing::warn!("can't plan a rolling update: {error}"))
            .ok()?;
        plan::upgrade::build(&plan::upgrade::Input { base, rolling: &rolling, terms: RollTerms::default(), later: &[] })
    }

    /// What a rolling update also needs to know about the cluster.
    ///
    /// # Errors
    /// A request to the API failed.
    pub async fn rolling(&self, survey: &Survey) -> Result<Rolling, KubeError> {
        let Some(conf) = &survey.admin_conf else { return Err(KubeError::Unreachable { tried: Vec::new() }) };
        ask_patiently(Arc::new(self.link()), conf, async |client| api::rolling(&client).await).await
    }

    async fn gather<'a>(
        &self,
        nodes: impl Iterator<Item = &'a NodeSpec>,
        mut open: BTreeMap<NodeName, Arc<dyn Effect>>,
        keep: bool,
    ) -> BTreeMap<NodeName, Gathered> {
        let mut looks = Vec::new();
        let mut targets = Vec::new();
        for node in nodes {
            let own = self.steps[&node.name].iter().flat_map(node::reads);
            let reads: BTreeSet<Read> = own.chain(node::upgrade::reads()).collect();
            let ask = Ask::new(&reads);
            let ask = if node.is_control_plane() { ask.with_admin_conf() } else { ask };
            match open.remove(&node.name) {
                Some(connection) => looks.push(async move {
                    let Looked { observation, secrets } = gather::look(connection.as_ref(), &ask).await;
                    (node.name.clone(), Gathered { observation, secrets, connection: Some(connection) })
                }),
                // The connection to a control plane is kept for requests to the API, which saves a second handshake.
                None => targets.push(gather::Target {
                    name: node.name.clone(),
                    ssh: self.targets[&node.name].clone(),
                    ask,
                    keep: keep || node.is_control_plane(),
                }),
            }
        }
        let (looked, mut gathered) =
            tokio::join!(join_all(looks), gather::observe(Arc::clone(&self.connector), targets));
        gathered.extend(looked);
        gathered
    }

    /// A link to the API through any control plane.
    pub fn link(&self) -> Link {
        let route = |node: &NodeSpec| Route { node: node.name.clone(), target: self.targets[&node.name].clone() };
        let mut routes: Vec<Route> = self.spec.control_planes().map(route).collect();
        routes.sort_by_key(|route| self.leaving.as_ref() == Some(&route.node));
        Link::new(Arc::clone(&self.connector), routes)
    }
}

/// Sends a request to the API, and retries through other control planes after transient errors: an interrupted run may just
/// have restarted the first API server.
///
/// # Errors
/// The last error after half a minute, or the first that isn't transient.
pub async fn ask_patiently<T>(
    link: Arc<Link>,
    conf: &AdminConf,
    question: impl AsyncFn(::kube::Client) -> Result<T, KubeError>,
) -> Result<T, KubeError> {
    let end = Instant::now() + PATIENCE;
    loop {
        match question(api::client(Arc::clone(&link), conf)?).await {
            Err(error) if error.is_transient() && Instant::now() < end => {
                tracing::debug!(%error, "asking again");
                link.move_on();
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
            answer => return answer,
        }
    }
}
