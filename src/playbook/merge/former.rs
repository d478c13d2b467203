//! Keeps playbooks working that were written for earlier releases.

use crate::{
    model::{former, run::step::StepId},
    playbook::{Playbook, files},
};

/// Built-in stages and steps that the first release didn't have. Users may have chosen the same ids.
const LATER: &[&str] = &[
    "cluster.health-check",
    "endpoint.format",
    "endpoint.virtual-ip",
    "firewall",
    "firewall.script",
    "firewall.service",
    "firewall.unit",
    "kubernetes.control-plane",
    "kubernetes.images",
    "kubernetes.volume-backups",
    "monitoring",
    "monitoring.script",
    "monitoring.service",
    "monitoring.unit",
    "os.hostname",
    "os.pod-routes",
    "packages.proxy",
    "packages.virtual-ip",
    "packages.volume-backups",
    "platform",
    "platform.manifests",
    "preflight.apparmor",
    "preflight.apt",
    "preflight.cgroups",
    "preflight.connections",
    "preflight.dns",
    "preflight.kernel",
    "preflight.mtu",
    "preflight.networks",
    "preflight.other-kubernetes",
    "preflight.virtual-ip",
    "runtime.cri-dockerd",
    "runtime.cri-dockerd-own",
    "runtime.cri-dockerd-program",
    "runtime.cri-dockerd-unit",
    "runtime.docker",
    "runtime.docker-config",
    "runtime.docker-proxy",
    "runtime.mirrors",
    "runtime.proxy",
    "shared-storage",
    "shared-storage.initiator",
    "shared-storage.iscsid",
    "shared-storage.modules",
    "shared-storage.modules-at-boot",
    "shared-storage.multipath",
    "shared-storage.packages",
    "shared-storage.rpcbind",
    "shared-storage.rpcbind-socket",
];

/// Today's id of the step that a playbook names.
pub fn step_id<'a>(playbook: &Playbook, id: &'a str) -> &'a str {
    former::renamed_step(id).filter(|_| playbook.step(id).is_none()).unwrap_or(id)
}

/// The same for `before` and `after`. The host name is set in another stage now, so the check in its place stands in.
pub fn neighbour_id<'a>(playbook: &Playbook, id: &'a str) -> &'a str {
    match step_id(playbook, id) {
        "os.hostname" if id == "preflight.hostname" => "preflight.cgroups",
        now => now,
    }
}

/// Renames a later built-in stage, if the user defines one with its id.
pub fn free_stage(playbook: &mut Playbook, id: &str) {
    let new = format!("built-in-{id}");
    if !LATER.contains(&id) || playbook.stages.iter().any(|stage| stage.id == new) {
        return;
    }
    let stages = playbook.stages.iter_mut().map(|stage| &mut stage.id);
    let of_steps = playbook.steps.iter_mut().map(|step| &mut step.stage);
    stages.chain(of_steps).filter(|stage| *stage == id).for_each(|stage| stage.clone_from(&new));
}

/// Renames a later built-in step, if the user defines one with its id.
pub fn free_step(playbook: &mut Playbook, id: &str) {
    if !LATER.contains(&id) {
        return;
    }
    let is_built_in = |file: &str| files().iter().any(|(name, _)| name == file);
    for step in playbook.steps.iter_mut().filter(|step| step.id.as_str() == id && is_built_in(&step.file)) {
        step.id = StepId::new(id.replacen('.', ".built-in-", 1));
    }
}
