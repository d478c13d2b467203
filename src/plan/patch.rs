//! The plan that installs the updates of nodes, one turn after another, and reboots those that need it. Pure.

use std::collections::BTreeMap;

use super::{
    checked, item,
    roll::{Job, Machines},
    runs,
};
use crate::{
    facts::{
        boot::{self, Boot},
        updates::{self, Updates},
    },
    model::{
        run::{
            plan::{Change, Extent, Notice, Plan, Refusal, Verdict},
            step::{Step, StepKind},
        },
        state::observe::{Observation, Seen},
        value::{name::NodeName, words::counted},
    },
    node::{patch, reboot::When},
    render,
    step::Context,
};

const UPDATES: (&str, &str) = ("patch.updates", "its packages are up to date");

/// The packages that `up` holds on a node. They are changed by `upgrade`, or by a version in the inventory.
pub fn held(steps: &[Step]) -> Vec<&str> {
    let wishes = steps.iter().flat_map(|step| match &step.kind {
        StepKind::Packages(wishes) => wishes.as_slice(),
        _ => &[],
    });
    wishes.filter(|wish| wish.hold).map(|wish| wish.package.name.as_str()).collect()
}

/// Makes the plan. For the check after the run, `confirmed` is the observation that it began with: what has been published
/// since isn't its failure.
pub fn build(machines: &Machines<'_>, confirmed: Option<&BTreeMap<NodeName, Observation>>) -> Plan {
    let job = |context: &Context<'_>, boot: &Boot| {
        let name = &context.node.name;
        let (mut updates, mut boot) = match offered(context, &held(&machines.input.steps[name])) {
            Ok(updates) => (updates, boot.clone()),
            Err(refusal) => {
                return Job { prepare: vec![checked(UPDATES.0, UPDATES.1, Some(refusal))], ..Job::default() };
            }
        };
        if let Some(Observation::Seen(before)) = confirmed.and_then(|all| all.get(name)) {
            keep_confirmed(&mut updates, &mut boot, before);
        }
        job(machines, context, &updates, &boot)
    };
    let is_unknown = |name: &NodeName| matches!(machines.input.observations.get(name), Some(Observation::Seen(seen)) if updates::of(seen).is_ok_and(|it| it.unknown));
    let extent = if machines.chosen.iter().any(is_unknown) { Extent::Postpones } else { Extent::Whole };
    Plan { extent, ..machines.plan(job, None, None) }
}

fn offered(context: &Context<'_>, held: &[&str]) -> Result<Updates, Refusal> {
    let name = &context.node.name;
    let updates = updates::of(context.seen).map_err(|why| {
        let hint = format!("repair apt there: kbootstrap exec --on {name} -- apt-get --simulate upgrade");
        Refusal::new(format!("the updates of {name} are unknown: {why}"), hint)
    })?;
    match updates.packages.iter().find(|update| held.contains(&update.name.as_str())) {
        None => Ok(updates),
        Some(update) => Err(Refusal::new(
            format!("the updates would change {}, which has lost its hold", update.name),
            "hold it again: kbootstrap up",
        )),
    }
}

fn keep_confirmed(updates: &mut Updates, boot: &mut Boot, before: &Seen) {
    let planned = updates::of(before).unwrap_or_default();
    updates.packages.retain(|update| planned.unknown || planned.packages.contains(update));
    // If a reboot didn't help, another one won't.
    if !boot::of(before).is_some_and(|old| old.id == boot.id && !old.reasons.is_empty()) {
        boot.reasons.clear();
    }
}

fn job(machines: &Machines<'_>, context: &Context<'_>, updates: &Updates, boot: &Boot) -> Job {
    let (mut job, packages) = (Job { notices: notices(context, updates), ..Job::default() }, &updates.packages);
    let installs = !packages.is_empty() || updates.unfinished;
    // Before apt downloads anything, it wants an interrupted installation finished, which may restart services.
    if !packages.is_empty() && !updates.unfinished {
        job.prepare.push(runs("patch.fetch", "its updates are downloaded", vec![patch::fetch(packages)]));
    }
    let unfinished = updates.unfinished.then(|| "~ finish an interrupted installation".to_owned());
    let change = Change {
        diff: unfinished.into_iter().chain(packages.iter().map(ToString::to_string)).collect(),
        ops: vec![patch::install(packages)],
        disrupts: Some(format!("{} may restart services", counted(packages.len(), "update"))),
    };
    job.inside.push(item(UPDATES.0, UPDATES.1, if installs { Verdict::Change(change) } else { Verdict::Satisfied }));
    if installs || !boot.reasons.is_empty() {
        job.inside.push(machines.reboot(
            context,
            boot,
            if boot.reasons.is_empty() { When::IfNeeded } else { When::Always },
        ));
    }
    job
}

fn notices(context: &Context<'_>, updates: &Updates) -> Vec<Notice> {
    let notice = |text, hint: &str| Notice { node: Some(context.node.name.clone()), text, hint: Some(hint.to_owned()) };
    // Their repository nearly always has a newer patch.
    let of_kubernetes = render::packages::kubernetes(context.spec);
    let kept = updates.kept.iter().map(String::as_str).filter(|name| of_kubernetes.iter().all(|it| it.name != *name));
    let kept = kept.collect::<Vec<_>>().join(", ");
    let kept = (!kept.is_empty()).then(|| {
        let text =
            format!("these updates are left out, because they are held, are phased or would remove a package: {kept}");
        notice(text, "to update the container runtime, set `version` under [runtime], and run `kbootstrap up`")
    });
    let stale = updates.stale.as_ref().map(|why| {
        let hint = if why.contains(context.spec.repository.url.as_str()) {
            "if its key has expired, `kbootstrap up` renews the key or says what to do"
        } else {
            "check apt's sources there"
        };
        notice(format!("updates may be missing, because a package list is outdated: {why}"), hint)
    });
    kept.into_iter().chain(stale).collect()
}
