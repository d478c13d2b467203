//! The local volumes of a leaving node, which the cluster loses with it.

use super::View;
use crate::{
    model::run::plan::{Item, Notice},
    plan::item,
    step::op,
};

/// The volumes in one line, if there are any.
fn listed(view: &View<'_>) -> Option<String> {
    let all: Vec<String> = view.leaving.volumes.iter().map(ToString::to_string).collect();
    (!all.is_empty()).then(|| all.join(", "))
}

/// With a dead machine they are lost already, and so they are once the node has left.
fn is_refused(view: &View<'_>) -> bool {
    let terms = view.leaving.terms;
    let is_there = view.node.is_some() || view.seen.is_some_and(|seen| seen.facts.kubernetes.has_state());
    is_there && !terms.dead && !terms.drain.delete_local_data
}

pub(super) fn refusal(view: &View<'_>) -> Option<Item> {
    let volumes = listed(view).filter(|_| is_refused(view))?;
    let refused = op::refused(
        format!("the data of these volumes is on {}: {volumes}", view.name()),
        "copy it elsewhere and delete the volumes, or pass --delete-local-data if that data may be lost",
    );
    Some(item("remove.volumes", "no volume is lost", refused))
}

pub(super) fn notice(view: &View<'_>) -> Option<Notice> {
    let (name, volumes) = (view.name(), listed(view).filter(|_| !is_refused(view))?);
    let text = match view.leaving.terms.dead {
        true => format!("the data of these volumes is lost with {name}: {volumes}"),
        false => format!("the data of these volumes stays on the disks of {name}'s machine: {volumes}"),
    };
    let hint = match view.leaving.input.spec.backup.volumes {
        Some(_) => "afterwards, run `kbootstrap volume restore`: until then, their pods can't start",
        None => {
            "unless the node joins again with the same disks, delete these volumes and their claims: until then, their pods \
             can't start"
        }
    };
    Some(Notice { node: None, text, hint: Some(hint.to_owned()) })
}
