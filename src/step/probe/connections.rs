//! Tests whether nodes reach each other, before one of them joins. Only TCP: nothing answers on a UDP port. Whether pods reach
//! each other is part of the health check.

use super::{PROBE_S, REMARK};
use crate::{
    model::{
        platform::component::MONITORING,
        run::{op::Op, plan::Verdict},
        spec::{cluster::KUBELET_PORT, node::NodeSpec},
        state::facts::Firewall,
    },
    render::firewall,
    shell,
    step::{Context, op},
};

pub fn judge(context: &Context<'_>) -> Verdict {
    let (spec, node) = (context.spec, context.node);
    if spec.firewall.manage && context.seen.facts.firewall == Some(Firewall::Firewalld) {
        let commands = firewall::commands(&Firewall::Firewalld, &firewall::openings(spec, node, &spec.nodes));
        return op::refused(
            "firewalld is active, but kbootstrap can only manage ufw, iptables and nftables",
            format!("remove `manage = true` under [firewall], and run on {}: {commands}", node.name),
        );
    }
    // Prometheus may run on any node, and reports each node as down whose kubelet it can't reach.
    let has_monitoring = spec.components.iter().any(|component| component.name.as_str() == MONITORING);
    let installs_monitoring = has_monitoring
        && spec.sets.is_some()
        && context.live().is_some_and(|live| !live.sets.finished.contains(MONITORING));
    let mut for_joining = Vec::new();
    let mut for_monitoring = Vec::new();
    for other in spec.nodes.iter().filter(|other| other.name != node.name) {
        let Some(facts) = context.facts.get(&other.name) else { continue };
        let ports = firewall::tcp_ports(spec, node, other, has_monitoring);
        let opens_later = spec.firewall.manage && facts.firewall.is_some();
        if opens_later || ports.is_empty() {
            continue;
        }
        let target = |ports: &str| {
            let advice = advice(context, other, facts.firewall.as_ref());
            format!("{} {ports} {} {advice}", other.node_ip(), other.name)
        };
        // Nodes of a running cluster have already reached each other on the ports of Kubernetes.
        if !context.has_joined() || !facts.kubernetes.has_joined() {
            for_joining.push(target(&ports));
        } else if installs_monitoring {
            for_monitoring.push(target(&KUBELET_PORT.to_string()));
        }
    }
    let mut ops = Vec::new();
    // A firewall that wasn't found may also be opened later.
    ops.extend(connect(node, &for_joining, if spec.firewall.manage { REMARK } else { "" }));
    // Missing metrics must not stop the repair of a running cluster.
    ops.extend(connect(node, &for_monitoring, REMARK));
    if ops.is_empty() { Verdict::Satisfied } else { Verdict::Probe(ops) }
}

/// Tests these targets, if there are any. With a `remark`, a blocked port is only a warning.
fn connect(node: &NodeSpec, targets: &[String], remark: &str) -> Option<Op> {
    if targets.is_empty() {
        return None;
    }
    let script = shell::file(
        include_str!("connections.sh"),
        &[("kb_node", &node.name), ("kb_targets", &targets.join("\n")), ("kb_remark", &remark)],
    );
    Some(op::node("probe.connections", "connect to the other nodes", script, PROBE_S))
}

