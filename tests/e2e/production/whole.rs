//! All of `inventory/production.toml` on the reference cluster: Kubernetes 1.30.3 from release files, two control planes
//! and Docker. `up` runs only once.

mod alerts;
mod application;
mod cluster;
mod inventory;
mod stand_ins;

use std::time::{Duration, Instant};
use std::{env, thread};

use crate::catalogue::save_published_manifests;
use crate::lab::{Lab, Shape, Stages, build_assets};

const ASSETS: [&str; 10] = [
    "bind-pebble",
    "image-dns",
    "image-gitops",
    "image-haproxy",
    "image-logs",
    "image-metrics",
    "image-monitoring",
    "image-storage",
    "moto",
    "s3",
];

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn whole_environment_runs_on_the_reference_cluster() {
    let cri_dockerd = env::var("KBOOTSTRAP_TEST_CRI_DOCKERD")
        .expect("the lab has no cri-dockerd: set KBOOTSTRAP_TEST_CRI_DOCKERD to the full path of that program");
    build_assets(&ASSETS);
    save_published_manifests();
    let lab = &Lab::up("whole", Shape::of(2, 2));
    Stages::on("whole")
        .stage("stand-ins", || stand_ins::start(lab))
        .stage("repository", || application::add_to_repository(lab))
        .stage("inventory", || inventory::write(lab, &cri_dockerd))
        .stage("up", || cluster::up(lab))
        .stage("the plan is empty", || cluster::plan_is_empty(lab))
        .stage("Docker and release files", || cluster::is_the_reference(lab))
        .stage("name and certificate", || application::has_a_name_and_a_certificate(lab))
        .stage("a commit", || application::commit_reaches_curl(lab))
        .stage("a log line", || application::log_line_is_found(lab))
        .stage("HPA", || application::scales_under_load(lab))
        .stage("backup and restore", || application::volume_is_restored(lab))
        .stage("only the heartbeat", || alerts::only_the_heartbeat_has_fired(lab))
        .stage("a control plane is off", || cluster::works_without_a_control_plane(lab))
        .stage("it is back", || cluster::recovers(lab))
        .end();
}

/// Reads something until it's as wanted, and shows the last reading if that takes too long. It polls slowly, because the
/// cluster needs the CPUs.
#[track_caller]
fn wait(what: &str, mut read: impl FnMut() -> String, is_wanted: impl Fn(&str) -> bool) {
    let began = Instant::now();
    loop {
        let reading = read();
        if is_wanted(&reading) {
            eprintln!("{:4} s  {what}", began.elapsed().as_secs());
            return;
        }
        assert!(began.elapsed() < Duration::from_secs(600), "timed out: {what}\n{reading}");
        thread::sleep(Duration::from_secs(3));
    }
}
