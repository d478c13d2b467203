//! Host patterns, as in known_hosts files and `~/.ssh/config`.

/// Whether upper and lower case differ.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Case {
    /// They differ.
    Exact,
    /// They are the same.
    Any,
}

/// Whether a list of patterns means this host: at least one matches, and no negated one (`!pattern`) does.
pub fn means<'a>(patterns: impl IntoIterator<Item = &'a [u8]>, host: &str, case: Case) -> bool {
    let mut meant = false;
    for pattern in patterns {
        match pattern.strip_prefix(b"!") {
            // A negated pattern that matches excludes the host, whatever the other patterns are.
            Some(negated) if matches(negated, host, case) => return false,
            Some(_) => {}
            None => meant |= matches(pattern, host, case),
        }
    }
    meant
}

/// Whether a pattern with `*` and `?` matches the whole text.
fn matches(pattern: &[u8], text: &str, case: Case) -> bool {
    let text = text.as_bytes();
    let (mut p, mut t) = (0, 0);
    // Where to continue after the last `*` if it has to match one more character.
    let mut retry: Option<(usize, usize)> = None;
    while t < text.len() {
        match pattern.get(p) {
            Some(b'*') => {
                p += 1;
                retry = Some((p, t));
            }
            Some(c) if *c == b'?' || *c == text[t] || case == Case::Any && c.eq_ignore_ascii_case(&text[t]) => {
                p += 1;
                t += 1;
            }
            _ => match &mut retry {
                Some((after, from)) => {
                    *from += 1;
                    (p, t) = (*after, *from);
                }
                None => return false,
            },
        }
    }
    pattern[p..].iter().all(|c| *c == b'*')
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_negated_pattern_excludes_a_host() {
        let means = |patterns: &str, host| means(patterns.split(' ').map(str::as_bytes), host, Case::Any);
        assert!(means("db* cp?", "cp1") && means("*.example !db.example", "cp1.example"));
        assert!(!means("cp?", "cp10") && !means("*.example !db.example", "db.example") && !means("!db", "cp1"));
    }

    proptest! {
        #[test]
        fn agrees_with_a_plain_recursion(pattern in "[ab*?]{0,8}", text in "[ab]{0,8}") {
            fn plain(p: &[u8], t: &[u8]) -> bool {
                match (p.split_first(), t.split_first()) {
                    (None, None) => true,
                    (Some((b'*', rest)), _) if plain(rest, t) => true,
                    (Some((b'*', _)), Some((_, t))) => plain(p, t),
                    (Some((b'?', p)), Some((_, t))) => plain(p, t),
                    (Some((a, p)), Some((b, t))) => a == b && plain(p, t),
                    _ => false,
                }
            }
            prop_assert_eq!(matches(pattern.as_bytes(), &text, Case::Exact), plain(pattern.as_bytes(), text.as_bytes()));
        }
    }
}
