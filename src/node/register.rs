//! Repairs a node that has joined, after somebody has deleted its Node object or changed its host name.

use std::net::IpAddr;

use super::{
    certificates, etcd, kubeadm,
    kubelet_files::{self, kubelet_credentials},
    node_object::await_node,
    restore, upgrade,
};
use crate::{
    model::{
        run::{
            op::Late,
            plan::{Change, Verdict},
        },
        spec::{cluster::NetworkKind, etcd::EtcdLayout},
        state::live::LiveNode,
    },
    shell,
    step::{Context, hostname, op},
};

/// Removing a pod may take a minute.
const REGISTER_S: u32 = 600;

/// A kubelet registers its node only when it starts. The new Node object has no labels of a control plane, and usually another
/// pod subnet.
pub(super) fn judge(context: &Context<'_>) -> Verdict {
    let Some(live) = context.live() else { return Verdict::Satisfied };
    let why = match live.nodes.get(&context.node.name) {
        None => "the cluster has no Node object for it".to_owned(),
        // An unfinished init has its own repair.
        Some(node) if context.node.is_control_plane() && !node.is_control_plane() && live.coredns.is_some() => {
            if stale_address(context, node).is_none() {
                let diff = vec!["~ its Node object gets the labels and the taint of a control plane".to_owned()];
                return op::change(diff, vec![op::node("node.mark", "mark the control plane", mark(context), 300)]);
            }
            "its Node object doesn't mark it as a control plane".to_owned()
        }
        Some(node) => match stale_address(context, node) {
            Some(address) => {
                format!("its pods have addresses next to {address}, but its Node object has another subnet")
            }
            None => return Verdict::Satisfied,
        },
    };
    let is_locked_out = certificates::lost_credentials(context.spec, context.node, context.seen).is_some();
    let (credentials, inputs) =
        if is_locked_out { (kubelet_credentials(), vec![Late::KubeletClient]) } else { Default::default() };
    let script = [
        credentials + "\n",
        shell::function("kb_forget_subnet", &restore::forget_subnet()),
        shell::function("kb_mark", &mark(context)),
        await_node(context, 120),
        shell::file(include_str!("register/again.sh"), &[]),
    ];
    Verdict::Change(Change {
        diff: vec![format!("~ {why}: it registers again")],
        ops: vec![op::node_with("node.register", "register the node again", script.concat(), REGISTER_S, inputs)],
        disrupts: Some("its pods restart, except those of the control plane".to_owned()),
    })
}

fn mark(context: &Context<'_>) -> String {
    if !context.node.is_control_plane() {
        return ":".to_owned();
    }
    let mark = r#"kb_quietly kubeadm init phase mark-control-plane --config "$KB_IN/kubeadm.yaml""#;
    [&(kubeadm::no_token() + &kubeadm::config_file(context)), mark].join("\n")
}

/// The address of the pods' bridge, if it's outside the node's subnet. No pod starts then.
fn stale_address(context: &Context<'_>, node: &LiveNode) -> Option<IpAddr> {
    let bridges = context.seen.facts.links.iter().filter(|link| ["cni0", "kube-bridge"].contains(&link.name.as_str()));
    let addresses =
        bridges.flat_map(|link| &link.addresses).filter_map(|address| address.split('/').next()?.parse().ok());
    let is_for_pods = |ip: &IpAddr| context.spec.pod_cidrs.iter().any(|cidr| cidr.contains(*ip));
    let is_ours = context.spec.network.kind != NetworkKind::None && !node.pod_cidrs.is_empty();
    addresses.filter(is_for_pods).find(|ip| is_ours && !node.pod_cidrs.iter().any(|cidr| cidr.contains(*ip)))
}

/// Gives a node its name back, if its machine-id proves that it's this node. A kubelet that has started with another name is
/// refused by the cluster.
pub(super) fn judge_hostname(context: &Context<'_>) -> Verdict {
    let there = &context.seen.facts.identity.hostname;
    if there == context.node.name.as_str() || !context.has_joined() || context.live_node().is_none() {
        return hostname::judge(context);
    }
    let Change { diff, mut ops, .. } = hostname::rename(context);
    ops.insert(
        0,
        op::node("kubelet.config", "record that kubelet must restart", kubelet_files::restart_is_due(), op::QUICK_S),
    );
    // Static pods have the node's name in theirs, so they may be created again.
    let has_etcd = context.node.is_control_plane() && context.spec.etcd == EtcdLayout::Stacked;
    ops.push(if has_etcd { etcd::guard::guarded(upgrade::restart()) } else { upgrade::restart() });
    Verdict::Change(Change { diff, ops, disrupts: Some("kubelet restarts on a running node".to_owned()) })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::state::facts::Link,
        node::join,
        step::testing::{World, change, kinds, reason},
    };

    fn node<'a>(world: &'a mut World, name: &str) -> &'a mut LiveNode {
        world.live_mut().nodes.get_mut(&name.parse().unwrap()).unwrap()
    }

    #[test]
    fn control_plane_gets_its_node_object_and_its_labels_back() {
        let mut world = World::live("cp2");
        world.file(kubelet_files::CONFIG, "");
        assert!(matches!(world.judge("cp2", join::judge), Verdict::Satisfied));
        node(&mut world, "cp2").labels.clear();
        assert_eq!(kinds(&change(world.judge("cp2", join::judge))), ["node.mark"]);
        world.live_mut().nodes.retain(|name, _| name.as_str() != "cp2");
        assert_eq!(kinds(&change(world.judge("cp2", join::judge))), ["node.register"]);
        assert!(matches!(world.judge("cp2", crate::node::promote::judge), Verdict::Satisfied));
    }

    #[test]
    fn bridge_must_be_in_the_subnet_of_the_node() {
        let mut world = World::live("w1");
        let addresses = vec!["10.244.3.1/24".into(), "fe80::1/64".into()];
        world.seen.facts.links.push(Link { name: "cni0".into(), addresses, ..Link::default() });
        node(&mut world, "w1").pod_cidrs = vec!["10.244.3.0/24".parse().unwrap()];
        assert!(matches!(world.judge("w1", judge), Verdict::Satisfied));
        node(&mut world, "w1").pod_cidrs = vec!["10.244.5.0/24".parse().unwrap()];
        assert!(change(world.judge("w1", judge)).diff[0].contains("10.244.3.1"));
    }

    #[test]
    fn only_the_machine_of_a_node_gets_its_name_back() {
        let mut world = World::live("w1");
        world.seen.facts.identity.hostname = "w1.corp.example".into();
        assert_eq!(
            kinds(&change(world.judge("w1", judge_hostname))),
            ["kubelet.config", "hostname.set", upgrade::RESTART]
        );
        node(&mut world, "w1").machine_id = "another".into();
        assert!(reason(world.judge("w1", judge_hostname)).starts_with("the host name is"));
    }
}
