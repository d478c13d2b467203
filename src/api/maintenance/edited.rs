//! Finds what others have changed in kubeadm's add-ons. The API server records who has set each field.

use ::kube::Client;
use serde_json::Value;

use crate::api::{FIELD_MANAGER, KubeError, SYSTEM, state::view};
use crate::model::state::{live::ObjectRef, rolling::Edited};

/// The add-ons with changes.
pub(super) async fn add_ons(client: &Client) -> Result<Vec<Edited>, KubeError> {
    let mut all = Vec::new();
    for (kind, name) in [("Deployment", "coredns"), ("DaemonSet", "kube-proxy")] {
        let object = ObjectRef {
            api_version: "apps/v1".into(),
            kind: kind.into(),
            namespace: Some(SYSTEM.into()),
            name: name.into(),
        };
        let found = view::dynamic(client, &object).get_opt(name).await;
        let Some(found) = found.map_err(|error| KubeError::new(format!("read {object}"), error))? else { continue };
        let mut fields = Vec::new();
        let managers = found.metadata.managed_fields.iter().flatten();
        for entry in managers.filter(|entry| !matches!(entry.manager.as_deref(), Some("kubeadm" | FIELD_MANAGER))) {
            let Some(owned) = &entry.fields_v1 else { continue };
            collect(&owned.0["f:spec"]["f:template"], &found.data["spec"]["template"], "", &mut fields);
        }
        fields.retain(|field| !field.contains("kubectl.kubernetes.io/restartedAt"));
        fields.sort();
        fields.dedup();
        all.extend((!fields.is_empty()).then_some(Edited { object, fields }));
    }
    Ok(all)
}

/// Adds the fields of `value` that `owned` names. Its keys are `f:NAME` for a field, and `k:KEYS` for an item of a list.
fn collect(owned: &Value, value: &Value, path: &str, fields: &mut Vec<String>) {
    for (key, below) in owned.as_object().into_iter().flatten() {
        let (path, value) = match key.split_once(':') {
            Some(("f", name)) => (format!("{path}.{name}"), &value[name]),
            Some(("k", keys)) => {
                let Ok(Value::Object(keys)) = serde_json::from_str(keys) else { continue };
                let is_it = |item: &&Value| keys.iter().all(|(key, wanted)| item[key] == *wanted);
                let Some(item) = value.as_array().into_iter().flatten().find(is_it) else { continue };
                let names: Vec<String> = keys.values().map(|key| key.to_string().replace('"', "")).collect();
                (format!("{path}[{}]", names.join(",")), item)
            }
            _ => continue,
        };
        match below.as_object().is_some_and(|below| !below.is_empty()) {
            true => collect(below, value, &path, fields),
            // Variables may have passwords.
            false if path.contains(".env[") => fields.push(path[1..].to_owned()),
            false => fields.push(format!("{} = {value}", &path[1..])),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn fields_are_listed_with_their_values() {
        let limits = json!({"f:resources": {"f:limits": {"f:memory": {}}}});
        let owned = json!({"f:spec": {"f:containers": {"k:{\"name\":\"coredns\"}": limits}, "f:nodeSelector": {".": {}, "f:a": {}}}});
        let container = json!({"name": "coredns", "image": "x", "resources": {"limits": {"memory": "500Mi"}}});
        let mut fields = Vec::new();
        collect(&owned, &json!({"spec": {"containers": [container], "nodeSelector": {"a": "b"}}}), "", &mut fields);
        assert_eq!(
            fields,
            ["spec.containers[coredns].resources.limits.memory = \"500Mi\"", "spec.nodeSelector.a = \"b\""]
        );
    }
}
