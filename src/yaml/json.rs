//! Reads JSON. Not all of it is YAML: values may follow each other without `---`, and text may have any character.

use std::fmt;

use serde::de::{self, DeserializeSeed, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::{Deserializer, Number};

use super::build::{Builder, UNNAMED};
use super::split::Part;
use super::{Document, Error, MOST_VALUES, Mapping, Reader, Value};
use crate::model::value::invalid::Invalid;

/// The text of each value in a stream.
pub fn values(part: Part<'_>) -> Result<Vec<Part<'_>>, Error> {
    let mut stream = Deserializer::from_str(part.text).into_iter::<IgnoredAny>();
    let (mut values, mut start, mut before) = (Vec::new(), 0, part.before);
    // One more than the limit is enough to be refused.
    while values.len() <= MOST_VALUES {
        let Some(next) = stream.next() else { break };
        next.map_err(|why| error(part, &why, None))?;
        let text = &part.text[start..stream.byte_offset()];
        values.push(Part { text, before });
        before += text.matches('\n').count();
        start += text.len();
    }
    Ok(values)
}

/// Reads one value.
pub fn read(reader: &mut Reader, part: Part<'_>) -> Result<Document, Error> {
    let mut sink = Sink { builder: Builder::new(reader), refusal: None };
    let result = (&mut sink).deserialize(&mut Deserializer::from_str(part.text));
    result.map_err(|why| error(part, &why, sink.refusal.take()))?;
    let empty_lines = part.text.strip_suffix(part.text.trim_start()).unwrap_or_default().matches('\n').count();
    Ok(Document { line: part.before + empty_lines + 1, value: sink.builder.finish(), item_lines: Vec::new() })
}

fn error(part: Part<'_>, why: &serde_json::Error, refusal: Option<Invalid>) -> Error {
    let message = why.to_string();
    let message = message.rsplit_once(" at line ").map_or(message.as_str(), |(message, _)| message);
    part.error(refusal.unwrap_or_else(|| Invalid::new(format!("invalid JSON: {message}"))), why.line(), why.column())
}

/// Passes what the parser finds to the builder.
struct Sink<'a> {
    builder: Builder<'a>,
    /// The parser's errors have no room for a hint.
    refusal: Option<Invalid>,
}

impl<'a> Sink<'a> {
    fn build<E: de::Error>(&mut self, step: impl FnOnce(&mut Builder<'a>) -> Result<(), Invalid>) -> Result<(), E> {
        step(&mut self.builder).map_err(|why| E::custom(self.refusal.insert(why)))
    }

    fn scalar<E: de::Error>(&mut self, value: Value) -> Result<(), E> {
        self.build(|builder| builder.scalar(value, UNNAMED))
    }
}

impl<'de> DeserializeSeed<'de> for &mut Sink<'_> {
    type Value = ();

    fn deserialize<D: de::Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for &mut Sink<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    fn visit_unit<E: de::Error>(self) -> Result<(), E> {
        self.scalar(Value::Null)
    }

    fn visit_bool<E: de::Error>(self, value: bool) -> Result<(), E> {
        self.scalar(Value::Bool(value))
    }

    fn visit_i64<E: de::Error>(self, value: i64) -> Result<(), E> {
        self.scalar(Value::Number(value.into()))
    }

    fn visit_u64<E: de::Error>(self, value: u64) -> Result<(), E> {
        self.scalar(Value::Number(value.into()))
    }

    fn visit_f64<E: de::Error>(self, value: f64) -> Result<(), E> {
        self.scalar(Number::from_f64(value).map_or(Value::Null, Value::Number))
    }

    fn visit_str<E: de::Error>(self, value: &str) -> Result<(), E> {
        self.scalar(value.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        self.build::<A::Error>(|builder| builder.begin(Value::Sequence(Vec::new()), UNNAMED))?;
        while items.next_element_seed(&mut *self)?.is_some() {}
        self.build(Builder::end)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<(), A::Error> {
        self.build::<A::Error>(|builder| builder.begin(Value::Mapping(Mapping::new()), UNNAMED))?;
        while fields.next_key_seed(&mut *self)?.is_some() {
            fields.next_value_seed(&mut *self)?;
        }
        self.build(Builder::end)
    }
}
