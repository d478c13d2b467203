//! The inventory's `fixed` keys against the running cluster: a value that differs is refused, whatever else is planned. Pure.

use std::net::{IpAddr, SocketAddr};

use serde_json::Value;

use super::{Input, item};
use crate::{
    model::{
        run::plan::{Chain, Notice, Owner, Plan, Refusal, Verdict},
        spec::{
            cluster::{ClusterSpec, EndpointKind, NetworkKind, NodeMask, Role},
            etcd::EtcdLayout,
            node::NodeSpec,
        },
        state::{
            believed,
            facts::{Facts, Kubernetes},
            live::{Cluster, Live, LiveNode},
            observe::{FileSeen, Observation, facts},
        },
        value::{name::NodeName, net::Family},
    },
    render::{endpoint, extra_args, network},
};

/// A `fixed` key whose value in the inventory is not the running one.
#[derive(Clone, Debug)]
pub struct Conflict {
    /// As [`KEYS`](crate::inventory::keys::KEYS) has it: `cluster.pod-cidr`.
    pub key: &'static str,
    pub owner: Owner,
    pub refusal: Refusal,
}

/// What the inventory may differ in, and what hints name.
#[derive(Clone, Copy, Debug, Default)]
pub struct Terms<'a> {
    /// The inventory's file, for commands that can be pasted.
    pub inventory: &'a str,
    /// Keys that the running command changes itself.
    pub except: &'a [&'a str],
    /// The node that is leaving the cluster: its own keys don't matter any more.
    pub leaving: Option<&'a NodeName>,
}

/// Every `fixed` key that differs from the running cluster. Empty if no cluster answers.
pub fn conflicts(input: &Input<'_>, terms: &Terms<'_>) -> Vec<Conflict> {
    let mut all = match input.cluster {
        Cluster::Live(live) => of_cluster(input, live, terms),
        Cluster::Absent => of_no_cluster(input.spec, "no control plane has any of its state", terms),
        // The CA is written down only after an init has finished, so this etcd has lost its data.
        Cluster::HalfFormed { node, .. }
            if believed::restoring(input.spec, None, facts(input.observations)).is_none() =>
        {
            of_no_cluster(input.spec, &format!("etcd on {node} doesn't have its data: is a disk not mounted?"), terms)
        }
        Cluster::HalfFormed { .. } | Cluster::Unknown { .. } => Vec::new(),
    };
    for node in &input.spec.nodes {
        all.extend(of_node(input, node, terms));
    }
    all.retain(|conflict| !terms.except.contains(&conflict.key));
    all
}

/// The plan for an inventory that doesn't match: only its refusals, because every other step would be judged with a
/// wrong value.
pub fn refuse(conflicts: Vec<Conflict>, notices: Vec<Notice>) -> Plan {
    let mut chains: Vec<Chain> = Vec::new();
    for Conflict { key, owner, refusal } in conflicts {
        let refused = item(&format!("inventory.{key}"), "matches the running cluster", Verdict::Refused(refusal));
        match chains.iter_mut().find(|chain| chain.owner == owner) {
            Some(chain) => chain.items.push(refused),
            None => chains.push(Chain { owner, items: vec![refused] }),
        }
    }
    Plan { chains, notices, ..Plan::default() }
}

/// Either all control planes were lost, or the cluster of this inventory was reset by other means.
fn of_no_cluster(spec: &ClusterSpec, why: &str, terms: &Terms<'_>) -> Vec<Conflict> {
    let [first, ..] = spec.ca.as_slice() else { return Vec::new() };
    vec![Conflict {
        key: "cluster.ca-sha256",
        owner: Owner::Cluster,
        refusal: Refusal::new(
            format!("the inventory belongs to an existing cluster (CA {first}), but {why}"),
            format!(
                "to get the cluster back, run `kbootstrap restore {} --from BACKUP --identity KEY`. To create a new, \
                 empty one, delete `ca-sha256` in [cluster]",
                terms.inventory
            ),
        ),
    }]
}

