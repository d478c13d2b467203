//! What refuses an upgrade before anything changes.

use super::*;

#[test]
fn downgrades_and_skipped_minor_versions_are_refused() {
    let mut newer = World::new("1.30.14");
    newer.rolled("cp2");
    assert!(newer.refused("upgrade.version").contains("1.30.14 is older than 1.31.13, which runs on cp2"));
    let mut mixed = World::new("1.31.13");
    mixed.pods("cp2", "1.30.10");
    assert!(mixed.refused("upgrade.version").contains("two versions, 1.30.10 on cp2 and 1.30.14 on cp1"));
    let mut old = World::new("1.31.13");
    for node in ["cp1", "cp2", "cp3"] {
        old.pods(node, "1.29.9");
        old.kubelet(node, "1.29.9");
    }
    for node in ["w1", "w2", "w3"] {
        old.kubelet(node, "1.29.9");
    }
    assert!(old.refused("upgrade.version").contains("more than one minor version"));
    let mut ahead = World::new("1.31.13");
    ahead.kubelet("w2", "1.31.13");
    assert!(ahead.refused("upgrade.version").contains("kubelet of w2 (1.31.13) is newer than every API server"));
    let mut unseen = World::new("1.31.13");
    unseen.live.static_pods.remove(&(name("cp3"), "kube-apiserver".into()));
    assert!(unseen.refused("upgrade.version").contains("cp3's API server is unknown"));
}

/// `up` with an inventory that is several minor versions ahead. The running etcd is too old for 1.34, but `upgrade` takes care of
/// that too.
#[test]
fn skipped_minor_versions_get_a_hint() {
    let mut world = World::new("1.34.13");
    for node in ["cp1", "cp2", "cp3"] {
        world.seen(node).facts.kubernetes.etcd.as_mut().unwrap().version = "3.5.15".into();
    }
    assert!(world.is_due(), "`up` makes this plan");
    let plan = world.plan();
    let refusals: Vec<_> =
        plan.refusals().map(|(_, item, refusal)| (item.step.as_str(), refusal.hint.as_str())).collect();
    assert_eq!(refusals, [("upgrade.version", "run `kbootstrap upgrade`: it goes through all versions in between")]);
}

#[test]
fn patch_without_the_running_coredns_is_refused() {
    let reason = World::new("1.31.0").refused("upgrade.coredns");
    assert!(
        reason.contains("CoreDNS v1.11.3 is running, but kubeadm 1.31.0 knows only versions up to v1.11.1"),
        "{reason}"
    );
}

#[test]
fn unhealthy_cluster_is_refused() {
    let mut world = World::new("1.31.13");
    let sick = world.live.nodes.get_mut(&name("w1")).unwrap();
    (sick.ready, sick.why) = (false, Some("no CNI".into()));
    assert_eq!(world.refused("upgrade.node"), "w1 isn't Ready: no CNI");
    // The kubeadm package alone can't make a node unhealthy, but kubeadm can.
    world.package("w1", "1.30.14");
    world.stamp("w1", "v1.31.13 begun\n");
    assert_eq!(world.plan().refusals().count(), 0);

    let mut world = World::new("1.31.13");
    world.seen("cp3").facts.kubernetes.etcd.as_mut().unwrap().leader = None;
    assert!(world.refused("upgrade.etcd").contains("cp3 has no quorum"));
    world.seen("cp3").facts.kubernetes.etcd = None;
    assert!(world.refused("upgrade.etcd").contains("cp3 doesn't answer"));

    let mut world = World::new("1.31.13");
    world.seen("cp2").facts.disks.get_mut("/").unwrap().free_bytes = 1 << 30;
    assert_eq!(world.refused("upgrade.disk"), "1024 MiB are free in / on cp2, but the upgrade needs 2048 MiB");

    let mut world = World::new("1.31.13");
    world.observations.insert(name("w2"), Observation::Unknown { error: "timed out".into(), hint: None });
    assert_eq!(world.refused("upgrade.node"), "the state of w2 is unknown: timed out");

    let mut world = World::new("1.31.13");
    let foreign =
        LiveNode { ready: true, labels: world.live.nodes[&name("cp1")].labels.clone(), ..LiveNode::default() };
    world.live.nodes.insert(name("cp4"), foreign);
    assert!(world.refused("upgrade.control-planes").contains("cp4"));
}

