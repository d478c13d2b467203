//! One observation of everything: each node with one script, then the API.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::{Duration, Instant},
};

use futures::future::join_all;

use super::{Connections, Desired, ca};
use crate::{
    api::{self, AdminConf, Answer, KubeError, Link, Sight},
    cluster,
    gather::{self, Ask, Gathered, Looked},
    model::{
        kubernetes::drain::{HEALTH_CHECK_NAMESPACE, NodePod, NodeVolume},
        spec::{cluster::ClusterSpec, etcd::EtcdLayout, node::NodeSpec},
        state::{
            live::Cluster,
            observe::{Observation, Read},
            rolling::Rolling,
        },
        storage::volume::Claims,
        value::name::NodeName,
    },
    node, plan, render,
};

/// Which new connections stay open after an observation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keep {
    /// For requests to the API, which saves a second handshake.
    ControlPlanes,
    /// For a run that follows.
    All,
}

/// The result of one observation.
pub struct Survey {
    /// The wanted cluster, with the actual layout and witness of etcd.
    pub spec: ClusterSpec,
    pub observations: BTreeMap<NodeName, Observation>,
    pub cluster: Cluster,
    /// Connections that are still open.
    pub connections: Connections,
    /// The administrator's credentials, if a control plane has them.
    pub admin_conf: Option<AdminConf>,
}

/// How long to retry requests to the API.
const PATIENCE: Duration = Duration::from_secs(30);

/// The time limit of an observation with [`Desired::reads`], which may download package lists.
const SLOW_READS: Duration = Duration::from_secs(600);

/// With more nodes, connections are closed after the observation, because each costs memory on this machine and a process on
/// the node.
const KEEP: usize = 100;

impl Desired {
    pub(super) async fn survey(&self, open: Connections, keep: Keep) -> Survey {
        let keep = if self.nodes().count() <= KEEP { keep } else { Keep::ControlPlanes };
        let gathered = self.gather(self.nodes(), open, keep).await;
        let mut observations = BTreeMap::new();
        let mut connections = BTreeMap::new();
        let mut found = Vec::new();
        for (name, Gathered { observation, secrets, connection, .. }) in gathered {
            if let Some(connection) = connection {
                connections.insert(name.clone(), connection);
            }
            if let (Some(secret), Observation::Seen(seen)) = (secrets.admin_conf, &observation) {
                found.push((seen.facts.kubernetes.serves(), name.clone(), secret));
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
                let answer = match Answer::hopeless(&Sight::all(&self.spec, &observations)) {
                    Some(answer) => answer,
                    None => api::ask(Arc::clone(&api), Some(&conf), &objects, sets).await,
                };
                (Some(conf), answer)
            }
            Ok(None) => (None, Answer::NotAsked),
            Err(why) => (None, Answer::Failed(why)),
        };
        let cluster = api::classify(&Sight::all(&self.spec, &observations), answer.explained(admin_conf.as_ref()));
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
        plan::signing_keys::share(&spec, &mut observations);
        Survey { spec, observations, cluster, connections, admin_conf }
    }

    pub(super) async fn ask_rolling(&self, survey: &Survey) -> Result<Rolling, KubeError> {
        let image = render::images::health_check(&self.spec).to_string();
        self.ask(survey, None, async |client| api::rolling(&client, &image).await).await
    }

    pub(super) async fn ask_webhooks(&self, survey: &Survey) -> Result<BTreeMap<String, String>, KubeError> {
        let image = render::images::health_check(&self.spec).to_string();
        let own = || [api::SYSTEM, HEALTH_CHECK_NAMESPACE].map(String::from).into();
        self.ask(survey, None, async |client| Ok(api::dead_webhooks(&client, own(), &image).await)).await
    }

    pub(super) async fn ask_pods(&self, survey: &Survey, leaving: &NodeName) -> Result<Vec<NodePod>, KubeError> {
        self.ask(survey, Some(leaving), async |client| api::node_pods(&client, leaving).await).await
    }

    pub(super) async fn ask_claims(&self, survey: &Survey) -> Result<Claims, KubeError> {
        self.ask(survey, None, async |client| api::claims(&client).await).await
    }

    pub(super) async fn ask_volumes(&self, survey: &Survey, leaving: &NodeName) -> Result<Vec<NodeVolume>, KubeError> {
        let Some(live) = survey.cluster.live() else { return Ok(Vec::new()) };
        self.ask(survey, Some(leaving), async |client| api::node_volumes(&client, live, leaving).await).await
    }

    /// The request goes through a control plane that serves and stays, if one is connected.
    async fn ask<T>(
        &self,
        survey: &Survey,
        leaving: Option<&NodeName>,
        question: impl AsyncFn(::kube::Client) -> Result<T, KubeError>,
    ) -> Result<T, KubeError> {
        let Some(conf) = &survey.admin_conf else { return Err(KubeError::Unreachable { tried: Vec::new() }) };
        let link = Arc::new(self.link());
        let serves = |name: &NodeName| matches!(survey.observations.get(name), Some(Observation::Seen(seen)) if seen.facts.kubernetes.serves());
        let stays = |name: &NodeName| Some(name) != leaving && serves(name);
        if let Some((name, connection)) = survey.connections.iter().find(|(name, _)| stays(name)) {
            link.adopt(name, Some(Arc::clone(connection))).await;
        }
        ask_patiently(link, conf, question).await
    }

    async fn gather<'a>(
        &self,
        nodes: impl Iterator<Item = &'a NodeSpec>,
        mut open: Connections,
        keep: Keep,
    ) -> BTreeMap<NodeName, Gathered> {
        let mut looks = Vec::new();
        let mut targets = Vec::new();
        for node in nodes {
            let own = self.steps[&node.name].iter().flat_map(node::reads);
            let reads: BTreeSet<Read> = own.chain(node::upgrade::reads()).collect();
            let ask = match self.reads.get(&node.name) {
                Some(more) => Ask::new(reads.iter().chain(more)).within(SLOW_READS),
                None => Ask::new(&reads),
            };
            let ask = if node.is_control_plane() { ask.with_admin_conf() } else { ask };
            match open.remove(&node.name) {
                Some(connection) => looks.push(async move {
                    let Looked { observation, secrets, remedy } = gather::look(connection.as_ref(), &ask).await;
                    // It may be lost, as after a reboot. Then the next observation opens a new one.
                    let connection = matches!(observation, Observation::Seen(_)).then_some(connection);
                    (node.name.clone(), Gathered { observation, secrets, remedy, connection })
                }),
                None => targets.push(gather::Target {
                    name: node.name.clone(),
                    ssh: self.targets[&node.name].clone(),
                    ask,
                    keep: keep == Keep::All || node.is_control_plane(),
                }),
            }
        }
        let (looked, mut gathered) =
            tokio::join!(join_all(looks), gather::observe(Arc::clone(&self.connector), targets));
        gathered.extend(looked);
        gathered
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
