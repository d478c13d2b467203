//! Checks before anything changes: whether there is an upgrade path from the running versions to the wanted one, and
//! whether the cluster is ready for it.

use std::collections::BTreeSet;

use super::{Known, Upgrading, may_stay, way::KUBELET_BEHIND};
use crate::{
    model::{
        kubernetes::{etcd_version::EtcdVersion, release::Release, version::KubeVersion},
        run::plan::{Item, Notice, Refusal},
        value::name::NodeName,
    },
    node::{
        etcd::version::{Oldest, PIN},
        upgrade::pod_version,
    },
    pki,
    plan::{basis::refuse_unlisted, checked, roll::member_fault},
    render,
};

const GIB: u64 = 1 << 30;
const MIB: u64 = 1 << 20;

/// The versions of the API servers.
pub struct Versions {
    /// The oldest: what the cluster is upgraded from.
    pub from: KubeVersion,
    /// By control plane, in the inventory's order. `None` if the static pod is missing.
    servers: Vec<(NodeName, Option<KubeVersion>)>,
}

impl Versions {
    pub fn of(upgrading: &Upgrading) -> Self {
        let servers: Vec<(NodeName, Option<KubeVersion>)> = upgrading
            .spec
            .control_planes()
            .map(|node| (node.name.clone(), pod_version(upgrading.live, &node.name, "kube-apiserver")))
            .collect();
        let oldest = servers.iter().filter_map(|(_, version)| *version).min();
        Self { from: oldest.unwrap_or(upgrading.target()), servers }
    }

    fn newest(&self) -> KubeVersion {
        self.servers.iter().filter_map(|(_, version)| *version).max().unwrap_or(self.from)
    }

    /// Whether an upgrade to this version would skip a minor version.
    fn would_skip(&self, to: KubeVersion) -> bool {
        to.minor() > self.from.minor() + 1
    }

    fn who(&self, version: KubeVersion) -> String {
        let names = self.servers.iter().filter(|(_, its)| *its == Some(version)).map(|(name, _)| name.to_string());
        names.collect::<Vec<_>>().join(", ")
    }
}

/// The check that may fail for a moment after a restart.
pub const ETCD: &str = "upgrade.etcd";

/// Checks of the whole cluster. `drained` are the nodes that the upgrade drains.
pub fn cluster(upgrading: &Upgrading, versions: &Versions, drained: &BTreeSet<NodeName>) -> Vec<Item> {
    let mut all = vec![
        checked("upgrade.version", "there is an upgrade path from the running version", way(upgrading, versions)),
        checked("upgrade.coredns", "kubeadm knows the running CoreDNS version", coredns(upgrading)),
        checked("upgrade.etcd-version", "every etcd member can be upgraded", etcd_version(upgrading, versions)),
        checked("upgrade.ca-rotation", "no CA is being rotated", ca_rotation(upgrading)),
        checked(ETCD, "every etcd member votes and is healthy", etcd(upgrading, drained)),
        checked(
            "upgrade.control-planes",
            "every control plane is in the inventory",
            refuse_unlisted(upgrading.spec, upgrading.live),
        ),
        // Users' scripts know this id. What a budget blocks is a notice.
        checked("upgrade.disruption-budgets", "drains wait for PodDisruptionBudgets", None),
    ];
    all.extend(upgrading.roll.workload_checks(&drained_on_the_way(upgrading, drained)));
    all
}

/// Workers that skip this version are drained later in the same command, and that must not be refused halfway.
fn drained_on_the_way(upgrading: &Upgrading, now: &BTreeSet<NodeName>) -> BTreeSet<NodeName> {
    let later = upgrading.spec.workers().map(|node| &node.name).filter(|name| upgrading.stays_behind(name));
    now.iter().chain(later).cloned().collect()
}

fn refuse(reason: impl Into<String>, hint: impl Into<String>) -> Option<Refusal> {
    Some(Refusal::new(reason, hint))
}

