//! Ops that need the Kubernetes API or generated secrets.

mod apply;
mod condition;
mod controllers;
mod cordon;
mod coredns;
mod delete;
mod divert;
mod drain;
mod encryption;
mod error;
mod etcd;
mod fence;
mod found;
mod genesis;
mod health_check;
mod identity;
mod labels;
mod late;
mod leave;
mod probe;
mod rotation;
mod secrets;
mod session;
mod set;
mod settle;
mod storage;
mod token;
mod volume;
mod wait;
mod waiting;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use rand::rand_core::UnwrapErr;
use rand::rngs::OsRng;
use tokio::sync::{OnceCell, watch};
use tokio::time::Instant;

pub use condition::{Condition, Expected, conditions, etcd_condition};
pub use divert::Fleet;
pub use error::ActionError;
pub use late::LateContent;
pub use waiting::Tell;

use crate::api::{AdminConf, KubeError, Link, Route, maintenance::boots};
use crate::model::run::op::ClusterOp;
use crate::model::spec::mirror::ImagesSpec;
use crate::model::spec::node::NodeSpec;
use crate::model::state::facts::ClusterIdentity;
use crate::model::state::faults::Excused;
use crate::model::storage::volume::KeyFiles;
use crate::model::value::name::{ClusterName, NodeName};
use crate::model::value::secret::Secret;
use crate::pki::SharedFile;
use crate::transport::Connector;
use genesis::Genesis;
use session::Session;
use waiting::Waiting;

/// What is known about the cluster when a run starts.
#[derive(Clone)]
pub struct Setup {
    pub cluster: ClusterName,
    /// The control plane where the cluster is being created. `None` if the cluster is running.
    pub forming: Option<NodeName>,
    /// Control planes to reach the API through, the most promising one first. For a running cluster, only those that
    /// have joined.
    pub routes: Vec<Route>,
    /// Every node that the run may change.
    pub fleet: Fleet,
    /// The nodes that may get certificates.
    pub nodes: Vec<NodeSpec>,
    /// Credentials that were read along with the nodes' state. If `None`, they are fetched when first needed.
    pub admin_conf: Option<AdminConf>,
    /// The identity from the API or the nodes.
    pub identity: Option<ClusterIdentity>,
    /// The DaemonSets that were broken before the run.
    pub excused: Excused,
    /// The image of test pods.
    pub test_image: String,
    /// The operator's file with the secret key of the S3 account for backups.
    pub s3_key: Option<PathBuf>,
    /// The same for backups of volumes.
    pub volume_keys: Option<KeyFiles>,
    /// The mirrors, with the operator's file with their logins.
    pub images: ImagesSpec,
    /// The operator's file with cri-dockerd.
    pub cri_dockerd: Option<PathBuf>,
}

/// The API ops of one run, shared by all its chains. Nothing is connected or generated before it's needed.
pub struct Actions {
    setup: Setup,
    session: Session,
    genesis: OnceCell<Genesis>,
    /// The encryption key file for joining control planes, and the files for a key change.
    keys: OnceCell<Secret<String>>,
    key_steps: OnceCell<Vec<LateContent>>,
    /// The new CAs that will replace the current ones.
    next: OnceCell<Vec<SharedFile>>,
    /// Whether the first control plane has the CAs and the identity on disk.
    founded: watch::Sender<bool>,
}

impl Actions {
    /// Creates the ops of a run.
    pub fn new(connector: Arc<dyn Connector>, setup: Setup) -> Self {
        let conf = setup.admin_conf.clone();
        let lives = setup.forming.is_none();
        Self {
            session: Session::new(Link::new(connector, setup.routes.clone()), conf),
            setup,
            genesis: OnceCell::new(),
            keys: OnceCell::new(),
            key_steps: OnceCell::new(),
            next: OnceCell::new(),
            founded: watch::Sender::new(lives),
        }
    }

    /// Reports that the first control plane has the CAs and the identity on disk. From now on other nodes may get them:
    /// if the run is interrupted, the next one finds them there.
    pub fn founded(&self) {
        self.founded.send_replace(true);
    }

    /// Reports that `kubeadm init` has finished on this control plane. Its API server is used from now on.
    ///
    /// # Errors
    /// If it has no admin credentials or doesn't answer.
    pub async fn api_ready(&self, node: &NodeName) -> Result<(), ActionError> {
        self.session.turn_to(node).await;
        let what = format!("connect to the API server of {node}");
        let answer = self.session.call(|client| async move {
            client.apiserver_version().await.map_err(|error| KubeError::new("read the version", error))
        });
        answer.await.map_err(ActionError::of(what))?;
        self.founded();
        Ok(())
    }

