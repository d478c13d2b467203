//! Commands in messages: a copied one must not change another cluster.

use std::sync::LazyLock;

use clap::{Command, CommandFactory};

use super::Cli;

/// Adds `-f FILE` to each kbootstrap command in the text that takes an inventory and names none. `file` is quoted for a shell.
pub fn with_inventory(text: &str, file: &str) -> String {
    const PROGRAM: &str = "kbootstrap ";
    static GRAMMAR: LazyLock<Command> = LazyLock::new(Cli::command);
    let mut parts = text.split(PROGRAM);
    let mut whole = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        whole.push_str(PROGRAM);
        match after_command(&GRAMMAR, part) {
            Some((command, rest)) if !names_inventory(rest, file) => {
                whole.push_str(&format!("{command} -f {file}{rest}"));
            }
            _ => whole.push_str(part),
        }
    }
    whole
}

/// Splits a text after the words of a command that takes `-f`: `node remove` and ` w1`.
fn after_command<'a>(grammar: &Command, text: &'a str) -> Option<(&'a str, &'a str)> {
    let (mut command, mut end) = (grammar, 0);
    loop {
        let rest = text[end..].strip_prefix(' ').unwrap_or(&text[end..]);
        let word = rest.split(|c: char| !c.is_ascii_alphanumeric() && c != '-').next().unwrap_or_default();
        let Some(next) = command.find_subcommand(word) else { break };
        (command, end) = (next, text.len() - rest.len() + word.len());
    }
    let takes_inventory = command.get_arguments().any(|arg| arg.get_short() == Some('f'));
    takes_inventory.then(|| text.split_at(end))
}

/// Whether the rest of a command has an inventory: as an option, or this file as a word.
fn names_inventory(rest: &str, file: &str) -> bool {
    let line = rest.split(['`', '\n']).next().unwrap_or_default();
    let is_word = |(at, _): (usize, &str)| {
        let after = line[at + file.len()..].chars().next();
        line[..at].ends_with(' ') && after.is_none_or(|c| " ,;)".contains(c))
    };
    line.contains(" -f") || line.contains(" --inventory") || line.match_indices(file).any(is_word)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copied_commands_name_the_inventory() {
        for (text, wanted) in [
            ("finish that first: kbootstrap up", "finish that first: kbootstrap up -f lab.toml"),
            ("`kbootstrap status` shows it", "`kbootstrap status -f lab.toml` shows it"),
            (
                "kbootstrap node remove lab-w1, then node add",
                "kbootstrap node remove -f lab.toml lab-w1, then node add",
            ),
            ("kbootstrap certs rotate-ca start\nsee -f", "kbootstrap certs rotate-ca -f lab.toml start\nsee -f"),
            (
                "`kbootstrap up` or `kbootstrap backup ls`",
                "`kbootstrap up -f lab.toml` or `kbootstrap backup ls -f lab.toml`",
            ),
        ] {
            assert_eq!(with_inventory(text, "lab.toml"), wanted);
        }
    }

    #[test]
    fn other_text_stays_unchanged() {
        for text in [
            "kbootstrap needs systemd; a backup of kbootstrap is kept",
            "`kbootstrap runs` lists them, and `kbootstrap backup verify x.age --identity KEY` checks one",
            "ann@desk (kbootstrap up -f prod.toml, since 8:00)",
            "run `kbootstrap node remove w1 --inventory=prod.toml --yes` again",
            "kbootstrap backup lab.toml, then: kbootstrap restore lab.toml --from BACKUP",
            "kbootstrap reset --purge lab.toml",
        ] {
            assert_eq!(with_inventory(text, "lab.toml"), text);
        }
        let spaces = "kbootstrap up 'my lab.toml' --yes";
        assert_eq!(with_inventory(spaces, "'my lab.toml'"), spaces);
    }
}
