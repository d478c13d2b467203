//! What `tests/run` runs without `--long`: every command that changes a cluster, in stages on few clusters.
//!
//! A stage has the name of its command, which `tests/it/coverage.rs` checks. The checks are in the files of their subjects,
//! beside the long tests, which repeat them with more nodes and faults.

mod small;

use crate::lab::{Lab, Shape, Stages};
use crate::{formation, nodes::Fleet, upgrade};

/// Its stages count failed requests, so no other lab runs beside it.
#[test]
fn five_machines_from_up_to_reset() {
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
        .stage("a blocked drain", || fleet.blocking_pdb_stops_the_drain())
        .stage("node remove", || fleet.removed_worker_keeps_files_of_others())
        .stage("node add", || fleet.added_worker_changes_no_other_node())
        .stage("a control plane leaves and joins", || fleet.control_plane_is_replaced_without_downtime())
        .stage("node replace", || fleet.dead_control_plane_is_replaced())
        .stage("upgrade", || upgrade::upgrade_keeps_the_cluster_available(lab))
        .stage("reset", || fleet.cluster_is_reset())
        .end();
}
