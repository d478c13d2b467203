//! Reads YAML and JSON as kubectl does, within limits. `granit-parser` and `serde_json` know the syntax; what values, keys and
//! merges mean is decided here. `render::yaml` writes YAML.

mod build;
mod json;
pub mod plain;
mod split;
mod syntax;
mod value;

use std::fmt;

use serde::de::DeserializeOwned;

pub use value::{Mapping, Value};

use crate::model::value::invalid::Invalid;

/// The most levels of lists and mappings. Large CustomResourceDefinitions have about 30.
pub const DEEPEST: usize = 100;
/// The most values that one [`Reader`] accepts, including copies.
pub const MOST_VALUES: usize = 1_000_000;
/// The most bytes of text that anchors and aliases may copy.
pub const MOST_COPIED: usize = 16 << 20;
/// A text with more broken documents is something else.
const MOST_ERRORS: usize = 100;

/// What a text means where YAML's readers disagree.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Dialect {
    /// As for kubectl: `yes` is true, `0644` is octal, and a merge overrides the keys above it. kubectl would drop the first of
    /// two different values for a key, so that is an error.
    Manifest,
    /// The same, but the last value for a key counts. For files that Kubernetes' programs already use.
    Configuration,
    /// For the files of other tools. Only `true`, `false`, null and decimal integers aren't text, so `no`, `007` and `1.10` stay
    /// as they are written. A merge never overrides a key, and two different values for a key are an error.
    AsWritten,
}

/// A document that isn't empty.
#[derive(Debug, Clone, PartialEq)]
pub struct Document {
    /// The line of its first value, from 1.
    pub line: usize,
    pub value: Value,
    /// The line of each element of its list `items`, as far as they are known.
    pub item_lines: Vec<usize>,
}

/// Why a text can't be read. Of the text, it quotes at most a key or one character.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Error {
    pub why: Invalid,
    /// From 1.
    pub line: usize,
    /// From 1.
    pub column: usize,
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at line {} column {}", self.why, self.line, self.column)
    }
}

impl std::error::Error for Error {}

impl From<Error> for Invalid {
    fn from(error: Error) -> Self {
        let invalid = Self::new(error.to_string());
        match error.why.way_out() {
            Some(hint) => invalid.hint(hint),
            None => invalid,
        }
    }
}

/// Reads texts that share one set of limits, such as the files of a folder.
#[derive(Debug, Clone)]
pub struct Reader {
    dialect: Dialect,
    values: usize,
    copied: usize,
    /// The cost of parsing documents again.
    repeated: usize,
}

impl Reader {
    pub fn new(dialect: Dialect) -> Self {
        Self { dialect, values: 0, copied: 0, repeated: 0 }
    }

    /// Whether a limit was passed, so that nothing more can be read.
    pub fn is_exhausted(&self) -> bool {
        self.values > MOST_VALUES || self.copied > MOST_COPIED
    }

    /// All documents of YAML, or all values of a JSON stream, except the empty ones. An error spoils only its own document.
    pub fn documents(&mut self, text: &str) -> Vec<Result<Document, Error>> {
        let (mut all, mut errors) = (Vec::new(), 0);
        for part in split::parts(text) {
            match self.part(part) {
                Ok(documents) => all.extend(documents.into_iter().filter(|it| !it.value.is_null()).map(Ok)),
                Err(error) => {
                    all.push(Err(error));
                    errors += 1;
                }
            }
            if errors == MOST_ERRORS || self.is_exhausted() {
                break;
            }
        }
        all
    }

    fn part(&mut self, part: split::Part<'_>) -> Result<Vec<Document>, Error> {
        self.spend(1, 0).map_err(|why| part.error(why, 1, 1))?;
        if !part.text.trim_start().starts_with(['{', '[']) {
            return syntax::read(self, part);
        }
        match json::values(part) {
            Ok(values) => values.into_iter().map(|value| json::read(self, value)).collect(),
            // YAML can begin with a bracket, too. If it's neither, the reader that came further knows better what is wrong.
            Err(not_json) => syntax::read(self, part).map_err(|not_yaml| {
                let is_further = (not_json.line, not_json.column) > (not_yaml.line, not_yaml.column);
                if is_further && not_yaml.why.way_out().is_none() { not_json } else { not_yaml }
            }),
        }
    }

    fn spend(&mut self, values: usize, copied: usize) -> Result<(), Invalid> {
        self.values += values;
        self.copied += copied;
        if self.values > MOST_VALUES {
            let why = Invalid::new(format!("more than {MOST_VALUES} values"));
            return Err(why.hint("split it up, or use fewer aliases: each counts as a copy"));
        }
        if self.copied > MOST_COPIED {
            let why = Invalid::new(format!("anchors and aliases copy more than {} MiB", MOST_COPIED >> 20));
            return Err(why.hint("use fewer aliases, or shorter values"));
        }
        Ok(())
    }
}

/// All documents of a text, except the empty ones.
///
/// # Errors
/// The first document that is invalid or passes a limit.
pub fn documents(text: &str, dialect: Dialect) -> Result<Vec<Document>, Error> {
    Reader::new(dialect).documents(text).into_iter().collect()
}

/// The only document of a text. Null if there is none.
///
/// # Errors
/// The text is invalid, passes a limit, or has several documents.
pub fn value(text: &str, dialect: Dialect) -> Result<Value, Error> {
    let mut documents = documents(text, dialect)?;
    if let Some(second) = documents.get(1) {
        return Err(Error { why: Invalid::new("unexpected second document"), line: second.line, column: 1 });
    }
    Ok(documents.pop().map(|document| document.value).unwrap_or_default())
}

/// A configuration file, as Kubernetes' programs read it.
///
/// # Errors
/// It isn't one document of YAML, or not a `T`. In that case the message may quote a value.
pub fn read<T: DeserializeOwned>(text: &str) -> Result<T, Invalid> {
    serde_json::from_value(value(text, Dialect::Configuration)?.into()).map_err(|why| Invalid::new(why.to_string()))
}

#[cfg(test)]
mod tests;
