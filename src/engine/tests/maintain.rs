//! `reboot` and `patch` on a simulated cluster.

use super::simulation::Simulation;
use crate::{
    engine::{
        Failure,
        workflows::maintain::{Maintain, Task},
    },
    error::ExitStatus,
    facts::{boot, updates},
    model::{state::rolling::RollTerms, value::timeout::Timeout},
};

const ALL: [&str; 5] = ["cp1", "cp2", "cp3", "w1", "w2"];
const PATCH: Task = Task::Patch { security_only: false };

async fn run(cluster: &Simulation, task: Task, nodes: &[&str]) -> Result<ExitStatus, Failure> {
    let nodes = nodes.iter().map(|name| name.parse().unwrap()).collect();
    let maintain = Maintain { task, nodes, terms: RollTerms::default(), reboot_timeout: Timeout::secs(60) };
    maintain.run(&cluster.session(), cluster.means.desired(cluster.spec())).await
}

/// The drains, installations and reboots since the last call.
fn turns(cluster: &Simulation) -> Vec<String> {
    let is_turn =
        |line: &String| ["drain ", "uncordon ", " reboots", ".updates"].iter().any(|part| line.contains(part));
    cluster.done().0.into_iter().filter(is_turn).collect()
}

fn turn(node: &str) -> [String; 3] {
    [format!("drain {node}"), format!("{node} reboots"), format!("uncordon {node}")]
}

#[tokio::test(start_paused = true)]
async fn nodes_reboot_one_at_a_time_whenever_it_is_asked_for() {
    let cluster = Simulation::new();
    for nodes in [&ALL[..], &ALL, &["w2"]] {
        assert_eq!(run(&cluster, Task::Reboot, nodes).await.unwrap(), ExitStatus::Done);
        assert_eq!(turns(&cluster), nodes.iter().copied().flat_map(turn).collect::<Vec<_>>());
        assert!(cluster.state().boots.is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn run_stops_at_a_node_that_does_not_come_back_and_resumes_there() {
    let cluster = Simulation::new();
    cluster.state().fails = Some("cp2 reboots");
    assert_ne!(run(&cluster, Task::Reboot, &ALL).await.unwrap(), ExitStatus::Done);
    assert_eq!(turns(&cluster), [&turn("cp1")[..], &turn("cp2")[..1]].concat());

    cluster.state().fails = Some("uncordon w1");
    assert_ne!(run(&cluster, Task::Reboot, &ALL).await.unwrap(), ExitStatus::Done);
    assert_eq!(turns(&cluster), [&turn("cp2")[..], &turn("cp3"), &turn("w1")[..2]].concat());

    assert_eq!(run(&cluster, Task::Reboot, &ALL).await.unwrap(), ExitStatus::Done);
    assert_eq!(turns(&cluster), [&turn("w1")[2..], &turn("w2")].concat());
}

#[tokio::test(start_paused = true)]
async fn no_member_reboots_while_another_is_down_but_workers_do() {
    let cluster = Simulation::new();
    cluster.state().power_off("10.0.0.13");
    cluster.assert_refused(
        run(&cluster, Task::Reboot, &["cp1"]).await,
        "cp3 doesn't answer, so no other etcd member may stop",
    );
    assert_eq!(run(&cluster, Task::Reboot, &["w1"]).await.unwrap(), ExitStatus::Done);
    assert_eq!(turns(&cluster), turn("w1"));
}

#[tokio::test(start_paused = true)]
async fn node_that_is_not_ready_comes_first_and_is_not_drained() {
    let cluster = Simulation::new();
    cluster.state().live.nodes.get_mut(&"w2".parse().unwrap()).unwrap().ready = false;
    assert_eq!(run(&cluster, Task::Reboot, &["w1", "w2"]).await.unwrap(), ExitStatus::Done);
    assert_eq!(turns(&cluster), [&turn("w2")[1..], &turn("w1")].concat());
}

#[tokio::test(start_paused = true)]
async fn patch_drains_only_for_updates_and_reboots_only_where_needed() {
    let cluster = Simulation::new();
    cluster.state().says("10.0.0.21", updates::ASKED, "Inst vim [1] (2 lab [all])\n");
    cluster.state().says("10.0.0.22", boot::ASKED, &format!("{:036}\npackages ask for it\n", 0));
    assert_eq!(run(&cluster, PATCH, &ALL).await.unwrap(), ExitStatus::Done);
    assert_eq!(
        turns(&cluster),
        [&["drain w1", "w1 patch.updates", "uncordon w1"].map(String::from)[..], &turn("w2")].concat()
    );
    assert_eq!(run(&cluster, PATCH, &ALL).await.unwrap(), ExitStatus::Done);
    assert_eq!(turns(&cluster), [""; 0]);

    cluster.state().says("10.0.0.21", updates::ASKED, "failed E: Unmet dependencies\n");
    cluster.assert_refused(run(&cluster, PATCH, &ALL).await, "the updates of w1 are unknown");
}
