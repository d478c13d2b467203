//! The plan that returns etcd's unused space to the disks: one member at a time, the leader last. Pure.

use std::collections::BTreeMap;

use super::{away::settle, build::Input, item, turn::Turns};
use crate::{
    model::{
        run::{
            op::Op,
            plan::{Chain, Change, Gate, Item, Owner, Plan, Verdict},
        },
        spec::cluster::ClusterSpec,
        state::{facts::Etcd, live::Cluster, observe::Observation, rolling::HealthSource},
        value::name::NodeName,
    },
    node::etcd,
    step::op,
};

/// Files with less unused space are left alone. They aren't worth a member that doesn't answer for a moment.
const LEAST_BYTES: u64 = 16 << 20;
/// The same if the unused share is smaller than this.
const LEAST_PERCENT: u64 = 10;

/// Makes the plan. If etcd has a space alarm, old revisions are deleted first, and the alarm is cleared at the end.
pub fn build(input: &Input) -> Plan {
    let mut plan = Plan::default();
    let spec = input.spec;
    let seen = |name: &NodeName| match input.observations.get(name) {
        Some(Observation::Seen(seen)) => Ok(seen.facts.kubernetes.etcd.as_ref()),
        Some(Observation::Unknown { error, .. }) => Err(error.clone()),
        None => Err("it wasn't observed".to_owned()),
    };
    let all: Vec<(NodeName, Result<Option<&Etcd>, String>)> =
        spec.members().map(|node| (node.name.clone(), seen(&node.name))).collect();
    let alarm = all.iter().any(|(_, etcd)| matches!(etcd, Ok(Some(etcd)) if !etcd.alarms.is_empty()));
    let members = all.iter().filter_map(|(name, etcd)| Some((name, etcd.as_ref().ok().copied().flatten()?)));
    let mut order: Vec<(&NodeName, &Etcd)> = members.filter(|(_, etcd)| alarm || is_wasteful(etcd)).collect();
    order.sort_by_key(|(_, etcd)| etcd.leads());
    let mut turns = Turns::after(Gate::AllPreflightPassed);
    let mut due = BTreeMap::new();
    for (at, &(name, etcd)) in order.iter().enumerate() {
        let mut items = turn_items(spec, name, etcd, alarm);
        if alarm && at == 0 {
            items.insert(
                0,
                change("etcd.compact", "old revisions are deleted", vec![etcd::maintenance::compact(spec.etcd)], None),
            );
        }
        if alarm && at + 1 == order.len() {
            items.push(change("etcd.disarm", "etcd accepts writes again", vec![etcd::maintenance::disarm()], None));
        }
        turns.add(&mut items, |_| true, Gate::Rolled(name.clone()));
        due.insert(name, items);
    }
    for (name, etcd) in &all {
        let items = match etcd {
            Err(error) => vec![item("etcd.member", "its etcd member", Verdict::Unknown(error.clone()))],
            Ok(None) => vec![item("etcd.member", "its etcd member", refused(name, "doesn't answer"))],
            Ok(Some(etcd)) if etcd.leader.is_none() => {
                vec![item("etcd.member", "its etcd member", refused(name, "has no quorum"))]
            }
            Ok(Some(etcd)) => {
                due.remove(name).unwrap_or_else(|| vec![item("etcd.defragment", &words(etcd), Verdict::Satisfied)])
            }
        };
        plan.chains.push(Chain { owner: Owner::Node(name.clone()), items });
    }
    if !matches!(input.cluster, Cluster::Live(_)) && plan.refusals().next().is_none() && !alarm {
        let refused = op::refused(
            "the cluster doesn't answer, so the members' health can't be checked afterwards",
            "`kbootstrap status` shows what is wrong",
        );
        plan.chains.push(Chain {
            owner: Owner::Cluster,
            items: vec![item("etcd.cluster", "the cluster is running", refused)],
        });
    }
    plan
}

/// The steps of one member.
fn turn_items(spec: &ClusterSpec, name: &NodeName, etcd: &Etcd, alarm: bool) -> Vec<Item> {
    let disrupts = Some("the member doesn't answer until it's done".to_owned());
    let defragment =
        change("etcd.defragment", &words(etcd), vec![etcd::maintenance::defragment(etcd.is_full())], disrupts);
    if alarm {
        // Until it's cleared, no member counts as healthy.
        return vec![defragment];
    }
    let settle = |node: &NodeName, checks: u32| settle(spec, node, checks, HealthSource::Kubelet);
    let others = spec.members().filter(|other| other.name != *name);
    let others: Vec<Op> = others.map(|other| settle(&other.name, 1)).collect();
    let mut items = Vec::new();
    if !others.is_empty() {
        items.push(change("etcd.others-healthy", "every other member is healthy", others, None));
    }
    items.push(defragment);
    items.push(change("etcd.healthy", "this member is healthy", vec![settle(name, 2)], None));
    items
}

