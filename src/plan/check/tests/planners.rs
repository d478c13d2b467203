//! The plans of every command pass the check, for random clusters.

use std::collections::BTreeSet;

use rand::{Rng, rngs::StdRng, seq::IndexedRandom};

use super::{
    all_pass,
    world::{NEW, OLD, World, choose_witness, release, run_service, shape},
};
use crate::{
    model::{
        run::{
            op::Impact,
            plan::{Chain, Gate, Owner, Plan},
        },
        spec::etcd::EtcdLayout,
        state::{
            live::Cluster,
            observe::Observation,
            rolling::{MaxUnavailable, RollTerms, Rolling},
        },
    },
    plan::{build, convert, defrag, encryption, remove, renew, reset, upgrade},
    render,
};

const K1: &str = "key1-00000001";
const K2: &str = "key2-00000002";
const TURNING_ON: [&[&str]; 3] = [&[], &["identity", K1], &[K1, "identity"]];

fn running(random: &mut StdRng, trouble: f64, drift: f64) -> World {
    World::running(shape(random), random, trouble, drift)
}

/// Sometimes, encryption is wanted but not completely turned on.
fn maybe_encrypt(world: &mut World, random: &mut StdRng) {
    if random.random_bool(0.25) {
        let from = random.random_range(0..2);
        world.encrypt(random, &TURNING_ON[from..from + 2]);
    }
}

#[test]
fn up_of_a_new_cluster() {
    assert!(all_pass(100, |random| build(&World::forming(random).input())) > 0);
}

/// Also `node add`, and the second half of `node replace`.
#[test]
fn up_of_a_running_cluster() {
    let several = all_pass(200, |random| {
        let mut world = running(random, 0.25, 0.7);
        maybe_encrypt(&mut world, random);
        build(&world.input())
    });
    assert!(several > 0);
}

/// Restarting a healthy member first would leave two down, and its guard would keep the run from reaching the other one.
#[test]
fn up_restarts_a_member_that_is_down_before_the_others() {
    let several = all_pass(60, |random| {
        let mut world = running(random, 0.0, 1.0);
        let members: Vec<_> = world.spec.members().map(|node| node.name.clone()).collect();
        let down = members.last().unwrap();
        if members.len() > 2 {
            world.seen(down).unwrap().facts.kubernetes.etcd = None;
        }
        let plan = build(&world.input());
        let stops = |chain: &&Chain| chain.items.iter().any(|item| item.has(Impact::StopsMember));
        let waits = |chain: &Chain| {
            let until_its_member = chain.items.iter().rev().skip_while(|item| !item.has(Impact::StopsMember));
            until_its_member.flat_map(|item| &item.waits).any(|gate| matches!(gate, Gate::Turn(_)))
        };
        for chain in plan.chains.iter().filter(stops).filter(|_| members.len() > 2) {
            assert_eq!(waits(chain), chain.owner != Owner::Node(down.clone()), "{}", chain.owner);
        }
        plan
    });
    assert!(several > 0);
}

#[test]
fn upgrade() {
    let several = all_pass(100, |random| {
        let mut spec = shape(random);
        spec.release = release(NEW);
        let mut world = World::running(spec.clone(), random, 0.03, 0.5);
        // Otherwise its init would be unfinished.
        world.live().coredns = Some(Default::default());
        world.live().daemon_sets.insert("kube-system/kube-proxy".into(), Default::default());
        let served = random.random_bool(0.4);
        for node in &spec.nodes {
            let servers = if served || random.random_bool(0.2) { NEW } else { OLD };
            world.run_versions(node, servers, if served && random.random_bool(0.5) { NEW } else { OLD });
            world.live().nodes.entry(node.name.clone()).and_modify(|object| object.cordoned = random.random_bool(0.1));
            // An earlier witness still has its unit.
            if let Some(seen) = world.seen(&node.name).filter(|_| spec.etcd == EtcdLayout::Service)
                && !spec.is_member(node)
                && random.random_bool(0.3)
            {
                run_service(seen, "a leftover");
            }
        }
        let max_unavailable = MaxUnavailable::Number(random.random_range(1..4));
        let terms = RollTerms { max_unavailable, max_failed: random.random_range(0..3), ..RollTerms::default() };
        upgrade::build(&upgrade::Input { base: world.input(), rolling: &Rolling::default(), terms, later: &[] })
            .unwrap()
    });
    assert!(several > 0);
}

