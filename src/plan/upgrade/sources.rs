//! Checks before the first change that nodes can get every version of an upgrade, as packages or as release files.

use std::borrow::Cow;

use super::{Upgrading, item};
use crate::{
    model::{
        kubernetes::release::Release,
        run::plan::{Item, Verdict},
    },
    node::upgrade,
    step::{
        Context,
        repository::{files, uses_files},
    },
};

const STEP: &str = "upgrade.packages";
const TITLE: &str = "the repository has the version";

/// The check of a node that gets the next version now.
pub(super) fn probe(upgrading: &Upgrading, context: &Context<'_>) -> Item {
    let mut releases = vec![&upgrading.spec.release];
    // All nodes use the same repository, but each may need other files.
    let is_asked = |release: &&Release| context.leads() || uses_files(context.spec, context.seen, release.kubernetes);
    releases.extend(upgrading.input.later.iter().filter(is_asked));
    item(STEP, TITLE, judge(&releases, context))
}

/// The check of a worker that keeps its version for now, if it will need release files.
pub(super) fn probe_later(upgrading: &Upgrading, context: &Context<'_>) -> Option<Item> {
    let later = upgrading.input.later.iter();
    let releases: Vec<&Release> =
        later.filter(|release| uses_files(context.spec, context.seen, release.kubernetes)).collect();
    (!releases.is_empty()).then(|| item(STEP, TITLE, judge(&releases, context)))
}

fn judge(releases: &[&Release], context: &Context<'_>) -> Verdict {
    let mut ops = Vec::new();
    for &release in releases {
        let is_next = *release == context.spec.release;
        // The spec lists all nodes, so it's copied only for later versions.
        let mut spec = Cow::Borrowed(context.spec);
        if !is_next {
            spec.to_mut().release = release.clone();
        }
        if !uses_files(context.spec, context.seen, release.kubernetes) {
            ops.push(upgrade::offered(&spec));
            continue;
        }
        // The steps of the playbook check the files of the next version.
        if is_next {
            continue;
        }
        let later = Context { spec: &spec, ..*context };
        let needed = files::needed(&later);
        if let Some(refusal) = files::refusal(&needed, &later) {
            return Verdict::Refused(refusal);
        }
        ops.push(files::probe(&needed, &later));
    }
    if ops.is_empty() { Verdict::Satisfied } else { Verdict::Probe(ops) }
}
