//! Files: one `find` for the metadata, one `sha256sum` for the digests, and only the requested contents.

use std::collections::BTreeMap;

use super::{error::FactError, section::Sections};
use crate::model::state::observe::{ContentRead, FileSeen};
use crate::model::value::hex::sha256;
use crate::shell;

/// The section with metadata.
pub const NAME: &str = "files";
/// The section with digests.
pub const DIGESTS: &str = "digests";
/// The section with contents, concatenated.
pub const CONTENTS: &str = "contents";

/// The largest content that is included.
pub const CONTENT_LIMIT: usize = 256 * 1024;

/// Paths, and when to include their content.
pub type Wanted = BTreeMap<String, ContentRead>;

/// Adds a request. If there is another one for the same path, the one that includes more wins.
pub fn want(wanted: &mut Wanted, path: &str, content: &ContentRead) {
    use ContentRead::{Always, Never, Unless};
    let merged = match (wanted.get(path), content) {
        (None | Some(Never), wish) => wish.clone(),
        (Some(kept), Never) => kept.clone(),
        (Some(Unless(a)), Unless(b)) if a == b => content.clone(),
        // With two different digests, at least one never matches.
        (Some(Always | Unless(_)), _) => Always,
    };
    wanted.insert(path.to_owned(), merged);
}

/// Empty if nothing is requested.
pub fn command(wanted: &Wanted) -> String {
    if wanted.is_empty() {
        return String::new();
    }
    // `find` could take a relative path for an option. `parse` refuses such paths.
    let wanted = wanted.iter().filter(|(path, _)| path.starts_with('/'));
    let wish = |content: &ContentRead| match content {
        ContentRead::Always => "always".to_owned(),
        ContentRead::Never => "never".to_owned(),
        ContentRead::Unless(digest) => digest.clone(),
    };
    let (paths, wishes): (Vec<&String>, Vec<String>) = wanted.map(|(path, content)| (path, wish(content))).unzip();
    let script = shell::file(
        include_str!("files/read.sh"),
        &[
            ("kb_metadata", &NAME),
            ("kb_digests", &DIGESTS),
            ("kb_contents", &CONTENTS),
            ("kb_most", &(CONTENT_LIMIT + 1)),
            ("kb_wishes", &wishes.join(" ")),
        ],
    );
    [format!("set -- {}", shell::words(paths)), script].join("\n")
}

/// # Errors
/// Something about a path could not be read, or a path isn't absolute.
pub fn parse(sections: &Sections<'_>, wanted: &Wanted) -> Result<BTreeMap<String, FileSeen>, FactError> {
    if wanted.is_empty() {
        return Ok(BTreeMap::new());
    }
    if let Some(path) = wanted.keys().find(|path| !path.starts_with('/')) {
        return Err(FactError::new(path, "the path is not absolute"));
    }
    let section = sections.need(NAME)?;
    let missing = section.missing("files")?;
    let listing = String::from_utf8_lossy(section.out);
    let words: Vec<&str> = listing.split_terminator('\0').collect();
    let records: Vec<Record<'_>> = words.chunks(7).map(Record::of).collect::<Result<_, _>>()?;
    let mut contents = contents(sections, wanted, &records)?;
    let mut seen = BTreeMap::new();
    for Record { kind, mode, owner, group, target, path, .. } in records {
        let (owner, group) = (owner.to_owned(), group.to_owned());
        let file = match kind {
            "f" => {
                let (sha256, content) = contents.remove(path).ok_or_else(|| changed(path))?;
                FileSeen::File { mode, owner, group, sha256, content }
            }
            "d" => FileSeen::Directory { mode, owner, group },
            "l" => FileSeen::Link { target: target.to_owned() },
            _ => FileSeen::Other,
        };
        seen.insert(path.to_owned(), file);
    }
    let absent: Vec<&String> = wanted.keys().filter(|path| !seen.contains_key(*path)).collect();
    if absent.len() != missing {
        return Err(FactError::new("files", "the answer is incomplete"));
    }
    let absent: Vec<String> = absent.into_iter().cloned().collect();
    seen.extend(absent.into_iter().map(|path| (path, FileSeen::Absent)));
    Ok(seen)
}

fn changed(path: &str) -> FactError {
    FactError::new(path, "it changed while it was being read")
        .hint("run the same command again; another program is changing the node")
        .transient()
}

/// The output of `find` for one path.
struct Record<'a> {
    kind: &'a str,
    mode: u32,
    owner: &'a str,
    group: &'a str,
    size: usize,
    target: &'a str,
    path: &'a str,
}