fn of_cluster(input: &Input<'_>, live: &Live, terms: &Terms<'_>) -> Vec<Conflict> {
    let Some(config) = &live.kubeadm_config else { return Vec::new() };
    let spec = input.spec;
    let text = |pointer: &str| config.pointer(pointer).and_then(Value::as_str).map(str::to_owned);
    let endpoint = text("/controlPlaneEndpoint");
    let (name, port) = endpoint.as_deref().and_then(|endpoint| endpoint.rsplit_once(':')).unzip();
    let mask = |family| spec.pod_cidrs.of(family).and_then(|_| node_mask(spec, config, family));
    let has_proxy = live.kube_proxy_config.is_some() || live.daemon_sets.contains_key("kube-system/kube-proxy");
    let compared = [
        ("cluster.name", text("/clusterName"), Some(spec.name.to_string())),
        ("cluster.pod-cidr", text("/networking/podSubnet"), Some(spec.pod_cidrs.to_string())),
        ("cluster.service-cidr", text("/networking/serviceSubnet"), Some(spec.service_cidrs.to_string())),
        ("cluster.node-mask", mask(Family::V4), Some(spec.node_mask.v4.to_string())),
        ("cluster.node-mask-v6", mask(Family::V6), Some(spec.node_mask.v6.to_string())),
        ("cluster.dns-domain", text("/networking/dnsDomain"), Some(spec.dns_domain.to_string())),
        (
            "cluster.endpoint.kind",
            endpoint_kind(input, live, port).as_ref().map(ToString::to_string),
            Some(spec.endpoint.kind.to_string()),
        ),
        ("cluster.endpoint.name", name.map(str::to_owned), Some(spec.endpoint.name.to_string())),
        ("cluster.endpoint.port", port.map(str::to_owned), Some(spec.endpoint.port.to_string())),
        ("network.kind", network_kind(live).as_ref().map(ToString::to_string), Some(spec.network.kind.to_string())),
        // A missing kube-proxy may have been deleted by mistake, so `up` can add it.
        ("network.kube-proxy", has_proxy.then(|| true.to_string()), Some(spec.network.kube_proxy.to_string())),
        (
            "etcd.layout",
            Some(EtcdLayout::configured(config).to_string()),
            spec.etcd_given.as_ref().map(ToString::to_string),
        ),
    ];
    let differ = compared.into_iter().filter_map(|(key, running, wanted)| match (running, wanted) {
        (Some(running), Some(wanted)) if running != wanted => Some((key, running, wanted)),
        _ => None,
    });
    let mut all: Vec<Conflict> = differ
        .map(|(key, running, wanted)| Conflict {
            key,
            owner: Owner::Cluster,
            refusal: Refusal::new(
                format!("{key} can't change on a running cluster: it runs with {running}, the inventory has {wanted}"),
                way_out(key, &running, terms.inventory),
            ),
        })
        .collect();
    // The inventory of another cluster differs in everything. The first difference already explains that.
    if all.first().is_some_and(|first| first.key == "cluster.name") {
        all.truncate(1);
    }
    all
}

fn way_out(key: &str, running: &str, inventory: &str) -> String {
    let (table, last) = key.rsplit_once('.').unwrap_or_default();
    let keep = format!("set `{last} = {}` in [{table}]", toml_value(running));
    match (key, running) {
        ("cluster.name", _) => format!("check whether {inventory} belongs to another cluster. If not, {keep}"),
        ("etcd.layout", "stacked") => format!("{keep}, or convert it: kbootstrap etcd convert {inventory}"),
        ("etcd.layout", _) => format!("{keep}: a service can't become a static pod again"),
        ("network.kube-proxy", _) => {
            "set `kube-proxy = true` in [network]. Once your network implements Services, first delete it: \
            kubectl -n kube-system delete daemonset,configmap kube-proxy"
                .to_owned()
        }
        _ => format!("{keep}; another value needs a new cluster"),
    }
}

/// The value as an inventory has it: a number, a text, or a list with one for each IP family.
fn toml_value(text: &str) -> String {
    match text.split(',').collect::<Vec<_>>().as_slice() {
        [one] if one.parse::<u16>().is_ok() => (*one).to_owned(),
        [one] => format!("{one:?}"),
        both => format!("{both:?}"),
    }
}

/// The size of each node's pod subnet, from the controller manager's flags.
fn node_mask(spec: &ClusterSpec, config: &Value, family: Family) -> Option<String> {
    let args = config.pointer("/controllerManager/extraArgs");
    let flags = args.map(extra_args::flags).unwrap_or_default();
    let of_family = match family {
        Family::V4 => "node-cidr-mask-size-ipv4",
        Family::V6 => "node-cidr-mask-size-ipv6",
    };
    let wanted = if spec.pod_cidrs.is_dual() { of_family } else { "node-cidr-mask-size" };
    let given = flags.into_iter().find(|(flag, _)| flag == wanted);
    let given = given.and_then(|(_, value)| value.as_str().map(str::to_owned));
    Some(given.unwrap_or_else(|| NodeMask::default().of(family).to_string()))
}

