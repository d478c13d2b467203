//! The only module that prints.
//!
//! Text may come from nodes, from the API or from files of others. All control characters are escaped here, except for
//! kbootstrap's own colours. Commands in messages get the inventory here, and messages during a run go above its progress.
//! So callers don't have to think about any of this.

use std::{
    borrow::Cow,
    fmt::Write as _,
    io::{self, Write, stderr, stdin, stdout},
    sync::{LazyLock, Mutex, OnceLock},
};

use indicatif::MultiProgress;

/// Replaces the escape character in kbootstrap's own colours until they are printed. It's random in each run, so text from
/// elsewhere can't contain it.
pub(super) static ESCAPE: LazyLock<String> = LazyLock::new(|| format!("{:032x}", rand::random::<u128>()));

/// Replaces the program's name in [`verbatim`] text until it's printed.
static PROGRAM: LazyLock<String> = LazyLock::new(|| format!("{:032x}", rand::random::<u128>()));

/// Adds a file to the commands in a text.
type Complete = fn(&str, &str) -> String;

/// The inventory that commands in messages must name.
static INVENTORY: OnceLock<(String, Complete)> = OnceLock::new();

/// The progress on the terminal. Its next update would overwrite a message that isn't above it.
static PROGRESS: Mutex<Option<MultiProgress>> = Mutex::new(None);

/// Keeps this progress below all messages from now on; `None` if there is none any more.
pub(super) fn keep_below(progress: Option<MultiProgress>) {
    *PROGRESS.lock().expect("no printing panics") = progress;
}

/// Makes all commands in messages name this inventory from now on, so that a copied one can't change another cluster. JSON
/// stays as it is: a program knows which file it has passed.
pub fn name_inventory(file: &str, complete: Complete) {
    // The first one stays: a command uses a single inventory.
    let _ = INVENTORY.set((escaped(file).into_owned(), complete));
}

/// Marks text in which commands are content and no hints, such as diffs and the output of nodes. They get no inventory.
pub fn verbatim(text: &str) -> Cow<'_, str> {
    if INVENTORY.get().is_some() { text.replace("kbootstrap ", &PROGRAM).into() } else { text.into() }
}

/// Prints a result to standard output.
///
/// # Errors
/// Standard output can't be written.
pub fn result(text: &str) -> io::Result<()> {
    let mut out = stdout().lock();
    out.write_all(visible(text).as_bytes())?;
    out.flush()
}

/// Prints JSON to standard output. Control characters are escaped as `\u001b`, so the document keeps its meaning.
///
/// # Errors
/// Standard output can't be written.
pub fn json(text: &str) -> io::Result<()> {
    let mut out = stdout().lock();
    out.write_all(visible_json(text).as_bytes())?;
    out.flush()
}

/// Prints a line to standard error.
pub fn talk(line: &str) {
    // There is nowhere to report that standard error is closed.
    let _ = message(&visible(line));
}

/// Writes whole lines to standard error.
fn message(text: &str) -> io::Result<()> {
    match &*PROGRESS.lock().expect("no printing panics") {
        Some(progress) => progress.println(text),
        None => writeln!(stderr(), "{text}"),
    }
}

/// Asks on standard error, and reads a line from standard input.
pub fn ask(question: &str) -> String {
    let _ = write!(stderr(), "{}", visible(question));
    let _ = stderr().flush();
    let mut answer = String::new();
    let _ = stdin().read_line(&mut answer);
    answer.trim().to_owned()
}

/// Standard error for a logger that writes whole lines.
pub struct Log;

impl Write for Log {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        // A message may contain several lines from a server.
        let text = String::from_utf8_lossy(line);
        let text = super::indented(text.strip_suffix('\n').unwrap_or(&text), 6);
        message(&visible(&text))?;
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        stderr().flush()
    }
}

