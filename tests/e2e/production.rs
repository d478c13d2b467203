//! From a commit to production, with the real programs: Argo CD, Trivy, external-dns and an ACME server.

mod acme;
mod dns;
mod git;
mod gitops;
mod pipeline;
mod registry;
mod scan;
mod whole;

use crate::catalogue::save_published_manifests;
use crate::lab::{Lab, Shape, Stages, build_assets, with_version};
use crate::platform::up;

const PLATFORM: &str = "
[platform.gateway]
[platform.certificates]
[platform.load-balancer]
addresses = ['10.77.0.200-10.77.0.201']
";

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn from_commit_to_production() {
    build_assets(&["release-1.34.3", "image-gitops", "image-dns", "bind-pebble", "moto", "trivy", "crane"]);
    save_published_manifests();
    let lab = &Lab::up("production", Shape::of(1, 1));
    Stages::on("production")
        .stage("up", || {
            lab.offer("release-1.34.3");
            lab.edit_inventory(|text| with_version(text, "1.34.3") + PLATFORM);
            up(lab, &[]);
        })
        .stage("gitops", || gitops::follows_the_repository(lab))
        .stage("charts and kustomizations", || gitops::renders_charts_and_kustomizations(lab))
        .stage("data stays", || gitops::keeps_data(lab))
        .stage("one owner", || gitops::objects_have_one_owner(lab))
        .stage("a new deploy key", || gitops::key_is_replaced_and_stays_secret(lab))
        .stage("gitops is removed", || gitops::removal_keeps_the_applications(lab))
        .stage("pipeline", || pipeline::changed_source_reaches_the_gateway(lab))
        .stage("a failing test", || pipeline::failing_test_changes_nothing(lab))
        .stage("a vulnerable image", || pipeline::vulnerable_image_changes_nothing(lab))
        .stage("an old database", || pipeline::missing_or_old_database_changes_nothing(lab))
        .stage("a late approval", || pipeline::late_approval_changes_nothing(lab))
        .stage("scan", || scan::findings_are_listed_by_workload(lab))
        .stage("Route 53", || dns::names_appear_in_route53(lab))
        .stage("RFC 2136", || dns::names_appear_in_bind(lab))
        .stage("ACME", || acme::pebble_issues_a_certificate(lab))
        .end();
}
