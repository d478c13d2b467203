//! The components `monitoring` and `logs`, with their real programs. The checks of logs are in [`logs`].

mod logs;
pub(crate) mod outside;

use std::collections::BTreeMap;
use std::fs;
use std::time::Duration;

use serde_json::{Value, json};

use crate::lab::{Lab, Shape, Stages, build_assets, until};
use outside::{Outside, Page, SECRET};

const MINUTES: Duration = Duration::from_secs(300);

/// Two control planes, so that a worker has an etcd member.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn the_cluster_is_watched() {
    build_assets(&["image-haproxy", "image-logs", "image-monitoring", "image-storage", "release-1.31"]);
    let lab =
        &Lab::up("monitoring", Shape { variants: vec![("all", "no-forwarding,max-sessions-2")], ..Shape::of(2, 1) });
    let outside = &Outside::start(lab);
    Stages::on("monitoring")
        .stage("up", || first_up_installs_both(lab))
        .stage("all targets are up", || all_targets_are_up(lab))
        .stage("dashboards", || every_query_has_data(lab))
        .stage("nothing is exposed", || nothing_is_exposed(lab))
        .stage("no line is lost", || logs::no_line_is_lost(lab, outside))
        .stage("cost", || cost_knows_use_and_history(lab))
        .stage("upgrade", || only_the_heartbeat_fires_in_an_upgrade(lab, outside))
        .stage("intrusions", || logs::intrusions_raise_alerts(lab, outside))
        .stage("one query finds all sources", || logs::one_query_finds_all_sources(lab))
        .stage("stale logs", || stale_logs_come_with_a_warning(lab))
        .stage("faults", || faults_fire_and_resolve(lab, outside))
        .stage("open without the API", || pages_open_without_the_api(lab))
        .stage("reset", || reset_leaves_nothing(lab))
        .end();
}

fn first_up_installs_both(lab: &Lab) {
    let backup = format!("\n[backup]\nrecipients = [\"{}\"]\nschedule = \"daily\"\n", lab.age_key("backup.key").0);
    lab.edit_inventory(|text| format!("{text}{backup}{}", include_str!("monitoring/inventory.toml")));
    for command in ["plan --output json", "up --yes -vv", "platform show monitoring"] {
        let outcome = lab.kb(command);
        assert!(outcome.ok() && !outcome.to_string().contains(SECRET), "{outcome}");
    }
    lab.kb("plan --exit-code").success();
    apply(lab, include_str!("monitoring/pods.yaml"));
}

fn apply(lab: &Lab, yaml: &str) {
    lab.apply(yaml).success();
}

fn cost_knows_use_and_history(lab: &Lab) {
    lab.edit_inventory(|text| text.replace("price = 10\n", "").replace("\nrole = ", "\nprice = 10\nrole = "));
    let image = "registry.k8s.io/e2e-test-images/busybox:1.36.1-1";
    lab.kubectl("cp1", &format!("create deployment idle --image={image} -- sleep 3600")).success();
    until("a workload without requests gets some", MINUTES, || {
        let cost: Value = serde_json::from_str(&lab.kb("cost --history 5m --output json").success()).expect("JSON");
        assert!(cost["rows"][0]["used"]["memory_bytes"].as_u64() > Some(0), "{cost}");
        let advice = &cost["requests"][0];
        advice["workload"] == "Deployment/idle" && advice["better"]["memory_bytes"].as_u64() > Some(0)
    });
    lab.kubectl("cp1", "delete deployment idle").success();
}

fn all_targets_are_up(lab: &Lab) {
    let metrics = Page::open(lab, "metrics");
    let wanted = json!({
        "apiserver": "2", "controller-manager": "2", "scheduler": "2", "etcd": "3", "kubelet": "3", "resources": "3", "node": "3",
        "kube-state-metrics": "1", "monitoring": "4", "pods": "6", "services": "2",
    });
    until(&format!("these targets are up: {wanted}"), MINUTES, || {
        let found = metrics.query("sum by (job) (up)");
        let counts = found.iter().map(|it| (it["metric"]["job"].as_str().unwrap(), &it["value"][1]));
        json!(counts.collect::<BTreeMap<_, _>>()) == wanted
    });
    assert_eq!(metrics.query("up == 0"), [] as [Value; 0]);
    assert_eq!(metrics.query("shop_orders_total{namespace='default', pod='shop'} == 7").len(), 1);
    let in_a_year = "(min by (node) (kbootstrap_certificate_expiry_timestamp_seconds) - time()) / 86400 > 360 < 366";
    assert_eq!(metrics.query(in_a_year).len(), 3);
    assert_eq!(metrics.query("abs(kbootstrap_backup_due_timestamp_seconds - time()) <= 86400").len(), 2);
    until("status knows the alerts", MINUTES, || lab.kb("status").stdout.contains("No alerts are firing."));
}

fn every_query_has_data(lab: &Lab) {
    let (metrics, mut queries) = (Page::open(lab, "metrics"), Vec::new());
    for name in ["cluster", "etcd", "nodes", "workloads"] {
        let text = fs::read_to_string(format!("{}/docs/dashboards/{name}.json", env!("CARGO_MANIFEST_DIR")));
        let dashboard: Value = serde_json::from_str(&text.expect(name)).expect(name);
        let targets = dashboard["panels"].as_array().expect("panels").iter().flat_map(|it| it["targets"].as_array());
        let filled =
            |expr: &str| expr.replace("$__rate_interval", "2m").replace("$node", ".*").replace("$namespace", ".*");
        queries.extend(targets.flatten().map(|target| filled(target["expr"].as_str().expect("a query"))));
    }
    assert!(queries.len() > 30, "{queries:?}");
    until("every query has data", MINUTES, || {
        queries.retain(|query| metrics.query(query).is_empty());
        queries.first().inspect(|query| eprintln!("no data yet: {query}")).is_none()
    });
}

