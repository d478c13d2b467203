//! CoreDNS: its settings, and replicas on two nodes. kubeadm creates it, and replaces its Deployment in every upgrade.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::{
    model::{
        kubernetes::quantity::Quantity,
        run::{
            op::{ClusterOp, Op},
            plan::Verdict,
        },
        spec::{cluster::ClusterSpec, coredns::Resources},
        state::live::{Live, ObjectRef},
    },
    render::{
        self,
        coredns::{COREFILE, RELEASED, RESOURCES},
    },
    step::{diff, op},
};

/// kubeadm's default. More replicas are the user's choice. Fewer are never right, unless the inventory says so.
const REPLICAS: u32 = 2;

/// Its ConfigMap and its Deployment.
pub fn objects() -> [ObjectRef; 2] {
    [("v1", "ConfigMap"), ("apps/v1", "Deployment")].map(|(api_version, kind)| ObjectRef {
        api_version: api_version.into(),
        kind: kind.into(),
        namespace: Some("kube-system".into()),
        name: "coredns".into(),
    })
}

/// The Corefile, if it was read.
pub fn corefile(live: &Live) -> Option<&str> {
    live.objects.get(&objects()[0])?.as_ref()?["data"]["Corefile"].as_str()
}

pub(super) fn judge(spec: &ClusterSpec, live: Option<&Live>) -> Verdict {
    let (diff, apply) = settings(spec, live, true);
    verdict(diff, apply, is_crowded(spec, live).then_some("its replicas share a node"))
}

/// The step at the end of a rolling upgrade. Wherever the replicas are now, the last drain may put both on one node.
pub fn after_drains(spec: &ClusterSpec, live: &Live, runs_kubeadm: bool) -> Verdict {
    // kubeadm resets what isn't in the inventory, as the plan's notice says.
    let (mut diff, apply) = settings(spec, Some(live), !runs_kubeadm);
    // kubeadm may reformat the Corefile, and takes no patches before 1.31.
    if runs_kubeadm && diff.is_empty() && render::coredns::patch(spec).is_some() {
        diff.push("~ CoreDNS: the inventory's settings, in case kubeadm has changed them".to_owned());
    }
    verdict(diff, apply, (spec.nodes.len() > 1).then_some("drains move its replicas"))
}

/// Applies the settings if they differ. Then, or for the reason `why`, it spreads the replicas.
fn verdict(mut diff: Vec<String>, apply: Op, why: Option<&str>) -> Verdict {
    let apply = (!diff.is_empty()).then_some(apply);
    diff.extend(why.map(spread_line));
    if diff.is_empty() {
        Verdict::Satisfied
    } else {
        op::change(diff, apply.into_iter().chain([spread_op()]).collect())
    }
}

/// Plans to spread CoreDNS over two nodes, for the reason `why`. If it's already spread, the op moves nothing.
pub fn spread(why: &str) -> Verdict {
    op::change(vec![spread_line(why)], vec![spread_op()])
}

fn spread_line(why: &str) -> String {
    format!("~ CoreDNS: {why} -> one on each of two nodes")
}

/// In a new cluster, this also waits for the first nodes and pods, which take minutes on slow machines.
pub fn spread_op() -> Op {
    op::cluster("cluster.coredns", "spread CoreDNS over two nodes", ClusterOp::SpreadCoredns, 600)
}

/// At the first join both replicas run on one node, because there was no other node at `kubeadm init`.
fn is_crowded(spec: &ClusterSpec, live: Option<&Live>) -> bool {
    let on =
        |live: &Live| live.coredns_replicas().filter_map(|(_, pod)| pod.node.as_ref()).collect::<BTreeSet<_>>().len();
    spec.nodes.len() > 1
        && spec.coredns.replicas != Some(1)
        && live.is_none_or(|live| on(live) < 2 && (!all_joined(spec, live) || has_room(live)))
}

fn all_joined(spec: &ClusterSpec, live: &Live) -> bool {
    spec.nodes.iter().all(|node| live.nodes.contains_key(&node.name))
}

fn has_room(live: &Live) -> bool {
    live.nodes.values().filter(|node| node.takes_system_pods()).count() >= 2
}

