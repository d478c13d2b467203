//! Scans images with the user's Trivy. Its own variables and `trivy.yaml` apply.

use std::process::Command;
use std::{env, io};

use serde::Deserialize;
use serde_json::Value;
use time::{Duration, OffsetDateTime, format_description::well_known::Rfc3339};

use crate::error::{Error, ExitStatus};
use crate::model::{platform::scan::Finding, value::image::ImageRef};
use crate::{input, yaml};

/// Trivy itself accepts a database of any age if it's told not to update it.
const OLDEST: Duration = Duration::days(3);
const OFFLINE: &str = "without internet access, copy it to Trivy's cache and set TRIVY_SKIP_DB_UPDATE=true";

#[derive(Deserialize)]
struct Report {
    /// Any other JSON must not count as a report without findings.
    #[serde(rename = "SchemaVersion")]
    _version: u32,
    #[serde(rename = "Metadata", default)]
    metadata: Value,
    #[serde(rename = "Results")]
    results: Option<Vec<Part>>,
}

#[derive(Deserialize)]
struct Part {
    #[serde(rename = "Class", default)]
    class: String,
    #[serde(rename = "Vulnerabilities")]
    findings: Option<Vec<Finding>>,
}

impl Report {
    /// Trivy only logs these two cases, and reports what looks like a clean image.
    fn note(&self) -> Option<String> {
        let os = &self.metadata["OS"];
        let name = match os["Family"].as_str()? {
            "none" => "an unknown OS".to_owned(),
            family => format!("{family} {}", os["Name"].as_str().unwrap_or_default()).trim_end().to_owned(),
        };
        if !self.results.iter().flatten().any(|it| it.class == "os-pkgs") {
            return Some(format!("Trivy didn't check the packages of {name}"));
        }
        (os["EOSL"] == true).then(|| format!("{name} has reached its end of life, so findings may be missing"))
    }
}

/// Lets Trivy update its database, and returns that database's time. `None` with a server that doesn't tell it.
///
/// # Errors
/// Trivy isn't installed, it's too old, or it has no recent database.
pub fn database() -> Result<Option<String>, Error> {
    let json = |command: &mut Command| -> io::Result<Value> { Ok(serde_json::from_str(&super::output(command)?)?) };
    let unusable = |why: String| {
        let hint = "install Trivy 0.63 or newer: https://trivy.dev";
        Error::new("scan images").cause(why).hint(hint).exit(ExitStatus::Usage)
    };
    let version = || {
        json(Command::new("trivy").args(["version", "--format", "json"])).map_err(|why| match why.kind() {
            io::ErrorKind::NotFound => unusable("`trivy` isn't in PATH".to_owned()),
            _ => unusable(format!("`trivy version` failed: {}", complaint(&why))),
        })
    };
    if let Some(old) = version()?["Version"].as_str().filter(|it| is_too_old(it)) {
        return Err(unusable(format!("Trivy {old} is too old")));
    }
    // Unlike --download-db-only, a scan of nothing also works with a server, and if updates are turned off.
    let empty = tempfile::tempdir().map_err(|why| Error::new("create a temporary folder").cause(why))?;
    let report = json(scanning("filesystem").arg(empty.path()));
    let report = report.map_err(|why| no_database(complaint(&why)).hint(OFFLINE))?;
    let variable = |name: &str| env::var(name).ok().filter(|it| !it.is_empty());
    let config = variable("TRIVY_CONFIG").unwrap_or_else(|| "trivy.yaml".to_owned());
    let config = input::text(config.as_ref(), input::SETTINGS).unwrap_or_default();
    updated(&report, &version()?, variable("TRIVY_SERVER").is_some() || names_server(&config))
}

fn no_database(why: String) -> Error {
    Error::new("get Trivy's database of vulnerabilities").cause(why)
}

fn is_too_old(version: &str) -> bool {
    let minor = version.strip_prefix("0.").and_then(|rest| rest.split('.').next()?.parse::<u32>().ok());
    minor.is_some_and(|minor| minor < 63)
}

fn names_server(config: &str) -> bool {
    yaml::read::<Value>(config).is_ok_and(|it| it["server"]["addr"].as_str().is_some_and(|url| !url.is_empty()))
}

