mod real;

use crate::{
    facts::openpgp::PublicKey,
    model::{
        state::observe::{CommandSeen, PackageSeen},
        value::package::{KeyFile, Source},
    },
    step::{
        repository::*,
        testing::{KUBERNETES_KEY, World, change, offer_keys, reason, script as text, sh, text_file},
    },
};

/// The key of pkgs.k8s.io, valid until 2024-11-02.
const OLD: &str = include_str!("../../facts/testdata/pkgs.k8s.io-2022.asc");
/// The same key, valid until 2026-12-29.
const NEW: &str = KUBERNETES_KEY;
const DAY: f64 = 86400.0;
const OLD_ENDS: f64 = 1_730_564_471.0;
const NEW_ENDS: f64 = 1_798_508_024.0;

fn repository() -> Repository {
    Repository {
        name: "kubernetes".into(),
        source: "https://pkgs.k8s.io/core:/stable:/v1.30/deb/ /".into(),
        key_urls: vec!["https://newest/Release.key".into(), "https://wanted/Release.key".into()],
        search_urls: vec!["https://next/Release.key".into(), "https://older/Release.key".into()],
        key_file: None,
        fingerprint: "DE15B14486CD377B9E876E1A234654DA9A296436".into(),
        proxy: String::new(),
        known_key: None,
        release_files: ReleaseFiles::Never,
    }
}

/// A machine at this time that found these keys in the repository.
fn world(now: f64, offered: &[&str]) -> World {
    let mut world = World::bare();
    world.seen.facts.clock.unix = now;
    offer_keys(&mut world.seen, offered);
    world
}

fn found(world: &mut World, answer: &str) {
    let answer = CommandSeen { code: 0, stdout: answer.into() };
    world.seen.commands.insert("repository.kubernetes.key".into(), answer);
}

fn key(armored: &str) -> PublicKey {
    PublicKey::parse(armored.as_bytes()).unwrap()
}

/// Installs this key on the machine like the step does.
fn install(world: &mut World, key: &PublicKey) {
    let (repository, paths) = (repository(), paths(&repository()));
    let FileSeen::File { mode, owner, group, .. } = text_file("") else { panic!() };
    let (sha256, content) = (sha256(key.packets()), Some(key.packets()));
    world.file(&paths.stamp, &format!("{} {sha256} {}\n", key.fingerprint, until(key)));
    world.seen.files.insert(paths.keyring.clone(), FileSeen::File { mode, owner, group, sha256, content });
    world.file(&paths.list, &line(&repository, &paths));
}

fn verdict(world: &World) -> Verdict {
    world.judge("w1", |context| judge(&repository(), context))
}

fn noticed(world: &World) -> Option<String> {
    notice(&repository(), &world.seen).map(|notice| notice.text)
}

#[test]
fn copy_with_the_latest_expiry_is_installed() {
    for offered in [[OLD, NEW], [NEW, OLD]] {
        let mut world = world(OLD_ENDS - 90.0 * DAY, &offered);
        let new = change(verdict(&world));
        let paths = paths(&repository());
        assert_eq!(new.diff.len(), 2, "{:?}", new.diff);
        assert!(new.diff[0].starts_with(&format!("+ {}: key DE15", paths.keyring)), "{}", new.diff[0]);
        assert!(new.diff[0].ends_with("(expires: 2026-12-29)"), "{}", new.diff[0]);
        install(&mut world, &key(OLD).merged(&key(NEW)));
        assert!(matches!(verdict(&world), Verdict::Satisfied));
        assert_eq!(noticed(&world), None);
    }
}

#[test]
fn key_is_renewed_before_and_after_it_expires() {
    for days in [-20.0, 20.0] {
        let mut world = world(OLD_ENDS + days * DAY, &[NEW]);
        install(&mut world, &key(OLD));
        let renewal = change(verdict(&world));
        let keyring = paths(&repository()).keyring;
        assert_eq!(renewal.diff, [format!("~ {keyring}: key expires: 2024-11-02 -> 2026-12-29")]);
        assert_eq!(renewal.disrupts, None);
    }
}

/// Until upstream renews the key, the plan only shows a notice.
#[test]
fn key_without_a_renewed_copy_is_reported_and_kept() {
    let mut world = world(NEW_ENDS - 12.0 * DAY, &[NEW, NEW, OLD]);
    install(&mut world, &key(NEW));
    assert!(matches!(verdict(&world), Verdict::Satisfied));
    let wanted = "the signing key of https://pkgs.k8s.io/core:/stable:/v1.30/deb/ expires on 2026-12-29, and ";
    assert_eq!(noticed(&world), Some(format!("{wanted}the repository has no renewed copy")));
    found(&mut world, "failed https://newest/Release.key  Could not resolve 'newest'\n");
    assert!(matches!(verdict(&world), Verdict::Satisfied));
    let why = "no other copy is available: failed to fetch https://newest/Release.key  Could not resolve 'newest'";
    assert_eq!(noticed(&world), Some(format!("{wanted}{why}")));
}

