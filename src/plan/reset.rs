//! The plan that ends a cluster: all its machines are reset, whatever state the cluster is in. Pure.

use std::collections::BTreeMap;

use super::{after_preflight, guard, item};
use crate::{
    model::{
        run::{
            op::Excuse,
            plan::{Chain, Change, Item, Notice, Owner, Plan, Verdict},
        },
        spec::cluster::{ClusterSpec, NodeSpec},
        state::{
            facts::ClusterIdentity,
            observe::{Observation, Seen},
        },
        value::name::NodeName,
    },
    node::leave,
    step::op,
};

/// The cluster that the machines themselves say they belong to, control planes before workers. The inventory doesn't
/// count.
pub fn identity<'a>(
    spec: &ClusterSpec,
    observations: &'a BTreeMap<NodeName, Observation>,
) -> Option<&'a ClusterIdentity> {
    let of = |node: &NodeSpec| match observations.get(&node.name) {
        Some(Observation::Seen(seen)) => seen.facts.kubernetes.identity.as_ref(),
        _ => None,
    };
    let with_state = |node: &NodeSpec| match observations.get(&node.name) {
        Some(Observation::Seen(seen)) => seen.facts.kubernetes.has_anything(),
        _ => false,
    };
    let control_planes = || spec.control_planes();
    control_planes()
        .filter(|node| with_state(node))
        .find_map(of)
        .or_else(|| control_planes().chain(spec.workers()).find_map(of))
}

/// Makes the plan. `purge` also removes the packages.
pub fn reset(spec: &ClusterSpec, observations: &BTreeMap<NodeName, Observation>, purge: bool) -> Plan {
    let ours = identity(spec, observations);
    let mut plan = Plan::default();
    for node in &spec.nodes {
        let items = match observations.get(&node.name) {
            Some(Observation::Seen(seen)) => items(spec, seen, ours, purge),
            Some(Observation::Unknown { error, hint }) => {
                plan.notices.push(Notice { node: Some(node.name.clone()), text: error.clone(), hint: hint.clone() });
                vec![item("reset.preflight", "it belongs to this cluster", Verdict::Unknown(error.clone()))]
            }
            None => continue,
        };
        plan.chains.push(Chain { owner: Owner::Node(node.name.clone()), items });
    }
    if purge {
        plan.notices.push(leave::left_by_purge());
    }
    after_preflight(&mut plan);
    plan
}

