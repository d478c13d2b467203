//! Addresses, ports and DNS.

use std::net::IpAddr;

use super::{Context, skip_hint};
use crate::model::{
    run::plan::Verdict,
    spec::{
        cluster::{API_SERVER_PORT, EndpointKind, KUBELET_PORT, NetworkKind},
        etcd::EtcdLayout,
        node::NodeSpec,
    },
    state::{facts::Facts, observe::Read},
    value::net::{Cidr, Family, HasFamily},
};
use crate::render::network::{LINKS, VXLAN_OVERHEAD};
use crate::step::op;

pub fn node_ip(context: &Context<'_>) -> Verdict {
    let facts = &context.seen.facts;
    match context.node.node_ips.iter().find(|ip| !facts.has_address(ip)) {
        None if context.has_joined() => Verdict::Satisfied,
        None => on_one_link(context),
        Some(missing) => {
            let local = |address: &&str| ["127.", "::1", "fe80:"].iter().any(|start| address.starts_with(start));
            let addresses: Vec<&str> = facts.addresses().filter(|address| !local(address)).collect();
            op::refused(
                format!("no network interface has the address {missing}; the machine has {}", addresses.join(", ")),
                "set `node-ip` to the address that other nodes reach it by",
            )
        }
    }
}

/// flannel binds the tunnels of both IP families to one interface.
fn on_one_link(context: &Context<'_>) -> Verdict {
    let links = context.node.node_ips.iter().filter_map(|ip| Some((ip, &context.seen.facts.link_with(ip)?.name)));
    match links.collect::<Vec<_>>()[..] {
        [(first, one), (second, other)] if one != other && context.spec.network.kind == NetworkKind::Flannel => {
            op::refused(
                format!("{first} is on {one} and {second} on {other}, but flannel needs both on one network interface"),
                "set `node-ip` to two addresses of the same interface",
            )
        }
        _ => Verdict::Satisfied,
    }
}

/// With a wrong MTU, connections between pods start, and then hang at the first large packet.
pub fn mtu(context: &Context<'_>) -> Verdict {
    let overhead = match context.spec.network.kind {
        NetworkKind::Flannel => VXLAN_OVERHEAD.into(),
        NetworkKind::Routed => 0,
        NetworkKind::None => return Verdict::Satisfied,
    };
    let own = context.seen.facts.link_with(&context.node.node_ip());
    let Some(own) = own.filter(|_| !context.has_joined()) else { return Verdict::Satisfied };
    let of = |node: &NodeSpec| Some(context.facts.get(&node.name)?.link_with(&node.node_ip())?.mtu);
    let all = context.spec.nodes.iter().filter_map(|node| Some((of(node)?, &node.name)));
    let (conflict, least) = match (context.spec.network.mtu, all.filter(|(mtu, _)| *mtu != own.mtu).min()) {
        (Some(pods), _) if u32::from(pods.bytes()) + overhead > own.mtu => {
            (format!("`mtu = {}` needs {}", pods.bytes(), u32::from(pods.bytes()) + overhead), own.mtu)
        }
        (None, Some((mtu, node))) => (format!("{node} has {mtu}"), mtu.min(own.mtu)),
        _ => return Verdict::Satisfied,
    };
    // IPv6's header is longer than IPv4's.
    let has_ipv6_tunnel = overhead > 0 && context.spec.pod_cidrs.of(Family::V6).is_some();
    let fitting = least.saturating_sub(overhead + if has_ipv6_tunnel { 20 } else { 0 });
    op::refused(
        format!("the MTU of {} is {}, but {conflict}", own.name, own.mtu),
        format!("change the MTU, or set `mtu = {fitting}` under [network]; {}", skip_hint("mtu")),
    )
}

/// The command that lists the machine's routes.
const ROUTES: &str = ":routes";

/// What [`networks`] needs. On nodes of a cluster, this prints nothing.
pub fn reads() -> Vec<Read> {
    let script = "[ -e /etc/kubernetes/kubelet.conf ] || { ip route; ip -6 route; }";
    vec![Read::Command { id: ROUTES.to_owned(), script: script.to_owned() }]
}

