//! Finds and reads the files of a set.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use super::check::KUSTOMIZE;
use crate::diag::{Problem, Problems, Span};
use crate::input::{self, Unreadable};
use crate::model::value::invalid::Invalid;
use crate::platform::{components::Rendered, programs::Programs};
use crate::yaml::{self, Dialect};

/// The names that Kustomize looks for.
const KUSTOMIZATIONS: [&str; 3] = ["kustomization.yaml", "kustomization.yml", "Kustomization"];

pub struct File {
    pub name: String,
    pub text: String,
    /// What is wrong, with its line. Line 0 means the whole file.
    pub problems: Vec<(usize, Invalid)>,
}

impl File {
    pub fn new(name: String, text: Result<String, Invalid>) -> Self {
        match text {
            Ok(text) => Self { name, text, problems: Vec::new() },
            Err(why) => Self { name, text: String::new(), problems: vec![(0, why)] },
        }
    }

    pub fn into_problems(self) -> Option<Problems> {
        let last = self.problems.iter().map(|(line, _)| *line).max()?;
        // Lines of a Secret must not be printed.
        let source = if self.text.contains("Secret") { "\n".repeat(last) } else { self.text };
        let spans = spans(&source, self.problems.iter().map(|(line, _)| *line));
        let problem = |(line, why): (usize, Invalid)| {
            let problem = match spans.get(&line) {
                Some(span) => Problem::at(span.clone(), why.message()),
                None => Problem::whole(why.message()),
            };
            problem.maybe_hint(why.way_out())
        };
        let problems = self.problems.into_iter().map(problem).collect();
        Problems::new(self.name, source, problems)
    }
}

/// The positions of these lines, which count from 1.
fn spans(source: &str, lines: impl Iterator<Item = usize>) -> BTreeMap<usize, Span> {
    let end = source.len();
    let mut spans: BTreeMap<usize, Span> = lines.filter(|line| *line > 0).map(|line| (line, end..end)).collect();
    let last = spans.last_key_value().map_or(0, |(line, _)| *line);
    let mut start = 0;
    for (number, line) in (1..=last).zip(source.split('\n')) {
        if let Some(span) = spans.get_mut(&number) {
            *span = start..start + line.len();
        }
        start += line.len() + 1;
    }
    spans
}

pub fn of(component: &Rendered) -> Vec<File> {
    component.files.iter().cloned().map(|(name, text)| File::new(name, Ok(text))).collect()
}

/// The output of the kustomization at this path, or else the file, or all YAML and JSON files in the folder and its subfolders.
/// There is at least one, if only to carry a problem.
pub fn at(path: &Path, programs: &dyn Programs) -> Vec<File> {
    let named = |path: &Path| path.display().to_string();
    let folder = if is_kustomization(path) { path.parent().unwrap_or(path) } else { path };
    let folder = if folder.as_os_str().is_empty() { Path::new(".") } else { folder };
    if has_kustomization(folder) {
        return vec![File::new(format!("{} (output of Kustomize)", named(folder)), programs.kustomize(folder))];
    }
    let mut search = Search::default();
    search.visit(path);
    if search.found.is_empty() {
        search.found.push((path.to_owned(), Some(missing("no manifests here"))));
    }
    if search.bytes > input::GENERATED {
        let why = Invalid::new(Unreadable::TooLarge(input::GENERATED).to_string());
        return vec![File::new(
            named(path),
            Err(why.hint("check `path` in [[platform.manifests]], or use several entries")),
        )];
    }
    let read = |path: &Path| {
        input::text(path, input::GENERATED).map_err(|why| Invalid::new(why.to_string()).hint(why.way_out()))
    };
    search.found.into_iter().map(|(path, why)| File::new(named(&path), why.map_or_else(|| read(&path), Err))).collect()
}

