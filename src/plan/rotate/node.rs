//! What several phases check or do on a node.

use std::collections::BTreeMap;

use super::{
    away::{Away, CHECKS, settle},
    build, change, item, member,
    world::{Node, Pair, World},
};
use crate::{
    model::{
        run::{
            op::Op,
            plan::{Item, Verdict},
        },
        spec::{
            cluster::{API_SERVER_PORT, EndpointKind},
            etcd::EtcdLayout,
        },
        state::rolling::HealthSource,
    },
    node::{
        kubelet_certificate,
        kubelet_files::KUBELET,
        rotate::{CAS, FOLDER, SERVERS, signer},
        upgrade,
    },
    pki::{Ca, SharedPath, Trusted},
};

const SERVERS_STEP: &str = "rotate.servers";

/// The ports of a node that don't use the certificate in their file, with that file.
pub fn unshown(node: &Node<'_>) -> Vec<(u16, &'static str)> {
    let mut all = Vec::new();
    if node.spec.is_control_plane() {
        all.push((API_SERVER_PORT, "/etc/kubernetes/pki/apiserver.crt"));
        if node.etcd == EtcdLayout::Stacked {
            all.push((EtcdLayout::CLIENT_PORT, "/etc/kubernetes/pki/etcd/server.crt"));
        }
    }
    if node.has_service {
        all.push((EtcdLayout::CLIENT_PORT, member::LEAF));
    }
    all.retain(|(port, path)| !node.shows(*port, path));
    all
}

/// Whether a certificate is not among these.
pub fn lacks(there: &[Trusted], one: &Trusted) -> bool {
    there.iter().all(|other| other.sha256 != one.sha256)
}

/// Certificates of a control plane that aren't signed by the new CA.
pub fn missing_leaves(node: &Node<'_>, pairs: &BTreeMap<Ca, Pair>) -> Vec<String> {
    let is_ca = |path: &str| CAS.iter().any(|ca| node.at(ca.files().0) == path);
    let leaf = |path: &str| path.starts_with("/etc/kubernetes/") && !path.starts_with(FOLDER) && !is_ca(path);
    let files = node.sight.files.iter().filter(|(path, _)| leaf(path));
    // The one in `kubelet.conf` was only for kubelet's first start.
    let files = files.filter(|(path, _)| !path.ends_with("/kubelet.conf"));
    let other =
        files.filter(|(path, file)| !file.certificates.first().is_some_and(|own| pairs[&signer(path)].new.signed(own)));
    other.map(|(path, _)| path.clone()).collect()
}

/// Whether a component in this control plane's static pods started before its files were last written.
pub fn servers_run_before(node: &Node<'_>) -> bool {
    runs_before(node).iter().any(|name| *name != "kubelet" && !(node.has_service && *name == member::PROGRAM))
}

/// The components of a node that started before their files were last written.
pub fn runs_before(node: &Node<'_>) -> Vec<&'static str> {
    let mut all = Vec::new();
    let stale = |name: &str, written: i64| node.sight.since.get(name).is_none_or(|since| *since < written);
    if node.spec.is_control_plane() {
        let written = written_for_servers(node);
        let of_kubelet = SERVERS.into_iter().filter(|name| !node.has_service || *name != member::PROGRAM);
        all.extend(of_kubelet.filter(|name| stale(name, written)));
    }
    if member::runs_before(node) {
        all.push(member::PROGRAM);
    }
    if stale("kubelet", written_for_kubelet(node)) {
        all.push("kubelet");
    }
    all
}

fn written_for_servers(node: &Node<'_>) -> i64 {
    let reads = |path: &str| path.starts_with(SharedPath::FOLDER) && !path.starts_with(FOLDER);
    let files = node.sight.files.iter().filter(|(path, _)| reads(path)).map(|(_, file)| file.written);
    let configs = ["controller-manager.conf", "scheduler.conf"].map(|name| format!("/etc/kubernetes/{name}"));
    let configs = configs.iter().filter_map(|path| node.sight.trust.get(path)).map(|file| file.written);
    files.chain(configs).max().unwrap_or(0)
}

fn written_for_kubelet(node: &Node<'_>) -> i64 {
    let own = node.sight.files.get(&node.at(SharedPath::CaCrt)).map(|file| file.written);
    let config = node.sight.trust.get("/etc/kubernetes/kubelet.conf").map(|file| file.written);
    own.into_iter().chain(config).max().unwrap_or(0)
}

/// Whether a node's kubelet uses certificates from this CA, both as a client and as a server.
pub fn kubelet_is_of(node: &Node<'_>, ca: &Trusted) -> bool {
    let is_of = |path| node.sight.certificates(path).first().is_some_and(|own| ca.signed(own));
    !node.sight.restart_due && [KUBELET, kubelet_certificate::PATH].into_iter().all(is_of)
}

impl World<'_> {
    /// Whether nodes reach API servers through local proxies, which check them.
    pub fn has_proxies(&self) -> bool {
        self.spec.endpoint.kind == EndpointKind::LocalProxy
    }
}

