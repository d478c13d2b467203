//! Package signing keys that have expired or will expire soon.

use std::collections::BTreeMap;

use super::build::Input;
use crate::{
    model::{
        run::{
            plan::{Chain, Notice, Owner, Verdict},
            step::StepKind,
        },
        state::observe::Observation,
    },
    step,
};

/// One notice for all nodes with the same key. Keys that the plan already refuses are left out.
pub fn notices(input: &Input, chains: &[Chain]) -> Vec<Notice> {
    let mut found: BTreeMap<String, Notice> = BTreeMap::new();
    for chain in chains {
        let Owner::Node(name) = &chain.owner else { continue };
        let Some(Observation::Seen(seen)) = input.observations.get(name) else { continue };
        for step in &input.steps[name] {
            let StepKind::Repository(repository) = &step.kind else { continue };
            let is_refused = |verdict: &Verdict| matches!(verdict, Verdict::Refused(_));
            if chain.items.iter().any(|item| item.step == step.id && is_refused(&item.verdict)) {
                continue;
            }
            let Some(notice) = step::repository_notice(repository, seen) else { continue };
            found
                .entry(notice.text.clone())
                .and_modify(|one| one.node = None)
                .or_insert(Notice { node: Some(name.clone()), ..notice });
        }
    }
    found.into_values().collect()
}
