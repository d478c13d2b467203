//! When release files replace the repository, and when they must not.

use super::*;

/// A repository with an expired key, for an inventory without `source`.
fn expired() -> Lab {
    let mut lab = Lab::new();
    lab.repository.release_files = ReleaseFiles::Fallback(World::bare().spec.kubernetes());
    lab
}

fn uses_files(lab: &Lab) -> bool {
    change(lab.verdict()).ops[0].kind == "apt.files"
}

fn change_index(lab: &Lab) {
    let index = lab.at("wanted/InRelease");
    fs::write(&index, fs::read_to_string(&index).unwrap().replace("Origin: lab", "Origin: other")).unwrap();
}

#[test]
fn files_are_used_until_the_key_is_renewed() {
    let lab = expired();
    assert!(uses_files(&lab));
    let said = notice(&lab.repository, &lab.look().seen).unwrap().text;
    assert!(said.contains("from release files") && said.contains("expired on"), "{said}");
    lab.renew(-1, "300d");
    lab.publish("next");
    assert!(!uses_files(&lab));
}

#[test]
fn a_wrong_key_or_signature_never_leads_to_files() {
    let lab = expired();
    let stranger = Lab::new();
    change_index(&lab);
    assert!(reason(lab.verdict()).ends_with("has a wrong signature"));
    fs::copy(stranger.at("wanted/InRelease"), lab.at("wanted/InRelease")).unwrap();
    assert!(reason(lab.verdict()).ends_with("has a wrong signature"));
    fs::remove_file(lab.at("wanted/InRelease")).unwrap();
    assert!(reason(lab.verdict()).ends_with("can't be downloaded"));

    lab.sign("wanted", -80);
    lab.publish("newest");
    fs::copy(stranger.at("wanted/Release.key"), lab.at("wanted/Release.key")).unwrap();
    assert!(reason(lab.verdict()).ends_with("a published key is wrong"));
}

/// The words are those of apt 3.0.4. `tests/e2e/signing_key.rs` runs that version.
#[test]
fn a_refused_format_leads_to_files_only_with_a_right_signature() {
    let lab = expired();
    lab.renew(-45, "300d");
    lab.publish("wanted");
    assert!(!uses_files(&lab));
    lab.up().unwrap();
    let apt = "echo 'Signature Packet v3 is not considered secure since 2026-02-01T00:00:00Z' >&2\nexit 100";
    programs(lab.folder.path(), &[("apt-get", apt)]);
    assert!(uses_files(&lab));
    change_index(&lab);
    assert_eq!(source::reason(&lab.repository, &lab.look().seen), None);
}
