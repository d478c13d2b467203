//! Which etcd members don't work, why, and what repairs them. `status` and `up` say the same. Pure.

use std::collections::BTreeMap;

use crate::{
    model::{
        run::plan::Refusal,
        spec::{
            cluster::ClusterSpec,
            etcd::{EtcdLayout, quorum},
            node::NodeSpec,
        },
        state::{
            believed,
            facts::Kubernetes,
            live::Cluster,
            observe::{Observation, facts},
            trouble::Trouble,
        },
        value::name::NodeName,
    },
    node::certificates,
    render::etcd::peer_url,
};

/// The members that the cluster should have, as their machines show them.
pub struct Members<'a> {
    /// In the inventory's order. Without those that etcd doesn't list as voters: they have yet to join.
    pub all: Vec<(&'a NodeName, State)>,
    /// Whether a control plane can read the cluster's data.
    pub has_quorum: bool,
    /// Those that a start can't bring back before their certificates are renewed. Empty if the cluster answers.
    pub expired: Vec<&'a NodeName>,
}

/// One member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum State {
    /// It runs, with or without a quorum.
    Runs,
    Down(Trouble),
    /// The machine has no member: it's a new one.
    Bare,
    /// The machine doesn't answer.
    Silent,
}

impl State {
    /// Whether the member is known to have its data.
    pub fn has_data(&self) -> bool {
        match self {
            Self::Runs => true,
            Self::Down(trouble) => !trouble.has_lost_data() && !matches!(trouble, Trouble::Unmounted(_)),
            Self::Bare | Self::Silent => false,
        }
    }

    fn has_lost_data(&self) -> bool {
        matches!(self, Self::Bare) || matches!(self, Self::Down(trouble) if trouble.has_lost_data())
    }
}

impl<'a> Members<'a> {
    /// `spec` has the cluster's layout and witness. Empty until there is a cluster.
    pub fn of(spec: &'a ClusterSpec, cluster: &Cluster, observations: &BTreeMap<NodeName, Observation>) -> Self {
        let told = believed::etcd(spec, cluster.live(), facts(observations));
        let has_quorum = told.iter().any(|etcd| etcd.kubeadm_config == Some(true));
        let is_forming = matches!(cluster, Cluster::Absent | Cluster::HalfFormed { .. })
            || believed::restoring(spec, cluster.live(), facts(observations)).is_some();
        let list = told.first().filter(|etcd| !etcd.is_empty());
        let voters = spec.members().filter(|node| {
            let votes = |member: &crate::model::state::facts::EtcdMember| !member.learner && !member.name.is_empty();
            !is_forming && list.is_none_or(|etcd| etcd.member_of(&node.name, &peer_url(node)).is_some_and(votes))
        });
        let has_others = |name: &NodeName| {
            facts(observations)
                .any(|(other, facts)| other != name && facts.kubernetes.has_ca_key() && facts.kubernetes.has_joined())
        };
        let all = voters.map(|node| match observations.get(&node.name) {
            Some(Observation::Seen(seen)) => {
                (&node.name, state(spec.etcd, &seen.facts.kubernetes, has_others(&node.name)))
            }
            _ => (&node.name, State::Silent),
        });
        let is_expired = |node: &&NodeSpec| match (cluster.live(), observations.get(&node.name)) {
            (None, Some(Observation::Seen(seen))) => certificates::keep_servers_down(spec, node, seen),
            _ => false,
        };
        let expired = spec.members().filter(is_expired).map(|node| &node.name).collect();
        Self { all: all.collect(), has_quorum, expired }
    }

    /// Each member that is down, with its cause and what to do.
    pub fn findings(&self) -> impl Iterator<Item = (&'a NodeName, &Trouble, Refusal)> {
        self.all.iter().filter_map(|(name, state)| {
            let State::Down(trouble) = state else { return None };
            Some((
                *name,
                trouble,
                Refusal::new(format!("the etcd member on {name} {trouble}"), self.hint(name, trouble)),
            ))
        })
    }

    /// What to do if there is no quorum because machines don't answer, although another one has the data.
    pub fn silent_majority(&self) -> Option<Refusal> {
        let silent = self.all.iter().filter(|(_, state)| *state == State::Silent);
        let silent: Vec<&str> = silent.map(|(name, _)| name.as_str()).collect();
        let is_left = self.all.iter().any(|(_, state)| state.has_data());
        (!self.has_quorum && is_left && self.all.len() - silent.len() < quorum(self.all.len())).then(|| {
            Refusal::new(
                format!("etcd has no quorum without its members on {}", silent.join(" and ")),
                "bring these machines back. If they are gone for good, `kbootstrap etcd recover` continues with the data of a \
                 member that is left",
            )
        })
    }

    fn hint(&self, name: &NodeName, trouble: &Trouble) -> String {
        let count = |is: fn(&State) -> bool| self.all.iter().filter(|(_, state)| is(state)).count();
        let left = self.all.len() - count(State::has_lost_data);
        let replace = format!("`kbootstrap node replace {name}` lets it join again with the data of the others");
        match trouble {
            Trouble::Stopped if self.expired.contains(&name) => certificates::RENEW_FIRST.to_owned(),
            Trouble::Stopped => "`kbootstrap up` starts it".to_owned(),
            Trouble::Crashes(_) => "`kbootstrap up` starts it with the inventory's settings".to_owned(),
            Trouble::Unmounted(_) => "mount the disk, then run `kbootstrap up`".to_owned(),
            Trouble::DiskFull => "free some space, then run `kbootstrap up`".to_owned(),
            _ if self.has_quorum => replace,
            _ if left >= quorum(self.all.len()) => format!("bring the other members back first. Then {replace}"),
            _ if left > 0 => {
                "the majority is gone: `kbootstrap etcd recover` continues with the data of a member that is left"
                    .to_owned()
            }
            _ => "if the data is on a disk that isn't mounted, mount it and run `kbootstrap up`. Otherwise, run \
                  `kbootstrap restore` with a backup"
                .to_owned(),
        }
    }
}

/// `has_others`: another control plane has joined, so the cluster was created and its etcd can't be empty.
fn state(layout: EtcdLayout, there: &Kubernetes, has_others: bool) -> State {
    let has_member = match layout {
        EtcdLayout::Stacked => there.etcd_data,
        EtcdLayout::Service => there.etcd_service,
    };
    match (&there.etcd, &there.etcd_state.trouble) {
        (Some(etcd), _) if etcd.is_empty() && has_others => State::Down(Trouble::Alone),
        (Some(_), _) => State::Runs,
        (None, Some(trouble)) => State::Down(trouble.clone()),
        (None, None) if has_member => State::Runs,
        (None, None) => State::Bare,
    }
}