#[test]
fn missing_valid_key_is_refused() {
    let mut expired = world(NEW_ENDS + DAY, &[NEW]);
    assert!(reason(verdict(&expired)).ends_with("expired on 2026-12-29, and the repository has no renewed copy"));
    install(&mut expired, &key(NEW));
    assert!(reason(verdict(&expired)).contains("expired on 2026-12-29"));
    assert!(noticed(&expired).is_some(), "only a notice if nothing is installed");
    let other = Repository { fingerprint: "A".repeat(40), ..repository() };
    let why = reason(world(OLD_ENDS, &[NEW]).judge("w1", |context| judge(&other, context)));
    assert!(why.contains("the key at https://newest/Release.key is DE15"), "{why}");
    let mut html = world(OLD_ENDS, &["<html>login</html>"]);
    assert!(reason(verdict(&html)).contains("https://newest/Release.key: this is not a single OpenPGP key"));
    found(&mut html, "failed no answer within 20 s\n");
    assert!(reason(verdict(&html)).ends_with("failed to fetch no answer within 20 s"));
    html.seen.commands.clear();
    assert!(matches!(verdict(&html), Verdict::Unknown(_)));
}

#[test]
fn other_drift_is_repaired() {
    let paths = paths(&repository());
    let mut world = world(OLD_ENDS, &[NEW]);
    install(&mut world, &key(NEW));
    world.file(&paths.keyring, "another key");
    assert!(change(verdict(&world)).diff[0].starts_with(&format!("~ {}: key DE15", paths.keyring)));
    install(&mut world, &key(NEW));
    let Some(FileSeen::File { mode, .. }) = world.seen.files.get_mut(&paths.keyring) else { panic!() };
    *mode = 0o600;
    assert_eq!(change(verdict(&world)).diff.len(), 1, "apt reads it as another user");
    install(&mut world, &key(NEW));
    world.file(&paths.stamp, "DE15 of an older version\n");
    assert_eq!(change(verdict(&world)).diff.len(), 1);
    install(&mut world, &key(NEW));
    world.file(&paths.list, "deb http://elsewhere /\n");
    assert_eq!(change(verdict(&world)).diff[0], "- deb http://elsewhere /");
}

#[test]
fn self_signatures_of_the_node_and_the_repository_are_merged() {
    let both = key(OLD).merged(&key(NEW));
    for (own, offered) in [(OLD, NEW), (NEW, OLD)] {
        let mut world = world(NEW_ENDS - 90.0 * DAY, &[offered]);
        install(&mut world, &key(own));
        assert!(text(&change(verdict(&world)), 0).contains(&STANDARD.encode(both.packets())));
        install(&mut world, &both);
        assert!(matches!(verdict(&world), Verdict::Satisfied));
    }
}

#[test]
fn search_changes_a_key_only_to_renew_it() {
    // The third copy is the first of the search.
    let mut renewed = world(OLD_ENDS + DAY, &[OLD, OLD, "<html>not found</html>", NEW]);
    assert!(change(verdict(&renewed)).diff[0].ends_with("(expires: 2026-12-29)"));
    offer_keys(&mut renewed.seen, &[NEW, NEW, OLD]);
    install(&mut renewed, &key(NEW));
    assert!(matches!(verdict(&renewed), Verdict::Satisfied));
}

#[test]
fn a_slow_node_gets_the_renewal_that_another_has_found() {
    let mut quick = world(OLD_ENDS + DAY, &[OLD, OLD, NEW]);
    let mut slow = world(OLD_ENDS + DAY, &[]);
    found(&mut slow, &format!("key 1 {}\nunsearched it took too long\n", STANDARD.encode(OLD)));
    assert!(reason(verdict(&slow)).ends_with("the search in other places failed: it took too long"));
    share_copies(&repository(), &mut [&mut slow.seen, &mut quick.seen]);
    assert!(change(verdict(&slow)).diff[0].ends_with("(expires: 2026-12-29)"));
}

