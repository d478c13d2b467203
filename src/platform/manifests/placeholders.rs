//! Finds placeholders such as `${NAME}` that a program like envsubst should have filled in.

use base64::{Engine, prelude::BASE64_STANDARD};
use serde_json::Value;

use crate::model::platform::manifest::{Manifest, UserSet};
use crate::model::value::invalid::Invalid;

/// Refuses placeholders where they can't be meant: in the name, the namespace and the labels.
pub fn check(object: &Value) -> Result<(), Invalid> {
    let metadata = &object["metadata"];
    let labels = metadata["labels"].as_object().into_iter().flatten().map(|(_, value)| ("label", value));
    for (what, value) in [("name", &metadata["name"]), ("namespace", &metadata["namespace"])].into_iter().chain(labels)
    {
        if let Some(text) = value.as_str().filter(|text| text.contains("${") || text.contains("{{")) {
            return Err(Invalid::new(format!(
                "`{}` isn't a {what}: it has an unfilled placeholder",
                text.escape_debug()
            ))
            .hint("kbootstrap doesn't substitute variables: write the value, or render the file first"));
        }
    }
    Ok(())
}

/// One warning for each object with a placeholder elsewhere. Those are no errors, since an application may fill them in itself.
pub fn warnings(sets: &[UserSet]) -> Vec<String> {
    let warning = |Manifest { name, object, place }: &Manifest| {
        let found = match name.kind.as_str() {
            "CustomResourceDefinition" => None,
            // Only a whole value, so that no part of a password is shown.
            "Secret" => object["data"].as_object()?.values().find_map(|value| {
                let text = String::from_utf8(BASE64_STANDARD.decode(value.as_str()?).ok()?).ok()?;
                (in_text(&text)? == text).then_some(text)
            }),
            _ => find(object).map(str::to_owned),
        };
        Some(format!("{place}: {name} has the placeholder `{}`, which is applied as it is", found?))
    };
    sets.iter().flat_map(|set| &set.objects).filter_map(warning).collect()
}

/// Commands and values with several words are often scripts or templates, which have their own variables.
fn find(value: &Value) -> Option<&str> {
    match value {
        Value::String(text) if !text.contains(char::is_whitespace) => in_text(text),
        Value::Array(items) => items.iter().find_map(find),
        Value::Object(fields) => {
            fields.iter().filter(|(key, _)| *key != "command" && *key != "args").find_map(|(_, value)| find(value))
        }
        _ => None,
    }
}

fn in_text(text: &str) -> Option<&str> {
    text.match_indices("${").find_map(|(start, _)| {
        let name = &text[start + 2..];
        let length = name.find(|c: char| !c.is_ascii_alphanumeric() && c != '_')?;
        // `${1}` refers to a group of a regular expression.
        let is_name = name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_');
        (is_name && name[length..].starts_with('}')).then(|| &text[start..start + length + 3])
    })
}
