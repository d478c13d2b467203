//! The files that earlier releases wrote on nodes are left alone, unless a setting in them has changed.

use super::{
    file, service,
    testing::{World, change},
};
use crate::{
    model::{
        run::{
            plan::Verdict,
            step::{Content, File, Service, ServiceState, Watch},
        },
        spec::etcd::EtcdLayout,
        state::observe::UnitSeen,
        value::{hex::sha256, mode::Mode},
    },
    render::{crictl, endpoint, etcd, sample},
};

const RELEASES: [&str; 2] = ["6aee122", "125e1a7"];

fn written(release: &str, name: &str) -> String {
    let path = format!("{}/tests/it/fixtures/releases/{release}/node/{name}", env!("CARGO_MANIFEST_DIR"));
    std::fs::read_to_string(path).unwrap()
}

#[test]
fn reworded_comments_rewrite_and_restart_nothing() {
    let spec = sample::cluster();
    let files = [
        (endpoint::CONFIG_PATH, "haproxy.cfg", endpoint::config(&spec, &spec.nodes[1])),
        (endpoint::UNIT_PATH, "kube-endpoint.service", endpoint::unit()),
        (crictl::PATH, "crictl.yaml", crictl::config(&spec, &spec.nodes[0])),
    ];
    let watch = |(path, _, text): &(&str, &str, String)| Watch {
        path: (*path).into(),
        wanted: Some(Content::Text(text.clone())),
    };
    let watches = files.iter().map(watch).collect();
    let mut proxy =
        Service { unit: endpoint::UNIT.into(), state: ServiceState::Running, watches, reload: true, check: None };
    let mut world = World::live("w1");
    let running = UnitSeen { active: "active".into(), enabled: "enabled".into(), ..UnitSeen::default() };
    world.seen.units.insert(endpoint::UNIT.into(), running);
    for release in RELEASES {
        let mut stamp = Vec::new();
        for (path, name, text) in &files {
            let there = written(release, name);
            stamp.push(format!("{}  {path}", sha256(&there)));
            world.file(path, &there);
            let content = Content::Text(text.clone());
            let wanted = File { path: (*path).into(), content, mode: Mode::PUBLIC, owner: "root:root".into() };
            let verdict = world.judge("w1", |context| file::judge(&wanted, context));
            assert!(matches!(verdict, Verdict::Satisfied), "{release} {name}: {verdict:?}");
        }
        world.file("/var/lib/kbootstrap/stamps/kube-endpoint.service", &stamp.join("\n"));
        assert!(
            matches!(world.judge("w1", |context| service::judge(&proxy, context)), Verdict::Satisfied),
            "{release}"
        );
    }
    proxy.watches[1].wanted = Some(Content::Text(endpoint::unit() + "Nice=1\n"));
    assert!(change(world.judge("w1", |context| service::judge(&proxy, context))).disrupts.is_some());
}

#[test]
fn etcd_members_keep_their_units() {
    let mut spec = sample::cluster();
    spec.etcd = EtcdLayout::Service;
    // A running member keeps its version until the next upgrade.
    let wanted = etcd::unit(&spec, &spec.nodes[0]).replace(&spec.release.etcd.to_string(), "3.5.15-0");
    for release in RELEASES {
        let mut world = World::live("cp1");
        world.file(etcd::UNIT_PATH, &written(release, "kbootstrap-etcd.service"));
        assert!(world.seen.has_text(etcd::UNIT_PATH, &wanted), "{release}");
        assert!(!world.seen.has_text(etcd::UNIT_PATH, &wanted.replace("3.5.15", "3.5.16")), "{release}");
    }
}
