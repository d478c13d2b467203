//! Makes the new CAs sign, and renews all certificates.

use std::collections::BTreeMap;

use super::{
    change, gate, item, member,
    node::{kubelet_is_of, lacks, missing_leaves, servers, servers_run_before, surrounded, unshown},
    world::{Node, Pair, World},
};
use crate::{
    model::run::{
        op::Late,
        plan::{Chain, Item, Plan, Verdict},
    },
    node::{
        kubelet_certificate, renew,
        rotate::{self, CAS, SIGNING},
        upgrade,
    },
    pki::{Ca, SharedPath, Trusted, bundle_text, union},
};

pub fn plan(world: &World<'_>) -> Plan {
    let Some(pairs) = &world.pairs else { return Plan::default() };
    let mut chains: Vec<Chain> = world
        .nodes
        .iter()
        .map(|node| {
            let items = match node.spec.is_control_plane() {
                true => control_plane(world, node, pairs),
                false => worker(world, node, pairs),
            };
            Chain { owner: node.owner(), items: surrounded(world, node, items) }
        })
        .collect();
    gate(world.spec, &mut chains);
    Plan { chains, ..Plan::default() }
}

/// The new one first, because kubeadm signs with the first, and all others unchanged.
fn new_first(there: &[Trusted], pair: &Pair) -> Vec<Trusted> {
    let mut all = vec![pair.new.clone()];
    all.extend(there.iter().filter(|one| one.sha256 != pair.new.sha256).cloned());
    if lacks(&all, &pair.old) {
        all.push(pair.old.clone());
    }
    all
}

fn control_plane(world: &World<'_>, node: &Node<'_>, pairs: &BTreeMap<Ca, Pair>) -> Vec<Item> {
    let kubernetes = &pairs[&Ca::Kubernetes];
    let files: Vec<(SharedPath, Vec<Trusted>)> = CAS
        .into_iter()
        .map(|ca| {
            let path = ca.files().0;
            (path, new_first(node.certificates(path), &pairs[&ca]))
        })
        .collect();
    let text = bundle_text(&files[0].1);
    let ca_crt = union([text.as_str()]).unwrap_or_default();
    let context = world.context(node, &ca_crt, world.identity());
    let switched = CAS.iter().all(|ca| node.signs_with(*ca, &pairs[ca].new))
        && files.iter().all(|(path, wanted)| node.certificates(*path) == wanted.as_slice())
        && node.sight.certificates(SIGNING).first() == Some(&kubernetes.new);
    let signing = match switched {
        true => Verdict::Satisfied,
        false => {
            let line = |ca: &Ca| format!("~ {ca}: {} -> {}", pairs[ca].old.serial, pairs[ca].new.serial);
            change(CAS.iter().map(line).collect(), vec![rotate::switch(&files, node.etcd)], None)
        }
    };
    let missing = missing_leaves(node, pairs);
    let leaves = match missing.is_empty() {
        true => Verdict::Satisfied,
        false => {
            change(missing.iter().map(|path| format!("~ {path}")).collect(), vec![renew::certificates(&context)], None)
        }
    };
    let kubelet = match kubelet_is_of(node, &kubernetes.new) {
        true => Verdict::Satisfied,
        false => change(
            vec!["~ its kubelet's certificates".to_owned()],
            std::iter::once(kubelet_certificate::renew(Late::NextKubelet))
                .chain(renew::own_kubelet(&context))
                .collect(),
            Some("kubelet restarts on a running node"),
        ),
    };
    let shown = unshown(node).iter().all(|(_, path)| *path == member::LEAF);
    let due = !switched || !missing.is_empty() || !shown || servers_run_before(node);
    let mut items = vec![
        item("rotate.signing-ca", "the new CAs sign", signing),
        item("rotate.certificates", "its certificates are from the new CAs", leaves),
    ];
    items.extend(member::reissued(node, &context, pairs));
    items.extend([
        servers(node.etcd, due.then(|| vec![renew::servers(&context)])),
        item("rotate.kubelet", "its kubelet's certificate is from the new CA", kubelet),
    ]);
    items
}

fn worker(world: &World<'_>, node: &Node<'_>, pairs: &BTreeMap<Ca, Pair>) -> Vec<Item> {
    let kubernetes = &pairs[&Ca::Kubernetes];
    let text = bundle_text(node.certificates(SharedPath::CaCrt));
    let context = world.context(node, &text, world.identity());
    let verdict = match kubelet_is_of(node, &kubernetes.new) {
        true => Verdict::Satisfied,
        false => change(
            vec!["~ its kubelet's certificates".to_owned()],
            vec![
                kubelet_certificate::renew(Late::NextKubelet),
                renew::credentials(Late::NextKubeletClient),
                upgrade::restart(),
            ],
            Some("kubelet restarts on a running node"),
        ),
    };
    let kubelet = item("rotate.kubelet", "its kubelet's certificate is from the new CA", verdict);
    member::reissued(node, &context, pairs).into_iter().chain([kubelet]).collect()
}
