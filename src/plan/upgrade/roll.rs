//! The steps of one node.

use super::{Roll, gates::Parts, is_preparation, item};
use crate::{
    cluster,
    model::{
        cluster::ClusterSpec,
        etcd::EtcdLayout,
        name::NodeName,
        node::NodeSpec,
        op::{ClusterOp, Late, Op},
        plan::{Change, Item, Verdict},
        release::Release,
        step::{Action, Assert, Package, Step, StepKind},
        version::KubeVersion,
    },
    node::{
        etcd_certificate, kubelet_certificate,
        upgrade::{self, Etcd, Stage, Verb},
    },
    plan::{
        away::{Away, settle_upgraded},
        build, runs,
    },
    render,
    step::{Context, assert, op},
};

/// The steps of a node after its checks: first the preparations, then the upgrade itself.
pub fn parts(roll: &Roll, steps: &[Step], context: &Context<'_>, stage: &Stage, from: KubeVersion) -> Parts {
    let judged = build::node_items(steps, context);
    let fitting: Vec<&Step> = steps.iter().filter(|step| step.only.fits(&context.seen.facts.os)).collect();
    let (mut before, mut inside) = (Vec::new(), Vec::new());
    let mut disturbs = false;
    for (step, mut item) in fitting.into_iter().zip(judged) {
        match &step.kind {
            StepKind::Assert(that @ Assert::Cgroups) => {
                item.verdict = assert::judge(*that, &Context { spec: &roll.last, ..*context });
            }
            StepKind::Packages(wishes) => item.verdict = upgrade::judge_upgrade(wishes, context),
            // `kubeadm upgrade` writes these files again, so what was seen in them is outdated by then. It leaves
            // an etcd alone that keeps its version.
            StepKind::Action(Action::StaticPods) if !stage.kubeadm => {
                item.verdict = match etcd(roll, context.node) {
                    Etcd::Stays => {
                        crate::node::static_pods::judge_only(context, &[render::static_pods::Component::Etcd])
                    }
                    Etcd::Changes | Etcd::Elsewhere => Verdict::Satisfied,
                };
            }
            StepKind::Action(Action::Encryption) if item.verdict.is_change() => {
                item.verdict = op::refused(
                    "the encryption keys for Secrets must change too, which isn't possible during an upgrade",
                    "run `kbootstrap up` with the current version first, then upgrade",
                );
            }
            StepKind::Action(Action::KubeadmInit | Action::KubeadmJoin | Action::KubeadmPromote)
                if item.verdict.is_change() =>
            {
                item.verdict = op::refused(
                    format!("{} hasn't completely joined the cluster", context.node.name),
                    "finish that first: `kbootstrap up`",
                );
            }
            _ => {}
        }
        if let Verdict::Change(change) = &mut item.verdict {
            if !stage.is_done() && matches!(step.kind, StepKind::Action(Action::KubeletConfig)) {
                // kubelet restarts later anyway, with the new version.
                change.ops.retain(|op| *op != upgrade::restart());
            }
            // This happens while the node is drained, and the drain is the actual disruption.
            disturbs |= change.disrupts.take().is_some();
        }
        if is_preparation(step) { before.push(item) } else { inside.push(item) }
    }
    let cordoned = roll.live.nodes.get(&context.node.name).is_some_and(|node| node.cordoned);
    let packages = to_fetch(steps, context, stage);
    if !stage.is_done() || !packages.is_empty() {
        before.push(fetch(&packages));
    }
    if !stage.is_done() {
        before.insert(0, probe(roll, context));
        if context.node.is_control_plane() {
            let outlive = Verdict::Probe(vec![upgrade::outlive()]);
            before.insert(1, item("upgrade.certificates", "certificates stay valid during the upgrade", outlive));
        }
        if context.node.is_control_plane() && !stage.kubeadm {
            let ops = vec![upgrade::try_flags(context)];
            before.push(runs("upgrade.flags", "the new components accept their flags", ops));
        }
        // Once any part of the cluster has the new version, it's too late for a backup of the old one.
        if context.node.is_control_plane() && !any_begun(roll) {
            before.push(backup(context, from));
        }
    }
    if stage.is_done() && !disturbs && !cordoned {
        before.extend(inside);
        return Parts { prepare: before, ..Parts::default() };
    }
    Parts { prepare: before, ..window(roll, context, stage, inside, disturbs) }
}

pub fn any_begun(roll: &Roll) -> bool {
    roll.spec.control_planes().any(|node| roll.stage(&node.name).is_some_and(Stage::has_begun))
}

