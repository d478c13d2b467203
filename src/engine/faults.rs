//! Warns in a plan of what others have broken, if its run will meet it.

use super::{Desired, Survey};
use crate::model::{
    run::{
        op::{ClusterOp, Work},
        plan::{Notice, Plan},
    },
    state::faults::REPAIR_WEBHOOK,
};

/// Adds the warnings. A dead webhook is no refusal here: this run may be what brings it back.
pub(super) async fn warn(desired: &Desired, survey: &Survey, plan: &mut Plan) {
    let Some(live) = survey.cluster.live() else { return };
    // The faults of others could be mistaken for a node that doesn't recover.
    if has(plan, |op| matches!(op, ClusterOp::Settle(_))) {
        plan.notices.extend(live.faults.notices());
    }
    let starts_pods = has(plan, |op| matches!(op, ClusterOp::HealthCheck { probe: Some(_), .. }));
    if !starts_pods || plan.refusals().next().is_some() {
        return;
    }
    let dead = desired.backend.webhooks(desired, survey).await;
    let dead = dead.inspect_err(|error| tracing::debug!(%error, "trying webhooks")).unwrap_or_default();
    let is_new = |(_, message): &(String, String)| !plan.notices.iter().any(|notice| notice.text.contains(message));
    if let Some((namespace, message)) = dead.into_iter().find(is_new) {
        let text = format!("this run needs new pods, but none can be created in the namespace {namespace}: {message}");
        plan.notices.push(Notice { node: None, text, hint: Some(REPAIR_WEBHOOK.to_owned()) });
    }
}

fn has(plan: &Plan, is_it: impl Fn(&ClusterOp) -> bool) -> bool {
    plan.items().flat_map(|(_, item)| item.verdict.ops()).any(|op| matches!(&op.work, Work::Cluster(op) if is_it(op)))
}
