//! What must be unique on each machine.

use super::{Context, skip_hint};
use crate::model::{run::plan::Verdict, state::facts::Facts};
use crate::step::op;

/// Cloned machines share identifiers that must be unique. The DMI product UUID isn't compared: containers and some hypervisors
/// report the host's, and Kubernetes doesn't depend on it.
pub fn unique(context: &Context<'_>) -> Verdict {
    let own = &context.seen.facts;
    for (name, other) in context.facts.iter().filter(|(name, _)| **name != context.node.name) {
        if !own.identity.machine_id.is_empty() && own.identity.machine_id == other.identity.machine_id {
            return op::refused(
                format!("{name} has the same machine-id: one is a clone of the other"),
                "on one of them, run: rm -f /etc/machine-id /var/lib/dbus/machine-id; systemd-machine-id-setup; reboot",
            );
        }
        if let Some(mac) = macs(own, context).find(|mac| macs(other, context).any(|theirs| theirs == *mac)) {
            return op::refused(
                format!("{name} has the same MAC address {mac}"),
                format!("change one of them; {}", skip_hint("identity")),
            );
        }
    }
    // For nodes that weren't observed, use the machine-ids in the cluster.
    let mut live = context.live().into_iter().flat_map(|live| &live.nodes);
    let same = |id: &str| !id.is_empty() && id == own.identity.machine_id;
    if let Some((name, _)) = live.find(|(name, node)| **name != context.node.name && same(&node.machine_id)) {
        return op::refused(
            format!("node {name} of the cluster has the same machine-id"),
            format!(
                "if it is a clone, run: rm -f /etc/machine-id /var/lib/dbus/machine-id; systemd-machine-id-setup; if it is \
                 {name} itself, remove {name} first"
            ),
        );
    }
    if own.identity.machine_id.is_empty() {
        return op::refused("the machine has no machine-id", "run `systemd-machine-id-setup` on the machine");
    }
    Verdict::Satisfied
}

/// MAC addresses of interfaces with a node's address. Bridges and tunnels may have the same MAC on every machine.
fn macs<'a>(facts: &'a Facts, context: &'a Context<'_>) -> impl Iterator<Item = &'a str> {
    let is_node_ip = |address: &String| {
        let ip = address.split('/').next().unwrap_or_default();
        context.spec.nodes.iter().any(|node| node.node_ips.iter().any(|node_ip| node_ip.to_string() == ip))
    };
    facts
        .links
        .iter()
        .filter(move |link| !link.mac.is_empty() && link.addresses.iter().any(is_node_ip))
        .map(|link| link.mac.as_str())
}