/// Kubernetes' version skew rules: no downgrade, one minor version at a time, from a single version, and no kubelet
/// newer than the API servers.
fn way(upgrading: &Upgrading, versions: &Versions) -> Option<Refusal> {
    let (from, newest, to) = (versions.from, versions.newest(), upgrading.target());
    if let Some((name, _)) = versions.servers.iter().find(|(_, version)| version.is_none()) {
        return refuse(
            format!("the version of {name}'s API server is unknown: its static pod is missing"),
            format!("check {name}: `kubectl -n kube-system get pod kube-apiserver-{name}`"),
        );
    }
    if to < newest {
        return refuse(
            format!(
                "{to} is older than {newest}, which runs on {}: Kubernetes can't be downgraded",
                versions.who(newest)
            ),
            format!("use {newest} or a newer version. To go back, restore an earlier backup"),
        );
    }
    let others = versions.servers.iter().find(|(_, version)| version.is_some_and(|v| v != from && v != to));
    if let Some((name, Some(version))) = others {
        return refuse(
            format!("the API servers have two versions, {from} on {} and {version} on {name}", versions.who(from)),
            format!("finish that upgrade first: `kbootstrap upgrade --to {newest}`"),
        );
    }
    if versions.would_skip(to) {
        return refuse(
            format!("from {from} to {to} is more than one minor version: kubeadm and etcd don't support that"),
            "run `kbootstrap upgrade`: it goes through all versions in between",
        );
    }
    let mut releases = [&upgrading.spec.release].into_iter().chain(upgrading.input.later);
    let unsupported = |to: &Release| upgrading.spec.components.iter().find_map(|one| one.check(to.kubernetes).err());
    if let Some(why) = releases.find_map(unsupported) {
        return refuse(why.message(), why.way_out().unwrap_or_default());
    }
    for (name, node) in &upgrading.live.nodes {
        let Ok(kubelet) = node.kubelet.parse::<KubeVersion>() else { continue };
        if kubelet > newest {
            return refuse(
                format!("the kubelet of {name} ({kubelet}) is newer than every API server ({newest})"),
                format!("install kubelet {newest} on {name}, then run the same command again"),
            );
        }
        if !may_stay(kubelet, to) {
            return refuse(
                format!("the kubelet of {name} ({kubelet}) would be too old for API servers of {to}"),
                format!("upgrade {name} first: a kubelet may be at most {KUBELET_BEHIND} minor versions older"),
            );
        }
    }
    None
}

/// etcd's own rules for upgrades. The table in `model/kubernetes/release.rs` fulfils them, but the inventory may set another version.
fn etcd_version(upgrading: &Upgrading, versions: &Versions) -> Option<Refusal> {
    let (last, tag) = (upgrading.last.kubernetes(), render::images::etcd_tag(&upgrading.last));
    if last.minor() >= 36 && EtcdVersion::of(tag)?.minor < (3, 6) {
        return refuse(
            format!("Kubernetes {last} doesn't work with etcd {tag}"),
            format!("remove or raise that version: {PIN}"),
        );
    }
    // `way` refuses to skip minor versions, and the ones in between bring a newer etcd.
    if versions.would_skip(upgrading.target()) {
        return None;
    }
    Oldest::of(upgrading.nodes.iter().map(|(name, known)| (name, &known.seen.facts)))?.too_old(upgrading.spec)
}

/// The first three numbers of a tag of CoreDNS.
fn numbers(version: &str) -> Option<(u32, u32, u32)> {
    let mut parts = version.trim_start_matches('v').split(['.', '-']).map(|part| part.parse().ok());
    Some((parts.next()??, parts.next()??, parts.next()??))
}

/// kubeadm configures a kube-controller-manager that exits if its CA file has two certificates.
fn ca_rotation(upgrading: &Upgrading) -> Option<Refusal> {
    if upgrading.basis.ca_crt.as_deref().is_some_and(pki::is_bundle) {
        return refuse(
            "the cluster's CAs are being rotated, and kube-controller-manager as kubeadm configures it can't use two",
            "finish the rotation first: `kbootstrap certs rotate-ca`",
        );
    }
    None
}

/// A late patch of the old minor version may ship a CoreDNS that kubeadm in an early patch of the new one doesn't know.
/// It then refuses to upgrade CoreDNS, when half of the upgrade is already done.
fn coredns(upgrading: &Upgrading) -> Option<Refusal> {
    let release = &upgrading.spec.release;
    let known = numbers(release.coredns)?;
    let running = upgrading.live.coredns_replicas().map(|(_, pod)| pod).filter(|pod| !pod.going).map(|pod| pod.tag());
    let newest = running.filter_map(|tag| Some((numbers(tag)?, tag))).max()?;
    if newest.0 <= known {
        return None;
    }
    refuse(
        format!(
            "CoreDNS {} is running, but kubeadm {} knows only versions up to {}: it would stop halfway",
            newest.1, release.kubernetes, release.coredns
        ),
        format!("choose a later patch: `kbootstrap upgrade --to {}`", release.newest_patch()),
    )
}

