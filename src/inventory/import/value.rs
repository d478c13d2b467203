//! YAML and JSON as imports need them: every single value is text.
//!
//! Templates turn ports into strings, and YAML turns a user `1000` into a number. Neither matters for an inventory.

use crate::model::value::invalid::Invalid;
use crate::yaml::{self, Dialect};
pub use crate::yaml::{Mapping, Value};

/// The documents of a text that aren't empty.
///
/// # Errors
/// One is invalid.
pub fn documents(text: &str) -> Result<Vec<Value>, Invalid> {
    let mut all: Vec<Value> = yaml::documents(text, Dialect::AsWritten)?.into_iter().map(|one| one.value).collect();
    all.iter_mut().for_each(to_text);
    Ok(all)
}

/// Reads a file with one mapping, or with nothing.
///
/// # Errors
/// It has something else, or more than that.
pub fn mapping(text: &str) -> Result<Mapping, Invalid> {
    mapping_in(text, Dialect::AsWritten)
}

/// The same as [`mapping`], but of two values for a key, the last one counts.
///
/// # Errors
/// The same as for [`mapping`].
pub fn lenient_mapping(text: &str) -> Result<Mapping, Invalid> {
    mapping_in(text, Dialect::Configuration)
}

fn mapping_in(text: &str, dialect: Dialect) -> Result<Mapping, Invalid> {
    let mut value = yaml::value(text, dialect)?;
    to_text(&mut value);
    keys(value)
        .ok_or_else(|| Invalid::new("it has neither JSON nor YAML with keys").hint("check that it's the right file"))
}

/// The keys of a mapping, or none for a value that is left out. `None` for anything else.
pub fn keys(value: Value) -> Option<Mapping> {
    match value {
        Value::Null => Some(Mapping::new()),
        Value::Mapping(mapping) => Some(mapping),
        _ => None,
    }
}

fn to_text(value: &mut Value) {
    match value {
        Value::Bool(truth) => *value = Value::String(truth.to_string()),
        // Terraform has only one type for all numbers.
        Value::Number(number) => *value = Value::String(number.to_string().trim_end_matches(".0").to_owned()),
        Value::Sequence(items) => items.iter_mut().for_each(to_text),
        Value::Mapping(fields) => fields.values_mut().for_each(to_text),
        Value::Null | Value::String(_) => {}
    }
}