/// `trivy version` only knows the local database. Since 0.70, reports have that of the server.
fn updated(report: &Value, version: &Value, has_server: bool) -> Result<Option<String>, Error> {
    let server = &report["Trivy"]["Server"];
    let has_server = has_server || server.is_object();
    let updated = if has_server { server } else { version }["VulnerabilityDB"]["UpdatedAt"].as_str();
    let age = updated.and_then(|time| Some(OffsetDateTime::now_utc() - OffsetDateTime::parse(time, &Rfc3339).ok()?));
    match age {
        Some(age) if age > OLDEST => {
            let why = format!("it's {} days old, so a scan would miss recent vulnerabilities", age.whole_days());
            let how = if has_server { " on the Trivy server" } else { ": trivy image --download-db-only" };
            Err(no_database(why).hint(format!("update it{how}")))
        }
        None if !has_server => Err(no_database("Trivy has none".to_owned()).hint(OFFLINE)),
        _ => Ok(updated.map(str::to_owned)),
    }
}

/// All findings, the worst first, and why some may be missing.
///
/// # Errors
/// Why Trivy has failed.
pub fn scan(image: &ImageRef, platform: &str) -> Result<(Vec<Finding>, Option<String>), String> {
    let mut command = scanning("image");
    // Otherwise, the user's settings for other scans would hide findings, or fail this one.
    command.args(["--severity=UNKNOWN,LOW,MEDIUM,HIGH,CRITICAL", "--exit-on-eol=0"]);
    command.args(["--skip-db-update", "--image-src=remote", &format!("--platform={platform}"), "--", image.as_str()]);
    let json = super::output(&mut command).map_err(|why| complaint(&why))?;
    let report: Report = serde_json::from_str(&json).map_err(|why| format!("Trivy's report can't be read: {why}"))?;
    let note = report.note();
    let mut findings: Vec<Finding> =
        report.results.into_iter().flatten().filter_map(|it| it.findings).flatten().collect();
    findings.sort();
    findings.dedup();
    Ok((findings, note))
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_database_that_is_used_must_be_recent() {
        let [old, new] =
            ["2020", "2999"].map(|year| json!({"VulnerabilityDB": {"UpdatedAt": format!("{year}-01-01T00:00:00Z")}}));
        let (served, nothing) = (|it: &Value| json!({"Trivy": {"Server": it}}), json!({}));
        assert!(updated(&served(&old), &new, false).unwrap_err().report().contains("on the Trivy server"));
        assert!(updated(&served(&new), &old, true).unwrap().is_some());
        assert_eq!(updated(&nothing, &old, true).unwrap(), None);
        assert!(updated(&nothing, &old, false).is_err() && updated(&nothing, &nothing, false).is_err());
        let configs = ["server: {addr: 'https://example.com'}", "server: {addr: ''}", "server: {listen: a}", ""];
        assert_eq!(configs.map(names_server), [true, false, false, false]);
    }

    #[test]
    fn old_versions_are_known() {
        assert_eq!(["0.9.2", "0.62.1", "0.63.0", "1.0.0", "dev"].map(is_too_old), [true, true, false, false, false]);
    }

    #[test]
    fn an_old_or_unsupported_os_gets_a_note() {
        let note = |os: Value, class: &str| {
            let report = json!({"SchemaVersion": 2, "Metadata": {"OS": os}, "Results": [{"Class": class}]});
            serde_json::from_value::<Report>(report).unwrap().note()
        };
        assert_eq!(note(Value::Null, "lang-pkgs"), None);
        assert_eq!(note(json!({"Family": "debian", "Name": "13.1"}), "os-pkgs"), None);
        let old = note(json!({"Family": "debian", "Name": "9.13", "EOSL": true}), "os-pkgs").unwrap();
        assert!(old.starts_with("debian 9.13 has reached its end of life"), "{old}");
        let unsupported = note(json!({"Family": "fedora", "Name": "42"}), "lang-pkgs").unwrap();
        assert_eq!(unsupported, "Trivy didn't check the packages of fedora 42");
    }
}
