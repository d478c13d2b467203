//! Compares a rendered object with the one in the API. Everything rendered must be there, and additions by others (defaults,
//! controllers, admission) don't count. This is how kbootstrap detects drift.

use std::collections::BTreeSet;
use std::fmt;

use serde_json::{Map, Value};

use super::quantity::Quantity;
use crate::model::value::mask;

/// One place where the live object differs from the rendered one.
#[derive(Clone, Debug, PartialEq)]
pub struct Difference {
    /// `spec.template.spec.containers[flannel].image`.
    pub path: String,
    /// The rendered value; `None` if the live object has an extra element.
    pub wanted: Option<Value>,
    /// The live value, if any.
    pub found: Option<Value>,
}

/// Hides the values of keys such as `password`.
impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.path.split(['.', '[', ']']).any(mask::is_secret) {
            return write!(f, "{}: another value", self.path);
        }
        let [found, wanted] =
            [&self.found, &self.wanted].map(|value| value.as_ref().map_or_else(|| "nothing".into(), shown));
        // Long values, such as images, often differ only at their ends.
        let same = found.chars().zip(wanted.chars()).take_while(|(a, b)| a == b).count();
        let skip = same.saturating_sub(LONGEST / 2);
        write!(f, "{}: found {}, wanted {}", self.path, short(&found, skip), short(&wanted, skip))
    }
}

/// Every place where `live` differs from `rendered`, in the order of the rendered object.
///
/// Elements of a list that have a `name` are matched by name, in any order, and the live list may have more. Other lists must
/// have the same elements in the same order. An empty rendered value (`null`, `""`, `{}`, `[]`) matches a missing one, because
/// the API server drops it. Numbers and text with the same meaning are equal: quantities, ports.
pub fn differences(rendered: &Value, live: &Value) -> Vec<Difference> {
    let mut found = Vec::new();
    compare(Path::Root, rendered, Some(live), &mut found);
    found
}

/// Everything that applying a manifest changes: `now` is the live object, and `then` the API server's answer to a dry run.
pub fn changes(now: &Value, then: &Value) -> Vec<Difference> {
    let mut changes = differences(then, now);
    for Difference { path, wanted, found } in differences(now, then) {
        let removed = Difference { path, wanted: None, found: wanted };
        if found.is_none() && !changes.contains(&removed) {
            changes.push(removed);
        }
    }
    changes
}

/// The way to a value. It becomes text only for a difference.
#[derive(Clone, Copy)]
enum Path<'a> {
    Root,
    Key(&'a Path<'a>, &'a str),
    Named(&'a Path<'a>, &'a str),
    Index(&'a Path<'a>, usize),
}

impl Path<'_> {
    /// All values in `limits`, `requests` and `capacity` are quantities, independent of their names.
    fn has_quantities(self) -> bool {
        match self {
            Self::Root => false,
            Self::Key(_, "limits" | "requests" | "capacity" | "sizeLimit" | "storage") => true,
            Self::Key(parent, _) | Self::Named(parent, _) | Self::Index(parent, _) => parent.has_quantities(),
        }
    }
}

impl fmt::Display for Path<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Root => Ok(()),
            Self::Key(parent, key) if key.contains(['.', '/']) => write!(f, "{parent}[{key}]"),
            Self::Key(Self::Root, key) => f.write_str(key),
            Self::Key(parent, key) => write!(f, "{parent}.{key}"),
            Self::Named(parent, name) => write!(f, "{parent}[{name}]"),
            Self::Index(parent, index) => write!(f, "{parent}[{index}]"),
        }
    }
}

