//! The findings of `scan`, as SARIF 2.1.0.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::model::platform::scan::{Finding, Scan, Severity};
use crate::model::value::hex::sha256;

/// The rule for images that couldn't be scanned.
const NOT_SCANNED: &str = "not-scanned";

pub fn sarif(scan: &Scan) -> Value {
    let (mut worst, mut results) = (BTreeMap::new(), Vec::new());
    for (workload, scanned) in scan.images() {
        let (place, image) = (format!("{}/{}", workload.namespace, workload.workload), &scanned.image.name);
        // GitHub needs a file and a line, so the workload stands for them.
        let uri = place.replace(|c: char| !c.is_ascii_alphanumeric() && !"/.-".contains(c), "_");
        let repository = scanned.image.repository();
        let result = |id: &str, level: &str, package: &str, text: String| {
            json!({
                "ruleId": id,
                "level": level,
                "message": message(&text),
                "locations": [{"physicalLocation": {"artifactLocation": {"uri": uri}, "region": {"startLine": 1}}}],
                "partialFingerprints": {"primaryLocationLineHash": sha256(format!("{place} {repository} {package} {id}"))},
            })
        };
        if let Some(error) = &scanned.error {
            results.push(result(NOT_SCANNED, "error", "", format!("{image} wasn't scanned: {error}")));
        }
        for finding in &scanned.findings {
            let Finding { id, package, installed, fixed, severity, .. } = finding;
            let fix = fixed.as_ref().map_or("no fix is known".to_owned(), |fixed| format!("fixed in {fixed}"));
            // Distributions rate a vulnerability differently, but GitHub shows the severity of its rule.
            worst.entry(id).and_modify(|known: &mut &Finding| *known = finding.min(*known)).or_insert(finding);
            results.push(result(id, rank(*severity).0, package, format!("{image} has {package} {installed}; {fix}")));
        }
    }
    let mut rules: Vec<Value> = worst.into_values().map(rule).collect();
    let failed = scan.images().filter(|(_, it)| it.error.is_some()).count();
    if failed > 0 {
        let text = message("The image couldn't be scanned");
        rules.push(json!({"id": NOT_SCANNED, "shortDescription": text, "fullDescription": text, "help": text}));
    }
    json!({
        "version": "2.1.0",
        "$schema": "https://json.schemastore.org/sarif-2.1.0.json",
        "runs": [{
            "tool": {"driver": {"name": "kbootstrap scan", "version": env!("CARGO_PKG_VERSION"), "rules": rules}},
            // GitHub rejects the whole file if this is false.
            "invocations": [{"executionSuccessful": failed == 0 || failed < scan.images().count()}],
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::platform::scan::{Image, Scanned, Workload};

    /// Images with one finding each. Those without a severity weren't scanned.
    fn run(images: &[(&str, Option<&str>)]) -> Value {
        let finding = |it: &str| serde_json::from_value(json!({"VulnerabilityID": "CVE-1", "Severity": it})).unwrap();
        let scanned = |&(name, severity): &(&str, Option<&str>)| Scanned {
            image: Image { name: name.into(), digest: None, platform: "linux/amd64".into() },
            findings: severity.into_iter().map(finding).collect(),
            note: None,
            error: severity.is_none().then(|| "denied".to_owned()),
        };
        let images = images.iter().map(scanned).collect();
        let workload = Workload { namespace: "shop".into(), workload: "Deployment/web".into(), images };
        sarif(&Scan { database: None, workloads: vec![workload] })["runs"][0].take()
    }

    #[test]
    fn only_a_scan_of_no_image_has_failed() {
        let partial = run(&[("a", None), ("b", Some("LOW"))]);
        assert_eq!(partial["invocations"][0]["executionSuccessful"], true);
        assert_eq!(partial["results"][0]["ruleId"], NOT_SCANNED);
        assert_eq!(partial["tool"]["driver"]["rules"][1]["id"], NOT_SCANNED);
        assert_eq!(run(&[("a", None)])["invocations"][0]["executionSuccessful"], false);
    }

    #[test]
    fn rules_are_shared_and_alerts_belong_to_a_repository() {
        let run = run(&[("a:1", Some("LOW")), ("b:1", Some("CRITICAL")), ("a:2", Some("HIGH"))]);
        assert_eq!(run["tool"]["driver"]["rules"][0]["properties"]["security-severity"], "9.5");
        let [first, other, newer] = [0, 1, 2].map(|at| &run["results"][at]["partialFingerprints"]);
        assert!(first == newer && first != other);
    }
}
