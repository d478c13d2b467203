//! apt must be free to install the packages.

mod others;

use super::{Context, skip_hint};
use crate::model::{
    run::{plan::Verdict, step::Package},
    state::observe::Read,
};
use crate::render::packages;
use crate::shell;
use crate::step::{apt, op, packages::matches};

/// The command that prints which process has had a lock of apt for too long.
const STUCK: &str = ":apt-stuck";

/// Installations wait for a lock, because new machines are often busy with unattended upgrades. Those end sooner than this.
const STUCK_MINUTES: u32 = apt::LOCK_S / 60;

pub fn reads() -> Vec<Read> {
    let script = shell::file(include_str!("apt/stuck.sh"), &[("kb_minutes", &STUCK_MINUTES)]);
    [vec![Read::Command { id: STUCK.to_owned(), script }], others::reads()].concat()
}

pub fn judge(context: &Context<'_>) -> Verdict {
    if let Some(refusal) = others::refusal(context) {
        return Verdict::Refused(refusal);
    }
    if context.has_joined() {
        return Verdict::Satisfied;
    }
    if let Some(process) = context.seen.output(STUCK).unwrap_or_default().lines().next() {
        return op::refused(
            format!("apt is locked by {process}, which started more than {STUCK_MINUTES} minutes ago"),
            format!("it may be waiting for an answer: finish it, or end it; {}", skip_hint("apt")),
        );
    }
    let wanted =
        [packages::runtime(context.spec, context.spec.runtime_of(context.node)), packages::kubernetes(context.spec)];
    let held: Vec<&str> = wanted
        .iter()
        .flatten()
        .filter(|package| is_held_back(package, context))
        .map(|package| &*package.name)
        .collect();
    if held.is_empty() {
        return Verdict::Satisfied;
    }
    op::refused(
        format!("packages are on hold at other versions than the cluster needs: {}", held.join(", ")),
        format!("run on the machine: sudo apt-mark unhold {}; {}", held.join(" "), skip_hint("apt")),
    )
}

/// An interrupted run also leaves holds, but on packages that are missing or have the wanted version.
fn is_held_back(package: &Package, context: &Context<'_>) -> bool {
    let seen = context.seen.packages.get(&package.name).filter(|seen| seen.held && seen.broken.is_none());
    // On a machine that was a node, the holds are kbootstrap's own.
    context.seen.facts.kubernetes.identity.is_none()
        && seen.and_then(|seen| seen.version.as_deref()).is_some_and(|version| !matches(package, version))
}
