//! Reads the inventory file.

use std::path::Path;

use super::Refusal;
use crate::diag::{Problem, Problems};
use crate::error::{Error, ExitStatus};
use crate::input::{self, Form, Unreadable};

/// Reads the inventory as text.
pub fn read(path: &Path) -> Result<(String, Form), Refusal> {
    text(&path.display().to_string(), input::bytes(path, input::SETTINGS))
}

/// Converts what was read to text; refuses files that are too large, empty or no text.
pub fn text(name: &str, bytes: Result<Vec<u8>, Unreadable>) -> Result<(String, Form), Refusal> {
    let raw = bytes.as_ref().cloned().unwrap_or_default();
    let mut source = String::new();
    let problem = match bytes.and_then(input::decode) {
        Ok((text, _)) if text.trim().is_empty() => {
            Problem::whole("the inventory is empty").hint("delete it, and create one with the command `init`")
        }
        Ok(decoded) => return Ok(decoded),
        Err(Unreadable::Io(cause)) => {
            let error = Error::new(format!("read {name}")).cause(cause).exit(ExitStatus::Usage);
            return Err(Refusal::Unreadable(
                error.hint("pass a TOML file; the command `init` writes one for your machines"),
            ));
        }
        Err(why @ Unreadable::TooLarge(_)) => {
            Problem::whole(why.to_string()).hint("this doesn't look like an inventory: check the path")
        }
        Err(why @ Unreadable::Binary) => Problem::whole(why.to_string()).hint("pass the inventory, a TOML file"),
        Err(why @ Unreadable::Encoding { encoding: "UTF-8", .. }) => {
            // Everything before the bad byte is valid, so the position is the same in the converted text.
            let at = raw.utf8_chunks().next().map_or(0, |chunk| chunk.valid().len());
            source = String::from_utf8_lossy(&raw).into_owned();
            Problem::at(at..at + 1, "not UTF-8 text").label("invalid byte").hint(why.way_out())
        }
        Err(why) => Problem::whole(why.to_string()).hint(why.way_out()),
    };
    Err(Refusal::Invalid(Box::new(refused(name, source, problem))))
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
        let Err(Refusal::Invalid(problems)) = text("x.toml", Ok(b"a = 1\nb = \"\xff\"\n".to_vec())) else {
            panic!("it is accepted")
        };
        let place: Vec<_> = problems.located().map(|p| (p.line, p.column)).collect();
        assert_eq!(place, [(Some(2), Some(6))]);
    }

    #[test]
    fn endless_file_is_refused() {
        assert!(read(Path::new("/dev/zero")).is_err());
        assert!(text("x", Ok(b" \n".to_vec())).is_err());
    }
}
