//! Component flags, in the format of either kubeadm API version.

use serde_json::{Value, json};

use crate::model::kubernetes::version::KubeadmApi;

/// Converts every `extraArgs` and `kubeletExtraArgs` in `value` to the format of `api`.
///
/// Rendered values and the user's overrides can have a table (one value per flag) or a list of `{name, value}`. v1beta3 accepts
/// only the former, v1beta4 only the latter. If a list repeats a flag, the table gets its last value.
pub fn convert(value: &mut Value, api: KubeadmApi) {
    match value {
        Value::Object(table) => {
            for (key, inner) in table.iter_mut() {
                if matches!(key.as_str(), "extraArgs" | "kubeletExtraArgs") {
                    let flags = flags(inner);
                    *inner = match api {
                        KubeadmApi::V1Beta3 => flags.into_iter().collect(),
                        KubeadmApi::V1Beta4 => {
                            flags.into_iter().map(|(name, value)| json!({"name": name, "value": value})).collect()
                        }
                    };
                } else {
                    convert(inner, api);
                }
            }
        }
        Value::Array(list) => list.iter_mut().for_each(|inner| convert(inner, api)),
        _ => {}
    }
}

/// Adds our flags to those that a user set in either format. The user's values take precedence.
pub fn add_below(theirs: Option<&Value>, ours: &[(&str, String)]) -> Value {
    let theirs = theirs.map(flags).unwrap_or_default();
    let mut all: Vec<(String, Value)> = ours
        .iter()
        .filter(|(name, _)| theirs.iter().all(|(other, _)| other != name))
        .map(|(name, value)| ((*name).to_owned(), json!(value)))
        .collect();
    all.extend(theirs);
    all.sort_by(|(a, _), (b, _)| a.cmp(b));
    all.into_iter().map(|(name, value)| json!({"name": name, "value": value})).collect()
}

/// The flags in a table or list. kubeadm needs text, but users may write `true` or `10`.
pub fn flags(value: &Value) -> Vec<(String, Value)> {
    let text = |value: &Value| match value {
        Value::String(_) => value.clone(),
        other => Value::String(other.to_string()),
    };
    match value {
        Value::Object(table) => table.iter().map(|(name, value)| (name.clone(), text(value))).collect(),
        Value::Array(list) => list
            .iter()
            .filter_map(|flag| Some((flag.get("name")?.as_str()?.to_owned(), text(flag.get("value")?))))
            .collect(),
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_formats_are_converted() {
        let table = json!({"a": "1", "b": true});
        let list = json!([{"name": "a", "value": "1"}, {"name": "b", "value": "true"}]);
        for given in [&table, &list] {
            for (api, wanted) in
                [(KubeadmApi::V1Beta3, json!({"a": "1", "b": "true"})), (KubeadmApi::V1Beta4, list.clone())]
            {
                let mut value = json!({"apiServer": {"extraArgs": given}});
                convert(&mut value, api);
                assert_eq!(value, json!({"apiServer": {"extraArgs": wanted}}));
            }
        }
    }

    #[test]
    fn user_flags_are_kept_and_others_added() {
        let theirs = json!([{"name": "v", "value": "2"}, {"name": "v", "value": "3"}]);
        let all = add_below(Some(&theirs), &[("v", "0".to_owned()), ("a", "1".to_owned())]);
        let wanted = json!([{"name": "a", "value": "1"}, {"name": "v", "value": "2"}, {"name": "v", "value": "3"}]);
        assert_eq!(all, wanted);
    }
}
