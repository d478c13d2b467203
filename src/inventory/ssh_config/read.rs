//! Reads `~/.ssh/config` and the files that it includes into sections.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::{fmt, fs};

use glob::{MatchOptions, Pattern};

use super::words::{Rules, keyword, words};
use super::{in_home, located};
use crate::input;
use crate::model::value::invalid::Invalid;

/// How deep files may include others, as in OpenSSH.
const DEPTH: usize = 16;
/// The size of all files together. A file counts each time that it's included.
const BYTES: u64 = input::SETTINGS;
/// How many files may be included, or compared with a wildcard.
const FILES: usize = 20_000;

/// The keywords that are read.
const KEYWORDS: [&str; 18] = [
    "host",
    "match",
    "include",
    "hostname",
    "hostkeyalias",
    "user",
    "port",
    "identityfile",
    "certificatefile",
    "identitiesonly",
    "identityagent",
    "userknownhostsfile",
    "revokedhostkeys",
    "proxyjump",
    "proxycommand",
    "canonicalizehostname",
    "canonicaldomains",
    "canonicalizepermittedcnames",
];

/// A line of a file.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Line(Rc<Path>, usize);

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.0.display(), self.1)
    }
}

/// The sections of one file, or of all files of an `Include`.
#[derive(Debug, Default)]
pub struct Sections {
    all: Vec<Section>,
    /// The sections that list their hosts by name, so that a host needn't be compared with all others.
    by_name: BTreeMap<String, Vec<usize>>,
    /// The other sections.
    general: Vec<usize>,
}

/// A `Host` or `Match` with the lines below it, or the beginning of a file.
#[derive(Debug)]
pub struct Section {
    pub at: Line,
    /// Each with the result that it must have.
    pub conditions: Vec<(Condition, bool)>,
    pub items: Vec<Item>,
}

#[derive(Debug)]
pub enum Item {
    Setting(Setting),
    Include(Sections),
}

#[derive(Debug)]
pub struct Setting {
    pub at: Line,
    /// In lower case.
    pub keyword: &'static str,
    /// The rest of the line.
    pub text: String,
}

#[derive(Debug)]
pub enum Condition {
    /// The patterns of `Host`.
    Host(Vec<String>),
    All,
    /// `Match final` and `Match canonical`
    SecondPass,
    /// `Match host`, with patterns between commas.
    HostName(String),
    /// `Match originalhost`
    OriginalHost(String),
    /// `Match user`
    User(String),
    /// This criterion can't be evaluated.
    Unknown(String),
}

impl Sections {
    /// The sections that may apply to a host, in their order.
    pub fn about(&self, name: &str) -> impl Iterator<Item = &Section> {
        let mut found = [&self.general[..], self.by_name.get(name).map_or(&[], Vec::as_slice)].concat();
        found.sort_unstable();
        found.dedup();
        found.into_iter().map(|index| &self.all[index])
    }

    fn push(&mut self, section: Section) {
        match &section.conditions[..] {
            _ if section.items.is_empty() => return,
            [(Condition::Host(names), _)] if !names.iter().any(|name| name.contains(['*', '?'])) => {
                names.iter().for_each(|name| self.by_name.entry(name.clone()).or_default().push(self.all.len()));
            }
            _ => self.general.push(self.all.len()),
        }
        self.all.push(section);
    }
}

/// Reads files, and counts them against the limits.
#[derive(Default)]
pub struct Reader {
    pub home: PathBuf,
    /// Whether there is a `Match final`, which makes `ssh` read everything twice.
    pub has_final: bool,
    /// The lines that are ignored for all hosts.
    pub warnings: Vec<(Line, String)>,
    bytes: u64,
    files: usize,
}

impl Reader {
    pub fn new(home: &Path) -> Self {
        Self { home: home.to_owned(), ..Self::default() }
    }

    /// Adds the sections of a file. As for `ssh`, it may be missing.
    ///
    /// # Errors
    /// A limit is exceeded.
    pub fn file(&mut self, path: &Path, into: &mut Sections, depth: usize) -> Result<(), Invalid> {
        let Some(size) = fs::metadata(path).ok().filter(fs::Metadata::is_file).map(|file| file.len()) else {
            return Ok(());
        };
        self.bytes = self.bytes.saturating_add(size);
        if self.bytes > BYTES {
            let why = format!("{}: the SSH configuration is larger than {} MiB", path.display(), BYTES >> 20);
            return Err(Invalid::new(why).hint("include only the files that are needed, and each of them once"));
        }
        // Like `ssh`, accept comments in any encoding.
        let decode = |bytes: Vec<u8>| match input::decode(bytes.clone()) {
            Ok((text, _)) => text,
            Err(_) => String::from_utf8_lossy(&bytes).into_owned(),
        };
        match input::bytes(path, BYTES).map(decode) {
            Ok(text) => self.text(&path.into(), &text, into, depth),
            Err(why) => {
                self.warnings.push((Line(path.into(), 1), format!("this file is ignored: {why}")));
                Ok(())
            }
        }
    }

