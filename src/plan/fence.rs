//! The plan that frees the volumes of a node that is powered off, or ends that. Pure.

use super::{Input, item};
use crate::{
    model::{
        kubernetes::drain::OUT_OF_SERVICE,
        run::{
            op::ClusterOp,
            plan::{Chain, Change, Owner, Plan, Verdict},
        },
        state::observe::Observation,
        value::name::NodeName,
    },
    step::op,
};

/// `is_off`: whether the node should be fenced.
pub fn build(input: &Input<'_>, node: &NodeName, is_off: bool) -> Plan {
    let title = if is_off { "its pods and volumes move to other nodes" } else { "it accepts pods again" };
    let items = vec![item("fence.taint", title, judge(input, node, is_off))];
    Plan { chains: vec![Chain { owner: Owner::Cluster, items }], ..Plan::default() }
}

fn judge(input: &Input<'_>, name: &NodeName, is_off: bool) -> Verdict {
    let Some(live) = input.cluster.live() else {
        return op::refused("the cluster's API doesn't answer", "bring the control planes back first");
    };
    let Some(node) = live.nodes.get(name) else {
        return op::refused(format!("the cluster has no node {name}"), "`kbootstrap status` lists the nodes");
    };
    if node.is_fenced() == is_off {
        return Verdict::Satisfied;
    }
    let (seen, silence) = match input.observations.get(name) {
        Some(Observation::Seen(seen)) => (Some(&seen.facts.identity.machine_id), "another machine answers"),
        Some(Observation::Unknown { error, .. }) => (None, error.as_str()),
        None => (None, "not tried"),
    };
    let power_off = "power it off first: otherwise two nodes could write to the same volume";
    if is_off && seen == Some(&node.machine_id) {
        return op::refused(format!("{name} answers over SSH, so it's running"), power_off);
    }
    if is_off && node.ready {
        let hint = format!("{power_off}. The cluster notices that within a minute");
        return op::refused(format!("the cluster reports {name} as Ready"), hint);
    }
    let (sign, what) = if is_off { ('+', "fence") } else { ('-', "unfence") };
    let call = ClusterOp::Fence { node: name.clone(), is_off };
    Verdict::Change(Change {
        diff: vec![format!("{sign} taint {OUT_OF_SERVICE} on {name}")],
        ops: vec![op::cluster("node.fence", format!("{what} {name}"), call, 60)],
        disrupts: is_off.then(|| {
            format!(
                "{name} is treated as powered off, which kbootstrap can't check: if it's only cut off or paused, its volumes \
                 get a second writer, which destroys data. SSH: {silence}"
            )
        }),
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::step::testing::{World, change, reason};

    #[test]
    fn only_a_node_without_signs_of_life_is_fenced() {
        let (mut world, name) = (World::live("w1"), NodeName::new("w1").unwrap());
        let verdict = |world: &World, answers: bool| {
            let seen = answers.then(|| (name.clone(), Observation::Seen(Box::new(world.seen.clone()))));
            let (spec, cluster, observations) = (&world.spec, &world.cluster, &seen.into_iter().collect());
            judge(&Input { spec, steps: &BTreeMap::new(), cluster_steps: &[], observations, cluster }, &name, true)
        };
        assert_eq!(reason(verdict(&world, false)), "the cluster reports w1 as Ready");
        world.live_mut().nodes.get_mut(&name).unwrap().ready = false;
        assert_eq!(reason(verdict(&world, true)), "w1 answers over SSH, so it's running");
        assert!(change(verdict(&world, false)).disrupts.is_some());
    }
}
