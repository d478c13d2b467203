//! Nodes must differ from each other, and their number must be able to form a cluster.

use std::collections::{BTreeMap, BTreeSet};

use crate::diag::toml::{At, Document};
use crate::diag::{Problem, Span};
use crate::inventory::Count;
use crate::inventory::raw::{Inventory, Node};
use crate::model::spec::cluster::Role;
use crate::model::spec::etcd::EtcdLayout;
use crate::model::spec::label::{LabelKey, LabelValue, Taint};

pub fn check(document: &Document<'_>, raw: &Inventory, count: Count) {
    differ(document, "name", "name", raw.nodes.iter().filter_map(|node| text(node.name.as_ref())));
    // Several machines may share an address with different ports, as with Vagrant.
    let doubled =
        differ(document, "address and port", "address or port", raw.nodes.iter().filter_map(|node| address(node, raw)));
    // `node-ip` defaults to the address. Those nodes come first, so that the problem is at the `node-ip` that is another node's
    // address, and not at that address.
    let (given, by_default): (Vec<&Node>, Vec<&Node>) = raw.nodes.iter().partition(|node| node.node_ip_given);
    // Don't report the same duplicate twice.
    let ips = by_default.into_iter().chain(given).flat_map(Node::ips).filter(|ip| !doubled.contains(&ip.span.start));
    differ(document, "node-ip", "`node-ip`", ips.map(|ip| ip.map(|ip| ip.to_string())));
    for node in &raw.nodes {
        labels(document, &node.labels);
        taints(document, &node.taints);
    }
    if document.is_whole() {
        control_planes(document, raw, count);
    }
    witness(document, raw);
}

fn text<T: ToString>(value: Option<&At<T>>) -> Option<At<String>> {
    value.map(|value| At { value: value.value.to_string(), span: value.span.clone() })
}

fn address(node: &Node, raw: &Inventory) -> Option<At<String>> {
    let port = node.ssh.port.as_ref().or(raw.ssh.port.as_ref()).map_or(22, |port| port.value);
    text(node.address.as_ref()).map(|address| address.map(|address| format!("{address} port {port}")))
}

/// Reports equal values and returns where they start.
fn differ(document: &Document<'_>, what: &str, one: &str, values: impl Iterator<Item = At<String>>) -> BTreeSet<usize> {
    let mut seen: BTreeMap<String, Span> = BTreeMap::new();
    let mut doubled = BTreeSet::new();
    for At { value, span } in values {
        if let Some(first) = seen.get(&value) {
            let message = format!("two nodes have the same {what}: {value}");
            let (label, other) = if first.start < span.start { ("again", "first here") } else { ("here", "and here") };
            let problem = Problem::at(span.clone(), message).label(label).other(first.clone(), other);
            document.push(problem.hint(format!("every node needs its own {one}")));
            doubled.insert(span.start);
        } else {
            seen.insert(value, span);
        }
    }
    doubled
}

/// etcd needs an odd number of members: an odd number of control planes, or an even number and a worker as witness.
fn control_planes(document: &Document<'_>, raw: &Inventory, allowed: Count) {
    // If a role was refused, the node may be a control plane: that problem must be fixed first.
    if raw.nodes.is_empty() || raw.nodes.iter().any(|node| node.role.is_none()) {
        return;
    }
    let planes = raw.control_planes();
    let Some(last) = planes.last() else {
        let problem = Problem::at(raw.nodes[0].span.clone(), "no node is a control plane");
        document
            .push(problem.hint("set `role = \"control-plane\"` on one node, or on three to survive the loss of one"));
        return;
    };
    let count = planes.len();
    let stacked = raw.etcd.layout.as_ref().is_some_and(|layout| layout.value == EtcdLayout::Stacked);
    let may_be_witness = |node: &Node| {
        let worker = node.role.as_ref().is_some_and(|role| role.value == Role::Worker);
        worker && node.pool.is_none() && node.etcd_witness.as_ref().is_none_or(|witness| witness.value)
    };
    let witness = !stacked && raw.nodes.iter().any(may_be_witness);
    if count % 2 == 1 || witness || allowed == Count::Any {
        return;
    }
    let span = last.role.as_ref().map_or(last.span.clone(), |role| role.span.clone());
    let problem = Problem::at(span, format!("{count} control planes: an even number doesn't improve fault tolerance"));
    let lost = (count - 1) / 2;
    let label = match lost {
        0 => format!("etcd with {count} members fails if either is lost: less safe than one"),
        _ => format!("etcd with {count} members fails if {} are lost, the same as with {}", lost + 1, count - 1),
    };
    let hint = match (stacked, count) {
        (true, 2) => {
            "remove `layout` to put a third etcd member on a worker, or use one or three control planes".to_owned()
        }
        (true, _) => format!("use {} or {} control planes", count - 1, count + 1),
        (false, _) => format!(
            "add a worker, which then runs one more etcd member (the witness), or use {} or {} control planes",
            count - 1,
            count + 1
        ),
    };
    document.push(problem.label(label).hint(hint));
}

