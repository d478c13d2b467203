//! The alerts that Alertmanager has.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Deserialize;
use serde_json::Value;

use super::http::{self, HttpError};
use crate::model::platform::server::Alert;
use crate::transport::Tunnel;

/// `status` must not hang with a node.
const WITHIN: Duration = Duration::from_secs(10);

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Listed {
    labels: BTreeMap<String, String>,
    annotations: BTreeMap<String, String>,
    starts_at: String,
    status: Value,
}

/// The alerts that no other one explains, critical ones first. `None` without the heartbeat: then no Prometheus sends any.
///
/// # Errors
/// Alertmanager doesn't answer in time, or not with alerts.
pub async fn firing(tunnel: &Tunnel) -> Result<Option<Vec<Alert>>, HttpError> {
    let asked = async { http::whole(http::get(tunnel, "/api/v2/alerts", &[]).await?).await };
    parse(&tokio::time::timeout(WITHIN, asked).await.map_err(|_| HttpError::Timeout(WITHIN))??)
}

fn parse(json: &[u8]) -> Result<Option<Vec<Alert>>, HttpError> {
    let listed: Vec<Listed> = serde_json::from_slice(json).map_err(|why| HttpError::Unreadable(why.to_string()))?;
    let alert = |Listed { mut labels, mut annotations, starts_at, status }| Alert {
        silenced: status["silencedBy"][0].is_string(),
        name: labels.remove("alertname").unwrap_or_default(),
        severity: labels.remove("severity").unwrap_or_default(),
        summary: annotations.remove("summary").or_else(|| annotations.remove("description")).unwrap_or_default(),
        since: starts_at,
        runbook: annotations.remove("runbook_url"),
        labels,
    };
    let is_heartbeat = |it: &Listed| it.labels.get("alertname").is_some_and(|name| name == "Heartbeat");
    if !listed.iter().any(is_heartbeat) {
        return Ok(None);
    }
    let matters = |it: &Listed| !is_heartbeat(it) && it.status["inhibitedBy"][0].is_null();
    let mut alerts: Vec<Alert> = listed.into_iter().filter(matters).map(alert).collect();
    alerts.sort_by_key(|alert| (alert.severity != "critical", alert.name.clone(), alert.summary.clone()));
    Ok(Some(alerts))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn critical_alerts_come_first_and_silence_is_not_health() {
        let names = |all: &[(&str, &str)]| {
            let listed = all.iter().map(|(name, severity)| {
                let labels = json!({"alertname": name, "severity": severity});
                let by = if *severity == "inhibited" { json!(["a"]) } else { json!([]) };
                json!({"labels": labels, "annotations": {}, "startsAt": "", "status": {"inhibitedBy": by}})
            });
            let parsed = parse(json!(listed.collect::<Vec<_>>()).to_string().as_bytes()).unwrap();
            parsed.map(|alerts| alerts.into_iter().map(|alert| alert.name).collect::<String>())
        };
        assert_eq!(names(&[("A", "warning"), ("Heartbeat", "none"), ("B", "critical")]).unwrap(), "BA");
        assert_eq!(names(&[("Heartbeat", "inhibited"), ("A", "inhibited")]).unwrap(), "");
        assert_eq!(names(&[("A", "warning")]), None);
        assert!(parse(b"<html>").is_err());
    }
}
