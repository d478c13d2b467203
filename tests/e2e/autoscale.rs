//! `autoscale` and `cost`, on a control plane with a pool.

use std::fs;
use std::time::Duration;

use serde_json::{Value, json};

use crate::lab::running::{Running, is};
use crate::lab::{Lab, until};
use crate::platform::up;

const MINUTES: Duration = Duration::from_secs(300);
/// Nobody answers at the first one.
const SPARES: &str = "spares = ['10.77.0.99', '10.77.0.21']";

fn json(lab: &Lab, command: &str) -> Value {
    serde_json::from_str(&lab.kb(&format!("{command} --output json")).success()).expect("JSON")
}

fn has_node(lab: &Lab) -> bool {
    fs::read_to_string(lab.inventory()).expect("an inventory").contains("web-1")
}

pub fn up_without_the_spare(lab: &Lab) {
    let pool = format!("[[pool]]\nname = 'web'\ncpu = 2\nmemory = '2Gi'\nidle = '5s'\nprice = 33.33\n{SPARES}\n");
    lab.edit_inventory(|text| {
        format!("{}price = 10\n\n{pool}", text.split_once("[[node]]\nname = \"w1\"").expect("w1").0)
    });
    up(lab, &[]);
}

/// The machine at this address joins as web-1.
pub(crate) fn pool_grows_to_its_minimum(lab: &Lab, spare: &str) {
    let pool = format!("[[pool]]\nname = 'web'\ncpu = 2\nmemory = '2Gi'\nmin = 1\nspares = ['{spare}']\n");
    lab.edit_inventory(|text| format!("{text}\n{pool}"));
    assert_eq!(json(lab, "autoscale --plan")["add"][0]["node"], "web-1");
    assert!(!has_node(lab));
    lab.kb("autoscale --yes").success();
    assert!(has_node(lab));
    assert_eq!(lab.kubectl("cp1", "get nodes -l kbootstrap/pool=web -o name").success(), "node/web-1");
    lab.assert_plan_is_empty(&lab.inventory().display().to_string());
}

pub fn waiting_pods_get_a_spare(lab: &Lab) {
    lab.apply(include_str!("autoscale/pods.yaml")).success();
    until("the oversized pod counts", MINUTES, || lab.kb("autoscale").success().contains("doesn't fit on a new node"));
    assert!(!has_node(lab));

    lab.kubectl("cp1", "-n work scale deployment web --replicas=2").success();
    until("the plan has a node", MINUTES, || json(lab, "autoscale --plan")["add"][0]["node"] == "web-1");
    assert!(lab.kb("autoscale").failure(2).contains("--yes") && !has_node(lab));
    let mut run = Running::start(lab, &["autoscale", "--yes", "-f", &lab.inventory().display().to_string()]);
    let joins = run.until(MINUTES, |event| is(event, "op-started", "web-1", "kubernetes.join"));
    let second = lab.kb("autoscale --yes");
    let stderr = run.kill();
    assert!(joins, "{stderr}");
    assert!(second.failure(1).contains("already running"));
    let continued = lab.kb("autoscale --yes --wait=2m").success();
    assert!(continued.contains("+ add web-1: an earlier run") && !continued.contains("web-2"), "{continued}");
    lab.kubectl("cp1", "-n work rollout status deployment web --timeout=120s").success();
    assert_eq!(json(lab, "autoscale")["keep"][0]["node"], "web-1");
    lab.assert_plan_is_empty(&lab.inventory().display().to_string());
}

pub fn cost_adds_up(lab: &Lab) {
    let cost = json(lab, "cost");
    let rows = cost["rows"].as_array().expect("rows");
    let cents = |price: &Value| (price.as_f64().expect("a price") * 100.0).round() as i64;
    assert_eq!(
        (cents(&cost["total"]), rows.iter().map(|row| cents(&row["by_requests"])).sum()),
        (4333, 4333),
        "{cost}"
    );
    let work = rows.iter().find(|row| row["name"] == "work").expect("a row");
    assert_eq!(work["requested"], json!({"cpu_millis": 600, "memory_bytes": 512 << 20}));
    let allocatable = "get node web-1 -o jsonpath='{.status.allocatable.cpu} {.status.allocatable.memory}'";
    let allocatable = lab.kubectl("cp1", allocatable).success();
    let (cpus, kib) = allocatable.strip_suffix("Ki").and_then(|it| it.split_once(' ')).expect(&allocatable);
    let gib = cpus.parse::<f64>().expect("CPUs") * 8.0 + kib.parse::<f64>().expect("KiB") / f64::from(1 << 20);
    assert!((cents(&work["by_requests"]) as f64 - 3333.0 * (0.6 * 8.0 + 0.5) / gib).abs() < 1.0, "{cost}");
    assert_eq!(lab.kb("cost --csv").success().lines().count(), rows.len() + 1);
    println!("{}", lab.kb("cost").success());
}

pub fn idle_node_leaves(lab: &Lab) {
    lab.kubectl("cp1", "-n work delete deployment web --cascade=foreground").success();
    until("the node has left", MINUTES, || {
        println!("{}", lab.kb("autoscale --yes").success());
        !has_node(lab)
    });
    assert_eq!(lab.kubectl("cp1", "get nodes -o name").success(), "node/cp1");
    assert!(!lab.ssh("w1", "test -e /etc/kubernetes").ok());
}

/// The provider fails after it has created the machine, and the user removes the node by hand.
pub fn no_machine_is_leaked(lab: &Lab) {
    let (outage, machine) = (lab.folder().join("outage"), lab.folder().join("machine-web-1"));
    fs::write(lab.folder().join("machines.sh"), include_str!("autoscale/machines.sh")).expect("written");
    let commands =
        "min = 1\nmax = 2\ncreate = ['sh', 'machines.sh', 'create']\ndelete = ['sh', 'machines.sh', 'delete']";
    lab.edit_inventory(|text| text.replace(SPARES, commands));
    fs::write(&outage, "").expect("written");
    assert!(lab.kb("autoscale --yes").failure(1).contains("the provider has an outage") && machine.exists());
    fs::remove_file(&outage).expect("removed");
    lab.kb("autoscale --yes").success();
    assert!(has_node(lab) && !lab.folder().join("machine-web-2").exists());

    lab.edit_inventory(|text| text.replace("min = 1\n", ""));
    lab.kb("node remove web-1 --yes").success();
    lab.kb("autoscale --plan").success();
    assert!(machine.exists());
    assert!(lab.kb("autoscale --yes").success().contains("- remove web-1") && !machine.exists());
    assert_eq!(json(lab, "autoscale")["remove"], json!([]));
}
