//! Builds a value from what a parser finds: keys, merges, anchors and aliases, within the limits.

use std::collections::{HashMap, HashSet};

use serde_json::Number;

use super::{DEEPEST, Dialect, Mapping, Reader, Value};
use crate::model::value::invalid::Invalid;

/// The parser's number for "no anchor".
pub const UNNAMED: usize = 0;

pub struct Builder<'a> {
    reader: &'a mut Reader,
    /// The lists and mappings that haven't ended yet, outermost first.
    open: Vec<Open>,
    anchors: HashMap<usize, (Value, Size)>,
    root: Value,
}

struct Open {
    value: Value,
    anchor: usize,
    /// The key that waits for its value.
    key: Option<Key>,
    /// The keys that came from a merge, and may be set again.
    merged: HashSet<String>,
}

enum Key {
    Merge,
    Text(String),
}

#[derive(Clone, Copy)]
struct Size {
    values: usize,
    bytes: usize,
    depth: usize,
}

impl Size {
    fn of(value: &Value) -> Self {
        let add = |sum: Self, (key, value): (&str, &Value)| {
            let Self { values, bytes, depth } = Self::of(value);
            Self { values: sum.values + values, bytes: sum.bytes + key.len() + bytes, depth: sum.depth.max(depth + 1) }
        };
        let empty = Self { values: 1, bytes: 0, depth: 1 };
        match value {
            Value::Sequence(items) => items.iter().map(|item| ("", item)).fold(empty, add),
            Value::Mapping(fields) => fields.iter().map(|(key, value)| (key.as_str(), value)).fold(empty, add),
            other => Self { values: 1, bytes: other.as_str().map_or(0, str::len), depth: 0 },
        }
    }
}

impl<'a> Builder<'a> {
    pub fn new(reader: &'a mut Reader) -> Self {
        Self { reader, open: Vec::new(), anchors: HashMap::new(), root: Value::Null }
    }

    pub fn finish(self) -> Value {
        self.root
    }

    /// Whether the next value is a key.
    pub fn wants_key(&self) -> bool {
        matches!(self.open.last(), Some(Open { value: Value::Mapping(_), key: None, .. }))
    }

    /// Whether the next value is an element of the document's list `items`.
    pub fn wants_item(&self) -> bool {
        matches!(&self.open[..], [Open { key: Some(Key::Text(key)), .. }, Open { value: Value::Sequence(_), .. }] if key == "items")
    }

    /// The key `<<`.
    pub fn merge_key(&mut self) {
        if let Some(open) = self.open.last_mut() {
            open.key = Some(Key::Merge);
        }
    }

    pub fn scalar(&mut self, value: Value, anchor: usize) -> Result<(), Invalid> {
        self.reader.spend(usize::from(!self.wants_key()), 0)?;
        self.add(value, anchor)
    }

    /// Begins a list or a mapping, given as an empty one.
    pub fn begin(&mut self, value: Value, anchor: usize) -> Result<(), Invalid> {
        self.check_depth(1)?;
        self.reader.spend(1, 0)?;
        self.open.push(Open { value, anchor, key: None, merged: HashSet::new() });
        Ok(())
    }

    pub fn end(&mut self) -> Result<(), Invalid> {
        let Some(Open { mut value, anchor, .. }) = self.open.pop() else { return Ok(()) };
        match &mut value {
            Value::Sequence(items) => items.shrink_to_fit(),
            Value::Mapping(fields) => fields.shrink_to_fit(),
            _ => {}
        }
        self.add(value, anchor)
    }

    pub fn alias(&mut self, anchor: usize) -> Result<(), Invalid> {
        let Some((value, size)) = self.anchors.get(&anchor) else {
            return Err(Invalid::new("this alias is inside its own anchor").hint("a value can't contain itself"));
        };
        self.check_depth(size.depth)?;
        self.reader.spend(size.values, size.bytes)?;
        self.add(value.clone(), UNNAMED)
    }

    fn check_depth(&self, more: usize) -> Result<(), Invalid> {
        if self.open.len() + more > DEEPEST { Err(too_deep()) } else { Ok(()) }
    }

    fn add(&mut self, value: Value, anchor: usize) -> Result<(), Invalid> {
        if anchor != UNNAMED {
            let size = Size::of(&value);
            self.reader.spend(size.values, size.bytes)?;
            self.anchors.insert(anchor, (value.clone(), size));
        }
        let dialect = self.reader.dialect;
        match self.open.last_mut() {
            Some(Open { value: Value::Mapping(fields), key, merged, .. }) => match key.take() {
                None => *key = Some(Key::Text(key_text(value)?)),
                Some(Key::Merge) => {
                    for (key, value) in inherited(value)? {
                        if dialect != Dialect::AsWritten || !fields.contains_key(&key) {
                            merged.insert(key.clone());
                            fields.insert(key, value);
                        }
                    }
                }
                Some(Key::Text(key)) => {
                    let may_replace = dialect == Dialect::Configuration || !merged.is_empty() && merged.remove(&key);
                    let (index, earlier) = fields.insert_full(key, value);
                    if !may_replace && earlier.is_some_and(|earlier| earlier != fields[index]) {
                        let key: String = fields.keys()[index].chars().take(80).collect();
                        let why = format!("the key `{}` has two different values", key.escape_debug());
                        return Err(Invalid::new(why).hint("remove one of the two"));
                    }
                }
            },
            Some(Open { value: Value::Sequence(items), .. }) => items.push(value),
            _ => self.root = value,
        }
        Ok(())
    }
}

pub fn too_deep() -> Invalid {
    Invalid::new(format!("nested more than {DEEPEST} levels deep")).hint("check that this is the right file")
}

/// What `<<` brings in. Of several mappings, the first with a key counts.
fn inherited(value: Value) -> Result<Mapping, Invalid> {
    let sources = match value {
        Value::Sequence(sources) => sources,
        one => vec![one],
    };
    let mut all = Mapping::new();
    for source in sources {
        let Value::Mapping(fields) = source else {
            return Err(Invalid::new("`<<` needs a mapping, or a list of mappings").hint("write `<<: *NAME`"));
        };
        for (key, value) in fields {
            all.entry(key).or_insert(value);
        }
    }
    Ok(all)
}

/// A key as text, by the rules of `convertToJSONableObject` in `sigs.k8s.io/yaml`.
fn key_text(key: Value) -> Result<String, Invalid> {
    match key {
        Value::String(text) => Ok(text),
        Value::Bool(value) => Ok(value.to_string()),
        Value::Number(number) if number.is_f64() => Ok(float_key(&number)),
        Value::Number(number) => Ok(number.to_string()),
        Value::Null => Err(Invalid::new("a key can't be empty or null").hint("put it in quotes")),
        Value::Sequence(_) | Value::Mapping(_) => Err(Invalid::new("a key can't be a list or a mapping")
            .hint("if this is a template such as `{{ name }}`, render it first; if it's text, put it in quotes")),
    }
}

/// Go's format `g` for 32 bits.
fn float_key(number: &Number) -> String {
    let number = number.as_f64().unwrap_or_default() as f32;
    let scientific = format!("{number:e}");
    match scientific.split_once('e').and_then(|(digits, power)| Some((digits, power.parse::<i32>().ok()?))) {
        Some((_, -4..6)) => number.to_string(),
        Some((digits, power)) => format!("{digits}e{power:+03}"),
        None => scientific.replace("inf", ".inf"),
    }
}
