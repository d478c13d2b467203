//! The plan that replaces a cluster's control planes with a backup of them. Pure.
//!
//! It ends where `up` starts: no control plane has a cluster, and the first one has the CAs and the snapshot for its
//! init.

use std::collections::BTreeMap;

use super::{Input, after_preflight, guard, item};
use crate::{
    error::{Error, ExitStatus},
    model::{
        run::{
            op::Excuse,
            plan::{Chain, Change, Item, Notice, Owner, Plan, Verdict},
            step::{Step, StepId, StepKind},
        },
        spec::cluster::{ClusterSpec, NodeSpec},
        state::{facts::Disk, live::LiveNode, observe::Observation},
        storage::backup::{Machine, Manifest},
        value::name::NodeName,
    },
    node::restore,
    step::op,
};

const FENCED: &str = "nothing of the old cluster runs";

/// Everything that the plan is made from.
pub struct Restoring<'a> {
    pub spec: &'a ClusterSpec,
    pub observations: &'a BTreeMap<NodeName, Observation>,
    /// What `up` would plan now: a machine that isn't fit for `up` isn't fit for a restore either.
    pub usual: &'a Plan,
    pub steps: &'a BTreeMap<NodeName, Vec<Step>>,
    pub archive: &'a Manifest,
    /// Whether this same command has already put the archive on the first control plane.
    pub laid: bool,
}

/// Refuses a backup that this inventory can't start from, and one whose old control planes may still run.
///
/// # Errors
/// Why it doesn't fit, and what to change.
pub fn fits(spec: &ClusterSpec, archive: &Manifest, destroyed: &[NodeName]) -> Result<(), Error> {
    let refused = |cause: String| Error::new("restore the cluster").cause(cause).exit(ExitStatus::Usage);
    let version = archive.kubernetes;
    let (now, then) = (spec.kubernetes().minor(), version.minor());
    if now != then && now != then + 1 {
        return Err(refused(format!(
            "the backup is from Kubernetes {version}, but the inventory has {}",
            spec.kubernetes()
        ))
        .hint("set the version of the backup in the inventory, restore, then upgrade"));
    }
    if let Some((key, stored, wanted)) = other_value(spec, archive) {
        return Err(refused(format!("{key} is {stored:?} in the backup, but {wanted:?} in the inventory"))
            .hint("the data of etcd works only with the value of the backup: set it in the inventory"));
    }
    if !archive.keys.is_empty() && spec.encryption.is_none() {
        return Err(refused(format!(
            "the backup has Secrets encrypted with {}, and the inventory has no [encryption]",
            archive.keys.join(", ").escape_debug()
        ))
        .hint("API servers need the key to read them: set [encryption] provider = \"secretbox\" in the inventory"));
    }
    let left = not_destroyed(spec, archive, destroyed);
    if !left.is_empty() {
        let names: Vec<String> = left.iter().map(|machine| format!("{} ({})", machine.name, machine.address)).collect();
        let options: Vec<String> = left.iter().map(|machine| format!("--destroyed {}", machine.name)).collect();
        return Err(refused(format!(
            "the backup has control planes that aren't in the inventory with the same address: {}",
            names.join(", ")
        ))
        .hint(format!(
            "if they still run, they act as the same cluster: power them off for good, then pass {}",
            options.join(" ")
        )));
    }
    Ok(())
}

/// Control planes of the backup that the inventory doesn't have at their address, and that the operator hasn't declared
/// destroyed. If they are still running, they continue as the same cluster.
fn not_destroyed<'a>(spec: &ClusterSpec, archive: &'a Manifest, destroyed: &[NodeName]) -> Vec<&'a Machine> {
    let known = |machine: &Machine| spec.control_planes().any(|node| node.address == machine.address);
    let said = |machine: &Machine| destroyed.contains(&machine.name);
    archive.control_planes.iter().filter(|machine| !known(machine) && !said(machine)).collect()
}

/// A key of the inventory that has another value in the backup's etcd: the key, that value, and the inventory's.
fn other_value(spec: &ClusterSpec, archive: &Manifest) -> Option<(String, String, String)> {
    let pairs =
        spec.stored().into_iter().filter_map(|(key, wanted)| Some((archive.fixed.get(&key)?.clone(), key, wanted)));
    pairs.into_iter().find(|(stored, _, wanted)| stored != wanted).map(|(stored, key, wanted)| (key, stored, wanted))
}

