//! Reads YAML that Kubernetes reads, too. Otherwise, somebody's `readOnly: yes` would be written back as text, and a plain
//! `on` where text is wanted would never be repaired.

use std::{collections::BTreeMap, fmt};

use serde::de::{DeserializeOwned, DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};

use super::plain;

/// One document, with the booleans and numbers of YAML 1.1.
///
/// # Errors
/// It isn't YAML, or not a `T`.
pub fn read<T: DeserializeOwned>(text: &str) -> Result<T, serde_yaml_ng::Error> {
    let mut finder = Finder { text, found: BTreeMap::new() };
    // The second pass reports errors.
    let _ = (&mut finder).deserialize(serde_yaml_ng::Deserializer::from_str(text));
    let mut text = text.to_owned();
    for (start, (end, meaning)) in finder.found.into_iter().rev() {
        text.replace_range(start..end, &meaning.to_string());
    }
    serde_yaml_ng::from_str(&text)
}

/// Finds values that are text only in YAML 1.2.
struct Finder<'de> {
    text: &'de str,
    /// The end and the meaning of each, by its start.
    found: BTreeMap<usize, (usize, serde_json::Value)>,
}

impl<'de> DeserializeSeed<'de> for &mut Finder<'de> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

macro_rules! skip {
    ($($visit:ident($($kind:ty)?)),*) => {
        $(fn $visit<E>(self $(, _: $kind)?) -> Result<(), E> {
            Ok(())
        })*
    };
}

impl<'de> Visitor<'de> for &mut Finder<'de> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    skip!(visit_unit(), visit_bool(bool), visit_i64(i64), visit_u64(u64), visit_f64(f64), visit_str(&str));

    /// The parser doesn't tell whether a value has quotes, but it lends the value from the text, which shows where it is.
    fn visit_borrowed_str<E>(self, value: &'de str) -> Result<(), E> {
        let start = value.as_ptr().addr().wrapping_sub(self.text.as_ptr().addr());
        if let Some(before) = self.text.get(..start)
            && !before.ends_with(['"', '\''])
            && !before.trim_end().ends_with("!!str")
            && let Some(meaning) = plain::meaning(value)
        {
            self.found.insert(start, (start + value.len(), meaning));
        }
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        while items.next_element_seed(&mut *self)?.is_some() {}
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<(), A::Error> {
        while fields.next_key::<IgnoredAny>()?.is_some() {
            fields.next_value_seed(&mut *self)?;
        }
        Ok(())
    }
}
