//! The steps of one node.

use super::{Upgrading, is_preparation, item, sources};
use crate::{
    cluster,
    model::{
        kubernetes::version::KubeVersion,
        run::{
            op::{Late, Op},
            plan::{Item, Verdict},
            step::{Action, Assert, Package, Probe, Step, StepKind},
        },
        spec::{etcd::EtcdLayout, node::NodeSpec},
        value::name::NodeName,
    },
    node::{
        etcd, kubelet_certificate, labels, strays,
        upgrade::{self, Etcd, Stage, Verb},
    },
    plan::{
        away::{Away, settle_upgraded},
        build, checked,
        roll::Parts,
        runs,
    },
    render,
    step::{Context, assert, images, op, repository::files},
};

/// The steps of a node after its checks: first the preparations, then the upgrade itself.
pub fn parts(upgrading: &Upgrading, steps: &[Step], context: &Context<'_>, stage: &Stage, from: KubeVersion) -> Parts {
    let judged = build::node_items(steps, context);
    let fitting: Vec<&Step> = steps.iter().filter(|step| step.only.fits(&context.seen.facts.os)).collect();
    let (mut before, mut inside) = (Vec::new(), Vec::new());
    let mut disturbs = false;
    for (step, mut item) in fitting.into_iter().zip(judged) {
        match &step.kind {
            StepKind::Assert(that @ Assert::Cgroups) => {
                item.verdict = assert::judge(*that, &Context { spec: &upgrading.last, ..*context });
            }
            StepKind::Packages(wishes) => item.verdict = upgrade::judge_upgrade(wishes, context),
            // `kubeadm upgrade` writes these files again, so what was seen in them is outdated by then. It leaves
            // an etcd alone that keeps its version.
            StepKind::Action(Action::StaticPods) if !stage.kubeadm => {
                item.verdict = match etcd(upgrading, context.node) {
                    Etcd::Stays => {
                        crate::node::static_pods::judge_only(context, &[render::static_pods::Component::Etcd])
                    }
                    Etcd::Changes | Etcd::Elsewhere => Verdict::Satisfied,
                };
            }
            StepKind::Action(Action::NodeLabels) => item.verdict = labels::judge_keeping_cordon(context),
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
    let cordoned = upgrading.roll.has_cordoned(&context.node.name);
    let packages = to_fetch(steps, context, stage);
    if !stage.is_done() || !packages.is_empty() {
        before.push(fetch(&packages));
    }
    if (!stage.is_done() || disturbs) && upgrading.spec.witness.as_ref() == Some(&context.node.name) {
        let image = render::images::of_component(context.spec, render::static_pods::Component::Etcd);
        before.push(item(
            "upgrade.etcd-image",
            "the image of its etcd member",
            images::judge(&[image.to_string()], context),
        ));
    }
    if !stage.is_done() {
        before.insert(0, sources::probe(upgrading, context));
        if context.node.is_control_plane() {
            let outlive = Verdict::Probe(vec![upgrade::outlive()]);
            before.insert(1, item("upgrade.certificates", "certificates stay valid during the upgrade", outlive));
        }
        if context.node.is_control_plane() && !stage.kubeadm {
            let ops = vec![upgrade::try_flags(context)];
            before.push(runs("upgrade.flags", "the new components accept their flags", ops));
        }
        // Once any part of the cluster has the new version, it's too late for a backup of the old one.
        if context.node.is_control_plane() && !any_begun(upgrading) {
            before.push(backup(context, from));
        }
    }
    // As a service, etcd gets this with its restart.
    if let (Etcd::Changes, Some(op)) = (etcd(upgrading, context.node), etcd::old_entries::skip(context)) {
        before.push(runs("upgrade.etcd-log", "the new etcd can read its log", vec![op]));
    }
    if stage.is_done() && !disturbs && !cordoned {
        before.extend(inside);
        return Parts { prepare: before, ..Parts::default() };
    }
    if context.node.is_control_plane() {
        before.push(checked("upgrade.static-pods", strays::TITLE, strays::refusal(context)));
    }
    Parts { prepare: before, ..window(upgrading, context, stage, inside, disturbs) }
}

/// The steps of a worker that keeps its version for now. It still gets the new kube-proxy and CoreDNS, so it pulls their images.
pub fn behind(upgrading: &Upgrading, steps: &[Step], context: &Context<'_>) -> Parts {
    let is_needed = |step: &&Step| matches!(step.kind, StepKind::Images(_) | StepKind::Probe(Probe::Registry { .. }));
    let mut prepare = Vec::from_iter(sources::probe_later(upgrading, context));
    prepare.extend(build::node_items(&steps.iter().filter(is_needed).cloned().collect::<Vec<_>>(), context));
    // What would refuse its own upgrade, after the control planes have had theirs.
    let last = Context { spec: &upgrading.last, ..*context };
    prepare.extend(steps.iter().filter_map(|step| match step.kind {
        StepKind::Assert(that @ (Assert::Cgroups | Assert::Apt)) => Some(build::item(step, assert::judge(that, &last))),
        _ => None,
    }));
    Parts { prepare, ..Parts::default() }
}

pub fn any_begun(upgrading: &Upgrading) -> bool {
    upgrading.spec.control_planes().any(|node| upgrading.stage(&node.name).is_some_and(Stage::has_begun))
}

/// The steps during a node's turn. On a control plane the servers come first. Its kubelet follows only when the servers
/// of all control planes have the new version. A kubelet must never be newer than an API server that it uses: kubelet
/// 1.31 requests services by a field that API servers of 1.30 don't know, and starts no container until it has them.
/// The last control plane whose servers are upgraded is the first whose kubelet may follow. That happens right away,
/// because its pods restart once more in any case.
fn window(upgrading: &Upgrading, context: &Context<'_>, stage: &Stage, inside: Vec<Item>, disturbs: bool) -> Parts {
    let around = |prefix| Away { spec: upgrading.spec, node: context.node, prefix };
    let (mut tools, mut servers, mut items) = (Vec::new(), Vec::new(), Vec::new());
    let control_plane = context.node.is_control_plane();
    let has_service = upgrading.spec.etcd == EtcdLayout::Service && upgrading.spec.is_member(context.node);
    let last_served = control_plane && serving(upgrading).last() == Some(&context.node.name);
    if !stage.kubeadm && !stage.tools {
        tools.push(runs("upgrade.kubeadm-package", "the new kubeadm package", vec![upgrade::kubeadm_package(context)]));
    }
    if control_plane && !stage.kubeadm {
        let verb = verb(upgrading, &context.node.name);
        if let (Verb::Apply, Some(op)) = (verb, cluster::before_upgrade(upgrading.spec, upgrading.live)) {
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
            vec![upgrade::upgrade(verb, etcd(upgrading, context.node), context)],
        ));
        if !last_served {
            items.push(runs(
                "upgrade.server-healthy",
                "its servers are healthy",
                vec![settle_upgraded(upgrading.spec, &context.node.name, Some(upgrading.target()), None)],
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
        items.push(upgrading.roll.drain(&context.node.name));
    }
    items.extend(inside);
    if has_service && !stage.is_done() {
        // After the playbook's steps, which give the member its new version.
        let ops = vec![etcd::certificate::renew(context, true)];
        items.push(runs("upgrade.etcd-certificate", "its etcd member has a new certificate", ops));
    }
    if !stage.is_done() {
        // kubeadm has just renewed a control plane's other certificates.
        let ops = vec![kubelet_certificate::renew(Late::Kubelet), restart(upgrading, context.node)];
        items.push(runs("upgrade.kubelet", "kubelet runs in its new version", ops));
    }
    let version = control_plane.then_some(upgrading.target());
    let settle = settle_upgraded(upgrading.spec, &context.node.name, version, Some(upgrading.target()));
    items.push(runs("upgrade.healthy", "this node is healthy", vec![settle]));
    if control_plane {
        // Even if everything else is done, an interrupted run may have left the node out of the proxies.
        items.push(around("upgrade.").back());
    }
    items.push(upgrading.roll.uncordon(&context.node.name));
    Parts { prepare: Vec::new(), tools, servers, node: items, drains }
}

/// `apply` if no control plane has finished it yet, `node` on all others.
fn verb(upgrading: &Upgrading, node: &NodeName) -> Verb {
    let control_plane = upgrading.spec.node(node).is_some_and(NodeSpec::is_control_plane);
    let applied = upgrading.nodes.values().any(|known| known.stage.applied);
    let first =
        order(upgrading).into_iter().find(|name| upgrading.spec.node(name).is_some_and(NodeSpec::is_control_plane));
    if control_plane && !applied && first.as_ref() == Some(node) { Verb::Apply } else { Verb::Node }
}

/// The order of the nodes. Those that an interrupted run left unfinished are urgent.
pub fn order(upgrading: &Upgrading) -> Vec<NodeName> {
    upgrading.roll.order(|name| upgrading.stage(name).is_some_and(|stage| stage.has_begun() && !stage.is_done()))
}

/// What `kubeadm upgrade` does with a control plane's etcd.
fn etcd(upgrading: &Upgrading, node: &NodeSpec) -> Etcd {
    match upgrading.spec.etcd {
        EtcdLayout::Service => Etcd::Elsewhere,
        EtcdLayout::Stacked if upgrade::etcd_is_behind(upgrading.spec, &node.name, upgrading.live) => Etcd::Changes,
        EtcdLayout::Stacked => Etcd::Stays,
    }
}

/// Restarts kubelet with its new version. Another minor version re-creates a control plane's static pods.
fn restart(upgrading: &Upgrading, node: &NodeSpec) -> Op {
    let found = upgrading.live.nodes.get(&node.name).and_then(|node| node.kubelet.parse::<KubeVersion>().ok());
    match found.is_some_and(|found| found.minor() != upgrading.target().minor()) && node.is_control_plane() {
        true => upgrade::restart_with_static_pods(upgrading.spec.etcd),
        false => upgrade::restart(),
    }
}

/// The control planes whose servers aren't upgraded yet, in order.
pub fn serving(upgrading: &Upgrading) -> Vec<NodeName> {
    let is_old = |name: &NodeName| upgrading.stage(name).is_some_and(|stage| !stage.kubeadm);
    let is_server = |name: &NodeName| upgrading.spec.node(name).is_some_and(NodeSpec::is_control_plane);
    order(upgrading).into_iter().filter(|name| is_server(name) && is_old(name)).collect()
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
    files::with_local_versions(packages, context)
}

/// Downloads packages before anything is taken out of service for them.
fn fetch(packages: &[Package]) -> Item {
    let (step, title) = ("upgrade.fetch", "packages are downloaded");
    match packages {
        [] => item(step, title, Verdict::Satisfied),
        packages => runs(step, title, vec![upgrade::fetch(packages)]),
    }
}
