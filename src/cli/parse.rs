//! Parses the command line.

use std::{ffi::OsString, path::PathBuf};

use clap::{
    Command, CommandFactory, FromArgMatches,
    error::{ContextKind, ContextValue, ErrorKind},
};

use super::{Cli, help};

/// Parses a command line, on which the inventory may be missing: `node remove [INVENTORY] NAME`.
///
/// clap takes a word before an option as the last one, so `node remove prod.toml --yes w1` and `backup schedule prod.toml` would
/// fail. So the first attempt only accepts an inventory that ends in `.toml`, and requires it.
///
/// # Errors
/// The command line is invalid, or asks for help or the version.
pub fn parse(words: impl IntoIterator<Item = impl Into<OsString>>) -> Result<Cli, clap::Error> {
    let words: Vec<OsString> = words.into_iter().map(Into::into).collect();
    let mut matches = match inventory_first(Cli::command()).try_get_matches_from(&words) {
        Err(error) if !lacks_only_others(&error) => help::grouped(Cli::command()).try_get_matches_from(&words),
        first => first,
    }?;
    Cli::from_arg_matches_mut(&mut matches)
}

/// Requires the inventory in all commands where another word may follow it.
fn inventory_first(command: Command) -> Command {
    let command = command.mut_subcommands(inventory_first);
    if !command.is_allow_missing_positional_set() {
        return command;
    }
    command.allow_missing_positional(false).mut_args(|arg| {
        let is_inventory = arg.get_id().as_str() == "inventory";
        if is_inventory { arg.required(true).value_parser(toml_file) } else { arg }
    })
}

fn toml_file(word: &str) -> Result<PathBuf, &'static str> {
    if word.ends_with(".toml") { Ok(word.into()) } else { Err("not a TOML file") }
}

/// Whether something is missing, but not the inventory: `node remove prod.toml`.
fn lacks_only_others(error: &clap::Error) -> bool {
    let missing = match error.get(ContextKind::InvalidArg) {
        Some(ContextValue::Strings(missing)) => missing.as_slice(),
        _ => &[],
    };
    error.kind() == ErrorKind::MissingRequiredArgument && !missing.iter().any(|arg| arg.contains("INVENTORY"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What a command line means, or the first line of its error.
    fn meaning(line: &str) -> String {
        match parse(line.split(' ')) {
            Ok(cli) => format!("{:?}", cli.command),
            Err(error) => error.to_string().lines().next().unwrap_or_default().to_owned(),
        }
    }

    #[test]
    fn the_grammars_are_valid() {
        Cli::command().debug_assert();
        inventory_first(Cli::command()).debug_assert();
    }

    #[test]
    fn the_inventory_may_be_missing() {
        for (with, without) in [
            ("up prod.toml --yes", "up --yes"),
            ("node remove prod.toml w1 --yes", "node remove w1 --yes"),
            ("node remove prod.toml --yes w1", "node remove --yes w1"),
            ("certs rotate-ca prod.toml start", "certs rotate-ca start"),
            ("backup schedule prod.toml daily --keep 3", "backup schedule daily --keep 3"),
            ("backup schedule prod.toml --off", "backup schedule --off"),
            ("backup schedule prod.toml", "backup schedule"),
            ("backup fetch prod.toml --to x", "backup fetch --to x"),
            ("backup prod.toml --to x", "backup --to x"),
            ("exec prod.toml -- cat x.toml", "exec -- cat x.toml"),
        ] {
            let (with, without) = (meaning(&format!("kbootstrap {with}")), meaning(&format!("kbootstrap {without}")));
            assert!(with.contains("inventory: Some(\"prod.toml\")"), "{with}");
            assert_eq!(with.replace("Some(\"prod.toml\")", "None"), without);
        }
    }

    /// The help text of every command with arguments or subcommands ends with an example.
    #[test]
    fn examples_are_understood() {
        fn check(command: &Command) {
            command.get_subcommands().for_each(check);
            if ["kbootstrap", "version"].contains(&command.get_name()) {
                return;
            }
            let help = command.get_after_help().map(ToString::to_string).unwrap_or_default();
            let example = help.strip_prefix("Example: ").unwrap_or_else(|| panic!("{} has none", command.get_name()));
            let (example, _) = example.split_once(" > ").unwrap_or((example, ""));
            assert!(meaning(example).contains('{'), "{example}: {}", meaning(example));
        }
        check(&Cli::command());
    }

    #[test]
    fn an_inventory_can_have_any_name() {
        let named = meaning("kbootstrap node remove prod w1");
        assert!(named.contains("inventory: Some(\"prod\")") && named.contains("w1"), "{named}");
        let option = meaning("kbootstrap node remove -f prod w1");
        assert!(option.contains("file: Some(\"prod\")") && option.contains("inventory: None"), "{option}");
    }

    #[test]
    fn missing_arguments_are_reported() {
        let missing = "error: the following required arguments were not provided:";
        assert_eq!(meaning("kbootstrap node remove prod.toml"), missing);
        assert_eq!(meaning("kbootstrap node remove -f prod.toml"), missing);
        assert!(meaning("kbootstrap up -f prod.toml test.toml").contains("cannot be used with"));
    }
}
