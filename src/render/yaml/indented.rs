//! The layout of kubeconfigs for people.

use serde_json::{Value, json};

use super::inline;
use crate::yaml::plain;

/// One document, with indented lists and double quotes.
pub fn indented(value: &Value) -> String {
    format!("{}\n", block(value, 0).trim_start())
}

/// What follows `key:` or `-`.
fn block(value: &Value, depth: usize) -> String {
    match value {
        Value::Object(fields) if !fields.is_empty() => fields
            .iter()
            .map(|(key, value)| format!("\n{:depth$}{}:{}", "", scalar(key), block(value, depth + 2)))
            .collect(),
        Value::Array(items) if !items.is_empty() => {
            items.iter().map(|item| format!("\n{:depth$}- {}", "", block(item, depth + 2).trim_start())).collect()
        }
        Value::String(text) => format!(" {}", scalar(text)),
        other => format!(" {other}"),
    }
}

/// Text in quotes, unless it's a plain word for every parser.
fn scalar(text: &str) -> String {
    let is_plain = text.starts_with(|c: char| c.is_ascii_alphabetic())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "+-./:=@_".contains(c))
        && !text.ends_with(':')
        && !plain::is_ambiguous(text);
    if is_plain { text.to_owned() } else { inline(&json!(text)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn yaml_looks_handwritten() {
        let value = json!({
            "kind": "Config",
            "preferences": {},
            "users": [{"name": "no", "user": {"exec": {"args": ["a b", ["1"]], "env": null}}}, {"name": "ann"}],
        });
        let text = "kind: Config\npreferences: {}\nusers:\n  - name: \"no\"\n    user:\n      exec:\n        args:\n          \
                    - \"a b\"\n          - - \"1\"\n        env: null\n  - name: ann\n";
        assert_eq!(indented(&value), text);
    }
}
