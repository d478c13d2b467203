//! The connections between nodes, and how to open a machine's own firewall for them.

use std::{fmt, net::IpAddr};

use super::{HEADER, virtual_ip};
use crate::model::spec::cluster::{API_SERVER_PORT, ClusterSpec, KUBELET_PORT, NetworkKind};
use crate::model::spec::etcd::EtcdLayout;
use crate::model::spec::node::NodeSpec;
use crate::model::state::facts::Firewall;
use crate::shell;

/// The script that opens and closes the ports.
pub const SCRIPT_PATH: &str = "/etc/kbootstrap/firewall.sh";
// Not `kbootstrap-…`: units with that prefix are work of a run, and the next run waits for them.
pub const UNIT: &str = "kube-firewall.service";
pub const UNIT_PATH: &str = "/etc/systemd/system/kube-firewall.service";

/// flannel's port for VXLAN.
const VXLAN_PORT: u16 = 8472;
/// kube-router's port for routes, if it is the pod network.
const BGP_PORT: u16 = 179;

/// The IP protocol of keepalived. It has no ports.
const VRRP: u8 = 112;

/// Ports that a node opens for one source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Opening {
    /// An address or a network.
    from: String,
    /// `tcp` or `udp`.
    protocol: &'static str,
    /// With commas between them.
    ports: String,
}

impl fmt::Display for Opening {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.from, self.protocol, self.ports)
    }
}

/// The TCP ports of `to` that `from` connects to, with commas between them. Control planes always connect to kubelets, and
/// Prometheus and metrics-server do so from any node.
pub fn tcp_ports(spec: &ClusterSpec, from: &NodeSpec, to: &NodeSpec, for_metrics: bool) -> String {
    ports_between(spec, from, to, for_metrics, Witness::Known)
}

/// Which workers need etcd's ports.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Witness {
    Known,
    /// `node` commands and `etcd convert` give that role to a worker, and the ports must be open by then.
    AnyWorker,
}

fn ports_between(spec: &ClusterSpec, from: &NodeSpec, to: &NodeSpec, for_metrics: bool, witness: Witness) -> String {
    let members = witness == Witness::AnyWorker || spec.is_member(from) && spec.is_member(to);
    let ports = [
        (EtcdLayout::CLIENT_PORT, members),
        (EtcdLayout::PEER_PORT, members),
        (API_SERVER_PORT, to.is_control_plane()),
        (KUBELET_PORT, from.is_control_plane() || for_metrics),
        (BGP_PORT, spec.network.kind == NetworkKind::Routed),
    ];
    listed(spec, &ports)
}

/// The ports that are needed, and those of the platform's components.
fn listed(spec: &ClusterSpec, ports: &[(u16, bool)]) -> String {
    let needed = ports.iter().filter(|(_, needed)| *needed).map(|(port, _)| port);
    let needed = needed.chain(spec.components.iter().flat_map(|component| &component.ports));
    needed.map(u16::to_string).collect::<Vec<_>>().join(",")
}

/// What a node must accept from these other nodes, and from its own pods.
pub fn openings<'a>(
    spec: &ClusterSpec,
    node: &NodeSpec,
    others: impl IntoIterator<Item = &'a NodeSpec>,
) -> Vec<Opening> {
    openings_for(spec, node, others, Witness::Known)
}

