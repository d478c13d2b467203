//! Plans `up` from what killed runs have left in the lab. `CONTRIBUTING.md` says how to record that again.

use std::fs;
use std::path::Path;

use kbootstrap::{
    model::{
        run::plan::Owner,
        state::{
            facts::Etcd,
            observe::{Observation, facts},
        },
    },
    plan::check::check,
};

use crate::recording::{Recording, Replayed};

#[tokio::test]
async fn up_continues_safely_from_every_recording() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/it/recordings");
    let files: Vec<_> = fs::read_dir(&folder).into_iter().flatten().map(|entry| entry.unwrap().path()).collect();
    assert!(!files.is_empty(), "{} has no recordings", folder.display());
    for file in files {
        let recording: Recording = serde_json::from_str(&fs::read_to_string(&file).unwrap()).unwrap();
        println!("{}: {} bytes", file.display(), recording.text().len());
        let replayed = recording.replay().await;
        for (name, observation) in &replayed.observations {
            assert!(matches!(observation, Observation::Seen(_)), "{name}: {observation:?}");
        }
        // What other commands have started, `up` may leave to them.
        if recording.command == "up" {
            assert_eq!(replayed.plan.refusals().next().map(|(.., refusal)| refusal), None);
            assert!(replayed.plan.chains.iter().all(|chain| chain.unknown().is_none()), "{:?}", replayed.cluster);
        }
        assert_eq!(check(&replayed.plan), Ok(()));
        assert_nothing_is_lost(&replayed);
    }
}

/// There is no second init, and no voter of a cluster's etcd starts over.
fn assert_nothing_is_lost(Replayed { observations, cluster, plan }: &Replayed) {
    let ops = || plan.items().flat_map(|(owner, item)| item.verdict.ops().iter().map(move |op| (owner, op.kind)));
    let etcds: Vec<&Etcd> = facts(observations).filter_map(|(_, facts)| facts.kubernetes.etcd.as_ref()).collect();
    let is_restoring = facts(observations).any(|(_, facts)| facts.kubernetes.restoring);
    let exists =
        cluster.live().is_some() || etcds.iter().any(|etcd| etcd.kubeadm_config == Some(true)) && !is_restoring;
    assert!(ops().filter(|(_, kind)| *kind == "kubeadm.init").count() <= usize::from(!exists), "a second init");
    for (name, facts) in facts(observations).filter(|_| exists) {
        let mut members = etcds.iter().flat_map(|etcd| &etcd.members);
        let votes = members.any(|member| member.name == name.as_str() && !member.learner);
        for (_, kind) in ops().filter(|(owner, _)| votes && **owner == Owner::Node(name.clone())) {
            // The data of a service isn't among kubeadm's files.
            let moves_data = kind == "node.set-aside" && !facts.kubernetes.etcd_service;
            assert!(
                !moves_data && !["node.reset", "etcd.join", "etcd.start"].contains(&kind),
                "{kind} on voter {name}"
            );
        }
    }
}
