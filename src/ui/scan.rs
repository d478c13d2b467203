//! The findings of `scan`, as readable text.

use std::collections::BTreeSet;

use super::{Paint, indented, table};
use crate::model::{
    platform::scan::{Finding, Scan, Scanned, Severity},
    value::words::counted,
};

/// Workloads without findings or notes are only counted.
pub fn scan(scan: &Scan, least: Severity, paint: Paint) -> String {
    let mut text = String::new();
    let matters = |it: &Scanned| !it.findings.is_empty() || it.note.is_some() || it.error.is_some();
    for (workload, Scanned { image, findings, note, error }) in scan.images().filter(|(_, it)| matters(it)) {
        let by_tag = if image.digest.is_some() { "" } else { " (by its tag)" };
        let title = format!("{}  {}  {}{by_tag}", workload.namespace, workload.workload, image.name);
        text += &format!("{}\n", paint.bold(indented(&title, 4)));
        if let Some(error) = error {
            text += &format!("  {}: {}\n", paint.red("not scanned"), indented(error, 4));
        }
        if let Some(note) = note {
            text += &format!("  {}: {}\n", paint.yellow("note"), indented(note, 4));
        }
        if findings.is_empty() {
            text += "\n";
            continue;
        }
        let row = |it: &Finding| {
            let fixed = it.fixed.clone().unwrap_or_else(|| "-".to_owned());
            [it.severity.to_string(), it.id.clone(), it.package.clone(), it.installed.clone(), fixed]
        };
        let rows: Vec<[String; 5]> = findings.iter().map(row).collect();
        let (head, rows) = table::lines(["SEVERITY", "ID", "PACKAGE", "INSTALLED", "FIXED IN"], &rows);
        text += &format!("  {head}\n  {}\n\n", rows.join("\n  "));
    }
    let affected = scan.workloads.iter().filter(|it| it.images.iter().any(|image| !image.findings.is_empty())).count();
    let all = counted(scan.workloads.len(), "workload");
    text += &format!("Findings of severity {least} or worse: in {affected} of {all}.\n");
    let failed: BTreeSet<_> = scan.images().filter(|(_, it)| it.error.is_some()).map(|(_, it)| &it.image).collect();
    if !failed.is_empty() {
        let failed = counted(failed.len(), "image");
        text += &format!("{failed} couldn't be scanned. For a private registry, run `trivy registry login` first.\n");
        text += "If it has a CA of its own, set TRIVY_CACERT.\n";
    }
    text
}
