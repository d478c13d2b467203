//! `kbootstrap plan`: what `up` would change.

use std::{
    fmt::Write,
    fs::{self, DirBuilder},
    io,
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
};

use clap::Args;

use super::{Format, Machines, Output, prepare};
use crate::{
    engine::{Failure, workflows::up},
    error::{Error, ExitStatus},
    model::run::{
        op::Work,
        plan::{Owner, Plan as Planned},
    },
    ui,
};

/// Show what `up` would change
///
/// Lists every step of every node with its diff, and changes nothing. To run exactly this plan, pass its digest: `kbootstrap up
/// --expect DIGEST`.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap plan --exit-code")]
pub struct Plan {
    #[command(flatten)]
    machines: Machines,

    /// Exit with status 3 if `up` would change anything
    #[arg(long)]
    exit_code: bool,

    /// Write the scripts that `up` would run as root on each node to this new folder, for review
    #[arg(long, value_name = "FOLDER")]
    scripts: Option<PathBuf>,
}

impl Plan {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let desired = prepare::desired_with_manifests(&self.machines)?;
        let plan = up::preview(&desired, &self.machines.inventory).await;
        match output.format() {
            Format::Human => output.result(&ui::plan_tree(&plan, output.paint(), ui::Detail::All))?,
            Format::Json => output.document(&ui::json::plan(&plan))?,
        }
        if let Some(folder) = &self.scripts {
            let count = write_scripts(&plan, folder)
                .map_err(|why| Error::new(format!("write scripts to {}", folder.display())).cause(why))?;
            output.say(&format!("Wrote {count} scripts; {} lists them in order.", folder.join(INDEX).display()));
        }
        if plan.refusals().next().is_some() || plan.rejections() > 0 {
            return Ok(ExitStatus::Failed);
        }
        if !plan.unknown().is_empty() {
            return Ok(ExitStatus::Partial);
        }
        if self.exit_code && plan.has_changes() {
            return Ok(ExitStatus::Pending);
        }
        Ok(ExitStatus::Done)
    }
}

/// The file that says what each script does.
const INDEX: &str = "index.txt";

/// Writes every script of the plan as a node gets it: `cp1/012-packages.install.sh`. Only the user can read them, since files with
/// passwords are part of them. Returns how many there are.
fn write_scripts(plan: &Planned, folder: &Path) -> io::Result<usize> {
    let private = |path: &Path| DirBuilder::new().mode(0o700).create(path);
    private(folder)?;
    let (mut index, mut count) = (String::new(), 0);
    for chain in &plan.chains {
        let Owner::Node(node) = &chain.owner else { continue };
        let ops = chain.items.iter().flat_map(|item| item.verdict.ops().iter().map(move |op| (&item.step, op)));
        let scripts = ops.filter_map(|(step, op)| match &op.work {
            Work::Node { script, .. } => Some((step, op, script)),
            Work::Reboot { .. } | Work::Cluster(_) => None,
        });
        for (number, (step, op, script)) in (1..).zip(scripts) {
            if number == 1 {
                private(&folder.join(node.as_str()))?;
            }
            let name = format!("{node}/{number:03}-{}.sh", step.as_str().replace('/', "-"));
            fs::write(folder.join(&name), script)?;
            writeln!(index, "{name}  {}", op.what.replace('\n', " ")).expect("a String takes all");
            count += 1;
        }
    }
    fs::write(folder.join(INDEX), index)?;
    Ok(count)
}
