//! What is broken in a cluster, but isn't kbootstrap's. It's reported, and stops no run.

use std::collections::{BTreeMap, BTreeSet};

use super::live::LiveNode;
use crate::model::{run::plan::Notice, value::name::NodeName};

/// The hint for an admission webhook that doesn't answer.
pub const REPAIR_WEBHOOK: &str = "repair that webhook, or delete it. \
    `kubectl get mutatingwebhookconfigurations,validatingwebhookconfigurations` lists them";

/// The faults of one observation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Faults {
    /// By `namespace/name`.
    pub daemon_sets: BTreeMap<String, UnreadyDaemons>,
    /// Aggregated APIs that aren't available, with the reason.
    pub apis: BTreeMap<String, String>,
}

/// A DaemonSet with pods that aren't ready.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UnreadyDaemons {
    /// Their nodes, with the reason.
    pub on: BTreeMap<NodeName, String>,
    /// How many pods it should have.
    pub desired: usize,
}

/// DaemonSets that a run doesn't wait for, with the node.
pub type Excused = BTreeSet<(NodeName, String)>;

impl Faults {
    /// What was broken before a run, and not by an earlier one: a DaemonSet may be the user's pod network. So a node that
    /// kbootstrap left cordoned, or that isn't Ready, proves nothing. If most pods fail, the others probably crash too.
    pub fn excused(&self, nodes: &BTreeMap<NodeName, LiveNode>) -> Excused {
        let is_witness = |name: &&NodeName| nodes.get(*name).is_some_and(|node| node.ready && !node.is_left_cordoned());
        let mut excused = Excused::new();
        for (set, unready) in &self.daemon_sets {
            let proven = unready.on.keys().filter(is_witness).count();
            let is_excused =
                |name: &&NodeName| proven * 2 > unready.desired || proven > 0 && unready.on.contains_key(*name);
            excused.extend(nodes.keys().filter(is_excused).map(|name| (name.clone(), set.clone())));
        }
        excused
    }

    /// One notice for each fault.
    pub fn notices(&self) -> Vec<Notice> {
        let sets = self.daemon_sets.iter().filter_map(|(name, unready)| {
            let (node, why) = unready.on.first_key_value()?;
            let (count, all) = (unready.on.len(), unready.desired);
            let text = format!("DaemonSet {name} isn't ready on {count} of {all} nodes, such as {node}: {why}");
            Some((text, "commands that change the cluster won't wait for these pods".to_owned()))
        });
        let apis = self.apis.iter().map(|(name, why)| {
            let hint = format!(
                "until it is, no namespace can be deleted. If its server is gone for good: kubectl delete apiservice {name}"
            );
            (format!("the aggregated API {name} isn't available: {why}"), hint)
        });
        sets.chain(apis).map(|(text, hint)| Notice { node: None, text, hint: Some(hint) }).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Of four nodes, w1 was left cordoned.
    fn excused(unready: &[&str]) -> Vec<String> {
        let node = |name: &str| {
            let left = name == "w1";
            (
                name.parse().unwrap(),
                LiveNode { ready: true, cordoned: left, unschedulable: left, ..LiveNode::default() },
            )
        };
        let on = unready.iter().map(|name| (name.parse().unwrap(), "ImagePullBackOff".to_owned())).collect();
        let faults =
            Faults { daemon_sets: [("a/agent".into(), UnreadyDaemons { on, desired: 4 })].into(), ..Faults::default() };
        let excused = faults.excused(&["w1", "w2", "w3", "w4"].map(node).into());
        excused.into_iter().map(|(node, _)| node.to_string()).collect()
    }

    #[test]
    fn only_what_no_run_has_broken_is_excused() {
        assert_eq!(excused(&["w2"]), ["w2"]);
        assert_eq!(excused(&["w1"]), [""; 0], "the interrupted run may have broken it");
        assert_eq!(excused(&["w1", "w2"]), ["w1", "w2"]);
        assert_eq!(excused(&["w2", "w3", "w4"]), ["w1", "w2", "w3", "w4"]);
    }
}