/// Only one worker can be the witness, and only if etcd is a service.
fn witness(document: &Document<'_>, raw: &Inventory) {
    let mut first: Option<&At<bool>> = None;
    for node in raw.witnesses() {
        let Some(at) = &node.etcd_witness else { continue };
        if let Some(first) = first {
            let problem = Problem::at(at.span.clone(), "only one node can be the etcd witness")
                .other(first.span.clone(), "first here");
            document.push(problem.hint("keep `etcd-witness = true` on one worker"));
        } else if node.role.as_ref().is_some_and(|role| role.value == Role::ControlPlane) {
            let problem = Problem::at(at.span.clone(), "a control plane already runs an etcd member");
            document.push(problem.hint("set it on a worker, preferably in a separate zone"));
        } else if raw.etcd.layout.as_ref().is_some_and(|layout| layout.value == EtcdLayout::Stacked) {
            let problem = Problem::at(at.span.clone(), "an etcd witness needs etcd as a service, not as static pods");
            document.push(problem.hint("remove it, or remove `layout = \"stacked\"` from [etcd]"));
        }
        first = first.or(Some(at));
    }
}

/// Refuses labels that other programs set.
pub(super) fn labels(document: &Document<'_>, labels: &[(At<LabelKey>, LabelValue)]) {
    for (key, _) in labels {
        let hint = match key.value.as_str() {
            "topology.kubernetes.io/zone" | "failure-domain.beta.kubernetes.io/zone" => "use the node's `zone`",
            "kubernetes.io/hostname" => "the kubelet sets it to the node's `name`",
            "kubernetes.io/os" | "kubernetes.io/arch" => "the kubelet sets it",
            "node-role.kubernetes.io/control-plane" => "use `role = \"control-plane\"`; kubeadm sets the label",
            _ => continue,
        };
        let message = format!("the label `{}` can't be set", key.value);
        document.push(Problem::at(key.span.clone(), message).hint(hint));
    }
}

/// Kubernetes identifies a taint by key and effect: two that differ only in their value are the same taint.
pub(super) fn taints(document: &Document<'_>, taints: &[At<Taint>]) {
    let mut seen = BTreeMap::new();
    for taint in taints {
        let id = (&taint.value.key, taint.value.effect);
        if let Some(first) = seen.insert(id, taint.span.clone()) {
            let message = format!("the taint `{}` with effect {} is set twice", id.0, id.1);
            document.push(Problem::at(taint.span.clone(), message).other(first, "first here").hint("remove one"));
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::inventory::{Places, parse};

    /// The first node has the wrong IP. The second one only has its own address.
    #[test]
    fn duplicate_node_ip_is_reported_where_it_is_wrong() {
        let text = "[cluster]\nname = \"lab\"\nkubernetes = \"1.30.14\"\n\n\
                    [[node]]\nname = \"cp1\"\naddress = \"10.0.0.11\"\nrole = \"control-plane\"\nnode-ip = \"10.0.0.21\"\n\n\
                    [[node]]\nname = \"w1\"\naddress = \"10.0.0.21\"\nrole = \"worker\"\n";
        let problems = parse("lab.toml", text, &Places::default()).unwrap_err();
        let found: Vec<_> = problems.located().map(|problem| (problem.line, problem.message)).collect();
        assert_eq!(found, [(Some(9), "two nodes have the same node-ip: 10.0.0.21")]);
    }
}