fn compare(path: Path<'_>, rendered: &Value, live: Option<&Value>, found: &mut Vec<Difference>) {
    match (rendered, live) {
        (_, None | Some(Value::Null)) if is_empty(rendered) => {}
        (Value::Object(rendered), Some(Value::Object(live))) => {
            for (key, value) in rendered {
                compare(Path::Key(&path, key), value, live.get(key), found);
            }
        }
        (Value::Array(rendered), Some(Value::Array(live))) => match names(rendered) {
            Some(names) => {
                for (name, value) in names.iter().zip(rendered) {
                    let there = live.iter().find(|element| element.get("name").and_then(Value::as_str) == Some(name));
                    compare(Path::Named(&path, name), value, there, found);
                }
            }
            None => {
                for (at, value) in rendered.iter().enumerate() {
                    compare(Path::Index(&path, at), value, live.get(at), found);
                }
                for (at, extra) in live.iter().enumerate().skip(rendered.len()) {
                    let path = Path::Index(&path, at).to_string();
                    found.push(Difference { path, wanted: None, found: Some(extra.clone()) });
                }
            }
        },
        (_, Some(live)) if rendered == live || same_scalar(rendered, live, path.has_quantities()) => {}
        (_, live) => {
            found.push(Difference { path: path.to_string(), wanted: Some(rendered.clone()), found: live.cloned() });
        }
    }
}

/// The names of a list's elements, if all of them are objects with their own name. Several volume mounts may have the same.
fn names(list: &[Value]) -> Option<Vec<&str>> {
    let names: Option<Vec<&str>> = list.iter().map(|element| element.get("name")?.as_str()).collect();
    names.filter(|names| !names.is_empty() && names.iter().collect::<BTreeSet<_>>().len() == names.len())
}

/// Whether the API server drops this value.
pub fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::String(text) => text.is_empty(),
        Value::Array(list) => list.is_empty(),
        Value::Object(map) => map.values().all(is_empty),
        Value::Bool(_) | Value::Number(_) => false,
    }
}

fn same_scalar(a: &Value, b: &Value, quantity: bool) -> bool {
    let text = |value: &Value| match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        _ => None,
    };
    match (a, b) {
        (Value::Number(a), Value::Number(b)) => a.as_f64() == b.as_f64(),
        (Value::String(_), Value::String(_)) if !quantity => false,
        // For int-or-string fields, the API server may return a port in either form.
        _ => match (text(a), text(b)) {
            (Some(a), Some(b)) if quantity => Quantity::same(&a, &b),
            (Some(a), Some(b)) => a == b,
            _ => false,
        },
    }
}

/// A value as text, without passwords.
fn shown(value: &Value) -> String {
    match value {
        Value::String(text) => mask::line(text),
        Value::Object(map) => Map::len(map).to_string() + " fields",
        other => mask::line(&other.to_string()),
    }
}

/// How many characters of a value are shown.
const LONGEST: usize = 160;

