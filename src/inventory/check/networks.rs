//! Networks must not overlap, must have the same IP families, and must be large enough.

use std::net::IpAddr;

use crate::diag::toml::{At, Document};
use crate::diag::{Problem, Span};
use crate::inventory::raw::{Inventory, Node};
use crate::inventory::ssh_config::{Given, SshConfig};
use crate::model::platform::component::Component;
use crate::model::spec::cluster::EndpointKind;
use crate::model::spec::cluster::{NodeMask, SERVICE_CIDR};
use crate::model::value::net::{Cidr, Families, Family, HasFamily};

/// A network and its key; the default network has no span.
struct Network {
    key: &'static str,
    cidr: Cidr,
    span: Option<Span>,
}

pub fn check(document: &Document<'_>, raw: &Inventory) {
    let pods = networks("pod-cidr", &raw.cluster.pod_cidrs, "10.244.0.0/16");
    let services = networks("service-cidr", &raw.cluster.service_cidrs, SERVICE_CIDR);
    for node in &raw.nodes {
        reachable(document, node, &raw.ssh_config);
    }
    let lists = [&raw.cluster.pod_cidrs, &raw.cluster.service_cidrs];
    let differ = lists.map(|list| families_differ(document, list));
    if raw.cluster.networks_refused || differ.contains(&false) {
        return;
    }
    same_families(document, &pods, &services);
    for network in pods.iter().chain(&services) {
        reserved(document, network);
    }
    apart(document, &pods, &services);
    for node in &raw.nodes {
        node_addresses(document, node, &pods, &services);
    }
    for component in &raw.components {
        free_addresses(document, raw, component, pods.iter().chain(&services));
    }
    if let Some(ip) = &raw.endpoint.virtual_ip {
        virtual_ip(document, raw, ip, pods.iter().chain(&services));
    }
    let v6 = pods.iter().any(|network| network.cidr.family() == Family::V6);
    if let (true, Some(mtu)) = (v6, raw.network.mtu.as_ref().filter(|mtu| mtu.value.bytes() < 1280)) {
        let problem = Problem::at(mtu.span.clone(), "IPv6 needs an MTU of at least 1280 bytes");
        document.push(problem.hint("remove `mtu`: kbootstrap derives it from the nodes' network interfaces"));
    }
    for network in &services {
        service_size(document, network);
    }
    for network in &pods {
        room_for_nodes(document, raw, network);
    }
}

fn networks(key: &'static str, given: &[At<Cidr>], default: &str) -> Vec<Network> {
    if given.is_empty() {
        return vec![Network { key, cidr: default.parse().expect("a default network"), span: None }];
    }
    given.iter().map(|at| Network { key, cidr: at.value, span: Some(at.span.clone()) }).collect()
}

/// Allows one network, or two of different families.
fn families_differ(document: &Document<'_>, list: &[At<Cidr>]) -> bool {
    let (Some(last), Err(why)) = (list.last(), Families::new(list.iter().map(|at| at.value))) else { return true };
    let hint = "set one network, or one IPv4 and one IPv6 network";
    document.push(Problem::at(last.span.clone(), why.message()).hint(hint));
    false
}

/// Pods and services must have the same families in the same order.
fn same_families(document: &Document<'_>, pods: &[Network], services: &[Network]) {
    let families = |list: &[Network]| -> Vec<Family> { list.iter().map(|network| network.cidr.family()).collect() };
    if families(pods) == families(services) {
        return;
    }
    let words = |list: &[Network]| families(list).iter().map(ToString::to_string).collect::<Vec<_>>().join(" and ");
    let Some(span) = pods.iter().chain(services).find_map(|network| network.span.clone()) else { return };
    let message = format!("pods use {}, services use {}", words(pods), words(services));
    let hint = "`pod-cidr` and `service-cidr` need the same IP families in the same order; the defaults are IPv4";
    document.push(Problem::at(span, message).hint(hint));
}

/// Refuses networks with a special meaning.
fn reserved(document: &Document<'_>, network: &Network) {
    let reserved = [
        ("127.0.0.0/8", "loopback"),
        ("169.254.0.0/16", "link-local"),
        ("224.0.0.0/4", "multicast"),
        ("0.0.0.0/8", "not routable"),
        ("::/127", "loopback"),
        ("fe80::/10", "link-local"),
        ("ff00::/8", "multicast"),
    ];
    let Some(span) = &network.span else { return };
    for (cidr, what) in reserved {
        if cidr.parse::<Cidr>().is_ok_and(|cidr| cidr.overlaps(&network.cidr)) {
            let problem = Problem::at(span.clone(), format!("{} overlaps {cidr}, which is {what}", network.cidr));
            document.push(problem.hint("use a private network, such as one inside 10.0.0.0/8 or fd00::/8"));
        }
    }
}

