//! Paths on nodes.

use super::invalid::{Invalid, checked_text};

/// An absolute path of a file or folder, except `/` itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AbsPath(String);
checked_text!(AbsPath);

impl AbsPath {
    fn check(text: &str) -> Result<(), Invalid> {
        let refused = |why: &str| Err(Invalid::new(format!("`{}` can't be used: {why}", text.escape_debug())));
        if !text.starts_with('/') {
            return refused("paths on nodes start with `/`");
        }
        // YAML and terminals also take the last two as the end of a line.
        if text.chars().any(|c| c.is_control() || matches!(c, '\u{2028}' | '\u{2029}')) {
            return refused("it contains a control character");
        }
        if text.split('/').skip(1).any(|part| matches!(part, "" | "." | "..")) {
            return refused("it contains an empty part, `.` or `..`");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_absolute_and_plain() {
        assert!(AbsPath::new("/var/lib/x y").is_ok());
        for bad in ["", "etc/x", "/", "/a//b", "/a/../b", "/a/", "/a\nb", "/a\u{2028}b"] {
            assert!(AbsPath::new(bad).is_err(), "{bad:?}");
        }
    }
}
