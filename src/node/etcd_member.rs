//! An etcd member that runs as a systemd service, on a control plane or on the witness: created together with the
//! others, joined later, restarted with a new configuration, and removed when it's no longer wanted.

use super::{etcd_certificate, etcd_membership, etcd_takeover};
use crate::{
    model::{
        believed,
        etcd::EtcdLayout,
        live::Cluster,
        observe::{ContentRead, Read},
        op::{Excuse, Late, Op},
        plan::{Change, Verdict},
    },
    render::{etcd, identity, images, static_pods::Component},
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
    if node.is_control_plane() && etcd_takeover::is_under_way(spec, context.live(), context.facts) {
        return op::refused(etcd_takeover::UNDER_WAY.0, etcd_takeover::UNDER_WAY.1);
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
    if spec.etcd != EtcdLayout::Service {
        return Verdict::Satisfied;
    }
    if !spec.is_member(node) {
        let forming = matches!(context.cluster, Cluster::Absent | Cluster::HalfFormed { .. });
        return match context.has_etcd_unit() {
            false => Verdict::Satisfied,
            true if !forming && etcd_membership::member(context) == etcd_membership::Member::Unknown => nobody_tells(),
            true => leave(context),
        };
    }
    match context.cluster {
        Cluster::Live(_) => in_the_cluster(context),
        _ if stands(context) => Verdict::Satisfied,
        Cluster::Unknown { reason } => Verdict::Unknown(reason.clone()),
        // A restore starts with a single member. The others join it.
        Cluster::Absent | Cluster::HalfFormed { .. } if is_restoring(context) && !context.leads() => joins(context),
        Cluster::Absent | Cluster::HalfFormed { .. } => forms(context),
    }
}

fn is_restoring(context: &Context<'_>) -> bool {
    believed::restoring(context.spec, context.live(), context.facts).is_some()
}

/// Whether the unit has the wanted content and is running.
pub(super) fn stands(context: &Context<'_>) -> bool {
    let unit = context.seen.units.get(EtcdLayout::UNIT);
    let runs = unit.is_some_and(|unit| {
        unit.enabled == "enabled" && !unit.needs_reload && matches!(unit.active.as_str(), "active" | "activating")
    });
    runs && context.seen.has_text(etcd::UNIT_PATH, &etcd::unit(context.spec, context.node))
}

fn in_the_cluster(context: &Context<'_>) -> Verdict {
    let (name, data) = (&context.node.name, context.seen.facts.kubernetes.etcd_service);
    match etcd_membership::member(context) {
        etcd_membership::Member::Votes | etcd_membership::Member::Unknown if stands(context) && data => {
            Verdict::Satisfied
        }
        etcd_membership::Member::Votes if data => {
            let wanted = etcd::unit(context.spec, context.node);
            let found = context.seen.text(etcd::UNIT_PATH);
            let mut diff = found.map(|found| diff::lines(&found, &wanted)).unwrap_or_default();
            diff.push(format!("~ {}: restart", EtcdLayout::UNIT));
            Verdict::Change(Change {
                diff,
                ops: vec![install(context), restart(context)],
                disrupts: Some(format!("the etcd member on {name} restarts")),
            })
        }
        etcd_membership::Member::Votes => op::refused(
            format!("{name} is a voting etcd member, but its etcd data is gone"),
            format!(
                "remove the member and let it join again, with `kbootstrap node replace` or `node remove --dead` for \
                 {name}"
            ),
        ),
        etcd_membership::Member::Unknown => nobody_tells(),
        etcd_membership::Member::None | etcd_membership::Member::Learns => joins(context),
    }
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
        etcd_membership::functions(context),
        shell::function("kb_end", &end()),
        shell::file(include_str!("etcd_member/leave.sh"), &[]),
    ]
    .concat();
    let op = op::node(LEAVE, "leave etcd, stop the service and move its data aside", script, START_S);
    Verdict::Change(Change {
        diff: vec![format!("- etcd member {name}, no longer needed")],
        ops: vec![if context.live().is_some() { op.stops_member() } else { op.excused(Excuse::Founding) }],
        disrupts: Some(format!("the etcd member on {name} is removed")),
    })
}

