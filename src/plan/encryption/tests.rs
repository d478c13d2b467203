use std::collections::BTreeSet;

use super::*;
use crate::{
    model::{
        spec::{
            cluster::ClusterSpec,
            encryption::{EncryptionProvider, FLAG, PATH},
            etcd::EtcdLayout,
        },
        state::{
            facts::{Encryption, EncryptionFile},
            live::LiveNode,
            observe::{Observation, Seen},
        },
    },
    plan::{build, check, expand},
    playbook, render,
    step::testing,
};

const K1: &str = "key1-00000001";
const K2: &str = "key2-00000002";
const NONE: &[&str] = &[];
const SECOND: &[&str] = &["identity", K1];
const FIRST: &[&str] = &[K1, "identity"];

/// A cluster of three control planes and a worker. The control planes' key files have these providers.
struct World {
    spec: ClusterSpec,
    files: [Option<&'static [&'static str]>; 3],
    flag: bool,
    pending: bool,
    live: Live,
    /// No machine has a cluster, and the first one has a backup's snapshot.
    restoring: bool,
}

impl World {
    fn of(files: [&'static [&'static str]; 3]) -> Self {
        let mut spec = testing::spec();
        spec.encryption = Some(EncryptionProvider::Secretbox);
        let mut live = Live { kubeadm_config: Some(render::kubeadm::cluster(&spec)), ..Live::default() };
        for node in &spec.nodes {
            let mut object = LiveNode { ready: true, ..LiveNode::default() };
            if node.is_control_plane() {
                object.labels.insert("node-role.kubernetes.io/control-plane".into(), String::new());
            }
            live.nodes.insert(node.name.clone(), object);
        }
        Self { spec, files: files.map(Some), flag: true, pending: false, live, restoring: false }
    }

    fn with<T>(&self, ask: impl FnOnce(&Input<'_>) -> T) -> T {
        let playbook = playbook::builtin();
        let steps = self.spec.nodes.iter().map(|node| {
            let steps = expand::node_steps(&playbook, &self.spec, node);
            let is_wanted = |id: &str| id == "endpoint.encryption" || self.restoring && id == "kubernetes.init";
            (node.name.clone(), steps.into_iter().filter(|step| is_wanted(step.id.as_str())).collect())
        });
        let observations = self.spec.nodes.iter().enumerate().map(|(at, node)| {
            let mut seen = Seen::default();
            let there = &mut seen.facts.kubernetes;
            if node.is_control_plane() {
                there.readyz = Some(200);
                there.manifests = vec!["kube-apiserver.yaml".into()];
                let Some(providers) = self.files[at] else {
                    let error = "timed out".to_owned();
                    return (node.name.clone(), Observation::Unknown { error, hint: None });
                };
                let file = (!providers.is_empty()).then(|| EncryptionFile {
                    providers: providers.iter().map(ToString::to_string).collect(),
                    sha256: providers.join(","),
                    mode: "600 root:root".into(),
                });
                there.restoring = self.restoring && at == 0;
                there.encryption = Some(Encryption { file, flag: self.flag, pending: self.pending });
            }
            (node.name.clone(), Observation::Seen(Box::new(seen)))
        });
        let cluster_steps = expand::cluster_steps(&playbook, &self.spec);
        ask(&Input {
            spec: &self.spec,
            steps: &steps.collect(),
            cluster_steps: &cluster_steps,
            observations: &observations.collect(),
            cluster: &match self.restoring {
                true => Cluster::Absent,
                false => Cluster::Live(Box::new(self.live.clone())),
            },
        })
    }

    fn up(&self) -> Plan {
        check::passed(self.with(build))
    }

    fn rotate(&self, begun: bool) -> Plan {
        check::passed(self.with(|input| rotate(input, begun)))
    }
}

/// The steps of cp2 and the cluster that change keys.
fn steps(plan: &Plan) -> Vec<String> {
    let ours = |owner: &Owner| *owner == Owner::Cluster || owner.to_string() == "cp2";
    let all = plan
        .items()
        .filter(|(owner, item)| ours(owner) && item.verdict.is_change() && item.step.as_str().contains("encryption"));
    all.map(|(_, item)| item.step.as_str().trim_start_matches("encryption.").to_owned()).collect()
}

fn refusals(plan: &Plan) -> BTreeSet<&str> {
    plan.refusals().map(|(_, _, refusal)| refusal.reason.as_str()).collect()
}

