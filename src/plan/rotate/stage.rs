//! Stores the old and new CAs next to each other on every control plane, after a backup.

use super::{change, item, world::World};
use crate::{
    model::run::plan::{Chain, Plan, Verdict},
    node::rotate,
};

pub fn plan(world: &World<'_>) -> Plan {
    let chains = world.control_planes().map(|node| {
        let (kept, staged) = match node.is_staged() {
            true => (Verdict::Satisfied, Verdict::Satisfied),
            false => {
                let context = world.context(node, "", None);
                let beside = vec![
                    format!("+ {}: new ca, front-proxy-ca and etcd/ca, next to the current ones", rotate::FOLDER),
                    "  the key pair for service accounts stays: tokens signed with it may never expire".to_owned(),
                ];
                (
                    change(Vec::new(), vec![rotate::backup(&context)], None),
                    change(beside, vec![rotate::stage(node.etcd)], None),
                )
            }
        };
        let items = vec![
            item("rotate.backup", "it has a backup from before the rotation", kept),
            item("rotate.stage", "it has both the old and the new CAs", staged),
        ];
        Chain { owner: node.owner(), items }
    });
    Plan { chains: chains.collect(), ..Plan::default() }
}
