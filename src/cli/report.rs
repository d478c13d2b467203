//! `kbootstrap report`: what a run did, and how long it took.

use std::{fs::OpenOptions, io::Write, os::unix::fs::OpenOptionsExt, path::PathBuf};

use clap::Args;
use serde_json::Value;

use super::{
    Format, Output,
    runs::{account, folder, started},
};
use crate::{
    engine::{
        Failure,
        run::{history, journal},
    },
    error::{Error, ExitStatus},
    ui,
};

/// Show what a run did: times per node and stage, diffs and errors
///
/// Also shows the critical path: the steps that determined how long the run took.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap report")]
pub struct Report {
    /// ID of the run, or the beginning of it; default: the newest run
    #[arg(value_name = "RUN")]
    run: Option<String>,

    /// Write it to this file as a web page, with a timeline; - for standard output
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
}

impl Report {
    pub fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let folder = folder()?;
        let failed = |why: std::io::Error| Error::new(format!("read the journals in {}", folder.display())).cause(why);
        let run = self.choose(history::runs(&folder).map_err(failed)?)?;
        let plan: Option<Value> =
            std::fs::read(journal::plan_path(&folder, &run)).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
        let account = account(&folder, run).map_err(failed)?;
        if let Some(path) = &self.html {
            // Other commands take the inventory in this place.
            if path.is_file() && path.extension().is_none_or(|extension| extension != "html") {
                let error = Error::new(format!("write {}", path.display())).cause("it exists, and isn't a web page");
                return Err(error.hint("pass another name: --html report.html").exit(ExitStatus::Usage).into());
            }
            let page = ui::page(&account, plan.as_ref(), &started(&account));
            if path.as_os_str() == "-" {
                output.result(&page)?;
                return Ok(ExitStatus::Done);
            }
            let failed = |why: std::io::Error| Error::new(format!("write {}", path.display())).cause(why);
            // As private as the journal that it shows.
            let file = OpenOptions::new().create(true).write(true).truncate(true).mode(0o600).open(path);
            file.and_then(|mut file| file.write_all(page.as_bytes())).map_err(failed)?;
            output.say(&format!("Wrote {}.", path.display()));
            return Ok(ExitStatus::Done);
        }
        match output.format() {
            Format::Json => output.document(&ui::json::report(&account, plan.as_ref()))?,
            Format::Human => {
                output.result(&ui::report(&account, plan.as_ref(), output.paint()))?;
            }
        }
        Ok(ExitStatus::Done)
    }

    fn choose(&self, runs: Vec<String>) -> Result<String, Error> {
        let hint = "`kbootstrap runs` lists them";
        let Some(wanted) = &self.run else {
            let none = || Error::new("show the newest run").cause("there are no runs yet").exit(ExitStatus::Usage);
            return runs.into_iter().next().ok_or_else(none);
        };
        let mut fits: Vec<String> = runs.into_iter().filter(|run| run.starts_with(wanted.as_str())).collect();
        match (fits.pop(), fits.len()) {
            (Some(run), 0) => Ok(run),
            (None, _) => {
                let text = wanted.escape_debug();
                Err(Error::new(format!("show run {text}")).cause("no such run").hint(hint).exit(ExitStatus::Usage))
            }
            (Some(_), more) => Err(Error::new(format!("show run {wanted}"))
                .cause(format!("{} runs start with this ID", more + 1))
                .hint(hint)
                .exit(ExitStatus::Usage)),
        }
    }
}