/// Makes the plan.
pub fn build(input: &Restoring<'_>) -> Plan {
    let mut plan = Plan::default();
    let first = input.spec.control_planes().next().map(|node| &node.name);
    for node in &input.spec.nodes {
        let Some(observation) = input.observations.get(&node.name) else { continue };
        if !node.is_control_plane()
            && let Observation::Unknown { error, hint } = observation
        {
            let text = format!("{error}. Once it answers, `kbootstrap up` connects it to the restored control planes");
            plan.notices.push(Notice { node: Some(node.name.clone()), text, hint: hint.clone() });
        }
        let items = items(input, node, observation, first == Some(&node.name));
        plan.chains.push(Chain { owner: Owner::Node(node.name.clone()), items });
    }
    after_preflight(&mut plan);
    if let Some(first) = first {
        let text = "afterwards it starts the cluster from the snapshot, the other control planes join it, and workers \
                    connect to them, as with `kbootstrap up`";
        plan.notices.push(Notice { node: Some(first.clone()), text: text.to_owned(), hint: None });
    }
    plan
}

fn items(input: &Restoring<'_>, node: &NodeSpec, observation: &Observation, first: bool) -> Vec<Item> {
    let there = match observation {
        Observation::Seen(seen) => &seen.facts.kubernetes,
        Observation::Unknown { .. } if !node.is_control_plane() => return Vec::new(),
        Observation::Unknown { error, .. } => {
            let refused = op::refused(
                format!("{error}: its etcd and its API server may still be running"),
                format!(
                    "bring it back. If the machine no longer exists, remove {0} from the inventory or give it a new \
                     machine, and pass --destroyed {0}",
                    node.name
                ),
            );
            return vec![item("restore.preflight", "it belongs to this cluster", refused)];
        }
    };
    let hint =
        "check that archive and inventory belong together. `kbootstrap reset` cleans a machine of another cluster";
    let guard = guard(there, Some((&input.archive.cluster, input.archive.id)), hint);
    let refused = matches!(guard, Verdict::Refused(_));
    let mut items = vec![item("restore.preflight", "it belongs to this cluster", guard)];
    if refused {
        return items;
    }
    if !node.is_control_plane() {
        items.extend(there.etcd_service.then(|| {
            let change = Change {
                diff: vec![restore::kept_of_witness()],
                ops: vec![restore::fence_witness().excused(Excuse::Restore)],
                disrupts: Some(format!("the etcd member on {} stops, and later joins the restored etcd", node.name)),
            };
            item("restore.stop", FENCED, Verdict::Change(change))
        }));
        return items;
    }
    items.extend(unfit(input, &node.name));
    if let Observation::Seen(seen) = observation
        && !input.laid
    {
        items.push(item("restore.disk", "space for the snapshot", room(input.archive, &seen.facts.disks, first)));
    }
    // CAs alone are left over from an earlier attempt, or this command has just put them there.
    let just_laid = input.laid && first;
    let left = !(there.shared_pki.is_empty() || just_laid);
    let fence = match there.has_anything() || left {
        false => Verdict::Satisfied,
        true => Verdict::Change(Change {
            diff: vec![restore::kept()],
            ops: vec![restore::fence(input.spec).excused(Excuse::Restore)],
            disrupts: Some("etcd, the API server and all pods of this node stop".to_owned()),
        }),
    };
    items.push(item("restore.stop", FENCED, fence));
    if first {
        let lay = match there.restoring && input.laid {
            true => Verdict::Satisfied,
            false => Verdict::Change(Change {
                diff: vec![
                    format!("+ the CAs and the identity of cluster {}", input.archive.cluster),
                    format!(
                        "+ the etcd snapshot from {}, revision {}, {} keys: everything written since then is lost",
                        input.archive.taken, input.archive.etcd.revision, input.archive.etcd.keys
                    ),
                ],
                ops: vec![restore::lay(input.spec, &input.archive.parts)],
                disrupts: None,
            }),
        };
        items.push(item("restore.files", "CAs and snapshot are ready for kubeadm init", lay));
    }
    items
}

/// Deletes the Node objects of workers that the operator has declared destroyed, unless their machines answer. Their pods start
/// elsewhere, and new machines can take their names.
pub fn forget(input: &Input<'_>, destroyed: &[NodeName]) -> Plan {
    let is_gone = |name: &NodeName, node: &LiveNode| match input.observations.get(name) {
        Some(Observation::Seen(seen)) => seen.facts.identity.machine_id != node.machine_id,
        _ => true,
    };
    let nodes = input.cluster.live().into_iter().flat_map(|live| &live.nodes);
    let gone = nodes.filter(|(name, node)| destroyed.contains(name) && is_gone(name, node));
    let (diff, ops): (Vec<_>, Vec<_>) = gone.map(|(name, node)| super::delete_node(name, node)).unzip();
    let verdict = if ops.is_empty() { Verdict::Satisfied } else { op::change(diff, ops) };
    let items = vec![item("restore.nodes", "the cluster has only machines that exist", verdict)];
    Plan { chains: vec![Chain { owner: Owner::Cluster, items }], ..Plan::default() }
}

