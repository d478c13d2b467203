//! Chooses how to write a text: plain, in quotes, or as a block.

use crate::yaml::plain;

/// Whether a key fits before a colon. Others need `?`.
pub fn is_short(key: &str) -> bool {
    key.len() <= 128 && !key.contains(['\n', '\r', '\u{85}', '\u{2028}', '\u{2029}'])
}

/// The text with the end of its last line. A block is indented by `depth`.
pub fn lines(text: &str, depth: usize) -> String {
    if !text.contains('\n') || text.contains(needs_escape) || text.contains(" \n") || text.ends_with(' ') {
        return line(text) + "\n";
    }
    let indent = if text.starts_with([' ', '\n']) { "2" } else { "" };
    let ending = match text.strip_suffix('\n') {
        None => "-",
        Some(rest) if rest.is_empty() || rest.ends_with('\n') => "+",
        Some(_) => "",
    };
    let indented = |line: &str| format!("{:1$}{line}\n", "", if line.is_empty() { 0 } else { depth });
    format!("|{indent}{ending}\n{}", text.lines().map(indented).collect::<String>())
}

/// The text on one line.
pub fn line(text: &str) -> String {
    if text.contains('\n') || text.contains(needs_escape) {
        format!("\"{}\"", text.chars().map(escaped).collect::<String>())
    } else if has_syntax(text) || plain::is_ambiguous(text) {
        format!("'{}'", text.replace('\'', "''"))
    } else {
        text.to_owned()
    }
}

/// Whether a parser would take a part of the text for structure.
fn has_syntax(text: &str) -> bool {
    text.starts_with(|c| " #,[]{}&*!|>'\"%@`".contains(c))
        || ["---", "...", "- ", "? "].iter().any(|start| text.starts_with(start))
        || ["-", "?"].contains(&text)
        || text.ends_with([' ', ':'])
        || text.contains(": ")
        || text.contains(" #")
}

fn needs_escape(c: char) -> bool {
    c.is_control() && c != '\n' || matches!(c, '\u{2028}' | '\u{2029}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}')
}

fn escaped(c: char) -> String {
    let letter = match c {
        '"' | '\\' => c,
        '\0' => '0',
        '\x07' => 'a',
        '\x08' => 'b',
        '\t' => 't',
        '\n' => 'n',
        '\x0b' => 'v',
        '\x0c' => 'f',
        '\r' => 'r',
        '\x1b' => 'e',
        '\u{85}' => 'N',
        '\u{2028}' => 'L',
        '\u{2029}' => 'P',
        _ if c.is_control() => return format!("\\x{:02X}", u32::from(c)),
        _ if needs_escape(c) => return format!("\\u{:04X}", u32::from(c)),
        _ => return c.to_string(),
    };
    format!("\\{letter}")
}
