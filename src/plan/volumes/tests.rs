use super::*;
use crate::model::{
    state::{
        live::{Cluster, LiveNode},
        observe::{CommandSeen, Seen},
    },
    storage::volume::Terms,
};
use crate::render::volumes::tests::spec;

/// The nodes cp1, w1 and w2.
#[derive(Default)]
struct World {
    claims: Claims,
    snapshots: Snapshots,
    /// What each node lists. One that isn't here doesn't answer.
    listed: BTreeMap<&'static str, String>,
}

fn claim(name: &str) -> Claim {
    format!("shop/{name}").parse().unwrap()
}

fn terms() -> Terms {
    Terms {
        capacity: "1Gi".into(),
        class: "local".parse().unwrap(),
        access: "ReadWriteOnce".into(),
        is_retained: false,
    }
}

impl World {
    /// Claims with their nodes, each with a backup and without a folder.
    fn with(volumes: &[(&str, &str)]) -> Self {
        let mut world = Self { listed: ["w1", "w2"].map(|node| (node, "restic\n".into())).into(), ..Self::default() };
        for (name, node) in volumes {
            world.put(name, node);
            world.back_up(name, name, node, 1);
        }
        world
    }

    fn put(&mut self, name: &str, node: &str) {
        let volume = Volume {
            name: name.parse().unwrap(),
            node: node.parse().unwrap(),
            path: format!("/v/{name}"),
            terms: terms(),
        };
        self.claims.insert(claim(name), Backing::Local(volume));
    }

    fn back_up(&mut self, name: &str, volume: &str, node: &str, id: u8) {
        let (volume, node) = (volume.parse().unwrap(), node.parse().unwrap());
        let snapshot = Snapshot { id: Hex([id; 4]), at: 0, volume, node, bytes: 1, terms: terms() };
        self.snapshots.entry(claim(name)).or_default().push(snapshot);
    }

    fn plan(&self, named: &[&str]) -> Plan {
        let (spec, mut live) = (spec(), Live::default());
        for node in &spec.nodes {
            live.nodes.insert(node.name.clone(), LiveNode { ready: true, ..LiveNode::default() });
        }
        let Read::Command { id, .. } = read(&spec, &self.claims) else { unreachable!() };
        let seen = |(node, listed): (&&str, &String)| {
            let commands = [(id.clone(), CommandSeen { code: 0, stdout: listed.clone().into() })].into();
            (node.parse().unwrap(), Observation::Seen(Box::new(Seen { commands, ..Seen::default() })))
        };
        let (observations, cluster) = (&self.listed.iter().map(seen).collect(), &Cluster::Absent);
        build(&Restoring {
            input: &Input { spec: &spec, steps: &BTreeMap::new(), cluster_steps: &[], observations, cluster },
            live: &live,
            claims: &self.claims,
            snapshots: &self.snapshots,
            wanted: &Wanted { claims: named.iter().map(|name| claim(name)).collect(), ..Wanted::default() },
            has_replaced: false,
        })
    }

    /// The ops, as `NODE KIND CLAIM`.
    fn ops(&self, named: &[&str]) -> Vec<String> {
        let plan = self.plan(named);
        crate::plan::check::check(&plan).unwrap();
        let ops = plan.items().flat_map(|(owner, item)| item.verdict.ops().iter().map(move |op| (owner, op)));
        ops.map(|(owner, op)| format!("{owner} {} {}", &op.kind[7..], op.what.rsplit('/').next().unwrap())).collect()
    }
}

#[test]
fn data_is_only_replaced_if_its_claim_is_named_and_unused() {
    let mut world = World::with(&[("a", "w1"), ("b", "w1")]);
    world.listed.insert("w1", "restic\npath /v/a\n".into());
    assert_eq!(world.ops(&[]), ["w1 restore b"]);
    assert_eq!(world.ops(&["a"]), ["w1 restore a"]);
    assert!(matches!(&world.plan(&["a"]).chains[0].items[0].verdict, Verdict::Change(it) if it.disrupts.is_some()));
    world.listed.insert("w1", "restic\npath /v/a\nmounted a\n".into());
    assert_eq!(world.plan(&["a"]).refusals().next().unwrap().2.reason, "shop/a: a pod on w1 uses its volume");
}

#[test]
fn a_silent_node_has_not_lost_its_volumes() {
    let mut world = World::with(&[("a", "w1"), ("b", "w2")]);
    world.listed.remove("w1");
    assert_eq!((world.ops(&[]), world.plan(&[]).extent), (vec!["w2 restore b".to_owned()], Extent::Postpones));
}

#[test]
fn volumes_of_a_gone_node_stay_together_also_after_an_interruption() {
    let mut world = World::with(&[("a", "old1"), ("b", "old2"), ("c", "old1")]);
    let placed = |world: &World| world.ops(&[]).into_iter().filter(|op| op.contains("place")).collect::<Vec<_>>();
    assert_eq!(placed(&world), ["w1 place a", "w1 place c", "w2 place b"]);
    world.put("a", "w1");
    world.claims.insert(claim("c"), Backing::Missing("c".parse().unwrap()));
    assert_eq!(placed(&world), ["w1 place c", "w2 place b"]);
}

#[test]
fn the_data_of_another_volume_must_be_asked_for() {
    let mut world = World::with(&[]);
    world.back_up("a", "earlier", "w2", 7);
    assert_eq!(
        (world.ops(&[]).len(), world.ops(&["a"])),
        (0, vec!["w2 place a".to_owned(), "w2 restore a".to_owned()])
    );
    world.put("a", "w1");
    assert!(world.ops(&[]).is_empty() && world.plan(&[]).notices[0].text.contains("of an earlier volume"));
    assert_eq!(world.ops(&["a"]), ["w1 restore a"]);
}

#[test]
fn a_claim_that_was_created_again_is_pointed_out() {
    let mut world = World::with(&[("a", "w1")]);
    world.listed.insert("w1", "restic\npath /v/a\n".into());
    assert!(world.plan(&[]).notices.is_empty());
    world.back_up("a", "earlier", "w1", 7);
    world.back_up("a", "a", "w1", 8);
    assert!(world.plan(&[]).notices[0].hint.as_ref().unwrap().ends_with("restore shop/a --snapshot 07070707"));
}

#[test]
fn a_typo_gets_no_advice_to_delete_a_claim() {
    let plan = format!("{:?}", World::with(&[("a", "w1")]).plan(&["typo"]));
    assert!(plan.contains("no such claim") && !plan.contains("delete the claim"), "{plan}");
}
