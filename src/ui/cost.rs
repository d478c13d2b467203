//! The cost of a cluster, as readable text and as CSV.

use super::{Paint, table};
use crate::model::capacity::price::Price;
use crate::plan::capacity::cost::{Advice, Cost, Row};

/// More suggestions are only in JSON.
const MOST_ADVICE: usize = 20;

pub fn cost(cost: &Cost, paint: Paint) -> String {
    let mut rows: Vec<[String; 7]> = cost.rows.iter().map(row).collect();
    let has_use = cost.rows.iter().any(|row| row.used.is_some());
    let mut total: [String; 7] = Default::default();
    (total[0], total[5], total[6]) =
        ("total".to_owned(), money(Some(cost.total)), money(has_use.then_some(cost.total)));
    rows.push(total);
    let head = ["NAMESPACE", "CPU REQUESTED", "USED", "MEMORY REQUESTED", "USED", "COST BY REQUESTS", "BY USE"];
    let (head, rows) = table::lines(head, &rows);
    let mut parts = vec![format!("{}\n{}", paint.bold(head), rows.join("\n"))];
    if !has_use {
        parts.push("The real use comes from the component `metrics-server` or `monitoring`.".to_owned());
    }
    if !cost.could_go.is_empty() {
        let names: Vec<&str> = cost.could_go.iter().map(|it| it.node.as_str()).collect();
        let saved: Price = cost.could_go.iter().filter_map(|it| it.price).sum();
        parts.push(format!(
            "By their requests, all pods would fit without {}. That would save {saved} a month.",
            names.join(", ")
        ));
    }
    parts.push(match cost.requests.as_deref() {
        None => "Suggestions for requests need the component `monitoring`, with data for half of --history.".to_owned(),
        Some([]) => "No requests to change among the containers that have a history.".to_owned(),
        Some(all) => advice(all, paint),
    });
    parts.join("\n\n") + "\n"
}

fn row(row: &Row) -> [String; 7] {
    let cores = |millis: u64| format!("{:.2}", millis as f64 / 1000.0);
    let gib = |bytes: u64| format!("{:.2} GiB", bytes as f64 / f64::from(1 << 30));
    let (cpu, memory) = row.used.map_or(("-".to_owned(), "-".to_owned()), |used| (cores(used.cpu), gib(used.memory)));
    let (by_requests, by_use) = (money(Some(row.by_requests)), money(row.by_use));
    [row.name.clone(), cores(row.requested.cpu), cpu, gib(row.requested.memory), memory, by_requests, by_use]
}

fn money(price: Option<Price>) -> String {
    price.map_or_else(|| format!("{:>8}", "-"), |price| format!("{price:>8}"))
}

fn advice(all: &[Advice], paint: Paint) -> String {
    let row = |Advice { namespace, workload, container, pods, requested, better }: &Advice| {
        [
            namespace.clone(),
            workload.clone(),
            container.clone(),
            pods.to_string(),
            requested.to_string(),
            better.to_string(),
        ]
    };
    let rows: Vec<[String; 6]> = all.iter().take(MOST_ADVICE).map(row).collect();
    let (head, mut rows) =
        table::lines(["NAMESPACE", "WORKLOAD", "CONTAINER", "PODS", "REQUESTS", "BETTER REQUESTS"], &rows);
    if all.len() > MOST_ADVICE {
        rows.push(format!("`--output json` lists {} more.", all.len() - MOST_ADVICE));
    }
    format!("{}\n{}", paint.bold(head), rows.join("\n"))
}

/// Without a row for the total, so that a spreadsheet can add the columns.
pub fn cost_csv(cost: &Cost) -> String {
    let mut text = "namespace,cpu_requested_millis,cpu_used_millis,memory_requested_bytes,memory_used_bytes,\
                    cost_by_requests,cost_by_use\n"
        .to_owned();
    for Row { name, requested, used, by_requests, by_use } in &cost.rows {
        // No real namespace has other characters. They could make a formula, or another column.
        let name = name.replace(|c: char| !c.is_ascii_alphanumeric() && !"-() ".contains(c), "_");
        let (cpu, memory) = used.map(|used| (used.cpu.to_string(), used.memory.to_string())).unwrap_or_default();
        let (name, by_use) = (name.trim_start_matches('-'), by_use.map(|price| price.to_string()).unwrap_or_default());
        text += &format!("{name},{},{cpu},{},{memory},{by_requests},{by_use}\n", requested.cpu, requested.memory);
    }
    text
}
