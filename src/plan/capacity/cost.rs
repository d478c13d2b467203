//! Splits the prices of nodes by namespace, and finds what could be saved.

use std::collections::BTreeMap;

use serde::Serialize;

use super::rooms::{self, Room};
use crate::model::{
    capacity::{
        load::{History, Load, Pod, Size, Usage},
        price::Price,
    },
    platform::component::is_own_namespace,
    spec::{cluster::ClusterSpec, node::NodeSpec},
};

/// A thousandth of a CPU costs as much as this many bytes: one CPU as much as 8 GiB.
const BYTES_PER_MILLI: f64 = (8_u64 << 30) as f64 / 1000.0;
/// No namespace can have these names.
const IDLE: [&str; 2] = ["(idle workers)", "(idle control planes)"];

#[derive(Debug, Serialize)]
pub struct Cost {
    /// The prices of all nodes.
    pub total: Price,
    /// The namespaces, most expensive first, and then idle capacity.
    pub rows: Vec<Row>,
    /// Nodes that count as free, because the inventory has no price for them.
    pub unpriced: Vec<String>,
    /// Workers whose pods would fit on the others.
    pub could_go: Vec<Spare>,
    /// `None` without a history.
    pub requests: Option<Vec<Advice>>,
}

#[derive(Debug, Serialize)]
pub struct Row {
    pub name: String,
    pub requested: Size,
    pub used: Option<Size>,
    pub by_requests: Price,
    pub by_use: Option<Price>,
}

#[derive(Debug, Serialize)]
pub struct Spare {
    pub node: String,
    pub price: Option<Price>,
}

/// Better requests for one container of a workload.
#[derive(Debug, Serialize)]
pub struct Advice {
    pub namespace: String,
    pub workload: String,
    pub container: String,
    pub pods: u64,
    pub requested: Size,
    pub better: Size,
}

pub fn cost(spec: &ClusterSpec, load: &Load, usage: Option<&Usage>, history: Option<&History>) -> Cost {
    let rooms = Room::all(load);
    let listed: BTreeMap<&str, &NodeSpec> = spec.nodes.iter().map(|node| (node.name.as_str(), node)).collect();
    let price = |name: &str| listed.get(name).and_then(|node| node.price);
    let total = spec.nodes.iter().filter_map(|node| node.price).sum();
    let by_requests = split(total, &listed, &rooms, |pod| pod.requests.size);
    let by_use = usage.map(|usage| {
        let used = |pod: &Pod| usage.get(&(pod.namespace.clone(), pod.name.clone())).copied().unwrap_or_default();
        split(total, &listed, &rooms, used)
    });
    let row = |(name, (requested, by_requests)): (&str, (Size, Price))| {
        let (used, by_use) = by_use.as_ref().map(|all| all[name]).unzip();
        Row { name: name.to_owned(), requested, used, by_requests, by_use }
    };
    let mut rows: Vec<Row> = by_requests.into_iter().map(row).collect();
    rows.sort_by_key(|row| (IDLE.iter().position(|idle| *idle == row.name), std::cmp::Reverse(row.by_requests)));
    let is_worker =
        |name: &str| listed.get(name).is_some_and(|it| !it.is_control_plane() && it.etcd_witness != Some(true));
    let spare = rooms::could_go(rooms, is_worker, |_| None).into_iter().filter(|(_, verdict)| verdict.is_ok());
    let names =
        listed.keys().copied().chain(load.nodes.keys().map(String::as_str).filter(|it| !listed.contains_key(it)));
    Cost {
        total,
        rows,
        unpriced: names.filter(|name| price(name).is_none()).map(str::to_owned).collect(),
        could_go: spare.map(|(node, _)| Spare { price: price(&node), node }).collect(),
        requests: history.map(|history| advice(load, history)),
    }
}

/// The amounts and prices of all rows. Each pod pays for its share of its own node.
fn split<'a>(
    total: Price,
    listed: &BTreeMap<&str, &NodeSpec>,
    rooms: &[Room<'a>],
    amount: impl Fn(&Pod) -> Size,
) -> BTreeMap<&'a str, (Size, Price)> {
    let mut rows: BTreeMap<&str, (Size, f64)> = BTreeMap::new();
    let mut charge = |row: &'a str, size: Size, cents: f64| {
        let row = rows.entry(row).or_default();
        row.0 += size;
        row.1 += cents;
    };
    let of = |node: Option<&NodeSpec>| {
        (
            IDLE[usize::from(node.is_some_and(NodeSpec::is_control_plane))],
            node.and_then(|it| it.price).unwrap_or_default().0 as f64,
        )
    };
    let mut absent = listed.clone();
    for room in rooms {
        let (idle, price) = of(absent.remove(room.node.name.as_str()));
        let amounts: Vec<Size> = room.pods.iter().map(|pod| amount(pod)).collect();
        let mut taken = Size::default();
        amounts.iter().for_each(|size| taken += *size);
        // Pods may use more than a node can allocate.
        let all = room.node.allocatable.size.with(taken, u64::max);
        let mut left = price;
        for (pod, size) in room.pods.iter().zip(amounts) {
            let cents = price * weight(size) / weight(all).max(1.0);
            charge(&pod.namespace, size, cents);
            left -= cents;
        }
        charge(idle, all.with(taken, u64::saturating_sub), left.max(0.0));
    }
    for (idle, price) in absent.into_values().map(|node| of(Some(node))) {
        charge(idle, Size::default(), price);
    }
    let prices = total.split(&rows.values().map(|(_, cents)| *cents).collect::<Vec<_>>());
    rows.into_iter().zip(prices).map(|((name, (size, _)), price)| (name, (size, price))).collect()
}

fn weight(size: Size) -> f64 {
    size.cpu as f64 * BYTES_PER_MILLI + size.memory as f64
}

/// The largest savings come first. Users can't change the requests in Kubernetes' and kbootstrap's namespaces.
fn advice(load: &Load, history: &History) -> Vec<Advice> {
    let mut all: BTreeMap<_, Advice> = BTreeMap::new();
    for pod in load.pods.iter().filter(|pod| pod.node.is_some() && !is_own_namespace(&pod.namespace)) {
        for container in &pod.containers {
            let key = (pod.namespace.clone(), pod.workload.clone(), container.name.clone());
            let Some(needed) = history.get(&key) else { continue };
            let requested = container.requests;
            let better = Size {
                cpu: better(requested.cpu, needed.cpu, 10),
                memory: better(requested.memory, needed.memory, 16 << 20),
            };
            let (namespace, workload, container) = key.clone();
            all.entry(key).or_insert(Advice { namespace, workload, container, pods: 0, requested, better }).pods += 1;
        }
    }
    let mut all: Vec<Advice> = all.into_values().filter(|it| it.better != it.requested).collect();
    let saved = |it: &Advice| (weight(it.requested) - weight(it.better)) * it.pods as f64;
    all.sort_by(|a, b| saved(b).total_cmp(&saved(a)));
    all
}

/// What was needed and 15 % more, in whole steps. A small difference isn't worth a change.
fn better(requested: u64, needed: u64, step: u64) -> u64 {
    let wanted = (needed.saturating_mul(115) / 100).max(1).next_multiple_of(step);
    let is_close = requested.abs_diff(wanted) < (requested / 4).max(3 * step);
    if is_close && requested > 0 { requested } else { wanted }
}
