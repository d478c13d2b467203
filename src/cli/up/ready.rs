//! The end of an `up` that has completed the cluster: what it survives, and how to use it.

use std::path::Path;

use crate::{
    cli::{Format, Output, confirm, kubeconfig::own},
    engine::workflows::up::Ready,
    model::spec::cluster::ClusterSpec,
    ui,
};

/// Shows how to use the cluster. On a terminal, it offers to add the cluster to the user's own kubeconfig, but not with
/// `--yes`, which doesn't allow to write to other places.
pub async fn show(ready: &Ready, inventory: &Path, yes: bool, output: &Output) {
    output.say(&format!("\n{}", ui::ready(&ready.spec)));
    let mut own = own::look(&ready.spec, &ready.admin_conf);
    let asks = !yes && !output.is_quiet() && output.format() == Format::Human && confirm::can_ask();
    if let Ok(found) = &own
        && !found.has_cluster
        && asks
        && confirm::offer(question(&ready.spec, &found.path, inventory)).await
    {
        // All API servers were ready a moment ago.
        own = own::add(&ready.spec, &ready.admin_conf, |_| true, false, output).await;
    }
    if let Err(why) = &own {
        output.say(&format!("note: {why}"));
    }
    if ready.spec.backup.schedule.is_none() {
        let how = "set `recipients` under [backup] in the inventory, and run `kbootstrap backup schedule daily`";
        output.say(&format!("note: there are no scheduled backups yet. To turn them on, {how}."));
    }
    output.say("Next:");
    for command in own::next(&own, &ready.spec.name) {
        output.say(&format!("  {command}"));
    }
}

fn question(spec: &ClusterSpec, kubeconfig: &Path, inventory: &Path) -> String {
    let cluster = confirm::cluster(spec.name.as_str(), spec, inventory);
    format!("{cluster}\nAdd it to {} for kubectl?", kubeconfig.display())
}
