//! Refuses to change a cluster that a newer kbootstrap manages.

use std::collections::BTreeMap;

use super::checked;
use crate::model::{
    format::{self, Record},
    run::plan::{Chain, Owner, Plan, Refusal},
    spec::cluster::ClusterSpec,
    state::observe::Observation,
    value::name::NodeName,
};

/// The plan that replaces any other one. Only control planes count, so that a worker can't lock the operator out.
pub fn refusal(spec: &ClusterSpec, observations: &BTreeMap<NodeName, Observation>) -> Option<Plan> {
    let own = Record::own();
    let (node, newer) = spec.control_planes().find_map(|node| {
        let Observation::Seen(seen) = observations.get(&node.name)? else { return None };
        Some((&node.name, seen.facts.kubernetes.format.filter(|record| record.is_newer_than(&own))?))
    })?;
    let refusal = Refusal::new(
        format!(
            "{newer} manages this cluster, says {} on {node}; this is {own}, and could undo its changes",
            format::PATH
        ),
        format!(
            "install kbootstrap {} or newer. Commands that only read, such as `status`, work as before",
            newer.kbootstrap
        ),
    );
    let items = vec![checked("cluster.format", "no newer kbootstrap manages it", Some(refusal))];
    Some(Plan { chains: vec![Chain { owner: Owner::Cluster, items }], ..Plan::default() })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{model::state::observe::Seen, step::testing};

    fn reason(node: &str, format: Option<Record>) -> Option<String> {
        let mut seen = Seen::default();
        seen.facts.kubernetes.format = format;
        let plan = refusal(&testing::spec(), &[(node.parse().unwrap(), Observation::Seen(seen.into()))].into())?;
        plan.refusals().next().map(|(_, _, refusal)| refusal.reason.clone())
    }

    #[test]
    fn only_a_newer_record_on_a_control_plane_refuses() {
        let newer = Some(Record { format: 99, kbootstrap: "99.1.0".parse().unwrap() });
        assert!(reason("cp2", newer).unwrap().starts_with("kbootstrap 99.1.0 (format 99) manages this cluster"));
        assert_eq!(reason("w1", newer), None);
        assert_eq!(reason("cp1", Some(Record::own())), None);
        assert_eq!(reason("cp1", None), None, "earlier releases wrote none");
    }
}
