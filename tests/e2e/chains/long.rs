//! Chains that run only with `--long`.

use crate::lab::{Lab, Shape, Stages, build_assets};
use crate::{autoscale, charts, formation, half_done, nodes::Fleet, own_network, policies, upgrade};

/// Its stages count failed requests, so no other lab runs beside it.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn five_machines_from_up_to_reset() {
    build_assets(&["image-etcd-3.5.34"]);
    let lab = &Lab::up("five-machines", Shape::default());
    let inventory = &lab.inventory().display().to_string();
    let fleet = Fleet { lab, inventory: inventory.clone() };
    Stages::on("five machines")
        .stage("up", || formation::up_creates_a_healthy_cluster(lab, inventory))
        .stage("network policies", || formation::pods_connect_and_network_policies_work(lab))
        .stage("a control plane is off", || formation::cluster_survives_the_loss_of_a_control_plane(lab, inventory))
        .stage("wrong arguments", || fleet.invalid_arguments_are_refused())
        .stage("certs status, kubeconfig", || fleet.certificates_are_reported())
        .stage("backup", || fleet.backup_is_complete())
        .stage("a blocked drain", || fleet.blocking_pdb_stops_the_drain("w1"))
        .stage("node remove", || fleet.removed_worker_keeps_files_of_others("w1"))
        .stage("node add", || fleet.added_worker_changes_no_other_node("w1", "10.77.0.21"))
        .stage("a control plane leaves and joins", || fleet.control_plane_is_replaced_without_downtime())
        .stage("node replace", || fleet.dead_control_plane_is_replaced())
        .stage("upgrade", || upgrade::upgrade_keeps_the_cluster_available(lab))
        .stage("reset", || fleet.cluster_is_reset())
        .end();
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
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
#[ignore = "long: `tests/run e2e --long` runs it"]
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

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn unfinished_machines() {
    let lab = &Lab::beside_another("half-done", Shape::of(3, 1));
    Stages::on("unfinished machines")
        .stage("up repairs kubeadm and dpkg", || half_done::interrupted_kubeadm_and_dpkg_are_repaired(lab))
        .end();
}
