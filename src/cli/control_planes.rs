//! Access to a running cluster through its control planes, for commands such as `status` and `kubeconfig`.

use std::{collections::BTreeMap, sync::Arc};

use super::{Machines, prepare, reach};
use crate::{
    api::{self, AdminConf, Answer, Link, Route, Sight},
    engine::{Failure, ca},
    error::Error,
    facts::{backups, error::FactError},
    gather::{self, Ask, Gathered},
    model::{
        capacity::load::Load,
        connection::ssh::SshTarget,
        spec::{cluster::ClusterSpec, node::NodeSpec},
        state::{
            facts::Facts,
            live::Cluster,
            observe::{Observation, Read},
        },
        storage::backup::Kept,
        value::{name::NodeName, secret::Secret},
    },
    node::certificates::RENEW_FIRST,
    plan::layout,
    transport::{Connector, Effect, TransportError},
};

/// Observations of the control planes of an inventory, and of etcd's witness. Other workers aren't queried: the API reports
/// their state.
pub struct ControlPlanes {
    pub spec: ClusterSpec,
    pub connector: Arc<dyn Connector>,
    pub observations: BTreeMap<NodeName, Observation>,
    /// Connects to the API, over an SSH connection that is already open if possible.
    pub link: Arc<Link>,
    pub routes: Vec<Route>,
    /// The administrator's credentials if a control plane has them, or why the ones found can't be used.
    pub admin_conf: Result<Option<AdminConf>, String>,
}

/// How to observe the control planes of an inventory, as often as needed.
pub struct Access {
    pub spec: ClusterSpec,
    pub connector: Arc<dyn Connector>,
    accept_new_host_keys: bool,
    pub sudo_password: Option<Secret<String>>,
}

impl Access {
    /// Reads the inventory, and asks for sudo's password if it's needed.
    ///
    /// # Errors
    /// The inventory has problems, or there is no password.
    pub fn new(machines: &Machines, connector: Arc<dyn Connector>) -> Result<Self, Failure> {
        let spec = machines.inventory.spec()?;
        let sudo_password = prepare::sudo_password(&spec, &machines.inventory)?;
        Ok(Self { spec, connector, accept_new_host_keys: machines.accept_new_host_keys, sudo_password })
    }

    pub fn target(&self, node: &NodeSpec) -> SshTarget {
        reach::target(node, self.accept_new_host_keys, self.sudo_password.as_ref())
    }

    /// Observes all control planes, with more to read on each and on the witness.
    pub async fn look(&self, reads: &[Read]) -> ControlPlanes {
        let Self { spec, connector, .. } = self;
        let ask = Ask::new(reads).with_admin_conf();
        let targets = spec.control_planes().map(|node| gather::Target {
            name: node.name.clone(),
            ssh: self.target(node),
            ask: ask.clone(),
            keep: true,
        });
        let mut gathered = gather::observe(Arc::clone(connector), targets.collect()).await;
        // A control plane that doesn't answer SSH would only cost the API client a timeout. Those with a ready API server come
        // first.
        let mut routes: Vec<Route> = spec
            .control_planes()
            .filter(|node| gathered.get(&node.name).is_some_and(answered))
            .map(|node| Route { node: node.name.clone(), target: self.target(node) })
            .collect();
        routes.sort_by_key(|route| !gathered.get(&route.node).is_some_and(serves));
        let link = Link::new(Arc::clone(connector), routes.clone());
        let found: Vec<(NodeName, Secret<String>)> = routes
            .iter()
            .filter_map(|route| Some((route.node.clone(), gathered.get_mut(&route.node)?.secrets.admin_conf.take()?)))
            .collect();
        let admin_conf = match ca::admin_conf(found, &spec.ca) {
            Ok(Some((node, conf))) => {
                link.adopt(&node, gathered.get_mut(&node).and_then(|node| node.connection.take())).await;
                Ok(Some(conf))
            }
            Ok(None) => Ok(None),
            Err(why) => Err(why),
        };
        let mut observations: BTreeMap<NodeName, Observation> =
            gathered.into_iter().map(|(name, node)| (name, node.observation)).collect();
        // Only the witness knows the state of its etcd member.
        let listed = layout::present(spec, None, &observations).and_then(|name| spec.node(&name));
        let marked = spec.workers().find(|node| node.etcd_witness == Some(true) && spec.is_member(node));
        observations.extend(self.look_at(listed.or(marked).into_iter(), reads).await);
        let (spec, connector) = (spec.clone(), Arc::clone(connector));
        ControlPlanes { spec, connector, observations, link: Arc::new(link), routes, admin_conf }
    }

