//! Splits lines into words. OpenSSH and Ansible each have their own rules for backslashes and comments.

use crate::model::value::invalid::Invalid;

/// Which program's rules apply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rules {
    /// `argv_split` in OpenSSH's misc.c.
    Ssh,
    /// A shell that expands nothing.
    Shell,
    /// Python's `shlex`, where a comment can also begin within a word.
    Ansible,
}

/// The words of a text, without quotes and comments.
///
/// # Errors
/// A quote isn't closed.
pub fn words(text: &str, rules: Rules) -> Result<Vec<String>, Invalid> {
    let (mut words, mut word, mut quote) = (Vec::new(), None::<String>, None);
    let mut rest = text.chars().peekable();
    while let Some(c) = rest.next() {
        match c {
            '\\' => {
                let is_escaped = |next: &char| match (rules, quote) {
                    (Rules::Ssh, _) => matches!(next, '\\' | '"' | '\'') || *next == ' ' && quote.is_none(),
                    (_, None) => true,
                    (_, Some(quote)) => quote == '"' && matches!(next, '\\' | '"'),
                };
                word.get_or_insert_default().push(rest.next_if(is_escaped).unwrap_or(c));
            }
            c if quote == Some(c) => quote = None,
            c if quote.is_some() => word.get_or_insert_default().push(c),
            '"' | '\'' => {
                quote = Some(c);
                word.get_or_insert_default();
            }
            '#' if word.is_none() || rules == Rules::Ansible => break,
            c if c.is_ascii_whitespace() => words.extend(word.take()),
            c => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    match quote {
        Some(quote) => Err(Invalid::new(format!("a `{quote}` isn't closed")).hint("add the closing quote")),
        None => Ok(words),
    }
}

/// The keyword of a line of an SSH configuration in lower case, and the text after it. `None` for comments and empty lines.
pub fn keyword(line: &str) -> Option<(String, &str)> {
    let line = line.trim_ascii();
    let end = line.find(|c: char| c.is_ascii_whitespace() || c == '=').unwrap_or(line.len());
    let (keyword, rest) = line.split_at(end);
    let rest = rest.trim_ascii_start();
    let rest = rest.strip_prefix('=').unwrap_or(rest).trim_ascii_start();
    (!line.is_empty() && !line.starts_with('#')).then(|| (keyword.trim_matches('"').to_ascii_lowercase(), rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_program_has_its_own_rules() {
        let text = r#"a\ b c\d "e\ f\"" 'g\\' h#i # j"#;
        assert_eq!(words(text, Rules::Ssh).unwrap(), ["a b", r"c\d", r#"e\ f""#, r"g\", "h#i"]);
        assert_eq!(words(text, Rules::Shell).unwrap(), ["a b", "cd", r#"e\ f""#, r"g\\", "h#i"]);
        assert_eq!(words(text, Rules::Ansible).unwrap(), ["a b", "cd", r#"e\ f""#, r"g\\", "h"]);
        assert_eq!(words("a 'b", Rules::Ssh).unwrap_err().message(), "a `'` isn't closed");
    }
}
