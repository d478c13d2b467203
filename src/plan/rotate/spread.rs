//! The CAs that everything trusts: both old and new ones at first, only the new ones at the end.

use std::collections::BTreeMap;

use super::{
    change, gate, item, member,
    node::{lacks, restarted_kubelet, runs_before, servers, servers_run_before, steps, surrounded},
    world::{Node, Pair, World},
};
use crate::{
    model::{
        run::{
            op::ClusterOp,
            plan::{Chain, Item, Owner, Plan, Verdict},
        },
        state::facts::ClusterIdentity,
    },
    node::{
        renew,
        rotate::{self, CAS, CONFIGS},
    },
    pki::{Ca, Trusted, bundle_text, trusts_the_same, union},
    step::op,
};

/// Puts the new CA's digest into the cluster's identity.
pub const IDENTITY: &str = "rotate.identity";
const OBJECTS_S: u32 = 300;
const QUICK_S: u32 = 60;

/// Which CAs to trust.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trust {
    /// The old ones, which still sign, and the new ones.
    Both,
    NewOnly,
}

pub fn plan(world: &World<'_>, trust: Trust) -> Plan {
    // Nothing to do after the end, or before the new CAs are staged.
    let Some(pairs) = &world.pairs else { return Plan::default() };
    let identity = world.identity().map(|identity| match trust {
        Trust::Both => identity.clone(),
        Trust::NewOnly => ClusterIdentity { ca_sha256: pairs[&Ca::Kubernetes].new.key_sha256, ..identity.clone() },
    });
    let mut chains: Vec<Chain> = world
        .nodes
        .iter()
        .map(|node| Chain { owner: node.owner(), items: node_items(world, node, pairs, trust, identity.as_ref()) })
        .collect();
    let changes = chains.iter().flat_map(|chain| &chain.items).any(|item| item.verdict.is_change());
    let mut items = Vec::new();
    if let (Trust::NewOnly, Some(wanted)) = (trust, identity) {
        let verdict = match world.live.identity.as_ref() == Some(&wanted) {
            true => Verdict::Satisfied,
            false => {
                let diff = vec![format!("~ ca_sha256: {}", wanted.ca_sha256)];
                let op = op::cluster(
                    "cluster.identity",
                    "write the cluster's identity",
                    ClusterOp::AdoptIdentity(wanted),
                    QUICK_S,
                );
                change(diff, vec![op], None)
            }
        };
        items.push(item(IDENTITY, "the cluster's identity has the new CA", verdict));
    }
    items.push(objects(world, pairs, trust, changes));
    chains.push(Chain { owner: Owner::Cluster, items });
    gate(world.spec, &mut chains);
    Plan { chains, ..Plan::default() }
}

/// The certificates that a CA file should have, given those that it has.
fn wanted(there: &[Trusted], pair: &Pair, trust: Trust) -> Vec<Trusted> {
    let mut all = there.to_vec();
    match trust {
        Trust::Both => {
            if lacks(there, &pair.new) {
                all.push(pair.new.clone());
            }
        }
        Trust::NewOnly => {
            all.retain(|one| one.sha256 != pair.old.sha256);
            if lacks(&all, &pair.new) {
                all.insert(0, pair.new.clone());
            }
        }
    }
    all
}

