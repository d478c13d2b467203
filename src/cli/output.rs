//! Output: results go to standard output, everything else to standard error.

use std::io::{IsTerminal, stderr, stdout};

use serde::Serialize;

use super::{Format, Global};
use crate::{
    engine::Failure,
    error::{Error, ExitStatus},
    model::state::observe::Observation,
    ui::{self, Bytes, Paint, print},
};

/// Standard output and standard error, with the options that apply to them.
#[derive(Debug, Clone)]
pub struct Output {
    format: Format,
    quiet: bool,
    verbose: bool,
    results: Paint,
    messages: Paint,
}

impl Output {
    /// Applies the options. A non-empty `NO_COLOR` turns colour off, as does an output that is no terminal.
    pub fn new(global: &Global) -> Self {
        let wanted = std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
            && std::env::var_os("TERM").is_none_or(|term| term != "dumb");
        Self {
            format: global.output,
            quiet: global.quiet,
            verbose: global.verbose > 0,
            results: Paint { colour: wanted && stdout().is_terminal() },
            messages: Paint { colour: wanted && stderr().is_terminal() },
        }
    }

    /// The format of results.
    pub fn format(&self) -> Format {
        self.format
    }

    /// For an option that chooses a format of its own.
    ///
    /// # Errors
    /// JSON is wanted, too.
    pub fn refuse_json(&self, option: &str) -> Result<(), Error> {
        if self.format == Format::Human {
            return Ok(());
        }
        let error = Error::new("choose a format").cause(format!("got both {option} and --output json"));
        Err(error.hint("pass one of them").exit(ExitStatus::Usage))
    }

    /// Colours for results.
    pub fn paint(&self) -> Paint {
        self.results
    }

    /// Colours for messages.
    pub fn paint_messages(&self) -> Paint {
        self.messages
    }

    /// Whether only results and errors are wanted.
    pub fn is_quiet(&self) -> bool {
        self.quiet
    }

    /// Whether details are wanted that are otherwise summarised.
    pub fn is_verbose(&self) -> bool {
        self.verbose
    }

    /// Prints a readable result.
    ///
    /// # Errors
    /// Standard output can't be written. A closed pipe (`| head`) is no error.
    pub fn result(&self, text: &str) -> Result<(), Failure> {
        written(print::result(text))
    }

    /// Prints a result as one JSON document with a final newline.
    ///
    /// # Errors
    /// As [`Output::result`].
    pub fn document(&self, document: &impl Serialize) -> Result<(), Failure> {
        let text = serde_json::to_string_pretty(document).map_err(|why| Error::new("write JSON").cause(why))?;
        written(print::json(&format!("{text}\n")))
    }

    /// Prints a message to standard error, except with `--quiet`.
    pub fn say(&self, line: &str) {
        if !self.quiet {
            print::talk(line);
        }
    }

    /// A progress bar for a transfer, if one is wanted.
    pub fn progress(&self) -> Bytes {
        ui::bytes(self.format == Format::Human && !self.quiet)
    }

    /// Prints a warning to standard error, except with `--quiet`.
    pub fn warn(&self, warning: &str) {
        self.say(&format!("{}: {warning}", self.messages.yellow("warning")));
    }

    /// Prints the hint for the first node that didn't answer. The others usually have the same problem.
    pub fn hint<'a>(&self, mut observations: impl Iterator<Item = &'a Observation>) {
        let hint = observations.find_map(|observation| match observation {
            Observation::Unknown { hint, .. } => hint.as_deref(),
            Observation::Seen(_) => None,
        });
        if let Some(hint) = hint {
            self.say(&format!("hint: {}", ui::indented(hint, 6)));
        }
    }

    /// Prints a failure, even with `--quiet`.
    pub fn failure(&self, failure: &Failure) {
        let paint = self.messages;
        let mark = paint.bold(paint.red("error"));
        match failure {
            // An interruption is no error: the operator asked for it.
            Failure::Error(error) if error.exit_status() == ExitStatus::Interrupted => print::talk(&error.report()),
            Failure::Error(error) => print::talk(&format!("{mark}: {}", error.report())),
            Failure::Problems(files) => {
                for problems in files {
                    let (count, file) = (problems.count_in_words(), problems.file());
                    let shown = paint.rendered(&problems.render(paint.colour));
                    print::talk(&format!("{shown}\n\n{mark}: {count} in {file}"));
                }
            }
        }
    }
}

fn written(result: std::io::Result<()>) -> Result<(), Failure> {
    Ok(is_read(result).map(drop)?)
}

/// Whether somebody still reads standard output. A closed pipe (`| head`) is no error.
pub fn is_read(written: std::io::Result<()>) -> Result<bool, Error> {
    match written {
        Err(why) if why.kind() == std::io::ErrorKind::BrokenPipe => Ok(false),
        written => written.map(|()| true).map_err(|why| Error::new("write to standard output").cause(why)),
    }
}
