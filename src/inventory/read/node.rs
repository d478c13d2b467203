//! `[[node]]`

use std::net::IpAddr;

use super::ssh;
use crate::diag::Problem;
use crate::diag::toml::{At, Table, Value};
use crate::inventory::Places;
use crate::inventory::keys::elsewhere;
use crate::inventory::raw::Node;
use crate::model::capacity::price::Price;
use crate::model::spec::cluster::{Role, RuntimeKind};
use crate::model::spec::label::{LabelKey, LabelValue};
use crate::model::value::invalid::Invalid;
use crate::model::value::name::Destination;

/// One node.
pub fn node(mut table: Table<'_>, places: &Places) -> Node {
    table.need("name", "`name = \"cp1\"`");
    table.need("address", "`address = \"10.0.0.11\"`");
    table.need("role", "`role = \"control-plane\"` or `role = \"worker\"`");
    let given = table.value("node-ip");
    let ips = given.as_ref().map(Value::one_or_more).unwrap_or_default();
    let node_ips: Vec<At<IpAddr>> = ips.iter().filter_map(ip).collect();
    let node = Node {
        span: table.span(),
        name: table.parsed("name"),
        address: table.parsed::<Destination>("address").map(|address| address.map(|to| to.0)),
        host_keys: table.one_or_more("host-key"),
        role: table.choice("role", &[("control-plane", Role::ControlPlane), ("worker", Role::Worker)]),
        zone: zone(&mut table),
        labels: table.table("labels").map(|labels| self::labels(&labels)).unwrap_or_default(),
        taints: table.list("taints"),
        runtime: table.choice("runtime", &RuntimeKind::WORDS),
        etcd_witness: table.boolean("etcd-witness"),
        node_ip_given: given.is_some(),
        node_ip_refused: node_ips.len() < ips.len(),
        node_ips,
        ssh: table.table("ssh").map(|ssh| ssh::settings(ssh, places)).unwrap_or_default(),
        pool: table.parsed("pool"),
        price: price(&mut table),
    };
    table.finish(elsewhere);
    node
}

pub(super) fn price(table: &mut Table<'_>) -> Option<Price> {
    let value = table.value("price")?;
    let price = value.json()?.as_f64().and_then(Price::of);
    if price.is_none() {
        let why = Invalid::new("a price must be a number between 0 and a billion");
        value.refuse(&why.hint("write it without quotes and currency: `price = 24.50`"));
    }
    price
}

pub(super) fn zone(table: &mut Table<'_>) -> Option<At<LabelValue>> {
    let value = table.value("zone")?;
    let zone = value.parsed::<LabelValue>()?;
    if zone.value.as_str().is_empty() {
        value.refuse(&Invalid::new("a zone can't be empty").hint("remove the key"));
        return None;
    }
    Some(zone)
}

pub(super) fn labels(table: &Table<'_>) -> Vec<(At<LabelKey>, LabelValue)> {
    let mut labels = Vec::new();
    for (key, value) in table.entries() {
        let text = value.parsed::<LabelValue>();
        match LabelKey::new(key.value) {
            Ok(good) => labels.extend(text.map(|text| (key.map(|_| good), text.value))),
            Err(why) => {
                let problem = Problem::at(key.span, why.message());
                let hint = why.way_out().unwrap_or("write the key as `name` or `example.com/name`");
                table.document().push(problem.hint(hint));
            }
        }
    }
    labels
}

pub(super) fn ip(value: &Value<'_>) -> Option<At<IpAddr>> {
    let text = value.text()?;
    if let Ok(ip) = text.value.parse::<IpAddr>() {
        return Some(text.map(|_| ip));
    }
    value.refuse(&Invalid::new(format!("`{}` is not an IP address", text.value.escape_debug())));
    None
}