/// Shell variables with the service's unit, files and user, for all scripts about it.
pub(super) fn variables() -> String {
    shell::assign(&[
        ("kb_service", &EtcdLayout::UNIT),
        ("kb_service_file", &etcd::UNIT_PATH),
        ("kb_service_start", &etcd::START_PATH),
        ("kb_service_data", &EtcdLayout::Service.data_folder()),
        ("kb_service_pki", &EtcdLayout::SERVICE_FOLDER),
        ("kb_service_user", &etcd::USER),
    ])
}

/// Shell code that stops the service for good and moves its data to `$kb_aside/etcd`.
pub fn end() -> String {
    variables() + &shell::file(include_str!("etcd_member/end.sh"), &[("kb_all_programs", &etcd::PROGRAMS)])
}

/// Installs the user, the programs and the certificate, unless they already exist.
pub(super) fn install(context: &Context<'_>) -> Op {
    let script = shell::file(
        include_str!("etcd_member/install.sh"),
        &[
            ("kb_programs", &etcd::programs(context.spec)),
            ("kb_image", &images::of_component(context.spec, Component::Etcd)),
        ],
    );
    let script = [variables(), shell::function("kb_install_certificate", &etcd_certificate::bring()), script].concat();
    let what = "install etcd, its user and its certificate";
    op::node_with("etcd.install", what, script, INSTALL_S, vec![Late::EtcdMember])
}

/// The [`variables`], and shell functions that write the unit file (`kb_put_unit`) and the parameters of the first start
/// (`kb_put_start`).
pub(super) fn unit(context: &Context<'_>) -> String {
    let functions = shell::file(
        include_str!("etcd_member/unit.sh"),
        &[("kb_unit", &etcd::unit(context.spec, context.node)), ("kb_identity_file", &identity::PATH)],
    );
    variables() + &functions + "\n"
}

/// The first start, with the initial members.
fn form(context: &Context<'_>, alone: bool) -> Op {
    let (data, members) = match alone {
        true => (super::restore::before_init(context) + "\n", etcd::initial_cluster(std::iter::once(context.node))),
        false => (String::new(), etcd::initial_cluster(context.spec.members())),
    };
    let start = shell::file(include_str!("etcd_member/form.sh"), &[("kb_initial_cluster", &members)]);
    op::node("etcd.start", "start etcd", data + &unit(context) + &start, START_S).excused(Excuse::Founding)
}

/// Joins as a learner and becomes a voter once it has the data. Data of an earlier member on this machine is moved
/// aside.
fn join_op(context: &Context<'_>) -> Op {
    let join = shell::file(include_str!("etcd_member/join.sh"), &[]);
    let script = etcd_membership::functions(context) + &unit(context) + &join;
    op::node("etcd.join", "join etcd as a voting member", script, JOIN_S).stops_member()
}

fn restart(context: &Context<'_>) -> Op {
    op::node("etcd.restart", "restart etcd with its new configuration", restart_text(context), START_S).stops_member()
}

/// Shell code that moves the leadership to another member, restarts this one, and waits until all are healthy.
pub fn restart_text(context: &Context<'_>) -> String {
    let restart = shell::file(include_str!("etcd_member/restart.sh"), &[]);
    etcd_membership::step_down(context) + &unit(context) + &restart
}

