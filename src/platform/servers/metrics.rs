//! What pods use and have used, according to Prometheus.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::http::{self, HttpError};
use crate::model::capacity::load::{History, Size, Usage};
use crate::transport::Tunnel;

const CPU: &str = r#"container_cpu_usage_seconds_total{job="resources"}"#;
const MEMORY: &str = r#"container_memory_working_set_bytes{job="resources"}"#;
/// Prometheus scrapes this often, in seconds.
const SCRAPE: u64 = 30;

#[derive(Deserialize)]
struct Answer {
    data: Data,
}

#[derive(Deserialize)]
struct Data {
    result: Vec<Sample>,
}

#[derive(Deserialize)]
struct Sample {
    metric: BTreeMap<String, String>,
    value: (f64, String),
}

/// The averages of the last five minutes.
///
/// # Errors
/// Prometheus doesn't answer.
pub async fn usage(tunnel: &Tunnel) -> Result<Usage, HttpError> {
    let by = ["namespace", "pod"];
    let cpu = ask(tunnel, &format!("1000 * sum by (namespace, pod) (rate({CPU}[5m]))"), by).await?;
    let memory = ask(tunnel, &format!("sum by (namespace, pod) (avg_over_time({MEMORY}[5m]))"), by).await?;
    Ok(sizes(&cpu, memory).map(|(key, size)| (key.into(), size)).collect())
}

/// The containers that have run for at least half of these last seconds, in any pods of their workload.
///
/// # Errors
/// Prometheus doesn't answer.
pub async fn history(tunnel: &Tunnel, seconds: u64) -> Result<History, HttpError> {
    let ([cpu, memory], by) = (history_queries(seconds), ["namespace", "workload", "container"]);
    let (cpu, memory) = (ask(tunnel, &cpu, by).await?, ask(tunnel, &memory, by).await?);
    Ok(sizes(&cpu, memory).map(|(key, size)| (key.into(), size)).collect())
}

/// The queries of [`history`], for CPU and memory.
pub fn history_queries(seconds: u64) -> [String; 2] {
    let step = (seconds / 500).max(SCRAPE);
    let window = step.max(4 * SCRAPE);
    let owners = r#"topk by (namespace, pod) (1, kube_pod_owner{owner_is_controller="true"})"#;
    let named = format!(r#"label_join({owners}, "workload", "/", "owner_kind", "owner_name")"#);
    let workloads =
        format!(r#"label_replace({named}, "workload", "Deployment/$1", "workload", "ReplicaSet/(.+)-[^-]+")"#);
    let past = |value: String| {
        let joined = format!("{value} * on (namespace, pod) group_left (workload) {workloads}");
        format!("(max by (namespace, workload, container) ({joined}))[{seconds}s:{step}s]")
    };
    let (cpu, memory) = (past(format!("rate({CPU}[{window}s])")), past(format!("max_over_time({MEMORY}[{window}s])")));
    let enough = seconds / step / 2;
    [
        format!("1000 * quantile_over_time(0.95, {cpu})"),
        format!("max_over_time({memory}) and count_over_time({memory}) >= {enough}"),
    ]
}

fn sizes<K: Ord>(cpu: &BTreeMap<K, u64>, memory: BTreeMap<K, u64>) -> impl Iterator<Item = (K, Size)> {
    memory.into_iter().filter_map(|(key, memory)| cpu.get(&key).copied().map(|cpu| (key, Size { cpu, memory })))
}

/// The values by these labels.
async fn ask<const N: usize>(
    tunnel: &Tunnel,
    query: &str,
    by: [&str; N],
) -> Result<BTreeMap<[String; N], u64>, HttpError> {
    let json = http::whole(http::get(tunnel, "/api/v1/query", &[("query", query)]).await?).await?;
    let answer: Answer = serde_json::from_slice(&json).map_err(|why| HttpError::Unreadable(why.to_string()))?;
    let entry = |Sample { mut metric, value }| {
        Some((by.map(|label| metric.remove(label).unwrap_or_default()), value.1.parse::<f64>().ok()?.round() as u64))
    };
    Ok(answer.data.result.into_iter().filter_map(entry).collect())
}
