//! `restore` on a simulated cluster.

use std::path::PathBuf;

use super::simulation::Simulation;
use crate::{
    backup::{self, Verified, testing},
    engine::{
        Failure, Mode, Session,
        workflows::restore::{Restore, Trust},
    },
    error::ExitStatus,
    model::storage::backup::Machine,
};

/// A backup of the simulated cluster, and the file with its key.
fn backup_of(cluster: &Simulation) -> (Verified, PathBuf) {
    let (path, identity) = testing::forge(cluster.folder.path(), &testing::files());
    (backup::verify(&path, &identity).unwrap(), identity)
}

fn options((backup, identity): &(Verified, PathBuf)) -> Restore<'_> {
    Restore { backup, identity, trust: Trust::Anyone, destroyed: &[], confirmed: None }
}

async fn restore(cluster: &Simulation, session: Session<'_>, options: Restore<'_>) -> Result<ExitStatus, Failure> {
    let spec = cluster.spec();
    options.check(&session, &spec)?.run(&session, cluster.means.desired(spec)).await
}

#[tokio::test(start_paused = true)]
async fn all_control_planes_stop_before_the_first_starts_from_the_backup() {
    let cluster = Simulation::new();
    let backup = backup_of(&cluster);
    assert_eq!(restore(&cluster, cluster.session(), options(&backup)).await.unwrap(), ExitStatus::Done);
    let done = cluster.done();
    for stop in ["cp1 restore.stop", "cp2 restore.stop", "cp3 restore.stop", "cp1 restore.files"] {
        done.assert_order(&["cp1 gets the backup", stop, "cp1 kubernetes.init"]);
    }
    let joins =
        ["cp1 kubernetes.init", "cp2 kubernetes.control-plane", "cp3 kubernetes.control-plane", "spread CoreDNS"];
    done.assert_order(&joins);
    assert_eq!(done.count("w1") + done.count("w2"), 0, "workers keep running: {done:?}");
    assert_eq!(cluster.operator.commands.borrow().len(), 3, "runs");
    assert_eq!(cluster.operator.messages.borrow().iter().filter(|line| *line == "type lab").count(), 1);
    assert_eq!(cluster.spec().ca, backup.0.signer.as_slice());
}

#[tokio::test(start_paused = true)]
async fn failed_restore_starts_over() {
    let cluster = Simulation::new();
    let backup = backup_of(&cluster);
    cluster.state().fails = Some("cp2 restore.stop");
    assert_ne!(restore(&cluster, cluster.session(), options(&backup)).await.unwrap(), ExitStatus::Done);
    assert_eq!(cluster.done().count("kubernetes."), 0, "nothing starts next to the old etcd of cp2");

    // The first attempt has written the backup's CA to the inventory.
    let again = Restore { trust: Trust::Inventory, ..options(&backup) };
    assert_eq!(restore(&cluster, cluster.session(), again).await.unwrap(), ExitStatus::Done);
    let done = cluster.done();
    done.assert_order(&["cp1 gets the backup", "cp1 restore.files", "cp1 kubernetes.init"]);
    done.assert_order(&["cp2 restore.stop", "cp1 kubernetes.init"]);
}

#[tokio::test(start_paused = true)]
async fn backup_of_a_newer_kbootstrap_is_refused() {
    let cluster = Simulation::new();
    let mut contents = testing::contents(9000);
    let files =
        [("etc/kubernetes/admin.conf", ""), ("etc/kbootstrap/format.toml", "format = 99\nkbootstrap = \"99.0.0\"")];
    contents[1].1 = testing::tar(&files.map(|(name, text)| (name.to_owned(), text.into())));
    let (path, identity) = testing::forge(cluster.folder.path(), &testing::files_of(contents));
    let backup = (backup::verify(&path, &identity).unwrap(), identity);
    let result = restore(&cluster, cluster.session(), options(&backup)).await;
    cluster.assert_refused(result, "kbootstrap 99.0.0 (format 99) managed the cluster of this backup");
}

#[tokio::test(start_paused = true)]
async fn doubtful_restores_change_nothing() {
    let cluster = Simulation::new();
    let run = async |options: Restore<'_>| restore(&cluster, cluster.session(), options).await;
    let backup = backup_of(&cluster);
    let unknown_signer = Restore { trust: Trust::Inventory, ..options(&backup) };
    cluster.assert_refused(run(unknown_signer).await, "unknown whether that is the cluster's CA");
    let other = "prod".parse().unwrap();
    cluster.assert_refused(run(Restore { confirmed: Some(&other), ..options(&backup) }).await, "lab, not prod");

    let shows = Session { mode: Mode::Show, ..cluster.session() };
    assert_eq!(restore(&cluster, shows, options(&backup)).await.unwrap(), ExitStatus::Done);
    assert!(cluster.done().0.is_empty() && cluster.inventory_is_unchanged());

    cluster.state().power_off("10.0.0.13");
    cluster.assert_refused(run(options(&backup)).await, "may still be running");

    let mut backup = backup;
    backup.0.manifest.control_planes =
        vec![Machine { name: "cp9".parse().unwrap(), address: "10.0.0.19".parse().unwrap() }];
    cluster.assert_refused(run(options(&backup)).await, "--destroyed cp9");
    backup.0.manifest.kubernetes = "1.31.13".parse().unwrap();
    cluster.assert_refused(run(options(&backup)).await, "the backup is from Kubernetes 1.31.13");
    backup.0.manifest.cluster = other;
    cluster.assert_refused(run(options(&backup)).await, "the backup is from cluster prod");
}
