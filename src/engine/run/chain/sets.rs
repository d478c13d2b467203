//! Applies sets of manifests. One that fails stops only those that need it.

use std::collections::BTreeSet;

use super::{End, Walk};
use crate::model::{
    platform::manifest::SetChange,
    run::{
        event::Failure,
        op::{ClusterOp, Op, Work},
        plan::Item,
    },
};

/// Whether an item changes sets, and nothing else.
pub(super) fn applies_sets(item: &Item) -> bool {
    let ops = item.verdict.ops();
    !ops.is_empty() && ops.iter().all(|op| set_of(op).is_some())
}

fn set_of(op: &Op) -> Option<(&ClusterOp, &SetChange)> {
    let Work::Cluster(call @ ClusterOp::ApplySet(change)) = &op.work else { return None };
    Some((call, change))
}

impl Walk<'_> {
    /// The error is that of the first set, and lists the others.
    pub(super) async fn sets(&self, item: &Item) -> Result<(), End> {
        let (mut missing, mut first) = (BTreeSet::new(), None::<Failure>);
        for (op, (call, change)) in item.verdict.ops().iter().filter_map(|op| Some((op, set_of(op)?))) {
            let needed = change.needs.iter().find(|name| missing.contains(name));
            if let (Some(needed), Some(first)) = (needed, &mut first) {
                // The order of kbootstrap's own network is fixed.
                let key = if op.kind == "cluster.apply" { "" } else { " (see `needs`)" };
                first.stderr.push(format!("skipped: {}, because it needs {needed}{key}", op.what));
            } else {
                match (self.cluster_op(item, op, call).await, &mut first) {
                    (Ok(()), _) => continue,
                    (Err(End::Failed(failure)), None) => first = Some(failure),
                    (Err(End::Failed(other)), Some(first)) => {
                        first.stderr.push(format!("also failed: {}: {}", other.what, other.cause));
                        first.stderr.extend(other.stderr);
                    }
                    (Err(end), _) => return Err(first.map_or(end, End::Failed)),
                }
            }
            missing.insert(&change.set);
        }
        first.map_or(Ok(()), |failure| Err(End::Failed(failure)))
    }
}
