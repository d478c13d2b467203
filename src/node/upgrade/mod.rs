//! Brings one node to another version of Kubernetes: what is read from it, and the ops. `plan::upgrade` decides the
//! order of the nodes, and what happens before and after these ops.

mod backup;
mod certificates;
mod flags;
mod kubeadm;
mod kubelet;
mod packages;
mod stamp;

pub use backup::{FOLDER, backup, keep};
pub use certificates::{outlive, renew_etcd_client};
pub use flags::try_flags;
pub use kubeadm::{Etcd, Verb, upgrade};
pub use kubelet::{RESTART, restart, restart_with_static_pods};
pub use packages::{fetch, kubeadm_package, offered};

pub use crate::step::packages::{changed_installed, judge_upgrade};

use crate::{
    model::{
        kubernetes::version::KubeVersion,
        spec::{cluster::ClusterSpec, node::NodeSpec},
        state::{
            live::Live,
            observe::{ContentRead, Read, Seen},
        },
        value::name::NodeName,
    },
    render,
    step::Context,
};
use kubeadm::target;
use stamp::{BEGUN, stamp_path};

/// The static pods whose image tag is the version of Kubernetes.
pub const COMPONENTS: [&str; 3] = ["kube-apiserver", "kube-controller-manager", "kube-scheduler"];

/// What must be read on a node in addition to what its steps read.
pub fn reads() -> Vec<Read> {
    let packages = ["kubeadm", "kubelet"].map(|name| Read::Package(name.to_owned()));
    std::iter::once(Read::File { path: stamp_path(), content: ContentRead::Always }).chain(packages).collect()
}

/// How far the upgrade of a node is, from what was read on it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stage {
    /// The kubeadm package has the new version. This affects nothing that runs.
    pub tools: bool,
    /// `kubeadm upgrade` has started. From then on, an interrupted run may have left the node in any state.
    pub begun: bool,
    /// `kubeadm upgrade` has finished: everything that it writes has the new version.
    pub kubeadm: bool,
    /// It was `kubeadm upgrade apply`, which runs once for the whole cluster.
    pub applied: bool,
    /// The kubelet package has the new version.
    pub package: bool,
    /// The running kubelet has the new version.
    pub running: bool,
}

impl Stage {
    /// Whether everything of Kubernetes itself is upgraded.
    pub fn is_done(&self) -> bool {
        self.kubeadm && self.package && self.running
    }

    /// Whether anything that runs has already been changed.
    pub fn has_begun(&self) -> bool {
        self.begun || self.kubeadm || self.package || self.running
    }
}

/// The stage of a node. kubeadm runs before the kubelet package changes, so a control plane with the new package has
/// finished `kubeadm upgrade`. But if a static pod has another version, or etcd an older one, it hasn't, whatever else
/// says so.
pub fn stage(spec: &ClusterSpec, node: &NodeSpec, seen: &Seen, live: &Live) -> Stage {
    let (name, version) = (&node.name, spec.kubernetes());
    let stamp = seen.text(&stamp_path()).unwrap_or_default();
    let (stamped, verb) = stamp.trim().split_once(' ').unwrap_or_default();
    let stamped = stamped == version.tag();
    let of_version = |package: &str| installed(seen, package) == Some(version);
    let package = of_version("kubelet");
    let pods = !node.is_control_plane()
        || (COMPONENTS.iter().all(|component| pod_version(live, name, component) == Some(version))
            && !etcd_is_behind(spec, name, live));
    Stage {
        tools: of_version("kubeadm"),
        begun: stamped,
        kubeadm: ((stamped && verb != BEGUN) || package) && pods,
        applied: pods && node.is_control_plane() && (package || (stamped && verb == "apply")),
        package,
        running: live.nodes.get(name).is_some_and(|node| node.kubelet == version.tag()),
    }
}

/// Whether anything on a node has an older version than wanted. Something that is missing doesn't count: a static pod
/// may be gone for other reasons.
pub fn is_behind(spec: &ClusterSpec, node: &NodeSpec, seen: &Seen, live: &Live) -> bool {
    let wanted = spec.kubernetes();
    let older = |found: Option<KubeVersion>| found.is_some_and(|found| found < wanted);
    let kubelet = live.nodes.get(&node.name).and_then(|node| node.kubelet.parse().ok());
    ["kubeadm", "kubelet"].iter().any(|package| older(installed(seen, package)))
        || older(kubelet)
        || (node.is_control_plane()
            && (COMPONENTS.iter().any(|component| older(pod_version(live, &node.name, component)))
                || (etcd_is_behind(spec, &node.name, live) && earlier_etcd(spec, &node.name, live).is_none())))
}

/// Whether anything of Kubernetes on a node is newer than this version.
pub fn is_beyond(seen: &Seen, version: KubeVersion) -> bool {
    ["kubeadm", "kubelet"].iter().any(|package| installed(seen, package).is_some_and(|found| found > version))
}

/// Whether the node's kubeadm has the wanted minor version.
pub(super) fn has_wanted_kubeadm(context: &Context<'_>) -> bool {
    installed(context.seen, "kubeadm").is_some_and(|found| found.minor() == target(context).minor())
}

fn installed(seen: &Seen, package: &str) -> Option<KubeVersion> {
    KubeVersion::of_package(seen.packages.get(package)?.version.as_deref()?)
}

/// Whether a control plane's etcd is older than wanted. kubeadm never downgrades etcd, so a newer one stays.
pub fn etcd_is_behind(spec: &ClusterSpec, node: &NodeName, live: &Live) -> bool {
    let Some(pod) = live.static_pods.get(&(node.clone(), "etcd".to_owned())) else { return false };
    let wanted = render::images::etcd_tag(spec);
    match (numbers(pod.tag()), numbers(wanted)) {
        (Some(found), Some(wanted)) => found < wanted,
        _ => false,
    }
}

/// The tag of a control plane's etcd, if earlier releases of kbootstrap chose it, and the inventory asks for no other. It stays
/// until the next upgrade: nobody expects drains from an `up` with an unchanged inventory.
pub fn earlier_etcd<'a>(spec: &ClusterSpec, node: &NodeName, live: &'a Live) -> Option<&'a str> {
    let tag = live.static_pods.get(&(node.clone(), "etcd".to_owned()))?.tag();
    let is_earlier = matches!((spec.kubernetes().minor(), tag), (30 | 31, "3.5.12-0" | "3.5.15-0") | (34, "3.6.4-0"));
    (is_earlier && render::images::pinned_etcd(spec).is_none()).then_some(tag)
}

/// `3.5.15-0` as numbers.
fn numbers(tag: &str) -> Option<Vec<u32>> {
    tag.trim_start_matches('v').split(['.', '-']).map(|part| part.parse().ok()).collect()
}

/// The version of a static pod's image. `None` if the pod is missing or its tag isn't a version.
pub fn pod_version(live: &Live, node: &NodeName, component: &str) -> Option<KubeVersion> {
    let pod = live.static_pods.get(&(node.clone(), component.to_owned()))?;
    pod.tag().parse().ok()
}
