//! `kbootstrap audit`: compares the nodes with the CIS Kubernetes Benchmark.

mod checks;
mod compare;

use std::{collections::BTreeMap, path::PathBuf};

use clap::Args;

use super::{Format, Machines, Output, prepare, reach};
use crate::{
    engine::Failure,
    error::{Error, ExitStatus},
    gather::{self, Ask, Target},
    model::state::observe::Observation,
    ui::{self, AuditOutcome},
};

/// Check the cluster's settings against the CIS Kubernetes Benchmark
///
/// Reads the configuration of all nodes over SSH and changes nothing. Where kbootstrap deviates from the benchmark, it gives the
/// reason. The exit status is 1 if a check fails, and 4 if a node can't be reached.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap audit --output json")]
pub struct Audit {
    #[command(flatten)]
    machines: Machines,

    /// Also write the results to this file as a JUnit report, for CI
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
}

impl Audit {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let spec = self.machines.inventory.spec()?;
        let password = prepare::sudo_password(&spec, &self.machines.inventory)?;
        let reads = compare::reads();
        let targets = spec.nodes.iter().map(|node| Target {
            name: node.name.clone(),
            ssh: reach::target(node, self.machines.accept_new_host_keys, password.as_ref()),
            ask: Ask::new(&reads),
            keep: false,
        });
        let gathered = gather::observe(reach::connector(), targets.collect()).await;
        let (mut nodes, mut silent) = (Vec::new(), BTreeMap::new());
        for node in &spec.nodes {
            match &gathered[&node.name].observation {
                Observation::Seen(seen) => {
                    nodes.push((node.name.as_str(), &**seen));
                    if let Some(path) = compare::missing(node, seen) {
                        silent.insert(node.name.to_string(), format!("{path} is missing: run `kbootstrap plan`"));
                    }
                }
                Observation::Unknown { error, .. } => drop(silent.insert(node.name.to_string(), error.clone())),
            }
        }
        let rows = compare::rows(&spec, &nodes);
        if let Some(path) = &self.junit {
            let report = ui::junit(spec.name.as_str(), &rows, &silent);
            let failed = |why: std::io::Error| Error::new(format!("write {}", path.display())).cause(why);
            std::fs::write(path, report).map_err(failed)?;
        }
        match output.format() {
            Format::Human => {
                output.result(&ui::audit(&rows, &silent, output.is_verbose(), output.paint()))?;
                output.hint(gathered.values().map(|node| &node.observation));
            }
            Format::Json => output.document(&ui::json::audit(&rows, &silent))?,
        }
        let fails = rows.iter().any(|row| row.outcome == AuditOutcome::Failed);
        Ok(match (fails, silent.is_empty()) {
            (true, _) => ExitStatus::Failed,
            (false, false) => ExitStatus::Partial,
            (false, true) => ExitStatus::Done,
        })
    }
}