/// The shell function `kb_await_member`, which waits until this machine's member is healthy.
pub(super) fn healthy() -> String {
    let functions = shell::file(
        include_str!("etcd_member/healthy.sh"),
        &[("kb_service", &EtcdLayout::UNIT), ("kb_member", &EtcdLayout::local_url())],
    );
    etcd::credentials(EtcdLayout::Service) + &functions + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::{facts::EtcdMember, observe::UnitSeen},
        step::testing::{World, change, kinds, reason},
    };

    /// Two control planes and a worker with the witness.
    fn service(mut world: World) -> World {
        world.spec.nodes.retain(|node| node.name.as_str() != "cp3");
        world.spec.etcd = EtcdLayout::Service;
        world.spec.witness = Some("w1".parse().unwrap());
        if let Cluster::Live(_) = &world.cluster {
            let members = ["cp1", "cp2", "w1"].map(|name| EtcdMember {
                id: name.into(),
                name: name.into(),
                peer_urls: vec![etcd::peer_url(world.spec.node(&name.parse().unwrap()).unwrap())],
                learner: false,
            });
            world.etcd_mut().members = members.into();
        }
        world
    }

    /// Sets the state that the step leaves when it's done.
    fn set_running(world: &mut World, node: &str) {
        let text = etcd::unit(&world.spec, world.spec.node(&node.parse().unwrap()).unwrap());
        world.file(etcd::UNIT_PATH, &text);
        let unit = UnitSeen { active: "active".into(), enabled: "enabled".into(), ..UnitSeen::default() };
        world.seen.units.insert(EtcdLayout::UNIT.into(), unit);
        world.seen.facts.kubernetes.etcd_service = true;
    }

    #[test]
    fn all_members_start_at_once() {
        let world = service(World::bare());
        for node in ["cp1", "cp2", "w1"] {
            let form = change(world.judge(node, judge));
            assert_eq!(
                (kinds(&form), form.late()),
                (vec!["etcd.install", "etcd.start"], vec![Late::EtcdMember]),
                "{node}"
            );
            assert_eq!(form.diff, ["+ etcd member, one of 3: cp1, cp2, w1"]);
        }
        let mut stacked = World::bare();
        assert!(matches!(stacked.judge("cp1", judge), Verdict::Satisfied));
        stacked.spec.etcd = EtcdLayout::Service;
        assert!(matches!(stacked.judge("w1", judge), Verdict::Satisfied), "three members are enough");
    }

    #[test]
    fn only_changed_members_restart() {
        let mut world = service(World::live("w1"));
        set_running(&mut world, "w1");
        assert!(matches!(world.judge("w1", judge), Verdict::Satisfied));
        world.seen.units.get_mut(EtcdLayout::UNIT).unwrap().active = "failed".into();
        let restart = change(world.judge("w1", judge));
        assert_eq!(kinds(&restart), ["etcd.install", "etcd.restart"]);
        assert!(restart.disrupts.is_some());
        world.seen.facts.kubernetes.etcd_service = false;
        assert_eq!(reason(world.judge("w1", judge)), "w1 is a voting etcd member, but its etcd data is gone");
    }

    #[test]
    fn new_member_joins_a_running_cluster() {
        let mut world = service(World::live("w1"));
        world.etcd_mut().members.pop();
        assert_eq!(kinds(&change(world.judge("w1", judge))), ["etcd.install", "etcd.join"]);
        world.facts.clear();
        assert!(matches!(world.judge("w1", judge), Verdict::Unknown(_)));
    }

    #[test]
    fn unneeded_witness_leaves() {
        let mut world = service(World::live("w1"));
        set_running(&mut world, "w1");
        world.spec.witness = None;
        assert_eq!(kinds(&change(world.judge("w1", judge))), [LEAVE]);
        world.facts.clear();
        assert!(matches!(world.judge("w1", judge), Verdict::Unknown(_)), "it may be the witness");
    }

    #[test]
    fn member_list_of_a_worker_is_ignored() {
        let mut world = service(World::live("w1"));
        let facts = world.facts.remove(&"cp1".parse().unwrap()).unwrap();
        world.facts.insert("w1".parse().unwrap(), facts);
        assert!(matches!(world.judge("w1", judge), Verdict::Unknown(_)));
    }

    #[test]
    fn layout_of_a_running_cluster_cannot_change() {
        let mut world = World::live("cp1");
        world.spec.etcd_given = Some(EtcdLayout::Service);
        assert_eq!(reason(world.judge("cp1", judge)), "the cluster's etcd is stacked, but the inventory says service");
    }
}