#[test]
fn blocking_pdb_is_reported_with_its_pods() {
    let mut world = World::new("1.31.13");
    let budget = |never| Budget {
        namespace: "shop".into(),
        name: "web".into(),
        allowed: 0,
        never,
        pods: vec![("web-1".into(), Some("w1".into())), ("web-2".into(), Some("w2".into()))],
    };
    world.rolling.budgets = vec![budget(true)];
    let plan = world.plan();
    assert_eq!(plan.refusals().count(), 0, "an operator may move the pods when their node is cordoned");
    let said = |plan: Plan| plan.notices.into_iter().map(|notice| notice.text).find(|text| text.contains("shop/web"));
    assert!(said(plan).unwrap().contains("never allows an eviction of web-1 on w1, web-2 on w2"));
    world.rolling.budgets = vec![budget(false)];
    assert!(said(world.plan()).unwrap().contains("at the moment"));
    // Its pods are on nodes that don't have to be drained any more.
    world.rolling.budgets = vec![budget(true)];
    world.rolled("w1");
    world.rolled("w2");
    for node in ["cp1", "cp2", "cp3"] {
        world.rolled(node);
    }
    assert_eq!(said(world.plan()), None);
}

#[test]
fn loss_of_local_data_is_refused() {
    let mut world = World::new("1.31.13");
    world.rolling.losing = vec![(name("w1"), cache())];
    assert!(world.refused("upgrade.local-data").contains("default/cache (emptyDir tmp)"));
    world.rolled("w1");
    for node in ["cp1", "cp2", "cp3"] {
        world.rolled(node);
    }
    assert_eq!(world.plan().refusals().count(), 0);
}

#[test]
fn loss_on_a_worker_that_skips_this_version_is_refused_at_once() {
    let mut world = World::new("1.31.13");
    world.later = vec![Release::newest(32).unwrap()];
    world.rolling.losing = vec![(name("w1"), cache())];
    assert!(world.refused("upgrade.local-data").contains("default/cache"));
}

#[test]
fn dead_webhook_for_evictions_is_refused_unless_drains_are_forced() {
    let mut world = World::new("1.31.13");
    let (namespace, message, nodes) = ("shop".into(), "failed calling webhook".into(), [name("w1")].into());
    world.rolling.dead_webhooks = vec![DeadWebhook { namespace, stops: Stops::Evictions, message, nodes }];
    assert!(world.refused("upgrade.webhooks").starts_with("no pod can be evicted in the namespace shop"));
    world.terms.drain.on_blocked = OnBlocked::Force;
    assert_eq!(world.plan().refusals().count(), 0);
}

#[test]
fn dead_webhook_is_refused_unless_a_node_was_left_cordoned() {
    let mut world = World::new("1.31.13");
    let dead =
        DeadWebhook { namespace: "shop".into(), message: "failed calling webhook".into(), ..DeadWebhook::default() };
    world.rolling.dead_webhooks = vec![dead];
    assert_eq!(world.plan().refusals().count(), 0, "none of its pods is evicted");
    world.rolling.dead_webhooks[0].nodes.insert(name("w1"));
    assert_eq!(
        world.refused("upgrade.webhooks"),
        "no pod can be created in the namespace shop: failed calling webhook"
    );
    let left = world.live.nodes.get_mut(&name("w2")).unwrap();
    (left.cordoned, left.unschedulable) = (true, true);
    let plan = world.plan();
    assert!(
        plan.refusals().count() == 0
            && plan.notices.iter().any(|notice| notice.text.contains("failed calling webhook"))
    );
}

#[test]
fn pods_that_the_policy_would_not_let_come_back_are_refused() {
    let mut world = World::new("1.31.13");
    world.rolling.refused = vec![(name("other"), "shop/web-1 (nginx)".into())];
    assert_eq!(world.plan().refusals().count(), 0, "its node isn't drained");
    world.rolling.refused[0].0 = name("w1");
    assert!(world.refused("upgrade.webhooks").ends_with("an allowed registry: shop/web-1 (nginx)"));
}

#[test]
fn what_blocks_a_later_upgrade_blocks_the_first() {
    let mut world = World::new("1.31.13");
    let pinned = serde_json::json!({"local": {"imageTag": "3.5.21-0"}});
    world.spec.overrides.cluster.insert("etcd".into(), pinned);
    assert_eq!(world.plan().refusals().count(), 0);
    world.later = vec![Release::latest()];
    assert!(world.refused("upgrade.etcd-version").contains("doesn't work with etcd 3.5.21-0"));
}

#[test]
fn etcd_members_must_agree_on_their_list() {
    let mut world = World::new("1.31.13");
    world.seen("cp3").facts.kubernetes.etcd.as_mut().unwrap().members[1].id = "removed".into();
    assert_eq!(world.refused("upgrade.etcd"), "the etcd members on cp1 and cp3 have different member lists");
}