#[test]
fn turning_on_resumes_from_any_state() {
    let rest = ["loaded", "backup", "use-key", "done", "rewrite"];
    for (files, wanted) in [
        ([NONE, NONE, NONE], [&["endpoint.encryption"], &rest[..]].concat()),
        ([SECOND, NONE, SECOND], [&["endpoint.encryption"], &rest[..]].concat()),
        ([SECOND, SECOND, SECOND], rest.to_vec()),
        ([FIRST, SECOND, SECOND], rest.to_vec()),
        ([FIRST, FIRST, FIRST], vec![]),
    ] {
        let plan = World::of(files).up();
        assert_eq!(steps(&plan), wanted, "{files:?}");
        assert_eq!(plan.refusals().count(), 0);
    }
    let mut pending = World::of([FIRST, FIRST, FIRST]);
    pending.pending = true;
    assert_eq!(steps(&pending.up()), ["done", "rewrite"]);
}

#[test]
fn unencrypted_secrets_of_a_backup_are_rewritten() {
    let steps_of = |files, pending| {
        let mut world = World::of(files);
        (world.restoring, world.pending) = (true, pending);
        let plan = world.up();
        let all =
            plan.items().filter(|(_, item)| item.verdict.is_change() && item.step.as_str().contains("encryption"));
        all.map(|(owner, item)| format!("{owner} {}", item.step)).collect::<Vec<_>>()
    };
    let rest = ["cp1 encryption.done", "cluster encryption.rewrite"];
    assert_eq!(steps_of([NONE; 3], false), [&["cp1 endpoint.encryption"], &rest[..]].concat());
    assert_eq!(steps_of([FIRST, NONE, NONE], true), rest);
    // The backup had its keys.
    assert!(steps_of([FIRST, NONE, NONE], false).is_empty());
}

#[test]
fn new_key_is_used_only_after_all_can_read_it() {
    for plan in [World::of([NONE, NONE, NONE]).up(), World::of([FIRST, FIRST, FIRST]).rotate(false)] {
        for (_, item) in plan.items() {
            let wanted = match item.step.as_str() {
                "encryption.backup" => KeysGate::Readable,
                "encryption.use-key" => KeysGate::Kept,
                "encryption.rewrite" => KeysGate::Writing,
                "encryption.remove-key" | "encryption.done" => KeysGate::Rewritten,
                _ => continue,
            };
            assert!(item.waits.contains(&Gate::Keys(wanted)), "{} does not wait for {wanted:?}", item.step);
        }
        let opens = |gate| plan.items().filter(|(_, item)| item.opens.contains(&Gate::Keys(gate))).count();
        assert_eq!([KeysGate::Readable, KeysGate::Kept, KeysGate::Writing].map(opens), [3, 3, 3]);
    }
}

#[test]
fn rotation_resumes_from_any_state() {
    const OLD_NEW: &[&str] = &[K1, K2, "identity"];
    const NEW_OLD: &[&str] = &[K2, K1, "identity"];
    const ONLY: &[&str] = &[K2, "identity"];
    let all = ["add-key", "backup", "use-key", "remove-key", "rewrite"];
    for (files, wanted) in [
        ([FIRST, FIRST, FIRST], &all[..]),
        ([FIRST, OLD_NEW, FIRST], &all),
        ([OLD_NEW, OLD_NEW, OLD_NEW], &all),
        ([NEW_OLD, OLD_NEW, OLD_NEW], &all),
        ([NEW_OLD, NEW_OLD, NEW_OLD], &["use-key", "remove-key", "rewrite"]),
        ([ONLY, NEW_OLD, NEW_OLD], &["remove-key"]),
    ] {
        let world = World::of(files);
        for begun in [false, true] {
            if files == [FIRST, FIRST, FIRST] && begun {
                continue;
            }
            let plan = world.rotate(begun);
            assert_eq!(steps(&plan), wanted, "{files:?}");
        }
        // `up` leaves the rotation alone and reports it.
        let up = world.up();
        assert!(steps(&up).is_empty() && up.refusals().count() == 0, "{files:?}");
        assert_eq!(up.notices.iter().any(|notice| notice.text.contains("is being rotated")), files != [FIRST; 3]);
    }
    assert!(!World::of([ONLY, ONLY, ONLY]).rotate(true).has_changes());
    assert!(World::of([ONLY, ONLY, ONLY]).rotate(false).has_changes());
}

