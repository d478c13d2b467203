//! Whether etcd is being converted from static pods to services. [`takeover`](super::takeover) converts one member.

use crate::model::{
    spec::{cluster::ClusterSpec, etcd::EtcdLayout},
    state::{believed, facts::Facts, live::Live},
    value::name::NodeName,
};

/// Why all other changes must wait, and what to do.
pub const UNDER_WAY: (&str, &str) =
    ("the conversion of etcd to a service hasn't finished", "run `kbootstrap etcd convert` to continue it");

/// Whether a conversion has started on any control plane and hasn't finished. This is read from the files on the
/// machines, because the cluster's own configuration changes last.
pub fn is_under_way<'a>(
    spec: &ClusterSpec,
    live: Option<&Live>,
    facts: impl IntoIterator<Item = (&'a NodeName, &'a Facts)>,
) -> bool {
    let begun = |facts: &Facts| {
        let there = &facts.kubernetes;
        there.etcd_taken || (spec.etcd == EtcdLayout::Stacked && there.etcd_service)
    };
    facts.into_iter().any(|(name, facts)| begun(facts) && believed::is_control_plane(spec, live, name))
}
