//! Labels and taints that the inventory gives to a node. Others are left alone.

use crate::{
    model::{
        platform::component::MONITORING,
        run::{
            op::{ClusterOp, NodeTaint},
            plan::{Change, Verdict},
        },
    },
    render::taints,
    step::{Context, op},
};

const REOPENED: &str = "~ uncordon: an interrupted run left it cordoned";
const ZONE: &str = "topology.kubernetes.io/zone";
/// Prometheus finds the etcd member of a worker by this label.
const WITNESS: &str = "kbootstrap/etcd-witness";
/// kubeadm sets this label on control planes. Load balancers, such as MetalLB, don't use nodes that have it.
const UNBALANCED: &str = "node.kubernetes.io/exclude-from-external-load-balancers";

/// Also uncordons a node that an interrupted drain has left.
pub fn judge(context: &Context<'_>) -> Verdict {
    let verdict = judge_keeping_cordon(context);
    if !context.live_node().is_some_and(|live| live.cordoned) {
        return verdict;
    }
    let mut change = match verdict {
        Verdict::Change(change) => change,
        _ => Change::default(),
    };
    let node = context.node.name.clone();
    change.diff.push(REOPENED.to_owned());
    change.ops.push(op::cluster("node.uncordon", format!("uncordon node {node}"), ClusterOp::Uncordon { node }, 60));
    Verdict::Change(change)
}

/// For a node's turn in an upgrade, which ends with its own uncordon.
pub fn judge_keeping_cordon(context: &Context<'_>) -> Verdict {
    let labels = wanted_labels(context);
    let taints = taints::of(context.spec, context.node);
    let short = |taint: &NodeTaint| format!("{}:{}", taint.key, taint.effect);
    // kubeadm registers a node with its taints. From then on kbootstrap manages them, except the one for control planes.
    let own_taints: Vec<String> = taints.iter().filter(|own| own.key != taints::CONTROL_PLANE).map(short).collect();
    let mut diff = Vec::new();
    let mut gone = Vec::new();
    match context.live_node() {
        Some(live) => {
            for (key, value) in &labels {
                if live.labels.get(key) != Some(value) {
                    let was = live.labels.get(key).map_or("absent", String::as_str);
                    diff.push(crate::step::diff::value(key, was, value));
                } else if !live.owned_labels.contains(key) {
                    diff.push(format!("~ {key}={value}: managed by kbootstrap from now on"));
                }
            }
            for key in live.owned_labels.iter().filter(|key| !labels.iter().any(|(wanted, _)| wanted == *key)) {
                diff.push(format!("- {key}"));
                gone.push(key.clone());
            }
            diff.extend(
                taints.iter().filter(|taint| !live.taints.contains(taint)).map(|taint| format!("+ {}", show(taint))),
            );
            diff.extend(
                live.owned_taints
                    .iter()
                    .filter(|owned| !taints.iter().any(|taint| short(taint) == **owned))
                    .map(|owned| format!("- {owned}")),
            );
            diff.extend(
                own_taints
                    .iter()
                    .filter(|taint| !live.owned_taints.contains(taint))
                    .map(|taint| format!("~ {taint}: managed by kbootstrap from now on")),
            );
        }
        None => {
            diff.extend(labels.iter().map(|(key, value)| format!("+ {key}={value}")));
            diff.extend(own_taints.iter().map(|taint| format!("+ {taint}")));
        }
    }
    // Without workers, control planes run all pods, and no other node could serve a load balancer's IPs.
    let serves = context.node.is_control_plane() && !taints.iter().any(|taint| taint.key == taints::CONTROL_PLANE);
    let is_unbalanced =
        context.live_node().is_none_or(|live| !live.is_control_plane() || live.labels.contains_key(UNBALANCED));
    let is_known = gone.iter().chain(labels.iter().map(|(key, _)| key)).any(|key| key == UNBALANCED);
    if serves && is_unbalanced && !is_known {
        diff.push(format!("- {UNBALANCED}"));
        gone.push(UNBALANCED.to_owned());
    }
    if diff.is_empty() {
        return Verdict::Satisfied;
    }
    let labels = labels
        .into_iter()
        .map(|(key, value)| (key, Some(value)))
        .chain(gone.into_iter().map(|key| (key, None)))
        .collect();
    let node = context.node.name.clone();
    let what = format!("label and taint node {node}");
    let patch = op::cluster("node.patch", what, ClusterOp::PatchNode { node, labels, taints: Some(taints) }, 60);
    op::change(diff, vec![patch])
}

fn wanted_labels(context: &Context<'_>) -> Vec<(String, String)> {
    let labels = context.node.labels.iter().map(|(key, value)| (key.to_string(), value.to_string()));
    let zone = context.node.zone.iter().map(|zone| (ZONE.to_owned(), zone.to_string()));
    let is_watched =
        context.spec.witness.as_ref() == Some(&context.node.name) && context.spec.has_component(MONITORING);
    labels.chain(zone).chain(is_watched.then(|| (WITNESS.to_owned(), "true".to_owned()))).collect()
}

