//! The health check: conditions of a healthy cluster, as the API reports them.

use crate::{
    model::{
        run::{
            op::{ClusterOp, Finding, Op},
            plan::Verdict,
        },
        spec::{cluster::ClusterSpec, etcd::EtcdLayout},
        state::live::Live,
    },
    render::images,
    step::op,
};

/// The components that kubeadm runs as static pods on every control plane.
const COMPONENTS: [&str; 4] = ["kube-apiserver", "kube-controller-manager", "kube-scheduler", "etcd"];

/// Time limit for everything to come up. API servers, a first leader election and CoreDNS remain. Test pods have their own.
const LIMIT_S: u32 = 600;

/// After a change, test pods check DNS and connections, in every run until they succeed. Otherwise, the state that the API
/// reports is enough.
pub fn judge(spec: &ClusterSpec, live: Option<&Live>, changes: bool) -> Verdict {
    let mut diff: Vec<String> =
        live.iter().flat_map(|live| unmet(spec, live)).map(|unmet| format!("~ {unmet}")).collect();
    let probe = changes || live.is_none_or(|live| is_untested(spec, live));
    if probe {
        diff.push("+ test pods check DNS and connections between nodes".to_owned());
    }
    if diff.is_empty() { Verdict::Satisfied } else { op::change(diff, vec![check_op(spec, probe)]) }
}

fn is_untested(spec: &ClusterSpec, live: &Live) -> bool {
    spec.nodes.iter().any(|node| live.untested.contains(&node.name))
}

fn check_op(spec: &ClusterSpec, probe: bool) -> Op {
    let call = ClusterOp::HealthCheck {
        nodes: spec.nodes.iter().map(|node| node.name.clone()).collect(),
        control_planes: spec.control_planes().map(|node| node.name.clone()).collect(),
        members: spec.voters(),
        probe: probe.then(|| images::health_check(spec).to_string()),
    };
    op::cluster("cluster.health-check", "check that the cluster works", call, LIMIT_S).found(Finding::Symptoms)
}

/// The conditions that a running cluster doesn't meet, as text.
fn unmet(spec: &ClusterSpec, live: &Live) -> Vec<String> {
    let mut unmet = Vec::new();
    for node in &spec.nodes {
        match live.nodes.get(&node.name) {
            None => unmet.push(format!("node {} isn't in the cluster", node.name)),
            Some(seen) if !seen.ready => {
                let why = seen.why.as_deref().map(|why| format!(": {why}")).unwrap_or_default();
                unmet.push(format!("node {} isn't Ready{why}", node.name));
            }
            Some(_) => {}
        }
    }
    for node in spec.control_planes().filter(|node| live.nodes.contains_key(&node.name)) {
        let stacked = spec.etcd == EtcdLayout::Stacked;
        for component in COMPONENTS.into_iter().filter(|component| stacked || *component != "etcd") {
            match live.static_pods.get(&(node.name.clone(), component.to_owned())) {
                Some(pod) if pod.ready => {}
                Some(pod) => {
                    let why = pod.why.as_deref().map(|why| format!(": {why}")).unwrap_or_default();
                    unmet.push(format!("{component} on {} isn't ready{why}", node.name));
                }
                None => unmet.push(format!("{component} isn't running on {}", node.name)),
            }
        }
    }
    match &live.coredns {
        Some(rollout) if rollout.is_done() => {}
        _ => unmet.push("CoreDNS isn't available".to_owned()),
    }
    for (name, rollout) in live.daemon_sets.iter().filter(|(_, rollout)| !rollout.is_done()) {
        unmet.push(format!("DaemonSet {name} is available on {} of {} nodes", rollout.available, rollout.desired));
    }
    if is_untested(spec, live) {
        unmet.push("the last health check failed, was interrupted, or left out a node".to_owned());
    }
    unmet
}
