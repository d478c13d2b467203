//! The plan that gives a cluster new certificates, whether it's running or all of them have expired. Pure.

use std::collections::BTreeSet;

use super::{
    after_preflight,
    away::{Away, CHECKS, settle},
    basis::Basis,
    build::Input,
    item, items_of, layout,
    turn::Turns,
};
use crate::{
    model::{
        run::{
            op::Late,
            plan::{Chain, Change, Gate, Item, Notice, Owner, Plan, Verdict},
        },
        spec::{etcd::EtcdLayout, node::NodeSpec},
        state::{live::Cluster, observe::Observation, rolling::HealthSource},
        value::name::NodeName,
    },
    node::{etcd, kubelet_certificate, kubelet_files::KUBELET, renew, upgrade},
    step::{Context, op},
};

const CERTIFICATES: (&str, &str) = ("renew.certificates", "new certificates");
const ETCD: &str = "its etcd member uses a new one";

/// What else is known about the nodes' certificates.
#[derive(Clone, Copy)]
pub struct Found<'a> {
    /// Nodes whose kubelets the cluster no longer accepts: their certificates have expired or are missing.
    pub kubelets: &'a BTreeSet<NodeName>,
    /// Whether this command has already renewed everything.
    pub renewed: bool,
}

/// The plan for the control planes, and for the kubelets of workers. In a running cluster, one control plane at a time.
/// In one that is down, all at once: there is nothing left to disrupt, and a single etcd member with a new certificate
/// has no quorum.
pub fn build(input: &Input, found: Found<'_>) -> Plan {
    of_nodes(input, found, |_| true)
}

/// The same for some of the nodes.
pub(super) fn of_nodes(input: &Input, found: Found<'_>, is_due: impl Fn(&NodeSpec) -> bool) -> Plan {
    let lives = matches!(input.cluster, Cluster::Live(_));
    let mut plan = Plan::default();
    let basis = Basis::of(input);
    let mut members: Vec<&NodeSpec> = input.spec.members().filter(|node| is_due(node)).collect();
    // etcd's witness comes last.
    members.sort_by_key(|node| !node.is_control_plane());
    for node in &members {
        let items = basis.items(input, node, CERTIFICATES, |context| items(context, found, lives));
        plan.chains.push(Chain { owner: Owner::Node(node.name.clone()), items });
    }
    for node in input.spec.nodes.iter().filter(|node| !input.spec.is_member(node) && is_due(node)) {
        if let Some(Observation::Unknown { error, hint }) = input.observations.get(&node.name) {
            let text = format!("{error}. `kbootstrap up` renews its kubelet's certificate before it expires");
            plan.notices.push(Notice { node: Some(node.name.clone()), text, hint: hint.clone() });
            continue;
        }
        let items = basis.items(input, node, CERTIFICATES, |context| vec![kubelet(context, found)]);
        plan.chains.push(Chain { owner: Owner::Node(node.name.clone()), items });
    }
    plan.notices.extend(layout::unknown_witness(input.spec));
    after_preflight(&mut plan);
    if lives {
        let mut turns = Turns::default();
        for node in members {
            turns.add(items_of(&mut plan.chains, &node.name), |_| true, Gate::Turn(node.name.clone()));
        }
        // A kubelet that starts reports its pods as not ready, until it has probed them.
        let is_ready = |name| input.cluster.live().is_some_and(|live| live.is_ready(name));
        for node in input.spec.nodes.iter().filter(|node| !input.spec.is_member(node) && is_ready(&node.name)) {
            turns.add(items_of(&mut plan.chains, &node.name), |_| true, Gate::Kubelet(node.name.clone()));
        }
    }
    plan
}

fn items(context: &Context<'_>, found: Found<'_>, lives: bool) -> Vec<Item> {
    let there = &context.seen.facts.kubernetes;
    if !context.node.is_control_plane() {
        let etcd = match found.renewed {
            true => Verdict::Satisfied,
            false => etcd(context, lives),
        };
        return vec![kubelet(context, found), item("renew.etcd", ETCD, etcd)];
    }
    if !there.is_whole_control_plane() {
        let refused = op::refused(
            "it isn't a complete control plane: it lacks static pods or the cluster's CAs",
            "finish it with `kbootstrap up`. If the CAs are kept elsewhere, renew the certificates there",
        );
        return vec![item(CERTIFICATES.0, CERTIFICATES.1, refused)];
    }
    let change = |diff: &str, ops, disrupts: Option<&str>| {
        Verdict::Change(Change {
            diff: diff.lines().map(str::to_owned).collect(),
            ops,
            disrupts: disrupts.map(str::to_owned),
        })
    };
    if found.renewed {
        return vec![item(CERTIFICATES.0, CERTIFICATES.1, Verdict::Satisfied)];
    }
    let diff = "~ renew every certificate and its key, and keep a copy of the old ones";
    let mut ops = vec![renew::begin(), renew::certificates(context), kubelet_certificate::renew(Late::Kubelet)];
    let expired = found.kubelets.contains(&context.node.name);
    // Without valid credentials, the kubelet wouldn't start again, so it restarts when it gets new ones.
    ops.extend((!expired).then(upgrade::restart));
    let mut items = vec![item(CERTIFICATES.0, CERTIFICATES.1, change(diff, ops, None))];
    if expired {
        let ops = renew::own_kubelet(context);
        items.push(item(
            "renew.kubelet",
            "the cluster accepts its kubelet",
            change("~ its kubelet's certificate", ops, None),
        ));
    }
    let ops = vec![if lives { renew::servers(context) } else { renew::servers_at_once(context) }, renew::end()];
    let diff = "~ restart etcd, API server, controller manager and scheduler";
    let service = context.spec.etcd == EtcdLayout::Service;
    if !lives {
        items.extend(service.then(|| item("renew.etcd", ETCD, etcd(context, lives))));
        let disrupts = "etcd and the API servers restart on all control planes at once";
        items.push(item("renew.servers", "servers use the new ones", change(diff, ops, Some(disrupts))));
        return items;
    }
    let around = Away { spec: context.spec, node: context.node, prefix: "renew." };
    let disrupts = "etcd and the API server of this control plane restart";
    items.extend(around.away());
    items.extend(service.then(|| item("renew.etcd", ETCD, etcd(context, lives))));
    items.push(item("renew.servers", "servers use the new ones", change(diff, ops, Some(disrupts))));
    let well = settle(context.spec, &context.node.name, CHECKS, HealthSource::Kubelet);
    items.push(item("renew.healthy", "this control plane is healthy", change("", vec![well], None)));
    items.push(around.back());
    items
}