fn apart(document: &Document<'_>, pods: &[Network], services: &[Network]) {
    for pod in pods {
        for service in services.iter().filter(|service| service.cidr.overlaps(&pod.cidr)) {
            let (at, other) = if service.span.is_some() { (service, pod) } else { (pod, service) };
            let Some(span) = at.span.clone() else { continue };
            let default = if other.span.is_none() { " (the default)" } else { "" };
            let message = format!("{} {} overlaps {} {}{default}", at.key, at.cidr, other.key, other.cidr);
            let mut problem = Problem::at(span, message).hint("pods and services need separate networks");
            if let Some(span) = other.span.clone() {
                problem = problem.other(span, "overlaps this");
            }
            document.push(problem);
        }
    }
}

/// Every node needs an address that the other nodes can reach.
fn reachable(document: &Document<'_>, node: &Node, config: &SshConfig) {
    let ips = node.ips();
    if let (true, Some(address)) = (ips.is_empty() && !node.node_ip_given, &node.address) {
        let problem =
            Problem::at(address.span.clone(), format!("`{}` is a name, so the node also needs an IP", address.value));
        // `node-ip` is fixed, so it must not depend on a file that is different for each operator.
        let host = config.about(&address.value, Given { way: true, ..Given::default() }).host;
        let hint = match host.and_then(|host| host.ok()?.ip()).filter(|ip| !unusable(*ip)) {
            Some(ip) => format!("if other nodes reach it at its `HostName` in ~/.ssh/config, add `node-ip = \"{ip}\"`"),
            None => "add the IP that other nodes reach it by, such as `node-ip = \"10.0.0.11\"`".to_owned(),
        };
        document.push(problem.hint(hint));
    }
    for ip in ips.iter().filter(|ip| unusable(ip.value)) {
        let problem = Problem::at(ip.span.clone(), format!("other nodes can't reach this one at {}", ip.value));
        document.push(problem.hint("set `node-ip` to an IP that they can reach"));
    }
}

/// Node addresses must have the cluster's IP families and lie outside the pod and service networks.
fn node_addresses(document: &Document<'_>, node: &Node, pods: &[Network], services: &[Network]) {
    let ips = node.ips();
    for ip in &ips {
        for network in pods.iter().chain(services).filter(|network| network.cidr.contains(ip.value)) {
            let default = if network.span.is_none() { " (the default)" } else { "" };
            let message = format!("{} is inside {} {}{default}", ip.value, network.key, network.cidr);
            let hint = format!("pods couldn't reach the node: choose another `{}`", network.key);
            let mut problem = Problem::at(ip.span.clone(), message).hint(hint);
            if let Some(span) = network.span.clone() {
                problem = problem.other(span, "this network");
            }
            document.push(problem);
        }
    }
    if !node.node_ip_refused {
        families(document, &ips, pods);
    }
}

fn virtual_ip<'a>(
    document: &Document<'_>,
    raw: &Inventory,
    given: &At<IpAddr>,
    mut networks: impl Iterator<Item = &'a Network>,
) {
    let (ip, free) =
        (given.value, "choose an IP in the control planes' subnet that no machine has, and that DHCP doesn't assign");
    let has_it = |node: &Node| {
        node.ips().iter().any(|own| own.value == ip) || node.address.as_ref().and_then(|it| it.value.ip()) == Some(ip)
    };
    let lacks_family =
        |node: &&Node| !node.ips().is_empty() && node.ips().iter().all(|own| own.value.is_ipv4() != ip.is_ipv4());
    let gives_it = |component: &&At<Component>| component.value.addresses.iter().any(|range| range.contains(ip));
    let (message, hint) = if raw.endpoint.kind.as_ref().is_some_and(|kind| kind.value == EndpointKind::External) {
        ("your load balancer already is the one address of the API".to_owned(), "remove `virtual-ip`")
    } else if ip.is_loopback() || ip.is_unspecified() || ip.is_multicast() {
        (format!("other machines can't reach {ip}"), free)
    } else if raw.nodes.iter().any(has_it) {
        (format!("a node has {ip}"), free)
    } else if raw.control_planes().iter().any(lacks_family) {
        (format!("a control plane has no `node-ip` of the same IP family as {ip}"), free)
    } else if let Some(Network { key, cidr, .. }) = networks.find(|network| network.cidr.contains(ip)) {
        (format!("{ip} is in {key} {cidr}"), free)
    } else if let Some(component) = raw.components.iter().find(gives_it) {
        (format!("{} may give {ip} to a Service", component.value.name), "choose an IP outside its addresses")
    } else {
        return;
    };
    document.push(Problem::at(given.span.clone(), message).hint(hint));
}

