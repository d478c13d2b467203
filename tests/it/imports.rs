//! Checks the module rows of `lib.rs`: a module may import only rows above it, and never another module of its own row.

use std::fs;
use std::path::{Path, PathBuf};

/// The rows, as in `lib.rs`.
const ROWS: [&[&str]; 13] = [
    &["model"],
    &["diag", "error", "input", "shell", "yaml"],
    &["inventory", "playbook", "facts", "render", "pki"],
    &["step"],
    &["cluster"],
    &["node"],
    &["plan"],
    &["transport"],
    &["backup", "exec", "gather", "platform"],
    &["api"],
    &["engine"],
    &["ui"],
    &["cli"],
];

/// Crates that only one module may use.
const ALONE: [(&str, &str); 9] = [
    ("oci_client", "platform"),
    ("reqwest", "platform"),
    ("granit_parser", "yaml"),
    ("russh", "transport/ssh"),
    ("indicatif", "ui"),
    ("clap", "cli"),
    ("rcgen", "pki"),
    ("age", "backup"),
    ("tar", "backup"),
];

/// Names that pure modules must not use (clock, files, environment, network, other programs), each with the exceptions.
const IMPURE: [(&str, &[&str]); 9] = [
    ("tokio::", &[]),
    ("std::fs", &["input", "inventory", "playbook"]),
    ("std::env", &[]),
    ("env::var", &[]),
    ("SystemTime::now", &["pki"]),
    ("Instant::now", &[]),
    ("TcpStream", &[]),
    ("std::process::Command", &[]),
    ("OffsetDateTime::now", &["pki"]),
];

fn row_of(module: &str) -> Option<usize> {
    ROWS.iter().position(|row| row.contains(&module))
}

/// A source file: its top-level module, its path under `src`, and its code without comments and unit tests.
pub struct Source {
    pub module: String,
    pub path: String,
    pub code: String,
}

pub fn sources() -> Vec<Source> {
    let root = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("src");
    let mut sources = Vec::new();
    walk(&root, &mut |path| {
        let relative = path.strip_prefix(&root).expect("under src").to_str().expect("a plain name").to_owned();
        let module = relative.split(['/', '.']).next().unwrap_or_default().to_owned();
        let is_test = relative.split(['/', '.']).any(|part| part == "tests");
        if row_of(&module).is_some() && !is_test {
            let code = bare(&fs::read_to_string(path).expect("a source file"));
            sources.push(Source { module, path: relative, code });
        }
    });
    assert!(sources.len() > 20, "sources are found");
    sources
}

/// By convention, files with these names are compiled for tests only.
fn is_for_tests(path: &Path) -> bool {
    path.file_stem().is_some_and(|stem| ["testing", "tests"].contains(&stem.to_string_lossy().as_ref()))
}

fn walk(folder: &Path, each: &mut impl FnMut(&Path)) {
    for entry in fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            walk(&path, each);
        } else if path.extension().is_some_and(|extension| extension == "rs") && !is_for_tests(&path) {
            each(&path);
        }
    }
}

/// The code without comment lines and unit tests. By convention, the tests come last.
fn bare(text: &str) -> String {
    let code = text.split("#[cfg(test)]\nmod ").next().unwrap_or_default();
    code.lines().filter(|line| !line.trim_start().starts_with("//")).map(|line| format!("{line}\n")).collect()
}

/// The top-level modules that the code imports with `crate::…`, including those in braces.
fn imports(code: &str) -> Vec<String> {
    paths(code).iter().filter_map(|path| Some(path.strip_prefix("crate::")?.split("::").next()?.to_owned())).collect()
}