#[derive(Default)]
struct Search {
    /// Files to read, and paths that are refused.
    found: Vec<(PathBuf, Option<Invalid>)>,
    /// The size of all files.
    bytes: u64,
    /// By real path, the folders so far, and whether a second visit would repeat anything.
    folders: BTreeMap<PathBuf, bool>,
}

impl Search {
    fn visit(&mut self, path: &Path) {
        let visited = match fs::metadata(path) {
            Ok(data) if data.is_dir() => self.folder(path),
            Ok(_) if is_chart(path) => Err(chart()),
            Ok(data) => {
                self.bytes = self.bytes.saturating_add(data.len());
                self.found.push((path.to_owned(), None));
                Ok(())
            }
            Err(why) => Err(missing(why)),
        };
        self.found.extend(visited.err().map(|why| (path.to_owned(), Some(why))));
    }

    fn folder(&mut self, path: &Path) -> Result<(), Invalid> {
        let real = fs::canonicalize(path).map_err(missing)?;
        match self.folders.get(&real) {
            Some(true) => {
                let why = Invalid::new(format!("links lead to {} more than once", real.display()));
                return Err(why.hint("remove the link"));
            }
            Some(false) => return Ok(()),
            None => self.folders.insert(real.clone(), true),
        };
        // Rendering all of them would apply each base and every overlay.
        if has_kustomization(path) {
            return Err(Invalid::new("this subfolder has a kustomization").hint(
                "kbootstrap runs `kubectl kustomize` only for the `path` of an entry: set `path` to the overlay that you want",
            ));
        }
        if is_chart(&path.join("Chart.yaml")) {
            return Err(chart());
        }
        let entries: io::Result<Vec<PathBuf>> =
            fs::read_dir(path).map_err(missing)?.map(|entry| Ok(entry?.path())).collect();
        let mut entries = entries.map_err(missing)?;
        if entries.is_empty() {
            return Err(missing("this folder is empty"));
        }
        entries.sort();
        let before = self.found.len();
        entries.iter().filter(|entry| !is_ignored(entry)).for_each(|entry| self.visit(entry));
        self.folders.insert(real, self.found.len() > before);
        Ok(())
    }
}

fn missing(why: impl ToString) -> Invalid {
    Invalid::new(why.to_string()).hint("restore it, delete it, or correct `path` in [[platform.manifests]]")
}

fn chart() -> Invalid {
    Invalid::new("this is a Helm chart")
        .hint("give it its own entry in [[platform.manifests]], with `chart` instead of `path`")
}

fn has_kustomization(folder: &Path) -> bool {
    KUSTOMIZATIONS.iter().any(|name| is_kustomization(&folder.join(name)))
}

fn is_kustomization(file: &Path) -> bool {
    KUSTOMIZATIONS.iter().any(|name| file.ends_with(name)) && file.is_file() && !has_objects(file)
}

fn is_chart(file: &Path) -> bool {
    file.ends_with("Chart.yaml") && file.is_file() && !has_objects(file)
}

/// Whether a file has objects for the cluster, whatever its name says. Flux has a kind Kustomization, too.
fn has_objects(file: &Path) -> bool {
    let text = input::text(file, input::SETTINGS).unwrap_or_default();
    yaml::documents(&text, Dialect::Configuration).unwrap_or_default().iter().any(|document| {
        let version = document.value.get("apiVersion").and_then(yaml::Value::as_str);
        document.value.get("kind").is_some() && version.is_some_and(|version| !version.starts_with(KUSTOMIZE))
    })
}

/// Whether an entry of a folder is hidden, such as `.git`, or a file of another type. A broken link isn't ignored, because it may
/// have led to a folder.
fn is_ignored(entry: &Path) -> bool {
    let is_hidden = entry.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."));
    let is_manifest = ["yaml", "yml", "json"].iter().any(|wanted| entry.extension().is_some_and(|is| is == *wanted));
    is_hidden || !is_manifest && fs::metadata(entry).is_ok_and(|it| !it.is_dir())
}