fn node_items(
    world: &World<'_>,
    node: &Node<'_>,
    pairs: &BTreeMap<Ca, Pair>,
    trust: Trust,
    identity: Option<&ClusterIdentity>,
) -> Vec<Item> {
    let control_plane = node.spec.is_control_plane();
    let mut files: Vec<(String, Vec<Trusted>)> = Vec::new();
    let mut diff = Vec::new();
    let mut trusted = Vec::new();
    let concerns = CAS.into_iter().filter(|ca| control_plane || *ca == Ca::Kubernetes);
    let shared = concerns.map(|ca| (ca, node.at(ca.files().0)));
    for (ca, name) in shared.chain(node.has_service.then(|| (Ca::Etcd, member::CA.to_owned()))) {
        let there = node.sight.certificates(&name);
        let wanted = wanted(there, &pairs[&ca], trust);
        if ca == Ca::Kubernetes {
            trusted.clone_from(&wanted);
        }
        if wanted == there {
            continue;
        }
        diff.extend(there.iter().filter(|one| lacks(&wanted, one)).map(|one| format!("- {name}: {}", one.serial)));
        diff.extend(wanted.iter().filter(|one| lacks(there, one)).map(|one| format!("+ {name}: {}", one.serial)));
        files.push((name, wanted));
    }
    for name in CONFIGS {
        let path = format!("/etc/kubernetes/{name}");
        let Some(there) = node.sight.trust.get(&path) else { continue };
        let differs = trusted.iter().any(|one| lacks(&there.certificates, one))
            || there.certificates.iter().any(|one| lacks(&trusted, one));
        if differs {
            diff.push(format!("~ {path}: trust the same CAs as ca.crt"));
        }
    }
    let texts = bundle_text(&trusted);
    let ca_crt = union([texts.as_str()]).unwrap_or_default();
    let context = world.context(node, &ca_crt, identity);
    let writes = !diff.is_empty();
    let member_writes = files.iter().any(|(path, _)| path == member::CA);
    let verdict = match writes {
        true => change(diff, vec![rotate::trust(&files)], None),
        false => Verdict::Satisfied,
    };
    let title = match trust {
        Trust::Both => "it trusts the old and the new CAs",
        Trust::NewOnly => "it trusts only the new CAs",
    };
    // kube-controller-manager signs with a single certificate. It must switch to another file before this one has two,
    // and back only after this one has one again.
    let pods = steps(world, &context, true);
    let mut items = vec![item("rotate.trust", title, verdict)];
    match trust {
        Trust::Both => drop(items.splice(0..0, pods)),
        Trust::NewOnly => items.extend(pods),
    }
    items.extend(steps(world, &context, false));
    items.extend(member::rereads(node, &context, member_writes));
    if control_plane {
        let due = writes || servers_run_before(node);
        let check = (trust == Trust::Both).then(rotate::check_servers);
        let ops = || std::iter::once(renew::servers(&context)).chain(check).collect();
        items.push(servers(node.etcd, due.then(ops)));
    }
    items.push(match writes || runs_before(node).contains(&"kubelet") {
        true => restarted_kubelet(),
        false => item("rotate.kubelet", "its kubelet has loaded the new files", Verdict::Satisfied),
    });
    surrounded(world, node, items)
}

/// The cluster's objects, after all nodes.
fn objects(world: &World<'_>, pairs: &BTreeMap<Ca, Pair>, trust: Trust, changes: bool) -> Item {
    let text = |ca: Ca| {
        // A control plane that isn't finished yet has other certificates. In the end all have those of the first one.
        let first = world.control_planes().next().expect("an inventory has a control plane");
        let all = wanted(first.certificates(ca.files().0), &pairs[&ca], trust);
        let all = bundle_text(&all);
        union([all.as_str()]).unwrap_or_default()
    };
    let (kubernetes, front_proxy) = (text(Ca::Kubernetes), text(Ca::FrontProxy));
    let ca = &pairs[&Ca::Kubernetes].new.sha256;
    let trusts = |text: Option<&str>, wanted: &str| text.is_some_and(|text| trusts_the_same(text, wanted));
    let right = world.input.trusting.is_ok_and(|seen| {
        trusts(seen.cluster_info.as_deref(), &kubernetes)
            && trusts(seen.clients.as_deref(), &kubernetes)
            && trusts(seen.front_proxy.as_deref(), &front_proxy)
            && seen.namespaces.values().all(|text| trusts(text.as_deref(), &kubernetes))
            && (trust == Trust::NewOnly || seen.record.as_ref().is_some_and(|record| record.ca == *ca))
    });
    let title = "the cluster's objects trust the same CAs";
    if right && !changes {
        return item("rotate.objects", title, Verdict::Satisfied);
    }
    let record = (trust == Trust::Both).then(|| ca.clone());
    let call = ClusterOp::Trust { kubernetes, front_proxy, record };
    let what = "update the CAs for cluster-info, extension API servers and every namespace";
    let diff =
        vec!["~ cluster-info, extension-apiserver-authentication, kube-root-ca.crt of every namespace".to_owned()];
    item("rotate.objects", title, change(diff, vec![op::cluster("cluster.trust", what, call, OBJECTS_S)], None))
}
