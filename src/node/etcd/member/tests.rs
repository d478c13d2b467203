use super::*;
use crate::{
    model::{
        kubernetes::release::Release,
        state::{facts::EtcdMember, observe::UnitSeen},
    },
    step::testing::{World, change, in_no_time, kinds, programs, reason, script, sh_with},
};

/// Two control planes and a worker with the witness.
fn service(mut world: World) -> World {
    world.spec.nodes.retain(|node| node.name.as_str() != "cp3");
    world.spec.etcd = EtcdLayout::Service;
    world.spec.witness = Some("w1".parse().unwrap());
    if let Cluster::Live(_) = &world.cluster {
        let members = ["cp1", "cp2", "w1"].map(|name| EtcdMember {
            id: name.into(),
            name: name.into(),
            peer_urls: vec![etcd::peer_url(world.spec.node(&name.parse().unwrap()).unwrap())],
            learner: false,
        });
        world.etcd_mut().members = members.into();
    }
    world
}

/// Sets the state that the step leaves when it's done.
fn set_running(world: &mut World, node: &str) {
    let text = etcd::unit(&world.spec, world.spec.node(&node.parse().unwrap()).unwrap());
    world.file(etcd::UNIT_PATH, &text);
    let unit = UnitSeen { active: "active".into(), enabled: "enabled".into(), ..UnitSeen::default() };
    world.seen.units.insert(EtcdLayout::UNIT.into(), unit);
    world.seen.facts.kubernetes.etcd_service = true;
    world.seen.facts.kubernetes.etcd_state.sealed = true;
}

#[test]
fn all_members_start_at_once() {
    let world = service(World::bare());
    for node in ["cp1", "cp2", "w1"] {
        let form = change(world.judge(node, judge));
        assert_eq!((kinds(&form), form.late()), (vec!["etcd.install", "etcd.start"], vec![Late::EtcdMember]), "{node}");
        assert_eq!(form.diff, ["+ etcd member, one of 3: cp1, cp2, w1"]);
    }
    let mut stacked = World::bare();
    assert!(matches!(stacked.judge("cp1", judge), Verdict::Satisfied));
    stacked.spec.etcd = EtcdLayout::Service;
    assert!(matches!(stacked.judge("w1", judge), Verdict::Satisfied), "three members are enough");
}

#[test]
fn only_changed_members_restart() {
    let mut world = service(World::live("w1"));
    set_running(&mut world, "w1");
    assert!(matches!(world.judge("w1", judge), Verdict::Satisfied));
    world.seen.units.get_mut(EtcdLayout::UNIT).unwrap().active = "failed".into();
    let restart = change(world.judge("w1", judge));
    assert_eq!(kinds(&restart), ["etcd.install", "etcd.restart"]);
    assert!(restart.disrupts.is_some());
    world.seen.facts.kubernetes.etcd_state.trouble = Some(Trouble::Empty);
    assert!(matches!(world.judge("w1", judge), Verdict::Satisfied), "a restart doesn't bring data back");
}

#[test]
fn member_gets_a_snapshot_before_another_minor_version() {
    let mut world = service(World::live("w1"));
    set_running(&mut world, "w1");
    world.seen.facts.kubernetes.etcd = Some(world.etcd_mut().clone());
    for (from, to, is_needed) in
        [("3.5.34", "1.34", true), ("3.6.16", "1.37", true), ("3.6.6", "1.36", false), ("3.7.0", "1.37", false)]
    {
        world.seen.facts.kubernetes.etcd.as_mut().unwrap().version = from.into();
        world.spec.release = to.parse().unwrap();
        let restart = change(world.judge("w1", judge));
        let before = ["etcd.install", "etcd.log-snapshot"];
        assert_eq!(kinds(&restart), [&before[..=usize::from(is_needed)], &["etcd.restart"]].concat());
    }
}

