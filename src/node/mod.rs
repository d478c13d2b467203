//! Kubernetes on one machine: decides when init, join, upgrades, certificates and etcd members are due, and makes their
//! ops.
//!
//! [`reads`] and [`judge`] handle every step of a node, including the general steps in [`step`](crate::step). Ops that need the API
//! are in [`api::ops`](crate::api::ops).

pub mod certificates;
mod cri_dockerd;
pub mod encryption;
pub mod etcd;
mod even;
mod init;
mod join;
mod kubeadm;
mod kubelet;
pub mod kubelet_certificate;
pub mod kubelet_files;
pub mod labels;
pub mod leave;
pub mod metrics;
mod mirrors;
mod node_object;
pub mod patch;
mod pki;
mod policies;
mod promote;
pub mod reboot;
mod register;
pub mod renew;
pub mod restore;
pub mod rotate;
mod schedule;
mod shared;
pub mod static_pods;
pub mod strays;
mod timer;
pub mod upgrade;
pub mod virtual_ip;
pub mod volumes;

pub use etcd::member::LEAVE as ETCD_LEAVE;
pub use pki::DRAFT as PKI_DRAFT;

use crate::{
    model::{
        run::{
            plan::Verdict,
            step::{Action, Step, StepKind},
        },
        state::observe::Read,
    },
    step::{
        Context, assert, block, directory, file, images, modules, packages, probe, repository, script, service, swap,
        sysctls, time,
    },
};

/// What must be read on a node to judge this step.
pub fn reads(step: &Step) -> Vec<Read> {
    match &step.kind {
        StepKind::File(file) => file::reads(file),
        StepKind::Directory(directory) => directory::reads(directory),
        StepKind::Block(block) => block::reads(block),
        StepKind::Packages(packages) => packages::reads(packages),
        StepKind::Repository(repository) => repository::reads(repository),
        StepKind::Service(service) => service::reads(service),
        StepKind::Sysctls(sysctls) => sysctls::reads(sysctls),
        StepKind::Modules(modules) => modules::reads(modules),
        StepKind::SwapOff => swap::reads(),
        StepKind::Time(time) => time::reads(time),
        StepKind::Images(images) => images::reads(images.runtime),
        StepKind::Assert(assert) => assert::reads(*assert),
        // The facts are enough.
        StepKind::Hostname | StepKind::Probe(_) => Vec::new(),
        StepKind::Script(script) => script::reads(&step.id, script),
        StepKind::Action(action) => reads_of_action(*action),
    }
}

/// Judges a step of a node. A step that doesn't apply to this machine ([`Step::only`]) is satisfied, and plans leave it
/// out.
pub fn judge(step: &Step, context: &Context<'_>) -> Verdict {
    if !step.only.fits(&context.seen.facts.os) {
        return Verdict::Satisfied;
    }
    match &step.kind {
        StepKind::File(file) => file::judge(file, context),
        StepKind::Directory(directory) => directory::judge(directory, context),
        StepKind::Block(block) => block::judge(block, context),
        StepKind::Hostname => register::judge_hostname(context),
        StepKind::Packages(packages) => packages::judge(packages, context),
        StepKind::Repository(repository) => repository::judge(repository, context),
        StepKind::Service(service) => service::judge(service, context),
        StepKind::Sysctls(sysctls) => sysctls::judge(sysctls, context),
        StepKind::Modules(modules) => modules::judge(modules, context),
        StepKind::SwapOff => swap::judge(context),
        StepKind::Time(time) => time::judge(time, context),
        StepKind::Images(images) => images::judge(&images.names, context),
        StepKind::Assert(assert) => assert::judge(*assert, context),
        StepKind::Probe(probe) => probe::judge(probe, context),
        StepKind::Script(script) => script::judge(&step.id, &step.title, script, context),
        StepKind::Action(action) => judge_action(*action, context),
    }
}

/// Most actions need no reads of their own: facts and the cluster's state are enough.
fn reads_of_action(action: Action) -> Vec<Read> {
    match action {
        Action::CriDockerd => cri_dockerd::reads(),
        Action::ImageMirrors => mirrors::reads(),
        Action::Pki => pki::reads(),
        Action::EtcdMember => etcd::member::reads(),
        Action::StaticPods => static_pods::reads(),
        Action::KubeletConfig => kubelet::reads(),
        Action::BackupSchedule => schedule::reads(),
        Action::VolumeBackups => volumes::reads(),
        Action::VirtualIp | Action::VirtualIpFree => virtual_ip::reads(),
        _ => Vec::new(),
    }
}

fn judge_action(action: Action, context: &Context<'_>) -> Verdict {
    match action {
        Action::CriDockerd => cri_dockerd::judge(context),
        Action::ImageMirrors => mirrors::judge(context),
        Action::Pki => pki::judge(context),
        Action::EtcdMember => etcd::member::judge(context),
        Action::Encryption => encryption::judge(context),
        Action::KubeadmInit => init::judge(context),
        Action::KubeadmJoin => join::judge(context),
        Action::KubeadmPromote => promote::judge(context),
        Action::StaticPods => static_pods::judge(context),
        Action::KubeletConfig => kubelet::judge(context),
        Action::NodeLabels => labels::judge(context),
        Action::BackupSchedule => schedule::judge(context),
        Action::VolumeBackups => volumes::judge(context),
        Action::VirtualIp => virtual_ip::judge(context),
        Action::VirtualIpFree => virtual_ip::judge_free(context),
        // `judge_cluster` judges the steps of the cluster as a whole.
        Action::ClusterIdentity
        | Action::ClusterConfig
        | Action::Network
        | Action::CorednsSpread
        | Action::Tokens
        | Action::HealthCheck
        | Action::Manifests => Verdict::Satisfied,
    }
}
