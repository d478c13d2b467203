//! The code blocks of the documentation for users.

use std::fs;
use std::path::{Path, PathBuf};

/// The pages in the main folder.
pub const PAGES: [&str; 5] = ["CHANGELOG.md", "CONTRIBUTING.md", "README.md", "SECURITY.md", "vagrant/README.md"];

/// Replaces command substitutions. It's an age recipient.
pub const SUBSTITUTED: &str = "age1example0example0example0example0example0example0qqqq4ds6jr";

/// A code block with the language of its fence. Indented blocks are `sh`.
pub struct Block {
    pub place: String,
    pub language: String,
    pub text: String,
}

impl Block {
    /// What a reader types into a shell.
    pub fn script(&self) -> String {
        let text = self.text.replace("\\\n", " ");
        let lines = text.lines().filter_map(|line| match self.language.as_str() {
            "sh" => Some(line),
            "console" => line.strip_prefix("$ "),
            _ => None,
        });
        lines.collect::<Vec<_>>().join("\n")
    }

    /// The words of each command in it.
    pub fn commands(&self) -> Vec<Vec<String>> {
        self.script().lines().flat_map(commands).filter(|words| !words.is_empty()).collect()
    }
}

pub fn root() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

fn pages(folder: &Path, found: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(folder).into_iter().flatten() {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            pages(&path, found);
        } else if path.extension().is_some_and(|extension| extension == "md") {
            found.push(path);
        }
    }
}

pub fn blocks() -> Vec<Block> {
    let mut paths = PAGES.map(|name| root().join(name)).to_vec();
    pages(&root().join("docs"), &mut paths);
    let page = |path: &PathBuf| {
        let name = path.strip_prefix(root()).expect("in the project").display().to_string();
        blocks_of(&name, &fs::read_to_string(path).expect("a page"))
    };
    paths.iter().flat_map(page).collect()
}

fn blocks_of(page: &str, text: &str) -> Vec<Block> {
    let mut blocks: Vec<Block> = Vec::new();
    let (mut fence, mut after_blank, mut indented) = (None, true, false);
    for (number, line) in text.lines().enumerate() {
        let place = format!("{page}:{}", number + 1);
        let trimmed = line.trim_start();
        if let Some(indent) = fence {
            if trimmed.starts_with("```") {
                fence = None;
            } else {
                let block = blocks.last_mut().expect("it has begun");
                block.text += &format!("{}\n", line.get(indent..).unwrap_or(trimmed));
            }
        } else if let Some(language) = trimmed.strip_prefix("```") {
            fence = Some(line.len() - trimmed.len());
            blocks.push(Block { place, language: language.trim().to_owned(), text: String::new() });
        } else if let Some(code) = line.strip_prefix("    ").filter(|_| after_blank || indented) {
            if !indented {
                blocks.push(Block { place, language: "sh".to_owned(), text: String::new() });
            }
            blocks.last_mut().expect("it has begun").text += &format!("{code}\n");
            indented = true;
            continue;
        }
        (after_blank, indented) = (line.is_empty(), false);
    }
    blocks
}

/// Splits a shell line into commands and their words, without `sudo`, leading variable assignments and comments.
pub fn commands(line: &str) -> Vec<Vec<String>> {
    let (mut all, mut words, mut word) = (Vec::new(), Vec::new(), None::<String>);
    let mut quote = None;
    let mut rest = line.chars().peekable();
    while let Some(c) = rest.next() {
        match c {
            c if quote == Some(c) => quote = None,
            '$' if quote != Some('\'') && rest.peek() == Some(&'(') => {
                rest.by_ref().find(|c| *c == ')');
                word.get_or_insert_default().push_str(SUBSTITUTED);
            }
            c if quote.is_some() => word.get_or_insert_default().push(c),
            '\'' | '"' => {
                quote = Some(c);
                word.get_or_insert_default();
            }
            '#' if word.is_none() => break,
            c if c.is_whitespace() => words.extend(word.take()),
            '|' | '&' | ';' | '<' | '>' => {
                words.extend(word.take());
                all.push(std::mem::take(&mut words));
            }
            c => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    all.push(words);
    let before = |word: &String| word == "sudo" || word.split('/').next().is_some_and(|name| name.contains('='));
    all.into_iter().map(|words| words.into_iter().skip_while(before).flat_map(expand).collect()).collect()
}

/// The words that a shell makes of `10.0.0.{11,12}`.
fn expand(word: String) -> Vec<String> {
    let parts = word.split_once('{').and_then(|(before, rest)| Some((before, rest.split_once('}')?)));
    match parts {
        Some((before, (list, after))) if list.contains(',') => {
            list.split(',').map(|one| format!("{before}{one}{after}")).collect()
        }
        _ => vec![word],
    }
}
