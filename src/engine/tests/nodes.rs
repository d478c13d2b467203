//! `node remove` and `node replace` on a simulated cluster.

use super::simulation::{SPARE, Simulation};
use crate::{
    engine::{
        Failure, Mode, Session,
        workflows::{add, remove::Remove, replace::Replace, up},
    },
    error::ExitStatus,
    model::{kubernetes::drain::NodePod, state::rolling::RollTerms, value::name::NodeName},
    plan::remove::Terms,
    playbook,
};

fn name(text: &str) -> NodeName {
    text.parse().unwrap()
}

fn terms() -> Terms {
    Terms { drain: RollTerms::default().drain, purge: false, dead: false, replaced: false }
}

fn pod(controller: Option<&str>) -> NodePod {
    NodePod { name: "web".into(), controller: controller.map(str::to_owned), ..NodePod::default() }
}

async fn remove(cluster: &Simulation, node: &str, terms: Terms) -> Result<ExitStatus, Failure> {
    Remove { name: &name(node), terms }.run(&cluster.session(), &cluster.means, cluster.spec(), cluster.draft()).await
}

async fn replace(cluster: &Simulation, session: Session<'_>, node: &str, with: &str) -> Result<ExitStatus, Failure> {
    let (name, address) = (name(node), with.parse().unwrap());
    let replace = Replace { name: &name, address: Some(&address), node_ips: None, terms: terms() };
    replace.run(&session, &cluster.means, cluster.spec(), cluster.draft()).await
}

fn address(cluster: &Simulation, node: &str) -> Option<String> {
    cluster.spec().node(&name(node)).map(|node| node.address.to_string())
}

#[tokio::test(start_paused = true)]
async fn pending_changes_are_found_without_a_new_machine() {
    let mut cluster = Simulation::new();
    add::check_cluster(cluster.means.desired(cluster.spec())).await.unwrap();
    // The simulated API has none of its objects.
    let network = playbook::builtin().steps.into_iter().filter(|step| step.id.as_str() == "cluster.network");
    cluster.means.playbook.steps.extend(network);
    let refused = add::check_cluster(cluster.means.desired(cluster.spec())).await.unwrap_err().report();
    assert!(refused.contains("make them first: kbootstrap up"), "{refused}");
}

#[tokio::test(start_paused = true)]
async fn worker_is_drained_before_it_is_reset() {
    let cluster = Simulation::new();
    cluster.state().pods.insert(name("w1"), vec![pod(Some("ReplicaSet"))]);
    // It isn't observed.
    cluster.state().power_off("10.0.0.22");
    assert_eq!(remove(&cluster, "w1", terms()).await.unwrap(), ExitStatus::Done);
    assert_eq!(cluster.done().0, ["cordon w1", "drain w1", "w1 remove.reset", "delete w1", "w1 remove.clean"]);
    assert_eq!(address(&cluster, "w1"), None);
}

#[tokio::test(start_paused = true)]
async fn failed_removal_keeps_the_node_in_the_inventory_and_resumes() {
    let cluster = Simulation::new();
    cluster.state().fails = Some("cp3 remove.reset");
    assert_ne!(remove(&cluster, "cp3", terms()).await.unwrap(), ExitStatus::Done);
    assert_eq!(cluster.done().0, ["cordon cp3", "cp3 remove.api-server", "remove member cp3"]);
    assert!(cluster.inventory_is_unchanged());

    assert_eq!(remove(&cluster, "cp3", terms()).await.unwrap(), ExitStatus::Done);
    assert_eq!(cluster.done().0, ["cp3 remove.reset", "delete cp3", "cp3 remove.clean"]);
    assert_eq!(address(&cluster, "cp3"), None);
}