fn is_wasteful(etcd: &Etcd) -> bool {
    let unused = etcd.db_bytes.saturating_sub(etcd.db_in_use_bytes);
    unused >= LEAST_BYTES && unused * 100 >= etcd.db_bytes * LEAST_PERCENT
}

fn words(etcd: &Etcd) -> String {
    let mebibytes = |bytes: u64| bytes.div_ceil(1 << 20);
    let unused = etcd.db_bytes.saturating_sub(etcd.db_in_use_bytes);
    let alarm = if etcd.alarms.is_empty() { String::new() } else { format!(", alarm {}", etcd.alarms.join(", ")) };
    format!("etcd's data file: {} MiB, {} MiB unused{alarm}", mebibytes(etcd.db_bytes), mebibytes(unused))
}

fn refused(name: &NodeName, what: &str) -> Verdict {
    op::refused(
        format!("the etcd member on {name} {what}"),
        "bring it back first: while one member is down, no other may pause. `kbootstrap status` shows them",
    )
}

fn change(step: &str, title: &str, ops: Vec<Op>, disrupts: Option<String>) -> Item {
    item(step, title, Verdict::Change(Change { diff: vec![], ops, disrupts }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{
        kubernetes::release::Release,
        spec::{
            cluster::ClusterSpec,
            node::{NodeSpec, Role},
        },
        state::{live::Live, observe::Seen},
        value::name::ClusterName,
    };

    fn plan(members: &[(&str, u64, u64)], alarm: bool) -> Plan {
        let node = |(name, ..): &(&str, u64, u64)| {
            NodeSpec::new(name.parse().unwrap(), "10.0.0.1".parse().unwrap(), Role::ControlPlane)
        };
        let release = Release::of("1.30.14".parse().unwrap()).unwrap();
        let spec = ClusterSpec::new(ClusterName::new("lab").unwrap(), release, members.iter().map(node).collect());
        let observations = members.iter().map(|(name, bytes, used)| {
            let mut seen = Seen::default();
            seen.facts.kubernetes.etcd = Some(Etcd {
                leader: Some("cp1".into()),
                member: (*name).to_owned(),
                db_bytes: *bytes,
                db_in_use_bytes: *used,
                alarms: if alarm { vec!["NOSPACE".into()] } else { vec![] },
                ..Etcd::default()
            });
            (name.parse().unwrap(), Observation::Seen(Box::new(seen)))
        });
        let observations: BTreeMap<NodeName, Observation> = observations.collect();
        crate::plan::check::passed(build(&Input {
            spec: &spec,
            steps: &BTreeMap::new(),
            cluster_steps: &[],
            observations: &observations,
            cluster: &Cluster::Live(Box::<Live>::default()),
        }))
    }

    fn steps(plan: &Plan, node: &str) -> Vec<String> {
        let chain = plan.chains.iter().find(|chain| chain.owner.to_string() == node).unwrap();
        chain.items.iter().filter(|item| item.verdict.is_change()).map(|item| item.step.to_string()).collect()
    }

    #[test]
    fn leader_is_defragmented_last() {
        let plan =
            plan(&[("cp1", 400 << 20, 100 << 20), ("cp2", 400 << 20, 390 << 20), ("cp3", 400 << 20, 100 << 20)], false);
        assert_eq!(steps(&plan, "cp1"), ["etcd.others-healthy", "etcd.defragment", "etcd.healthy"]);
        assert!(steps(&plan, "cp2").is_empty());
        let waits = |node: &str| {
            plan.chains.iter().find(|chain| chain.owner.to_string() == node).unwrap().items[0].waits.clone()
        };
        assert_eq!(waits("cp3"), [Gate::AllPreflightPassed]);
        assert_eq!(waits("cp1"), [Gate::Rolled("cp3".parse().unwrap())]);
        assert!(!super::tests::plan(&[("cp1", 12 << 20, 1 << 20)], false).has_changes(), "too little to be worth it");
    }

    #[test]
    fn alarm_is_disarmed_last() {
        let plan = plan(&[("cp1", 100 << 20, 99 << 20), ("cp2", 100 << 20, 99 << 20)], true);
        assert_eq!(steps(&plan, "cp2"), ["etcd.compact", "etcd.defragment"]);
        assert_eq!(steps(&plan, "cp1"), ["etcd.defragment", "etcd.disarm"]);
    }
}
