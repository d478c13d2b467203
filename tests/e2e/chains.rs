//! What `tests/run` runs without `--long`: every command that changes a cluster, in stages on three small clusters.
//!
//! A stage has the name of its command, which `tests/it/coverage.rs` checks. The checks are in the files of their subjects,
//! beside the long tests, which repeat them with more nodes and faults.
//!
//! Two of these tests run at once, so none may count failed requests. They start in the order of their names. The two longest
//! come first and the shortest last, so that the last two end at about the same time.

mod long;

use crate::lab::{Lab, Shape, Stages, long, members::Members};
use crate::restore::{Backup, without};
use crate::{
    autoscale, catalogue, certs, convert, etcd_faults, formation, maintenance, nodes::Fleet, old_etcd, platform,
    refusals, release_files, rotate_ca, secrets, secrets_at_rest, shared_storage, volumes::Volumes, witness,
};

/// It begins with the oldest containerd, and with an image of etcd that has no etcdutl.
#[test]
fn one_control_plane() {
    let shape = Shape { variants: vec![("all", "sudo-password")], ..Shape::of(1, 1) };
    let lab = &Lab::beside_another("one-control-plane", shape);
    let old_etcd = "[override.cluster]\netcd.local.imageTag = \"3.5.15-0\"\n";
    let fleet = Fleet { lab, inventory: lab.inventory().display().to_string() };
    Stages::on("one control plane")
        .stage("up leaks no secrets", || {
            lab.edit_inventory(|text| {
                format!("{text}{}{old_etcd}[runtime]\nversion = \"1.6.*\"\n", secrets_at_rest::ON)
            });
            secrets::up_leaks_no_secrets(lab);
            assert!(lab.ssh("cp1", "containerd --version").success().contains(" 1.6."));
        })
        .stage("certs status, kubeconfig", || fleet.certificates_are_reported())
        .stage("backup", || fleet.backup_is_complete())
        .stage("patch", || maintenance::security_update_reboots_a_worker(lab))
        .stage("reboot", || maintenance::only_control_plane_reboots(lab))
        .long_stage("manifests", || platform::a_folder_of_manifests_is_applied_repaired_and_removed(lab))
        .long_stage("a component", || {
            lab.edit_inventory(|text| format!("{text}\n[platform]\nlocal-storage = true\n"));
            platform::up(lab, &[]);
            catalogue::volume_keeps_its_data(lab);
        })
        .stage("backup schedule", || old_etcd::old_member_is_backed_up_on_schedule(lab))
        .stage("secrets rotate-key", || secrets_at_rest::key_is_replaced(lab))
        .stage("certs rotate-ca", || rotate_ca::all_cas_are_replaced(lab))
        .stage("restore", || {
            let backup = Backup::of(lab, lab.inventory().display().to_string());
            lab.kubectl("cp1", "delete secret first").success();
            lab.edit_inventory(|text| text.replace(old_etcd, ""));
            old_etcd::restore(lab, &backup, "3.5.24");
            lab.kubectl("cp1", "get secret first").success();
        })
        .stage("etcd convert", || convert::single_member_is_converted(lab))
        .long_stage("up after a reset", || {
            lab.kb(&format!("reset --yes-delete {}", lab.cluster())).success();
            platform::up(lab, &[]);
            assert!(!lab.kubectl("cp1", "get secret first").ok());
        })
        .stage("upgrade", || release_files::cluster_from_packages_upgrades_with_files(lab))
        .end();
}

/// w1 is the witness. The machine w2 joins later, first under its own name and then as the node of a pool.
#[test]
fn two_control_planes_and_a_witness() {
    let etcd = &Members::of(Lab::beside_another("witness", Shape::of(2, 2)));
    let lab = &etcd.lab;
    let fleet = Fleet { lab, inventory: lab.inventory().display().to_string() };
    let address_of_w2 = "10.77.0.22";
    Stages::on("two control planes")
        .stage("up", || {
            lab.edit_inventory(|text| without(text, &["w2"]));
            witness::up_makes_a_worker_the_witness(lab);
        })
        .long_stage("each machine is off", || witness::cluster_survives_any_failure(lab))
        .stage("certs renew", || certs::all_certificates_are_renewed(lab))
        .stage("etcd defrag", || etcd_faults::defrag_returns_space(etcd))
        .stage("etcd recover", || {
            etcd_faults::witness_recovers_the_cluster(etcd);
            lab.assert_plan_is_empty(&fleet.inventory);
        })
        .stage("wrong arguments", || fleet.invalid_arguments_are_refused())
        .stage("node add", || fleet.added_worker_changes_no_other_node("w2", address_of_w2))
        .stage("network policies", || formation::pods_connect_and_network_policies_work(lab))
        .stage("node replace", || fleet.running_control_plane_is_replaced())
        .stage("a blocked drain", || fleet.blocking_pdb_stops_the_drain("w2"))
        .stage("node remove", || fleet.removed_worker_keeps_files_of_others("w2"))
        .stage("autoscale", || autoscale::pool_grows_to_its_minimum(lab, address_of_w2))
        .long_stage("upgrade", || release_files::cluster_from_packages_upgrades_with_files(lab))
        .stage("reset", || fleet.cluster_is_reset())
        .end();
}

/// With `--long`, w2 takes the place of w1 when all machines are wiped.
#[test]
fn volumes_and_their_backups() {
    let lab = &Lab::beside_another("volumes", Shape::of(1, 2));
    let volumes = Volumes::on(lab);
    let worker = if long() { "w2" } else { "w1" };
    Stages::on("volumes")
        .stage("up", || volumes.up_creates_the_repository())
        .stage("volume backup", || volumes.failures_are_reported_and_old_backups_go())
        .stage("volume restore", || volumes.a_mistake_is_undone())
        .long_stage("a deleted namespace", || volumes.a_deleted_namespace_comes_back())
        .long_stage("all machines are wiped", || volumes.all_machines_are_wiped())
        .stage("backups are turned off", || volumes.nothing_is_left(worker))
        .stage("node fence", || shared_storage::fence_frees_a_pod(lab, worker))
        .long_stage("a drain waits for the storage", || shared_storage::drain_waits(lab, worker))
        .end();
}

#[test]
fn wrong_input_and_unsuitable_machines() {
    let shape = Shape { variants: vec![("w2", "sudo-password")], ..Shape::of(1, 2) };
    let lab = &Lab::beside_another("refusals", shape);
    Stages::on("unsuitable machines")
        .stage("up refuses them", || refusals::invalid_input_is_refused_before_any_change(lab))
        .end();
}
