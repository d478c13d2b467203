//! An etcd member that runs as a systemd service, on a control plane or on the witness: created together with the
//! others, joined later, restarted with a new configuration, and removed when it's no longer wanted.

use super::{
    certificate, conversion, guard, membership, old_entries,
    service::{RESTART_S, end, restart_text, unit, variables},
    version::{self, Oldest},
};
use crate::{
    model::{
        kubernetes::etcd_version::EtcdVersion,
        run::{
            op::{Excuse, Late, Op},
            plan::{Change, Verdict},
        },
        spec::{etcd::EtcdLayout, node::NodeSpec},
        state::{
            believed,
            live::Cluster,
            observe::{ContentRead, Read},
            trouble::Trouble,
        },
        value::name::NodeName,
    },
    render::{etcd, images, static_pods::Component},
    shell,
    step::{Context, diff, op},
};

/// The kind of the op that removes a member.
pub const LEAVE: &str = "etcd.leave";
/// Includes the time to pull an image.
const INSTALL_S: u32 = 600;
const START_S: u32 = 180;
/// A learner first has to receive all data.
const JOIN_S: u32 = 600;

pub fn reads() -> Vec<Read> {
    vec![
        Read::File { path: etcd::UNIT_PATH.to_owned(), content: ContentRead::Always },
        Read::Unit(EtcdLayout::UNIT.to_owned()),
    ]
}

pub fn judge(context: &Context<'_>) -> Verdict {
    let (spec, node) = (context.spec, context.node);
    if node.is_control_plane() && conversion::is_under_way(spec, context.live(), context.facts) {
        return op::refused(conversion::UNDER_WAY.0, conversion::UNDER_WAY.1);
    }
    // For a cluster that is still being created. Once it runs, `plan::fixed` refuses this.
    if let Some(given) = spec.etcd_given.filter(|given| *given != spec.etcd && node.is_control_plane()) {
        return op::refused(
            format!("the cluster's etcd is {}, but the inventory says {given}", spec.etcd),
            match given {
                EtcdLayout::Service => {
                    "run `kbootstrap etcd convert` to convert it while the cluster keeps running, \
                                        or set `layout = \"stacked\"` in [etcd]"
                }
                EtcdLayout::Stacked => "kbootstrap can't convert it back: set `layout = \"service\"` in [etcd]",
            },
        );
    }
    // A disk that is mounted later would hide the new member's data.
    let there = &context.seen.facts.kubernetes;
    if let Some(disk) = there.etcd_state.unmounted.get(&spec.etcd)
        && spec.is_member(node)
        && there.etcd.is_none()
        && !matches!(context.cluster, Cluster::Unknown { .. })
        && membership::member(context) != membership::Member::Votes
    {
        return op::refused(
            format!("etcd's data belongs on the disk for {disk}, which isn't mounted"),
            "mount it, or remove its line in /etc/fstab or the link to it",
        );
    }
    if spec.etcd != EtcdLayout::Service {
        return Verdict::Satisfied;
    }
    if !spec.is_member(node) {
        let forming = matches!(context.cluster, Cluster::Absent | Cluster::HalfFormed { .. });
        return match context.has_etcd_unit() {
            false => Verdict::Satisfied,
            true if !forming && membership::member(context) == membership::Member::Unknown => nobody_tells(),
            true => leave(context),
        };
    }
    match context.cluster {
        Cluster::Live(_) => in_the_cluster(context),
        _ if stands(context) => sealed(context),
        Cluster::Unknown { reason } => Verdict::Unknown(reason.clone()),
        // A restore starts with a single member. The others join it.
        Cluster::Absent | Cluster::HalfFormed { .. } if is_restoring(context) && !context.leads() => joins(context),
        Cluster::Absent | Cluster::HalfFormed { .. } => forms(context),
    }
}

fn is_restoring(context: &Context<'_>) -> bool {
    believed::restoring(context.spec, context.live(), context.facts).is_some()
}

/// Whether the unit has the wanted content, and is running or waiting for a quorum.
pub(super) fn stands(context: &Context<'_>) -> bool {
    let unit = context.seen.units.get(EtcdLayout::UNIT);
    let runs = unit.is_some_and(|unit| {
        unit.enabled == "enabled" && !unit.needs_reload && matches!(unit.active.as_str(), "active" | "activating")
    });
    runs && context.seen.facts.kubernetes.etcd_state.trouble.is_none()
        && context.seen.has_text(etcd::UNIT_PATH, &etcd::unit(context.spec, context.node))
}

/// Whether the unit differs from the wanted one.
pub(super) fn is_outdated(context: &Context<'_>) -> bool {
    context.has_etcd_unit() && context.spec.is_member(context.node) && !stands(context)
}

/// A running member needs no restart for this, because etcd reads the file only while it has no data.
fn sealed(context: &Context<'_>) -> Verdict {
    let there = &context.seen.facts.kubernetes;
    if there.etcd_state.sealed || !there.etcd_service {
        return Verdict::Satisfied;
    }
    let what = "keep etcd from starting a new cluster without its data";
    let diff = vec![format!("~ {}: never start a new cluster", etcd::START_PATH)];
    op::change(diff, vec![op::node("etcd.seal", what, unit(context) + "kb_seal", op::QUICK_S)])
}

