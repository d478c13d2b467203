//! The plans that replace a running cluster's CAs with new ones. Pure.
//!
//! The files on the nodes and the objects in the cluster show how far a rotation is: which certificates are trusted
//! where, which key signs, and who signed the existing certificates. So the same command continues an interrupted run,
//! and no phase starts before all nodes have finished the previous one.
//!
//! ```text
//! start     stage     every control plane makes a backup, and gets the new CAs next to the old ones
//!           spread    everything trusts both, the old ones sign: control planes one at a time, workers, the cluster
//! continue  pods      none is older than the trust in the new CA, because most programs load their CAs only once
//!           reissue   the new ones sign, and all certificates are renewed, in the same order
//! finish    pods      as before
//!           distrust  everything trusts only the new ones, in the same order
//!           clean     the old keys are deleted
//! ```

mod clean;
mod member;
mod node;
mod pods;
mod refuse;
mod reissue;
mod spread;
mod stage;
#[cfg(test)]
mod tests;
mod world;

use super::{
    after_preflight, away,
    build::{self},
    item, items_of,
    turn::Turns,
};
use crate::model::{
    run::plan::{Chain, Change, Gate, Notice, Owner, Plan, Verdict},
    spec::cluster::ClusterSpec,
    state::rotation::Trusting,
    value::name::NodeName,
};
use world::World;

/// Everything that the plans are made from.
pub struct Input<'a> {
    /// With the steps for the local proxy, the static pods, and the read of certificates.
    pub base: build::Input<'a>,
    /// The CAs that the cluster's objects trust, or why that is unknown.
    pub trusting: Result<&'a Trusting, &'a str>,
    /// Whether to restart pods that are too old.
    pub restart: bool,
    /// Whether to ignore pods that are too old.
    pub ignore_pods: bool,
}

/// The phase that the command runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    Start,
    Continue,
    Finish,
}

/// A part of a phase. Each has its own plan, which finishes before the next one is made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pass {
    Stage,
    Spread,
    Pods,
    Reissue,
    Distrust,
    Clean,
}

impl Phase {
    /// Its parts in order.
    pub const fn passes(self) -> &'static [Pass] {
        match self {
            Self::Start => &[Pass::Stage, Pass::Spread],
            Self::Continue => &[Pass::Pods, Pass::Reissue],
            Self::Finish => &[Pass::Pods, Pass::Distrust, Pass::Clean],
        }
    }
}

/// The plan of a part of a phase.
pub fn build(phase: Phase, pass: Pass, input: &Input) -> Plan {
    let mut plan = match World::of(input) {
        Ok(world) => match refuse::refusals(&world, phase) {
            refused if refused.is_empty() => match pass {
                Pass::Stage => stage::plan(&world),
                Pass::Spread => spread::plan(&world, spread::Trust::Both),
                Pass::Pods => pods::plan(&world),
                Pass::Reissue => reissue::plan(&world),
                Pass::Distrust => spread::plan(&world, spread::Trust::NewOnly),
                Pass::Clean => clean::plan(&world),
            },
            chains => Plan { chains, ..Plan::default() },
        },
        Err(chains) => Plan { chains, ..Plan::default() },
    };
    after_preflight(&mut plan);
    plan.notices.extend(notice(phase, pass));
    plan
}

fn notice(phase: Phase, pass: Pass) -> Option<Notice> {
    let text = match (phase, pass) {
        (_, Pass::Stage) => {
            "afterwards everything is changed to trust both, one control plane at a time. The old CAs still sign"
        }
        (Phase::Continue, Pass::Pods) => "afterwards the new CAs sign, and all certificates are renewed",
        (Phase::Finish, Pass::Pods | Pass::Distrust) => {
            "from then on, kubeconfigs issued before are refused. Earlier backups have the old CAs"
        }
        _ => return None,
    };
    Some(Notice { node: None, text: text.to_owned(), hint: None })
}

fn change(diff: Vec<String>, ops: Vec<crate::model::run::op::Op>, disrupts: Option<&str>) -> Verdict {
    Verdict::Change(Change { diff, ops, disrupts: disrupts.map(str::to_owned) })
}

/// Control planes one at a time, then workers in batches of a tenth, then the steps of the cluster as a whole.
fn gate(spec: &ClusterSpec, chains: &mut [Chain]) {
    let mut turns = Turns::default();
    for node in spec.control_planes() {
        turns.add(items_of(chains, &node.name), |_| true, Gate::Turn(node.name.clone()));
    }
    let mut workers: Vec<&NodeName> = spec.workers().map(|node| &node.name).collect();
    workers.retain(|name| items_of(chains, name).iter().any(|item| item.verdict.is_change()));
    let at_once = workers.len().div_ceil(10).max(1);
    for (at, name) in workers.into_iter().enumerate() {
        turns.add(items_of(chains, name), |_| true, Gate::Batch(at / at_once));
    }
    let cluster = chains.iter_mut().filter(|chain| chain.owner == Owner::Cluster);
    for item in cluster.flat_map(|chain| &mut chain.items) {
        if item.verdict.is_change() && item.step.as_str() != spread::IDENTITY {
            item.waits.extend(turns.end());
        }
    }
}
