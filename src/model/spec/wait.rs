//! `[drain.wait]`: a state of a storage system's objects that must be reached before a node is drained.

use std::fmt;

use serde::Serialize;
use serde_json::Value;

use crate::model::value::invalid::{Invalid, checked_text};
use crate::model::value::name::DnsName;
use crate::model::value::timeout::Timeout;

/// All objects of `resource` must have one of the values `until` in `field`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Wait {
    pub resource: Resource,
    pub field: Field,
    pub until: Vec<String>,
    pub timeout: Timeout,
}

impl Wait {
    pub const TIMEOUT: Timeout = Timeout::secs(3600);

    /// What this object has instead, if it isn't in the wanted state.
    pub fn differs(&self, object: &Value) -> Option<String> {
        let found = match self.field.0.split('.').fold(object, |value, key| &value[key]) {
            Value::Null => return Some(format!("has no {}", self.field)),
            Value::String(text) => text.clone(),
            other => other.to_string(),
        };
        (!self.until.contains(&found)).then(|| format!("has {} {found}", self.field))
    }
}

impl fmt::Display for Wait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "all {} have {} {}", self.resource, self.field, self.until.join(" or "))
    }
}

/// A kind of object, as in the API's URLs: `GROUP/VERSION/PLURAL`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Resource(String);
checked_text!(Resource);

impl Resource {
    fn check(text: &str) -> Result<(), Invalid> {
        if text.split('/').count() == 3 && text.split('/').all(|part| DnsName::new(part).is_ok()) {
            return Ok(());
        }
        Err(Invalid::new(format!("`{}` is not a resource", text.escape_debug()))
            .hint("write APIVERSION/NAME of `kubectl api-resources`, such as `longhorn.io/v1beta2/volumes`"))
    }

    /// Group, version and plural.
    pub fn parts(&self) -> [&str; 3] {
        let mut parts = self.0.split('/');
        std::array::from_fn(|_| parts.next().unwrap_or_default())
    }
}

/// A path in an object, with dots.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Field(String);
checked_text!(Field);

impl Field {
    fn check(text: &str) -> Result<(), Invalid> {
        let is_key = |key: &str| !key.is_empty() && key.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
        if text.split('.').all(is_key) {
            return Ok(());
        }
        Err(Invalid::new(format!("`{}` is not a field", text.escape_debug()))
            .hint("write its keys with dots between them, such as `status.robustness`"))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_listed_value_ends_the_wait() {
        let wait = Wait {
            resource: "a.example/v1/volumes".parse().unwrap(),
            field: "status.state".parse().unwrap(),
            until: vec!["healthy".into(), "true".into()],
            timeout: Wait::TIMEOUT,
        };
        let with = |state: Value| wait.differs(&json!({"status": {"state": state}}));
        assert_eq!((with(json!("healthy")), with(json!(true))), (None, None));
        assert_eq!(with(json!("degraded")).unwrap(), "has status.state degraded");
        assert_eq!(wait.differs(&json!({"status": 1})).unwrap(), "has no status.state");
        assert!(Resource::new("a.example/v1/../x").is_err() && Field::new(".status").is_err());
    }
}
