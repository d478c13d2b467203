//! Takes the locks that a run needs to change the cluster.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use futures::future::join_all;

use super::{Desired, Operator, Survey};
use crate::{
    error::Error,
    exec::{Holder, LockError, Locks, NodeLock},
    model::{
        run::plan::{Owner, Plan},
        spec::{cluster::ClusterSpec, node::NodeSpec},
        state::{
            believed,
            live::Cluster,
            observe::{Observation, facts},
        },
        value::name::NodeName,
    },
    transport::Effect,
};

/// How many etcd voters must be locked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Quorum {
    /// More than half, so no other run can do the same.
    #[default]
    Majority,
    /// All that can be reached, for deleting a cluster.
    Reachable,
}

/// Parameters for taking locks.
pub struct Taking<'a> {
    pub desired: &'a Desired,
    pub holder: &'a Holder,
    /// When to give up waiting for other runs.
    pub until: Instant,
    pub quorum: Quorum,
    /// Is told when the run waits.
    pub operator: &'a dyn Operator,
}

impl<'a> Taking<'a> {
    /// `patience` limits the wait for other runs; `None` means not to wait.
    pub fn new(
        desired: &'a Desired,
        holder: &'a Holder,
        patience: Option<Duration>,
        quorum: Quorum,
        operator: &'a dyn Operator,
    ) -> Self {
        let until = Instant::now() + patience.unwrap_or_default();
        Self { desired, holder, until, quorum, operator }
    }

    /// Takes the locks that are missing in `locks`: first those of the etcd voters, in the order of their names, then those of
    /// all other nodes that the plan changes. Returns whether any was missing. The survey keeps the connections.
    ///
    /// It needs a majority of the voters, so that no two runs can change etcd's membership or cluster objects at the same time.
    /// Two waiting runs can't deadlock, because all runs take the locks in the same order.
    ///
    /// # Errors
    /// Another run holds a lock, or too few voters can be locked.
    pub async fn take(&self, survey: &mut Survey, plan: &Plan, locks: &mut Locks) -> Result<bool, Error> {
        let before = locks.count();
        let voters = voters(&survey.spec, &survey.cluster, &survey.observations);
        let needed = match self.quorum {
            Quorum::Majority => voters.len() / 2 + 1,
            Quorum::Reachable => 0,
        };
        let answered = |name: &NodeName| matches!(survey.observations.get(name), Some(Observation::Seen(_)));
        let mut missing = Vec::new();
        for voter in &voters {
            if locks.contains(voter) {
                continue;
            }
            let open = survey.connections.get(voter);
            let taken = match open.is_some() || answered(voter) {
                true => self.lock(voter, open, self.patience()).await?,
                false => None,
            };
            match taken {
                Some((lock, connection)) => {
                    survey.connections.insert(voter.clone(), connection);
                    locks.insert(voter.clone(), lock);
                }
                None => missing.push(voter.to_string()),
            }
        }
        if voters.len() - missing.len() < needed {
            let hint = "without a majority, another run could change the cluster at the same time: start the control planes, \
                        and add those that are missing in the inventory";
            return Err(Error::new(format!("lock the majority of {} control planes", voters.len()))
                .cause(format!("no lock on {}", missing.join(", ")))
                .hint(hint));
        }
        locks.require(voters.clone(), needed);
        let mut others: Vec<NodeName> = changed(plan)
            .filter(|name| answered(name) && !voters.contains(name) && !locks.contains(name))
            .cloned()
            .collect();
        let open = &survey.connections;
        let mut taken = join_all(others.iter().map(|name| self.lock(name, open.get(name), Duration::ZERO))).await;
        if taken.iter().any(Result::is_err) && !self.patience().is_zero() {
            taken.clear();
            others.sort();
            for name in &others {
                taken.push(Ok(self.lock(name, open.get(name), self.patience()).await?));
            }
        }
        for (name, taken) in others.into_iter().zip(taken) {
            if let Some((lock, connection)) = taken? {
                survey.connections.insert(name.clone(), connection);
                locks.insert(name, lock);
            }
        }
        Ok(locks.count() > before)
    }

    fn patience(&self) -> Duration {
        self.until.saturating_duration_since(Instant::now())
    }

    /// Takes one node's lock, over a new connection if none is open: with many nodes, the observation closes those to
    /// workers. `None` if the node can't be reached.
    async fn lock(
        &self,
        name: &NodeName,
        open: Option<&Arc<dyn Effect>>,
        patience: Duration,
    ) -> Result<Option<(NodeLock, Arc<dyn Effect>)>, Error> {
        let waits = |by: &str| {
            self.operator.say(&format!("{name}  waiting for the lock of {by}"));
        };
        let taken = async {
            let connection = match open {
                Some(open) => Arc::clone(open),
                None => {
                    let target = &self.desired.targets[name];
                    self.desired.connector.connect(target).await.map_err(LockError::Transport)?
                }
            };
            let lock = NodeLock::take(connection.as_ref(), self.holder, patience, waits).await?;
            Ok::<_, LockError>((lock, connection))
        };
        match taken.await {
            Ok(taken) => Ok(Some(taken)),
            Err(LockError::Held(by)) => Err(held(name, &by)),
            Err(LockError::Transport(error)) => {
                tracing::warn!("{error}");
                Ok(None)
            }
            Err(error) => Err(Error::new("lock the node").node(name).cause(error)),
        }
    }
}