#[test]
fn unhealthy_cluster_is_refused() {
    let refused = |world: &World, word: &str| {
        let plan = world.rotate(false);
        assert!(refusals(&plan).iter().any(|reason| reason.contains(word)), "{word}: {:?}", refusals(&plan));
    };
    refused(&World::of([NONE, NONE, NONE]), "aren't encrypted yet");
    refused(&World::of([SECOND, SECOND, SECOND]), "isn't completely turned on");
    refused(&World::of([FIRST, FIRST, NONE]), "cp3 has different keys");
    refused(&World::of([FIRST, &[K2, "identity"], SECOND]), "unclear");
    let mut world = World::of([FIRST, FIRST, FIRST]);
    world.pending = true;
    refused(&world, "isn't completely turned on");
    let mut world = World::of([FIRST, FIRST, FIRST]);
    world.flag = false;
    refused(&world, "lacks the encryption flags");
    let mut world = World::of([FIRST, FIRST, FIRST]);
    world.live.kubeadm_config.as_mut().unwrap()["apiServer"]["extraArgs"] = serde_json::json!({});
    refused(&world, "kubeadm's configuration lacks");
    let mut world = World::of([FIRST, FIRST, FIRST]);
    world.files[2] = None;
    refused(&world, "cp3 didn't answer");
    let mut world = World::of([FIRST, FIRST, FIRST]);
    let other = world.live.nodes[&"cp1".parse::<NodeName>().unwrap()].clone();
    world.live.nodes.insert("cp9".parse().unwrap(), other);
    refused(&world, "cp9");
}

#[test]
fn encryption_is_not_turned_off_by_omission() {
    let mut world = World::of([FIRST, FIRST, FIRST]);
    world.spec.encryption = None;
    assert!(refusals(&world.up()).iter().all(|reason| reason.contains("no [encryption]")));
    assert_eq!(refusals(&world.up()).len(), 1);
    // Flags alone or the cluster's configuration alone are enough.
    world.files = [Some(NONE); 3];
    assert_eq!(refusals(&world.up()).len(), 1);
    world.flag = false;
    assert_eq!(refusals(&world.up()).len(), 1);
    // A key file that isn't in use yet can stay.
    world.files = [Some(SECOND); 3];
    world.live.kubeadm_config = Some(serde_json::json!({"apiServer": {"extraArgs": {FLAG: "/my/own"}}}));
    assert_eq!(refusals(&world.up()).len(), 0);
    world.live.kubeadm_config = Some(serde_json::json!({"apiServer": {"extraArgs": [{"name": FLAG, "value": PATH}]}}));
    assert_eq!(refusals(&world.up()).len(), 1);
}

#[test]
fn drift_is_repaired_only_where_keys_differ() {
    for (files, changed) in
        [([FIRST, NONE, FIRST], true), ([NONE, FIRST, FIRST], false), ([FIRST, &["x"], FIRST], true)]
    {
        let plan = World::of(files).up();
        assert_eq!(steps(&plan) == ["endpoint.encryption"], changed, "{files:?}: {:?}", steps(&plan));
        assert_eq!(plan.refusals().count(), 0);
    }
    assert!(refusals(&World::of([FIRST, &["x"], NONE]).up()).iter().next().unwrap().contains("unclear"));
}

/// The steps are the same if etcd runs as a service: the witness has no keys, and the snapshot uses the client
/// certificate of the service's member.
#[test]
fn etcd_may_be_a_service() {
    let mut world = World::of([FIRST; 3]);
    world.spec.etcd = EtcdLayout::Service;
    world.spec.witness = Some("w1".parse().unwrap());
    world.live.kubeadm_config = Some(render::kubeadm::cluster(&world.spec));
    let plan = world.rotate(false);
    assert_eq!(steps(&plan), ["add-key", "backup", "use-key", "remove-key", "rewrite"]);
    assert!(plan.items().all(|(owner, _)| owner.to_string() != "w1"));
    let backups = plan.items().filter(|(_, item)| item.step.as_str() == "encryption.backup");
    let (member, stacked) = (EtcdLayout::Service.client_certificate().0, EtcdLayout::Stacked.client_certificate().0);
    for (_, item) in backups {
        let change = testing::change(item.verdict.clone());
        let script = testing::script(&change, 0);
        assert!(script.contains(member) && !script.contains(stacked), "{script}");
        assert!(script.contains(EtcdLayout::CA_KEY_FOLDER.trim_start_matches('/')), "{script}");
    }
}