impl<'a> Record<'a> {
    fn of(words: &[&'a str]) -> Result<Self, FactError> {
        let &[kind, mode, owner, group, size, target, path] = words else {
            return Err(FactError::new("files", "the output of `find` is truncated"));
        };
        let nonsense = |word| FactError::new(path, format!("invalid field `{word}`"));
        let mode = u32::from_str_radix(mode, 8).map_err(|_| nonsense(mode))?;
        let size = size.parse().map_err(|_| nonsense(size))?;
        Ok(Self { kind, mode, owner, group, size, target, path })
    }
}

/// Digest and content of every regular file.
type Contents = BTreeMap<String, (String, Option<Vec<u8>>)>;

/// The contents arrive concatenated and are split by size. The digests prove that this was right.
fn contents(sections: &Sections<'_>, wanted: &Wanted, records: &[Record<'_>]) -> Result<Contents, FactError> {
    let Some(section) = sections.get(DIGESTS) else {
        return Ok(Contents::new());
    };
    // A file may have been deleted or may have grown since it was listed.
    if section.code != 0 {
        return Err(FactError::new("files", String::from_utf8_lossy(section.out).trim()).transient());
    }
    let mut rest = match sections.get(CONTENTS) {
        Some(section) => section.succeeded("files").map_err(FactError::transient)?,
        None => &[],
    };
    let listing = String::from_utf8_lossy(section.out);
    let mut contents = Contents::new();
    for line in listing.lines() {
        let (path, digest) =
            digest_line(line).ok_or_else(|| FactError::new("files", format!("invalid digest line `{line}`")))?;
        let sent = match wanted.get(&path) {
            Some(ContentRead::Always) => true,
            Some(ContentRead::Unless(wish)) => *wish != digest,
            Some(ContentRead::Never) | None => false,
        };
        let mut content = None;
        if sent {
            let record = records.iter().find(|record| record.path == path).ok_or_else(|| changed(&path))?;
            let size = record.size.min(CONTENT_LIMIT + 1);
            let (own, others) = rest.split_at_checked(size).ok_or_else(|| changed(&path))?;
            rest = others;
            if size <= CONTENT_LIMIT {
                if sha256(own) != digest {
                    return Err(changed(&path));
                }
                content = Some(own.to_vec());
            }
        }
        contents.insert(path, (digest, content));
    }
    match rest {
        [] => Ok(contents),
        _ => Err(FactError::new("files", "the node sent more than requested")
            .hint("run the same command again")
            .transient()),
    }
}

fn digest_line(line: &str) -> Option<(String, String)> {
    let (escaped, line) = match line.strip_prefix('\\') {
        Some(rest) => (true, rest),
        None => (false, line),
    };
    let (digest, path) = line.split_once(' ')?;
    // The next character is a second space, or an asterisk for binary mode.
    let path = path.get(1..)?;
    let path = match escaped {
        true => unescaped(path),
        false => path.to_owned(),
    };
    (digest.len() == 64).then(|| (path, digest.to_owned()))
}

fn unescaped(name: &str) -> String {
    let mut chars = name.chars();
    let mut text = String::new();
    while let Some(char) = chars.next() {
        text.push(match char {
            '\\' => match chars.next() {
                Some('n') => '\n',
                Some('r') => '\r',
                other => other.unwrap_or('\\'),
            },
            char => char,
        });
    }
    text
}

/// `gather` has the tests that need a shell.
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_reads_of_a_file_are_merged() {
        use ContentRead::{Always, Never};
        let unless = |digest: &str| ContentRead::Unless(digest.into());
        let merged = |first: &ContentRead, second: &ContentRead| {
            let mut wanted = Wanted::new();
            want(&mut wanted, "/a", first);
            want(&mut wanted, "/a", second);
            wanted["/a"].clone()
        };
        assert_eq!(merged(&Never, &unless("x")), unless("x"));
        assert_eq!(merged(&unless("x"), &Never), unless("x"));
        assert_eq!(merged(&unless("x"), &unless("x")), unless("x"));
        assert_eq!(merged(&unless("x"), &unless("y")), Always);
        assert_eq!(merged(&Always, &unless("x")), Always);
        assert_eq!(merged(&Never, &Always), Always);
    }

    /// A node's answer for one file of four bytes, with this text as its content.
    fn read(sent: &str) -> Result<FileSeen, FactError> {
        let digest = sha256("text");
        let stream = format!(
            "f\0644\0root\0root\x004\0\0/a\0\nN files 0\n{digest}  /a\nN digests 0\n{sent}\nN contents 0\n\nN end 0\n"
        );
        let wanted = Wanted::from([("/a".to_owned(), ContentRead::Always)]);
        let mut seen = parse(&Sections::split(stream.as_bytes(), "N")?, &wanted)?;
        Ok(seen.remove("/a").expect("asked"))
    }

    #[test]
    fn a_file_that_changes_while_it_is_read_is_unknown() {
        assert!(matches!(read("text"), Ok(FileSeen::File { content: Some(content), .. }) if content == b"text"));
        for other in ["", "tex", "texts", "TEXT"] {
            assert!(read(other).is_err(), "{other}");
        }
    }
}
