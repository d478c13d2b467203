//! The findings of `scan`, as SARIF 2.1.0.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::model::hex::sha256;
use crate::model::scan::{Finding, Scan, Severity};

pub fn sarif(scan: &Scan) -> Value {
    let (mut rules, mut results, mut errors) = (BTreeMap::new(), Vec::new(), Vec::new());
    for (workload, scanned) in scan.images() {
        let (place, image) = (format!("{}/{}", workload.namespace, workload.workload), &scanned.image.name);
        if let Some(error) = &scanned.error {
            errors.push(
                json!({"level": "error", "message": message(&format!("{image} of {place} wasn't scanned: {error}"))}),
            );
        }
        for finding in &scanned.findings {
            let Finding { id, package, installed, fixed, .. } = finding;
            let fix = fixed.as_ref().map_or("no fix is known".to_owned(), |fixed| format!("fixed in {fixed}"));
            // GitHub needs a file and a line, so the workload stands for them.
            let uri = place.replace(|c: char| !c.is_ascii_alphanumeric() && !"/.-".contains(c), "_");
            rules.entry(id).or_insert_with(|| rule(finding));
            results.push(json!({
                "ruleId": id,
                "level": rank(finding.severity).0,
                "message": message(&format!("{image} has {package} {installed}; {fix}")),
                "locations": [{"physicalLocation": {"artifactLocation": {"uri": uri}, "region": {"startLine": 1}}}],
                "partialFingerprints": {"primaryLocationLineHash": sha256(format!("{place} {package} {id}"))},
            }));
        }
    }
    let rules: Vec<Value> = rules.into_values().collect();
    json!({
        "version": "2.1.0",
        "$schema": "https://json.schemastore.org/sarif-2.1.0.json",
        "runs": [{
            "tool": {"driver": {"name": "kbootstrap scan", "version": env!("CARGO_PKG_VERSION"), "rules": rules}},
            "invocations": [{"executionSuccessful": errors.is_empty(), "toolExecutionNotifications": errors}],
            "results": results,
        }],
    })
}

fn rule(Finding { id, title, url, severity, .. }: &Finding) -> Value {
    let text = message(title.as_ref().unwrap_or(id));
    let properties = json!({"tags": ["security"], "security-severity": rank(*severity).1});
    let mut rule =
        json!({"id": id, "shortDescription": text, "fullDescription": text, "help": text, "properties": properties});
    if let Some(url) = url.as_ref().filter(|url| url.starts_with("https://")) {
        rule["helpUri"] = json!(url);
    }
    rule
}

/// In SARIF's plain text, brackets make links.
fn message(text: &str) -> Value {
    json!({"text": text.replace('\\', "\\\\").replace('[', "\\[").replace(']', "\\]")})
}

/// SARIF's level, and a score in the range that GitHub gives this severity.
fn rank(severity: Severity) -> (&'static str, &'static str) {
    match severity {
        Severity::Critical => ("error", "9.5"),
        Severity::High => ("error", "8.0"),
        Severity::Medium => ("warning", "5.5"),
        Severity::Low => ("note", "2.0"),
        Severity::Unknown => ("note", "0.0"),
    }
}
