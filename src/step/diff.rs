//! Shows differences to the user.

use std::{collections::BTreeMap, time::Duration};

use similar::{ChangeTag, TextDiff};

/// The maximum number of lines to show.
const MOST: usize = 200;

/// How long to search for the shortest difference. After that, more lines than necessary are shown as changed. Ordinary
/// configuration files take far less time.
const LONGEST: Duration = Duration::from_millis(500);

/// Removed (`- …`) and added (`+ …`) lines, without unchanged ones. Passwords are masked.
pub fn lines(old: &str, new: &str) -> Vec<String> {
    let diff = TextDiff::configure().timeout(LONGEST).diff_lines(old, new);
    let mut lines: Vec<String> = diff
        .iter_all_changes()
        .filter_map(|change| {
            let sign = match change.tag() {
                ChangeTag::Delete => '-',
                ChangeTag::Insert => '+',
                ChangeTag::Equal => return None,
            };
            Some(format!("{sign} {}", masked(change.value().trim_end_matches('\n'))))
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

/// Like [`lines`], for a file that not everyone may read. Any value that others added there may be a secret, so old lines are
/// shown only if the new text has their key.
pub fn private_lines(old: &str, new: &str) -> Vec<String> {
    let key = |line: &str| line.trim().split(['=', ':']).next().unwrap_or_default().to_owned();
    let ours: Vec<String> = new.lines().map(key).collect();
    let mask = |line: &str| {
        let is_table = line.trim().strip_prefix('[').is_some_and(|name| name.starts_with(char::is_alphabetic));
        if is_table || line.trim().is_empty() || ours.contains(&key(line)) {
            return line.to_owned();
        }
        // Without a space, it may be the end of base64.
        let value = ["= ", ": "].iter().filter_map(|sign| line.find(sign)).min().map_or(0, |at| at + 2);
        format!("{}***\n", &line[..value])
    };
    lines(&old.split_inclusive('\n').map(mask).collect::<String>(), new)
}

/// Configuration keys with secret values, and the suffixes of others.
const SECRET: [&str; 2] = ["auth", "authorization"];
const SECRET_ENDS: [&str; 7] = ["apikey", "credential", "credentials", "passwd", "password", "secret", "token"];

/// Whether a key such as `X-Api-Key` or `registryPassword` has a secret value.
pub fn is_secret(key: &str) -> bool {
    let words: Vec<&str> = key.rsplit(|c: char| !c.is_ascii_alphanumeric() && !"-_".contains(c)).collect();
    let word = words.first().copied().unwrap_or_default().to_ascii_lowercase();
    let joined = word.replace(['-', '_'], "");
    SECRET.contains(&word.as_str()) || SECRET_ENDS.iter().any(|end| joined.ends_with(end))
}

/// Removes passwords from URLs (`https://user:password@host`).
fn without_passwords(text: &str) -> String {
    let mut shown = String::new();
    let mut rest = text;
    while let Some(at) = rest.find("://") {
        let (before, url) = rest.split_at(at + 3);
        shown.push_str(before);
        let authority = &url[..url.find(|c: char| c.is_whitespace() || "/\"'".contains(c)).unwrap_or(url.len())];
        rest = url;
        if let Some((user, _)) = authority.rsplit_once('@').and_then(|(login, _)| login.split_once(':')) {
            shown.push_str(&format!("{user}:***"));
            rest = &url[authority.rfind('@').unwrap_or_default()..];
        }
    }
    shown + rest
}

/// Replaces every secret value in a line with `***`, in TOML, YAML, JSON or `KEY=VALUE` syntax.
pub fn masked(line: &str) -> String {
    let mut masked = String::new();
    let mut rest = line;
    while let Some(at) = rest.find(['=', ':']) {
        let (key, value) = rest.split_at(at + 1);
        masked.push_str(key);
        let key = key[..at].trim_end().trim_end_matches(['"', '\'']);
        let blank = value.len() - value.trim_start().len();
        rest = value;
        if is_secret(key) && blank < value.len() {
            masked.push_str(&value[..blank]);
            masked.push_str("***");
            rest = &value[blank + length_of_value(&value[blank..])..];
        }
    }
    without_passwords(&(masked + rest))
}

/// The length of the value at the start of a text: up to its last possible quote, or to where the next value may start. Quotes in
/// a value have a different syntax in each format, so this may hide more than the value.
fn length_of_value(text: &str) -> usize {
    match text.chars().next() {
        Some('[') => text.rfind(']').map_or(text.len(), |end| end + 1),
        Some(quote @ ('"' | '\'')) => text[1..].rfind(quote).map_or(text.len(), |end| end + 2),
        _ => text.find([',', '}']).unwrap_or(text.len()),
    }
}

/// A changed value.
pub fn value(name: &str, was: &str, shall: &str) -> String {
    format!("~ {name}: {was} -> {shall}")
}

/// How the flags of a program differ from the wanted ones.
pub fn flags(program: &str, found: &BTreeMap<String, String>, wanted: &BTreeMap<String, String>) -> Vec<String> {
    let line = |(flag, wanted): (&String, &String)| match found.get(flag) {
        Some(found) if found == wanted => None,
        Some(found) => Some(value(&format!("{program} --{flag}"), found, wanted)),
        None => Some(format!("+ {program} --{flag}={wanted}")),
    };
    let extra = found.iter().filter(|(flag, _)| !wanted.contains_key(*flag));
    let extra = extra.map(|(flag, value)| format!("- {program} --{flag}={value}"));
    wanted.iter().filter_map(line).chain(extra).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_masked() {
        for (line, shown) in [
            ("password = \"S3C\\\"RET\" # x", "password = *** # x"),
            (
                "auth = { username = \"me\", password = 'SECRET', identitytoken = \"SECRET\" }",
                "auth = ***, password = ***, identitytoken = *** }",
            ),
            ("  \"Authorization\": \"Basic SECRET\",", "  \"Authorization\": ***,"),
            // Passwords with both kinds of quotes in TOML, and with an apostrophe in YAML.
            ("password = \"\"\"S\"E'CRET\"\"\"", "password = ***"),
            ("password: 'S''ECRET'", "password: ***"),
            ("REGISTRY_TOKEN=SECRET", "REGISTRY_TOKEN=***"),
            ("[plugins.\"io.containerd.grpc.v1.cri\".registry.configs.\"r:5000\".auth]", ""),
            ("X-Api-Key = [\"SECRET\"]", "X-Api-Key = ***"),
            ("Authorization = [\"SECRET\", \"SECRET\"] # x", "Authorization = *** # x"),
            ("registryPassword: SECRET", "registryPassword: ***"),
            ("endpoint = [\"https://robot:SECRET@mirror/v2\"]", "endpoint = [\"https://robot:***@mirror/v2\"]"),
            ("enable-bootstrap-token-auth: true", ""),
            ("config_path = \"/etc/containerd/certs.d\"", ""),
            ("authorization-mode: Node,RBAC", ""),
            ("token:", ""),
        ] {
            assert_eq!(lines("", line), [format!("+ {}", if shown.is_empty() { line } else { shown })]);
        }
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
    fn values_that_others_added_to_a_private_file_are_masked() {
        let old = "[a]\nimage = 1\n[b]\nX-Art = \"hunter2\"\nY-Art = [\n\"aHVudGVyMg==\",\n]\n";
        let shown = ["- image = 1", "- [b]", "- X-Art = ***", "- Y-Art = ***", "- ***", "- ***", "+ image = 2"];
        assert_eq!(private_lines(old, "[a]\nimage = 2\n"), shown);
    }
}
