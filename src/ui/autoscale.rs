//! What `autoscale` has decided, as readable text.

use super::{Paint, indented};
use crate::model::value::words::counted;
use crate::plan::capacity::autoscale::{Decision, Move, Unhelped};
use crate::plan::capacity::records::Problem;

pub fn autoscale(decision: &Decision, paint: Paint) -> String {
    let Decision { add, remove, keep, unhelped, problems, .. } = decision;
    let line = |verb: &str, it: &Move| format!("{verb} {}: {}", it.node, indented(&it.why, 4));
    let waits = |Unhelped { namespace, workload, pods, why }: &Unhelped| {
        indented(&format!("! no node for {} of {workload} in {namespace}: {why}", counted(*pods, "pod")), 4)
    };
    let problem = |Problem { name, why, hint }: &Problem| indented(&format!("! {name}: {why}\nhint: {hint}"), 4);
    let mut lines: Vec<String> = add.iter().map(|it| paint.green(line("+ add", it))).collect();
    lines.extend(remove.iter().map(|it| paint.red(line("- remove", it))));
    lines.extend(keep.iter().map(|it| line("  keep", it)));
    lines.extend(unhelped.iter().map(|it| paint.yellow(waits(it))));
    lines.extend(problems.iter().map(|it| paint.yellow(problem(it))));
    if add.is_empty() && remove.is_empty() {
        lines.push("No node to add or remove.".to_owned());
    }
    lines.join("\n") + "\n"
}