/// IPs for Services must be free. If a Service gets the IP of a node, the node can no longer be reached.
fn free_addresses<'a>(
    document: &Document<'_>,
    raw: &Inventory,
    At { value: component, span }: &At<Component>,
    mut networks: impl Iterator<Item = &'a Network>,
) {
    let hint = "choose IPs in the nodes' network that no machine has, and that its DHCP server doesn't assign";
    let is_given = |ip: &At<IpAddr>| component.addresses.iter().any(|range| range.contains(ip.value));
    if let Some(At { value: ip, span: node }) = raw.nodes.iter().flat_map(Node::ips).find(is_given) {
        let message = format!("{} would give {ip} to a Service, but a node has it", component.name);
        document.push(Problem::at(span.clone(), message).other(node, "this node").hint(hint));
    }
    let overlaps = |network: &&Network| component.addresses.iter().any(|range| range.overlaps(&network.cidr));
    if let Some(Network { key, cidr, .. }) = networks.find(overlaps) {
        let message = format!("the IPs of {} overlap {key} {cidr}", component.name);
        document.push(Problem::at(span.clone(), message).hint(hint));
    }
}

fn families(document: &Document<'_>, ips: &[At<IpAddr>], pods: &[Network]) {
    let Some(first) = ips.first() else { return };
    let wanted: Vec<Family> = pods.iter().map(|network| network.cidr.family()).collect();
    let given: Vec<Family> = ips.iter().map(|ip| ip.value.family()).collect();
    // An extra family on a node would be useless, a missing one is an error: both are refused.
    if given != wanted {
        let words = |list: &[Family]| list.iter().map(ToString::to_string).collect::<Vec<_>>().join(" and ");
        let message = format!("the cluster uses {}, this node has {}", words(&wanted), words(&given));
        let hint = "set `node-ip` to one address per IP family of `pod-cidr`, in the same order";
        document.push(Problem::at(first.span.clone(), message).hint(hint));
    }
}

fn unusable(ip: IpAddr) -> bool {
    let link_local = match ip {
        IpAddr::V4(v4) => v4.is_link_local() || v4.is_broadcast(),
        IpAddr::V6(v6) => v6.is_unicast_link_local(),
    };
    ip.is_loopback() || ip.is_unspecified() || ip.is_multicast() || link_local
}

/// kubeadm allows at most 20 host bits, and the DNS service gets the tenth address.
fn service_size(document: &Document<'_>, network: &Network) {
    let Some(span) = network.span.clone() else { return };
    let bits = network.cidr.family().bits();
    if network.cidr.host_bits() > 20 {
        let problem = Problem::at(span, format!("{} is too large for services", network.cidr));
        document.push(problem.hint(format!("use a prefix length of at least {}", bits - 20)));
    } else if network.cidr.host_bits() < 4 {
        let problem = Problem::at(
            span,
            format!("{} is too small for services: the DNS service gets the tenth address", network.cidr),
        );
        document.push(problem.hint(format!("use a prefix length of at most {}", bits - 4)));
    }
}

/// The node mask must be longer than the pod network's prefix, and there must be a subnet for every node.
fn room_for_nodes(document: &Document<'_>, raw: &Inventory, network: &Network) {
    let family = network.cidr.family();
    let (key, given) = match family {
        Family::V4 => ("node-mask", &raw.cluster.node_mask_v4),
        Family::V6 => ("node-mask-v6", &raw.cluster.node_mask_v6),
    };
    let mask = match given {
        Some(given) => u8::try_from(given.value).unwrap_or(u8::MAX),
        None => NodeMask::default().of(family),
    };
    let prefix = network.cidr.prefix();
    let Some(span) = given.as_ref().map(|given| given.span.clone()).or(network.span.clone()) else {
        return room(document, raw, network, mask);
    };
    if mask < prefix {
        let message = format!("each node needs a /{mask}, but the whole pod network is only a /{prefix}");
        let hint = match given {
            Some(_) => format!("`{key}` must be at least {prefix}"),
            None => format!("use a larger `pod-cidr`: a /{} has room for 256 nodes", mask.saturating_sub(8)),
        };
        document.push(Problem::at(span, message).hint(hint));
    } else if mask - prefix > 16 {
        let message = format!("the controller manager can't split a /{prefix} into /{mask}: the limit is 16 bits");
        document.push(Problem::at(span, message).hint(format!("`{key}` must be at most {}", prefix + 16)));
    } else if family.bits() - mask < 2 {
        let message = format!("a /{mask} is too small for pods");
        document
            .push(Problem::at(span, message).hint(format!("`{key}` is usually {}", NodeMask::default().of(family))));
    } else {
        room(document, raw, network, mask);
    }
}

fn room(document: &Document<'_>, raw: &Inventory, network: &Network, mask: u8) {
    let subnets = network.cidr.subnets(mask);
    let Some(first_without) = usize::try_from(subnets).ok().and_then(|count| raw.nodes.get(count)) else { return };
    let span = first_without.name.as_ref().map_or(first_without.span.clone(), |name| name.span.clone());
    let message = format!("{} nodes, but {} has room for {subnets} of /{mask}", raw.nodes.len(), network.cidr);
    let mut problem = Problem::at(span, message).label("the first node without a subnet");
    if let Some(span) = network.span.clone() {
        problem = problem.other(span, "this network");
    }
    document.push(problem.hint("use a larger `pod-cidr`, or a longer `node-mask` with fewer pods per node"));
}
