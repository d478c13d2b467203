//! etcd as a systemd service: its unit and its start parameters.

use crate::model::spec::cluster::ClusterSpec;
use crate::model::spec::etcd::EtcdLayout;
use crate::model::spec::node::NodeSpec;
use crate::shell;

use super::HEADER;
use super::static_pods::{Component, flags_with};
use super::{extra_args, images};

/// The unit's path.
pub const UNIT_PATH: &str = EtcdLayout::UNIT_PATH;
/// The user that members run as. It can't log in.
pub const USER: &str = "kbootstrap-etcd";
/// The parameters of a member's first start.
pub const START_PATH: &str = EtcdLayout::START_PATH;
/// The parent folder of all installed versions.
pub const PROGRAMS: &str = "/opt/kbootstrap/etcd";

/// The folder of the programs. Each version has its own, so the unit shows which version runs.
pub fn programs(spec: &ClusterSpec) -> String {
    format!("{PROGRAMS}/{}", images::etcd_tag(spec))
}

/// Shell variables for `kb_etcd` of the library: the CA, and a client certificate with its key.
pub fn credentials(etcd: EtcdLayout) -> String {
    let (certificate, key) = etcd.client_certificate();
    shell::assign(&[("kb_etcd_ca", &etcd.ca_certificate()), ("kb_etcd_crt", &certificate), ("kb_etcd_key", &key)])
}

/// The unit.
///
/// Settings are flags, because audit tools (kube-bench 2.x) read the command line. A member reports to systemd that it is ready
/// once there is a leader. After a complete outage this depends on the other members, so there is no start timeout. The witness
/// also runs pods, so etcd is in the root slice with ten times their weight, and the kernel's OOM killer chooses it last.
pub fn unit(spec: &ClusterSpec, node: &NodeSpec) -> String {
    unit_with(spec, node, images::etcd_tag(spec))
}

/// The tag of the programs that a unit starts.
pub fn tag_of(unit: &str) -> Option<&str> {
    let path = unit.lines().find_map(|line| line.strip_prefix("ExecStart="))?;
    let (tag, _) = path.strip_prefix(PROGRAMS)?.strip_prefix('/')?.split_once("/etcd")?;
    tag.chars().all(|letter| letter.is_ascii_alphanumeric() || "._-".contains(letter)).then_some(tag)
}

/// The [`unit()`] for another version of etcd than wanted.
pub fn unit_with(spec: &ClusterSpec, node: &NodeSpec, tag: &str) -> String {
    let flags = flags_with(spec, node, Component::Etcd, tag);
    let flags: String = flags.iter().map(|(flag, value)| format!(" \\\n  --{flag}={value}")).collect();
    format!(
        "{HEADER}\
[Unit]
Description=etcd of the cluster {cluster}
Documentation=https://etcd.io/docs/
Wants=network-online.target
After=network-online.target

[Service]
Type=notify
User={USER}
EnvironmentFile=-{START_PATH}
ExecStart={PROGRAMS}/{tag}/etcd{flags}
Restart=always
RestartSec=2
TimeoutStartSec=infinity
LimitNOFILE=65536
Slice=-.slice
CPUWeight=1000
IOWeight=1000
OOMScoreAdjust=-997
MemoryMin=256M
NoNewPrivileges=yes
ProtectSystem=strict
ReadWritePaths={data}
ProtectHome=yes
PrivateTmp=yes

[Install]
WantedBy=multi-user.target
",
        cluster = spec.name,
        data = EtcdLayout::Service.data_folder(),
    )
}

/// Whether static pods of etcd refuse to start a new cluster. kbootstrap then creates the first member's data, which it can't
/// if the user's flags move that.
pub fn seals(spec: &ClusterSpec) -> bool {
    let flags = spec.overrides.cluster.get("etcd").map(|etcd| extra_args::flags(&etcd["local"]["extraArgs"]));
    spec.etcd == EtcdLayout::Stacked
        && !flags.into_iter().flatten().any(|(name, _)| name == "data-dir" || name == "wal-dir")
}

/// `NAME=URL` of each of these members, separated by commas: the initial cluster.
pub fn initial_cluster<'a>(members: impl Iterator<Item = &'a NodeSpec>) -> String {
    let one = |node: &NodeSpec| format!("{}={}", node.name, peer_url(node));
    members.map(one).collect::<Vec<_>>().join(",")
}

/// The URL of a node's member on its own machine.
pub fn loopback_url(node: &NodeSpec) -> String {
    format!("https://{}:{}", node.loopback(), EtcdLayout::CLIENT_PORT)
}

/// The URL where other members reach a node's member.
pub fn peer_url(node: &NodeSpec) -> String {
    format!("https://{}", std::net::SocketAddr::new(node.node_ip(), EtcdLayout::PEER_PORT))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::render::sample;

    #[test]
    fn unit_file() {
        let mut spec = sample::cluster();
        spec.etcd = EtcdLayout::Service;
        insta::assert_snapshot!(unit(&spec, &spec.nodes[0]));
        assert!(initial_cluster(spec.control_planes()).starts_with("cp1=https://"));
    }
}
