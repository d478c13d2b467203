//! Whether a phase may start: only after every node has finished the previous one.

use super::{
    Phase, member,
    node::{kubelet_is_of, lacks, missing_leaves, runs_before, unshown},
    world::{Node, World, refused},
};
use crate::{
    model::{
        run::plan::{Chain, Owner, Refusal},
        spec::etcd::EtcdLayout,
    },
    node::{
        kubelet_files::KUBELET,
        rotate::{CAS, CONFIGS, FOLDER},
    },
    pki::{Ca, bundle},
    render::endpoint::CA_PATH,
};

const AGAIN: &str = "run `kbootstrap certs rotate-ca start` to continue";
const ON: &str = "run `kbootstrap certs rotate-ca continue` to continue";

/// A chain for every node (and the cluster) that isn't ready for this phase. Empty if all are.
pub fn refusals(world: &World<'_>, phase: Phase) -> Vec<Chain> {
    let mut all: Vec<Chain> = Vec::new();
    for node in &world.nodes {
        let mut reasons = whole(world, node);
        if reasons.is_empty() {
            reasons = match phase {
                Phase::Start => started(world, node),
                Phase::Continue => hinted(untrusting(world, node), AGAIN),
                Phase::Finish => hinted(unissued(world, node), ON),
            };
        }
        if !reasons.is_empty() {
            all.push(refused(node.owner(), reasons));
        }
    }
    let cluster = cluster(world, phase);
    if !cluster.is_empty() {
        all.push(refused(Owner::Cluster, cluster));
    }
    all
}

fn hinted(missing: Vec<String>, hint: &str) -> Vec<Refusal> {
    missing.into_iter().map(|reason| Refusal::new(reason, hint)).collect()
}

/// A node must have completely joined the cluster.
fn whole(world: &World<'_>, node: &Node<'_>) -> Vec<Refusal> {
    let there = &node.seen.facts.kubernetes;
    let joined = there.has_joined() && world.live.nodes.contains_key(&node.spec.name);
    if node.has_service && node.sight.keys.contains_key(EtcdLayout::Stacked.ca_key()) {
        let reason = format!("the etcd CA's key is in {}", EtcdLayout::Stacked.ca_key());
        return vec![Refusal::new(reason, "run `kbootstrap up` to move it out of kubeadm's folder")];
    }
    let has_member = !node.has_service || !node.sight.certificates(member::LEAF).is_empty();
    let control = !node.spec.is_control_plane() || there.is_whole_control_plane();
    match joined && control && has_member {
        true => Vec::new(),
        false => {
            vec![Refusal::new("it hasn't completely joined the cluster", "finish that first: `kbootstrap up`")]
        }
    }
}

fn started(world: &World<'_>, node: &Node<'_>) -> Vec<Refusal> {
    let Some(pairs) = &world.pairs else { return Vec::new() };
    let new = |ca: &Ca| node.signs_with(*ca, &pairs[ca].new);
    match node.spec.is_control_plane() && CAS.iter().any(new) {
        true => vec![Refusal::new("the new CAs already sign here", ON)],
        false => Vec::new(),
    }
}

/// What on a node doesn't trust the new CAs, or hasn't loaded them yet.
fn untrusting(world: &World<'_>, node: &Node<'_>) -> Vec<String> {
    let Some(pairs) = &world.pairs else { return Vec::new() };
    let (sight, kubernetes) = (&node.sight, &pairs[&Ca::Kubernetes].new);
    let mut missing = Vec::new();
    for ca in CAS {
        let path = node.at(ca.files().0);
        let concerns = node.spec.is_control_plane() || ca == Ca::Kubernetes;
        if concerns && lacks(sight.certificates(&path), &pairs[&ca].new) {
            missing.push(format!("{path} lacks the new CA"));
        }
    }
    if member::distrusts(node, pairs) {
        missing.push(format!("{} lacks the new CA", member::CA));
    }
    if world.has_proxies() && lacks(sight.certificates(CA_PATH), kubernetes) {
        missing.push(format!("{CA_PATH} lacks the new CA"));
    }
    for name in CONFIGS {
        let path = format!("/etc/kubernetes/{name}");
        if sight.trust.get(&path).is_some_and(|trust| lacks(&trust.certificates, kubernetes)) {
            missing.push(format!("{path} doesn't trust the new CA"));
        }
    }
    // The next phase judges nodes that have already started it.
    let reissued = sight.certificates(KUBELET).first().is_some_and(|own| kubernetes.signed(own));
    let begun = node.spec.is_control_plane() && CAS.iter().any(|it| node.signs_with(*it, &pairs[it].new));
    if node.spec.is_control_plane() && !node.is_staged() {
        missing.push(format!("{FOLDER} doesn't have all old and new CAs"));
    }
    if !reissued && !begun {
        missing.extend(
            runs_before(node).into_iter().map(|name| format!("{name} hasn't restarted since the new CAs were added")),
        );
    }
    missing
}

