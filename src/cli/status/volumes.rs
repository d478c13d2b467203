//! The backups of volumes, and nodes whose volumes were freed.

use time::OffsetDateTime;

use crate::{
    api::ops::Condition,
    backup, facts,
    model::{
        run::plan::Notice,
        spec::cluster::ClusterSpec,
        state::{
            live::Live,
            observe::{Observation, Read},
        },
        value::name::NodeName,
    },
    ui::{ClusterState, Status},
};

pub fn read(spec: &ClusterSpec) -> Option<Read> {
    spec.backup.volumes.as_ref().map(|_| backup::volumes::read())
}

/// Adds what these nodes say to the status.
pub fn add<'a>(status: &mut Status, spec: &ClusterSpec, nodes: impl Iterator<Item = (&'a NodeName, &'a Observation)>) {
    if spec.backup.volumes.is_none() || status.state != ClusterState::Live {
        return;
    }
    let results = nodes.filter_map(|(name, observation)| match observation {
        Observation::Seen(seen) => Some((name, facts::volumes::results(seen))),
        Observation::Unknown { .. } => None,
    });
    let (holds, detail) = backup::volumes::health(&results.collect(), OffsetDateTime::now_utc().unix_timestamp());
    status.conditions.push(Condition { name: "volume-backups", holds, detail });
}

/// A warning for each fenced node.
pub fn fenced(live: &Live) -> Vec<Notice> {
    let notice = |name: &NodeName| Notice {
        node: None,
        text: format!("{name} is fenced, and gets no pods"),
        hint: Some(format!("after it has booted: kbootstrap node fence {name} --undo")),
    };
    live.nodes.iter().filter(|(_, node)| node.is_fenced()).map(|(name, _)| notice(name)).collect()
}
