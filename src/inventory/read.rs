//! Turns text into typed values with their positions.

mod backup;
mod coredns;
mod drain;
mod node;
mod platform;
mod pool;
mod repository;
mod runtime;
mod ssh;
mod tables;

pub use ssh::paths;

use super::Places;
use super::keys::elsewhere;
use super::raw::Inventory;
use super::ssh_config::SshConfig;
use crate::diag::Problem;
use crate::diag::toml::{Document, Table};
use crate::model::spec::cluster::SERVICE_CIDR;

/// Reads all keys.
pub fn inventory(document: &Document<'_>, places: &Places) -> Inventory {
    let mut root = document.root();
    root.need("cluster", "`[cluster]` with `name` and `kubernetes`");
    root.need("node", "`[[node]]`, once for each machine");
    let mut cluster = root.table("cluster");
    let is_filled = |table: &Table<'_>| !table.entries().is_empty();
    let (drain, drain_wait) = root.table("drain").map(drain::drain).unwrap_or_default();
    let mut raw = Inventory {
        default_known_hosts: places.home.as_deref().map(ssh::known_hosts).unwrap_or_default(),
        ssh_config: ssh_config(document, places),
        endpoint: cluster.as_mut().and_then(|table| table.table("endpoint")).map(tables::endpoint).unwrap_or_default(),
        cluster: cluster.map(|table| tables::cluster(table, places)).unwrap_or_default(),
        ssh: root.table("ssh").map(|table| ssh::settings(table, places)).unwrap_or_default(),
        repository: root.table("repository").map(|table| repository::repository(table, places)).unwrap_or_default(),
        proxy: root.table("proxy").filter(is_filled).map(tables::proxy),
        images: root.table("images").map(|table| tables::images(table, places)).unwrap_or_default(),
        runtime: root.table("runtime").map(|table| runtime::runtime(table, places)).unwrap_or_default(),
        network: root.table("network").map(tables::network).unwrap_or_default(),
        firewall: root.table("firewall").map(tables::firewall).unwrap_or_default(),
        time: root.table("time").map(tables::time).unwrap_or_default(),
        drain,
        drain_wait,
        etcd: root.table("etcd").map(tables::etcd).unwrap_or_default(),
        backup: root.table("backup").map(|table| backup::backup(table, places)).unwrap_or_default(),
        encryption: root.table("encryption").map(tables::encryption).unwrap_or_default(),
        security: root.table("security").map(tables::security).unwrap_or_default(),
        oidc: root.table("oidc").filter(is_filled).map(|table| tables::oidc(table, places)),
        authorization: root.table("authorization").filter(is_filled).map(|table| tables::authorization(table, places)),
        overrides: root.table("override").map(tables::overrides).unwrap_or_default(),
        ..Inventory::default()
    };
    if let Some(table) = root.table("coredns") {
        let domain = raw.cluster.dns_domain.as_ref().map_or("cluster.local", |domain| domain.value.as_str());
        let services =
            raw.cluster.service_cidrs.first().map_or_else(|| SERVICE_CIDR.parse().expect("a network"), |it| it.value);
        raw.coredns = coredns::coredns(table, domain, &services);
    }
    if let Some(table) = root.table("platform") {
        (raw.components, raw.manifests) = platform::platform(table, places);
    }
    if let Some(value) = root.value("node") {
        // A single pair of brackets is a common mistake: say so instead of "a list is needed".
        if value.as_table().is_some() {
            let problem = Problem::at(value.span(), "`[node]` is a single table, but nodes are a list");
            document.push(problem.hint("write `[[node]]`, once for each node"));
        } else if value.is_empty_list() {
            document.push(Problem::at(value.span(), "there are no nodes").hint("add one for each machine"));
        } else {
            raw.nodes = value.array().iter().filter_map(|v| Some(node::node(v.table()?, places))).collect();
        }
    }
    raw.pools = root.tables("pool").into_iter().map(|table| pool::pool(table, places)).collect();
    root.finish(elsewhere);
    raw
}

fn ssh_config(document: &Document<'_>, places: &Places) -> SshConfig {
    let loaded = places.home.as_deref().map(SshConfig::load).transpose();
    let loaded = loaded.inspect_err(|why| document.push(Problem::whole(why.message()).maybe_hint(why.way_out())));
    loaded.ok().flatten().unwrap_or_default()
}
