//! Shows differences to the user.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use similar::{ChangeTag, TextDiff};

use crate::model::value::mask;

/// The maximum number of lines to show.
const MOST: usize = 200;

/// How long to search for the shortest difference. After that, more lines than necessary are shown as changed. Ordinary
/// configuration files take far less time.
const LONGEST: Duration = Duration::from_millis(500);

/// Removed (`- …`) and added (`+ …`) lines, without unchanged ones. Passwords and private keys are masked.
pub fn lines(old: &str, new: &str) -> Vec<String> {
    let diff = TextDiff::configure().timeout(LONGEST).diff_lines(old, new);
    let (mut of_old, mut of_new) = (mask::Lines::default(), mask::Lines::default());
    let mut lines: Vec<String> = diff
        .iter_all_changes()
        .filter_map(|change| {
            let line = change.value().trim_end_matches('\n');
            match change.tag() {
                ChangeTag::Delete => Some(format!("- {}", of_old.mask(line))),
                ChangeTag::Insert => Some(format!("+ {}", of_new.mask(line))),
                ChangeTag::Equal => {
                    // It may start or end a key.
                    of_old.mask(line);
                    of_new.mask(line);
                    None
                }
            }
        })
        .collect();
    if lines.len() > MOST {
        let more = lines.len() - MOST;
        lines.truncate(MOST);
        lines.push(format!("… and {more} more lines"));
    }
    // The only difference is the last newline, or invisible characters.
    if lines.is_empty() && old != new {
        lines.push("~ whitespace at line ends".to_owned());
    }
    lines
}

/// Like [`lines`], for a file that not everyone may read. Any old value there may be a secret, so only its key is shown.
pub fn private_lines(old: &str, new: &str) -> Vec<String> {
    let ours: BTreeSet<&str> = new.lines().map(str::trim).collect();
    let hide = |line: &str| {
        let is_table = line.trim().strip_prefix('[').is_some_and(|name| name.starts_with(char::is_alphabetic));
        if is_table || line.trim().is_empty() || ours.contains(line.trim()) {
            return line.to_owned();
        }
        // Without a space, a `=` may be the end of base64.
        let sign = ["= ", ": "].iter().filter_map(|sign| line.find(sign)).min();
        match sign.filter(|at| !line[..*at].trim().contains(' ')).map(|at| line.split_at(at + 2)) {
            Some((_, value)) if ["true", "false"].contains(&value.trim()) => line.to_owned(),
            Some((key, _)) => format!("{key}***\n"),
            None => "***\n".to_owned(),
        }
    };
    lines(&old.split_inclusive('\n').map(hide).collect::<String>(), new)
}

/// A changed value.
pub fn value(name: &str, was: &str, shall: &str) -> String {
    format!("~ {name}: {was} -> {shall}")
}

/// How the flags of a program differ from the wanted ones.
pub fn flags(program: &str, found: &BTreeMap<String, String>, wanted: &BTreeMap<String, String>) -> Vec<String> {
    let line = |(flag, wanted): (&String, &String)| match found.get(flag) {
        Some(found) if found == wanted => None,
        Some(found) => {
            Some(value(&format!("{program} --{flag}"), &mask::value(flag, found), &mask::value(flag, wanted)))
        }
        None => Some(format!("+ {program} --{flag}={}", mask::value(flag, wanted))),
    };
    let extra = found.iter().filter(|(flag, _)| !wanted.contains_key(*flag));
    let extra = extra.map(|(flag, value)| format!("- {program} --{flag}={}", mask::value(flag, value)));
    wanted.iter().filter_map(line).chain(extra).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_masked() {
        assert_eq!(lines("", "token = 1"), ["+ token = ***"]);
        let one = |flag: &str, value: &str| BTreeMap::from([(flag.to_owned(), value.to_owned())]);
        let shown = flags("kubelet", &one("header", "Authorization:1"), &one("client-secret", "2"));
        assert_eq!(shown, ["+ kubelet --client-secret=***", "- kubelet --header=Authorization:***"]);
    }

    #[test]
    fn shows_removed_and_added_lines() {
        assert_eq!(lines("a\nb\nc\n", "a\nB\nc\nd\n"), ["- b", "+ B", "+ d"]);
        assert_eq!(lines("a\n", "a\n"), Vec::<String>::new());
        assert_eq!(lines("a", "a\n"), ["- a", "+ a"]);
        assert_eq!(lines("", &"x\n".repeat(500)).len(), MOST + 1);
    }

    /// Finding the shortest difference of these files would take hours.
    #[test]
    fn malicious_file_does_not_slow_down_the_diff() {
        let text = |side: char| (0..200_000).map(|line| format!("{side}{line}\n")).collect::<String>();
        assert_eq!(lines(&text('a'), &text('b')).len(), MOST + 1);
    }

    #[test]
    fn old_values_of_a_private_file_are_masked() {
        for (old, shown) in [
            ("image = 1", "image = ***"),
            ("X-Art = [\"hunter2\"]", "X-Art = ***"),
            ("LICENSE=hunter2", "***"),
            ("aHVudGVyMg==", "***"),
            ("# it was hunter2, note: rotate it", "***"),
            ("SystemdCgroup = false", "SystemdCgroup = false"),
            ("[table]", "[table]"),
        ] {
            let new = "image = 2\nLICENSE=\n";
            assert_eq!(private_lines(&format!("{new}{old}\n"), new), [format!("- {shown}")]);
        }
    }

    #[test]
    fn private_keys_are_masked() {
        let file =
            |key: &str, last: &str| format!("-----BEGIN PRIVATE KEY-----\n{key}\n-----END PRIVATE KEY-----\n{last}\n");
        assert_eq!(lines(&file("OLD", "a"), &file("NEW", "b")), ["- ***", "+ ***", "- a", "+ b"]);
        assert_eq!(lines("", &file("NEW", "b")), ["+ ***", "+ ***", "+ ***", "+ b"]);
    }
}