/// The likely cause if this node can't reach another one, and what to do.
fn advice(context: &Context<'_>, other: &NodeSpec, found: Option<&Firewall>) -> String {
    let name = &other.name;
    if context.spec.firewall.manage {
        return format!("kbootstrap will open the ports on {name}, but can't open a firewall between the machines");
    }
    let commands = |found| firewall::commands(found, &firewall::openings(context.spec, other, [context.node]));
    // Only ufw and firewalld store what a command adds.
    let again = if matches!(found, Some(Firewall::Nftables(_))) { ", also after every boot" } else { "" };
    match found {
        None => format!(
            "a firewall on {name} or between the machines blocks it. If it's on {name}, set `manage = true` under \
             [firewall]"
        ),
        Some(Firewall::Firewalld) => {
            format!("firewalld may block it. Run on {name}: {}", commands(&Firewall::Firewalld))
        }
        Some(found) => {
            let commands = commands(found);
            format!("{found} may block it. Set `manage = true` under [firewall], or run on {name}{again}: {commands}")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        inventory::{Places, parse},
        model::{run::op::Work, state::facts::Facts},
        step::testing::{World, programs, reason, sh_with},
    };

    fn script(verdict: Verdict) -> String {
        let Verdict::Probe(ops) = verdict else { panic!("not a probe: {verdict:?}") };
        let Work::Node { script, .. } = &ops[0].work else { panic!("not on a node") };
        script.clone()
    }

    /// New machines: cp1 has this firewall, and w1 is the node that is judged.
    fn world(firewall: Option<Firewall>) -> World {
        let mut world = World::bare();
        world.facts.insert("cp1".parse().unwrap(), Facts { firewall, ..Facts::default() });
        world.facts.insert("w1".parse().unwrap(), Facts::default());
        world
    }

    /// The output if no packet is answered.
    fn silence(world: &World) -> Result<String, String> {
        let folder = tempfile::tempdir().unwrap();
        let path = programs(folder.path(), &[("timeout", "exit 124")]);
        sh_with(&script(world.judge("w1", judge)), &[("PATH", &path)])
    }

    #[test]
    fn a_blocked_port_is_named_with_its_likely_cause() {
        let blocked = |firewall| silence(&world(firewall)).unwrap_err();
        let begin = "w1 can't reach cp1 (10.0.0.11) on TCP port 6443: ";
        assert_eq!(
            blocked(Some(Firewall::Ufw)),
            format!(
                "{begin}ufw may block it. Set `manage = true` under [firewall], or run on cp1: \
                 sudo ufw allow proto tcp from 10.0.0.21 to any port 6443,10250; \
                 sudo ufw allow proto udp from 10.0.0.21 to any port 8472; \
                 sudo ufw allow proto tcp from 10.244.0.0/16 to any port 6443,10250\n"
            )
        );
        assert!(blocked(None).starts_with(&format!("{begin}a firewall on cp1 or between the machines blocks it.")));
        let mut managed = world(None);
        managed.spec.firewall.manage = true;
        let remark = silence(&managed).unwrap();
        assert!(remark.starts_with(&format!("{REMARK}{begin}kbootstrap will open the ports on cp1")), "{remark}");
        // Its ports will be opened, so a test before that shows nothing.
        managed.facts.values_mut().for_each(|facts| facts.firewall = Some(Firewall::Ufw));
        assert!(matches!(managed.judge("w1", judge), Verdict::Satisfied));
    }

    #[test]
    fn closed_port_counts_as_reachable() {
        let mut world = world(None);
        world.spec.nodes[0].node_ips = crate::model::value::net::Families::one("127.0.0.1".parse().unwrap());
        world.spec.nodes[0].role = crate::model::spec::node::Role::Worker;
        world.spec.nodes[3].role = crate::model::spec::node::Role::ControlPlane;
        let script = script(world.judge("w1", judge));
        assert!(script.contains("'127.0.0.1 10250 cp1 "), "{script}");
        // No program listens on port 1.
        assert_eq!(sh_with(&script.replace("127.0.0.1 10250", "127.0.0.1 1"), &[]).unwrap(), "");
    }

    #[test]
    fn only_connections_of_new_nodes_are_tested() {
        let mut world = World::live("w1");
        let joined = world.seen.facts.clone();
        world.facts.insert("cp1".parse().unwrap(), joined);
        assert!(matches!(world.judge("w1", judge), Verdict::Satisfied));
        world.facts.insert("cp2".parse().unwrap(), Facts::default());
        let script = script(world.judge("w1", judge));
        assert!(script.contains("10.0.0.12 6443 cp2") && !script.contains("10.0.0.11 "), "{script}");
    }

    fn turn_on_monitoring(world: &mut World) {
        let inventory = "[cluster]\nname = 'a'\nkubernetes = '1.30.3'\n\
                         [platform]\nlocal-storage = true\nmonitoring = true\n\
                         [[node]]\nname = 'a'\naddress = '10.0.0.1'\nrole = 'control-plane'";
        world.spec.components = parse("x.toml", inventory, &Places::default()).unwrap().components;
        world.spec.sets = Some(Vec::new().into());
    }

    #[test]
    fn with_monitoring_new_workers_must_reach_kubelets() {
        let mut world = world(None);
        turn_on_monitoring(&mut world);
        let error = silence(&world).unwrap_err();
        assert!(error.starts_with("w1 can't reach cp1 (10.0.0.11) on TCP port 6443,10250: "), "{error}");
    }

    #[test]
    fn a_running_cluster_gets_a_warning_when_monitoring_is_installed() {
        let mut world = World::live("w1");
        world.facts.insert("cp1".parse().unwrap(), world.seen.facts.clone());
        turn_on_monitoring(&mut world);
        let warning = silence(&world).unwrap();
        assert!(warning.contains("w1 can't reach cp1 (10.0.0.11) on TCP port 10250: "), "{warning}");
        world.live_mut().sets.finished.insert(MONITORING.to_owned());
        assert!(matches!(world.judge("w1", judge), Verdict::Satisfied));
    }

    #[test]
    fn firewalld_is_not_managed() {
        let mut world = world(None);
        world.spec.firewall.manage = true;
        world.seen.facts.firewall = Some(Firewall::Firewalld);
        assert!(reason(world.judge("w1", judge)).starts_with("firewalld is active"));
    }
}
