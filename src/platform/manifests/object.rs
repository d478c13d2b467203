//! Turns a document into objects, as kubectl sends them and the API server stores them.

use base64::{Engine, prelude::BASE64_STANDARD};
use serde_json::{Map, Value};

use crate::yaml::Document;

/// The object of a document, or the items of its list, each with its line.
pub fn unpack(document: Document) -> Vec<(usize, Value)> {
    let mut objects = Vec::new();
    add(document.value.into(), document.line, &document.item_lines, &mut objects);
    objects
}

fn add(mut object: Value, line: usize, item_lines: &[usize], objects: &mut Vec<(usize, Value)>) {
    let has_items = object.get("items").is_some_and(|items| items.is_array() || items.is_null());
    // An encrypted list is reported as a whole.
    let is_list = has_items && object.get("sops").is_none();
    let kind = object["kind"].as_str().and_then(|kind| kind.strip_suffix("List")).filter(|_| is_list);
    let Some(kind) = kind.map(str::to_owned) else { return objects.push((line, object)) };
    let Value::Array(items) = object["items"].take() else { return };
    for (index, mut item) in items.into_iter().enumerate() {
        // The items of a RoleList needn't repeat their type.
        if !kind.is_empty() && item.is_object() && item["kind"].is_null() && item["apiVersion"].is_null() {
            item["kind"] = kind.as_str().into();
            item["apiVersion"] = object["apiVersion"].clone();
        }
        add(item, item_lines.get(index).copied().unwrap_or(line), &[], objects);
    }
}

/// Writes values in the form that the API server stores.
pub fn normalize(object: &mut Value) {
    octal_modes(object, false);
    drop_placeholders(object);
    if object["kind"] == "Secret"
        && let Some(secret) = object.as_object_mut()
    {
        encode_text(secret);
    }
}

/// Controllers fill in these fields. Applying the empty value would erase theirs in every run.
fn drop_placeholders(object: &mut Value) {
    let remove = |table: Option<&mut Value>, key: &str, empty: &[Value]| {
        if let Some(Value::Object(table)) = table {
            table.retain(|name, value| name != key || !empty.contains(value));
        }
    };
    if object["kind"] == "ClusterRole" && object["aggregationRule"].is_object() {
        remove(Some(object), "rules", &[Value::Array(Vec::new())]);
    }
    let no_ca = ["".into(), "Cg==".into()];
    if object["kind"] == "APIService" {
        remove(object.get_mut("spec"), "caBundle", &no_ca);
    }
    remove(object.pointer_mut("/spec/conversion/webhook/clientConfig"), "caBundle", &no_ca);
    for webhook in object.get_mut("webhooks").and_then(Value::as_array_mut).into_iter().flatten() {
        remove(webhook.get_mut("clientConfig"), "caBundle", &no_ca);
    }
}

/// The modes of files in volumes may have quotes: `defaultMode: "0644"`. The settings of a storage driver are always text.
fn octal_modes(value: &mut Value, in_volumes: bool) {
    match value {
        Value::Array(list) => list.iter_mut().for_each(|value| octal_modes(value, in_volumes)),
        Value::Object(table) => {
            for (key, value) in
                table.iter_mut().filter(|(key, _)| !in_volumes || !["csi", "flexVolume"].contains(&key.as_str()))
            {
                let is_mode = in_volumes && ["defaultMode", "mode"].contains(&key.as_str());
                match value.as_str().filter(|_| is_mode).and_then(|text| u32::from_str_radix(text, 8).ok()) {
                    Some(mode) => *value = mode.into(),
                    None => octal_modes(value, in_volumes || key == "volumes"),
                }
            }
        }
        _ => {}
    }
}

/// The API server stores a Secret's `stringData` as `data`.
fn encode_text(secret: &mut Map<String, Value>) {
    let Some(texts) = secret.get("stringData").and_then(Value::as_object) else { return };
    let encode =
        |(key, text): (&String, &Value)| Some((key.clone(), Value::from(BASE64_STANDARD.encode(text.as_str()?))));
    let encoded: Option<Map<String, Value>> = texts.iter().map(encode).collect();
    let data = secret.get("data").cloned().unwrap_or_default();
    // The API server reports anything that isn't text.
    let (Some(encoded), Value::Object(_) | Value::Null) = (encoded, &data) else { return };
    let mut all = data.as_object().cloned().unwrap_or_default();
    all.extend(encoded);
    secret.insert("data".to_owned(), all.into());
    secret.remove("stringData");
}
