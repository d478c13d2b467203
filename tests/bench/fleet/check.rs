//! Times the plan check, without any machine.

use std::time::Instant;

use kbootstrap::{
    model::{
        kubernetes::release::Release,
        run::plan::Verdict,
        spec::cluster::{ClusterSpec, NodeSpec, Role},
        state::{live::Cluster, observe::Observation},
        value::name::ClusterName,
    },
    plan::{self, expand},
    playbook,
};

/// Plans a new cluster of this size, and prints the microseconds for checking that plan and for making it.
pub fn measure(count: usize) {
    let node = |index: usize| {
        let role = if index < 3 { Role::ControlPlane } else { Role::Worker };
        let address = [10, 60, (index / 250) as u8, (index % 250 + 1) as u8];
        NodeSpec::new(format!("n-{index:04}").parse().expect("a name"), address.into(), role)
    };
    let release = Release::of("1.30.14".parse().expect("a version")).expect("a release");
    let spec = ClusterSpec::new(ClusterName::new("fleet").expect("a name"), release, (0..count).map(node).collect());
    let observations = spec.nodes.iter().map(|node| (node.name.clone(), Observation::Seen(Box::default()))).collect();
    let playbook = playbook::builtin();

    let began = Instant::now();
    let steps = spec.nodes.iter().map(|node| (node.name.clone(), expand::node_steps(&playbook, &spec, node)));
    let mut plan = plan::build(&plan::Input {
        spec: &spec,
        steps: &steps.collect(),
        cluster_steps: &expand::cluster_steps(&playbook, &spec),
        observations: &observations,
        cluster: &Cluster::Absent,
    });
    let planning = began.elapsed();

    // Nothing was read on these machines. The check would skip a plan with refusals, and chains with unknown steps.
    for item in plan.chains.iter_mut().flat_map(|chain| &mut chain.items) {
        if matches!(item.verdict, Verdict::Refused(_) | Verdict::Unknown(_)) {
            item.verdict = Verdict::Satisfied;
        }
    }
    let began = Instant::now();
    plan::check::check(&plan).expect("a safe plan");
    println!("{} {}", began.elapsed().as_micros(), planning.as_micros());
}
