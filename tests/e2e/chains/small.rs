//! These clusters mostly wait, and count no requests, so `tests/run` runs two of them at once.

use crate::lab::{Lab, Shape, Stages, members::Members};
use crate::restore::Backup;
use crate::{
    autoscale, catalogue, certs, charts, convert, etcd_faults, half_done, maintenance, old_etcd, own_network, platform,
    policies, refusals, rotate_ca, secrets, secrets_at_rest, shared_storage, volumes::Volumes, witness,
};

/// It begins with the oldest containerd, and with an image of etcd that has no etcdutl.
#[test]
fn one_control_plane() {
    let shape = Shape { variants: vec![("all", "sudo-password")], ..Shape::of(1, 1) };
    let lab = &Lab::beside_another("one-control-plane", shape);
    let old_etcd = "[override.cluster]\netcd.local.imageTag = \"3.5.15-0\"\n";
    lab.edit_inventory(|text| format!("{text}{}{old_etcd}[runtime]\nversion = \"1.6.*\"\n", secrets_at_rest::ON));
    Stages::on("one control plane")
        .stage("up leaks no secrets", || {
            secrets::up_leaks_no_secrets(lab);
            assert!(lab.ssh("cp1", "containerd --version").success().contains(" 1.6."));
        })
        .stage("patch", || maintenance::security_update_reboots_a_worker(lab))
        .stage("reboot", || maintenance::only_control_plane_reboots(lab))
        .stage("manifests", || platform::a_folder_of_manifests_is_applied_repaired_and_removed(lab))
        .stage("a component", || {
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
        .stage("up after a reset", || {
            lab.kb(&format!("reset --yes-delete {}", lab.cluster())).success();
            platform::up(lab, &[]);
            assert!(!lab.kubectl("cp1", "get secret first").ok());
        })
        .end();
}

#[test]
fn two_control_planes_and_a_witness() {
    let etcd = &Members::of(Lab::beside_another("witness", Shape::of(2, 1)));
    Stages::on("two control planes")
        .stage("up chooses a witness", || witness::up_makes_a_worker_the_witness(&etcd.lab))
        .stage("each machine is off", || witness::cluster_survives_any_failure(&etcd.lab))
        .stage("certs renew", || certs::all_certificates_are_renewed(&etcd.lab))
        .stage("etcd defrag", || etcd_faults::defrag_returns_space(etcd))
        .stage("etcd recover", || etcd_faults::witness_recovers_the_cluster(etcd))
        .end();
}

#[test]
fn own_network_and_charts() {
    let lab = &Lab::beside_another("charts", Shape::of(1, 1));
    Stages::on("charts")
        .stage("up with a pod network of the user", || own_network::first_up_succeeds(lab))
        .stage("a chart from a folder", || charts::sample_application_is_installed_changed_and_pruned(lab))
        .stage("published charts", || charts::published_charts_work_at_the_first_try(lab))
        .end();
}

/// It begins as a control plane alone, with w1 as a spare machine.
#[test]
fn pool_and_policies() {
    let lab = &Lab::beside_another("pool", Shape::of(1, 1));
    Stages::on("pool")
        .stage("up", || autoscale::up_without_the_spare(lab))
        .stage("autoscale", || autoscale::waiting_pods_get_a_spare(lab))
        .stage("cost", || autoscale::cost_adds_up(lab))
        .stage("an idle node leaves", || autoscale::idle_node_leaves(lab))
        .stage("allowed registries", || policies::other_images_are_refused(lab))
        .stage("isolated namespaces", || policies::traffic_is_denied_by_default(lab))
        .stage("machines are created and deleted", || autoscale::no_machine_is_leaked(lab))
        .end();
}

/// w2 is for the restored cluster.
#[test]
fn volumes_and_their_backups() {
    let lab = &Lab::beside_another("volumes", Shape::of(1, 2));
    let volumes = Volumes::on(lab);
    Stages::on("volumes")
        .stage("up", || volumes.up_creates_the_repository())
        .stage("volume backup", || volumes.failures_are_reported_and_old_backups_go())
        .stage("volume restore", || volumes.a_mistake_is_undone())
        .stage("a deleted namespace", || volumes.a_deleted_namespace_comes_back())
        .stage("all machines are wiped", || volumes.all_machines_are_wiped())
        .stage("backups are turned off", || volumes.nothing_is_left())
        .stage("node fence", || shared_storage::fence_frees_a_pod(lab, "w2"))
        .stage("a drain waits for the storage", || shared_storage::drain_waits(lab, "w2"))
        .end();
}

#[test]
fn unfinished_machines() {
    let lab = &Lab::beside_another("half-done", Shape::of(3, 1));
    Stages::on("unfinished machines")
        .stage("up repairs kubeadm and dpkg", || half_done::interrupted_kubeadm_and_dpkg_are_repaired(lab))
        .end();
}

#[test]
fn unsuitable_machines() {
    let shape = Shape { variants: vec![("w2", "sudo-password")], ..Shape::of(1, 2) };
    let lab = &Lab::beside_another("refusals", shape);
    Stages::on("unsuitable machines")
        .stage("up refuses them", || refusals::invalid_input_is_refused_before_any_change(lab))
        .end();
}