/// How connections reach API servers, as seen on joined control planes. `None` if that isn't clear.
fn endpoint_kind(input: &Input<'_>, live: &Live, port: Option<&str>) -> Option<EndpointKind> {
    let port: u16 = port?.parse().ok()?;
    let mut found = None;
    for node in input.spec.control_planes() {
        let Some(Observation::Seen(seen)) = input.observations.get(&node.name) else { continue };
        if !live.nodes.contains_key(&node.name) || !seen.facts.kubernetes.has_joined() {
            continue;
        }
        let listens = |program: Option<&str>| program == Some("haproxy");
        if seen.facts.ports.iter().any(|there| there.port == port && listens(there.program.as_deref())) {
            return Some(EndpointKind::LocalProxy);
        }
        // These files are read only if the inventory wants a local proxy.
        let absent = |path: &str| matches!(seen.files.get(path), Some(FileSeen::Absent));
        if absent(endpoint::CONFIG_PATH) && absent(endpoint::UNIT_PATH) {
            found = Some(EndpointKind::External);
        }
    }
    found
}

/// The running pod network. `None` if that isn't clear, as after an interrupted first `up`.
fn network_kind(live: &Live) -> Option<NetworkKind> {
    if live.daemon_sets.contains_key(network::FLANNEL) {
        return Some(NetworkKind::Flannel);
    }
    if live.daemon_sets.contains_key(network::KUBE_ROUTER) {
        // flannel's own DaemonSet may have been deleted by hand. kube-router's flags tell whether it routes.
        let object =
            live.objects.iter().find(|(name, _)| name.to_string() == format!("DaemonSet/{}", network::KUBE_ROUTER));
        let firewall_only = object.and_then(|(_, object)| object.as_ref()).is_some_and(|object| {
            let args = object.pointer("/spec/template/spec/containers/0/args").and_then(Value::as_array);
            args.is_some_and(|args| args.iter().any(|arg| arg == "--run-router=false"))
        });
        return Some(if firewall_only { NetworkKind::Flannel } else { NetworkKind::Routed });
    }
    // `up` applies the network before it writes the identity. If nodes are ready without kbootstrap's network, another
    // one is running.
    let is_ours =
        |object: &Value| object.pointer("/metadata/labels/app.kubernetes.io~1managed-by") == Some(&"kbootstrap".into());
    let none_of_ours = !live.objects.values().flatten().any(is_ours);
    let works = live.identity.is_some() && live.nodes.values().any(|node| node.ready);
    (none_of_ours && works).then_some(NetworkKind::None)
}

fn of_node(input: &Input<'_>, node: &NodeSpec, terms: &Terms<'_>) -> Vec<Conflict> {
    let seen = match input.observations.get(&node.name) {
        Some(Observation::Seen(seen)) => Some(&seen.facts),
        Some(Observation::Unknown { .. }) | None => None,
    };
    let (name, file) = (&node.name, terms.inventory);
    let conflict = |key, reason: String, hint: String| Conflict {
        key,
        owner: Owner::Node(name.clone()),
        refusal: Refusal::new(reason, hint),
    };
    // A leaving node's other differences don't matter, but how it leaves depends on its role.
    let leaves = terms.leaving == Some(name);
    // A certificate for the wrong machine helps neither of them, so report this even if no API answers.
    let called = seen.filter(|facts| facts.kubernetes.has_joined() && !leaves).map(|facts| &facts.identity.hostname);
    if let Some(other) = called.and_then(|called| input.spec.nodes.iter().find(|node| node.name.as_str() == called))
        && other.name != *name
    {
        let reason = format!(
            "the host name of the machine at {} is {}, the inventory calls it {name}",
            node.address, other.name
        );
        let hint = format!("check `address` of {name} and {}: are they swapped?", other.name);
        return vec![conflict("node.name", reason, hint)];
    }
    let Some(live) = input.cluster.live() else { return Vec::new() };
    // A copy of another node's machine-id is refused in preflight: no hint may lead to that node's removal.
    let known = seen.and_then(|facts| known_as(live, facts));
    let known = known.filter(|(known, _)| input.spec.node(known).is_none() && terms.leaving != Some(*known) && !leaves);
    if let Some((known, object)) = known {
        let reason = format!("the cluster knows this machine as {known}, the inventory calls it {name}");
        let hint = if object.internal_ips.iter().any(|ip| *ip == node.node_ip().to_string()) {
            format!("set `name = \"{known}\"`; to rename it: kbootstrap node remove {file} {known}, then node add")
        } else {
            format!(
                "set `name = \"{known}\"` if it is that node; if it's a copy: rm -f /etc/machine-id /var/lib/dbus/machine-id; \
                 systemd-machine-id-setup; then reboot"
            )
        };
        return vec![conflict("node.name", reason, hint)];
    }
    let Some(object) = live.nodes.get(name) else { return Vec::new() };
    // Another machine with this name is refused in preflight.
    if seen.is_some_and(|facts| facts.identity.machine_id != object.machine_id) {
        return Vec::new();
    }
    if let Some(role) = role(object, seen.map(|facts| &facts.kubernetes)).filter(|role| *role != node.role) {
        let reason = format!("{name} runs as {role}, the inventory has it as {}", node.role);
        let hint = format!(
            "set `role = \"{role}\"`; to change it, then run: kbootstrap node remove {file} {name}, and: kbootstrap node add \
             {file} --name {name} --address {} --role {}",
            node.address, node.role
        );
        return vec![conflict("node.role", reason, hint)];
    }
    if leaves {
        return Vec::new();
    }
    // Either it lost its label, or it's lying. It must neither be removed nor become a control plane just because it
    // says so.
    if node.role == Role::Worker && seen.is_some_and(|facts| facts.kubernetes.has_manifest("kube-apiserver.yaml")) {
        let reason =
            format!("{name} has the manifests of a control plane, but its Node object doesn't say that it is one");
        let hint = format!(
            "if it is one: kubectl label node {name} node-role.kubernetes.io/control-plane= ; if not, it may be compromised: \
             kbootstrap node remove {file} {name}"
        );
        return vec![conflict("node.role", reason, hint)];
    }
    // As a worker, it would run everybody's pods next to that key.
    if node.role == Role::Worker && seen.is_some_and(|facts| facts.kubernetes.has_ca_key()) {
        let reason = format!("{name} has begun to join as a control plane, and has the key of the cluster's CA");
        let hint = format!("remove it, and then add it again: kbootstrap node remove {file} {name}");
        return vec![conflict("node.role", reason, hint)];
    }
    let wanted = input.spec.runtime_of(node);
    if let Some(running) = object.runtime.filter(|running| *running != wanted) {
        let reason = format!("{name} runs with {running}, the inventory has {wanted}");
        let keep = format!("set `runtime = \"{running}\"` to keep it");
        let hint = match input.spec.is_only_control_plane(node) {
            true => keep,
            false => format!("{keep}; to change it: kbootstrap node replace {file} {name}"),
        };
        return vec![conflict("node.runtime", reason, hint)];
    }
    let Some(running) = other_address(input, object, node) else { return Vec::new() };
    let reason = format!("{name} runs with node-ip {running}, the inventory has {}", node.node_ips);
    let keep = format!("set `node-ip = {}` to keep it", toml_value(&running));
    let hint = match input.spec.is_only_control_plane(node) {
        true => format!(
            "{keep}; to move the only control plane: kbootstrap backup {file}, then: kbootstrap restore {file} --from \
             BACKUP --identity KEY"
        ),
        false => format!("{keep}; to move the node: kbootstrap node replace {file} {name} --node-ip {}", node.node_ips),
    };
    vec![conflict("node.node-ip", reason, hint)]
}