/// An address in the pod or service networks couldn't be reached from pods, and its neighbours not from the machine. The same is
/// true for a route there, for example to a VPN.
pub fn networks(context: &Context<'_>) -> Verdict {
    if context.has_joined() {
        return Verdict::Satisfied;
    }
    let pods = context.spec.pod_cidrs.iter().map(|cidr| ("pod-cidr", cidr));
    let all: Vec<_> = pods.chain(context.spec.service_cidrs.iter().map(|cidr| ("service-cidr", cidr))).collect();
    let routes = context.seen.output(ROUTES).unwrap_or_default();
    for (what, found) in addresses(&context.seen.facts).into_iter().chain(routes.lines().filter_map(route)) {
        let is_part = |cidr: &Cidr| cidr.overlaps(&found) && cidr.prefix() <= found.prefix();
        // On machines with several network adapters, kubeadm's documentation recommends a route to the service network.
        let is_advised = |key: &str, cidr: &Cidr| key == "service-cidr" && *cidr == found;
        if let Some((key, cidr)) = all.iter().find(|(key, cidr)| is_part(cidr) && !is_advised(key, cidr)) {
            return op::refused(
                format!("{what} is in the cluster's {key} {cidr}"),
                format!(
                    "for a new cluster, set another `{key}` under [cluster]; otherwise, change it on the machine; {}",
                    skip_hint("networks")
                ),
            );
        }
    }
    Verdict::Satisfied
}

/// The machine's addresses with a description. An interrupted run may have left interfaces of the pod network.
fn addresses(facts: &Facts) -> Vec<(String, Cidr)> {
    let links = facts.links.iter().filter(|link| !LINKS.contains(&link.name.as_str()));
    let all = links.flat_map(|link| link.addresses.iter().map(move |address| (link, address)));
    let described = all.filter_map(|(link, address)| {
        let ip = address.split('/').next().unwrap_or_default();
        Some((format!("the address {ip} of {}", link.name), network(ip)?))
    });
    described.collect()
}

/// The network of a line from `ip route`, with a description. `None` for the default route, and for those of a pod network:
/// kube-router marks its routes with protocol 17.
fn route(line: &str) -> Option<(String, Cidr)> {
    let words: Vec<&str> = line.split_whitespace().collect();
    let is_pods = |pair: &[&str]| pair == ["proto", "17"] || pair[0] == "dev" && LINKS.contains(&pair[1]);
    // The first word may be a type, such as `unreachable`.
    let found = words.iter().take(2).find_map(|word| network(word))?;
    (!words.windows(2).any(is_pods)).then(|| (format!("the route to {found}"), found))
}

/// A network, or an address as a network of its own.
fn network(text: &str) -> Option<Cidr> {
    let of_one = |ip: IpAddr| Cidr::new(ip, ip.family().bits()).ok();
    text.parse().ok().or_else(|| text.parse().ok().and_then(of_one))
}

/// CoreDNS asks the servers that its node uses, unless the kubelet has another file. With a loopback address, it would ask
/// itself.
pub fn dns(context: &Context<'_>) -> Verdict {
    let overridden = context.spec.overrides.kubelet.contains_key("resolvConf");
    if context.has_joined() || overridden || !context.seen.facts.os.local_resolver {
        return Verdict::Satisfied;
    }
    op::refused(
        "/etc/resolv.conf names a DNS server on the machine itself, which pods can't use",
        format!("name a server there that other machines can use, too; {}", skip_hint("dns")),
    )
}

/// The ports that Kubernetes needs, and the program that may use each. The kernel truncates program names to 15 bytes.
pub fn ports(context: &Context<'_>) -> Verdict {
    if context.has_joined() {
        return Verdict::Satisfied;
    }
    let mut wanted = vec![(KUBELET_PORT, "kubelet"), (10256, "kube-proxy")];
    if context.node.is_control_plane() {
        wanted.extend([(API_SERVER_PORT, "kube-apiserver"), (10257, "kube-controller"), (10259, "kube-scheduler")]);
    }
    if context.spec.is_member(context.node) {
        wanted.extend([(EtcdLayout::CLIENT_PORT, "etcd"), (EtcdLayout::PEER_PORT, "etcd")]);
    }
    if context.spec.endpoint.kind == EndpointKind::LocalProxy {
        wanted.push((context.spec.endpoint.port, "haproxy"));
    }
    let taken: Vec<String> = context
        .seen
        .facts
        .ports
        .iter()
        .filter_map(|listening| {
            let (_, ours) = wanted.iter().find(|(port, _)| *port == listening.port)?;
            let program = listening.program.as_deref();
            // A program left over from an interrupted run isn't a conflict.
            (program != Some(ours)).then(|| format!("{} ({})", listening.port, program.unwrap_or("an unknown program")))
        })
        .collect();
    if taken.is_empty() {
        return Verdict::Satisfied;
    }
    op::refused(
        format!("ports that Kubernetes needs are in use: {}", taken.join(", ")),
        "stop these programs, or change their ports",
    )
}
