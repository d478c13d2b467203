//! The host name. The kubelet registers the node under this name, so it must be the one in the inventory.

use super::{Context, op};
use crate::{
    model::{
        run::plan::{Change, Verdict},
        state::facts::Facts,
    },
    shell,
};

/// Renames machines that belong to no cluster. In a cluster, certificates and etcd members have the old name.
pub fn judge(context: &Context<'_>) -> Verdict {
    compare(context, !context.seen.facts.kubernetes.has_anything())
}

/// Refuses another host name instead of changing it.
pub fn check(context: &Context<'_>) -> Verdict {
    compare(context, false)
}

fn compare(context: &Context<'_>, may_rename: bool) -> Verdict {
    let (there, wanted) = (&context.seen.facts.identity.hostname, &context.node.name);
    if there == wanted.as_str() {
        return Verdict::Satisfied;
    }
    let reason = format!("the host name is {there:?}, but the inventory says {wanted}");
    let command = format!("`hostnamectl set-hostname {wanted}`");
    if !may_rename {
        return op::refused(
            reason,
            format!("run {command} on the machine, or change the node's name in the inventory"),
        );
    }
    // Clones of another node have its name, too. But if that node's machine has another name, this may be that machine.
    let other = context.spec.nodes.iter().find(|node| node.name.as_str() == there);
    let lacks_it = |facts: &Facts| facts.identity.hostname != *there;
    if let Some(other) = other.filter(|other| context.facts.get(&other.name).is_none_or(lacks_it)) {
        let hint = format!(
            "check `address` of {wanted} and {}: are they swapped? If not, run {command} on the machine",
            other.name
        );
        return op::refused(reason, hint);
    }
    Verdict::Change(rename(context))
}

/// Gives the machine its name in the inventory.
pub fn rename(context: &Context<'_>) -> Change {
    let (there, wanted) = (&context.seen.facts.identity.hostname, &context.node.name);
    let script = shell::file(include_str!("hostname/set.sh"), &[("kb_name", wanted)]);
    let set = op::node("hostname.set", format!("set the host name to {wanted}"), script, op::QUICK_S);
    Change { diff: vec![format!("~ host name: {} -> {wanted}", there.escape_debug())], ops: vec![set], disrupts: None }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::step::testing::{World, change, reason};

    /// New machines with these host names.
    fn world(cp1: &str, cp2: &str) -> World {
        let mut world = World::bare();
        for (node, hostname) in [("cp1", cp1), ("cp2", cp2)] {
            let mut facts = Facts::default();
            facts.identity.hostname = hostname.into();
            world.facts.insert(node.parse().unwrap(), facts);
        }
        world.seen.facts.identity.hostname = cp1.into();
        world
    }

    #[test]
    fn new_machines_are_renamed() {
        assert!(matches!(world("cp1", "cp2").judge("cp1", judge), Verdict::Satisfied));
        let diff = |cp1, cp2| change(world(cp1, cp2).judge("cp1", judge)).diff;
        assert_eq!(diff("ubuntu", "ubuntu"), ["~ host name: ubuntu -> cp1"]);
        assert!(reason(world("ubuntu", "cp2").judge("cp1", check)).starts_with("the host name is"));
        assert_eq!(diff("cp2", "cp2"), ["~ host name: cp2 -> cp1"], "a clone of cp2");
        assert_eq!(diff("a\nb", "cp2"), ["~ host name: a\\nb -> cp1"]);
    }

    #[test]
    fn joined_and_swapped_machines_are_not_renamed() {
        let mut joined = world("ubuntu", "cp2");
        joined.seen.facts.kubernetes.configs = vec!["kubelet.conf".into()];
        let reason_of = |world: &World| reason(world.judge("cp1", judge));
        assert_eq!(reason_of(&joined), "the host name is \"ubuntu\", but the inventory says cp1");
        assert_eq!(reason_of(&world("cp2", "cp1")), "the host name is \"cp2\", but the inventory says cp1");
        assert_eq!(reason_of(&world("w1", "cp2")), "the host name is \"w1\", but the inventory says cp1");
    }
}