fn show(taint: &NodeTaint) -> String {
    let value = taint.value.as_deref().map(|value| format!("={value}")).unwrap_or_default();
    format!("{}{value}:{}", taint.key, taint.effect)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{run::op::Work, spec::node::NodeSpec};
    use crate::step::testing::{World, change};

    fn world() -> World {
        let mut world = World::live("w1");
        let node = world.spec.nodes.last_mut().unwrap();
        node.labels.insert("tier".parse().unwrap(), "gold".parse().unwrap());
        node.taints.push("gpu=a:NoSchedule".parse().unwrap());
        world
    }

    #[test]
    fn labels_and_taints_are_set_and_recorded() {
        let mut world = world();
        let set = change(world.judge("w1", judge));
        assert_eq!(
            set.diff,
            ["~ tier: absent -> gold", "+ gpu=a:NoSchedule", "~ gpu:NoSchedule: managed by kbootstrap from now on"]
        );
        let taint = NodeTaint { key: "gpu".into(), value: Some("a".into()), effect: "NoSchedule".into() };
        let live = world.live_mut().nodes.get_mut(&"w1".parse().unwrap()).unwrap();
        live.labels.insert("tier".into(), "gold".into());
        live.taints.push(taint);
        live.owned_labels = vec!["tier".into()];
        live.owned_taints = vec!["gpu:NoSchedule".into()];
        assert!(matches!(world.judge("w1", judge), Verdict::Satisfied));
    }

    #[test]
    fn only_our_own_labels_are_removed() {
        let mut world = World::live("w1");
        let live = world.live_mut().nodes.get_mut(&"w1".parse().unwrap()).unwrap();
        live.labels.extend([("tier".into(), "gold".into()), ("theirs".into(), "x".into())]);
        live.owned_labels = vec!["tier".into()];
        let gone = change(world.judge("w1", judge));
        assert_eq!(gone.diff, ["- tier"]);
        let Work::Cluster(ClusterOp::PatchNode { labels, .. }) = &gone.ops[0].work else { panic!() };
        assert_eq!(labels, &[("tier".to_owned(), None)]);
    }

    /// kubeadm registers a control plane with its taint. It doesn't matter whether that is recorded as one of ours.
    #[test]
    fn control_plane_taint_may_come_from_kubeadm() {
        let mut world = World::live("cp2");
        assert_eq!(change(world.judge("cp2", judge)).diff, ["+ node-role.kubernetes.io/control-plane:NoSchedule"]);
        let taint = NodeTaint { key: taints::CONTROL_PLANE.into(), value: None, effect: "NoSchedule".into() };
        let live = world.live_mut().nodes.get_mut(&"cp2".parse().unwrap()).unwrap();
        live.taints.push(taint);
        assert!(matches!(world.judge("cp2", judge), Verdict::Satisfied));
        let live = world.live_mut().nodes.get_mut(&"cp2".parse().unwrap()).unwrap();
        live.owned_taints = vec![format!("{}:NoSchedule", taints::CONTROL_PLANE)];
        assert!(matches!(world.judge("cp2", judge), Verdict::Satisfied));
    }

    #[test]
    fn without_workers_load_balancers_use_control_planes() {
        let mut world = World::live("cp1");
        let live = world.live_mut().nodes.get_mut(&"cp1".parse().unwrap()).unwrap();
        live.labels.insert(UNBALANCED.into(), String::new());
        assert_eq!(change(world.judge("cp1", judge)).diff, ["+ node-role.kubernetes.io/control-plane:NoSchedule"]);
        world.spec.nodes.retain(NodeSpec::is_control_plane);
        assert_eq!(change(world.judge("cp1", judge)).diff, [format!("- {UNBALANCED}")]);
        let label = (UNBALANCED.parse().unwrap(), "".parse().unwrap());
        world.spec.nodes[0].labels.extend([label]);
        let kept = change(world.judge("cp1", judge)).diff;
        assert_eq!(kept, [format!("~ {UNBALANCED}=: managed by kbootstrap from now on")]);
    }

    #[test]
    fn only_our_own_cordon_is_removed() {
        let mut world = World::live("w1");
        let live = world.live_mut().nodes.get_mut(&"w1".parse().unwrap()).unwrap();
        live.unschedulable = true;
        assert!(matches!(world.judge("w1", judge), Verdict::Satisfied));
        world.live_mut().nodes.get_mut(&"w1".parse().unwrap()).unwrap().cordoned = true;
        let opened = change(world.judge("w1", judge));
        assert_eq!(opened.ops[0].work, Work::Cluster(ClusterOp::Uncordon { node: "w1".parse().unwrap() }));
    }

    #[test]
    fn new_node_gets_its_labels_after_joining() {
        let mut world = world();
        world.live_mut().nodes.remove(&"w1".parse().unwrap());
        assert_eq!(change(world.judge("w1", judge)).diff, ["+ tier=gold", "+ gpu:NoSchedule"]);
        assert!(matches!(World::bare().judge("w1", judge), Verdict::Satisfied));
    }
}
