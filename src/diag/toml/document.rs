//! A TOML document and its problems.

use std::cell::RefCell;
use std::collections::BTreeSet;

use toml::de::DeTable;

use super::table::Table;
use crate::diag::problem::boundary;
use crate::diag::{Problem, Problems, Span};

/// A parsed document with the problems found so far, shared by all readers of its parts.
#[derive(Debug)]
pub struct Document<'a> {
    text: &'a str,
    root: DeTable<'a>,
    syntax: Vec<Span>,
    problems: RefCell<Vec<Problem>>,
    asked: RefCell<BTreeSet<String>>,
    describe: fn(&str) -> Option<String>,
}

impl<'a> Document<'a> {
    /// Parses as much as possible, and records syntax errors as problems.
    pub fn parse(text: &'a str) -> Self {
        let (root, errors) = DeTable::parse_recoverable(text);
        let mut syntax = Vec::new();
        let mut problems = Vec::new();
        for error in errors {
            let span = error.span().unwrap_or_default();
            syntax.push(span.clone());
            let hint = way_out(error.message(), line_at(text, span.start));
            problems.push(Problem::at(span, error.message()).hint(hint));
        }
        Self {
            text,
            root: root.into_inner(),
            syntax,
            problems: RefCell::new(problems),
            asked: RefCell::default(),
            describe: |_| None,
        }
    }

    /// Sets a function that describes the key at a path. The description is the hint for an invalid value that has no other.
    #[must_use]
    pub fn describing(self, describe: fn(&str) -> Option<String>) -> Self {
        Self { describe, ..self }
    }

    pub(super) fn description(&self, path: &str) -> Option<String> {
        (self.describe)(path)
    }

    /// The top-level table.
    pub fn root(&self) -> Table<'_> {
        Table::new(self, String::new(), String::new(), &self.root, 0..0)
    }

    /// Adds a problem.
    pub fn push(&self, problem: Problem) {
        self.problems.borrow_mut().push(problem);
    }

    /// Whether there are problems so far.
    pub fn has_problems(&self) -> bool {
        !self.problems.borrow().is_empty()
    }

    /// Whether the text is valid TOML. If not, parts may be lost, so a key may only seem to be missing.
    pub fn is_whole(&self) -> bool {
        self.syntax.is_empty()
    }

    /// Every key that was read, with dots between tables and without array indexes.
    pub fn asked(&self) -> BTreeSet<String> {
        self.asked.borrow().clone()
    }

    pub(super) fn ask(&self, path: String) {
        self.asked.borrow_mut().insert(path);
    }

    /// All problems, if any.
    ///
    /// For a line with a syntax error, only that error is reported. Other problems found there would be guesses about half a
    /// line.
    pub fn into_problems(self, file: &str) -> Option<Problems> {
        let newlines: Vec<usize> = self.text.match_indices('\n').map(|(at, _)| at).collect();
        let line = |offset: usize| newlines.partition_point(|newline| *newline < offset);
        let broken: BTreeSet<usize> = self.syntax.iter().map(|span| line(span.start)).collect();
        let mut problems = self.problems.into_inner();
        let mut index = 0;
        problems.retain(|problem| {
            index += 1;
            let of_syntax = index <= self.syntax.len();
            of_syntax || problem.span.as_ref().is_none_or(|span| !broken.contains(&line(span.start)))
        });
        Problems::new(file, self.text, problems)
    }
}

/// How to fix a syntax error in this line.
fn way_out(message: &str, line: &str) -> &'static str {
    if line.contains(['“', '”', '„', '‘', '’']) {
        "replace the curly quotes with straight ones: \""
    } else if message.starts_with("duplicate key") && line.trim_start().starts_with("[[") {
        "this list already exists above, in another form: add the entry there"
    } else if message.starts_with("duplicate key") && line.trim_start().starts_with('[') {
        "write each table only once, and remove a line such as `NAME = true` for it. Entries of a list, such as `[[node]]`, have \
         two pairs of brackets"
    } else if message.starts_with("duplicate key") {
        "set each key only once, and write each table in one place"
    } else if message.starts_with("unclosed") {
        "add the missing bracket or brace"
    } else if message.starts_with("missing comma") {
        "put a comma between the values"
    } else if line.contains(':') && !line.contains('=') {
        "write `key = value`, not `key: value`"
    } else {
        "write `key = \"value\"`; only numbers, `true` and `false` have no quotes"
    }
}

/// The line at this offset, or the part around it if the line is long.
fn line_at(text: &str, offset: usize) -> &str {
    const AROUND: usize = 200;
    let [start, middle, end] = [offset.saturating_sub(AROUND), offset, offset + AROUND].map(|at| boundary(text, at));
    let start = text[start..middle].rfind('\n').map_or(start, |at| start + at + 1);
    let end = text[middle..end].find('\n').map_or(end, |at| middle + at);
    &text[start..end]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_found_from_each_of_its_characters() {
        let text = "a\n„b“ = 1\n\nc";
        let found = [0, 1, 2, 4, 13, 14, 15, 99].map(|offset| line_at(text, offset));
        assert_eq!(found, ["a", "a", "„b“ = 1", "„b“ = 1", "„b“ = 1", "", "c", "c"]);
        assert_eq!(line_at(&"é".repeat(1000), 1001).len(), 400);
    }
}