/// The steps during a node's turn. On a control plane the servers come first. Its kubelet follows only when the servers
/// of all control planes have the new version. A kubelet must never be newer than an API server that it uses: kubelet
/// 1.31 requests services by a field that API servers of 1.30 don't know, and starts no container until it has them.
/// The last control plane whose servers are upgraded is the first whose kubelet may follow. That happens right away,
/// because its pods restart once more in any case.
fn window(roll: &Roll, context: &Context<'_>, stage: &Stage, inside: Vec<Item>, disturbs: bool) -> Parts {
    let around = |prefix| Away { spec: roll.spec, node: context.node, prefix };
    let (mut tools, mut servers, mut items) = (Vec::new(), Vec::new(), Vec::new());
    let control_plane = context.node.is_control_plane();
    let has_service = roll.spec.etcd == EtcdLayout::Service && roll.spec.is_member(context.node);
    let last_served = control_plane && serving(roll).last() == Some(&context.node.name);
    if !stage.kubeadm && !stage.tools {
        tools.push(runs("upgrade.kubeadm-package", "the new kubeadm package", vec![upgrade::kubeadm_package(context)]));
    }
    if control_plane && !stage.kubeadm {
        let verb = verb(roll, &context.node.name);
        if let (Verb::Apply, Some(op)) = (verb, cluster::before_upgrade(roll.spec, roll.live)) {
            items.push(runs("upgrade.config", "kubeadm's configuration has the new images and flags", vec![op]));
        }
        items.extend(around(if last_served { "upgrade." } else { "upgrade.server-" }).away());
        if has_service {
            let ops = vec![upgrade::renew_etcd_client(context)];
            items.push(runs("upgrade.etcd-client", "its API server has a new certificate for etcd", ops));
        }
        items.push(runs(
            "upgrade.kubeadm",
            "kubeadm upgrade",
            vec![upgrade::upgrade(verb, etcd(roll, context.node), context)],
        ));
        if !last_served {
            items.push(runs(
                "upgrade.server-healthy",
                "its servers are healthy",
                vec![settle_upgraded(roll.spec, &context.node.name, Some(roll.target()), None)],
            ));
            items.push(around("upgrade.server-").back());
            servers = std::mem::take(&mut items);
        }
    }
    let drains = !stage.is_done() || disturbs;
    if !control_plane && !stage.kubeadm {
        items.push(runs(
            "upgrade.kubeadm",
            "kubeadm upgrade",
            vec![upgrade::upgrade(Verb::Node, Etcd::Elsewhere, context)],
        ));
    }
    if drains {
        if control_plane && !last_served {
            // The new kubelet restarts its static pods.
            items.extend(around("upgrade.").away());
        }
        items.push(drain(roll, &context.node.name));
    }
    items.extend(inside);
    if has_service && !stage.is_done() {
        // After the playbook's steps, which install the version of etcd that the member restarts with.
        let ops = vec![etcd_certificate::renew(context, true)];
        items.push(runs("upgrade.etcd-certificate", "its etcd member has a new certificate", ops));
    }
    if !stage.is_done() {
        // kubeadm has just renewed a control plane's other certificates.
        let ops = vec![kubelet_certificate::renew(Late::Kubelet), restart(roll, context.node)];
        items.push(runs("upgrade.kubelet", "kubelet runs in its new version", ops));
    }
    let version = control_plane.then_some(roll.target());
    let settle = settle_upgraded(roll.spec, &context.node.name, version, Some(roll.target()));
    items.push(runs("upgrade.healthy", "this node is healthy", vec![settle]));
    if control_plane {
        // Even if everything else is done, an interrupted run may have left the node out of the proxies.
        items.push(around("upgrade.").back());
    }
    let uncordon = ClusterOp::Uncordon { node: context.node.name.clone() };
    let what = format!("uncordon {}", context.node.name);
    items.push(runs(
        "upgrade.uncordon",
        "it accepts pods again",
        vec![op::cluster("node.uncordon", what, uncordon, 60)],
    ));
    Parts { prepare: Vec::new(), tools, servers, node: items, drains }
}

fn drain(roll: &Roll, node: &NodeName) -> Item {
    let policy = roll.input.terms.drain;
    let cordon = ClusterOp::Cordon { node: node.clone() };
    let drain = ClusterOp::Drain { node: node.clone(), returns: true, policy };
    let ops = vec![
        op::cluster("node.cordon", format!("cordon {node}"), cordon, 60),
        op::cluster("node.drain", format!("drain {node}"), drain, policy.timeout.seconds()).needs_turn(),
    ];
    let disrupts = Some("its pods are evicted, and it is out of service for a minute or two".to_owned());
    item("upgrade.drain", "its pods run elsewhere", Verdict::Change(Change { diff: vec![], ops, disrupts }))
}