/// The text as people see it: safe for a terminal, and with commands that can be copied.
pub(super) fn visible(text: &str) -> Cow<'_, str> {
    let shown = escaped(text);
    match INVENTORY.get() {
        Some((file, complete)) => complete(&shown, file).replace(PROGRAM.as_str(), "kbootstrap ").into(),
        None => shown,
    }
}

/// Escapes everything that a terminal would interpret, as in `\u{1b}`. Newlines, tabs and kbootstrap's own colours stay.
fn escaped(text: &str) -> Cow<'_, str> {
    if !text.contains(is_obeyed) && !text.contains(ESCAPE.as_str()) {
        return Cow::Borrowed(text);
    }
    let mut shown = String::with_capacity(text.len());
    for c in text.chars() {
        if is_obeyed(c) { shown.extend(c.escape_default()) } else { shown.push(c) }
    }
    Cow::Owned(shown.replace(ESCAPE.as_str(), "\x1b"))
}

/// In JSON, these characters can only occur in strings, so they can be escaped anywhere.
fn visible_json(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    for c in text.chars() {
        if is_obeyed(c) {
            for unit in c.encode_utf16(&mut [0; 2]) {
                let _ = write!(shown, "\\u{unit:04x}");
            }
        } else {
            shown.push(c);
        }
    }
    shown
}

/// Control characters, and invisible characters that hide or reorder others.
fn is_obeyed(c: char) -> bool {
    match c {
        '\n' | '\t' => false,
        // Line and paragraph separators, and interlinear annotations.
        '\u{2028}' | '\u{2029}' | '\u{fff9}'..='\u{fffb}' => true,
        // Unicode's Default_Ignorable_Code_Point (DerivedCoreProperties.txt): bidi controls, zero-width characters, fillers,
        // variation selectors and tags.
        '\u{ad}'
        | '\u{34f}'
        | '\u{61c}'
        | '\u{115f}'..='\u{1160}'
        | '\u{17b4}'..='\u{17b5}'
        | '\u{180b}'..='\u{180f}'
        | '\u{200b}'..='\u{200f}'
        | '\u{202a}'..='\u{202e}'
        | '\u{2060}'..='\u{206f}'
        | '\u{3164}'
        | '\u{fe00}'..='\u{fe0f}'
        | '\u{feff}'
        | '\u{ffa0}'
        | '\u{fff0}'..='\u{fff8}'
        | '\u{1bca0}'..='\u{1bca3}'
        | '\u{1d173}'..='\u{1d17a}'
        | '\u{e0000}'..='\u{e0fff}' => true,
        c => c.is_control(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ui::Paint;
    use proptest::prelude::*;

    #[test]
    fn only_our_own_colours_reach_the_terminal() {
        let theirs = "\x1b[31mred\x1b[0m\x1b]0;title\x07\u{9b}2J";
        let text = format!("{} {theirs}\n", Paint { colour: true }.green(theirs));
        let shown = r"\u{1b}[31mred\u{1b}[0m\u{1b}]0;title\u{7}\u{9b}2J";
        assert_eq!(visible(&text), format!("\x1b[32m{shown}\x1b[0m {shown}\n"));
    }

    #[test]
    fn hidden_and_reordering_characters_are_shown() {
        assert_eq!(visible("a\u{202e}b\u{200b}c\u{feff}\rd\u{e0041}"), r"a\u{202e}b\u{200b}c\u{feff}\rd\u{e0041}");
        assert_eq!(visible("Grüße\tan → alle · ✓\n"), "Grüße\tan → alle · ✓\n");
    }

    proptest! {
        #[test]
        fn a_json_document_keeps_its_meaning(text in any::<String>(), odd in "[\u{7f}-\u{9f}\u{200b}-\u{206f}\u{e0000}-\u{e007f}\\\\\"]{0,20}") {
            let document = serde_json::json!({ "text": text, "odd": odd });
            let shown = visible_json(&serde_json::to_string_pretty(&document).unwrap());
            prop_assert!(!shown.contains(is_obeyed));
            prop_assert_eq!(serde_json::from_str::<serde_json::Value>(&shown).unwrap(), document);
        }
    }
}