fn openings_for<'a>(
    spec: &ClusterSpec,
    node: &NodeSpec,
    others: impl IntoIterator<Item = &'a NodeSpec>,
    witness: Witness,
) -> Vec<Opening> {
    let opening = |from: &dyn fmt::Display, protocol, ports: &str| Opening {
        from: from.to_string(),
        protocol,
        ports: ports.to_owned(),
    };
    let mut all = Vec::new();
    let udp = listed(spec, &[(VXLAN_PORT, spec.network.kind == NetworkKind::Flannel)]);
    // Not among the `tcp_ports`, which are tested: these may be open only for UDP.
    let of_network = spec.network.ports.iter().map(u16::to_string).collect::<Vec<_>>().join(",");
    for other in others.into_iter().filter(|other| other.name != node.name) {
        let tcp = ports_between(spec, other, node, true, witness);
        for ip in other.node_ips.iter() {
            all.extend([opening(ip, "tcp", &tcp), opening(ip, "udp", &udp)]);
            all.extend([opening(ip, "tcp", &of_network), opening(ip, "udp", &of_network)]);
        }
    }
    // A pod has its own address when it connects to its node, such as CoreDNS to the API server there.
    let own = listed(spec, &[(API_SERVER_PORT, node.is_control_plane()), (KUBELET_PORT, true)]);
    all.extend(spec.pod_cidrs.iter().map(|cidr| opening(cidr, "tcp", &own)));
    all.retain(|opening| !opening.ports.is_empty());
    all
}

/// The commands that open a firewall by hand, for a shell on that machine.
pub fn commands(firewall: &Firewall, openings: &[Opening]) -> String {
    let mut all: Vec<String> = openings.iter().map(|opening| command(firewall, opening)).collect();
    // firewalld trusts a source as a whole.
    all.dedup();
    if *firewall == Firewall::Firewalld {
        all.push("sudo firewall-cmd --reload".to_owned());
    }
    all.join("; ")
}

fn command(firewall: &Firewall, opening: &Opening) -> String {
    let Opening { from, protocol, ports } = opening;
    let is_v6 = from.contains(':');
    match firewall {
        Firewall::Ufw => format!("sudo ufw allow proto {protocol} from {from} to any port {ports}"),
        Firewall::Firewalld => format!("sudo firewall-cmd --permanent --zone=trusted --add-source={from}"),
        Firewall::Nftables(chain) if ["ip filter INPUT", "ip6 filter INPUT"].contains(&chain.as_str()) => {
            let tool = if is_v6 { "ip6tables" } else { "iptables" };
            format!("sudo {tool} -I INPUT -s {from} -p {protocol} -m multiport --dports {ports} -j ACCEPT")
        }
        Firewall::Nftables(chain) => {
            let family = if is_v6 { "ip6" } else { "ip" };
            format!("sudo nft 'insert rule {chain} {family} saddr {from} {protocol} dport {{ {ports} }} accept'")
        }
    }
}

/// Whether a [`script`] has an opening for this address.
pub fn opens_for(script: &str, ip: &IpAddr) -> bool {
    let start = format!("{ip} ");
    script.split(['\n', '\'']).any(|line| line.starts_with(&start))
}

/// The script of one node. `unlisted` are nodes of the cluster that the inventory lacks.
pub fn script(spec: &ClusterSpec, node: &NodeSpec, unlisted: &[NodeSpec]) -> String {
    let others = spec.nodes.iter().chain(unlisted);
    let control_planes = others.clone().filter(|node| node.is_control_plane()).count();
    let may_need_one = spec.etcd == EtcdLayout::Service || control_planes.is_multiple_of(2);
    let witness = if may_need_one { Witness::AnyWorker } else { Witness::Known };
    let mut openings: Vec<String> = openings_for(spec, node, others, witness).iter().map(ToString::to_string).collect();
    if let Some(ip) = spec.endpoint.virtual_ip.filter(|_| node.is_control_plane()) {
        openings.extend(virtual_ip::peers(spec, node, ip).map(|peer| format!("{peer} {VRRP} all")));
    }
    let open = shell::file(include_str!("firewall/open.sh"), &[("kb_openings", &openings.join("\n"))]);
    ["#!/bin/sh\n", HEADER, &open, "\n"].concat()
}

