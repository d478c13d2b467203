//! Reads one document of YAML.

use std::borrow::Cow;

use base64::{Engine, prelude::BASE64_STANDARD};
use granit_parser::{ErrorKind, Event, Marker, Parser, ScalarStyle, ScanError, Tag};

use super::build::{Builder, too_deep};
use super::split::Part;
use super::{DEEPEST, Dialect, Document, Error, Mapping, Reader, Value, plain};
use crate::model::value::invalid::Invalid;

/// The most bytes that one reader parses a second time, after [`conform`].
const MOST_REPEATED: usize = 16 << 20;

/// Why parsing stopped.
struct Stop {
    error: Error,
    /// The same document in a form that the parser may accept.
    instead: Option<String>,
}

/// The document of a part, if it has one.
pub fn read(reader: &mut Reader, part: Part<'_>) -> Result<Vec<Document>, Error> {
    // kubectl ends the last line, which adds a line end to a block of text there.
    let is_open = reader.dialect == Dialect::Manifest && !part.text.ends_with('\n');
    let mut text = if is_open { Cow::Owned(format!("{}\n", part.text)) } else { Cow::Borrowed(part.text) };
    let spent = (reader.values, reader.copied);
    loop {
        match parse(reader, Part { text: &text, ..part }) {
            Ok(documents) => return check_characters(part).map(|()| documents),
            Err(Stop { instead: Some(instead), .. }) if reader.repeated + instead.len() <= MOST_REPEATED => {
                reader.repeated += instead.len() + (reader.values - spent.0) + (reader.copied - spent.1);
                (reader.values, reader.copied) = spent;
                text = Cow::Owned(instead);
            }
            Err(stop) => return Err(stop.error),
        }
    }
}

/// Rewrites a place that YAML 1.2 forbids but kubectl accepts. Values and line numbers stay the same.
fn conform(text: &str, why: &ScanError) -> Option<String> {
    let (before, after) = text.split_at(text.char_indices().nth(why.marker().index())?.0);
    match why.kind() {
        // A line of a text in quotes. Its indentation means nothing.
        ErrorKind::InvalidQuotedScalarIndent | ErrorKind::TabInIndentation => {
            Some(format!("{before}{:16}{}", "", after.trim_start_matches('\t')))
        }
        // `[cat, -]`
        ErrorKind::PlainScalarStartsWithDashFlowIndicator => Some(format!("{before}'-'{}", after.strip_prefix('-')?)),
        // `"a"# b`
        ErrorKind::CommentNotSeparated if after.starts_with('#') => Some(format!("{before} {after}")),
        _ => None,
    }
}

fn parse(reader: &mut Reader, part: Part<'_>) -> Result<Vec<Document>, Stop> {
    let dialect = reader.dialect;
    let options = granit_parser::options! { flow_nesting_limit: DEEPEST, block_nesting_limit: DEEPEST };
    let error = |why, at: &Marker| Stop { error: part.error(why, at.line(), at.col() + 1), instead: None };
    let mut builder = Builder::new(reader);
    let (mut line, mut item_lines, mut has_ended) = (None, Vec::new(), false);
    for event in Parser::new_from_str_with_options(part.text, options) {
        let (event, span) = event.map_err(|why| match why.kind() {
            ErrorKind::RecursionLimitExceeded => error(too_deep(), why.marker()),
            _ => Stop { instead: conform(part.text, &why), ..error(Invalid::new(why.info()), why.marker()) },
        })?;
        if event.is_node() {
            line.get_or_insert(part.before + span.start.line());
            if builder.wants_item() {
                item_lines.push(part.before + span.start.line());
            }
        }
        let built = match event {
            // kubectl would drop it without a word.
            Event::DocumentStart(..) if has_ended => Err(Invalid::new("this document doesn't begin with `---`")),
            Event::DocumentEnd => {
                has_ended = true;
                Ok(())
            }
            Event::Scalar(text, ScalarStyle::Plain, _, None) if text == "<<" && builder.wants_key() => {
                builder.merge_key();
                Ok(())
            }
            Event::Scalar(text, style, anchor, tag) => {
                scalar(text, style, tag.as_deref(), dialect).and_then(|value| builder.scalar(value, anchor))
            }
            Event::SequenceStart(_, anchor, _) => builder.begin(Value::Sequence(Vec::new()), anchor),
            Event::MappingStart(_, anchor, _) => builder.begin(Value::Mapping(Mapping::new()), anchor),
            Event::SequenceEnd | Event::MappingEnd => builder.end(),
            Event::Alias(anchor) => builder.alias(anchor),
            _ => Ok(()),
        };
        built.map_err(|why| error(why, &span.start))?;
    }
    let value = builder.finish();
    Ok(line.map(|line| Document { line, value, item_lines }).into_iter().collect())
}

