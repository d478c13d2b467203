//! The virtual IP: kbootstrap's own keepalived on every control plane. API servers listen on all addresses, so it needs no proxy.

use std::net::IpAddr;

use super::HEADER;
use crate::model::spec::{
    cluster::{API_SERVER_PORT, ClusterSpec},
    node::NodeSpec,
};

pub const CONFIG_PATH: &str = "/etc/kbootstrap/keepalived.conf";
pub const CHECK_PATH: &str = "/etc/kbootstrap/virtual-ip-check.sh";
pub const UNIT: &str = "kube-virtual-ip.service";
pub const UNIT_PATH: &str = "/etc/systemd/system/kube-virtual-ip.service";
/// While this file exists, the control plane doesn't take the address.
pub const AWAY: &str = "/run/kube-virtual-ip.away";

/// A node's IP of the same family as the virtual one.
pub fn own_ip(node: &NodeSpec, ip: IpAddr) -> Option<IpAddr> {
    node.node_ips.iter().copied().find(|own| own.is_ipv4() == ip.is_ipv4())
}

/// The IPs of the other control planes, which a node's keepalived talks to.
pub fn peers(spec: &ClusterSpec, node: &NodeSpec, ip: IpAddr) -> impl Iterator<Item = IpAddr> {
    spec.control_planes().filter(|other| other.name != node.name).filter_map(move |other| own_ip(other, ip))
}

/// `keepalived.conf`, for keepalived 2.2 and later.
///
/// The address stays where it is when a control plane comes back, because every move breaks open connections. Announcements go
/// only to the other control planes, so another router with the same id in the subnet does no harm.
pub fn config(spec: &ClusterSpec, node: &NodeSpec, ip: IpAddr, link: &str) -> String {
    let mut peers: String = peers(spec, node, ip).map(|peer| format!("        {peer}\n")).collect();
    if peers.is_empty() {
        // Without a peer, keepalived uses multicast, and would obey other routers with its id. Nobody has these addresses.
        peers = format!("        {}\n", if ip.is_ipv4() { "192.0.2.1" } else { "100::1" });
    }
    let source = own_ip(node, ip).map(|own| format!("    unicast_src_ip {own}\n")).unwrap_or_default();
    let priority = priority(spec, node);
    let (id, bits) = match ip {
        IpAddr::V4(ip) => (ip.octets()[3].max(1), 32),
        IpAddr::V6(ip) => (ip.octets()[15].max(1), 128),
    };
    format!(
        "{HEADER}\
global_defs {{
    vrrp_version 3
    enable_script_security
    script_user root
}}

vrrp_script api_server {{
    script \"/bin/sh {CHECK_PATH}\"
    interval 1
    timeout 4
    fall 2
    rise 2
    init_fail
}}

vrrp_instance api {{
    state BACKUP
    nopreempt
    interface {link}
    virtual_router_id {id}
    priority {priority}
    advert_int 0.5
    garp_master_delay 1
    garp_lower_prio_delay 1
{source}    check_unicast_src
    unicast_peer {{
{peers}    }}
    virtual_ipaddress {{
        {ip}/{bits}
    }}
    track_script {{
        api_server
    }}
}}
"
    )
}

/// The lower it is, the longer a control plane waits for a free address. With equal ones, all would take it at once, and clients
/// might remember the one that then gives it up.
fn priority(spec: &ClusterSpec, node: &NodeSpec) -> usize {
    let before = spec.control_planes().filter(|other| other.name < node.name).count();
    250 - before * 240 / spec.control_planes().count().max(1)
}

/// Succeeds if this control plane may have the address.
pub fn check() -> String {
    let ready =
        format!("curl -q -fsk --noproxy '*' --max-time 3 -o /dev/null https://127.0.0.1:{API_SERVER_PORT}/readyz");
    format!("{HEADER}[ ! -e {AWAY} ] && exec {ready}") + "\n"
}

/// The unit. It has its own files for process ids, so that the package's unit can run beside it. A keepalived that is killed
/// leaves the address behind, so the unit removes it.
pub fn unit(ip: IpAddr) -> String {
    format!(
        "{HEADER}\
[Unit]
Description=Virtual IP of the Kubernetes API (keepalived)
Wants=network-online.target
After=network-online.target
StartLimitIntervalSec=0

[Service]
Type=notify
NotifyAccess=all
RuntimeDirectory=kube-virtual-ip
ExecStart=/usr/sbin/keepalived --dont-fork --vrrp --use-file {CONFIG_PATH} \
--pid /run/kube-virtual-ip/main.pid --vrrp_pid /run/kube-virtual-ip/vrrp.pid
ExecReload=/bin/kill -HUP $MAINPID
ExecStopPost=-/bin/ip address flush to {ip}
KillMode=mixed
Restart=always
RestartSec=1s
Nice=-10

[Install]
WantedBy=multi-user.target
"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::step::testing;

    #[test]
    fn control_planes_take_a_free_address_one_after_another() {
        let spec = testing::spec();
        assert_eq!(spec.control_planes().map(|node| priority(&spec, node)).collect::<Vec<_>>(), [250, 170, 90]);
    }

    #[test]
    fn only_control_plane_ignores_other_routers() {
        let mut spec = testing::spec();
        spec.nodes.truncate(1);
        let text = config(&spec, &spec.nodes[0], "10.0.0.10".parse().unwrap(), "eth0");
        assert!(text.contains("check_unicast_src\n    unicast_peer {\n        192.0.2.1\n"), "{text}");
    }
}