/// `apply` if no control plane has finished it yet, `node` on all others.
fn verb(roll: &Roll, node: &NodeName) -> Verb {
    let control_plane = roll.spec.node(node).is_some_and(NodeSpec::is_control_plane);
    let applied = roll.nodes.values().any(|known| known.stage.applied);
    let first = order(roll).into_iter().find(|name| roll.spec.node(name).is_some_and(NodeSpec::is_control_plane));
    if control_plane && !applied && first.as_ref() == Some(node) { Verb::Apply } else { Verb::Node }
}

/// The order of the nodes: control planes before workers. In both groups, nodes that an interrupted run left unfinished
/// come first, and the rest follows the inventory's order.
pub fn order(roll: &Roll) -> Vec<NodeName> {
    let mut nodes: Vec<&NodeSpec> = roll.spec.nodes.iter().collect();
    let in_between = |node: &NodeSpec| {
        let begun = roll.stage(&node.name).is_some_and(|stage| stage.has_begun() && !stage.is_done());
        begun || roll.live.nodes.get(&node.name).is_some_and(|node| node.cordoned)
    };
    nodes.sort_by_key(|node| (!node.is_control_plane(), !in_between(node)));
    nodes.into_iter().map(|node| node.name.clone()).collect()
}

/// What `kubeadm upgrade` does with a control plane's etcd.
fn etcd(roll: &Roll, node: &NodeSpec) -> Etcd {
    match roll.spec.etcd {
        EtcdLayout::Service => Etcd::Elsewhere,
        EtcdLayout::Stacked if upgrade::etcd_is_behind(roll.spec, &node.name, roll.live) => Etcd::Changes,
        EtcdLayout::Stacked => Etcd::Stays,
    }
}

/// Restarts kubelet with its new version. Another minor version re-creates a control plane's static pods.
fn restart(roll: &Roll, node: &NodeSpec) -> Op {
    let found = roll.live.nodes.get(&node.name).and_then(|node| node.kubelet.parse::<KubeVersion>().ok());
    match found.is_some_and(|found| found.minor() != roll.target().minor()) && node.is_control_plane() {
        true => upgrade::restart_with_static_pods(roll.spec.etcd),
        false => upgrade::restart(),
    }
}

/// The control planes whose servers aren't upgraded yet, in order.
pub fn serving(roll: &Roll) -> Vec<NodeName> {
    let is_old = |name: &NodeName| roll.stage(name).is_some_and(|stage| !stage.kubeadm);
    let is_server = |name: &NodeName| roll.spec.node(name).is_some_and(NodeSpec::is_control_plane);
    order(roll).into_iter().filter(|name| is_server(name) && is_old(name)).collect()
}

fn probe(roll: &Roll, context: &Context<'_>) -> Item {
    let mut ops = vec![upgrade::offered(roll.spec)];
    // All nodes use the same repository.
    if context.leads() {
        let offered =
            |release: &Release| upgrade::offered(&ClusterSpec { release: release.clone(), ..roll.spec.clone() });
        ops.extend(roll.input.later.iter().map(offered));
    }
    item("upgrade.packages", "the repository has the version", Verdict::Probe(ops))
}

fn backup(context: &Context<'_>, from: KubeVersion) -> Item {
    let ops = vec![upgrade::backup(from, context.spec.kubernetes(), context)];
    runs("upgrade.backup", "a backup of this control plane", ops)
}

/// Packages that need another version than the installed one: those of Kubernetes, and others that the node's pods
/// depend on.
fn to_fetch(steps: &[Step], context: &Context<'_>, stage: &Stage) -> Vec<Package> {
    let mut packages = if stage.package { Vec::new() } else { render::packages::kubernetes(context.spec) };
    for step in steps {
        let StepKind::Packages(wishes) = &step.kind else { continue };
        for package in upgrade::changed_installed(wishes, context.seen) {
            if packages.iter().all(|other| other.name != package.name) {
                packages.push(package.clone());
            }
        }
    }
    packages
}

/// Downloads packages before anything is taken out of service for them.
fn fetch(packages: &[Package]) -> Item {
    let (step, title) = ("upgrade.fetch", "packages are downloaded");
    match packages {
        [] => item(step, title, Verdict::Satisfied),
        packages => runs(step, title, vec![upgrade::fetch(packages)]),
    }
}