/// Refuses control characters, as kubectl does, and those that end a line only in YAML 1.1, where that changes a value.
fn check_characters(part: Part<'_>) -> Result<(), Error> {
    let text = part.text;
    let is_refused = |&(at, c): &(usize, char)| match c {
        ' '..='~' | '\t' | '\n' | '\r' => false,
        '\u{2028}' | '\u{2029}' => {
            text[..at].ends_with(char::is_whitespace) || text[at + c.len_utf8()..].starts_with(char::is_whitespace)
        }
        _ => c.is_control() || c == '\u{fffe}' || c == '\u{ffff}',
    };
    let Some((at, c)) = text.char_indices().find(is_refused) else { return Ok(()) };
    let why = Invalid::new(format!("the invisible character U+{:04X} isn't allowed", u32::from(c)))
        .hint(format!("remove it, or write `\\u{:04x}` in double quotes", u32::from(c)));
    let column = text[..at].rsplit('\n').next().unwrap_or_default().chars().count() + 1;
    Err(part.error(why, text[..at].matches('\n').count() + 1, column))
}

/// Like kubectl, this ignores tags that aren't YAML's own.
fn scalar(text: Cow<'_, str>, style: ScalarStyle, tag: Option<&Tag>, dialect: Dialect) -> Result<Value, Invalid> {
    let Some(tag) = tag else {
        return if style == ScalarStyle::Plain {
            untagged(text, dialect)
        } else {
            Ok(Value::String(text.into_owned()))
        };
    };
    let name = tag.suffix_in_namespace("tag:yaml.org,2002:").unwrap_or_default();
    let value = match &*name {
        "binary" => {
            let bytes = BASE64_STANDARD.decode(text.replace(['\n', '\r'], "")).ok();
            bytes.and_then(|bytes| String::from_utf8(bytes).ok()).map(Value::String)
        }
        "null" | "bool" | "int" | "float" => Some(untagged(text, Dialect::Manifest)?).filter(|value| match value {
            Value::Null => name == "null",
            Value::Bool(_) => name == "bool",
            Value::Number(number) => name == "float" || name == "int" && !number.is_f64(),
            _ => false,
        }),
        _ => Some(Value::String(text.into_owned())),
    };
    value.ok_or_else(|| Invalid::new(format!("this value doesn't fit its tag `!!{name}`")).hint("remove the tag"))
}

fn untagged(text: Cow<'_, str>, dialect: Dialect) -> Result<Value, Invalid> {
    if matches!(&*text, "" | "~" | "null" | "Null" | "NULL") {
        return Ok(Value::Null);
    }
    let meaning = plain::meaning(&text);
    let meaning = if dialect == Dialect::AsWritten {
        meaning.filter(|it| !it.is_f64() && it.to_string().as_str() == text)
    } else if plain::is_not_finite(&text) {
        return Err(Invalid::new("Kubernetes has no infinite or undefined numbers").hint("put it in quotes"));
    } else {
        meaning
    };
    Ok(meaning.map_or_else(|| Value::String(text.into_owned()), |meaning| Value::from(&meaning)))
}
