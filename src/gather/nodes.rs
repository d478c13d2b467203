//! Observes many nodes in parallel with limited connections and memory.

use std::{collections::BTreeMap, sync::Arc};

use tokio::task::JoinSet;

use super::{
    ask::Ask,
    look::{Looked, look},
};
use crate::{
    model::{
        connection::ssh::SshTarget,
        state::observe::{Observation, SeenSecrets},
        value::name::NodeName,
    },
    transport::{Connector, Effect, Remedy},
};

/// How many nodes are observed at the same time, which limits sockets and memory.
const AT_ONCE: usize = 128;

/// A node to observe.
#[derive(Clone, Debug)]
pub struct Target {
    pub name: NodeName,
    pub ssh: SshTarget,
    pub ask: Ask,
    /// Whether to keep the connection open for the caller. The number of open connections is limited, so don't use this for
    /// hundreds of nodes.
    pub keep: bool,
}

/// The result for one node.
pub struct Gathered {
    pub observation: Observation,
    pub secrets: SeenSecrets,
    /// If another SSH setting would let the node answer.
    pub remedy: Option<Remedy>,
    /// The open connection, if it was requested and possible, even if the answer was invalid.
    pub connection: Option<Arc<dyn Effect>>,
}

/// Observes every node over its own connection.
pub async fn observe(connector: Arc<dyn Connector>, targets: Vec<Target>) -> BTreeMap<NodeName, Gathered> {
    // One task per node, so that handshakes and parsing use all CPUs. The tasks end with this future.
    let mut tasks = JoinSet::new();
    let mut waiting = targets.into_iter();
    let mut gathered = BTreeMap::new();
    loop {
        for target in waiting.by_ref().take(AT_ONCE - tasks.len()) {
            tasks.spawn(gather(Arc::clone(&connector), target));
        }
        match tasks.join_next().await {
            None => break,
            Some(Ok((name, node))) => drop(gathered.insert(name, node)),
            Some(Err(error)) => std::panic::resume_unwind(error.into_panic()),
        }
    }
    gathered
}

async fn gather(connector: Arc<dyn Connector>, target: Target) -> (NodeName, Gathered) {
    let node = match connector.connect(&target.ssh).await {
        Ok(connection) => {
            let looked = look(connection.as_ref(), &target.ask).await;
            Gathered::from(looked, target.keep.then_some(connection))
        }
        Err(error) => Gathered::from(Looked::unreached(&error), None),
    };
    (target.name, node)
}

impl Gathered {
    fn from(looked: Looked, connection: Option<Arc<dyn Effect>>) -> Self {
        Self { observation: looked.observation, secrets: looked.secrets, remedy: looked.remedy, connection }
    }
}
