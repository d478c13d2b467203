//! Refuses machines with another Kubernetes installation.

use super::Context;
use crate::model::{
    run::plan::Verdict,
    spec::etcd::EtcdLayout,
    state::{believed, live::Cluster},
};
use crate::render::network;
use crate::step::op;

/// State of another or an unknown cluster is never changed.
pub fn judge(context: &Context<'_>) -> Verdict {
    let checks: [fn(&Context<'_>) -> Verdict; 3] = [of_another_cluster, leftover_member, other_network];
    let refused = |verdict: &Verdict| !matches!(verdict, Verdict::Satisfied);
    checks.iter().map(|check| check(context)).find(refused).unwrap_or(Verdict::Satisfied)
}

fn of_another_cluster(context: &Context<'_>) -> Verdict {
    let there = &context.seen.facts.kubernetes;
    if !there.has_state() {
        return Verdict::Satisfied;
    }
    let Some(identity) = &there.identity else {
        return op::refused(
            "this machine has a Kubernetes installation that kbootstrap didn't create",
            "use another machine, or remove it with the tool that installed it (such as kubeadm reset)",
        );
    };
    match context.identity {
        Some(ours) if ours.id == identity.id => Verdict::Satisfied,
        Some(ours) => op::refused(
            format!("the machine belongs to cluster {} ({}), not to {}", identity.name, identity.id, ours.name),
            "remove it from the inventory, or reset the machine first",
        ),
        // The control planes didn't answer, so the cluster's identity is unknown. That is reported elsewhere.
        None if matches!(context.cluster, Cluster::Unknown { .. }) => Verdict::Satisfied,
        None => op::refused(
            format!("the machine belongs to cluster {} ({}), which no control plane knows", identity.name, identity.id),
            "remove it from the inventory, or reset the machine first",
        ),
    }
}

/// Data of an etcd service that doesn't belong to a member of this cluster, such as a former witness. A new member would start
/// with this data.
fn leftover_member(context: &Context<'_>) -> Verdict {
    let (name, there) = (&context.node.name, &context.seen.facts.kubernetes);
    let has_unit = context.has_etcd_unit();
    let accounted = match context.cluster {
        // An interrupted run writes the cluster's identity before it starts a member.
        Cluster::Absent | Cluster::HalfFormed { .. } => match (&there.identity, context.identity) {
            (Some(its), Some(ours)) => its.id == ours.id,
            // An interrupted restore leaves control planes in this state and continues with it.
            (Some(_), None) => context.node.is_control_plane(),
            (None, _) => false,
        },
        // Joining moves old data aside, and so does leaving as long as the unit exists.
        Cluster::Live(_) => {
            let seen_to = context.spec.is_member(context.node) || has_unit;
            believed::is_control_plane(context.spec, context.live(), name)
                || (context.spec.etcd == EtcdLayout::Service && seen_to)
        }
        Cluster::Unknown { .. } => true,
    };
    if !there.etcd_service || accounted {
        return Verdict::Satisfied;
    }
    let folder = EtcdLayout::Service.data_folder();
    let stop = if has_unit { format!("sudo systemctl disable --now {}; ", EtcdLayout::UNIT) } else { String::new() };
    op::refused(
        format!("{folder} contains etcd data, but {name} isn't a member of this cluster's etcd"),
        format!("if the data is no longer needed, run on {name}: {stop}sudo mv {folder} {folder}.old"),
    )
}

/// The container runtime uses the first network configuration in the order of their names.
fn other_network(context: &Context<'_>) -> Verdict {
    let Some(own) = network::cni_file(context.spec) else { return Verdict::Satisfied };
    match context.seen.facts.kubernetes.cni.iter().find(|name| name.as_str() < own) {
        Some(other) if !context.has_joined() => op::refused(
            format!("/etc/cni/net.d/{other} is from another pod network, and pods would use it"),
            format!("if {} no longer needs that file, delete it", context.node.name),
        ),
        _ => Verdict::Satisfied,
    }
}
