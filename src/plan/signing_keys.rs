//! Package signing keys that have expired or will expire soon, and whether nodes can install Kubernetes without them.

use std::collections::BTreeMap;

use super::{
    basis::{Basis, control_planes},
    build::{Input, node_items},
};
use crate::{
    model::{
        run::{
            plan::{Chain, Notice, Owner, Refusal, Verdict},
            step::StepKind,
        },
        spec::cluster::ClusterSpec,
        state::observe::Observation,
        value::name::NodeName,
    },
    render,
    step::{self, repository::files},
};

/// Lets every node use a renewed key of the Kubernetes repository that any node has found.
pub(crate) fn share(spec: &ClusterSpec, observations: &mut BTreeMap<NodeName, Observation>) {
    let nodes = observations.values_mut().filter_map(|observation| match observation {
        Observation::Seen(seen) => Some(&mut **seen),
        Observation::Unknown { .. } => None,
    });
    step::repository::share_copies(&render::packages::repository(spec), &mut nodes.collect::<Vec<_>>());
}

/// One notice for all nodes with the same key. Keys that the plan already refuses are left out.
pub fn notices(input: &Input, chains: &[Chain]) -> Vec<Notice> {
    let mut found: BTreeMap<String, Notice> = BTreeMap::new();
    for chain in chains {
        let Owner::Node(name) = &chain.owner else { continue };
        let Some(Observation::Seen(seen)) = input.observations.get(name) else { continue };
        for step in &input.steps[name] {
            let StepKind::Repository(repository) = &step.kind else { continue };
            let Some(notice) = step::repository_notice(repository, seen) else { continue };
            let is_refused =
                |verdict: &Verdict| matches!(verdict, Verdict::Refused(refusal) if refusal.reason == notice.text);
            if chain.items.iter().any(|item| item.step == step.id && is_refused(&item.verdict)) {
                continue;
            }
            found
                .entry(notice.text.clone())
                .and_modify(|one| one.node = None)
                .or_insert(Notice { node: Some(name.clone()), ..notice });
        }
    }
    let for_new_nodes = refusal_for_new_nodes(input).filter(|_| input.cluster.live().is_some());
    let for_new_nodes =
        for_new_nodes.map(|refusal| Notice { node: None, text: refusal.reason, hint: Some(refusal.hint) });
    found.into_values().chain(for_new_nodes).collect()
}

/// Why machines that are like the control planes couldn't install Kubernetes.
pub(crate) fn refusal_for_new_nodes(input: &Input) -> Option<Refusal> {
    control_planes(input).find_map(|(_, seen)| files::refusal_for_new_nodes(input.spec, seen))
}

/// Why this machine can't get its packages: a repository has no valid key, or a release file has no checksum.
pub(crate) fn refusal_for(input: &Input, name: &NodeName) -> Option<Refusal> {
    let basis = Basis::of(input);
    let context = basis.context(input.spec.node(name)?, input.observations.get(name)?.seen()?);
    let mut steps = input.steps[name].clone();
    steps.retain(|step| matches!(step.kind, StepKind::Repository(_) | StepKind::Packages(_)));
    let items = node_items(&steps, &context);
    steps.retain(|step| matches!(step.kind, StepKind::Repository(_)));
    items.into_iter().find_map(|item| match item.verdict {
        Verdict::Refused(refusal) if steps.iter().any(|step| step.id == item.step) => Some(refusal),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{model::value::package::Source, plan::expand, playbook, step::testing::World};

    #[test]
    fn missing_checksums_are_named_before_a_node_leaves_or_a_machine_is_created() {
        for (version, is_refused) in [("1.30.2", true), ("1.30.3", false)] {
            let mut world = World::live("cp1");
            world.spec.release = version.parse().unwrap();
            world.spec.repository.source = Some(Source::Files);
            let node = &world.spec.nodes[0];
            let input = Input {
                spec: &world.spec,
                steps: &[(node.name.clone(), expand::node_steps(&playbook::builtin(), &world.spec, node))].into(),
                cluster_steps: &[],
                observations: &[(node.name.clone(), Observation::Seen(world.seen.clone().into()))].into(),
                cluster: &world.cluster,
            };
            assert_eq!(refusal_for(&input, &node.name).is_some(), is_refused);
            let is_warning = |notice: &Notice| notice.text.starts_with("new nodes can't install Kubernetes");
            assert_eq!(notices(&input, &[]).iter().any(is_warning), is_refused);
        }
    }
}
