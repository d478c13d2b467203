//! `[[pool]]`

use super::node;
use crate::diag::Problem;
use crate::diag::toml::{Table, Value};
use crate::inventory::keys::elsewhere;
use crate::inventory::{Places, raw};
use crate::model::capacity::load::Size;
use crate::model::capacity::pool::{Pool, PoolName, Source};
use crate::model::kubernetes::quantity::Quantity;
use crate::model::spec::node::Role;
use crate::model::value::invalid::Invalid;
use crate::model::value::timeout::Timeout;

/// As many as Kubernetes supports.
const MOST_NODES: u64 = 5000;
const IDLE: Timeout = Timeout::secs(600);

pub fn pool(mut table: Table<'_>, places: &Places) -> raw::Pool {
    table.need("name", "`name = \"web\"`");
    table.need("cpu", "`cpu = 4`, the CPUs of one machine");
    table.need("memory", "`memory = \"8Gi\"`, the memory of one machine");
    let name = table.parsed::<PoolName>("name");
    let [spares, create, delete] = ["spares", "create", "delete"].map(|key| table.value(key));
    let ips: Vec<_> = spares.iter().flat_map(Value::one_or_more).filter_map(|it| node::ip(&it)).collect();
    let source = match (&spares, &create, &delete) {
        (Some(spares), None, None) => {
            if spares.is_empty_list() {
                spares.refuse(&Invalid::new("it needs at least one IP"));
            }
            Some(Source::Spares(ips.iter().map(|ip| ip.value).collect()))
        }
        (None, Some(create), Some(delete)) => {
            table.need("max", "`max = 5`, the most machines that kbootstrap may create");
            Some(Source::Commands { create: command(create), delete: command(delete), folder: places.folder.clone() })
        }
        _ => {
            let problem = Problem::at(table.span(), "a pool needs either `spares`, or both `create` and `delete`");
            table.document().push(problem.hint("list machines that you have already: `spares = [\"10.0.0.31\"]`"));
            None
        }
    };
    let most = if ips.is_empty() { MOST_NODES } else { ips.len() as u64 };
    let max = table.number("max", 0, most).map_or(most, |max| max.value);
    let min = table.number("min", 0, max).map_or(0, |min| min.value);
    let (cpu, memory) = (table.number("cpu", 1, 4096), table.value("memory").and_then(|it| memory(&it)));
    let idle = table.parsed("idle").map_or(IDLE, |idle| idle.value);
    let (zone, price) = (node::zone(&mut table), node::price(&mut table));
    let labels = table.table("labels").map(|labels| node::labels(&labels)).unwrap_or_default();
    let taints = table.list("taints");
    table.finish(elsewhere);
    let whole = || {
        Some(Pool {
            name: name.clone()?.value,
            min: min as usize,
            max: max as usize,
            size: Size { cpu: cpu?.value * 1000, memory: memory? },
            idle,
            source: source?,
            zone: zone.map(|zone| zone.value),
            labels: labels.iter().map(|(key, value)| (key.value.clone(), value.clone())).collect(),
            taints: taints.iter().cloned().map(|taint| taint.value).collect(),
            price,
        })
    };
    raw::Pool { whole: whole(), name, spares: ips, labels, taints }
}

/// A program, or a list of it and its arguments. No shell reads them.
fn command(value: &Value<'_>) -> Vec<String> {
    let words: Vec<String> =
        value.one_or_more().iter().filter_map(|word| Some(word.text()?.value.to_owned())).collect();
    let is_line = value.as_text().is_some_and(|text| text.contains(' '));
    if is_line || value.is_empty_list() || words.first().is_some_and(String::is_empty) {
        let why = Invalid::new("this must be a program, or a list of a program and its arguments");
        value.refuse(&why.hint("write it as [\"./machines\", \"create\"]"));
    }
    words
}

fn memory(value: &Value<'_>) -> Option<u64> {
    let bytes = Quantity::parse(value.text()?.value).map(Quantity::whole);
    let bytes = bytes.filter(|bytes| (Role::Worker.least_memory()..1 << 50).contains(bytes));
    if bytes.is_none() {
        value.refuse(
            &Invalid::new("this isn't the memory of a worker").hint("write it as \"8Gi\"; the least is \"700Mi\""),
        );
    }
    bytes
}
