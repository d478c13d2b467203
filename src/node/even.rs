//! Even numbers of control planes: a removal may lead to one, a join may not.

use crate::model::{run::plan::Refusal, spec::cluster::ClusterSpec};

/// Refuses the join of a control plane if it makes their number even: the extra etcd member doesn't let the cluster survive
/// more failures, but is one more that can fail.
pub fn refusal(spec: &ClusterSpec) -> Option<Refusal> {
    let count = spec.control_planes().count();
    // With etcd as a service, a witness makes the number odd.
    spec.voters().is_multiple_of(2).then(|| {
        Refusal::new(
            format!("{count} control planes survive no more failures than {}: etcd needs a majority", count - 1),
            format!("use {} or {} control planes. `kbootstrap node add` can add two at once", count - 1, count + 1),
        )
    })
}

#[cfg(test)]
mod tests {
    use crate::{
        model::run::{plan::Verdict, step::Action},
        step::testing::{World, reason},
    };

    #[test]
    fn a_member_that_makes_the_number_even_is_refused() {
        let join =
            |world: &World| world.judge("cp2", |context| crate::node::judge_action(Action::KubeadmJoin, context));
        let mut world = World::live("cp2");
        world.spec.nodes.retain(|node| node.name.as_str() != "cp3");
        assert!(matches!(join(&world), Verdict::Satisfied), "two that are left of three");
        world.live_mut().nodes.remove(&"cp2".parse().unwrap());
        world.etcd_mut().members.remove(1);
        world.seen.facts.kubernetes = Default::default();
        assert!(reason(join(&world)).starts_with("2 control planes survive no more failures than 1"));
    }
}
