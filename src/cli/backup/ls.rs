//! `kbootstrap backup ls`: lists backups in a folder or on the control planes.

use std::path::Path;

use clap::Args;
use time::OffsetDateTime;

use super::{kept, silent};
use crate::{
    backup::SUFFIX,
    cli::{Format, Machines, Output},
    engine::Failure,
    error::{Error, ExitStatus},
    ui::{self, BackupRow},
};

/// List the backups on the control planes, or in a folder on this machine, newest first
///
/// If there is no inventory, it lists the current folder.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap backup ls /srv/backups")]
#[command(mut_arg("inventory", |place| place.value_name("INVENTORY|FOLDER").help("Inventory, or a folder with backups")))]
pub struct Ls {
    #[command(flatten)]
    machines: Machines,
}

impl Ls {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let inventory = &self.machines.inventory;
        let place: &Path = if inventory.is_missing() { Path::new(".") } else { inventory };
        let (mut rows, ended) = match place.is_dir() {
            true => (in_folder(place)?, ExitStatus::Done),
            false => self.on_nodes(output).await?,
        };
        rows.sort_by(|a, b| (b.at, &b.path, &a.node).cmp(&(a.at, &a.path, &b.node)));
        match output.format() {
            Format::Json => output.document(&ui::json::backups(&rows))?,
            Format::Human if rows.is_empty() && place.is_dir() => output.say(&format!(
                "No backups in the folder `{}`. To list those on the control planes, pass an inventory.",
                place.display()
            )),
            Format::Human if rows.is_empty() => output.say("No backups found. To take one: kbootstrap backup"),
            Format::Human => output.result(&ui::backups(&rows))?,
        }
        Ok(ended)
    }

    async fn on_nodes(&self, output: &Output) -> Result<(Vec<BackupRow>, ExitStatus), Failure> {
        let (seen, all) = kept(&self.machines).await?;
        let mut rows = Vec::new();
        for (node, kept) in &all {
            rows.extend(kept.archives.iter().map(|archive| BackupRow {
                at: OffsetDateTime::from_unix_timestamp(archive.at).unwrap_or(OffsetDateTime::UNIX_EPOCH),
                bytes: archive.bytes,
                node: Some(node.to_string()),
                path: archive.name.to_string(),
            }));
        }
        Ok((rows, silent(&seen, output)))
    }
}

fn in_folder(folder: &Path) -> Result<Vec<BackupRow>, Failure> {
    let failed = |why: std::io::Error| Error::new(format!("list {}", folder.display())).cause(why);
    let mut rows = Vec::new();
    for entry in std::fs::read_dir(folder).map_err(failed)? {
        let path = entry.map_err(failed)?.path();
        if !path.to_string_lossy().ends_with(SUFFIX) {
            continue;
        }
        let data = path.metadata().map_err(failed)?;
        let at = data.modified().map_err(failed)?.into();
        rows.push(BackupRow { at, bytes: data.len(), node: None, path: path.display().to_string() });
    }
    Ok(rows)
}
