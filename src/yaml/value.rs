//! A JSON value that keeps the order of its keys.

use indexmap::IndexMap;
use serde_json::{Number, Value as Json};

/// Keys and values, in the order of the text.
pub type Mapping = IndexMap<String, Value>;

/// A value after aliases and merges. It converts to and from [`serde_json::Value`], which sorts keys.
#[derive(Debug, Clone, Default, PartialEq)]
pub enum Value {
    #[default]
    Null,
    Bool(bool),
    Number(Number),
    String(String),
    Sequence(Vec<Value>),
    Mapping(Mapping),
}

impl Value {
    pub fn is_null(&self) -> bool {
        matches!(self, Self::Null)
    }

    pub fn as_str(&self) -> Option<&str> {
        if let Self::String(text) = self { Some(text) } else { None }
    }

    pub fn as_sequence(&self) -> Option<&Vec<Self>> {
        if let Self::Sequence(items) = self { Some(items) } else { None }
    }

    pub fn as_sequence_mut(&mut self) -> Option<&mut Vec<Self>> {
        if let Self::Sequence(items) = self { Some(items) } else { None }
    }

    pub fn as_mapping(&self) -> Option<&Mapping> {
        if let Self::Mapping(fields) = self { Some(fields) } else { None }
    }

    pub fn as_mapping_mut(&mut self) -> Option<&mut Mapping> {
        if let Self::Mapping(fields) = self { Some(fields) } else { None }
    }

    /// The value of a key, if this is a mapping.
    pub fn get(&self, key: &str) -> Option<&Self> {
        self.as_mapping()?.get(key)
    }

    /// The value of a key, if this is a mapping.
    pub fn get_mut(&mut self, key: &str) -> Option<&mut Self> {
        self.as_mapping_mut()?.get_mut(key)
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Self::String(text.to_owned())
    }
}

impl From<&Json> for Value {
    fn from(json: &Json) -> Self {
        match json {
            Json::Null => Self::Null,
            Json::Bool(value) => Self::Bool(*value),
            Json::Number(number) => Self::Number(number.clone()),
            Json::String(text) => Self::String(text.clone()),
            Json::Array(items) => Self::Sequence(items.iter().map(Self::from).collect()),
            Json::Object(fields) => Self::Mapping(fields.iter().map(|(key, it)| (key.clone(), it.into())).collect()),
        }
    }
}

impl From<Value> for Json {
    fn from(value: Value) -> Self {
        match value {
            Value::Null => Self::Null,
            Value::Bool(value) => Self::Bool(value),
            Value::Number(number) => Self::Number(number),
            Value::String(text) => Self::String(text),
            Value::Sequence(items) => Self::Array(items.into_iter().map(Self::from).collect()),
            Value::Mapping(fields) => Self::Object(fields.into_iter().map(|(key, it)| (key, it.into())).collect()),
        }
    }
}