    /// Adds the sections of a file's text.
    ///
    /// # Errors
    /// A limit is exceeded.
    pub fn text(&mut self, path: &Rc<Path>, text: &str, into: &mut Sections, depth: usize) -> Result<(), Invalid> {
        let mut section = Section { at: Line(path.clone(), 1), conditions: Vec::new(), items: Vec::new() };
        for (index, line) in text.lines().enumerate() {
            // Files that were joined have byte order marks in the middle.
            let Some((written, rest)) = keyword(line.trim_start_matches('\u{feff}')) else { continue };
            let at = Line(path.clone(), index + 1);
            match KEYWORDS.into_iter().find(|known| *known == written) {
                Some(kind @ ("host" | "match")) => {
                    let conditions = match words(rest, Rules::Ssh) {
                        Ok(patterns) if kind == "host" => vec![(Condition::Host(patterns), true)],
                        Ok(words) if !words.is_empty() => self.criteria(words),
                        _ => vec![(Condition::Unknown(line.trim().to_owned()), true)],
                    };
                    into.push(std::mem::replace(&mut section, Section { at, conditions, items: Vec::new() }));
                }
                Some("include") => {
                    let before = section.items.pop_if(|item| matches!(item, Item::Include(_)));
                    let mut included =
                        if let Some(Item::Include(before)) = before { before } else { Sections::default() };
                    for file in self.included(&at, rest, depth)? {
                        self.file(&file, &mut included, depth + 1)?;
                    }
                    section.items.extend((!included.all.is_empty()).then_some(Item::Include(included)));
                }
                Some(keyword) => section.items.push(Item::Setting(Setting { at, keyword, text: rest.to_owned() })),
                // After a misspelled `Host`, its settings would count for the hosts before it.
                None if is_typo(&written) => {
                    let why = format!("`{}` is not a keyword, so this line is ignored", written.escape_debug());
                    self.warnings.push((at, why));
                }
                None => {}
            }
        }
        into.push(section);
        Ok(())
    }

    /// The conditions of a `Match` line.
    fn criteria(&mut self, words: Vec<String>) -> Vec<(Condition, bool)> {
        let (mut words, mut conditions) = (words.into_iter(), Vec::new());
        while let Some(word) = words.next() {
            let (name, value) = word.split_once('=').map_or((&*word, None), |(name, value)| (name, Some(value)));
            let name = name.to_ascii_lowercase();
            let (name, wanted) = name.strip_prefix('!').map_or((&*name, true), |name| (name, false));
            self.has_final |= name == "final";
            let condition = match name {
                "all" => Condition::All,
                "final" | "canonical" => Condition::SecondPass,
                _ => match (name, value.map(str::to_owned).or_else(|| words.next())) {
                    ("host", Some(patterns)) => Condition::HostName(patterns),
                    ("originalhost", Some(patterns)) => Condition::OriginalHost(patterns),
                    ("user", Some(patterns)) => Condition::User(patterns),
                    _ => Condition::Unknown(format!("Match {name}")),
                },
            };
            conditions.push((condition, wanted));
        }
        conditions
    }

    /// The files that an `Include` means, in the order of their names.
    fn included(&mut self, at: &Line, text: &str, depth: usize) -> Result<Vec<PathBuf>, Invalid> {
        if depth == DEPTH {
            let why = Invalid::new(format!("`Include` is nested more than {DEPTH} deep"));
            return Err(located(at, &why.hint("check whether a file includes itself")));
        }
        let mut files = Vec::new();
        let values = words(text, Rules::Ssh);
        for value in values.iter().flatten() {
            let path = self.home.join(".ssh").join(in_home(&self.home, value));
            // The home folder's own name isn't a pattern.
            let (start, rest) =
                path.strip_prefix(&self.home).map_or((Path::new(""), &*path), |rest| (&self.home, rest));
            let mut paths = vec![start.to_owned()];
            if ["%", "${", "[[:"].iter().any(|token| rest.to_string_lossy().contains(token)) {
                self.warnings.push((at.clone(), format!("kbootstrap can't expand `{}`", value.escape_debug())));
            }
            for name in rest {
                paths = self.entries(at, paths, &name.to_string_lossy())?;
            }
            self.count(at)?;
            files.extend(paths);
        }
        self.warnings.extend(values.err().map(|why| (at.clone(), format!("{why}, so this line is ignored"))));
        Ok(files)
    }

    /// The entries of these folders that a name with wildcards means, sorted.
    fn entries(&mut self, at: &Line, mut folders: Vec<PathBuf>, name: &str) -> Result<Vec<PathBuf>, Invalid> {
        // For glob(3), `**` is the same as `*`, and `[^a]` as `[!a]`.
        let mut plain: Vec<char> = name.replace("[^", "[!").chars().collect();
        plain.dedup_by(|a, b| (*a, *b) == ('*', '*'));
        let pattern = Pattern::new(&String::from_iter(plain)).ok().filter(|_| name.contains(['*', '?', '[']));
        let Some(pattern) = pattern else {
            folders.iter_mut().for_each(|folder| folder.push(name));
            return Ok(folders);
        };
        let options = MatchOptions { require_literal_leading_dot: true, ..MatchOptions::new() };
        let mut paths = Vec::new();
        for entry in folders.iter().flat_map(fs::read_dir).flatten().flatten() {
            self.count(at)?;
            if pattern.matches_with(&entry.file_name().to_string_lossy(), options) {
                paths.push(entry.path());
            }
        }
        paths.sort();
        Ok(paths)
    }

    fn count(&mut self, at: &Line) -> Result<(), Invalid> {
        self.files += 1;
        if self.files <= FILES {
            return Ok(());
        }
        let why = Invalid::new(format!("`Include` leads to more than {FILES} files"));
        Err(located(at, &why.hint("include only the files that are needed, and each of them once")))
    }
}

/// Whether no version of `ssh` knows this word, and it may stand for a keyword that is read.
fn is_typo(word: &str) -> bool {
    let is_near = |known: &&str| word.len().abs_diff(known.len()) <= 1 && strsim::osa_distance(word, known) == 1;
    word.is_empty() || !word.bytes().all(|b| b.is_ascii_alphanumeric()) || KEYWORDS.iter().any(is_near)
}
