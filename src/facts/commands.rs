//! Read-only commands for everything that the other readers don't cover.

use std::collections::BTreeMap;

use super::{error::FactError, section::Sections};
use crate::model::state::observe::CommandSeen;
use crate::shell;

/// Runs each script in its own subshell with `eval`, so that syntax errors, `exit` and functions don't affect the others.
/// Standard error is discarded.
pub fn command<'a>(scripts: impl IntoIterator<Item = &'a str>) -> String {
    let one = |(index, script): (usize, &str)| {
        format!("(eval {}) 2>/dev/null </dev/null 3>&-; _s command.{index} $?", shell::quote(script))
    };
    let all: Vec<String> = scripts.into_iter().enumerate().map(one).collect();
    all.join("\n")
}

/// The answers by id, in the order of the scripts.
///
/// # Errors
/// The answer of a script is missing.
pub fn parse<'a>(
    sections: &Sections<'_>,
    ids: impl IntoIterator<Item = &'a str>,
) -> Result<BTreeMap<String, CommandSeen>, FactError> {
    let one = |(index, id): (usize, &str)| {
        let section = sections.need(&format!("command.{index}"))?;
        let seen = CommandSeen { code: section.code, stdout: section.out.to_vec() };
        Ok((id.to_owned(), seen))
    };
    ids.into_iter().enumerate().map(one).collect()
}
