//! Decides from the nodes' state and the API's answer whether a cluster exists. Pure. Unknown is never absent.

use std::collections::BTreeMap;

use crate::model::spec::cluster::ClusterSpec;
use crate::model::spec::node::NodeSpec;
use crate::model::state::facts::Kubernetes;
use crate::model::state::live::{Cluster, Live};
use crate::model::state::observe::Observation;
use crate::model::state::trouble::Trouble;
use crate::model::value::name::NodeName;

/// A node of the inventory, and what is known about it.
#[derive(Clone, Copy, Debug)]
pub struct Sight<'a> {
    pub node: &'a NodeName,
    pub control_plane: bool,
    /// The Kubernetes state on the node, or why it's unknown.
    pub seen: Result<&'a Kubernetes, &'a str>,
}

impl<'a> Sight<'a> {
    /// What was observed on these nodes.
    pub fn all(spec: &ClusterSpec, observations: &'a BTreeMap<NodeName, Observation>) -> Vec<Self> {
        let sight = |(node, observation): (&'a NodeName, &'a Observation)| Self {
            node,
            control_plane: spec.node(node).is_some_and(NodeSpec::is_control_plane),
            seen: match observation {
                Observation::Seen(seen) => Ok(&seen.facts.kubernetes),
                Observation::Unknown { error, .. } => Err(error),
            },
        };
        observations.iter().map(sight).collect()
    }
}

/// The result of asking the API.
#[derive(Clone, Debug)]
pub enum Answer {
    /// There was no API to ask: no control plane has credentials.
    NotAsked,
    Said(Box<Live>),
    /// No usable answer, with the reason.
    Failed(String),
}

