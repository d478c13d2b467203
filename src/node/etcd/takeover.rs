//! Converts an etcd member from kubeadm's static pod to a systemd service. It stays the same member, with the same
//! name, addresses and data, so etcd's membership doesn't change.

use super::{guard, member, membership, service};
use crate::node::{pki, static_pods::health};
use crate::{
    model::{
        run::{
            op::{Excuse, Op},
            plan::Refusal,
        },
        spec::etcd::EtcdLayout,
    },
    render::{etcd, static_pods::Component},
    shell,
    step::{Context, op},
};

/// Includes a copy of the data, in case it moves to another disk.
const TAKEOVER_S: u32 = 1200;

/// How far the conversion of a control plane's member is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    /// Started but not finished.
    Between,
    Service,
    Pod,
}

/// The stage of a control plane. The context must have the wanted cluster, with etcd as a service.
pub fn stage(context: &Context<'_>) -> Stage {
    let there = &context.seen.facts.kubernetes;
    match (there.etcd_taken, has_pod(context), there.etcd_service) {
        (false, true, false) => Stage::Pod,
        (false, false, true) if member::stands(context) => Stage::Service,
        _ => Stage::Between,
    }
}

/// Why a member can't be converted, and what to do. These are states that the conversion itself never leaves behind.
pub fn refusal(context: &Context<'_>) -> Option<Refusal> {
    let (name, there) = (&context.node.name, &context.seen.facts.kubernetes);
    let service = EtcdLayout::Service.data_folder();
    match (there.etcd_taken, has_pod(context), there.etcd_service) {
        (_, true, true) => Some(Refusal::new(
            format!("{name} has a static pod of etcd, but also an etcd service's data in {service}"),
            format!(
                "decide which one to keep, and move the other away: {service}/member, or the static pod's manifest"
            ),
        )),
        (false, false, false) => Some(Refusal::new(
            format!("{name} lacks {}", EtcdLayout::Stacked.manifest().unwrap_or_default()),
            "restore it from a backup, or remove this control plane and join it again",
        )),
        _ => None,
    }
}

fn has_pod(context: &Context<'_>) -> bool {
    context.seen.facts.kubernetes.has_manifest("etcd.yaml")
}

/// Installs everything that doesn't affect the running member yet: the user, the programs, and a certificate from the
/// current CA, which replaces one from an earlier attempt.
pub fn install(context: &Context<'_>) -> Vec<Op> {
    let script = format!(
        "[ -e {}/member ] || rm -f {}/member.key",
        EtcdLayout::Service.data_folder(),
        EtcdLayout::SERVICE_FOLDER
    );
    let what = "delete the certificate of an earlier attempt";
    vec![op::node("etcd.forget", what, script, op::QUICK_S), member::install(context)]
}

/// Converts the member, from whatever state an earlier attempt left. With `lives`, all other members must be healthy
/// afterwards too.
pub fn takeover(context: &Context<'_>, lives: bool) -> Op {
    let (pod, service) = (EtcdLayout::Stacked, EtcdLayout::Service);
    let takeover = shell::file(
        include_str!("takeover/takeover.sh"),
        &[
            ("kb_pod_data", &pod.data_folder()),
            ("kb_manifest", &pod.manifest().unwrap_or_default()),
            ("kb_kept_manifest", &EtcdLayout::KEPT_MANIFEST),
            ("kb_programs", &etcd::programs(context.spec)),
            ("kb_others_run", &lives),
        ],
    );
    let script = [
        membership::functions(context),
        guard::functions(),
        service::unit(context),
        service::healthy(),
        shell::function("kb_move_ca_key", &pki::moves_etcd_key(pod.ca_key(), service)),
        shell::function("kb_server_healthy", &health::well(Component::ApiServer)),
        takeover,
    ];
    let what = "stop etcd's static pod and start the service with its data";
    let op = op::node("etcd.takeover", what, script.concat(), TAKEOVER_S);
    if lives { op.stops_member() } else { op.excused(Excuse::Repair) }
}

#[cfg(test)]
mod tests;
