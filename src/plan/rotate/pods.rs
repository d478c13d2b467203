//! Pods that may not know the new CA, because they loaded their CAs before it was trusted.

use std::collections::{BTreeMap, BTreeSet};

use super::{change, item, world::World};
use crate::{
    cluster,
    model::{
        run::{
            op::ClusterOp,
            plan::{Chain, Notice, Owner, Plan, Verdict},
        },
        state::rotation::{TrustingPod, Workload},
        value::words::counted,
    },
    pki::Ca,
    step::op,
};

const RESTART_S: u32 = 1800;
const COREDNS: &str = "Deployment kube-system/coredns";
/// How many names a message lists.
const NAMED: usize = 30;

pub fn plan(world: &World<'_>) -> Plan {
    let (Some(pairs), Ok(trusting)) = (&world.pairs, world.input.trusting) else { return Plan::default() };
    let ca = &pairs[&Ca::Kubernetes].new.sha256;
    let older: Vec<&TrustingPod> = trusting.older_pods(ca).collect();
    let mut plan = Plan::default();
    if world.input.ignore_pods && !older.is_empty() {
        let text = format!("these pods may lose access to the API, but --ignore-old-pods is set: {}", names(&older));
        plan.notices.push(Notice { node: None, text, hint: None });
    }
    let verdict = match older.is_empty() || (world.input.ignore_pods && !world.input.restart) {
        true => Verdict::Satisfied,
        false => verdict(world, &older, ca),
    };
    let items = vec![item("rotate.pods", "no pod is older than the trust in the new CA", verdict)];
    plan.chains.push(Chain { owner: Owner::Cluster, items });
    plan
}

fn verdict(world: &World<'_>, older: &[&TrustingPod], ca: &str) -> Verdict {
    let alone: Vec<&TrustingPod> = older.iter().copied().filter(|pod| pod.workload.is_none()).collect();
    if !world.input.restart {
        return op::refused(
            format!("{} started before the new CA was trusted: {}", counted(older.len(), "pod"), names(older)),
            "pass --restart to restart those of Deployments, DaemonSets and StatefulSets. Delete the others, or pass \
             --ignore-old-pods",
        );
    }
    if !alone.is_empty() && !world.input.ignore_pods {
        return op::refused(
            format!("these pods can't be restarted automatically: {}", names(&alone)),
            "delete them, or wait until they have finished. If they don't use the API, pass --ignore-old-pods",
        );
    }
    let workloads: BTreeSet<Workload> = older.iter().filter_map(|pod| pod.workload.clone()).collect();
    if workloads.is_empty() {
        return Verdict::Satisfied;
    }
    let diff = workloads.iter().map(|workload| format!("~ {workload}: restart its pods")).collect();
    let spreads = world.spec.nodes.len() > 1 && workloads.iter().any(|it| it.to_string() == COREDNS);
    let call = ClusterOp::RestartWorkloads { workloads: workloads.into_iter().collect(), ca: ca.to_owned() };
    let mut ops =
        vec![op::cluster("workloads.restart", "restart pods, as `kubectl rollout restart` does", call, RESTART_S)];
    if spreads {
        // Wherever its replicas are now, the restart may put both on one node.
        ops.push(cluster::spread_op());
    }
    change(diff, ops, Some("pods restart, following their workloads' own update strategies"))
}

/// Workloads with their number of pods, and the names of pods without a workload.
fn names(pods: &[&TrustingPod]) -> String {
    let mut made: BTreeMap<&Workload, usize> = BTreeMap::new();
    let mut all = Vec::new();
    for pod in pods {
        match &pod.workload {
            Some(workload) => *made.entry(workload).or_default() += 1,
            None => all.push(format!("pod {pod}")),
        }
    }
    all.extend(made.iter().map(|(workload, count)| format!("{workload} ({count})")));
    let more = all.len().saturating_sub(NAMED);
    all.truncate(NAMED);
    if more > 0 {
        all.push(format!("and {more} more"));
    }
    all.join(", ")
}