/// The old cluster's files are moved aside and still use their space, so only free space counts.
fn room(archive: &Manifest, disks: &BTreeMap<String, Disk>, first: bool) -> Verdict {
    let need = if first { restore::room(&archive.parts) } else { restore::room_of_a_member(archive.etcd) };
    let short = disks.iter().find(|(_, disk)| disk.free_bytes < need);
    short.map_or(Verdict::Satisfied, |(folder, disk)| {
        op::refused(
            format!("{} MiB are free in {folder}, but the snapshot needs {} MiB", disk.free_bytes >> 20, need >> 20),
            "free some space, or give the machine a larger disk",
        )
    })
}

/// Checks of the playbook that this machine fails.
fn unfit<'a>(input: &'a Restoring<'_>, node: &NodeName) -> impl Iterator<Item = Item> + 'a {
    let owner = Owner::Node(node.clone());
    let steps = input.steps.get(node).map(Vec::as_slice).unwrap_or_default();
    let checks = |kind: &StepKind| matches!(kind, StepKind::Assert(_) | StepKind::Hostname);
    let asks = move |id: &StepId| steps.iter().any(|step| step.id == *id && checks(&step.kind));
    let chain = input.usual.chains.iter().filter(move |chain| chain.owner == owner);
    let items = chain.flat_map(|chain| &chain.items);
    items.filter(move |item| matches!(item.verdict, Verdict::Refused(_)) && asks(&item.step)).cloned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{
        kubernetes::release::Release,
        spec::node::Role,
        state::{facts::ClusterIdentity, observe::Seen},
        storage::backup::{Part, PartName, Snapshot},
        value::{hex::Hex, name::ClusterName},
    };

    fn spec() -> ClusterSpec {
        let node = |name: &str, ip: &str, role| NodeSpec::new(name.parse().unwrap(), ip.parse().unwrap(), role);
        let nodes = vec![
            node("cp1", "10.0.0.11", Role::ControlPlane),
            node("cp2", "10.0.0.12", Role::ControlPlane),
            node("w1", "10.0.0.21", Role::Worker),
        ];
        let release = Release::of("1.30.14".parse().unwrap()).unwrap();
        ClusterSpec::new(ClusterName::new("lab").unwrap(), release, nodes)
    }

    fn archive(machines: &[(&str, &str)]) -> Manifest {
        let machine =
            |(name, address): &(&str, &str)| Machine { name: name.parse().unwrap(), address: address.parse().unwrap() };
        Manifest {
            schema: String::new(),
            cluster: "lab".parse().unwrap(),
            id: Hex([1; 16]),
            kubernetes: "1.30.14".parse().unwrap(),
            node: "cp1".parse().unwrap(),
            taken: "2026-11-21T19:00:00Z".into(),
            program: String::new(),
            control_planes: machines.iter().map(machine).collect(),
            keys: Vec::new(),
            fixed: Default::default(),
            etcd: Snapshot::default(),
            parts: Vec::new(),
        }
    }

    #[test]
    fn backup_with_another_pod_network_is_refused() {
        let (mut spec, mut archive) = (spec(), archive(&[]));
        assert_eq!(other_value(&spec, &archive), None, "early versions didn't record it");
        archive.fixed = spec.stored();
        assert_eq!(other_value(&spec, &archive), None);
        spec.node_mask.v4 = 25;
        assert_eq!(other_value(&spec, &archive), Some(("cluster.node-mask".into(), "24".into(), "25".into())));
    }

    fn seen(identity: Option<u8>, state: bool, restoring: bool) -> Observation {
        let mut seen = Seen::default();
        let there = &mut seen.facts.kubernetes;
        there.identity = identity.map(ClusterIdentity::lab);
        there.etcd_data = state;
        there.restoring = restoring;
        if restoring {
            there.shared_pki = vec!["ca.crt".into()];
        }
        Observation::Seen(Box::new(seen))
    }

    fn verdicts(laid: bool, all: [Observation; 3]) -> Vec<String> {
        let names = ["cp1", "cp2", "w1"].map(|name| name.parse().unwrap());
        let observations = names.into_iter().zip(all).collect();
        let plan = build(&Restoring {
            spec: &spec(),
            observations: &observations,
            usual: &Plan::default(),
            steps: &BTreeMap::new(),
            archive: &archive(&[]),
            laid,
        });
        let plan = crate::plan::check::passed(plan);
        plan.items()
            .filter_map(|(owner, item)| match &item.verdict {
                Verdict::Change(_) => Some(format!("{owner} {}", item.step)),
                Verdict::Refused(refusal) => Some(format!("{owner} !{}", refusal.reason)),
                _ => None,
            })
            .collect()
    }

    #[test]
    fn control_planes_stop_and_the_first_gets_the_snapshot() {
        let run = || seen(Some(1), true, false);
        assert_eq!(
            verdicts(false, [run(), run(), run()]),
            ["cp1 restore.stop", "cp1 restore.files", "cp2 restore.stop"]
        );
        let bare = || seen(None, false, false);
        assert_eq!(verdicts(false, [bare(), bare(), run()]), ["cp1 restore.files"]);
        let laid = || seen(Some(1), false, true);
        assert!(verdicts(true, [laid(), bare(), run()]).is_empty());
        // An earlier command may have used another archive.
        assert_eq!(verdicts(false, [laid(), bare(), run()]), ["cp1 restore.stop", "cp1 restore.files"]);
        // A worker keeps running, except for its etcd member.
        let mut witness = Seen::default();
        witness.facts.kubernetes.etcd_service = true;
        witness.facts.kubernetes.identity = Some(ClusterIdentity::lab(1));
        let witness = Observation::Seen(Box::new(witness));
        assert_eq!(verdicts(false, [bare(), bare(), witness]), ["cp1 restore.files", "w1 restore.stop"]);
    }

    #[test]
    fn plans_of_random_clusters_pass_the_check() {
        use crate::plan::check::tests::{
            all_pass,
            world::{World, shape},
        };

        all_pass(40, |random| {
            let World { spec, observations, steps, .. } = &World::running(shape(random), random, 0.2, 0.0);
            build(&Restoring {
                spec,
                observations,
                usual: &Plan::default(),
                steps,
                archive: &archive(&[]),
                laid: false,
            })
        });
    }

    #[test]
    fn a_disk_too_small_for_the_snapshot_is_refused() {
        let mut archive = archive(&[]);
        let part = |bytes| Part { name: PartName::Snapshot, bytes, sha256: String::new() };
        (archive.parts, archive.etcd.bytes) = (vec![part(1 << 30), part(1 << 30)], 1 << 30);
        let disks = |free_bytes| [("/var/lib".to_owned(), Disk { size_bytes: 100 << 30, free_bytes })].into();
        for (free, first, refused) in [
            (0, true, Some("0 MiB are free in /var/lib, but the snapshot needs 6208 MiB")),
            (6 << 30, true, Some("6144 MiB are free in /var/lib, but the snapshot needs 6208 MiB")),
            (7 << 30, true, None),
            (1 << 30, false, Some("1024 MiB are free in /var/lib, but the snapshot needs 1088 MiB")),
            (2 << 30, false, None),
        ] {
            let reason = match room(&archive, &disks(free), first) {
                Verdict::Refused(refusal) => Some(refusal.reason),
                _ => None,
            };
            assert_eq!(reason.as_deref(), refused);
        }
    }

    #[test]
    fn other_clusters_and_unreachable_control_planes_are_refused() {
        let bare = || seen(None, false, false);
        let silent = || Observation::Unknown { error: "timed out".into(), hint: None };
        assert!(verdicts(false, [bare(), seen(Some(2), true, false), bare()])[1].contains("belongs to cluster"));
        assert!(verdicts(false, [bare(), seen(None, true, false), bare()])[1].contains("kbootstrap didn't install"));
        assert!(verdicts(false, [bare(), silent(), bare()])[1].starts_with("cp2 !timed out"));
        assert_eq!(verdicts(false, [bare(), bare(), silent()]), ["cp1 restore.files"]);
    }

    #[test]
    fn machines_with_other_addresses_must_be_destroyed() {
        let archive = archive(&[("cp1", "10.0.0.11"), ("cp2", "10.0.0.92"), ("cp3", "10.0.0.93")]);
        let gone: Vec<NodeName> = vec!["cp3".parse().unwrap()];
        let left = not_destroyed(&spec(), &archive, &gone);
        assert_eq!(left.iter().map(|machine| machine.name.as_str()).collect::<Vec<_>>(), ["cp2"]);
    }
}
