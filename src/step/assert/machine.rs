//! Requirements for the operating system and the hardware.

use super::{Context, skip_hint};
use crate::model::{run::plan::Verdict, state::observe::Read};
use crate::render::{
    kernel::{MODULES, modules},
    kubeadm,
};
use crate::shell;
use crate::step::op;

/// Tested operating systems: id and version.
const KNOWN: [(&str, &str); 5] =
    [("debian", "12"), ("debian", "13"), ("ubuntu", "22.04"), ("ubuntu", "24.04"), ("ubuntu", "26.04")];
const ARCHES: [&str; 2] = ["amd64", "arm64"];

/// `systemctl show --value` and transient units with files for their output.
const OLDEST_SYSTEMD: u32 = 240;

const MIB: u64 = 1 << 20;
const GIB: u64 = 1 << 30;

pub fn os(context: &Context<'_>) -> Verdict {
    if context.has_joined() {
        return Verdict::Satisfied;
    }
    let os = &context.seen.facts.os;
    if !KNOWN.contains(&(os.id.as_str(), os.version.as_str())) {
        let known: Vec<String> = KNOWN.iter().map(|(id, version)| format!("{id} {version}")).collect();
        return op::refused(
            format!(
                "{} is not supported; use {}",
                if os.pretty.is_empty() { &os.id } else { &os.pretty },
                known.join(", ")
            ),
            skip_hint("os"),
        );
    }
    if !ARCHES.contains(&os.arch.as_str()) {
        return op::refused(format!("architecture {} is not supported; use amd64 or arm64", os.arch), skip_hint("os"));
    }
    Verdict::Satisfied
}

pub fn systemd(context: &Context<'_>) -> Verdict {
    match context.seen.facts.os.systemd {
        Some(version) if version >= OLDEST_SYSTEMD => Verdict::Satisfied,
        Some(version) => op::refused(
            format!("systemd {version} is too old; kbootstrap needs {OLDEST_SYSTEMD}"),
            "use a newer Debian or Ubuntu",
        ),
        None => op::refused("PID 1 is not systemd", "use a machine or container that runs systemd"),
    }
}

pub fn cgroups(context: &Context<'_>) -> Verdict {
    let version = context.spec.kubernetes();
    if context.seen.facts.os.cgroup_v2 || !version.refuses_cgroup_v1() || kubeadm::allows_cgroup_v1(context.spec) {
        return Verdict::Satisfied;
    }
    op::refused(
        format!("this machine uses cgroup v1, which Kubernetes {version} refuses"),
        "boot it with cgroup v2 (systemd.unified_cgroup_hierarchy=1 on the kernel command line), or set `failCgroupV1 = \
         false` under [override.kubelet]",
    )
}

/// The command that lists missing kernel modules.
const LACKS: &str = ":kernel-lacks";

/// What [`kernel`] needs.
pub fn kernel_reads() -> Vec<Read> {
    let script = shell::file(include_str!("machine/lacks.sh"), &[("kb_modules", &MODULES.join(" "))]);
    vec![Read::Command { id: LACKS.to_owned(), script }]
}

/// Small kernels for VMs don't have all modules.
pub fn kernel(context: &Context<'_>) -> Verdict {
    let lacks = context.seen.output(LACKS).unwrap_or_default();
    let wanted = modules(context.spec);
    let missing: Vec<&str> = lacks.lines().filter(|name| wanted.iter().any(|wanted| wanted == name)).collect();
    if missing.is_empty() {
        return Verdict::Satisfied;
    }
    op::refused(
        format!("this kernel has no module {}", missing.join(", ")),
        "on Ubuntu, run on the machine: sudo apt-get install \"linux-modules-extra-$(uname -r)\"",
    )
}

pub fn memory(context: &Context<'_>) -> Verdict {
    if context.has_joined() {
        return Verdict::Satisfied;
    }
    let least = context.node.role.least_memory();
    let there = context.seen.facts.hardware.memory_bytes;
    if there >= least {
        return Verdict::Satisfied;
    }
    op::refused(
        format!("{} MiB of memory; a {} needs {} MiB", there / MIB, context.node.role, least / MIB),
        "give the machine more memory",
    )
}

pub fn cpus(context: &Context<'_>) -> Verdict {
    let least = context.node.role.least_cpus();
    let there = context.seen.facts.hardware.cpus;
    if there >= least || context.has_joined() {
        return Verdict::Satisfied;
    }
    op::refused(format!("{there} CPU; a {} needs {least}", context.node.role), "add a CPU to the machine")
}

pub fn disk(context: &Context<'_>) -> Verdict {
    if context.has_joined() {
        return Verdict::Satisfied;
    }
    // Packages and images need about 2 GiB on a control plane, and the kubelet evicts pods below 15 % free disk space.
    let least = if context.node.is_control_plane() { 4 * GIB } else { 3 * GIB };
    let disks = &context.seen.facts.disks;
    let Some((mount, disk)) = disks.get_key_value("/var/lib").or_else(|| disks.get_key_value("/")) else {
        return Verdict::Unknown("the disk of /var/lib was not checked".to_owned());
    };
    if disk.free_bytes >= least {
        return Verdict::Satisfied;
    }
    op::refused(
        format!("{mount} has {} MiB free; a {} needs {} MiB", disk.free_bytes / MIB, context.node.role, least / MIB),
        "free some space, or use a larger disk",
    )
}
