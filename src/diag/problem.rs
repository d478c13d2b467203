//! A problem, and all problems of a file.

use std::ops::Range;

use serde::Serialize;

use crate::model::value::mask;

/// A range of byte offsets in a text.
pub type Span = Range<usize>;

/// One problem in a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    /// Its position; `None` if it concerns the whole file.
    pub span: Option<Span>,
    /// What is wrong, as a sentence without the position.
    pub message: String,
    /// Text next to the caret; may be empty.
    pub label: String,
    /// A related position, with the text next to its mark.
    pub other: Option<(Span, String)>,
    /// How to fix it, unless the message says so.
    pub hint: Option<String>,
}

impl Problem {
    /// A problem at a position.
    pub fn at(span: Span, message: impl Into<String>) -> Self {
        Self { span: Some(span), ..Self::whole(message) }
    }

    /// A problem that concerns the whole file.
    pub fn whole(message: impl Into<String>) -> Self {
        Self { span: None, message: mask::urls(&message.into()), label: String::new(), other: None, hint: None }
    }

    /// Adds text next to the caret.
    #[must_use]
    pub fn label(mut self, label: impl Into<String>) -> Self {
        self.label = label.into();
        self
    }

    /// Adds a related position.
    #[must_use]
    pub fn other(mut self, span: Span, label: impl Into<String>) -> Self {
        self.other = Some((span, label.into()));
        self
    }

    /// Adds a hint.
    #[must_use]
    pub fn hint(mut self, hint: impl Into<String>) -> Self {
        self.hint = Some(hint.into());
        self
    }

    /// Adds a hint, if there is one.
    #[must_use]
    pub fn maybe_hint(mut self, hint: Option<impl Into<String>>) -> Self {
        self.hint = hint.map(Into::into).or(self.hint);
        self
    }
}

/// All problems of one file, sorted by position; never empty.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problems {
    file: String,
    source: String,
    list: Vec<Problem>,
    left_out: usize,
}

/// The most problems to keep. A file with more isn't an inventory at all, or repeats one mistake, and each problem costs a
/// search through the whole text.
const KEPT: usize = 100;

/// A problem for `--output json`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Located<'a> {
    /// The file name as the user typed it.
    pub file: &'a str,
    /// Line, from 1; `None` if the problem concerns the whole file.
    pub line: Option<usize>,
    /// Column in characters, from 1; `None` if `line` is.
    pub column: Option<usize>,
    /// What is wrong.
    pub message: &'a str,
    /// How to fix it.
    pub hint: Option<&'a str>,
}

impl Problems {
    /// Sorts the problems by position and removes duplicates. `None` if the list is empty.
    pub fn new(file: impl Into<String>, source: impl Into<String>, mut list: Vec<Problem>) -> Option<Self> {
        let start = |problem: &Problem| problem.span.as_ref().map(|span| span.start);
        list.sort_by_key(start);
        list.dedup();
        let left_out = list.len().saturating_sub(KEPT);
        list.truncate(KEPT);
        (!list.is_empty()).then(|| Self { file: file.into(), source: source.into(), list, left_out })
    }

    /// The file name as the user typed it.
    pub fn file(&self) -> &str {
        &self.file
    }

    /// The whole text of the file.
    pub fn source(&self) -> &str {
        &self.source
    }

    /// The first hundred problems, sorted by position. Those that concern the whole file come first.
    pub fn list(&self) -> &[Problem] {
        &self.list
    }

    /// How many more problems there are.
    pub fn left_out(&self) -> usize {
        self.left_out
    }

    /// `1 problem` or `N problems`, including those left out.
    pub fn count_in_words(&self) -> String {
        match self.list.len() + self.left_out {
            1 => "1 problem".to_owned(),
            n => format!("{n} problems"),
        }
    }

    /// The problems with line and column.
    pub fn located(&self) -> impl Iterator<Item = Located<'_>> {
        self.list.iter().map(|problem| {
            let place = problem.span.as_ref().map(|span| line_and_column(&self.source, span.start));
            Located {
                file: &self.file,
                line: place.map(|(line, _)| line),
                column: place.map(|(_, column)| column),
                message: &problem.message,
                hint: problem.hint.as_deref(),
            }
        })
    }
}

/// Line and column of a byte offset, from 1; columns count characters.
pub(super) fn line_and_column(source: &str, offset: usize) -> (usize, usize) {
    let before = &source[..boundary(source, offset)];
    let line = before.matches('\n').count() + 1;
    let column = before.rsplit('\n').next().unwrap_or_default().chars().count() + 1;
    (line, column)
}

/// The nearest character boundary at or before this offset.
pub(super) fn boundary(source: &str, offset: usize) -> usize {
    let begins = |offset: &usize| source.is_char_boundary(*offset);
    (0..=offset.min(source.len())).rev().find(begins).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn problems_are_sorted_and_unique() {
        let twice = Problem::at(5..6, "b");
        let list = vec![twice.clone(), Problem::at(1..2, "a"), twice, Problem::whole("w")];
        let problems = Problems::new("f.toml", "0\n23456789", list).unwrap();
        let messages: Vec<_> = problems.located().map(|p| (p.message, p.line, p.column)).collect();
        assert_eq!(messages, [("w", None, None), ("a", Some(1), Some(2)), ("b", Some(2), Some(4))]);
    }

    #[test]
    fn columns_count_characters() {
        assert_eq!(line_and_column("é = 1", 3), (1, 3));
        assert_eq!(line_and_column("a\nb", 99), (2, 2));
    }

    #[test]
    fn long_lists_of_problems_are_truncated() {
        let list = (0..250).map(|at| Problem::at(at..at + 1, "m")).collect();
        let problems = Problems::new("f", "x".repeat(250), list).unwrap();
        assert_eq!((problems.list().len(), problems.left_out()), (100, 150));
        assert_eq!(problems.count_in_words(), "250 problems");
        assert!(problems.render(false).ends_with("... and 150 more problems"));
    }

    #[test]
    fn empty_list_is_none() {
        assert_eq!(Problems::new("f", "", Vec::new()), None);
    }
}