#[test]
fn member_that_is_down_starts_with_3_6_for_its_snapshot() {
    let mut world = service(World::live("w1"));
    world.spec.release = "1.36".parse().unwrap();
    let old = format!("ExecStart={}/etcd", etcd::programs(&world.spec));
    set_running(&mut world, "w1");
    world.seen.facts.kubernetes.etcd_state.trouble = Some(Trouble::Stopped);
    world.spec.release = "1.37".parse().unwrap();
    let restart = change(world.judge("w1", judge));
    assert_eq!(kinds(&restart), ["etcd.install", "etcd.restart", "etcd.log-snapshot", "etcd.restart"]);
    assert!(script(&restart, 1).contains(&old) && !script(&restart, 3).contains(&old));
    world.file(etcd::UNIT_PATH, &old.replace("/3.6.", "/3.5."));
    assert!(reason(world.judge("w1", judge)).starts_with("w1 runs etcd 3.5."), "it can't skip 3.6");
}

/// The verdict for a member that has to restart, if the cluster runs this version.
fn restart_from(running: &str, wanted: &str) -> Verdict {
    let mut world = service(World::live("w1"));
    set_running(&mut world, "w1");
    world.seen.units.get_mut(EtcdLayout::UNIT).unwrap().active = "failed".into();
    world.etcd_mut().version = running.into();
    world.seen.facts.kubernetes.etcd = Some(world.etcd_mut().clone());
    world.spec.overrides.cluster.insert("etcd".into(), serde_json::json!({"local": {"imageTag": wanted}}));
    world.judge("w1", judge)
}

#[test]
fn version_changes_only_by_the_rules_of_etcd() {
    assert!(reason(restart_from("3.6.5", "3.5.34-0")).contains("doesn't start with the data of a newer minor version"));
    assert!(reason(restart_from("3.5.24", "3.6.5-0")).contains("only safe from 3.5.26"));
    assert!(reason(restart_from("3.5.34", "3.7.0-0")).contains("only safe from 3.6.11"));
    for (running, wanted) in [("3.5.34", "3.5.24-0"), ("3.5.34", "3.6.5-0"), ("3.6.4", "3.6.5-0"), ("3.6.5", "own")] {
        assert!(restart_from(running, wanted).is_change(), "{running} to {wanted}");
    }
    let tags: Vec<&str> = (30..).map_while(Release::newest).map(|release| release.etcd).collect();
    assert!(tags.len() > 7 && tags.windows(2).all(|pair| restart_from(pair[0], pair[1]).is_change()), "{tags:?}");
}

#[test]
fn crash_loop_does_not_count_as_running() {
    let mut world = service(World::live("w1"));
    set_running(&mut world, "w1");
    world.seen.units.get_mut(EtcdLayout::UNIT).unwrap().active = "activating".into();
    assert!(matches!(world.judge("w1", judge), Verdict::Satisfied));
    world.seen.facts.kubernetes.etcd_state.trouble = Some(Trouble::Crashes("invalid value".into()));
    assert_eq!(kinds(&change(world.judge("w1", judge))), ["etcd.install", "etcd.restart"]);
}

#[test]
fn member_of_an_earlier_release_is_sealed_without_a_restart() {
    let mut world = service(World::live("w1"));
    set_running(&mut world, "w1");
    world.seen.facts.kubernetes.etcd_state.sealed = false;
    let seal = change(world.judge("w1", judge));
    assert_eq!((kinds(&seal), seal.disrupts), (vec!["etcd.seal"], None));
}

#[test]
fn no_member_starts_below_a_disk_that_is_not_mounted() {
    let mut world = World::bare();
    world.seen.facts.kubernetes.etcd_state.unmounted.insert(EtcdLayout::Stacked, "/var/lib/etcd".into());
    assert!(reason(world.judge("cp2", judge)).contains("/var/lib/etcd, which isn't mounted"));
    assert!(matches!(world.judge("w1", judge), Verdict::Satisfied));
}

#[test]
fn new_member_joins_a_running_cluster() {
    let mut world = service(World::live("w1"));
    world.etcd_mut().members.pop();
    assert_eq!(kinds(&change(world.judge("w1", judge))), ["etcd.install", "etcd.join"]);
    world.facts.clear();
    assert!(matches!(world.judge("w1", judge), Verdict::Unknown(_)));
}

