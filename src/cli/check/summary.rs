//! The readable summary of an inventory.

use std::collections::BTreeMap;

use crate::{
    model::{
        connection::access::SshSettings,
        spec::cluster::{ClusterSpec, EndpointKind, NodeSpec},
        state::live::Cluster,
    },
    plan::layout,
    render::images::etcd_tag,
    ui::Paint,
};

/// The summary, with a final newline.
pub fn of(spec: &ClusterSpec, paint: Paint) -> String {
    let release = &spec.release;
    let mut lines = vec![
        field("cluster", spec.name.as_str()),
        field("kubernetes", &format!("{} (etcd {}, CoreDNS {})", release.kubernetes, etcd_tag(spec), release.coredns)),
        field("endpoint", &format!("{} ({})", spec.endpoint, spec.endpoint.kind)),
        field("network", &network(spec)),
        field("runtime", &runtime(spec)),
        field("etcd", &etcd(spec)),
    ];
    if spec.image_repository != crate::model::value::image::ImageRepository::default() {
        lines.push(field("images", spec.image_repository.as_str()));
    }
    if spec.encryption.is_some() {
        lines.push(field("secrets", "encrypted in etcd"));
    }
    if !spec.components.is_empty() {
        let names: Vec<String> = spec.components.iter().map(|one| format!("{} {}", one.name, one.version)).collect();
        lines.push(field("platform", &names.join(", ")));
    }
    if !spec.manifests.is_empty() {
        let names: Vec<&str> = spec.manifests.iter().map(|set| set.name.as_str()).collect();
        lines.push(field("manifests", &names.join(", ")));
    }
    lines.extend(spec.endpoint.virtual_ip.map(|ip| field("virtual IP", &ip.to_string())));
    if spec.endpoint.kind == EndpointKind::External {
        lines.push(field("", "the endpoint must forward to port 6443 of every control plane"));
    }
    lines.push(String::new());
    lines.extend(table(spec, paint));
    lines.push(String::new());
    lines.join("\n")
}

fn field(name: &str, value: &str) -> String {
    format!("{name:<12}{value}")
}

fn network(spec: &ClusterSpec) -> String {
    let mtu = spec.network.mtu.map(|mtu| format!(", MTU {}", mtu.bytes())).unwrap_or_default();
    let nodes = spec.node_capacity();
    format!(
        "{}{mtu}: pods {}, services {}, room for {nodes} nodes",
        spec.network.kind, spec.pod_cidrs, spec.service_cidrs
    )
}

fn etcd(spec: &ClusterSpec) -> String {
    let spec = layout::settled(spec, &Cluster::Absent, &BTreeMap::new());
    let witness = match spec.witness.as_ref().and_then(|name| spec.node(name)) {
        Some(node) if node.etcd_witness == Some(true) => format!(", including the witness on {}", node.name),
        Some(_) => ", including the witness on a worker".to_owned(),
        None => String::new(),
    };
    match spec.voters() {
        1 => format!("{}, 1 member: doesn't survive the loss of its machine", spec.etcd),
        n => format!("{}, {n} members{witness}: survives the loss of {}", spec.etcd, spec.tolerated_failures()),
    }
}

fn runtime(spec: &ClusterSpec) -> String {
    let version = spec.runtime.version.as_ref().map(|version| format!(" {version}")).unwrap_or_default();
    format!("{} from package {}{version}", spec.runtime.kind, spec.runtime.package)
}

/// The table of nodes, without columns that are empty for all of them.
pub fn table(spec: &ClusterSpec, paint: Paint) -> Vec<String> {
    let headings = ["NODE", "ROLE", "ADDRESS", "NODE IP", "SSH", "ZONE", "RUNTIME", "LABELS", "TAINTS"];
    let rows: Vec<[String; 9]> = spec.nodes.iter().map(row).collect();
    let used: Vec<usize> =
        (0..headings.len()).filter(|column| rows.iter().any(|row| !row[*column].is_empty())).collect();
    let width =
        |column: usize| rows.iter().map(|row| row[column].chars().count()).chain([headings[column].len()]).max();
    let widths: Vec<usize> = (0..headings.len()).map(|column| width(column).unwrap_or(0)).collect();
    let line = |cells: &[&str]| {
        let padded: Vec<String> =
            used.iter().map(|column| format!("{:<1$}", cells[*column], widths[*column])).collect();
        padded.join("  ").trim_end().to_owned()
    };
    let heading = line(&headings);
    let mut lines = vec![paint.bold(heading)];
    lines.extend(rows.iter().map(|row| line(&row.each_ref().map(String::as_str))));
    lines
}

fn row(node: &NodeSpec) -> [String; 9] {
    // Usually the node IP is the address. Then it needs no column.
    let ips = node.node_ips.to_string();
    let ips = if ips == node.address.to_string() { String::new() } else { ips };
    let labels: Vec<String> = node.labels.iter().map(|(key, value)| format!("{key}={value}")).collect();
    let taints: Vec<String> = node.taints.iter().map(ToString::to_string).collect();
    let host = if node.host == node.address { String::new() } else { format!(" ({})", node.host) };
    let port = if node.ssh.port == 22 { String::new() } else { format!(" port {}", node.ssh.port) };
    [
        node.name.to_string(),
        node.role.to_string(),
        format!("{}{host}", node.address),
        ips,
        format!("{}{port}{}", node.ssh.user, via(&node.ssh)),
        node.zone.as_ref().map(ToString::to_string).unwrap_or_default(),
        node.runtime.map(|runtime| runtime.to_string()).unwrap_or_default(),
        labels.join(","),
        taints.join(","),
    ]
}

/// The jump hosts, in the order of the connection.
fn via(ssh: &SshSettings) -> String {
    let Some(jump) = &ssh.jump else { return String::new() };
    let port = if jump.ssh.port == 22 { String::new() } else { format!(" port {}", jump.ssh.port) };
    let is_usual = port.is_empty() && jump.ssh.user == ssh.user;
    let login = if is_usual { String::new() } else { format!(" ({}{port})", jump.ssh.user) };
    format!("{} via {}{login}", via(&jump.ssh), jump.host)
}