/// The error if another run holds the lock.
pub fn held(name: &NodeName, by: &str) -> Error {
    Error::new("lock the node")
        .node(name)
        .cause(format!("another run is in progress: {by}"))
        .hint("wait until it has finished, or pass --wait; the lock of a crashed run expires within 20 s")
}

/// The first observed lock: its node and its holder.
pub fn holder_seen(survey: &Survey) -> Option<(&NodeName, String)> {
    holder_among(&survey.observations)
}

/// # Errors
/// Another run has locked one of these nodes.
pub fn refuse_during_a_run(observations: &BTreeMap<NodeName, Observation>) -> Result<(), Error> {
    holder_among(observations).map_or(Ok(()), |(node, by)| Err(held(node, &by)))
}

fn holder_among(observations: &BTreeMap<NodeName, Observation>) -> Option<(&NodeName, String)> {
    observations.iter().find_map(|(name, observation)| match observation {
        Observation::Seen(seen) => {
            let words = seen.facts.runs.lock_holder.as_deref()?;
            Some((name, Holder::read(words)))
        }
        Observation::Unknown { .. } => None,
    })
}

fn changed(plan: &Plan) -> impl Iterator<Item = &NodeName> {
    plan.chains.iter().filter_map(|chain| match &chain.owner {
        Owner::Node(name) if chain.items.iter().any(|item| item.verdict.is_change()) => Some(name),
        _ => None,
    })
}

/// The voting members of a running cluster's etcd, whether or not they are in the inventory. Before there is a cluster, the
/// control planes of the inventory, and its members if the cluster doesn't answer.
fn voters(spec: &ClusterSpec, cluster: &Cluster, observations: &BTreeMap<NodeName, Observation>) -> Vec<NodeName> {
    let told = cluster.live().map(|live| believed::etcd(spec, Some(live), facts(observations)));
    let members = told.iter().flatten().take(1).flat_map(|etcd| &etcd.members).filter(|member| !member.learner);
    let mut voters: Vec<NodeName> = members.filter_map(|member| NodeName::new(member.name.clone()).ok()).collect();
    if voters.is_empty() {
        let counts = |node: &&NodeSpec| node.is_control_plane() || matches!(cluster, Cluster::Unknown { .. });
        voters = spec.members().filter(counts).map(|node| node.name.clone()).collect();
    }
    voters.sort();
    voters
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{
        kubernetes::release::Release,
        spec::node::{NodeSpec, Role},
        state::{
            facts::{Etcd, EtcdMember},
            live::{Live, LiveNode},
            observe::Seen,
        },
        value::name::ClusterName,
    };

    fn says(members: &[&str]) -> Observation {
        let member = |name: &&str| EtcdMember { name: (*name).into(), ..EtcdMember::default() };
        let mut seen = Seen::default();
        seen.facts.kubernetes.etcd =
            Some(Etcd { members: members.iter().map(member).collect(), leader: Some("1".into()), ..Etcd::default() });
        Observation::Seen(Box::new(seen))
    }

    #[test]
    fn worker_cannot_choose_the_locked_nodes() {
        let nodes = [("a1", Role::Worker), ("cp1", Role::ControlPlane), ("cp2", Role::ControlPlane)]
            .map(|(name, role)| NodeSpec::new(name.parse().unwrap(), [10, 0, 0, 1].into(), role));
        let mut live = Live::default();
        for node in nodes.iter().filter(|node| node.is_control_plane()) {
            let label = ("node-role.kubernetes.io/control-plane".to_owned(), String::new());
            live.nodes.insert(node.name.clone(), LiveNode { labels: [label].into(), ..LiveNode::default() });
        }
        let release = Release::of("1.30.14".parse().unwrap()).unwrap();
        let spec = ClusterSpec::new(ClusterName::new("lab").unwrap(), release, nodes.into());
        let answers = [("a1", says(&["a1"])), ("cp1", says(&["cp1", "cp2", "w9"]))];
        let observations = answers.map(|(name, answer)| (name.parse().unwrap(), answer)).into();
        let names = |cluster: &Cluster| -> Vec<String> {
            voters(&spec, cluster, &observations).iter().map(ToString::to_string).collect()
        };
        assert_eq!(names(&Cluster::Live(Box::new(live))), ["cp1", "cp2", "w9"]);
        assert_eq!(names(&Cluster::Absent), ["cp1", "cp2"]);
    }
}