#[test]
fn unneeded_witness_leaves() {
    let mut world = service(World::live("w1"));
    set_running(&mut world, "w1");
    world.spec.witness = None;
    assert_eq!(kinds(&change(world.judge("w1", judge))), [LEAVE]);
    world.facts.clear();
    assert!(matches!(world.judge("w1", judge), Verdict::Unknown(_)), "it may be the witness");
}

#[test]
fn member_list_of_a_worker_is_ignored() {
    let mut world = service(World::live("w1"));
    let facts = world.facts.remove(&"cp1".parse().unwrap()).unwrap();
    world.facts.insert("w1".parse().unwrap(), facts);
    assert!(matches!(world.judge("w1", judge), Verdict::Unknown(_)));
}

#[test]
fn layout_of_a_running_cluster_cannot_change() {
    let mut world = World::live("cp1");
    world.spec.etcd_given = Some(EtcdLayout::Service);
    assert_eq!(reason(world.judge("cp1", judge)), "the cluster's etcd is stacked, but the inventory says service");
}

/// Restarts a single member, which had this unit, with the flag `--quota-backend-bytes=QUOTA`. etcd crashes with `8Gi`. Returns
/// the error, and the unit that it has in the end.
fn restart_with(quota: &str, old: impl FnOnce(String) -> String) -> (Option<String>, String) {
    restart_by(|context| change(judge(context)).ops.remove(1), quota, old)
}

fn restart_by(op: fn(&Context<'_>) -> Op, quota: &str, old: impl FnOnce(String) -> String) -> (Option<String>, String) {
    let mut world = service(World::live("w1"));
    set_running(&mut world, "w1");
    let folder = tempfile::tempdir().unwrap();
    let at = folder.path().to_str().unwrap();
    let file = folder.path().join(EtcdLayout::UNIT);
    std::fs::write(&file, old(world.seen.text(etcd::UNIT_PATH).unwrap().to_string())).unwrap();
    let flag = serde_json::json!({"etcd": {"local": {"extraArgs": {"quota-backend-bytes": quota}}}});
    world.spec.overrides.cluster = flag.as_object().unwrap().clone();
    let restart = change(world.judge("w1", |context| op::change(Vec::new(), vec![op(context)])));
    let script = script(&restart, 0).replace("/etc/systemd/system", at).replace("/var/lib/kbootstrap", at);
    let systemctl = format!(
        "case $1 in stop) touch {at}/down ;; start) grep -q 8Gi {} || rm {at}/down ;; show) echo 3 ;; esac",
        file.display()
    );
    let curl = format!(r#"[ ! -e {at}/down ] && echo '{{"header":{{"member_id":"1"}},"members":[{{"ID":"1"}}]}}'"#);
    let journal = r#"echo 'invalid value "8Gi" for flag'; seq 200"#;
    let path = programs(folder.path(), &[("systemctl", &systemctl), ("curl", &curl), ("journalctl", journal)]);
    std::fs::write(folder.path().join("cluster.toml"), "").unwrap();
    let error = sh_with(&in_no_time(folder.path(), &script), &[("PATH", &path)]).err();
    (error, std::fs::read_to_string(file).unwrap())
}

#[test]
fn member_that_does_not_come_back_gets_its_last_good_unit() {
    let (error, unit) = restart_with("8000000000", |old| old);
    assert!(error.is_none() && unit.contains("8000000000"), "{error:?}");
    let (error, unit) = restart_with("8Gi", |old| old);
    let error = error.unwrap();
    assert!(error.starts_with("invalid value \"8Gi\"") && error.contains("etcd works again"), "{error}");
    assert!(!unit.contains("quota-backend-bytes"), "{unit}");
    let (error, unit) = restart_with("8Gi", |old| old.replace("/etcd/3.5.", "/etcd/3.4."));
    assert!(error.is_some() && unit.contains("8Gi"), "never back to another minor version");
}

#[test]
fn restart_for_certificates_keeps_the_unit() {
    let mut before = String::new();
    let (error, unit) = restart_by(certificate::reread, "8000000000", |old| {
        before = old.replace("/etcd/3.5.", "/etcd/3.4.");
        before.clone()
    });
    assert_eq!((error, unit), (None, before));
}