/// `kube-firewall.service`. The ports are open before the kubelet starts.
pub fn unit() -> String {
    format!(
        "{HEADER}\
[Unit]
Description=Keep the cluster's ports open in this machine's firewall
After=nftables.service netfilter-persistent.service ufw.service
Before=kubelet.service

[Service]
ExecStartPre=/bin/sh {SCRIPT_PATH} open
ExecStart=/bin/sh {SCRIPT_PATH} keep
ExecReload=/bin/sh {SCRIPT_PATH} open
ExecStopPost=/bin/sh {SCRIPT_PATH} close
Restart=always
RestartSec=10

[Install]
WantedBy=multi-user.target
"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::render::sample;
    use crate::step::testing::{programs, sh_with};

    fn lines(spec: &ClusterSpec, node: usize) -> Vec<String> {
        openings(spec, &spec.nodes[node], &spec.nodes).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn a_node_opens_what_others_need() {
        let mut spec = sample::cluster();
        spec.nodes.remove(2);
        assert_eq!(
            lines(&spec, 0),
            [
                "10.77.0.12 tcp 2379,2380,6443,10250",
                "10.77.0.12 udp 8472",
                "10.77.0.21 tcp 6443,10250",
                "10.77.0.21 udp 8472",
                "10.77.0.22 tcp 6443,10250",
                "10.77.0.22 udp 8472",
                "10.244.0.0/16 tcp 6443,10250",
            ]
        );
        spec.witness = Some(spec.nodes[2].name.clone());
        assert_eq!(lines(&spec, 2)[0], "10.77.0.11 tcp 2379,2380,10250");
        spec.network.kind = NetworkKind::Routed;
        let routed = ["10.77.0.11 tcp 10250,179", "10.77.0.12 tcp 10250,179", "10.77.0.21 tcp 10250,179"];
        assert_eq!(lines(&spec, 3)[..3], routed);
    }

    #[test]
    fn commands_for_every_firewall() {
        let spec = sample::dual_stack();
        let openings = openings(&spec, &spec.nodes[3], [&spec.nodes[0]]);
        let first = |firewall| commands(&firewall, &openings[..1]);
        let ports = "10.77.0.11 to any port 10250";
        assert_eq!(first(Firewall::Ufw), format!("sudo ufw allow proto tcp from {ports}"));
        assert_eq!(
            commands(&Firewall::Firewalld, &openings[..2]),
            "sudo firewall-cmd --permanent --zone=trusted --add-source=10.77.0.11; sudo firewall-cmd --reload"
        );
        assert_eq!(
            first(Firewall::Nftables("ip filter INPUT".into())),
            "sudo iptables -I INPUT -s 10.77.0.11 -p tcp -m multiport --dports 10250 -j ACCEPT"
        );
        assert_eq!(
            commands(&Firewall::Nftables("inet filter input".into()), &openings[2..3]),
            "sudo nft 'insert rule inet filter input ip6 saddr fd00:77::11 tcp dport { 10250 } accept'"
        );
    }

    /// The chains as `nft list chains` prints them.
    const CHAINS: &str = "table ip filter {\n\tchain INPUT {\n\t\ttype filter hook input priority filter; policy accept;\n\t}\n}\n\
        table inet host {\n\tchain input {\n\t\ttype filter hook input priority filter; policy drop;\n\t}\n\
        \tchain forward {\n\t\ttype filter hook forward priority filter; policy drop;\n\t}\n\
        \tchain output {\n\t\ttype filter hook output priority filter; policy accept;\n\t}\n\tchain other {\n\t}\n}\n";

    /// What a node's script tells iptables and nftables. One chain already has a rule from an earlier run.
    fn calls(action: &str) -> String {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("chains"), CHAINS).unwrap();
        let log = "{ echo \"${0##*/} $*\"; cat; } >> \"${0%/*}/log\"";
        let nft = format!(
            "case $* in\n'list chains') cat \"${{0%/*}}/chains\" ;;\n\
             '-a list chain inet host input') printf '\\t\\tjump kbootstrap_input # handle 7\\n' ;;\n-f*) {log} ;;\nesac"
        );
        // The chain is there, but no rule that jumps to it.
        let iptables = "case $* in *-C*) exit 1 ;; esac\necho \"${0##*/} $*\" >> \"${0%/*}/log\"";
        let path = programs(
            folder.path(),
            &[("nft", &nft), ("iptables", iptables), ("iptables-restore", log), ("ip6tables", "exit 1")],
        );
        let mut spec = sample::cluster();
        spec.nodes.truncate(2);
        sh_with(&format!("set -- {action}\n{}", script(&spec, &spec.nodes[0], &[])), &[("PATH", &path)]).unwrap();
        std::fs::read_to_string(folder.path().join("log")).unwrap()
    }

    #[test]
    fn the_script_opens_every_chain_that_filters() {
        let wanted = "iptables-restore -w --noflush\n*filter\n:KBOOTSTRAP - [0:0]\n\
            -A KBOOTSTRAP -s 10.77.0.12 -p tcp -m multiport --dports 2379,2380,6443,10250 -j ACCEPT\n\
            -A KBOOTSTRAP -s 10.77.0.12 -p udp -m multiport --dports 8472 -j ACCEPT\n\
            -A KBOOTSTRAP -s 10.244.0.0/16 -p tcp -m multiport --dports 6443,10250 -j ACCEPT\nCOMMIT\n\
            iptables -w -I INPUT -j KBOOTSTRAP\n\
            nft -f -\nadd chain inet host kbootstrap_input\nflush chain inet host kbootstrap_input\n\
            add rule inet host kbootstrap_input ip saddr 10.77.0.12 tcp dport { 2379,2380,6443,10250 } accept\n\
            add rule inet host kbootstrap_input ip saddr 10.77.0.12 udp dport { 8472 } accept\n\
            add rule inet host kbootstrap_input ip saddr 10.244.0.0/16 tcp dport { 6443,10250 } accept\n\
            nft -f -\nadd chain inet host kbootstrap_forward\nflush chain inet host kbootstrap_forward\n\
            add rule inet host kbootstrap_forward iifname PODS accept\n\
            add rule inet host kbootstrap_forward oifname PODS ct state established,related accept\n\
            add rule inet host kbootstrap_forward oifname PODS ct status dnat accept\n\
            add rule inet host kbootstrap_forward ip saddr 10.77.0.12 oifname PODS accept\n\
            add rule inet host kbootstrap_forward ip saddr 10.244.0.0/16 oifname PODS accept\n\
            insert rule inet host forward jump kbootstrap_forward\n";
        let pods = r#"{ "cni0", "flannel.1", "flannel-v6.1", "kube-bridge" }"#;
        assert_eq!(calls("open"), wanted.replace("PODS", pods));
    }

    #[test]
    fn the_script_removes_its_rules() {
        let wanted = "iptables -w -D INPUT -j KBOOTSTRAP\niptables -w -F KBOOTSTRAP\niptables -w -X KBOOTSTRAP\n\
            nft -f -\ndelete rule inet host input handle 7\n\
            nft -f -\nflush chain inet host kbootstrap_input\ndelete chain inet host kbootstrap_input\n\
            nft -f -\n\n\
            nft -f -\nflush chain inet host kbootstrap_forward\ndelete chain inet host kbootstrap_forward\n";
        assert_eq!(calls("close"), wanted);
    }

    #[test]
    fn ports_of_the_users_network_are_opened_but_not_tested() {
        let mut spec = crate::step::testing::spec();
        spec.network.ports = vec![4789, 5473];
        let opened =
            openings(&spec, &spec.nodes[0], &spec.nodes[1..2]).into_iter().filter(|it| it.ports == "4789,5473");
        assert_eq!(opened.map(|it| it.protocol).collect::<Vec<_>>(), ["tcp", "udp"]);
        assert!(!tcp_ports(&spec, &spec.nodes[0], &spec.nodes[1], false).contains("4789"));
    }
}
