//! Splits a text at the lines that begin with `---`. kubectl does that before it parses anything (`YAMLReader` in
//! `k8s.io/apimachinery`), so a mistake in one document doesn't hide those in the next.

use std::iter;

use super::Error;
use crate::model::value::invalid::Invalid;

/// A piece of a text.
#[derive(Debug, Clone, Copy)]
pub struct Part<'a> {
    pub text: &'a str,
    /// The number of lines before it.
    pub before: usize,
}

impl Part<'_> {
    /// An error at a position in this part, from 1.
    pub fn error(self, why: Invalid, line: usize, column: usize) -> Error {
        Error { why, line: self.before + line.max(1), column: column.max(1) }
    }
}

pub fn parts(text: &str) -> impl Iterator<Item = Part<'_>> {
    let mut lines = text.split_inclusive('\n').enumerate();
    let (mut next, mut end) = (Some((0, 0)), 0);
    let parts = iter::from_fn(move || {
        let (start, before) = next.take()?;
        for (number, line) in lines.by_ref() {
            let begin = end;
            end += line.len();
            // Files that were joined with `cat` have byte order marks in the middle.
            let Some(rest) = line.trim_start_matches('\u{feff}').strip_prefix("---") else { continue };
            if rest.trim().is_empty() || rest.trim_start().starts_with('#') {
                next = Some((end, number + 1));
            } else if rest.starts_with([' ', '\t']) {
                next = Some((begin, number));
            } else {
                continue;
            }
            return Some((&text[start..begin], before));
        }
        Some((&text[start..], before))
    });
    parts
        .map(|(text, before)| Part { text: text.trim_start_matches('\u{feff}'), before })
        .filter(|part| !is_version(part.text))
}

/// Whether a part has only `%YAML 1.1`, which belongs to the next document.
fn is_version(text: &str) -> bool {
    let mut lines = text.lines().filter(|line| !line.trim().is_empty() && !line.starts_with('#'));
    lines.next().is_some_and(|line| line.starts_with("%YAML ")) && lines.next().is_none()
}
