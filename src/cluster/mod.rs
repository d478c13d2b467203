//! The steps of the cluster as a whole: what the API should hold, and the health check at the end.

pub mod config;
pub mod coredns;
mod health_check;
mod manifests;
mod network;

pub use config::{before_upgrade, external_etcd};
pub use coredns::{spread as spread_coredns, spread_op};
pub use manifests::notices;

use crate::model::{
    kubernetes::subset::Difference,
    run::{
        op::ClusterOp,
        plan::Verdict,
        step::{Action, Step, StepKind},
    },
    spec::cluster::ClusterSpec,
    state::live::{Cluster, Live, ObjectRef},
};
use crate::step::op;

/// The objects that the cluster's steps want, to be read from the API before the steps are judged.
pub fn wanted_objects(spec: &ClusterSpec) -> Vec<ObjectRef> {
    network::objects(spec).iter().filter_map(ObjectRef::of).chain(coredns::objects()).collect()
}

/// Judges a cluster step. `changes` is whether any other step of the plan changes something: then the health check also
/// runs test pods.
pub fn judge_cluster(step: &Step, spec: &ClusterSpec, cluster: &Cluster, changes: bool) -> Verdict {
    let live = match cluster {
        Cluster::Unknown { reason } => return Verdict::Unknown(reason.clone()),
        Cluster::Live(live) => Some(&**live),
        Cluster::Absent | Cluster::HalfFormed { .. } => None,
    };
    let StepKind::Action(action) = &step.kind else { return Verdict::Satisfied };
    match action {
        Action::Network => manifests::judge_network(spec, live),
        Action::ClusterIdentity => identity(live),
        Action::ClusterConfig => config::judge(spec, live),
        Action::CorednsSpread => coredns::judge(spec, live),
        Action::Tokens => tokens(live),
        Action::HealthCheck => health_check::judge(spec, live, changes),
        Action::Manifests => manifests::judge(spec, live),
        Action::CriDockerd
        | Action::ImageMirrors
        | Action::Pki
        | Action::EtcdMember
        | Action::Encryption
        | Action::KubeadmInit
        | Action::KubeadmJoin
        | Action::KubeadmPromote
        | Action::StaticPods
        | Action::KubeletConfig
        | Action::NodeLabels
        | Action::VirtualIp
        | Action::VirtualIpFree
        | Action::VolumeBackups
        | Action::BackupSchedule => Verdict::Satisfied,
    }
}

/// How many differences of one object are shown.
const MOST: usize = 12;

/// The differences of an object. Not shown are values in Secrets, and of what `is_private`.
fn changed(name: &ObjectRef, differences: &[Difference], is_private: fn(&Difference) -> bool) -> Vec<String> {
    let line = |difference: &Difference| {
        let path = &difference.path;
        match name.kind == "Secret" || is_private(difference) {
            true => format!("~ {name} {path}: another value"),
            false => format!("~ {name} {difference}"),
        }
    };
    let more = differences.len().saturating_sub(MOST);
    let more = (more > 0).then(|| format!("~ {name}: and {more} more differences"));
    differences.iter().take(MOST).map(line).chain(more).collect()
}

/// ConfigMap `kube-system/kbootstrap`. If it names another cluster, the comparison of identities refuses it.
fn identity(live: Option<&Live>) -> Verdict {
    if live.is_some_and(|live| live.identity.is_some()) {
        return Verdict::Satisfied;
    }
    let diff = vec!["+ ConfigMap/kube-system/kbootstrap".to_owned()];
    op::change(
        diff,
        vec![op::cluster("cluster.identity", "write the cluster's identity", ClusterOp::WriteIdentity, 60)],
    )
}

/// Bootstrap tokens are deleted, because nodes join with their own credentials. `kubeadm init` always creates one.
fn tokens(live: Option<&Live>) -> Verdict {
    let inits = live.is_none_or(|live| !live.cluster_info);
    let left = live.map_or(0, |live| live.tokens.len());
    let diff = match (left, inits) {
        (0, false) => return Verdict::Satisfied,
        (0, true) => "- this run's bootstrap token".to_owned(),
        (left, _) => format!("- {left} bootstrap tokens left by earlier runs"),
    };
    op::change(vec![diff], vec![op::cluster("cluster.tokens", "remove bootstrap tokens", ClusterOp::DeleteTokens, 60)])
}

#[cfg(test)]
mod tests;
