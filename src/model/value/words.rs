//! Parts of messages.

use std::borrow::Borrow;

/// The first `most` names, and how many are left out: `a, b and 3 more`.
pub fn first_of(names: &[impl Borrow<str>], most: usize) -> String {
    let more = if names.len() > most { format!(" and {} more", names.len() - most) } else { String::new() };
    names[..names.len().min(most)].join(", ") + &more
}
