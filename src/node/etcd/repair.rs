//! Starts an etcd member that is down although its data is there. This needs neither the API nor a quorum.

use super::{guard, member};
use crate::node::{
    kubeadm,
    static_pods::{health, rewrite},
    upgrade,
};
use crate::{
    facts::etcd_member::FATAL,
    model::{
        run::{
            op::{Excuse, Op},
            plan::{Change, Verdict},
        },
        spec::etcd::EtcdLayout,
        state::trouble::Trouble,
    },
    render::{etcd, static_pods::Component},
    shell,
    step::{Context, diff, op},
};

const START_S: u32 = 240 + guard::GUARD_S;

/// Why this node's member keeps its old settings for now, although the inventory has others.
pub fn postponed(context: &Context<'_>) -> Option<String> {
    let why = guard::must_wait(context)?;
    let is_outdated = match context.spec.etcd {
        EtcdLayout::Stacked => !matches!(rewrite::mend(context, Component::Etcd), Ok(None)),
        EtcdLayout::Service => member::is_outdated(context),
    };
    is_outdated.then_some(why)
}

/// The repair while the cluster doesn't answer. A member that crashes gets the inventory's settings, but keeps its version. One
/// that has only stopped starts as it is: it would have nothing to go back to.
pub fn judge(context: &Context<'_>) -> Verdict {
    let trouble = context.seen.facts.kubernetes.etcd_state.trouble.as_ref();
    let Some(trouble @ (Trouble::Stopped | Trouble::Crashes(_))) = trouble else { return Verdict::Satisfied };
    // Without the API, nothing else would notice that this `fixed` key has changed.
    if !context.seen.facts.has_address(&context.node.node_ip()) {
        return op::refused(
            format!("its etcd member {trouble}, and the machine doesn't have the address {}", context.node.node_ip()),
            "give the machine the address that it joined with, and set the same in the inventory",
        );
    }
    let change = match context.spec.etcd {
        EtcdLayout::Stacked => of_pod(context).or_else(|| Some(start_pod(":"))),
        EtcdLayout::Service => of_service(context, trouble),
    };
    let Some(mut change) = change else { return Verdict::Satisfied };
    change.ops = change.ops.into_iter().map(|op| op.excused(Excuse::Repair)).collect();
    change.diff.insert(0, format!("~ its etcd member {trouble}"));
    change.ops.extend(context.node.is_control_plane().then(wake_api_server));
    change.disrupts = Some(format!("the etcd member on {} starts again", context.node.name));
    Verdict::Change(change)
}

/// What a static pod needs that doesn't run. `None` if it needs only a kubelet, or if a start can't help.
pub(crate) fn of_pod(context: &Context<'_>) -> Option<Change> {
    let trouble = context.seen.facts.kubernetes.etcd_state.trouble.as_ref()?;
    match (rewrite::mend(context, Component::Etcd), trouble) {
        (Ok(change), Trouble::Crashes(_)) => change.or_else(|| Some(start_pod(":"))),
        // Without a quorum, all members may be stopped. New settings are tried only if there is a way back.
        (Ok(change), Trouble::Stopped) => {
            change.filter(|_| context.live().is_some() || rewrite::has_last_good(context, Component::Etcd))
        }
        // kubeadm would write another version of etcd.
        (Err(why), Trouble::Stopped | Trouble::Crashes(_)) if upgrade::has_wanted_kubeadm(context) => {
            let write = shell::file(include_str!("repair/write.sh"), &[("kb_manifest", &Component::Etcd.manifest())]);
            let write = [kubeadm::no_token(), kubeadm::config_file(context), write];
            let diff = vec![format!("~ {}: written again, because it isn't valid: {why}", Component::Etcd.manifest())];
            Some(Change { diff, ..start_pod(&write.join("\n")) })
        }
        _ => None,
    }
}

fn start_pod(write: &str) -> Change {
    let start = shell::file(include_str!("repair/start.sh"), &[("kb_fatal", &FATAL)]);
    let script = guard::functions() + &shell::function("kb_write_manifest", write) + &start;
    let ops = vec![op::node("etcd.restart", "start etcd again", script, START_S).stops_member()];
    Change { diff: vec!["~ etcd: start again".to_owned()], ops, ..Change::default() }
}

fn of_service(context: &Context<'_>, trouble: &Trouble) -> Option<Change> {
    let found = context.seen.text(etcd::UNIT_PATH)?;
    let wanted = match (trouble, etcd::tag_of(&found)) {
        (Trouble::Crashes(_), Some(tag)) => etcd::unit_with(context.spec, context.node, tag),
        (_, Some(_)) => found.to_string(),
        (_, None) => etcd::unit(context.spec, context.node),
    };
    let ops = vec![member::restart(context, &wanted)];
    Some(Change { diff: diff::lines(&found, &wanted), ops, ..Change::default() })
}

/// Waits until a control plane's API server uses its etcd member again.
pub fn wake_api_server() -> Op {
    wake_api_server_after(5)
}

/// The same, with this many seconds before it's restarted.
pub fn wake_api_server_after(seconds: u32) -> Op {
    let wake = shell::file(include_str!("repair/wake.sh"), &[("kb_patience", &seconds)]);
    let healthy = shell::function("kb_server_healthy", &health::well(Component::ApiServer));
    op::node("api-server.wake", "wait until the API server is ready", healthy + &wake, START_S)
}
