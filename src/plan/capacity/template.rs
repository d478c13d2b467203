//! What a new node of a pool will look like. If that's too hopeful, machines are added and removed for ever.

use std::borrow::Cow;
use std::collections::BTreeMap;

use super::rooms::Room;
use crate::model::{
    capacity::{
        ledger::{Ledger, Measured},
        load::{Node, Pod, Resources, Size},
        pool::Pool,
    },
    kubernetes::placement::{HOSTNAME, Labels, Placement},
    spec::{
        cluster::ClusterSpec,
        node::{NodeSpec, Role},
    },
    value::name::NodeName,
};
use crate::render::taints;

/// How many seconds the device plugins of a ready node may take to start.
pub const STARTING: i64 = 10 * 60;

/// Learns from the pool's nodes, and returns a new one.
pub fn learn<'a>(spec: &ClusterSpec, pool: &Pool, ledger: &mut Ledger, rooms: &mut [Room<'a>], now: i64) -> Room<'a> {
    let is_example = |node: &Node| {
        let machine = NodeName::new(node.name.as_str()).ok().and_then(|name| ledger.machines.get(&name));
        node.is_ready && machine.is_some_and(|it| it.pool == pool.name && it.size == pool.size)
    };
    let mut examples: Vec<&mut Room<'a>> = rooms.iter_mut().filter(|room| is_example(&room.node)).collect();
    let Some(first) = examples.first().map(|room| Room::clone(room)) else {
        let measured = ledger.pools.get(&pool.name).and_then(|it| it.measured.clone());
        return empty_room(spec, pool, estimate(pool, measured, rooms), rooms);
    };
    let stored = &mut ledger.pools.entry(pool.name.clone()).or_default().measured;
    let before = stored.take().filter(|it| it.of == pool.size).map(|it| it.allocatable);
    let measured = measure(pool, before.unwrap_or_else(|| first.node.allocatable.clone()), &examples, now);
    for room in examples.iter_mut().filter(|room| now - room.node.ready_since < STARTING) {
        let is_lacking = |(name, amount): &(String, u64)| *amount > 0 && room.node.allocatable.get(name) == 0;
        room.expected.other = measured.allocatable.other.clone().into_iter().filter(is_lacking).collect();
    }
    *stored = Some(measured.clone());
    empty_room(spec, pool, measured, &[first])
}

/// The least that these nodes offer. CPU and memory never grow again, because the smallest spare may come back.
fn measure(pool: &Pool, mut allocatable: Resources, examples: &[&mut Room<'_>], now: i64) -> Measured {
    let (mut size, mut most) = (allocatable.size, Size::default());
    for room in examples {
        let mut requested = Size::default();
        daemons(room).for_each(|pod| requested += pod.requests.size);
        (size, most) = (size.with(room.node.allocatable.size, u64::min), most.with(requested, u64::max));
        allocatable.raise_to(&room.node.allocatable);
    }
    for room in examples.iter().filter(|room| now - room.node.ready_since >= STARTING) {
        allocatable.other.iter_mut().for_each(|(name, amount)| *amount = room.node.allocatable.get(name).min(*amount));
    }
    let labels = common_labels(&examples[0].node);
    Measured { of: pool.size, allocatable: Resources { size, ..allocatable }, daemons: most, labels }
}

/// For a pool without a node of its size. Linux and the kubelet keep some of a machine's memory.
fn estimate(pool: &Pool, measured: Option<Measured>, rooms: &[Room<'_>]) -> Measured {
    let like = |node: &Node| {
        let same = ["pods", "ephemeral-storage"].map(|name| (name.to_owned(), node.allocatable.get(name)));
        let allocatable = Resources { other: same.into(), ..Resources::default() };
        Measured { allocatable, labels: common_labels(node), ..Measured::default() }
    };
    let mut measured = measured.or_else(|| Some(like(&rooms.first()?.node))).unwrap_or_default();
    if measured.of != pool.size {
        measured.allocatable.size = Size { memory: pool.size.memory / 10 * 9, ..pool.size };
    }
    measured
}

/// Any other label may be this node's own.
fn common_labels(node: &Node) -> Labels {
    let labels =
        ["kubernetes.io/os", "kubernetes.io/arch"].into_iter().filter_map(|key| node.labels.get_key_value(key));
    labels.map(|(key, value)| (key.clone(), value.clone())).collect()
}

fn daemons<'a>(room: &Room<'a>) -> impl Iterator<Item = &'a Pod> {
    room.pods.iter().copied().filter(|pod| pod.workload.starts_with("DaemonSet/"))
}

/// It gets the DaemonSets of the `examples`.
fn empty_room<'a>(spec: &ClusterSpec, pool: &Pool, measured: Measured, examples: &[Room<'a>]) -> Room<'a> {
    let mut wanted = NodeSpec::new(NodeName::new("new").expect("a constant"), [0, 0, 0, 0].into(), Role::Worker);
    pool.apply_to(&mut wanted);
    let mut node = Node {
        // No real node has this name, so nothing that is tied to one selects it.
        name: "(new)".to_owned(),
        labels: measured.labels,
        taints: taints::of(spec, &wanted),
        allocatable: measured.allocatable,
        is_ready: true,
        ..Node::default()
    };
    node.labels.extend(wanted.labels.iter().map(|(key, value)| (key.to_string(), value.to_string())));
    node.labels.extend(wanted.zone.iter().map(|zone| ("topology.kubernetes.io/zone".to_owned(), zone.to_string())));
    node.labels.insert(HOSTNAME.to_owned(), node.name.clone());
    // The pods of DaemonSets are tied to their nodes, which hides the affinity of their template.
    let comes = |pod: &&Pod| {
        let anywhere = Placement { selectors: Vec::new(), ..pod.placement.clone() };
        anywhere.selects(&node.name, &node.labels) && anywhere.untolerated(&node.taints).is_none()
    };
    let pods: BTreeMap<_, &Pod> =
        examples.iter().flat_map(daemons).map(|pod| ((&pod.namespace, &pod.workload), pod)).collect();
    let pods: Vec<&Pod> = pods.into_values().filter(comes).collect();
    let mut room = Room::new(Cow::Owned(node));
    pods.into_iter().for_each(|pod| room.put(pod));
    // Some may run only in this pool.
    room.taken.size = room.taken.size.with(measured.daemons, u64::max);
    room
}