fn in_the_cluster(context: &Context<'_>) -> Verdict {
    let there = &context.seen.facts.kubernetes;
    let data = there.etcd_service;
    let is_damaged = !data || !matches!(there.etcd_state.trouble, None | Some(Trouble::Stopped | Trouble::Crashes(_)));
    match membership::member(context) {
        membership::Member::Votes | membership::Member::Unknown if stands(context) && data => sealed(context),
        // `plan::damage` names the repair. It mustn't be refused because of another damaged member.
        membership::Member::Votes if is_damaged => Verdict::Satisfied,
        membership::Member::Votes if guard::must_wait(context).is_some() => sealed(context),
        membership::Member::Votes => restarts(context),
        membership::Member::Unknown => nobody_tells(),
        membership::Member::None | membership::Member::Learns => joins(context),
    }
}

/// Gives a voting member the wanted unit.
fn restarts(context: &Context<'_>) -> Verdict {
    let (spec, name) = (context.spec, &context.node.name);
    let is_believed = |other: &NodeName| other == name || spec.node(other).is_some_and(NodeSpec::is_control_plane);
    let found = context.seen.text(etcd::UNIT_PATH);
    let tag = found.as_deref().and_then(etcd::tag_of);
    let own = version::running(&context.seen.facts).or_else(|| EtcdVersion::of(tag?));
    let oldest = Oldest::of(context.facts.iter().filter(|(other, _)| is_believed(other)));
    // A member that is down can go back to the version of the others, but can't skip one.
    let refusal = oldest.and_then(|oldest| oldest.too_old(spec).or_else(|| oldest.too_new(spec)));
    if let Some(refusal) = refusal.or_else(|| Oldest { version: own?, node: name }.too_old(spec)) {
        return Verdict::Refused(refusal);
    }
    let mut ops = vec![install(context)];
    if let Some(skip) = own.and_then(|own| old_entries::skip_from(context, own)) {
        // A member that is down needs its old version for that.
        let is_down = context.seen.facts.kubernetes.etcd.is_none();
        ops.extend(tag.filter(|_| is_down).map(|tag| restart(context, &etcd::unit_with(spec, context.node, tag))));
        ops.push(skip);
    }
    let wanted = etcd::unit(spec, context.node);
    ops.push(restart(context, &wanted));
    ops.extend(super::maintenance::make_room(context));
    let mut diff = found.map(|found| diff::lines(&found, &wanted)).unwrap_or_default();
    diff.push(format!("~ {}: restart", EtcdLayout::UNIT));
    Verdict::Change(Change { diff, ops, disrupts: Some(format!("the etcd member on {name} restarts")) })
}

fn nobody_tells() -> Verdict {
    Verdict::Unknown("no control plane's etcd reports its members".to_owned())
}

fn forms(context: &Context<'_>) -> Verdict {
    let alone = is_restoring(context);
    let members = context.spec.members().filter(|node| !alone || node.name == context.node.name);
    let members: Vec<String> = members.map(|node| node.name.to_string()).collect();
    let diff = vec![format!("+ etcd member, one of {}: {}", members.len(), members.join(", "))];
    op::change(diff, vec![install(context), form(context, alone)])
}

fn joins(context: &Context<'_>) -> Verdict {
    let diff = vec![format!("+ etcd member {}", context.node.name)];
    op::change(diff, vec![install(context), join_op(context)])
}

/// Leaves etcd and stops the service.
fn leave(context: &Context<'_>) -> Verdict {
    let name = &context.node.name;
    let script = [
        membership::functions(context),
        shell::function("kb_end", &end()),
        shell::file(include_str!("member/leave.sh"), &[]),
    ]
    .concat();
    let op = op::node(LEAVE, "leave etcd, stop the service and move its data aside", script, START_S);
    Verdict::Change(Change {
        diff: vec![format!("- etcd member {name}, no longer needed")],
        ops: vec![if context.live().is_some() { op.stops_member() } else { op.excused(Excuse::Founding) }],
        disrupts: Some(format!("the etcd member on {name} is removed")),
    })
}

/// Installs the user, the programs and the certificate, unless they already exist.
pub(super) fn install(context: &Context<'_>) -> Op {
    let script = shell::file(
        include_str!("member/install.sh"),
        &[
            ("kb_programs", &etcd::programs(context.spec)),
            ("kb_image", &images::of_component(context.spec, Component::Etcd)),
        ],
    );
    let script = [variables(), shell::function("kb_install_certificate", &certificate::bring()), script].concat();
    let what = "install etcd, its user and its certificate";
    op::node_with("etcd.install", what, script, INSTALL_S, vec![Late::EtcdMember])
}

/// The first start, with the initial members.
fn form(context: &Context<'_>, alone: bool) -> Op {
    let (data, members) = match alone {
        true => {
            (crate::node::restore::before_init(context) + "\n", etcd::initial_cluster(std::iter::once(context.node)))
        }
        false => (String::new(), etcd::initial_cluster(context.spec.members())),
    };
    let start = shell::file(include_str!("member/form.sh"), &[("kb_initial_cluster", &members)]);
    op::node("etcd.start", "start etcd", data + &unit(context) + &start, START_S).excused(Excuse::Founding)
}

/// Joins as a learner and becomes a voter once it has the data. Data of an earlier member on this machine is moved
/// aside.
pub(super) fn join_op(context: &Context<'_>) -> Op {
    let join = shell::file(include_str!("member/join.sh"), &[]);
    let script = membership::functions(context) + &unit(context) + &join;
    op::node("etcd.join", "join etcd as a voting member", script, JOIN_S).stops_member()
}

/// Restarts the member with this unit.
pub(super) fn restart(context: &Context<'_>, unit: &str) -> Op {
    op::node("etcd.restart", "restart etcd with its new configuration", restart_text(context, unit), RESTART_S)
        .stops_member()
}

#[cfg(test)]
mod tests;
