//! Everything that users read is in the plain English of the Kubernetes world.

use std::fs;
use std::path::{Path, PathBuf};

use crate::blocks::PAGES;

/// Words and turns that nobody in this field uses, with what to write instead.
const ODD: [(&str, &str); 20] = [
    ("authorities", "CAs"),
    ("authority", "CA"),
    ("anew", "again"),
    ("shall", "will, must, should"),
    ("whom", "which, that"),
    ("have ended", "have expired"),
    ("kept aside", "moved to PATH"),
    ("goes on", "continues"),
    ("gone on with", "resumed"),
    ("that died", "that crashed, that was interrupted"),
    ("that lives", "that is running"),
    ("living cluster", "running cluster"),
    ("ssh alone", "over SSH only"),
    ("is at work", "is running"),
    ("one after the other", "one at a time"),
    ("stands in the way", "blocks"),
    ("where absent", "if omitted"),
    ("makes no sense", "is invalid"),
    ("say --", "pass --"),
    ("say `--", "pass `--"),
];

fn files(folder: &Path, extensions: &[&str], found: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            files(&path, extensions, found);
        } else if extensions.iter().any(|wanted| path.extension().is_some_and(|extension| extension == *wanted)) {
            found.push(path);
        }
    }
}

/// The string literals of Rust code. Placeholders such as `{node}` are empty.
fn literals(code: &str) -> Vec<String> {
    let mut found = Vec::new();
    let mut rest = code;
    while let Some(at) = rest.find(['"', '/', '\'']) {
        let (before, from) = rest.split_at(at);
        let hashes = before.len() - before.trim_end_matches('#').len();
        let raw = before.trim_end_matches('#').ends_with('r') && from.starts_with('"');
        rest = if from.starts_with("//") {
            from.split_once('\n').map_or("", |(_, rest)| rest)
        } else if let Some(text) = from.strip_prefix('"').filter(|_| raw) {
            let (text, rest) = text.split_once(&format!("\"{}", "#".repeat(hashes))).expect("a raw string ends");
            found.push(text.to_owned());
            rest
        } else if let Some(text) = from.strip_prefix('"') {
            let mut escaped = false;
            let end = text.find(|c| {
                let ends = c == '"' && !escaped;
                escaped = c == '\\' && !escaped;
                ends
            });
            let end = end.expect("a string ends");
            found.push(text[..end].to_owned());
            &text[end + 1..]
        } else {
            // A character such as '"'; a lifetime has no second quote there.
            let character = ["'\"'", "'\\''", "'/'"].into_iter().find(|text| from.starts_with(text));
            &from[character.map_or(1, str::len)..]
        };
    }
    found.iter().map(|text| without_placeholders(text)).collect()
}

fn without_placeholders(text: &str) -> String {
    let mut parts = text.split('{');
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |shown, part| shown + "{" + part.split_once('}').map_or(part, |(_, rest)| rest))
}

/// What is odd in a text, each with the better word. Names such as `certificate-authority-data` aren't words.
fn odd(text: &str) -> Vec<String> {
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ").to_lowercase();
    let is_name = |c: char| c.is_alphanumeric() || "_-/.".contains(c);
    let finds = |phrase: &str| {
        text.match_indices(phrase).any(|(at, _)| {
            let after = &text[at + phrase.len()..];
            !text[..at].ends_with(is_name)
                && (phrase.ends_with('-') || !after.starts_with(|c: char| c.is_alphanumeric() || "_-/".contains(c)))
        })
    };
    ODD.iter().filter(|(phrase, _)| finds(phrase)).map(|(phrase, better)| format!("\"{phrase}\": {better}")).collect()
}

#[test]
fn users_read_plain_english() {
    let root = PathBuf::from(env!("CARGO_MANIFEST_DIR"));
    let mut wrong = Vec::new();
    let mut check = |path: &Path, text: &str| {
        let name = path.strip_prefix(&root).expect("in the project").display();
        wrong.extend(odd(text).into_iter().map(|odd| format!("{name}: {odd}")));
    };
    let mut texts = PAGES.map(|name| root.join(name)).to_vec();
    for folder in ["docs", "playbooks", "inventory", "tests/it/snapshots"] {
        files(&root.join(folder), &["md", "toml", "snap"], &mut texts);
    }
    for path in &texts {
        check(path, &fs::read_to_string(path).expect("a text"));
    }
    let mut code = Vec::new();
    files(&root.join("src"), &["rs"], &mut code);
    // `former.rs` has the wording of earlier releases.
    let is_read = |path: &&PathBuf| !path.to_string_lossy().contains("test") && !path.ends_with("model/former.rs");
    for path in code.iter().filter(is_read) {
        let text = fs::read_to_string(path).expect("code");
        let text = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
        literals(text).iter().for_each(|literal| check(path, literal));
    }
    assert!(texts.len() > 50 && code.len() > 200, "{} texts, {} files", texts.len(), code.len());
    assert!(wrong.is_empty(), "write instead:\n{}", wrong.join("\n"));
}

#[test]
fn odd_words_are_found() {
    let code =
        "let a = '\"'; // \"anew\"\nlet b: &'static str = \"it \\\"goes\n    on\\\"\"; c(r#\"whom \"x\" {anew}\"#);";
    assert_eq!(literals(code), ["it \\\"goes\n    on\\\"", "whom \"x\" {"]);
    assert_eq!(odd("certificate-authority-data of the authority"), ["\"authority\": CA"]);
    assert_eq!(odd("then say --yes"), ["\"say --\": pass --"]);
    assert!(odd("for all of us").is_empty());
}
