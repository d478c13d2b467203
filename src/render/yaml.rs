//! Converts values to YAML. Kubernetes reads YAML 1.1, where a plain `on` is a boolean and `1_000` a number, so such text gets
//! quotes. The layout must never change: a changed file on a node restarts what reads it.

mod indented;
mod scalar;

use serde_json::Value as Json;

pub use indented::indented;

use crate::yaml::Value;
pub use crate::yaml::read;

/// One document without a `---` marker, with sorted keys.
pub fn document(value: &Json) -> String {
    in_order(&value.into())
}

/// One document without a `---` marker, with the keys in their order.
pub fn in_order(value: &Value) -> String {
    let mut text = String::new();
    write(&mut text, value, 0);
    text
}

/// Writes a value and ends its last line. The first line is already indented; the others get `depth` spaces.
fn write(out: &mut String, value: &Value, depth: usize) {
    let indent = |out: &mut String, depth: usize| {
        if out.ends_with('\n') {
            out.extend(std::iter::repeat_n(' ', depth));
        }
    };
    match value {
        Value::Mapping(fields) if !fields.is_empty() => {
            for (key, value) in fields {
                indent(out, depth);
                let (separator, inner) = match value {
                    _ if !scalar::is_short(key) => (": ", depth + 2),
                    Value::Mapping(fields) if !fields.is_empty() => (":\n", depth + 2),
                    Value::Sequence(items) if !items.is_empty() => (":\n", depth),
                    _ => (": ", depth + 2),
                };
                if scalar::is_short(key) {
                    out.push_str(&scalar::line(key));
                } else {
                    out.push_str(&format!("? {}{:depth$}", scalar::lines(key, depth + 2), ""));
                }
                out.push_str(separator);
                write(out, value, inner);
            }
        }
        Value::Sequence(items) if !items.is_empty() => {
            for item in items {
                indent(out, depth);
                out.push_str("- ");
                write(out, item, depth + 2);
            }
        }
        Value::Mapping(_) => out.push_str("{}\n"),
        Value::Sequence(_) => out.push_str("[]\n"),
        Value::String(text) => out.push_str(&scalar::lines(text, depth.max(2))),
        Value::Number(number) => out.push_str(&format!("{number}\n").replace("e+", "e")),
        Value::Bool(value) => out.push_str(&format!("{value}\n")),
        Value::Null => out.push_str("null\n"),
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
