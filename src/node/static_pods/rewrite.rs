//! Gives one component its wanted manifest, and keeps the last one that worked.

use super::{health::well, manifest::Manifest};
use crate::{
    model::run::{op::Op, plan::Change},
    node::etcd,
    render::static_pods::Component,
    shell,
    step::{Context, op},
};

/// The script waits up to 90 s for the old pod, five minutes for the new one, and five more if it restores the last manifest.
const RESTART_S: u32 = 720 + etcd::guard::GUARD_S;

/// The folder of the last manifests that worked. Each exists until its successor works, too, so that an interrupted run loses
/// nothing.
pub const LAST_GOOD: &str = "/var/lib/kbootstrap/manifests";

pub(super) fn last_good(component: Component) -> String {
    format!("{LAST_GOOD}/{}.yaml", component.name())
}

pub fn has_last_good(context: &Context<'_>, component: Component) -> bool {
    context.seen.has_file(&last_good(component))
}

/// What gives a component its wanted manifest; `None` if it has that. The join handles a missing one.
///
/// # Errors
/// Why the file isn't a manifest.
pub fn mend(context: &Context<'_>, component: Component) -> Result<Option<Change>, String> {
    let Some(text) = context.seen.text(&component.manifest()) else { return Ok(None) };
    let mut manifest = Manifest::read(&text)?;
    let mut diff = manifest.mend(context, component);
    if diff.is_empty() {
        // In any other text, kubeadm wrote it.
        if !has_last_good(context, component) || text != manifest.text() {
            return Ok(None);
        }
        diff.push(format!("~ {}: an interrupted run changed its manifest", component.name()));
    }
    Ok(Some(Change { diff, ops: vec![replace(component, &manifest.text())], ..Change::default() }))
}

/// Writes the manifest and waits until kubelet runs it and the component is healthy.
fn replace(component: Component, text: &str) -> Op {
    let name = component.name();
    let before = match component {
        Component::Etcd => etcd::guard::guard(),
        _ => ":".to_owned(),
    };
    let replace = shell::file(
        include_str!("replace.sh"),
        &[
            ("kb_name", &name),
            ("kb_manifest", &component.manifest()),
            ("kb_good", &last_good(component)),
            ("kb_text", &text),
        ],
    );
    let script =
        [shell::function("kb_before", &before), shell::function("kb_healthy", &well(component)), replace].concat();
    op::node("static-pod.write", format!("restart {name} with the wanted flags"), script, RESTART_S)
        .needs_turn()
        .stops_member_if(component == Component::Etcd)
}