/// Restarts kubelet, because its files have changed.
pub fn restarted_kubelet() -> Item {
    let verdict = change(
        vec!["~ restart kubelet: the CAs that it trusts have changed".to_owned()],
        vec![upgrade::restart()],
        Some("kubelet restarts on a running node"),
    );
    item("rotate.kubelet", "its kubelet has loaded the new files", verdict)
}

/// Adds the steps before and after a node's change: nothing uses a control plane's servers while they restart, and in
/// the end the node must be healthy several times in a row. Adds nothing if nothing changes.
pub fn surrounded(world: &World<'_>, node: &Node<'_>, mut items: Vec<Item>) -> Vec<Item> {
    if !items.iter().any(|item| item.verdict.is_change()) {
        return items;
    }
    let around = Away { spec: world.spec, node: node.spec, prefix: "rotate." };
    // A control plane's API server uses the etcd member on the same node, however that runs.
    let restarts = |item: &Item| [member::STEP, SERVERS_STEP].contains(&item.step.as_str()) && item.verdict.is_change();
    let servers = items.iter().position(restarts).filter(|_| node.spec.is_control_plane());
    if let Some(at) = servers {
        drop(items.splice(at..at, around.away()));
    }
    let well = settle(world.spec, &node.spec.name, CHECKS, HealthSource::Kubelet);
    items.push(item("rotate.healthy", "this node is healthy", change(vec![], vec![well], None)));
    if servers.is_some() {
        items.push(around.back());
    }
    items
}

/// Restarts the servers of a control plane, if there is a reason to.
pub fn servers(etcd: EtcdLayout, ops: Option<Vec<Op>>) -> Item {
    let (diff, disrupts) = match etcd {
        EtcdLayout::Stacked => {
            ("~ restart etcd, API server, ", "etcd and the API server of this control plane restart")
        }
        EtcdLayout::Service => ("~ restart API server, ", "the API server of this control plane restarts"),
    };
    let verdict = match ops {
        None => Verdict::Satisfied,
        Some(ops) => change(vec![format!("{diff}controller manager and scheduler")], ops, Some(disrupts)),
    };
    item(SERVERS_STEP, "its servers have loaded the new files", verdict)
}

/// The node's steps in the playbook that depend on the trusted CAs: either its static pods, or the others.
pub fn steps(world: &World<'_>, context: &crate::step::Context<'_>, static_pods: bool) -> Vec<Item> {
    use crate::model::run::step::{Action, StepKind};
    let steps = &world.input.base.steps[&context.node.name];
    let chosen = steps.iter().filter(|step| match &step.kind {
        StepKind::Action(Action::StaticPods) => static_pods,
        StepKind::File(_) | StepKind::Service(_) => !static_pods,
        _ => false,
    });
    chosen.map(|step| build::item(step, crate::node::judge(step, context))).collect()
}
