//! Reads the inventory file.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use super::Refusal;
use crate::diag::{Problem, Problems};
use crate::error::{Error, ExitStatus};

/// The largest inventory in bytes: enough for about 10,000 nodes, and small enough to read into memory.
const LARGEST: u64 = 4 << 20;

/// Reads the inventory as text.
pub fn read(path: &Path) -> Result<String, Refusal> {
    let name = path.display().to_string();
    let unreadable = |cause| {
        Refusal::Unreadable(
            Error::new(format!("read {name}"))
                .cause(Box::<dyn std::error::Error + Send + Sync>::from(cause))
                .hint("pass a TOML file; the command `init` writes one for your machines")
                .exit(ExitStatus::Usage),
        )
    };
    let mut bytes = Vec::new();
    let file = File::open(path).map_err(unreadable)?;
    file.take(LARGEST + 1).read_to_end(&mut bytes).map_err(unreadable)?;
    text(&name, bytes).map_err(|problems| Refusal::Invalid(Box::new(problems)))
}

/// Converts the bytes to text; refuses files that are too large, empty or not UTF-8.
fn text(name: &str, bytes: Vec<u8>) -> Result<String, Problems> {
    if bytes.len() as u64 > LARGEST {
        let problem = Problem::whole(format!("larger than {} MiB", LARGEST >> 20));
        return Err(refused(name, String::new(), problem.hint("this doesn't look like an inventory: check the path")));
    }
    // Text in UTF-16 has zeros too, but not in a row.
    if bytes.windows(4).any(|four| four == [0; 4]) {
        let problem = Problem::whole("this is a binary file").hint("pass the inventory, a TOML file");
        return Err(refused(name, String::new(), problem));
    }
    let text = String::from_utf8(bytes).map_err(|why| {
        let at = why.utf8_error().valid_up_to();
        // Everything before the bad byte is valid, so the position is the same in the converted text.
        let shown = String::from_utf8_lossy(why.as_bytes()).into_owned();
        let problem = Problem::at(at..at + 1, "not UTF-8 text").label("invalid byte");
        refused(name, shown, problem.hint("save the file as UTF-8"))
    })?;
    if text.trim().is_empty() {
        let problem = Problem::whole("the inventory is empty");
        return Err(refused(name, text, problem.hint("delete it, and create one with the command `init`")));
    }
    Ok(text)
}

/// A file with this problem only.
pub fn refused(name: &str, source: String, problem: Problem) -> Problems {
    Problems::new(name, source, vec![problem]).expect("one problem is not none")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_utf8_is_reported_with_its_position() {
        let problems = text("x.toml", b"a = 1\nb = \"\xff\"\n".to_vec()).unwrap_err();
        let place: Vec<_> = problems.located().map(|p| (p.line, p.column)).collect();
        assert_eq!(place, [(Some(2), Some(6))]);
    }

    #[test]
    fn endless_file_is_refused() {
        assert!(text("x", vec![b' '; (LARGEST + 1) as usize]).is_err());
        assert!(text("x", b" \n".to_vec()).is_err());
    }
}