/// The Node object of this machine.
fn known_as<'a>(live: &'a Live, facts: &Facts) -> Option<(&'a NodeName, &'a LiveNode)> {
    let id = &facts.identity.machine_id;
    let mut nodes = live.nodes.iter().filter(|(_, node)| !id.is_empty() && node.machine_id == *id);
    facts.kubernetes.has_joined().then(|| nodes.next())?
}

/// The node's role according to the API. `None` if an interrupted join hasn't settled that yet.
fn role(object: &LiveNode, there: Option<&Kubernetes>) -> Option<Role> {
    if object.is_control_plane() {
        return Some(Role::ControlPlane);
    }
    // A control plane that is joining has the CA's key and its manifests before its Node object says what it is.
    let joins =
        |there: &Kubernetes| !there.has_joined() || there.has_manifest("kube-apiserver.yaml") || there.has_ca_key();
    // One that doesn't answer has joined if the cluster calls it ready.
    there.map_or(object.ready, |there| !joins(there)).then_some(Role::Worker)
}

/// The address that the cluster has for a node, if it differs from the inventory's: the one that other etcd members
/// connect to, or those that kubelet reported to the API.
fn other_address(input: &Input<'_>, object: &LiveNode, node: &NodeSpec) -> Option<String> {
    let told = believed::etcd(input.spec, input.cluster.live(), facts(input.observations));
    let member = told.first().and_then(|etcd| etcd.members.iter().find(|member| member.name == node.name.as_str()));
    let peer = member.and_then(|member| member.peer_urls.first()?.strip_prefix("https://")?.parse::<SocketAddr>().ok());
    let peer = peer.map(|peer| peer.ip());
    if let Some(peer) = peer.filter(|peer| *peer != node.node_ip()) {
        return Some(peer.to_string());
    }
    let known: Vec<IpAddr> = object.internal_ips.iter().filter_map(|ip| ip.parse().ok()).collect();
    let differs = !known.is_empty() && !node.node_ips.iter().all(|ip| known.contains(ip));
    differs.then(|| known.iter().map(ToString::to_string).collect::<Vec<_>>().join(","))
}

#[cfg(test)]
mod tests;
