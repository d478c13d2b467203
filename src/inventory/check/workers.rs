//! Kubelets have certificates for the names and IPs of their nodes. No client may accept that of a worker as an API server's.

use std::collections::BTreeSet;

use crate::diag::Problem;
use crate::diag::toml::{At, Document};
use crate::inventory::raw::Inventory;
use crate::model::spec::cluster::{Endpoint, Role};

pub fn check(document: &Document<'_>, raw: &Inventory) {
    let servers = servers(raw);
    let workers = raw.nodes.iter().filter(|node| node.role.as_ref().is_some_and(|role| role.value == Role::Worker));
    for node in workers {
        let name = node.name.iter().cloned().map(|name| name.map(|name| name.to_string()));
        let ips = node.ips().into_iter().map(|ip| ip.map(|ip| ip.to_string()));
        for At { value, span } in name.chain(ips).filter(|own| servers.contains(&own.value)) {
            let problem = Problem::at(span, format!("clients reach API servers at {value}, so no worker can have it"));
            document
                .push(problem.hint("choose another one: the worker's certificate would be valid for API servers, too"));
        }
    }
}

/// Where clients reach API servers. Names and IPs that a control plane has as a node are left out: no other node can have them.
fn servers(raw: &Inventory) -> BTreeSet<String> {
    let domain = raw.cluster.dns_domain.as_ref().map_or("cluster.local", |domain| domain.value.as_str());
    let mut servers: BTreeSet<String> =
        ["localhost", "kubernetes", "kubernetes.default", "kubernetes.default.svc"].map(str::to_owned).into();
    servers.insert(format!("kubernetes.default.svc.{domain}"));
    // If the endpoint's name was given, it's compared with those of all nodes.
    if let (Some(cluster), None) = (&raw.cluster.name, &raw.endpoint.name) {
        servers.insert(Endpoint::local_proxy_of(&cluster.value).name.to_string());
    }
    servers.extend(raw.cluster.extra_sans.iter().map(|san| san.value.to_string()));
    let addresses = raw.control_planes().into_iter().filter_map(|node| {
        let address = &node.address.as_ref()?.value;
        let is_node_ip = node.ips().iter().any(|ip| address.ip() == Some(ip.value));
        (!is_node_ip).then(|| address.to_string())
    });
    servers.extend(addresses);
    servers
}

#[cfg(test)]
mod tests {
    use crate::inventory::{Places, parse};

    /// What is wrong with a worker that has this name, address and `node-ip`.
    fn problems([name, address, node_ip]: [&str; 3]) -> Vec<String> {
        let text = format!(
            "[cluster]\nname = \"lab\"\nkubernetes = \"1.30.14\"\nextra-sans = [\"k8s.example.com\"]\n\
             [[node]]\nname = \"cp1\"\naddress = \"203.0.113.1\"\nnode-ip = \"10.0.0.11\"\nrole = \"control-plane\"\n\
             [[node]]\nname = \"{name}\"\naddress = \"{address}\"\nnode-ip = \"{node_ip}\"\nrole = \"worker\"\n\
             ssh = {{ port = 2222 }}\n"
        );
        let problems = parse("lab.toml", &text, &Places::default()).err();
        problems.iter().flat_map(|problems| problems.list()).map(|problem| problem.message.clone()).collect()
    }

    /// `kbootstrap init` takes names and IPs from the machines, which may lie.
    #[test]
    fn a_worker_gets_no_certificate_for_api_servers() {
        assert_eq!(problems(["w1", "203.0.113.2", "10.0.0.21"]), [""; 0]);
        assert_eq!(
            problems(["w1", "203.0.113.1", "10.0.0.21"]),
            [""; 0],
            "its certificate doesn't have the address for SSH"
        );
        for name in ["api.lab.internal", "k8s.example.com", "kubernetes.default.svc"] {
            let found = problems([name, "203.0.113.2", "10.0.0.21"]);
            assert_eq!(found, [format!("clients reach API servers at {name}, so no worker can have it")]);
        }
        let found = problems(["w1", "203.0.113.2", "203.0.113.1"]);
        assert_eq!(found, ["clients reach API servers at 203.0.113.1, so no worker can have it"]);
    }
}