impl Answer {
    /// The answer in advance, if the machines show that there will be none. Without a quorum, API servers let requests wait for
    /// half a minute.
    pub fn hopeless(sights: &[Sight<'_>]) -> Option<Self> {
        let seen = || sights.iter().filter_map(|sight| sight.seen.ok());
        let reads = |there: &Kubernetes| there.etcd.as_ref().is_some_and(|etcd| etcd.kubeadm_config.is_some());
        let works = seen().any(|there| there.readyz == Some(200) || reads(there));
        let has_cause = seen().any(|there| there.etcd_state.trouble.is_some())
            || sights.iter().any(|sight| sight.control_plane && sight.seen.is_err());
        (has_cause && !works).then(|| Self::Failed("etcd has no quorum, and no API server is ready".to_owned()))
    }
}

/// Decides whether a cluster exists.
///
/// [`Cluster::Absent`] and [`Cluster::HalfFormed`] lead to `kubeadm init`, so both need an answer from every control
/// plane. The second also needs proof: the API or etcd reports that `kubeadm-config` doesn't exist, or etcd never
/// stored anything.
pub fn classify(sights: &[Sight<'_>], answer: Answer) -> Cluster {
    if let Answer::Said(live) = &answer
        && live.kubeadm_config.is_some()
    {
        let Answer::Said(live) = answer else { unreachable!("checked above") };
        return Cluster::Live(live);
    }
    let unknown = |reason: String| Cluster::Unknown { reason };
    let silent: Vec<String> = sights
        .iter()
        .filter(|sight| sight.control_plane)
        .filter_map(|sight| Some(format!("{} ({})", sight.node, sight.seen.err()?)))
        .collect();
    let carriers: Vec<(&NodeName, &Kubernetes)> = sights
        .iter()
        .filter(|sight| sight.control_plane)
        .filter_map(|sight| Some((sight.node, sight.seen.ok()?)))
        .filter(|(_, kubernetes)| kubernetes.has_state())
        .collect();
    if !silent.is_empty() {
        return unknown(format!(
            "no answer from {}, so it's unknown whether a cluster runs there{}",
            silent.join(", "),
            because(&answer)
        ));
    }
    match (&carriers[..], &answer) {
        ([], Answer::Said(_)) => {
            unknown(String::from("an API server answered, but no control plane of the inventory has cluster state"))
        }
        ([], _) => Cluster::Absent,
        ([(node, kubernetes)], _) => alone(node, kubernetes, sights, &answer),
        (carriers, Answer::Said(_)) => unknown(format!(
            "ConfigMap kubeadm-config doesn't exist, but {} all have cluster state: it was deleted from a running \
             cluster",
            names(carriers)
        )),
        (carriers, _) => unknown(format!(
            "{} have cluster state, but the cluster doesn't answer{}",
            names(carriers),
            because(&answer)
        )),
    }
}

/// Decides the case where exactly one control plane has cluster state, and all others answered that they have none.
fn alone(node: &NodeName, kubernetes: &Kubernetes, sights: &[Sight<'_>], answer: &Answer) -> Cluster {
    let unknown = |reason: String| Cluster::Unknown { reason };
    // A member that isn't sealed starts again without its data, and then only workers show that there was a cluster.
    let may_have_restarted = !kubernetes.etcd_state.sealed
        && !kubernetes.restoring
        && (kubernetes.etcd_service || kubernetes.etcd_data && kubernetes.has_manifest("etcd.yaml"));
    let half = |reason: &str| match sights.iter().find(|sight| sight.seen.is_err() && may_have_restarted) {
        Some(silent) => unknown(format!(
            "etcd on {node} has no cluster, but {} doesn't answer whether it has joined one",
            silent.node
        )),
        None => Cluster::HalfFormed { node: node.clone(), reason: String::from(reason) },
    };
    let joined = sights.iter().find(|sight| sight.node != node && sight.seen.is_ok_and(Kubernetes::has_joined));
    if let Some(joined) = joined {
        return unknown(format!(
            "{} has joined a cluster, so {node} was initialized before, but the cluster doesn't answer{}",
            joined.node,
            because(answer)
        ));
    }
    // kbootstrap creates the data of such a member before init.
    let member = &kubernetes.etcd_state;
    if let Some(trouble) = &member.trouble
        && member.sealed
        && !kubernetes.restoring
        && (trouble.has_lost_data() || matches!(trouble, Trouble::Unmounted(_)))
        && !kubernetes.etcd_blank
    {
        return unknown(format!("the etcd member on {node} {trouble}"));
    }
    if let Answer::Said(live) = answer {
        return match (live.nodes.keys().find(|other| *other != node), &live.identity) {
            (None, None) => half("kubeadm init didn't finish: the API has no ConfigMap kubeadm-config"),
            (Some(other), _) => unknown(format!(
                "ConfigMap kubeadm-config doesn't exist, but node {other} is in the cluster: it was deleted from a \
                 running cluster"
            )),
            (None, Some(_)) => unknown(String::from(
                "ConfigMap kubeadm-config doesn't exist, but the cluster's identity does: it was deleted from a \
                 running cluster",
            )),
        };
    }
    match kubernetes.etcd.as_ref().map(|etcd| etcd.kubeadm_config) {
        Some(Some(false)) => half("kubeadm init didn't finish: etcd has no ConfigMap kubeadm-config"),
        // An etcd member that runs as a service has data even before `kubeadm init`.
        None | Some(None) if (!kubernetes.etcd_data || kubernetes.etcd_blank) && !kubernetes.etcd_service => {
            half("kubeadm init started, but etcd never stored anything")
        }
        _ => unknown(format!("{node} has cluster state, but the cluster doesn't answer{}", because(answer))),
    }
}

/// Why the API gave no answer, to append to a sentence.
fn because(answer: &Answer) -> String {
    match answer {
        Answer::Failed(reason) => format!(": {reason}"),
        Answer::NotAsked | Answer::Said(_) => String::new(),
    }
}

fn names(carriers: &[(&NodeName, &Kubernetes)]) -> String {
    carriers.iter().map(|(node, _)| node.as_str()).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::state::facts::{ClusterIdentity, Etcd};
    use crate::model::state::live::LiveNode;
    use crate::model::state::trouble::MemberState;

    /// The state of a node in a test.
    #[derive(Clone, Copy)]
    enum Is {
        Silent,
        Bare,
        /// Certificates and manifests, empty etcd.
        Begun,
        /// etcd has only created its log.
        Blank,
        /// etcd has data but doesn't answer.
        Stored,
        /// etcd's data was created before init, and is gone.
        Emptied,
        /// etcd runs as a service, has data, but doesn't answer.
        Served,
        /// etcd answers, and reports whether `kubeadm-config` exists.
        Asked(Option<bool>),
        /// Only `kubelet.conf`.
        Joined,
    }

    fn kubernetes(is: Is) -> Kubernetes {
        let state = Kubernetes {
            configs: vec!["admin.conf".into(), "kubelet.conf".into()],
            manifests: vec!["etcd.yaml".into()],
            ..Kubernetes::default()
        };
        match is {
            Is::Silent | Is::Bare => Kubernetes::default(),
            Is::Begun => state,
            Is::Blank => Kubernetes { etcd_data: true, etcd_blank: true, ..state },
            Is::Stored => Kubernetes { etcd_data: true, ..state },
            Is::Emptied => {
                let etcd_state = MemberState { sealed: true, trouble: Some(Trouble::Empty), ..MemberState::default() };
                Kubernetes { etcd_state, ..state }
            }
            Is::Served => Kubernetes { etcd_service: true, ..state },
            Is::Asked(kubeadm_config) => {
                Kubernetes { etcd_data: true, etcd: Some(Etcd { kubeadm_config, ..Etcd::default() }), ..state }
            }
            Is::Joined => Kubernetes { configs: vec!["kubelet.conf".into()], ..Kubernetes::default() },
        }
    }

    /// `l` for live, `h` for half-formed on cp1, `a` for absent, otherwise the reason why it's unknown.
    fn verdict(control_planes: [Is; 3], worker: Is, answer: Answer) -> String {
        let names: Vec<NodeName> = ["cp1", "cp2", "cp3", "w1"].map(|name| NodeName::new(name).unwrap()).into();
        let kinds: Vec<Is> = control_planes.into_iter().chain([worker]).collect();
        let facts: Vec<Kubernetes> = kinds.iter().map(|is| kubernetes(*is)).collect();
        let sights: Vec<Sight<'_>> = (0..4)
            .map(|at| Sight {
                node: &names[at],
                control_plane: at < 3,
                seen: if matches!(kinds[at], Is::Silent) { Err("timed out") } else { Ok(&facts[at]) },
            })
            .collect();
        match classify(&sights, answer) {
            Cluster::Absent => "a".into(),
            Cluster::HalfFormed { node, .. } if node == names[0] => "h".into(),
            Cluster::HalfFormed { node, .. } => node.to_string(),
            Cluster::Live(_) => "l".into(),
            Cluster::Unknown { reason } => reason,
        }
    }

    #[test]
    fn cluster_that_has_lost_its_data_is_not_half_formed() {
        let only = |cp1, worker, answer| verdict([cp1, Is::Bare, Is::Bare], worker, answer);
        assert!(only(Is::Emptied, Is::Bare, Answer::NotAsked).contains("cp1 has lost its data"));
        let restarted_empty = |worker| only(Is::Asked(Some(false)), worker, answered(false, &["cp1"], false));
        assert!(restarted_empty(Is::Silent).contains("w1 doesn't answer whether it has joined"));
        assert_eq!(restarted_empty(Is::Bare), "h");
    }

    fn answered(kubeadm_config: bool, nodes: &[&str], identity: bool) -> Answer {
        let identity = identity.then(|| ClusterIdentity::lab(1));
        Answer::Said(Box::new(Live {
            identity,
            kubeadm_config: kubeadm_config.then(|| json!({})),
            nodes: nodes.iter().map(|name| (NodeName::new(*name).unwrap(), LiveNode::default())).collect(),
            ..Live::default()
        }))
    }

    fn failed() -> Answer {
        Answer::Failed("refused".into())
    }

    use Is::{Asked, Bare, Begun, Blank, Joined, Served, Silent, Stored};

    #[test]
    fn absent_only_if_all_control_planes_agree() {
        assert_eq!(verdict([Bare, Bare, Bare], Bare, Answer::NotAsked), "a");
        assert_eq!(verdict([Bare, Bare, Bare], Silent, Answer::NotAsked), "a");
        // State on a worker is refused by that worker's own step.
        assert_eq!(verdict([Bare, Bare, Bare], Joined, Answer::NotAsked), "a");
        for seen in [[Silent, Bare, Bare], [Bare, Silent, Bare], [Silent, Silent, Silent], [Silent, Begun, Bare]] {
            assert!(verdict(seen, Bare, Answer::NotAsked).starts_with("no answer from cp"));
        }
    }

    #[test]
    fn cluster_is_live_if_its_api_answers() {
        for seen in [[Stored, Stored, Stored], [Stored, Silent, Silent], [Stored, Bare, Bare]] {
            assert_eq!(verdict(seen, Silent, answered(true, &["cp1", "cp2"], true)), "l");
        }
    }

    #[test]
    fn half_formed_only_with_proof() {
        assert_eq!(verdict([Stored, Bare, Bare], Bare, answered(false, &["cp1"], false)), "h");
        assert_eq!(verdict([Stored, Bare, Bare], Bare, answered(false, &[], false)), "h");
        assert_eq!(verdict([Asked(Some(false)), Bare, Bare], Bare, failed()), "h");
        assert_eq!(verdict([Begun, Bare, Bare], Bare, failed()), "h");
        assert_eq!(verdict([Blank, Bare, Bare], Bare, failed()), "h");
        assert_ne!(verdict([Blank, Bare, Bare], Joined, failed()), "h");
        assert_eq!(verdict([Begun, Bare, Bare], Bare, Answer::NotAsked), "h");
        assert_eq!(verdict([Bare, Begun, Bare], Bare, Answer::NotAsked), "cp2");
    }

    #[test]
    fn unknown_without_proof() {
        let silent = "cp1 has cluster state, but the cluster doesn't answer: refused";
        for one in [Stored, Served, Asked(None), Asked(Some(true))] {
            assert_eq!(verdict([one, Bare, Bare], Bare, failed()), silent);
        }
        assert_eq!(
            verdict([Stored, Stored, Bare], Bare, failed()),
            "cp1, cp2 have cluster state, but the cluster doesn't answer: refused"
        );
        for answer in [answered(false, &["cp1"], false), failed()] {
            assert!(verdict([Begun, Silent, Bare], Bare, answer.clone()).starts_with("no answer from cp2 (timed out)"));
            assert!(verdict([Begun, Bare, Bare], Joined, answer.clone()).starts_with("w1 has joined a cluster"));
            assert_ne!(verdict([Begun, Begun, Bare], Bare, answer), "h");
        }
    }

    #[test]
    fn running_cluster_without_kubeadm_config_is_unknown() {
        for answer in [answered(false, &["cp1", "w1"], false), answered(false, &["cp1"], true)] {
            assert!(verdict([Stored, Bare, Bare], Bare, answer).ends_with("it was deleted from a running cluster"));
        }
        assert!(verdict([Bare, Bare, Bare], Bare, answered(false, &[], false)).starts_with("an API server answered"));
    }
}