#[tokio::test(start_paused = true)]
async fn unsafe_removals_change_nothing() {
    let cluster = Simulation::new();
    cluster.assert_refused(remove(&cluster, "w9", terms()).await, "nor the cluster has such a node");
    cluster.assert_refused(remove(&cluster, "w1", Terms { dead: true, ..terms() }).await, "so it isn't dead");
    cluster.state().pods.insert(name("w1"), vec![pod(None)]);
    cluster.assert_refused(remove(&cluster, "w1", terms()).await, "--delete-unmanaged-pods");
    cluster.state().power_off("10.0.0.12");
    cluster.assert_refused(remove(&cluster, "cp2", terms()).await, "pass --dead");
    cluster.assert_refused(remove(&cluster, "cp3", terms()).await, "bring the other control planes back first");
}

#[tokio::test(start_paused = true)]
async fn dead_control_plane_is_removed_through_the_api_only() {
    let cluster = Simulation::new();
    cluster.state().power_off("10.0.0.13");
    assert_eq!(remove(&cluster, "cp3", Terms { dead: true, ..terms() }).await.unwrap(), ExitStatus::Done);
    assert_eq!(cluster.done().0, ["remove member cp3", "delete cp3"]);
    assert_eq!(address(&cluster, "cp3"), None);
}

#[tokio::test(start_paused = true)]
async fn new_control_plane_joins_after_the_old_one_has_left() {
    let cluster = Simulation::new();
    assert_eq!(replace(&cluster, cluster.session(), "cp3", SPARE).await.unwrap(), ExitStatus::Done);
    let order = ["remove member cp3", "cp3 remove.clean", "cp3 kubernetes.join", "cp3 kubernetes.control-plane"];
    cluster.done().assert_order(&order);
    assert_eq!(cluster.state().live.nodes[&name("cp3")].machine_id, SPARE);
    assert_eq!(address(&cluster, "cp3").unwrap(), SPARE);
}

#[tokio::test(start_paused = true)]
async fn old_node_stays_unless_the_new_one_can_join() {
    let cluster = Simulation::new();
    cluster.assert_refused(replace(&cluster, cluster.session(), "w1", "10.0.0.98").await, "can't be used");

    let (node, ips) = (name("w1"), "10.0.1.21".parse().unwrap());
    let moves = Replace { name: &node, address: None, node_ips: Some(&ips), terms: terms() };
    let ended = moves.run(&cluster.session(), &cluster.means, cluster.spec(), cluster.draft()).await;
    cluster.assert_refused(ended, "no network interface of the machine has the address 10.0.1.21");

    let shows = Session { mode: Mode::Show, ..cluster.session() };
    assert_eq!(replace(&cluster, shows, "w1", SPARE).await.unwrap(), ExitStatus::Done);
    assert!(cluster.done().0.is_empty() && cluster.inventory_is_unchanged());
}

/// The inventory always names the machine that the next command must work on.
#[tokio::test(start_paused = true)]
async fn failed_replacement_resumes_with_the_same_command_and_then_with_up() {
    let cluster = Simulation::new();
    cluster.state().fails = Some("delete w1");
    assert_ne!(replace(&cluster, cluster.session(), "w1", SPARE).await.unwrap(), ExitStatus::Done);
    assert_eq!(cluster.done().0, ["cordon w1", "w1 remove.reset"]);
    assert!(cluster.inventory_is_unchanged());

    cluster.state().fails = Some("w1 kubernetes.join");
    assert_ne!(replace(&cluster, cluster.session(), "w1", SPARE).await.unwrap(), ExitStatus::Done);
    assert_eq!(cluster.done().0, ["delete w1", "w1 remove.clean"]);
    assert_eq!(address(&cluster, "w1").unwrap(), SPARE);
    let continues = cluster.operator.commands.borrow().last().unwrap().clone();
    assert!(continues.starts_with("kbootstrap up -f /") && continues.ends_with("lab.toml"), "{continues}");

    let (ended, _) = up::run(&cluster.session(), &cluster.means.desired(cluster.spec())).await.unwrap();
    assert_eq!(ended, ExitStatus::Done);
    assert_eq!(cluster.done().0, ["w1 kubernetes.join"]);
}