/// The certificates of a worker's kubelet. It renews its client certificate itself, but not if that has expired.
fn kubelet(context: &Context<'_>, found: Found<'_>) -> Item {
    let verdict = match found.renewed || !context.has_joined() {
        true => Verdict::Satisfied,
        false => {
            let mut diff = vec![format!("~ {}", kubelet_certificate::PATH)];
            let mut ops = vec![kubelet_certificate::renew(Late::Kubelet)];
            if found.kubelets.contains(&context.node.name) {
                diff.push(format!("~ {KUBELET}"));
                ops.push(renew::credentials(Late::KubeletClient));
            }
            ops.push(upgrade::restart());
            Verdict::Change(Change { diff, ops, disrupts: Some("kubelet restarts on a running node".to_owned()) })
        }
    };
    item("renew.kubelet", "its kubelet uses new ones", verdict)
}

/// An etcd member that runs as a service. kubeadm doesn't manage it.
fn etcd(context: &Context<'_>, lives: bool) -> Verdict {
    Verdict::Change(Change {
        diff: vec!["~ renew the certificate of its etcd member".to_owned()],
        ops: vec![etcd::certificate::renew(context, lives)],
        disrupts: lives.then(|| format!("the etcd member on {} restarts", context.node.name)),
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::{
        model::state::observe::Seen,
        step::testing::{change, kinds},
    };

    fn plan(cluster: Cluster, kubelets: &[&str], change: impl Fn(&str, &mut Seen)) -> Plan {
        let spec = crate::step::testing::spec();
        let observations = spec.nodes.iter().map(|node| {
            let mut seen = Seen::default();
            let there = &mut seen.facts.kubernetes;
            there.configs = vec!["kubelet.conf".into()];
            there.manifests = vec!["kube-apiserver.yaml".into()];
            there.shared_pki = vec![String::new(); 8];
            change(node.name.as_str(), &mut seen);
            (node.name.clone(), Observation::Seen(Box::new(seen)))
        });
        let input = Input {
            spec: &spec,
            steps: &BTreeMap::new(),
            cluster_steps: &[],
            observations: &observations.collect(),
            cluster: &cluster,
        };
        let kubelets = kubelets.iter().map(|name| name.parse().unwrap()).collect();
        crate::plan::check::passed(build(&input, Found { kubelets: &kubelets, renewed: false }))
    }

    fn steps(plan: &Plan) -> Vec<String> {
        let item = |(owner, item): (&Owner, &Item)| {
            let turn = if item.waits.iter().any(|gate| matches!(gate, Gate::Turn(_))) { " in its turn" } else { "" };
            format!("{owner} {}{turn}", item.step)
        };
        plan.items().map(item).collect()
    }

    #[test]
    fn running_cluster_is_renewed_one_node_at_a_time() {
        let live = plan(Cluster::Live(Box::default()), &[], |_, _| {});
        let one =
            ["certificates", "others-healthy", "etcd-leader", "divert-traffic", "servers", "healthy", "return-traffic"];
        let all = ["cp1", "cp2", "cp3"].map(|node| {
            let turn = if node == "cp1" { "" } else { " in its turn" };
            one.map(|step| format!("{node} renew.{step}{}", if step == "certificates" { turn } else { "" }))
        });
        let all = [all.concat(), vec!["w1 renew.kubelet".to_owned()]].concat();
        assert_eq!(steps(&live), all, "no proxy uses an API server while it and its etcd restart");
        let dead = plan(Cluster::Unknown { reason: "expired".into() }, &["cp2", "w1"], |_, _| {});
        assert_eq!(steps(&dead).iter().filter(|step| step.ends_with("turn")).count(), 0);
        assert!(steps(&dead).contains(&"cp2 renew.kubelet".to_owned()));
    }

    #[test]
    fn worker_gets_new_credentials_if_its_own_have_expired() {
        let w1 = Owner::Node("w1".parse().unwrap());
        for (expired, wanted) in [
            (vec![], vec!["kubelet.certificate", upgrade::RESTART]),
            (vec!["w1"], vec!["kubelet.certificate", "kubelet.credentials", upgrade::RESTART]),
        ] {
            let plan = plan(Cluster::Unknown { reason: "expired".into() }, &expired, |_, _| {});
            let (_, kubelet) = plan.items().find(|(owner, _)| **owner == w1).unwrap();
            assert_eq!(kinds(&change(kubelet.verdict.clone())), wanted);
        }
    }

    #[test]
    fn control_plane_without_all_cas_is_refused() {
        let half = plan(Cluster::Unknown { reason: "?".into() }, &[], |name, seen| {
            if name == "cp3" {
                seen.facts.kubernetes.shared_pki.pop();
            }
        });
        assert_eq!(half.refusals().count(), 1);
    }
}
