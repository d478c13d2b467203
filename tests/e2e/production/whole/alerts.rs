//! The alerts, as Prometheus, `status`, Slack and the heartbeat's receiver see them.

use serde_json::{Value, json};

use super::wait;
use crate::lab::Lab;
use crate::monitoring::outside::{Page, received};

/// This covers all the time since `up`.
pub(super) fn only_the_heartbeat_has_fired(lab: &Lab) {
    let heartbeats = || received(&lab.folder().join("outside"), "heartbeat");
    let earlier_heartbeats = heartbeats().len();
    let metrics = Page::open(lab, "metrics");
    assert_everything_is_watched(lab, &metrics);

    // Some alerts fire only after half an hour, so none may be pending either.
    let active = || json!(metrics.query("ALERTS{alertname!='Heartbeat'} or up == 0")).to_string();
    wait("no alert is pending, and all targets are up", active, |series| series == "[]");
    let fired = metrics.query("last_over_time(ALERTS{alertstate='firing'}[1d])");
    let names: Vec<&Value> = fired.iter().map(|series| &series["metric"]["alertname"]).collect();
    assert_eq!(names, ["Heartbeat"]);

    let new_heartbeats = || json!(heartbeats()[earlier_heartbeats..]).to_string();
    wait("another heartbeat arrives", new_heartbeats, |sent| sent.contains(r#""alertname":"Heartbeat""#));
    // Unlike Prometheus, these two also know the alerts that come from logs.
    let status = lab.kb("status").success();
    assert!(status.contains("No alerts are firing."), "{status}");
    assert_eq!(slack_messages(lab), "[]");
}

/// This also proves that Slack would have got an earlier alert.
pub(super) fn slack_reports_node_down(lab: &Lab, node: &str) {
    let summary = format!("{node} isn't ready");
    let reports_it = |sent: &str| sent.contains("prod: NodeDown is firing") && sent.contains(&summary);
    wait("Slack gets NodeDown", || slack_messages(lab), reports_it);
}

/// Rules without data would be silent, too.
fn assert_everything_is_watched(lab: &Lab, metrics: &Page<'_>) {
    for condition in [
        "sum(up{job='apiserver'}) == 2",
        "sum(up{job='etcd'}) == 3",
        "sum(up{job='kubelet'}) == 4",
        "count(kube_node_info) == 4",
        "count(kbootstrap_backup_failed) == 2",
        "count(kbootstrap_volume_backup_failed) == 4",
        "sum(vmalert_execution_total) > sum(vmalert_execution_errors_total)",
    ] {
        wait(condition, || json!(metrics.query(condition)).to_string(), |series| series != "[]");
    }
    let audit = lab.kb("logs --since 1h audit.name:=kbootstrap-gitops").success();
    assert!(audit.contains("clusterrolebindings"), "{audit}");
}

fn slack_messages(lab: &Lab) -> String {
    json!(received(&lab.folder().join("outside"), "slack")).to_string()
}
