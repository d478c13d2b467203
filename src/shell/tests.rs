//! Rules that all scripts for nodes follow.

use std::{fs, path::Path};

/// The lines of scripts, playbooks and Rust code that break a rule, each with its place. Comments and tests are left out.
fn breaking(rule: fn(&str) -> bool) -> Vec<String> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let (mut open, mut found, mut scripts) = (vec![root.join("src"), root.join("playbooks")], Vec::new(), 0);
    while let Some(path) = open.pop() {
        let name = path.strip_prefix(root).unwrap().display().to_string();
        if path.is_dir() {
            open.extend(fs::read_dir(&path).unwrap().map(|entry| entry.unwrap().path()));
            continue;
        }
        let kind = name.rsplit('.').next().unwrap();
        let is_test = ["/tests", "/testing.rs"].iter().any(|part| name.contains(part));
        if is_test || !["sh", "toml", "rs"].contains(&kind) {
            continue;
        }
        scripts += usize::from(kind == "sh");
        let text = fs::read_to_string(&path).unwrap();
        for (index, line) in text.split("#[cfg(test)]\nmod tests").next().unwrap().lines().enumerate() {
            let line = line.trim_start();
            if !line.starts_with('#') && !line.starts_with("//") && rule(line) {
                found.push(format!("{name}:{}: {line}", index + 1));
            }
        }
    }
    assert!(scripts > 50, "{scripts} scripts");
    found
}

/// The arguments of each call of a program in a line, up to the end of the line.
fn calls<'a>(line: &'a str, program: &'a str) -> impl Iterator<Item = &'a str> {
    const SIGNS: [char; 9] = [';', '&', '|', '(', '{', '!', '"', '\'', ')'];
    const WORDS: [&str; 9] = ["if", "then", "else", "do", "while", "until", "exec", "-exec", "xargs"];
    line.match_indices(program).filter_map(move |(at, _)| {
        let (before, after) = (line[..at].trim_end(), &line[at + program.len()..]);
        let word = before.rsplit(' ').next().unwrap();
        let begins = before.is_empty() || before.ends_with(SIGNS) || WORDS.contains(&word) || word.contains('=');
        let is_a_word = !line[..at].ends_with(char::is_alphanumeric);
        (begins && is_a_word && (after.is_empty() || after.starts_with([' ', ';']))).then_some(after.trim_start())
    })
}

/// Without an option, the `sync` of Ubuntu 26.04 (uutils) ignores its files and flushes all file systems. That stalls etcd, and
/// hangs on an unreachable network volume.
fn flushes_everything(line: &str) -> bool {
    calls(line, "sync").any(|arguments| !arguments.starts_with("-d ") && !arguments.starts_with("-f "))
}

#[test]
fn no_script_flushes_all_file_systems() {
    for line in ["sync", "a && sync \"$b\"", "find a -exec sync {} +", "format!(\"sync {path}\")"] {
        assert!(flushes_everything(line), "{line}");
    }
    for line in ["sync -d a", "use std::sync::Arc;", "dd conv=fsync a", "\"in sync with it\""] {
        assert!(!flushes_everything(line), "{line}");
    }
    let found = breaking(flushes_everything);
    assert!(found.is_empty(), "use `sync -d FILE`:\n{}", found.join("\n"));
}

/// Whatever changes packages needs a lock, which unattended upgrades can have for a long time.
fn fails_on_a_lock(line: &str) -> bool {
    const READS: [&str; 5] = ["showhold", "--audit", "--print-architecture", "--compare-versions", "--version"];
    let mut all = ["apt-get", "apt-mark", "dpkg"].into_iter().flat_map(|program| calls(line, program));
    all.any(|arguments| !READS.iter().any(|read| arguments.starts_with(read)))
}

#[test]
fn no_script_fails_on_a_lock_of_apt() {
    for line in ["dpkg --configure -a", "trap 'apt-mark hold a' EXIT", "if a; then B=c apt-get purge d; fi"] {
        assert!(fails_on_a_lock(line), "{line}");
    }
    for line in ["kb_unlocked dpkg --configure -a", "a=$(apt-mark showhold)", "dpkg-query -W"] {
        assert!(!fails_on_a_lock(line), "{line}");
    }
    let found = breaking(fails_on_a_lock);
    // The one call that kb_apt and kb_update repeat, and those with their own lists, which nobody else locks.
    let mut files: Vec<&str> = found.iter().filter_map(|call| call.split(':').next()).collect();
    files.sort_unstable();
    files.dedup_by(|one, other| one == other && one.starts_with("src/facts/"));
    let is_ours = files == ["src/facts/updates/read.sh", "src/step/apt/functions.sh", "src/step/repository/try.sh"];
    assert!(is_ours, "use the functions of step/apt/functions.sh:\n{}", found.join("\n"));
}
