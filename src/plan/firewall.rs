//! Opens the managed firewall for what the inventory doesn't tell: nodes that it lacks, and etcd's layout. Pure.

use std::{borrow::Cow, collections::BTreeSet, net::IpAddr};

use crate::{
    model::{
        run::step::{Content, Step, StepKind},
        spec::{
            cluster::ClusterSpec,
            etcd::EtcdLayout,
            node::{NodeSpec, Role},
        },
        value::{name::NodeName, net::Families},
    },
    render::firewall,
    step::Context,
};

/// Whether a step opens the firewall. Commands that give etcd a new witness run these, too.
pub fn opens(step: &Step) -> bool {
    match &step.kind {
        StepKind::File(file) => [firewall::SCRIPT_PATH, firewall::UNIT_PATH].contains(&file.path.as_str()),
        StepKind::Service(service) => service.unit == firewall::UNIT,
        _ => false,
    }
}

/// A node's steps, with these openings in the firewall's script. Steps are made before the cluster is observed, so they know
/// only the inventory.
pub fn as_observed<'a>(steps: &'a [Step], context: &Context<'_>) -> Cow<'a, [Step]> {
    if !context.spec.firewall.manage {
        return Cow::Borrowed(steps);
    }
    let unlisted = unlisted(context);
    if unlisted.is_empty() && context.spec.etcd == EtcdLayout::Stacked {
        return Cow::Borrowed(steps);
    }
    let usual = [EtcdLayout::Stacked, EtcdLayout::Service].map(|etcd| {
        let listed = ClusterSpec { etcd, witness: None, ..context.spec.clone() };
        Content::Text(firewall::script(&listed, context.node, &[]))
    });
    let wider = Content::Text(firewall::script(context.spec, context.node, &unlisted));
    let mut steps = steps.to_vec();
    for step in &mut steps {
        let contents = match &mut step.kind {
            StepKind::File(file) => vec![&mut file.content],
            StepKind::Service(service) => service.watches.iter_mut().filter_map(|it| it.wanted.as_mut()).collect(),
            _ => continue,
        };
        contents.into_iter().filter(|content| usual.contains(content)).for_each(|content| content.clone_from(&wider));
    }
    Cow::Owned(steps)
}

/// A node reports its addresses itself, so a running machine only keeps the openings that it has. One that joins gets all.
fn unlisted(context: &Context<'_>) -> Vec<NodeSpec> {
    let Some(live) = context.live() else { return Vec::new() };
    let listed: BTreeSet<&NodeName> = context.spec.nodes.iter().map(|node| &node.name).collect();
    let script = context.seen.text(firewall::SCRIPT_PATH).unwrap_or_default();
    let is_kept = |ip: &IpAddr| !context.has_joined() || firewall::opens_for(&script, ip);
    let others = live.nodes.iter().filter(|(name, _)| !listed.contains(name));
    others
        .filter_map(|(name, node)| {
            let ips: Vec<IpAddr> = node.internal_ips.iter().filter_map(|ip| ip.parse().ok()).filter(is_kept).collect();
            let role = if node.is_control_plane() { Role::ControlPlane } else { Role::Worker };
            let address = *ips.first()?;
            Some(NodeSpec { node_ips: Families::new(ips).ok()?, ..NodeSpec::new(name.clone(), address, role) })
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::run::plan::{Item, Verdict},
        plan::{build::node_items, expand},
        playbook,
        step::testing::{World, change},
    };

    /// cp1's firewall is open for all nodes. Then the inventory loses cp3 and w1.
    fn outdated() -> World {
        let mut world = World::live("cp1");
        world.spec.firewall.manage = true;
        world.file(firewall::SCRIPT_PATH, &firewall::script(&world.spec, &world.spec.nodes[0], &[]));
        for node in world.spec.nodes.split_off(2) {
            world.live_mut().nodes.get_mut(&node.name).unwrap().internal_ips = vec![node.node_ip().to_string()];
        }
        world
    }

    fn verdict(world: &World) -> Verdict {
        let mut steps = expand::node_steps(&playbook::builtin(), &world.spec, &world.spec.nodes[0]);
        steps.retain(|step| step.id.as_str() == "firewall.script");
        let items: Vec<Item> = world.judge("cp1", |context| node_items(&steps, context));
        items[0].verdict.clone()
    }

    #[test]
    fn ports_stay_open_until_a_node_has_left_the_cluster() {
        let mut world = outdated();
        assert!(matches!(verdict(&world), Verdict::Satisfied), "{:?}", verdict(&world));
        world.live_mut().nodes.retain(|name, _| name.as_str() != "w1");
        assert_eq!(change(verdict(&world)).diff, ["- 10.0.0.21 tcp 6443,10250", "- 10.0.0.21 udp 8472"]);
    }

    /// The inventory of three control planes doesn't tell the layout, and a removal makes a worker the witness.
    #[test]
    fn any_worker_can_become_the_witness() {
        use EtcdLayout::{Service, Stacked};
        for (control_planes, listed, found, is_open) in [
            (2, Service, Service, true),
            (2, Stacked, Stacked, true),
            (3, Stacked, Service, true),
            (3, Stacked, Stacked, false),
        ] {
            let mut world = World::bare();
            (world.spec.firewall.manage, world.spec.etcd) = (true, listed);
            world.spec.nodes.drain(control_planes..3);
            let [cp1, w1] = [0, control_planes].map(|index| world.spec.nodes[index].clone());
            for (node, other) in [(&cp1, &w1), (&w1, &cp1)] {
                world.spec.etcd = listed;
                let steps = expand::node_steps(&playbook::builtin(), &world.spec, node);
                world.spec.etcd = found;
                let steps = world.judge(node.name.as_str(), |context| as_observed(&steps, context).into_owned());
                for id in ["firewall.script", "firewall.service"] {
                    let step = format!("{:?}", steps.iter().find(|step| step.id.as_str() == id).unwrap());
                    let opening = format!("{} tcp 2379,2380,", other.node_ip());
                    assert_eq!(step.contains(&opening), is_open, "{id}: {control_planes}, {listed}, {found}");
                }
            }
        }
    }

    #[test]
    fn only_a_machine_that_joins_gets_new_openings() {
        let mut world = outdated();
        world.file(firewall::SCRIPT_PATH, &firewall::script(&world.spec, &world.spec.nodes[0], &[]));
        assert!(matches!(verdict(&world), Verdict::Satisfied));
        world.seen.facts.kubernetes.configs.clear();
        assert!(change(verdict(&world)).diff.contains(&"+ 10.0.0.13 tcp 2379,2380,6443,10250".to_owned()));
    }
}
