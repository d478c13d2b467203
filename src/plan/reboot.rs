//! The plan that reboots nodes, one turn after another. Pure.

use super::{
    item,
    roll::{Job, Machines},
    runs,
};
use crate::{
    facts::boot::{self, Boot},
    model::{
        run::{
            op::ClusterOp,
            plan::{Item, Notice, Plan, Verdict},
        },
        state::{observe::Observation, rolling::Boots},
        value::name::NodeName,
    },
    node::reboot::When,
    step::{Context, op},
};

/// The boots that the chosen nodes must leave: those of an interrupted `reboot` of the same nodes, or else the current ones.
pub fn boots(machines: &Machines<'_>) -> Boots {
    let recorded = &machines.roll.rolling.boots;
    if recorded.len() == machines.chosen.len() && machines.chosen.iter().all(|name| recorded.contains_key(name)) {
        return recorded.clone();
    }
    let current = |name: &NodeName| match machines.input.observations.get(name)? {
        Observation::Seen(seen) => Some((name.clone(), boot::of(seen)?.id)),
        Observation::Unknown { .. } => None,
    };
    machines.chosen.iter().filter_map(current).collect()
}

/// Plans to reboot the nodes that are still in these [`boots`]. `has_run` is true for the check after the run.
pub fn build(machines: &Machines<'_>, boots: &Boots, has_run: bool) -> Plan {
    let is_recorded = machines.roll.rolling.boots == *boots;
    let job = |context: &Context<'_>, boot: &Boot| {
        let name = &context.node.name;
        if boots.get(name) == Some(&boot.id) {
            return Job { inside: vec![machines.reboot(context, boot, When::Always)], ..Job::default() };
        }
        let text = "it has rebooted since this command was first run, and isn't rebooted again".to_owned();
        Job {
            inside: vec![item("reboot.machine", "the machine has rebooted", Verdict::Satisfied)],
            notices: vec![Notice { node: Some(name.clone()), text, hint: None }],
            ..Job::default()
        }
    };
    let begin = (!is_recorded && !has_run)
        .then(|| record("reboot.record", "record the nodes, so that the same command can continue", boots));
    let end = (is_recorded || !has_run).then(|| record("reboot.done", "remove that record", &Boots::new()));
    machines.plan(job, begin, end)
}

fn record(step: &str, what: &str, boots: &Boots) -> Item {
    runs(step, what, vec![op::cluster("reboot.record", what, ClusterOp::RecordBoots(boots.clone()), 60)])
}
