//! Texts from playbooks, checked on input because they end up in shell scripts and configuration files.

use crate::model::value::invalid::{Invalid, checked_text};

/// Name of a systemd unit, including its suffix.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnitName(String);
checked_text!(UnitName);

impl UnitName {
    fn check(text: &str) -> Result<(), Invalid> {
        let suffixes = [".service", ".socket", ".timer", ".path", ".mount", ".target"];
        let fits = text.bytes().all(|b| b.is_ascii_alphanumeric() || b":-_.\\@".contains(&b));
        if fits && suffixes.iter().any(|suffix| text.len() > suffix.len() && text.ends_with(suffix)) {
            return Ok(());
        }
        Err(Invalid::new(format!("`{}` is not a unit name", text.escape_debug()))
            .hint("write it with its suffix, such as `containerd.service`"))
    }
}

/// `user:group`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Owner(String);
checked_text!(Owner);

impl Owner {
    fn check(text: &str) -> Result<(), Invalid> {
        let name = |name: &str| {
            !name.is_empty()
                && !name.starts_with('-')
                && name.bytes().all(|b| b.is_ascii_alphanumeric() || b"-_.".contains(&b))
        };
        match text.split_once(':') {
            Some((user, group)) if name(user) && name(group) => Ok(()),
            _ => Err(Invalid::new(format!("`{}` is not an owner", text.escape_debug()))
                .hint("write it as `user:group`, such as `root:root`")),
        }
    }
}

/// Dotted name of a kernel parameter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SysctlName(String);
checked_text!(SysctlName);

impl SysctlName {
    fn check(text: &str) -> Result<(), Invalid> {
        let part =
            |part: &str| !part.is_empty() && part.bytes().all(|b| b.is_ascii_alphanumeric() || b"-_/".contains(&b));
        if text.contains('.') && text.split('.').all(part) {
            return Ok(());
        }
        Err(Invalid::new(format!("`{}` is not a kernel parameter", text.escape_debug()))
            .hint("write it with dots, such as `net.ipv4.ip_forward`"))
    }
}

/// Name of a kernel module.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ModuleName(String);
checked_text!(ModuleName);

impl ModuleName {
    fn check(text: &str) -> Result<(), Invalid> {
        let fits = text.bytes().all(|b| b.is_ascii_alphanumeric() || b"-_".contains(&b)) && !text.starts_with('-');
        if fits && !text.is_empty() {
            return Ok(());
        }
        Err(Invalid::new(format!("`{}` is not a kernel module", text.escape_debug())))
    }
}

/// A single line: no line break and no NUL.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Line(String);
checked_text!(Line);

impl Line {
    fn check(text: &str) -> Result<(), Invalid> {
        match text.chars().find(|c| c.is_control() && *c != '\t') {
            None => Ok(()),
            Some(odd) => Err(Invalid::new(format!("a line can't contain {}", odd.escape_debug()))),
        }
    }
}

/// Text without NUL, which shell words can't contain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Text(String);
checked_text!(Text);

impl Text {
    fn check(text: &str) -> Result<(), Invalid> {
        if text.contains('\0') { Err(Invalid::new("text can't contain NUL")) } else { Ok(()) }
    }
}

/// A part of ids and file names: lower-case letters, digits and `-`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Word(String);
checked_text!(Word);

impl Word {
    fn check(text: &str) -> Result<(), Invalid> {
        let fits = text.bytes().all(|b| matches!(b, b'a'..=b'z' | b'0'..=b'9' | b'-'));
        if fits && !text.is_empty() && !text.starts_with('-') {
            return Ok(());
        }
        Err(Invalid::new(format!("`{}` can only have lower-case letters, digits and `-`", text.escape_debug())))
    }
}

/// A step id: stage, dot, name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Id(String);
checked_text!(Id);

impl Id {
    fn check(text: &str) -> Result<(), Invalid> {
        match text.split_once('.') {
            Some((stage, name)) if Word::check(stage).is_ok() && Word::check(name).is_ok() => Ok(()),
            _ => Err(Invalid::new(format!("`{}` is not a step id", text.escape_debug()))
                .hint("write it as `STAGE.NAME`, such as `os.sysctls`")),
        }
    }

    /// The stage's id.
    pub fn stage(&self) -> &str {
        self.0.split('.').next().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn special_characters_are_refused() {
        for bad in ["", "x", ".service", "a b.service", "$(x).service"] {
            assert!(UnitName::new(bad).is_err(), "{bad:?}");
        }
        for bad in ["", "root", "root:", ":x", "-R:x", "a b:c"] {
            assert!(Owner::new(bad).is_err(), "{bad:?}");
        }
        for bad in ["", "a", "a..b", "net.ipv4. x", "../x.y"] {
            assert!(SysctlName::new(bad).is_err(), "{bad:?}");
        }
        for bad in ["", "os", "os.", ".x", "os.a.b", "Os.a", "os.-a"] {
            assert!(Id::new(bad).is_err(), "{bad:?}");
        }
        assert_eq!(Id::new("os.swap-off").unwrap().stage(), "os");
        assert!(SysctlName::new("net.ipv4.conf.eth0/1.rp_filter").is_ok());
    }
}
