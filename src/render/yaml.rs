//! Converts values to YAML. Kubernetes reads YAML 1.1, where a plain `on` is a boolean and `1_000` a number. `serde_yaml_ng`
//! knows only YAML 1.2, so nothing else may write YAML with it.

mod indented;
mod plain;
mod read;

use serde::Serialize;
use serde_json::Value as Json;
use serde_yaml_ng::Value;

pub use indented::indented;
pub use read::read;

/// One document without a `---` marker.
///
/// # Panics
/// Never for JSON values, and for values that were read as YAML.
pub fn document(value: &impl Serialize) -> String {
    // The serializer can't be told to use quotes, but it does for text that starts with `@`. So ambiguous text gets such a
    // prefix, which is removed from the output.
    let with_prefix = |number: u64| {
        let (prefix, mut count) = (format!("@{number}@"), 0);
        let mut value = serde_yaml_ng::to_value(value).expect("it can be written as YAML");
        prefix_ambiguous(&mut value, &prefix, &mut count);
        let text = serde_yaml_ng::to_string(&value).expect("it can be written as YAML");
        (text.matches(&prefix).count() == count).then(|| text.replace(&prefix, ""))
    };
    (0..=u64::MAX).find_map(with_prefix).expect("no text contains all prefixes")
}

fn prefix_ambiguous(value: &mut Value, prefix: &str, count: &mut usize) {
    match value {
        Value::String(text) if plain::is_ambiguous(text) => {
            text.insert_str(0, prefix);
            *count += 1;
        }
        Value::Sequence(items) => items.iter_mut().for_each(|item| prefix_ambiguous(item, prefix, count)),
        Value::Mapping(fields) => {
            for (mut key, mut value) in std::mem::take(fields) {
                prefix_ambiguous(&mut key, prefix, count);
                prefix_ambiguous(&mut value, prefix, count);
                fields.insert(key, value);
            }
        }
        _ => {}
    }
}

/// Several documents, each with a `---` marker.
pub fn documents(values: &[Json]) -> String {
    values.iter().map(|value| format!("---\n{}", document(value))).collect()
}

/// The value on one line that is both JSON and YAML.
fn inline(value: &Json) -> String {
    let escaped = |c: char| match c {
        // JSON allows these in text. YAML refuses them, or takes them as the end of a line.
        '\u{7f}'..='\u{9f}' | '\u{2028}' | '\u{2029}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}' => {
            format!("\\u{:04x}", u32::from(c))
        }
        _ => c.to_string(),
    };
    value.to_string().chars().map(escaped).collect()
}

#[cfg(test)]
mod tests;
