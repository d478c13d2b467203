//! The result of `check --online` as text.

use super::{Paint, indented};
use crate::model::value::package::RepositorySpec;
use crate::platform::online::{Finding, Report, Status};

/// Lists the downloads with a problem or a note, or all of them. Lines for the inventory come last.
pub(crate) fn online(report: &Report, repository: &RepositorySpec, show_all: bool, paint: Paint) -> String {
    let mut lines = vec![String::new()];
    let mut shown = report.downloads.iter().filter(|finding| show_all || finding.message.is_some()).peekable();
    while let Some(finding) = shown.next() {
        lines.push(line(finding, paint));
        // Neighbours with the same hint share it.
        if let Some(hint) = &finding.hint
            && shown.peek().is_none_or(|next| next.hint != finding.hint)
        {
            lines.push(format!("         hint: {}", indented(hint, 15)));
        }
    }
    if lines.len() > 1 {
        lines.push(String::new());
    }
    let count = |status| report.downloads.iter().filter(|finding| finding.status == status).count();
    lines.push(format!(
        "Downloads for {}: {} ok, {} failed, {} unknown",
        report.architectures.join(" and "),
        count(Status::Ok),
        count(Status::Failed),
        count(Status::Unknown),
    ));
    let checksums: Vec<String> = report.downloads.iter().filter_map(|finding| finding.checksum_line.clone()).collect();
    if !checksums.is_empty() {
        // TOML allows the header of a table only once.
        let place = if repository.sha256.is_empty() {
            "the inventory:\n\n[repository.sha256]"
        } else {
            "[repository.sha256]:\n"
        };
        lines.push(format!("\nIf you trust the servers above, add these checksums to {place}"));
        lines.extend(checksums);
    }
    lines.join("\n") + "\n"
}

fn line(finding: &Finding, paint: Paint) -> String {
    let status = match finding.status {
        Status::Ok => paint.green("ok     "),
        Status::Unknown => paint.yellow("unknown"),
        Status::Failed => paint.red("failed "),
    };
    let kind: &str = finding.kind.into();
    let message = finding.message.as_ref().map(|message| format!(": {message}")).unwrap_or_default();
    indented(&format!("{status}  {kind} {}{message}", finding.name), 11)
}