fn nothing_is_exposed(lab: &Lab) {
    let open =
        lab.root("cp1", "ss -Hltn | awk '$4 !~ /^127\\./ { sub(/.*:/, \"\", $4); print $4 }' | sort -un | xargs");
    assert_eq!(
        open, "22 2379 2380 6443 10250 10256 20244",
        "sshd, etcd, the API, the kubelet, kube-proxy, kube-router"
    );
    let ip = |namespace: &str, app: &str| {
        let first = "-o jsonpath='{.items[0].status.podIP}'";
        lab.kubectl("cp1", &format!("-n {namespace} get pods -l app.kubernetes.io/name={app} {first}")).success()
    };
    // With crictl, because `kubectl exec` would raise an alert.
    let reaches = |url: &str| {
        let pod = "$(sudo crictl ps -q --name '^web$')";
        lab.ssh("w1", &format!("sudo crictl exec {pod} curl -sf -o /dev/null --max-time 3 {url}")).ok()
    };
    let prometheus = format!("http://{}:9090/-/ready", ip("kube-monitoring", "prometheus"));
    let others = [
        format!("http://{}:9093/-/ready", ip("kube-monitoring", "alertmanager")),
        format!("http://{}:2381/metrics", ip("kube-monitoring", "relay")),
        format!("http://{}:9428/health", ip("kube-logs", "victoria-logs")),
    ];
    assert!(!reaches(&prometheus));
    lab.kubectl("cp1", "label namespace default kbootstrap/reads-metrics=true").success();
    until("a reader reaches Prometheus", MINUTES, || reaches(&prometheus));
    assert!(!others.iter().any(|url| reaches(url)));
    lab.kubectl("cp1", "delete pod shop").success();
}

/// This also shows that `up` has raised none.
fn only_the_heartbeat_fires_in_an_upgrade(lab: &Lab, outside: &Outside) {
    lab.kubectl("cp1", "delete pod numbers").success();
    lab.kb("upgrade --yes --to 1.31.4").success();
    let before = outside.received("heartbeat").len();
    until("two more heartbeats arrive", MINUTES, || outside.received("heartbeat").len() > before + 1);
    assert_eq!(outside.alerts(), [""; 0]);
    lab.kb("plan --exit-code").success();
}

/// Without its kubelet, the store runs on, but its Service no longer leads to it.
fn stale_logs_come_with_a_warning(lab: &Lab) {
    let node = "-n kube-logs get pods -l app.kubernetes.io/name=victoria-logs -o jsonpath='{.items[0].spec.nodeName}'";
    let node = lab.kubectl("cp1", node).success();
    let warns = || lab.kb("logs mallory").stderr.contains(&format!("on {node} isn't ready"));
    lab.root(&node, "systemctl stop kubelet");
    until("logs warns", MINUTES, warns);
    lab.root(&node, "systemctl start kubelet");
    until("the warning ends", MINUTES, || !warns());

    // With 3 GiB left, the store refuses new lines, but the lab's kubelets evict nothing yet.
    let is_full = || lab.kb("logs mallory").stderr.contains(&format!("on {node} has too little disk space"));
    assert!(!is_full());
    let size = "$(($(df --output=avail -BM /var/lib/local-storage | tr -dc 0-9) - 3072))M";
    lab.root(&node, &format!("fallocate -l {size} /var/lib/local-storage/filler"));
    until("logs warns of the disk", MINUTES, is_full);
    lab.root(&node, "rm /var/lib/local-storage/filler");
    until("the store has space again", MINUTES, || !is_full());
}

fn faults_fire_and_resolve(lab: &Lab, outside: &Outside) {
    lab.root("cp1", "systemctl stop kubelet");
    lab.root("cp2", "systemctl stop kbootstrap-etcd; systemctl restart kube-backup.service || :");
    lab.fill("cp2");
    let alerts = [
        "NodeDown: cp1 ",
        "EtcdMemberDown: The etcd member on cp2 ",
        "DiskFull: /var/lib/containerd (/dev/loop",
        "BackupFailed: The last backup on cp2 ",
    ];
    let expect = |status| outside.expect(&alerts.map(|it| format!("{status} {it}")).each_ref().map(String::as_str));
    expect("firing");
    let status = lab.kb("status").stdout;
    assert!(status.contains("ALERT NodeDown (critical)\n      cp1 isn't ready"), "{status}");
    assert!(status.contains("what to do: docs/alerts.md#nodedown"), "{status}");
    for name in ["slack", "mail"] {
        until(name, MINUTES, || json!(outside.received(name)).to_string().contains("EtcdMemberDown is firing"));
    }
    lab.unfill("cp2");
    lab.root("cp1", "systemctl start kubelet");
    lab.root("cp2", "systemctl start kbootstrap-etcd; systemctl restart kube-backup.service");
    expect("resolved");
}

fn pages_open_without_the_api(lab: &Lab) {
    for node in ["cp1", "cp2"] {
        lab.root(node, "systemctl stop kbootstrap-etcd");
    }
    assert!(!Page::open(lab, "metrics").query("up{job='etcd'}").is_empty());
    assert!(lab.kb("logs mallory").success().contains("hello from mallory"));
}

fn reset_leaves_nothing(lab: &Lab) {
    lab.kb(&format!("reset --yes-delete {}", lab.cluster())).success();
    let left = "systemctl is-active kube-metrics; ls -d /var/lib/kube-logs /run/kube-metrics /run/kube-relay";
    assert_eq!(lab.ssh("w1", left).stdout, "inactive\n");
}