fn etcd(upgrading: &Upgrading, drained: &BTreeSet<NodeName>) -> Option<Refusal> {
    let mut first = None;
    for node in upgrading.spec.members() {
        let name = &node.name;
        let Some(known) = upgrading.nodes.get(name) else { continue };
        let there = &known.seen.facts.kubernetes;
        if let Some(fault) = member_fault(upgrading.spec, name, there) {
            return Some(fault);
        }
        // etcd 3.6 reads its members from another place than 3.5, where removed ones may have stayed.
        let ids: BTreeSet<&String> =
            there.etcd.iter().flat_map(|etcd| &etcd.members).map(|member| &member.id).collect();
        let (other, theirs) = first.get_or_insert_with(|| (name, ids.clone()));
        if ids != *theirs {
            return refuse(
                format!("the etcd members on {other} and {name} have different member lists"),
                "check etcd on the control planes: `kbootstrap status`",
            );
        }
        if node.is_control_plane() && there.readyz != Some(200) && !has_begun(upgrading, name, known, drained) {
            return refuse(format!("the API server of {name} isn't ready"), "`kbootstrap status` shows what is wrong");
        }
    }
    None
}

/// Checks of one node.
pub fn node(upgrading: &Upgrading, name: &NodeName, known: &Known, drained: &BTreeSet<NodeName>) -> Vec<Item> {
    vec![
        checked("upgrade.node", "this node can be upgraded", fit(upgrading, name, known, drained)),
        checked("upgrade.disk", "space for images, packages and a copy of etcd", room(upgrading, name, known)),
    ]
}

/// Whether a node's upgrade has started. Then an interrupted run may have left it in any state. If Kubernetes is done
/// and the node is only drained for another runtime, a cordon by such a run shows it.
fn has_begun(upgrading: &Upgrading, name: &NodeName, known: &Known, drained: &BTreeSet<NodeName>) -> bool {
    let cordoned = upgrading.roll.has_cordoned(name);
    known.stage.has_begun() && (!known.stage.is_done() || !drained.contains(name) || cordoned)
}

fn fit(upgrading: &Upgrading, name: &NodeName, known: &Known, drained: &BTreeSet<NodeName>) -> Option<Refusal> {
    let Some(node) = upgrading.live.nodes.get(name) else {
        return refuse(
            format!("{name} isn't in the cluster"),
            "all nodes of the inventory must have joined before an upgrade: `kbootstrap up`",
        );
    };
    if !node.ready && !has_begun(upgrading, name, known, drained) {
        let why = node.why.as_deref().map(|why| format!(": {why}")).unwrap_or_default();
        return refuse(
            format!("{name} isn't Ready{why}"),
            "repair it before the upgrade. `kbootstrap status` shows what is wrong",
        );
    }
    None
}

/// Space for new images and packages. On a control plane also for a snapshot, and for the copy that kubeadm makes of
/// all of etcd's data.
fn room(upgrading: &Upgrading, name: &NodeName, known: &Known) -> Option<Refusal> {
    if known.stage.is_done() {
        return None;
    }
    let etcd = known.seen.facts.kubernetes.etcd.as_ref().map_or(0, |etcd| etcd.db_bytes);
    let control_plane = upgrading.spec.node(name).is_some_and(|node| node.is_control_plane());
    let least = if control_plane { 2 * GIB + 3 * etcd } else { GIB };
    let disks = &known.seen.facts.disks;
    let short = disks.iter().find(|(_, disk)| disk.free_bytes < least)?;
    refuse(
        format!(
            "{} MiB are free in {} on {name}, but the upgrade needs {} MiB",
            short.1.free_bytes / MIB,
            short.0,
            least / MIB
        ),
        "free some space (`crictl rmi --prune` removes unused images), or give the machine a larger disk",
    )
}

/// What the operator should know, although nothing is done about it.
pub fn notices(upgrading: &Upgrading, drained: &BTreeSet<NodeName>) -> Vec<Notice> {
    let mut notices = Vec::new();
    let minor = upgrading.last.kubernetes().minor();
    for api in upgrading.input.rolling.deprecated.iter().filter(|api| api.removed_in <= minor) {
        notices.push(Notice {
            node: None,
            text: format!("{} is still in use, but Kubernetes 1.{} no longer has it", api.what, api.removed_in),
            hint: Some("change its clients to a newer version of that API, or they fail after the upgrade".into()),
        });
    }
    let behind = upgrading.spec.workers().filter(|node| upgrading.stays_behind(&node.name)).count();
    if behind > 0 {
        notices.push(Notice {
            node: None,
            text: format!(
                "{behind} of {} workers skip {}, and aren't drained for it",
                upgrading.spec.workers().count(),
                upgrading.target()
            ),
            hint: Some(format!("a kubelet may be {KUBELET_BEHIND} minor versions older than the API servers")),
        });
    }
    notices.extend(upgrading.roll.workload_notices(&drained_on_the_way(upgrading, drained)));
    notices
}
