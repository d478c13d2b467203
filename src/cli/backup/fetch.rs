//! `kbootstrap backup fetch`: copies a backup from a control plane to this machine.

use std::path::PathBuf;

use clap::{Args, ValueHint};

use super::{destination, kept, silent};
use crate::{
    backup,
    cli::{Format, Machines, Output},
    engine::Failure,
    error::{Error, ExitStatus},
    model::{
        storage::backup::{Archive, ArchiveName, Kept},
        value::name::NodeName,
    },
    ui,
};

/// Copy a scheduled backup from a control plane to this machine
///
/// Copies the newest good one, unless you pass a NAME (`kbootstrap backup ls` lists them). The archive stays
/// encrypted. Works over SSH only, so the Kubernetes API may be down.
#[derive(Debug, Args)]
#[command(allow_missing_positional = true, after_help = "Example: kbootstrap backup fetch --to /srv/backups")]
pub struct Fetch {
    #[command(flatten)]
    machines: Machines,

    /// Name of the archive; default: the newest good one
    #[arg(value_name = "NAME")]
    name: Option<ArchiveName>,

    /// Copy it from this control plane; default: any that has it
    #[arg(long, value_name = "NODE", value_hint = ValueHint::Hostname)]
    node: Option<NodeName>,

    /// File or folder to write to; in a folder, the archive keeps its name
    #[arg(long, value_name = "PATH", default_value = ".")]
    to: PathBuf,
}

impl Fetch {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let failed = || Error::new("fetch a backup");
        let (seen, all) = kept(&self.machines).await?;
        let asked = all.iter().filter(|(node, _)| self.node.as_ref().is_none_or(|asked| asked == *node));
        let found = asked.filter_map(|(node, kept)| Some((node, self.of(kept)?))).max_by_key(|(_, archive)| archive.at);
        let Some((node, archive)) = found else {
            silent(&seen, output);
            let cause = match &self.name {
                Some(name) => format!("no control plane that answered has {name}"),
                None => "no control plane that answered has a backup".to_owned(),
            };
            return Err(failed().cause(cause).hint("`kbootstrap backup ls` lists all backups").into());
        };
        let path = destination(&self.to, archive.name.as_str(), failed())?;
        let connection = seen.connect(node).await.map_err(|why| failed().node(node).cause(why))?;
        let bar = output.progress();
        backup::fetch(connection.as_ref(), archive, &path, |here, all| bar.show(here, all))
            .await
            .map_err(|why| failed().node(node).cause(why))?;
        bar.end();
        match output.format() {
            Format::Json => output.document(&ui::json::fetched(&path, node, archive))?,
            Format::Human => {
                output.result(&format!("{}\n", path.display()))?;
                let age = backup::age(time::OffsetDateTime::now_utc().unix_timestamp() - archive.at);
                output.say(&format!("Taken {age} ago on {node}."));
            }
        }
        Ok(ExitStatus::Done)
    }

    /// The requested archive, if this control plane has it.
    fn of<'a>(&self, kept: &'a Kept) -> Option<&'a Archive> {
        let name = self.name.as_ref().or(kept.good.as_ref().map(|good| &good.name))?;
        kept.archives.iter().find(|archive| archive.name == *name)
    }
}