fn items(spec: &ClusterSpec, seen: &Seen, ours: Option<&ClusterIdentity>, purge: bool) -> Vec<Item> {
    let there = &seen.facts.kubernetes;
    let hint = "check its address in the inventory. To reset only the others, remove it from the inventory";
    let guard = guard(there, ours.map(|ours| (&ours.name, ours.id)), hint);
    let refused = matches!(guard, Verdict::Refused(_));
    let mut items = vec![item("reset.preflight", "it belongs to this cluster", guard)];
    if refused {
        return items;
    }
    let own = there.identity.as_ref().map(|identity| identity.id);
    let reset = match own {
        Some(id) if there.has_anything() => Verdict::Change(Change {
            diff: vec![match purge {
                true => "- kubelet, pods, certificates and data of the cluster".to_owned(),
                false => format!("- kubelet, pods, certificates and data of the cluster, moved to {}", leave::ASIDE),
            }],
            ops: vec![leave::reset(id, spec.etcd, !purge).excused(Excuse::Reset)],
            disrupts: Some("everything that runs on it stops".to_owned()),
        }),
        _ => Verdict::Satisfied,
    };
    items.push(item("reset.reset", "no pods and no cluster state", reset));
    let clean = match leave::found(seen) {
        Ok(found) if found.is_empty() => Verdict::Satisfied,
        Ok(found) => Verdict::Change(Change {
            diff: found.iter().map(|found| format!("- {found}")).collect(),
            ops: vec![leave::clean(spec, own, purge)],
            disrupts: None,
        }),
        Err(reason) => op::refused(reason, "run the command again"),
    };
    items.push(item("reset.clean", "nothing of the cluster is left", clean));
    items
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{
        kubernetes::release::Release, spec::node::Role, state::observe::CommandSeen, value::name::ClusterName,
    };

    fn name(text: &str) -> NodeName {
        text.parse().unwrap()
    }

    fn spec() -> ClusterSpec {
        let node = |name: &str, ip: &str, role| NodeSpec::new(name.parse().unwrap(), ip.parse().unwrap(), role);
        let nodes = vec![node("cp1", "10.0.0.11", Role::ControlPlane), node("w1", "10.0.0.21", Role::Worker)];
        let release = Release::of("1.30.14".parse().unwrap()).unwrap();
        ClusterSpec::new(ClusterName::new("lab").unwrap(), release, nodes)
    }

    fn seen(identity: Option<u8>, state: bool, found: &str) -> Observation {
        let mut seen = Seen::default();
        let there = &mut seen.facts.kubernetes;
        there.identity = identity.map(ClusterIdentity::lab);
        if state {
            there.configs = vec!["kubelet.conf".into()];
        }
        seen.commands.insert(leave::FOUND.into(), CommandSeen { code: 0, stdout: found.into() });
        Observation::Seen(Box::new(seen))
    }

    fn verdicts(cp1: Observation, w1: Observation) -> Vec<String> {
        let observations = BTreeMap::from([(name("cp1"), cp1), (name("w1"), w1)]);
        let plan = crate::plan::check::passed(reset(&spec(), &observations, false));
        plan.items()
            .filter_map(|(owner, item)| match &item.verdict {
                Verdict::Change(_) => Some(format!("{owner} {}", item.step)),
                Verdict::Refused(refusal) => Some(format!("{owner} !{}", refusal.reason)),
                Verdict::Unknown(why) => Some(format!("{owner} ?{why}")),
                _ => None,
            })
            .collect()
    }

    #[test]
    fn second_reset_changes_nothing() {
        let both = ["reset.reset", "reset.clean"];
        let wanted: Vec<String> = ["cp1", "w1"].iter().flat_map(|n| both.map(|step| format!("{n} {step}"))).collect();
        assert_eq!(verdicts(seen(Some(1), true, "link cni0\n"), seen(Some(1), true, "link cni0\n")), wanted);
        assert!(verdicts(seen(None, false, ""), seen(None, false, "")).is_empty());
    }

    #[test]
    fn half_formed_cluster_is_reset() {
        let prepared = || seen(None, false, "/etc/kbootstrap\n");
        assert_eq!(verdicts(prepared(), prepared()), ["cp1 reset.clean", "w1 reset.clean"]);
        assert_eq!(
            verdicts(seen(Some(1), true, "x\n"), seen(Some(1), false, "x\n")),
            ["cp1 reset.reset", "cp1 reset.clean", "w1 reset.clean"]
        );
    }

    #[test]
    fn machines_of_other_clusters_are_refused() {
        assert!(verdicts(seen(Some(1), true, ""), seen(Some(2), true, ""))[1].starts_with("w1 !the machine belongs"));
        assert!(
            verdicts(seen(Some(1), true, ""), seen(None, true, ""))[1].starts_with("w1 !this machine has a Kubernetes")
        );
        let silent = Observation::Unknown { error: "timed out".into(), hint: None };
        assert_eq!(verdicts(silent, seen(Some(1), true, "")), ["cp1 ?timed out", "w1 reset.reset"]);
    }

    /// A worker of another cluster never decides to which cluster a bare control plane belongs.
    #[test]
    fn control_planes_identify_the_cluster() {
        let observations =
            BTreeMap::from([(name("cp1"), seen(Some(1), true, "")), (name("w1"), seen(Some(2), true, ""))]);
        assert_eq!(identity(&spec(), &observations), Some(&ClusterIdentity::lab(1)));
    }
}
