//! `kbootstrap scan`: known vulnerabilities in the images that run in the cluster.

use std::collections::{BTreeMap, BTreeSet};

use clap::Args;

use super::{Format, Output, control_planes::Access, inventory::Inventory, reach};
use crate::{
    diag::suggestion,
    engine::Failure,
    error::{Error, ExitStatus},
    model::{
        capacity::load::Load,
        platform::scan::{self, Image, Scanned, Severity, Workload},
        spec::mirror::ImagesSpec,
        value::name::Namespace,
    },
    platform::programs::trivy,
    ui,
};

/// List known vulnerabilities in the images that run in the cluster
///
/// Needs Trivy on your machine, which pulls each image from its registry, by the digest that runs. The exit status is 4 if some
/// images can't be scanned, and 1 if none can, or if Trivy's database is more than three days old.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap scan --namespace shop --exit-code")]
pub struct Scan {
    #[command(flatten)]
    inventory: Inventory,

    /// Only this namespace; can be repeated
    #[arg(long, short, value_name = "NAME")]
    namespace: Vec<Namespace>,

    /// The lowest severity to list: critical, high, medium, low or unknown
    #[arg(long, value_name = "LEVEL", default_value = "high", value_parser = severity)]
    severity: Severity,

    /// Only vulnerabilities that a newer package fixes
    #[arg(long)]
    fixable: bool,

    /// Exit with status 3 if any are listed
    #[arg(long)]
    exit_code: bool,

    /// Print SARIF 2.1.0, as GitHub's code scanning reads it
    #[arg(long)]
    sarif: bool,
}

fn severity(text: &str) -> Result<Severity, &'static str> {
    let found = Severity::ALL.into_iter().find(|it| it.to_string().eq_ignore_ascii_case(text));
    found.ok_or("must be one of critical, high, medium, low and unknown")
}

impl Scan {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        if self.sarif {
            output.refuse_json("--sarif")?;
        }
        let access = Access::new(&self.inventory.clone().into(), reach::connector())?;
        let (_, load) = access.look(&[]).await.load().await?;
        let running = scan::running(&load, &self.namespaces(&load)?);
        output.say("Checking Trivy's database");
        let database = trivy::database()?;
        let images: BTreeSet<&Image> = running.values().flatten().collect();
        let mut results = BTreeMap::new();
        for (at, image) in images.iter().enumerate() {
            output.say(&format!("[{}/{}] {}", at + 1, images.len(), ui::indented(&image.name, 4)));
            results.insert(*image, self.scanned(image, &access.spec.images));
        }
        let workload = |((namespace, workload), images): (&(String, String), &BTreeSet<Image>)| Workload {
            namespace: namespace.clone(),
            workload: workload.clone(),
            images: images.iter().map(|image| results[image].clone()).collect(),
        };
        let scan = scan::Scan { database, workloads: running.iter().map(workload).collect() };
        match output.format() {
            Format::Json => output.document(&ui::json::scan(&scan))?,
            Format::Human if self.sarif => output.document(&ui::sarif(&scan))?,
            Format::Human => output.result(&ui::scan(&scan, self.severity, output.paint()))?,
        }
        let failed = results.values().filter(|it| it.error.is_some()).count();
        Ok(match failed {
            0 if self.exit_code && results.values().any(|it| !it.findings.is_empty()) => ExitStatus::Pending,
            0 => ExitStatus::Done,
            _ if failed < results.len() => ExitStatus::Partial,
            _ => ExitStatus::Failed,
        })
    }

    /// A misspelt one must not pass as clean.
    fn namespaces(&self, load: &Load) -> Result<Vec<&str>, Error> {
        let known: BTreeSet<&str> =
            load.pods.iter().filter(|it| it.node.is_some()).map(|it| it.namespace.as_str()).collect();
        let names: Vec<&str> = self.namespace.iter().map(Namespace::as_str).collect();
        let Some(name) = names.iter().find(|name| !known.contains(**name)) else { return Ok(names) };
        Err(Error::new(format!("scan namespace {name}"))
            .cause("no pod runs there")
            .hint(suggestion(name, "namespaces", known.iter().copied()))
            .exit(ExitStatus::Usage))
    }

    fn scanned(&self, image: &Image, images: &ImagesSpec) -> Scanned {
        let found =
            image.source(images).map_err(|why| why.to_string()).and_then(|it| trivy::scan(&it, &image.platform));
        let error = found.as_ref().err().cloned();
        let (mut findings, note) = found.unwrap_or_default();
        findings.retain(|it| it.severity <= self.severity && (it.fixed.is_some() || !self.fixable));
        Scanned { image: image.clone(), findings, note, error }
    }
}
