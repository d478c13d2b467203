//! `kbootstrap playbook`: the steps of `up`, and checks of the user's own playbooks.

mod words;

use std::path::PathBuf;

use super::{Format, Inventory, Output, inventory::InventoryOption};
use crate::{
    engine::Failure,
    error::ExitStatus,
    playbook::{self, LoadError},
    ui::json::playbook::{Checked, Document},
};

/// Show the steps of `up`, or check your own playbooks
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: kbootstrap playbook show")]
pub struct Playbook {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    Show(Show),
    Check(Check),
}

/// List all stages and steps in order, offline
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: kbootstrap playbook show")]
struct Show {
    #[command(flatten)]
    inventory: InventoryOption,

    /// Folder with your own playbooks; default: `playbook` in the inventory
    #[arg(long, value_name = "FOLDER")]
    playbook: Option<PathBuf>,

    /// List the values for `{ from = NAME }` instead
    #[arg(long, conflicts_with_all = ["source", "playbook"])]
    values: bool,

    /// Print the source of the built-in playbook instead, as a base for your own
    #[arg(long, conflicts_with = "playbook")]
    source: bool,
}

/// Check your own playbooks offline
///
/// Shows what they change in the built-in playbook. If there are problems, it lists all of them, each with its line and a hint,
/// and the exit status is 2.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: kbootstrap playbook check site/")]
struct Check {
    /// Folder with your own playbooks
    #[arg(value_name = "FOLDER")]
    folder: PathBuf,
}

impl Playbook {
    /// Runs the subcommand.
    ///
    /// # Errors
    /// A playbook can't be read or has problems: exit status 2. With `--output json`, the problems are printed to standard
    /// output instead, with the same status.
    pub fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        match &self.command {
            Command::Show(show) => show.run(output),
            Command::Check(check) => check.run(output),
        }
    }
}

impl Show {
    fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        if self.source {
            for (_, text) in playbook::files() {
                output.result(&text)?;
            }
            return Ok(ExitStatus::Done);
        }
        let folder = match &self.playbook {
            Some(folder) => Some(folder.clone()),
            None => Inventory::from(self.inventory.clone()).spec_if_any()?.and_then(|spec| spec.playbook),
        };
        let playbook = match folder {
            Some(folder) => playbook::load(&folder)?,
            None => playbook::builtin(),
        };
        match output.format() {
            Format::Human if self.values => output.result(&words::values())?,
            Format::Human => output.result(&words::steps(&playbook, output.paint()))?,
            Format::Json => output.document(&Document::of(&playbook))?,
        }
        Ok(ExitStatus::Done)
    }
}

impl Check {
    fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        match (playbook::load(&self.folder), output.format()) {
            (Ok(playbook), Format::Human) => output.result(&words::changes(&playbook))?,
            (Ok(_), Format::Json) => output.document(&Checked::sound())?,
            (Err(LoadError::Problems(problems)), Format::Json) => {
                output.document(&Checked::unsound(&problems))?;
                return Ok(ExitStatus::Usage);
            }
            (Err(why), _) => return Err(why.into()),
        }
        Ok(ExitStatus::Done)
    }
}
