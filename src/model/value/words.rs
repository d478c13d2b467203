//! Parts of messages.

use std::borrow::Borrow;

/// A number with its noun: `1 node`, `2 nodes`.
pub fn counted(number: usize, what: &str) -> String {
    format!("{number} {what}{}", if number == 1 { "" } else { "s" })
}

/// The first `most` names, and how many are left out: `a, b and 3 more`.
pub fn first_of(names: &[impl Borrow<str>], most: usize) -> String {
    let more = if names.len() > most { format!(" and {} more", names.len() - most) } else { String::new() };
    names[..names.len().min(most)].join(", ") + &more
}
