//! If a package signing key expires soon, the nodes get the renewed key as soon as upstream publishes it. Until then,
//! kbootstrap reports the expiry date and changes nothing.

use std::time::Duration;

use crate::lab::{
    Lab, Shape,
    running::{Running, is},
};

const KEYRING: &str = "/etc/apt/keyrings/kubernetes-apt-keyring.gpg";

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn signing_key_is_renewed_before_it_expires() {
    let lab = Lab::formed("signing-key");
    let inventory = lab.inventory().display().to_string();
    let plan = || lab.kbootstrap(&["plan", &inventory, "--exit-code"]);
    let up = || lab.kbootstrap(&["up", &inventory, "--yes"]).success();

    // w1 downloads the current copy. The other nodes keep theirs, which expires later.
    lab.publish_key("v1.30", "10d");
    lab.publish_key("v1.37", "10d");
    lab.ssh("w1", &format!("sudo rm {KEYRING}")).success();
    up();
    let waiting = plan();
    assert_eq!(waiting.code, Some(0), "there is nothing to do yet: {waiting}");
    assert!(waiting.stdout.contains("w1: the signing key of"), "{waiting}");
    assert!(waiting.stdout.contains("the repository has no renewed copy"), "{waiting}");

    // Upstream publishes the renewed key only in the repository of the newest version.
    lab.publish_key("v1.37", "300d");
    let renewal = plan();
    assert_eq!(renewal.code, Some(3), "{renewal}");
    assert!(renewal.stdout.contains(&format!("~ {KEYRING}: key expires: ")), "{renewal}");
    up();
    let done = plan();
    assert_eq!(done.code, Some(0), "{done}");
    assert!(!done.stdout.contains("the signing key"), "{done}");
    lab.ssh("w1", "sudo apt-get update --error-on=any").success();
}

fn allow_only_packages(lab: &Lab) {
    lab.edit_inventory(|text| text.replace("[repository]", "[repository]\nsource = \"packages\""));
}

/// Runs `up` until the first control plane has read the repository.
fn add_repository(lab: &Lab) {
    let mut run = Running::up(lab, &[]);
    let finished = run.until(Duration::from_secs(1800), |event| is(event, "op-started", "cp1", "packages.install"));
    assert!(finished, "{:?}", run.seen.last());
}

#[test]
fn renewed_key_is_found_above_the_newest_known_version() {
    let lab = Lab::up("signing-key-search", Shape::of(1, 0));
    lab.expire_key();
    allow_only_packages(&lab);
    let refused = lab.kbootstrap(&["up", &lab.inventory().display().to_string(), "--yes"]);
    assert!(!refused.ok() && refused.to_string().contains("expired on"), "{refused}");
    lab.publish_key("v1.39", "300d");
    add_repository(&lab);
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn debian_13_needs_the_old_format_allowed_and_the_old_self_signature() {
    let lab = Lab::up("signing-key-debian-13", Shape { vms: vec!["cp1"], ..Shape::of(1, 0) });
    let plan = lab.kb("plan").success();
    assert!(plan.contains("release files with pinned checksums, because apt refuses the old signature"), "{plan}");

    allow_only_packages(&lab);
    let refused = lab.kbootstrap(&["up", &lab.inventory().display().to_string(), "--yes"]);
    assert!(!refused.ok() && refused.to_string().contains("old signature format"), "{refused}");
    assert!(!lab.ssh("cp1", "grep kbootstrap /etc/hosts").ok(), "the machine was changed");

    // The repository was signed before the renewal, and has the copy of that time.
    lab.allow_old_signatures("cp1");
    lab.publish_key("v1.38", "300d");
    add_repository(&lab);
}