/// What differs from the inventory, and the op that applies all settings. It always has the replicas and the resources: the API
/// server would remove a field that an earlier op has set, and this one lacks.
fn settings(spec: &ClusterSpec, live: Option<&Live>, keeps_resources: bool) -> (Vec<String>, Op) {
    let found = live.and_then(|live| live.objects.get(&objects()[1])?.as_ref()).unwrap_or(&Value::Null);
    let template = &found["spec"]["template"];
    let (mut diff, mut all) = (Vec::new(), Vec::new());

    let has = live.and_then(|live| live.coredns.as_ref()).map_or(REPLICAS, |rollout| rollout.desired);
    let can_scale = spec.nodes.len() > 1 && live.is_some_and(|live| all_joined(spec, live) && has_room(live));
    let replicas = spec.coredns.replicas.unwrap_or(if can_scale { has.max(REPLICAS) } else { has });
    if replicas != has {
        diff.push(format!("~ CoreDNS: {has} replicas -> {replicas}"));
    }

    let (had, mut annotations) = (&template["metadata"]["annotations"], render::coredns::annotations(spec));
    for key in [COREFILE, RESOURCES].into_iter().filter(|key| had.get(key).is_some()) {
        annotations.entry(key).or_insert(RELEASED.into());
    }
    let is_managed = |key: &str| annotations.get(key).is_some_and(|wanted| *wanted != RELEASED || had[key] != RELEASED);
    if is_managed(COREFILE) {
        let (old, new) = (live.and_then(corefile).unwrap_or_default(), render::coredns::corefile(spec));
        if old != new {
            diff.push("~ CoreDNS's Corefile:".to_owned());
            // kubeadm indents differently.
            let flat = |text: &str| text.lines().map(|line| format!("{}\n", line.trim())).collect::<String>();
            diff.extend(diff::lines(&flat(old), &flat(&new)));
        }
        all.push(object(0, "data", json!({"Corefile": new})));
    }

    let is_coredns = |container: &&Value| container["name"] == "coredns";
    let container = template["spec"]["containers"].as_array().and_then(|all| all.iter().find(is_coredns));
    let mut resources =
        container.map_or_else(|| render::coredns::resources(&Resources::default()), |it| it["resources"].clone());
    if is_managed(RESOURCES) {
        let wanted = render::coredns::resources(&spec.coredns.resources.clone().unwrap_or_default());
        for (kind, name) in [("requests", "cpu"), ("requests", "memory"), ("limits", "memory")] {
            let (old, new) =
                (resources[kind][name].as_str().unwrap_or("none"), wanted[kind][name].as_str().unwrap_or_default());
            diff.extend(
                (!Quantity::same(old, new)).then(|| diff::value(&format!("CoreDNS's {kind}.{name}"), old, new)),
            );
        }
        resources = wanted;
    } else if !keeps_resources {
        resources = render::coredns::resources(&Resources::default());
    }
    if diff.is_empty() && annotations.iter().any(|(key, wanted)| had[key] != *wanted) {
        diff.push("~ CoreDNS: its pods restart, to record which settings are the inventory's".to_owned());
    }
    let mut template = json!({"spec": {"containers": [{"name": "coredns", "resources": resources}]}});
    if !annotations.is_empty() {
        template["metadata"] = json!({"annotations": annotations});
    }
    all.push(object(1, "spec", json!({"replicas": replicas, "template": template})));
    let apply = ClusterOp::Apply { set: "CoreDNS".to_owned(), yaml: render::documents(&all) };
    (diff, op::cluster("cluster.apply", "apply CoreDNS's settings", apply, 60))
}

fn object(which: usize, key: &str, content: Value) -> Value {
    let ObjectRef { api_version, kind, namespace, name } = &objects()[which];
    json!({"apiVersion": api_version, "kind": kind, "metadata": {"name": name, "namespace": namespace}, key: content})
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{model::state::live::Rollout, step::testing::World};

    /// Somebody has raised its memory limit.
    fn world(annotations: Value) -> World {
        let mut world = World::live("cp1");
        let resources = json!({"requests": {"cpu": "100m", "memory": "70Mi"}, "limits": {"memory": "1Gi"}});
        let pod = json!({"containers": [{"name": "coredns", "resources": resources}]});
        let deployment = json!({"spec": {"template": {"metadata": {"annotations": annotations}, "spec": pod}}});
        world.live_mut().objects.insert(objects()[1].clone(), Some(deployment));
        world.live_mut().coredns = Some(Rollout { desired: 5, ..Rollout::default() });
        world
    }

    fn planned(world: &World) -> (Vec<String>, String) {
        let (diff, op) = settings(&world.spec, world.cluster.live(), true);
        (diff, format!("{:?}", op.work))
    }

    #[test]
    fn what_the_inventory_does_not_set_stays() {
        let mut world = world(Value::Null);
        assert_eq!(planned(&world).0, [""; 0]);
        world.spec.coredns.replicas = Some(3);
        let (diff, applied) = planned(&world);
        assert_eq!(diff, ["~ CoreDNS: 5 replicas -> 3"]);
        assert!(applied.contains("1Gi") && !applied.contains("Corefile"), "{applied}");
    }

    #[test]
    fn drains_without_kubeadm_keep_a_raised_limit() {
        let mut world = world(Value::Null);
        world.spec.coredns.replicas = Some(3);
        let after =
            |runs_kubeadm| format!("{:?}", after_drains(&world.spec, world.cluster.live().unwrap(), runs_kubeadm));
        assert!(after(false).contains("1Gi") && !after(true).contains("1Gi"));
    }

    #[test]
    fn removed_settings_go_back_to_the_default_once() {
        let mut set = world(Value::Null);
        set.spec.coredns.resources =
            Some(Resources { memory_limit: "1024Mi".parse().unwrap(), ..Resources::default() });
        let ours = Value::Object(render::coredns::annotations(&set.spec));
        assert_eq!(settings(&set.spec, world(ours.clone()).cluster.live(), true).0, [""; 0]);
        assert_eq!(planned(&world(ours)).0, ["~ CoreDNS's limits.memory: 1Gi -> 170Mi"]);
        assert_eq!(planned(&world(json!({RESOURCES: RELEASED}))).0, [""; 0]);
    }
}
