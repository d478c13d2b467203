//! Fits published CustomResourceDefinitions to Kubernetes 1.30. Later versions get them as they are published.

use serde_json::Value;

use crate::model::kubernetes::version::KubeVersion;
use crate::render;
use crate::yaml::{self, Dialect};

/// 1.30 refuses a new definition if one of its rules calls this function, as those of TLSRoute do.
const IS_IP: &str = "isIP(";
/// 1.30 drops this field without an error, so the definition would never equal its manifest.
const SELECTABLE_FIELDS: &str = "selectableFields";

/// Whether this version of Kubernetes accepts all parts of the published definitions.
pub(crate) fn accepts_published_definitions(kubernetes: KubeVersion) -> bool {
    kubernetes.minor() >= 31
}

/// The published manifests without the parts that this version of Kubernetes refuses or drops.
pub(super) fn fit(published: String, kubernetes: KubeVersion) -> String {
    let has_newer_parts = published.contains(IS_IP) || published.contains(SELECTABLE_FIELDS);
    if accepts_published_definitions(kubernetes) || !has_newer_parts {
        return published;
    }
    // Invalid YAML is reported with its line when the manifests are read.
    let Ok(documents) = yaml::documents(&published, Dialect::Manifest) else { return published };
    let mut objects: Vec<Value> = documents.into_iter().map(|document| document.value.into()).collect();
    for definition in objects.iter_mut().filter(|object| object["kind"] == "CustomResourceDefinition") {
        let Some(Value::Array(versions)) = definition.pointer_mut("/spec/versions") else { continue };
        for version in versions.iter_mut().filter_map(Value::as_object_mut) {
            version.remove(SELECTABLE_FIELDS);
            version.values_mut().for_each(remove_ip_rules);
        }
    }
    render::documents(&objects)
}

fn remove_ip_rules(schema: &mut Value) {
    let Value::Object(fields) = schema else { return };
    if let Some(Value::Array(rules)) = fields.get_mut("x-kubernetes-validations") {
        rules.retain(|rule| !rule["rule"].as_str().is_some_and(|expression| expression.contains(IS_IP)));
    }
    fields.values_mut().for_each(remove_ip_rules);
}

#[cfg(test)]
mod tests {
    use super::*;

    const PUBLISHED: &str = "
kind: CustomResourceDefinition
spec:
  versions:
    - name: v1
      selectableFields: [{jsonPath: .host}]
      schema:
        openAPIV3Schema:
          properties:
            host:
              x-kubernetes-validations:
                - rule: '!isIP(self)'
                - rule: size(self) > 1
";

    #[test]
    fn kubernetes_1_30_loses_only_what_it_cannot_store() {
        let fitted = fit(PUBLISHED.to_owned(), KubeVersion::new(30, 3));
        let is_kept = |line: &&str| !line.contains("isIP") && !line.contains("selectableFields");
        let expected: String = PUBLISHED.split_inclusive('\n').filter(is_kept).collect();
        assert_eq!(yaml::read::<Value>(&fitted).unwrap(), yaml::read::<Value>(&expected).unwrap());
    }

    #[test]
    fn later_versions_get_the_published_file() {
        assert_eq!(fit(PUBLISHED.to_owned(), KubeVersion::new(31, 0)), PUBLISHED);
    }
}
