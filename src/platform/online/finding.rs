//! The results of the check. Their fields are part of the JSON output.

use serde::Serialize;

/// From best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Status {
    Ok,
    /// There is no evidence either way.
    Unknown,
    Failed,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(into = "&str")]
pub(crate) enum Kind {
    Image,
    Key,
    Repository,
    Package,
    File,
    Chart,
    Manifest,
}

impl From<Kind> for &str {
    fn from(kind: Kind) -> Self {
        match kind {
            Kind::Image => "image",
            Kind::Key => "key",
            Kind::Repository => "repository",
            Kind::Package => "package",
            Kind::File => "file",
            Kind::Chart => "chart",
            Kind::Manifest => "manifest",
        }
    }
}

/// Why a download isn't known to work.
#[derive(Debug, Clone)]
pub(crate) struct Problem {
    pub status: Status,
    pub message: String,
    pub hint: String,
}

impl Problem {
    pub(crate) fn failed(message: impl Into<String>, hint: impl Into<String>) -> Self {
        Self { status: Status::Failed, message: message.into(), hint: hint.into() }
    }

    pub(crate) fn unknown(message: impl Into<String>, hint: impl Into<String>) -> Self {
        Self { status: Status::Unknown, message: message.into(), hint: hint.into() }
    }

    /// Names the part of a download that has the problem.
    pub(crate) fn at(self, place: &str) -> Self {
        Self { message: format!("{place}: {}", self.message), ..self }
    }
}

/// The result for one download.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Finding {
    pub kind: Kind,
    pub name: String,
    pub status: Status,
    /// The problem, or a note on a download that works.
    pub message: Option<String>,
    pub hint: Option<String>,
    /// The line that `[repository.sha256]` lacks for this file.
    pub checksum_line: Option<String>,
}

impl Finding {
    pub(crate) fn of<T>(kind: Kind, name: &str, result: &Result<T, Problem>) -> Self {
        match result {
            Ok(_) => Self::ok(kind, name),
            Err(problem) => Self::problem(kind, name, problem.clone()),
        }
    }

    pub(crate) fn ok(kind: Kind, name: &str) -> Self {
        Self { kind, name: name.to_owned(), status: Status::Ok, message: None, hint: None, checksum_line: None }
    }

    pub(crate) fn problem(kind: Kind, name: &str, problem: Problem) -> Self {
        Self {
            status: problem.status,
            message: Some(problem.message),
            hint: Some(problem.hint),
            ..Self::ok(kind, name)
        }
    }

    pub(crate) fn with_note(self, note: impl Into<String>) -> Self {
        Self { message: Some(note.into()), ..self }
    }
}

#[derive(Debug, Serialize)]
pub(crate) struct Report {
    /// The worst status of all downloads.
    pub status: Status,
    pub architectures: Vec<String>,
    pub downloads: Vec<Finding>,
}

impl Report {
    pub(crate) fn new(architectures: Vec<String>, mut downloads: Vec<Finding>) -> Self {
        downloads.sort_by_key(|finding| (finding.status, finding.kind, finding.name.clone()));
        let status = downloads.last().map_or(Status::Unknown, |worst| worst.status);
        Self { status, architectures, downloads }
    }
}
