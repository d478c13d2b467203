use super::*;
use crate::step::testing::{World, in_no_time, programs, sh_with};

/// Runs the guard on member 1 of an etcd with these members: `h` is healthy, `d` down, `l` a healthy learner, and `a` runs alone
/// after losing its data. Member 1 is the leader. Returns the requests that moved the leadership.
fn guard_among(members: &str, listens: bool) -> Result<String, String> {
    let folder = tempfile::tempdir().unwrap();
    let entry = |(at, kind): (usize, char)| {
        let learner = if kind == 'l' { r#","isLearner":true"# } else { "" };
        format!(r#"{{"ID":"{0}","name":"m{0}","clientURLs":["https://m{0}:2379"]{learner}}}"#, at + 1)
    };
    let all: Vec<String> = members.chars().enumerate().map(entry).collect();
    let mut curl = format!(
        "case \"$*\" in\n*transfer-leadership*) echo \"$*\" | sed 's/.* //' >> {0}/moved ;;\n\
         *maintenance/status*) [ -e {0}/moved ] || echo '{{\"leader\":\"1\"}}' ;;\n",
        folder.path().display()
    );
    for (at, kind) in members.chars().enumerate().filter(|(_, kind)| *kind != 'd') {
        let host = if at == 0 { "localhost".to_owned() } else { format!("m{}", at + 1) };
        let list = if kind == 'a' { all[at].clone() } else { all.join(",") };
        curl += &format!(
            "*//{host}:2379*) echo '{{\"header\":{{\"member_id\":\"{}\"}},\"members\":[{list}]}}' ;;\n",
            at + 1
        );
    }
    curl += "*) exit 7 ;;\nesac";
    let path = programs(folder.path(), &[("curl", &curl), ("ss", if listens { "echo LISTEN" } else { ":" })]);
    let script = in_no_time(folder.path(), &shell::with_library(&guard()));
    sh_with(&script, &[("PATH", &path)])?;
    Ok(std::fs::read_to_string(folder.path().join("moved")).unwrap_or_default().trim().to_owned())
}

#[test]
fn member_stops_only_beside_a_healthy_majority() {
    for members in ["hhh", "hhhdh", "hhhl", "h", "hh"] {
        guard_among(members, true).unwrap_or_else(|error| panic!("{members}: {error}"));
    }
    for (members, named) in
        [("hhd", "m3"), ("hdhl", "m2"), ("hah", "m2"), ("hhdhd", "m3 m5"), ("hhhd", "m4"), ("hd", "m2")]
    {
        let error = guard_among(members, true).unwrap_err();
        assert!(error.contains("wasn't stopped") && error.contains(&format!("(not: {named})")), "{members}: {error}");
    }
}

#[test]
fn member_that_contributes_nothing_may_stop() {
    assert_eq!(guard_among("dhd", false).unwrap(), "");
    assert_eq!(guard_among("ddd", true).unwrap(), "", "it waits for a quorum");
}

#[test]
fn leadership_goes_to_a_healthy_voter() {
    assert_eq!(guard_among("hdlhhh", true).unwrap(), r#"{"targetID":"4"}"#);
}

/// cp1 of three control planes, with these members running.
fn cp1_beside(running: &[&str]) -> World {
    let mut world = World::live("cp1");
    let list = Etcd { leader: Some("cp1".into()), ..world.etcd_mut().clone() };
    for name in ["cp1"].iter().chain(running) {
        let facts = world.facts.entry(name.parse().unwrap()).or_default();
        facts.kubernetes.etcd = Some(Etcd { member: (*name).to_owned(), ..list.clone() });
    }
    world.seen.facts.kubernetes.etcd = Some(world.etcd_mut().clone());
    world
}

#[test]
fn plans_postpone_what_would_stop_etcd() {
    assert_eq!(cp1_beside(&["cp2", "cp3"]).judge("cp1", must_wait), None);
    assert_eq!(cp1_beside(&["cp2"]).judge("cp1", must_wait).unwrap(), "the member on cp3 is down");
    let mut two = cp1_beside(&["cp2"]);
    two.etcd_mut().members.pop();
    assert_eq!(two.judge("cp1", must_wait).unwrap(), "only 2 of 3 members have joined");
    two.spec.nodes.retain(|node| node.name.as_str() != "cp3");
    assert_eq!(two.judge("cp1", must_wait), None);
}