/// A part of the text, on one line.
fn short(text: &str, skip: usize) -> String {
    let dots = |is_cut: bool| if is_cut { "…" } else { "" };
    let part: String = text.chars().skip(skip).take(LONGEST).flat_map(char::escape_debug).collect();
    format!("{}{part}{}", dots(skip > 0), dots(text.chars().count() > skip + LONGEST))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn paths(rendered: Value, live: Value) -> Vec<String> {
        differences(&rendered, &live).into_iter().map(|difference| difference.path).collect()
    }

    #[test]
    fn fields_added_by_others_are_ignored() {
        let rendered = json!({"spec": {"containers": [{"name": "a", "image": "x:1"}]}});
        let live = json!({
            "metadata": {"uid": "1"},
            "spec": {"containers": [{"name": "sidecar"}, {"name": "a", "image": "x:1", "imagePullPolicy": "Always"}]},
        });
        assert_eq!(paths(rendered, live), Vec::<String>::new());
    }

    #[test]
    fn differences_are_named_by_path() {
        let rendered = json!({
            "metadata": {"annotations": {"a.b/c": "1"}},
            "spec": {"containers": [{"name": "a", "image": "x:1", "args": ["--p", "--q"]}, {"name": "b", "image": "y"}]},
        });
        let live = json!({"spec": {"containers": [{"name": "a", "image": "x:0", "args": ["--p", "--r", "--s"]}]}});
        assert_eq!(
            paths(rendered, live),
            [
                "metadata",
                "spec.containers[a].args[1]",
                "spec.containers[a].args[2]",
                "spec.containers[a].image",
                "spec.containers[b]"
            ]
        );
    }

    #[test]
    fn changes_include_removals() {
        let now = json!({"a": 1, "b": [1, 2], "c": [{"name": "x"}, {"name": "y"}], "same": {"d": 1}});
        let then = json!({"a": 2, "b": [1], "c": [{"name": "x"}], "same": {"d": 1}, "e": 3});
        let changes: Vec<String> = changes(&now, &then).iter().map(ToString::to_string).collect();
        assert_eq!(
            changes,
            [
                "a: found 1, wanted 2",
                "b[1]: found 2, wanted nothing",
                "e: found nothing, wanted 3",
                "c[y]: found 1 fields, wanted nothing"
            ]
        );
    }

    #[test]
    fn volume_mounts_of_one_volume_are_told_apart() {
        let mount = |path: &str| json!({"name": "v", "mountPath": path});
        let mounts = |second: &str| json!({"volumeMounts": [mount("/a"), mount(second)]});
        assert!(paths(mounts("/b"), mounts("/b")).is_empty());
        assert_eq!(paths(mounts("/b"), mounts("/c")), ["volumeMounts[1].mountPath"]);
    }

    #[test]
    fn lists_without_names_keep_their_order() {
        let rules = |verbs: &[&str]| json!({"rules": [{"apiGroups": [""], "verbs": verbs}]});
        assert!(paths(rules(&["get", "list"]), rules(&["get", "list"])).is_empty());
        assert_eq!(paths(rules(&["get", "list"]), rules(&["list", "get"])).len(), 2);
        assert_eq!(paths(rules(&["get"]), rules(&["get", "list"])), ["rules[0].verbs[1]"]);
    }

    #[test]
    fn missing_values_match_empty_ones() {
        let rendered = json!({"a": null, "b": [], "c": "", "d": {"e": {}}, "status": {}});
        assert!(paths(rendered, json!({})).is_empty());
        assert_eq!(paths(json!({"a": false, "b": 0}), json!({})), ["a", "b"]);
    }

    #[test]
    fn equal_numbers_and_text_match() {
        let resources = |cpu: Value, memory: Value| json!({"limits": {"cpu": cpu, "memory": memory}});
        assert!(paths(resources(json!(1), json!("1024Mi")), resources(json!("1000m"), json!("1Gi"))).is_empty());
        assert_eq!(paths(resources(json!("100m"), json!("1G")), resources(json!("0.2"), json!("1Gi"))).len(), 2);
        assert!(paths(json!({"targetPort": 8080}), json!({"targetPort": "8080"})).is_empty());
        assert!(paths(json!({"a": 1}), json!({"a": 1.0})).is_empty());
        assert_eq!(paths(json!({"label": "1"}), json!({"label": "1.0"})), ["label"]);
        assert_eq!(paths(json!({"a": true}), json!({"a": "true"})), ["a"]);
    }

    #[test]
    fn differences_are_readable() {
        let difference = &differences(&json!({"a": {"image": "x:2"}}), &json!({"a": {"image": "x:1"}}))[0];
        assert_eq!(difference.to_string(), "a.image: found x:1, wanted x:2");
        let difference = &differences(&json!({"a.b/c": "1\n2"}), &json!({}))[0];
        assert_eq!(difference.to_string(), "[a.b/c]: found nothing, wanted 1\\n2");
    }

    #[test]
    fn passwords_are_not_shown() {
        let wanted = json!({"extraArgs": [{"name": "client-secret", "value": "2"}], "url": "https://me:2@host"});
        let found = json!({"extraArgs": [{"name": "client-secret", "value": "1"}], "url": "https://host"});
        let shown: Vec<String> = differences(&wanted, &found).iter().map(ToString::to_string).collect();
        assert_eq!(
            shown,
            ["extraArgs[client-secret].value: another value", "url: found https://host, wanted https://***@host"]
        );
    }

    #[test]
    fn long_values_are_shown_where_they_differ() {
        let image = |tag: &str| json!({"image": format!("{}:{tag}", "a".repeat(500))});
        let shown = differences(&image("2"), &image("1"))[0].to_string();
        let end = "a".repeat(LONGEST / 2 - 1);
        assert_eq!(shown, format!("image: found …{end}:1, wanted …{end}:2"));
    }
}