/// Also the first half of `node replace`.
#[test]
fn node_remove() {
    let several = all_pass(200, |random| {
        let mut world = running(random, 0.15, 0.3);
        maybe_encrypt(&mut world, random);
        let first = world.spec.control_planes().next().unwrap().name.clone();
        let others: Vec<_> = world.spec.nodes.iter().filter(|node| node.name != first).cloned().collect();
        let Some(node) = others.choose(random) else { return Plan::default() };
        world.spec.nodes.retain(|other| other.name != node.name);
        choose_witness(&mut world.spec, random);
        world.expand(random);
        world.steps.values_mut().for_each(|steps| *steps = remove::staying_steps(std::mem::take(steps)));
        world.cluster_steps.retain(remove::can_fail);
        if random.random_bool(0.3) {
            world.silence(&node.name);
        }
        let dead = matches!(world.observations[&node.name], Observation::Unknown { .. });
        let terms = remove::Terms { drain: RollTerms::default().drain, purge: false, dead, replaced: false };
        remove::remove(&remove::Leaving { input: &world.input(), node, pods: Some(&[]), volumes: &[], terms: &terms })
    });
    assert!(several > 0);
}

#[test]
fn certs_renew() {
    let several = all_pass(80, |random| {
        let mut world = running(random, 0.1, 0.0);
        if random.random_bool(0.3) {
            world.cluster = Cluster::Unknown { reason: "certificates have expired".into() };
        }
        let names = world.spec.nodes.iter().map(|node| node.name.clone());
        let kubelets: BTreeSet<_> = names.filter(|_| random.random_bool(0.3)).collect();
        renew::build(&world.input(), renew::Found { kubelets: &kubelets, renewed: false })
    });
    assert!(several > 0);
}

#[test]
fn etcd_defrag() {
    let several = all_pass(80, |random| {
        let mut world = running(random, 0.1, 0.0);
        let alarms = if random.random_bool(0.3) { vec!["NOSPACE".to_owned()] } else { Vec::new() };
        for node in world.spec.nodes.clone() {
            if let Some(etcd) = world.seen(&node.name).and_then(|seen| seen.facts.kubernetes.etcd.as_mut()) {
                etcd.alarms.clone_from(&alarms);
            }
        }
        defrag::build(&world.input())
    });
    assert!(several > 0);
}

#[test]
fn etcd_convert() {
    let several = all_pass(80, |random| {
        let mut spec = shape(random);
        (spec.etcd, spec.witness) = (EtcdLayout::Stacked, None);
        let mut world = World::running(spec.clone(), random, 0.05, 0.0);
        spec.etcd = EtcdLayout::Service;
        for node in spec.control_planes() {
            let Some(seen) = world.seen(&node.name).filter(|_| random.random_bool(0.4)) else { continue };
            let there = &mut seen.facts.kubernetes;
            there.manifests.retain(|name| name != "etcd.yaml");
            if random.random_bool(0.5) {
                (there.etcd_taken, there.etcd) = (true, None);
            } else {
                there.etcd_data = false;
                run_service(seen, &render::etcd::unit(&spec, node));
            }
        }
        if random.random_bool(0.2) {
            world.cluster = Cluster::Unknown { reason: "no quorum".into() };
        }
        let input = world.input();
        if convert::is_stranded(&input) { convert::rescue(&input) } else { convert::build(&input) }
    });
    assert!(several > 0);
}

#[test]
fn secrets_rotate_key() {
    let files: [&[&str]; 5] =
        [&[K1, "identity"], &[K1, "identity"], &[K1, K2, "identity"], &[K2, K1, "identity"], &[K2, "identity"]];
    all_pass(80, |random| {
        let mut world = running(random, 0.05, 0.0);
        let from = random.random_range(0..4);
        world.encrypt(random, &files[from..from + 2]);
        encryption::rotate(&world.input(), false)
    });
}

#[test]
fn reset() {
    all_pass(40, |random| {
        let world = running(random, 0.3, 0.0);
        reset::reset(&world.spec, &world.observations, random.random_bool(0.5))
    });
}