#[test]
fn the_built_in_copy_is_merged_although_upstream_does_not_publish_it() {
    let world = world(OLD_ENDS - 90.0 * DAY, &[OLD]);
    let added = change(world.judge("w1", |context| judge(&render::packages::repository(&world.spec), context)));
    assert!(text(&added, 0).contains(&STANDARD.encode(key(OLD).merged(&key(NEW)).packets())));
}

#[test]
fn a_mirror_or_a_chosen_source_has_no_fallback() {
    let mut spec = World::bare().spec;
    assert_eq!(render::packages::repository(&spec).release_files, ReleaseFiles::Fallback(spec.kubernetes()));
    spec.repository.source = Some(Source::Packages);
    assert_eq!(render::packages::repository(&spec).release_files, ReleaseFiles::Never);
    spec.repository.source = None;
    spec.repository.url = "https://mirror.example".parse().unwrap();
    assert_eq!(render::packages::repository(&spec).release_files, ReleaseFiles::Never);
}

#[test]
fn key_file_is_used_only_if_it_has_the_pinned_key() {
    let world = world(OLD_ENDS + DAY, &[OLD]);
    let with = |content: Result<&str, &str>, fingerprint: String| {
        let content = content.map(|text| text.as_bytes().to_vec()).map_err(str::to_owned);
        let key_file = Some(KeyFile { path: "k8s.asc".into(), content });
        world.judge("w1", |context| judge(&Repository { key_file, fingerprint, ..repository() }, context))
    };
    let pinned = || repository().fingerprint;
    assert!(change(with(Ok(NEW), pinned())).diff[0].ends_with("(expires: 2026-12-29)"));
    assert!(reason(with(Ok(NEW), "A".repeat(40))).contains("`key-file` of [repository]: the key at k8s.asc is DE15"));
    assert!(reason(with(Ok("<html>"), pinned())).ends_with("k8s.asc: this is not a single OpenPGP key"));
    assert!(reason(with(Err("not found"), pinned())).ends_with("k8s.asc: not found"));
}

#[test]
fn signature_is_tested_only_if_the_node_depends_on_it() {
    let is_tested = |world: &World| world.judge("w1", |context| trial(&repository(), context)).is_some();
    let has = |world: &mut World, version: &str| {
        for name in ["kubeadm", "kubelet", "kubectl"] {
            let package = PackageSeen { version: Some(version.into()), held: true, broken: None };
            world.seen.packages.insert(name.into(), package);
        }
    };
    let mut world = world(OLD_ENDS, &[NEW]);
    install(&mut world, &key(OLD));
    assert!(is_tested(&world), "a new node");
    has(&mut world, "1.30.1-1.1");
    assert!(is_tested(&world), "an upgrade to another patch");
    let wanted = format!("{}-1.1", world.spec.kubernetes());
    has(&mut world, &wanted);
    assert!(!is_tested(&world), "only the key is renewed");
    world.file(&paths(&repository()).list, "deb http://elsewhere /\n");
    assert!(is_tested(&world), "another source");
}

#[test]
fn keyring_of_an_earlier_release_stays() {
    let (mut world, paths) = (world(NEW_ENDS - 100.0 * DAY, &[NEW]), paths(&repository()));
    install(&mut world, &key(NEW));
    let body: String =
        NEW.lines().skip_while(|line| !line.is_empty()).take_while(|line| !line.starts_with('=')).collect();
    let published = STANDARD.decode(body).unwrap();
    assert!(published.len() > key(NEW).packets().len());
    world.file(&paths.stamp, &format!("{} {} {}\n", key(NEW).fingerprint, sha256(&published), until(&key(NEW))));
    let Some(FileSeen::File { sha256: digest, content, .. }) = world.seen.files.get_mut(&paths.keyring) else {
        panic!()
    };
    (*digest, *content) = (sha256(&published), Some(published));
    assert!(matches!(verdict(&world), Verdict::Satisfied));
}

#[test]
fn nodes_read_the_same_expiry_date() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("key");
    let expiry = |content: &[u8]| {
        std::fs::write(&file, content).unwrap();
        sh(&format!("{}kb_expiry {}", include_str!("expiry.sh"), file.display())).unwrap()
    };
    for armored in [OLD, NEW] {
        let wanted = format!("{}\n", until(&key(armored)));
        assert_eq!(expiry(armored.as_bytes()), wanted);
        assert_eq!(expiry(armored.replace('\n', "\r\n").as_bytes()), wanted);
        assert_eq!(expiry(&key(armored).merged(&key(OLD)).packets()), wanted);
    }
    for other in [&b"<html>login</html>"[..], &[0xff; 300], &key(NEW).packets()[..400]] {
        assert_eq!(expiry(other), "0\n");
    }
}