    /// Observes other nodes.
    pub async fn look_at<'a>(
        &self,
        nodes: impl Iterator<Item = &'a NodeSpec>,
        reads: &[Read],
    ) -> BTreeMap<NodeName, Observation> {
        let ask = Ask::new(reads);
        let target = |node: &NodeSpec| gather::Target {
            name: node.name.clone(),
            ssh: self.target(node),
            ask: ask.clone(),
            keep: false,
        };
        let seen = gather::observe(Arc::clone(&self.connector), nodes.map(target).collect()).await;
        seen.into_iter().map(|(name, node)| (name, node.observation)).collect()
    }
}

impl ControlPlanes {
    /// Observes all control planes of the inventory.
    pub async fn look(machines: &Machines) -> Result<Self, Failure> {
        Self::look_for(machines, &[]).await
    }

    /// Like [`look`](Self::look), with more to read on each control plane.
    pub async fn look_for(machines: &Machines, reads: &[Read]) -> Result<Self, Failure> {
        Ok(Access::new(machines, reach::connector())?.look(reads).await)
    }

    /// Connects to a control plane that answered.
    pub async fn connect(&self, node: &NodeName) -> Result<Arc<dyn Effect>, TransportError> {
        let route = self.routes.iter().find(|route| route.node == *node).expect("it answered");
        self.connector.connect(&route.target).await
    }

    /// The administrator's credentials, if there are any that can be trusted.
    pub fn credentials(&self) -> Option<&AdminConf> {
        self.admin_conf.as_ref().ok()?.as_ref()
    }

    /// What to do about a cluster that doesn't answer: a renewal if the credentials have expired, or else `usual`.
    pub fn hint<'a>(&self, usual: &'a str) -> &'a str {
        self.credentials().and_then(AdminConf::expired).map_or(usual, |_| RENEW_FIRST)
    }

    /// A client for the API, or why there is none.
    pub fn client(&self) -> Result<::kube::Client, String> {
        let silent = self.observations.iter().find_map(|(node, observation)| match observation {
            Observation::Unknown { error, .. } => {
                Some(format!("no control plane of a cluster answers ({node}: {error})"))
            }
            Observation::Seen(_) => None,
        });
        let conf = self.admin_conf.clone()?;
        let conf = conf.ok_or_else(|| silent.unwrap_or_else(|| "there is no cluster yet".to_owned()))?;
        if let Some(expired) = conf.expired() {
            return Err(expired);
        }
        api::client(Arc::clone(&self.link), &conf).map_err(|why| why.to_string())
    }

    /// All nodes and pods, and the client that has read them.
    pub async fn load(&self) -> Result<(::kube::Client, Load), Error> {
        let failed = |why: String| {
            let hint = self.hint("`kbootstrap status` shows what is wrong");
            Error::new("read the cluster's nodes and pods").cause(why).hint(hint)
        };
        let client = self.client().map_err(failed)?;
        let load = api::load(&client, self.spec.drain).await.map_err(|why| failed(why.to_string()))?;
        Ok((client, load))
    }

    /// The state of the cluster according to its API.
    pub async fn cluster(&self) -> Cluster {
        let sights = Sight::all(&self.spec, &self.observations);
        let answer = match (&self.admin_conf, Answer::hopeless(&sights)) {
            (Ok(Some(_)), Some(answer)) => answer,
            (Ok(conf), _) => api::ask(Arc::clone(&self.link), conf.as_ref(), &[], None).await,
            (Err(why), _) => Answer::Failed(why.clone()),
        };
        api::classify(&sights, answer.explained(self.credentials()))
    }

    /// The scheduled backups of each control plane that answered, and errors for answers that can't be parsed.
    pub fn kept(&self) -> (BTreeMap<NodeName, Kept>, BTreeMap<NodeName, FactError>) {
        let (mut all, mut errors) = (BTreeMap::new(), BTreeMap::new());
        for node in self.spec.control_planes() {
            let Some(Observation::Seen(seen)) = self.observations.get(&node.name) else { continue };
            match backups::of(seen, &self.spec.name) {
                Ok(kept) => drop(all.insert(node.name.clone(), kept)),
                Err(error) => drop(errors.insert(node.name.clone(), error)),
            }
        }
        (all, errors)
    }

    /// Whether the control plane's API server is ready.
    pub fn is_ready(&self, node: &NodeName) -> bool {
        self.facts(node).is_some_and(|facts| facts.kubernetes.serves())
    }

    /// The facts of a node, if it answered.
    pub fn facts(&self, node: &NodeName) -> Option<&Facts> {
        match self.observations.get(node)? {
            Observation::Seen(seen) => Some(&seen.facts),
            Observation::Unknown { .. } => None,
        }
    }
}

fn answered(node: &Gathered) -> bool {
    matches!(node.observation, Observation::Seen(_))
}

/// Whether the control plane's API server is ready.
fn serves(node: &Gathered) -> bool {
    matches!(&node.observation, Observation::Seen(seen) if seen.facts.kubernetes.serves())
}