    /// Runs test pods on these nodes once, which check DNS and connections to each other, and removes them.
    pub async fn probe(&self, nodes: &[NodeName]) -> Condition {
        probe::probe(&self.session, nodes, &self.setup.test_image).await
    }

    /// Runs an API op within a time limit, and returns remarks for the operator. Progress messages go to `tell`. Ops
    /// may be repeated: they state the wanted result.
    ///
    /// # Errors
    /// The error of the API or the nodes, or what is still not as wanted at the time limit.
    pub async fn cluster(&self, op: &ClusterOp, limit: Duration, tell: Tell<'_>) -> Result<Vec<String>, ActionError> {
        let until = Instant::now() + limit;
        let mut waiting = Waiting::begins(tell);
        match op {
            ClusterOp::Apply { set, yaml } => apply::apply(&self.session, set, yaml, until, &mut waiting).await,
            ClusterOp::ApplySet(change) => set::apply(&self.session, change, until, waiting).await,
            ClusterOp::WriteIdentity => identity::write(&self.session, &self.identity().await?).await,
            ClusterOp::PatchNode { node, labels, taints } => {
                labels::patch(&self.session, node, labels, taints.as_deref()).await
            }
            ClusterOp::Cordon { node } => cordon::cordon(&self.session, node).await,
            ClusterOp::Drain { node, returns, policy } => {
                drain::drain(&self.session, &self.setup.test_image, node, *returns, *policy, until, waiting).await
            }
            ClusterOp::Uncordon { node } => cordon::uncordon(&self.session, node).await,
            ClusterOp::Await(wait) => storage::wait(&self.session, wait, until, waiting).await,
            ClusterOp::Fence { node, is_off } => fence::set(&self.session, node, *is_off).await,
            ClusterOp::PlaceVolume { claim, volume } => volume::place(&self.session, claim, volume).await,
            ClusterOp::MoveEtcdLeader { from } => etcd::move_leader(&self.session, from, until).await,
            ClusterOp::RemoveEtcdMember { node, peer } => etcd::remove_member(&self.session, node, peer, until).await,
            ClusterOp::DeleteNode { node, machine_id } => {
                leave::delete_node(&self.session, node, machine_id.as_deref()).await
            }
            ClusterOp::SpreadCoredns => coredns::spread(&self.session, until, waiting).await,
            ClusterOp::DeleteTokens => token::delete(&self.session).await,
            ClusterOp::RewriteSecrets => secrets::rewrite(&self.session, until).await,
            ClusterOp::HealthCheck { nodes, control_planes, members, probe } => {
                let expected = Expected { nodes, control_planes, members: *members };
                health_check::run(&self.session, expected, probe.as_deref(), until, waiting).await
            }
            ClusterOp::Divert { server, nodes } => divert::divert(&self.setup.fleet, Some(server), nodes).await,
            ClusterOp::Return { nodes } => divert::divert(&self.setup.fleet, None, nodes).await,
            ClusterOp::Trust { kubernetes, front_proxy, record } => {
                rotation::trust(&self.session, kubernetes, front_proxy, record.as_deref(), until).await
            }
            ClusterOp::RestartWorkloads { workloads, ca } => {
                rotation::restart(&self.session, workloads, ca, until).await
            }
            ClusterOp::AdoptIdentity(identity) => identity::write(&self.session, identity).await,
            ClusterOp::ForgetRotation => rotation::forget(&self.session).await,
            ClusterOp::RecordBoots(nodes) => {
                let written = self.session.call(|client| boots::write(client, nodes)).await;
                written.map(|()| Vec::new()).map_err(ActionError::of("record the nodes of the reboot"))
            }
            ClusterOp::Settle(wanted) => settle::settle(&self.session, &self.setup, wanted, until, waiting).await,
        }
    }
}

/// The operating system's random generator. Nothing here works without it.
fn os_rng() -> UnwrapErr<OsRng> {
    UnwrapErr(OsRng)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::run::op::Late;

    /// Chains run as separate tasks, so their futures must be `Send`.
    #[expect(dead_code)]
    fn futures_may_change_threads(actions: &Actions, node: &NodeName, op: &ClusterOp) {
        fn send<T: Send>(_: T) {}
        send(actions.late(Late::SharedPki, node));
        send(actions.cluster(op, Duration::ZERO, &|_| {}));
        send(actions.api_ready(node));
    }
}