/// All paths with `::` in the code. A brace group gives one for each of its names.
pub fn paths(code: &str) -> Vec<String> {
    let (mut found, mut groups) = (Vec::new(), Vec::<String>::new());
    let mut is_alias = false;
    for piece in code.split_inclusive(|c: char| !c.is_alphanumeric() && !"_:".contains(c)) {
        let word = piece.trim_end_matches(|c: char| !c.is_alphanumeric() && !"_:".contains(c));
        let path = groups.last().cloned().unwrap_or_default() + word;
        if word.ends_with("::") && piece.ends_with('{') {
            groups.push(path);
        } else if !word.is_empty() {
            found.extend((path.contains("::") && !is_alias && word != "as").then_some(path));
            is_alias = word == "as";
        }
        if piece.ends_with('}') {
            groups.pop();
        }
    }
    found
}

#[test]
fn rows_import_only_rows_above() {
    let mut wrong = Vec::new();
    for source in sources() {
        let own = row_of(&source.module).expect("a module of a row");
        for import in imports(&source.code) {
            if row_of(&import).is_some_and(|row| row >= own) && import != source.module {
                wrong.push(format!("src/{} (row {}) imports crate::{import}", source.path, own + 1));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn every_module_has_a_row() {
    let lib = fs::read_to_string(PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("src/lib.rs")).expect("lib.rs");
    let modules: Vec<&str> = lib.lines().filter_map(|line| line.strip_prefix("pub mod ")?.strip_suffix(';')).collect();
    for module in &modules {
        assert!(row_of(module).is_some(), "{module} has no row");
    }
    assert!(modules.len() > 10, "modules are found");
}

#[test]
fn some_crates_are_used_in_one_module() {
    let mut wrong = Vec::new();
    for source in sources() {
        for (name, place) in ALONE {
            let named = source.code.match_indices(&format!("{name}::")).any(|(at, _)| {
                // Don't mistake `image::` for `age::`.
                !source.code[..at].ends_with(|before: char| before.is_alphanumeric() || before == '_')
            });
            // An inventory's recipients are checked by the parser that later encrypts to them.
            let checks_recipients = (name, source.path.as_str()) == ("age", "model/storage/backup.rs");
            if named && !checks_recipients && !source.path.starts_with(place) {
                wrong.push(format!("src/{} names {name}, which belongs in {place}", source.path));
            }
        }
        let names_ssh = source.code.contains("transport::ssh");
        if names_ssh && !["cli", "transport"].contains(&source.module.as_str()) {
            wrong.push(format!("src/{} names transport::ssh, which only cli may choose", source.path));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Terminal escape sequences are neutralized in one place, so everything must be printed there.
#[test]
fn only_one_module_prints() {
    let mut wrong = Vec::new();
    for source in sources().iter().filter(|source| source.path != "ui/print.rs") {
        let asks =
            ["stdout().is_terminal()", "stderr().is_terminal()", "Term::stdout().size()", "Term::stderr().size()"];
        let code = asks.iter().fold(source.code.clone(), |code, ask| code.replace(ask, ""));
        for word in [
            "print!(",
            "eprint!(",
            "println!(",
            "eprintln!(",
            "dbg!(",
            "stdout()",
            "stderr()",
            "io::stdout",
            "io::stderr",
        ] {
            // Don't match `held.stderr()` and `error.use_stderr()`.
            let called =
                |at: usize| !code[..at].ends_with(|before: char| before.is_alphanumeric() || "._".contains(before));
            if code.match_indices(word).any(|(at, _)| called(at)) {
                wrong.push(format!("src/{} has {word}, which belongs in ui/print.rs", source.path));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn rows_up_to_plan_are_pure() {
    let plan = row_of("plan").expect("a row");
    let mut wrong = Vec::new();
    for source in sources().iter().filter(|source| row_of(&source.module) <= Some(plan)) {
        for (word, except) in IMPURE {
            if source.code.contains(word) && !except.contains(&source.module.as_str()) {
                wrong.push(format!("src/{} is pure and names {word}", source.path));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn imports_are_found_in_every_form() {
    let code = "use crate::a::{b, c};\nuse crate::{d::{e, f}, g, h as i};\nlet x = crate::j::k();\nmycrate::l;";
    assert_eq!(imports(code), ["a", "a", "d", "d", "g", "h", "j"]);
}
