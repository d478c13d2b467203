//! All locks of one run, and what they allow it to do.

use std::collections::BTreeMap;

use futures::future::join_all;
use tokio::sync::Mutex;

use super::{Link, LockError, NodeLock};
use crate::model::value::name::NodeName;

/// The locks of one run. Dropping it releases them.
#[derive(Default)]
pub struct Locks {
    held: BTreeMap<NodeName, Mutex<NodeLock>>,
    /// The etcd voters, and how many of them must be locked for changes to the whole cluster.
    voters: Vec<NodeName>,
    needed: usize,
}

impl Locks {
    pub fn contains(&self, node: &NodeName) -> bool {
        self.held.contains_key(node)
    }

    /// How many locks there are.
    pub fn count(&self) -> usize {
        self.held.len()
    }

    pub fn insert(&mut self, node: NodeName, lock: NodeLock) {
        self.held.insert(node, Mutex::new(lock));
    }

    /// Sets how many of these locks are needed for changes to the whole cluster.
    pub fn require(&mut self, voters: Vec<NodeName>, needed: usize) {
        self.voters = voters;
        self.needed = needed;
    }

    /// Makes sure that the run holds a node's lock before a change. Takes it again if it was lost with its connection.
    ///
    /// # Errors
    /// Another run had it since, or the node is unreachable.
    pub async fn keep(&self, node: &NodeName, link: &Link) -> Result<(), LockError> {
        let Some(lock) = self.held.get(node) else { return Ok(()) };
        let mut lock = lock.lock().await;
        if lock.is_held() { Ok(()) } else { lock.regain(link).await }
    }

    /// Takes a node's lock again after the node reported that it is lost.
    ///
    /// # Errors
    /// As [`keep`](Self::keep).
    pub async fn regain(&self, node: &NodeName, link: &Link) -> Result<(), LockError> {
        let Some(lock) = self.held.get(node) else { return Ok(()) };
        lock.lock().await.regain(link).await
    }

    /// Takes a node's lock again after the run has rebooted it.
    ///
    /// # Errors
    /// Another run had it since the boot, or the node is unreachable.
    pub async fn after_reboot(&self, node: &NodeName, link: &Link) -> Result<(), LockError> {
        let Some(lock) = self.held.get(node) else { return Ok(()) };
        lock.lock().await.after_reboot(link).await
    }

    /// Makes sure that the run holds a majority of the voters' locks before a change to the cluster.
    ///
    /// # Errors
    /// Too few voters are locked, and their locks can't be taken again: the first error.
    pub async fn keep_quorum<L: AsRef<Link>>(
        &self,
        links: &BTreeMap<NodeName, L>,
    ) -> Result<(), (NodeName, LockError)> {
        let held = |node: &&NodeName| match self.held.get(*node) {
            // A lock that is being taken again right now isn't held yet.
            Some(lock) => lock.try_lock().is_ok_and(|lock| lock.is_held()),
            None => false,
        };
        if self.voters.iter().filter(held).count() >= self.needed {
            return Ok(());
        }
        let ours = self.voters.iter().filter(|node| self.contains(node));
        let again = ours.filter_map(|node| Some((node, links.get(node)?)));
        let again = join_all(again.map(async |(node, link)| (node, self.keep(node, link.as_ref()).await))).await;
        let (had, lost): (Vec<_>, Vec<_>) = again.into_iter().partition(|(_, kept)| kept.is_ok());
        match lost.into_iter().find_map(|(node, kept)| Some((node.clone(), kept.err()?))) {
            Some(first) if had.len() < self.needed => Err(first),
            _ => Ok(()),
        }
    }
}