/// What on a node isn't from the new CAs.
fn unissued(world: &World<'_>, node: &Node<'_>) -> Vec<String> {
    let Some(pairs) = &world.pairs else { return Vec::new() };
    let kubernetes = &pairs[&Ca::Kubernetes].new;
    let mut missing = Vec::new();
    if !kubelet_is_of(node, kubernetes) {
        missing.push("its kubelet has a certificate from the old CA".to_owned());
    }
    let mut leaves = Vec::new();
    if node.spec.is_control_plane() {
        let old = CAS.into_iter().filter(|ca| !node.signs_with(*ca, &pairs[ca].new));
        missing.extend(old.map(|ca| format!("{ca} is still the old one here")));
        leaves = missing_leaves(node, pairs);
    }
    leaves.extend(member::lacks_leaf(node, pairs).then(|| member::LEAF.to_owned()));
    missing.extend(leaves.into_iter().map(|path| format!("{path} isn't signed by the new CA")));
    missing.extend(unshown(node).into_iter().map(|(port, path)| format!("port {port} doesn't use {path}")));
    missing
}

fn cluster(world: &World<'_>, phase: Phase) -> Vec<Refusal> {
    let mut reasons = Vec::new();
    let mut refuse = |reason: String, hint: &str| reasons.push(Refusal::new(reason, hint));
    let trusting = match world.input.trusting {
        Ok(trusting) => trusting,
        Err(why) => {
            refuse(
                format!("it's unknown which CAs the cluster's objects trust: {why}"),
                "`kbootstrap status` shows what is wrong",
            );
            return reasons;
        }
    };
    let Some(pairs) = &world.pairs else {
        let several = world.control_planes().any(|node| node.certificates(Ca::Kubernetes.files().0).len() > 1);
        match phase {
            Phase::Start => {}
            Phase::Finish if !several => {}
            Phase::Continue | Phase::Finish => refuse(
                "no control plane has new CAs: the rotation hasn't started".to_owned(),
                "run `kbootstrap certs rotate-ca start` first",
            ),
        }
        return reasons;
    };
    if phase != Phase::Continue {
        return reasons;
    }
    let (kubernetes, front_proxy) = (&pairs[&Ca::Kubernetes].new, &pairs[&Ca::FrontProxy].new);
    let trusts = |text: Option<&str>, new| text.is_some_and(|text| !lacks(&bundle(text).unwrap_or_default(), new));
    let objects = [
        ("cluster-info", trusts(trusting.cluster_info.as_deref(), kubernetes)),
        ("client-ca-file of extension-apiserver-authentication", trusts(trusting.clients.as_deref(), kubernetes)),
        (
            "requestheader-client-ca-file of extension-apiserver-authentication",
            trusts(trusting.front_proxy.as_deref(), front_proxy),
        ),
    ];
    for (name, _) in objects.iter().filter(|(_, trusts)| !trusts) {
        refuse(format!("{name} lacks the new CA"), AGAIN);
    }
    for (namespace, _) in trusting.namespaces.iter().filter(|(_, text)| !trusts(text.as_deref(), kubernetes)) {
        refuse(format!("kube-root-ca.crt of namespace {namespace} lacks the new CA"), AGAIN);
    }
    let noted = trusting.record.as_ref().is_some_and(|record| record.ca == kubernetes.sha256);
    if !noted {
        refuse("there is no record of when everything trusted the new CA".to_owned(), AGAIN);
    }
    reasons
}
