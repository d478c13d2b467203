//! The end of a rotation: deletes the old keys and the record of the rotation.

use super::{change, gate, item, world::World};
use crate::{
    model::run::{
        op::ClusterOp,
        plan::{Chain, Owner, Plan, Verdict},
    },
    node::rotate::{self, FOLDER},
    step::op,
};

const QUICK_S: u32 = 60;

pub fn plan(world: &World<'_>) -> Plan {
    let mut chains: Vec<Chain> = world
        .control_planes()
        .map(|node| {
            let there = node.sight.files.keys().chain(node.sight.keys.keys()).any(|path| path.starts_with(FOLDER));
            let verdict = match there {
                true => {
                    let diff = vec![format!("- {FOLDER}, and kbootstrap's copies of the old keys")];
                    change(diff, vec![rotate::clean()], None)
                }
                false => Verdict::Satisfied,
            };
            Chain { owner: node.owner(), items: vec![item("rotate.clean", "the old keys are gone", verdict)] }
        })
        .collect();
    let verdict = match world.input.trusting.is_ok_and(|seen| seen.record.is_some()) {
        true => {
            let what = "delete the record of the CA rotation";
            change(Vec::new(), vec![op::cluster("cluster.forget", what, ClusterOp::ForgetRotation, QUICK_S)], None)
        }
        false => Verdict::Satisfied,
    };
    chains.push(Chain {
        owner: Owner::Cluster,
        items: vec![item("rotate.record", "the record of the rotation is gone", verdict)],
    });
    gate(world.spec, &mut chains);
    Plan { chains, ..Plan::default() }
}
