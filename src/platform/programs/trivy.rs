//! Scans images with the user's Trivy. Its own variables and `trivy.yaml` apply.

use std::io;
use std::process::Command;

use serde::Deserialize;
use serde_json::Value;
use time::{Duration, OffsetDateTime, format_description::well_known::Rfc3339};

use crate::error::{Error, ExitStatus};
use crate::model::{image::ImageRef, scan::Finding};

/// Trivy itself accepts a database of any age if it's told not to update it.
const OLDEST: Duration = Duration::days(3);

#[derive(Deserialize)]
struct Report {
    /// Any other JSON must not count as a report without findings.
    #[serde(rename = "SchemaVersion")]
    _version: u32,
    #[serde(rename = "Results")]
    results: Option<Vec<Part>>,
}

#[derive(Deserialize)]
struct Part {
    #[serde(rename = "Vulnerabilities")]
    findings: Option<Vec<Finding>>,
}

/// Lets Trivy update its database, and returns that database's time. `None` with a server that doesn't tell it.
///
/// # Errors
/// Trivy isn't installed, or it has no recent database.
pub fn database() -> Result<Option<String>, Error> {
    // Unlike --download-db-only, a scan of nothing also works with a server, and if updates are turned off.
    let empty = tempfile::tempdir().map_err(|why| Error::new("create a temporary folder").cause(why))?;
    let failed = || Error::new("get Trivy's database of vulnerabilities");
    let offline = "without internet access, copy it to Trivy's cache and set TRIVY_SKIP_DB_UPDATE=true";
    let version = super::output(scanning("filesystem").arg(empty.path()))
        .and_then(|_| super::output(Command::new("trivy").args(["version", "--format", "json"])));
    let version = version.map_err(|why| match why.kind() {
        io::ErrorKind::NotFound => Error::new("scan images")
            .cause("`trivy` isn't in PATH")
            .hint("install Trivy 0.63 or newer: https://trivy.dev")
            .exit(ExitStatus::Usage),
        _ => failed().cause(complaint(&why)).hint(offline),
    })?;
    let version: Value = serde_json::from_str(&version).map_err(|why| failed().cause(why))?;
    let has_server = std::env::var_os("TRIVY_SERVER").is_some();
    let updated = if has_server { &version["Server"] } else { &version }["VulnerabilityDB"]["UpdatedAt"].as_str();
    let age = updated.and_then(|time| Some(OffsetDateTime::now_utc() - OffsetDateTime::parse(time, &Rfc3339).ok()?));
    match age {
        Some(age) if age > OLDEST => Err(failed()
            .cause(format!("it's {} days old, so a scan would miss recent vulnerabilities", age.whole_days()))
            .hint("update it: trivy image --download-db-only")),
        None if !has_server => Err(failed().cause("Trivy has none").hint(offline)),
        _ => Ok(updated.map(str::to_owned)),
    }
}

/// All findings, the worst first.
///
/// # Errors
/// Why Trivy has failed.
pub fn scan(image: &ImageRef, platform: &str) -> Result<Vec<Finding>, String> {
    let mut command = scanning("image");
    command.args(["--skip-db-update", "--image-src=remote", &format!("--platform={platform}"), "--", image.as_str()]);
    let json = super::output(&mut command).map_err(|why| complaint(&why))?;
    let report: Report = serde_json::from_str(&json).map_err(|why| format!("Trivy's report can't be read: {why}"))?;
    let mut findings: Vec<Finding> =
        report.results.into_iter().flatten().filter_map(|it| it.findings).flatten().collect();
    findings.sort();
    findings.dedup();
    Ok(findings)
}

/// Trivy calls home unless it gets both of the last two options.
fn scanning(target: &str) -> Command {
    let mut command = Command::new("trivy");
    command.args([
        target,
        "--quiet",
        "--format=json",
        "--output=",
        "--exit-code=0",
        "--scanners=vuln",
        "--list-all-pkgs=false",
    ]);
    command.args(["--disable-telemetry", "--skip-version-check"]);
    command
}

/// Without the time, and the chain of what Trivy was doing.
fn complaint(error: &io::Error) -> String {
    let text = error.to_string();
    let cause =
        text.rsplit_once("remote error: ").or_else(|| text.split_once("Fatal error\t")).map_or(&*text, |it| it.1);
    cause.trim_end_matches([';', ' ']).replace('\t', " ")
}
