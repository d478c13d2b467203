//! The taints that a node registers with.

use crate::model::run::op::NodeTaint;
use crate::model::spec::cluster::{ClusterSpec, SecurityProfile};
use crate::model::spec::label::TaintEffect;
use crate::model::spec::node::NodeSpec;

/// The taint that kubeadm sets on control planes.
pub const CONTROL_PLANE: &str = "node-role.kubernetes.io/control-plane";

/// The taint that keeps pods off the etcd witness.
const WITNESS: &str = "etcd-witness";

/// All taints of a node in the wanted cluster.
///
/// Control planes keep kubeadm's taint as long as there is a lasting worker. Without one, pods must be able to run on control
/// planes. When a worker is added later, new control planes register with the taint, and the step for labels and taints adds it
/// to the others.
///
/// Whoever breaks out of a pod on the etcd witness controls the cluster, so the profile `cis` taints it, too. It doesn't if
/// there is only one other worker, because all replicas of an application would run on that one.
pub fn of(spec: &ClusterSpec, node: &NodeSpec) -> Vec<NodeTaint> {
    let no_schedule = |key: &str| NodeTaint { key: key.to_owned(), value: None, effect: "NoSchedule".to_owned() };
    let mut taints = Vec::new();
    if node.is_control_plane() && spec.workers().any(|worker| is_lasting(spec, worker)) {
        taints.push(no_schedule(CONTROL_PLANE));
    }
    let is_witness = spec.witness.as_ref() == Some(&node.name);
    if is_witness && spec.security == SecurityProfile::Cis && spec.workers().count() > 2 {
        taints.push(no_schedule(WITNESS));
    }
    for taint in &node.taints {
        let value = taint.value.as_str();
        let taint = NodeTaint {
            key: taint.key.to_string(),
            value: (!value.is_empty()).then(|| value.to_owned()),
            effect: taint.effect.to_string(),
        };
        // Kubernetes refuses two taints that differ only in their value.
        taints.retain(|there| (&there.key, &there.effect) != (&taint.key, &taint.effect));
        taints.push(taint);
    }
    taints
}

/// A pool can only take over from the control planes if it always has a node for ordinary pods.
fn is_lasting(spec: &ClusterSpec, worker: &NodeSpec) -> bool {
    let pool = worker.pool.as_ref().and_then(|name| spec.pool(name));
    pool.is_none_or(|pool| pool.min > 0 && pool.taints.iter().all(|it| it.effect == TaintEffect::PreferNoSchedule))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::spec::node::Role;
    use crate::render::sample;

    #[test]
    fn control_plane_has_a_taint_if_there_are_workers() {
        let mut spec = sample::cluster();
        assert_eq!(of(&spec, &spec.nodes[0]).len(), 1);
        spec.nodes.retain(NodeSpec::is_control_plane);
        assert_eq!(of(&spec, &spec.nodes[0]), []);
    }

    #[test]
    fn the_cis_profile_taints_the_witness_if_there_are_enough_workers() {
        let mut spec = sample::cluster();
        spec.witness = Some(spec.nodes[4].name.clone());
        spec.nodes[2].role = Role::Worker;
        assert_eq!(of(&spec, &spec.nodes[4]), []);
        spec.security = SecurityProfile::Cis;
        assert_eq!(of(&spec, &spec.nodes[4])[0].key, WITNESS);
        assert_eq!(of(&spec, &spec.nodes[3]), []);
        spec.nodes.remove(2);
        assert_eq!(of(&spec, &spec.nodes[3]), []);
    }

    #[test]
    fn taints_of_the_inventory_are_added() {
        let mut spec = sample::cluster();
        spec.nodes[3].taints = vec!["gpu=yes:NoExecute".parse().unwrap(), "gpu=yes:NoExecute".parse().unwrap()];
        let wanted = NodeTaint { key: "gpu".into(), value: Some("yes".into()), effect: "NoExecute".into() };
        assert_eq!(of(&spec, &spec.nodes[3]), [wanted]);
        spec.nodes[0].taints = vec![format!("{CONTROL_PLANE}=a:NoSchedule").parse().unwrap()];
        assert_eq!(of(&spec, &spec.nodes[0]).len(), 1, "it replaces the one without a value");
    }
}
