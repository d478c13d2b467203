//! `kbootstrap volume`: lists, takes and restores backups of volumes.

use clap::{Args, Subcommand, ValueHint};
use futures::{StreamExt, stream};

use super::{
    Format, Machines, Output, changing::Changing, control_planes::Access, inventory::InventoryOption, prepare, reach,
};
use crate::{
    backup,
    engine::{Failure, workflows::volumes},
    error::{Error, ExitStatus},
    model::{
        spec::node::NodeSpec,
        storage::volume::Claim,
        value::{hex::Hex, name::NodeName, words::counted},
    },
    plan::volumes::Wanted,
    ui,
};

/// List, take and restore backups of volumes
///
/// With [backup.volumes] in the inventory, each node saves its volumes of the component `local-storage` to S3.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap volume restore shop/data-db-0")]
pub struct Volume {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    #[command(alias = "list")]
    Ls(Ls),
    Backup(Backup),
    Restore(Restore),
}

/// List claims with their newest backups, also of those that were deleted
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap volume ls shop/data-db-0")]
struct Ls {
    #[command(flatten)]
    inventory: InventoryOption,

    /// List all backups of this claim: NAMESPACE/NAME
    claim: Option<Claim>,
}

/// Back up all volumes now, and wait for that
///
/// Ctrl-C doesn't stop it on the nodes. The exit status is 4 if it fails on a node, or a node can't be reached.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap volume backup --on w1")]
struct Backup {
    #[command(flatten)]
    inventory: InventoryOption,

    /// Only on these nodes, separated by commas
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_hint = ValueHint::Hostname)]
    on: Vec<String>,
}

/// Restore volumes from their backups
///
/// Without claims, it restores the volumes whose folder or node is gone. A claim that you name gets its newest backup, and its
/// current data is moved aside; no pod may use it. If that claim doesn't exist, a volume waits until you create it. If it's
/// interrupted, run it again. The exit status is 4 if a volume is left without its data.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap volume restore shop/data-db-0 --snapshot 4bba301e")]
struct Restore {
    #[command(flatten)]
    inventory: InventoryOption,

    /// Claims, as NAMESPACE/NAME
    claims: Vec<Claim>,

    /// The backup to restore, from `kbootstrap volume ls CLAIM`
    #[arg(long, value_name = "ID", requires = "claims")]
    snapshot: Option<Hex<4>>,

    /// The node for volumes that have none; default: their last one, or else one that accepts pods
    #[arg(long, value_name = "NAME", value_hint = ValueHint::Hostname)]
    to: Option<NodeName>,

    #[command(flatten)]
    changing: Changing,
}

/// How many nodes upload at the same time.
const AT_ONCE: usize = 16;

impl Volume {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        match &self.command {
            Command::Ls(ls) => ls.run(output).await,
            Command::Backup(backup) => backup.run(output).await,
            Command::Restore(restore) => restore.run(output).await,
        }
    }
}

fn with_backups(inventory: &InventoryOption) -> Result<Machines, Failure> {
    let machines = Machines::from(inventory.clone());
    if machines.inventory.spec()?.backup.volumes.is_some() {
        return Ok(machines);
    }
    Err(Error::new("use backups of volumes")
        .cause(format!("{} has no [backup.volumes]", machines.inventory.display()))
        .hint("add it with `password-file = \"volumes.key\"`, a file that `openssl rand -hex 32` fills. Then run `kbootstrap up`")
        .exit(ExitStatus::Usage)
        .into())
}

impl Ls {
    async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let mut desired = prepare::desired(&with_backups(&self.inventory)?)?;
        let (claims, snapshots) = volumes::list(&mut desired).await?;
        let mut rows = ui::volume_rows(&desired.spec, &claims, &snapshots);
        if let Some(claim) = &self.claim {
            rows.retain(|row| row.claim == claim);
            if rows.is_empty() {
                let error = Error::new(format!("find {claim}")).cause("there is no such claim, and no backup of one");
                return Err(error.hint("`kbootstrap volume ls` lists them").into());
            }
        }
        match (output.format(), &self.claim) {
            (Format::Json, _) => output.document(&ui::json::volumes(&rows))?,
            (Format::Human, Some(_)) => output.result(&ui::snapshots(rows[0].backups, output.paint()))?,
            (Format::Human, None) => output.result(&ui::volumes(&rows, output.paint()))?,
        }
        Ok(ExitStatus::Done)
    }
}

impl Backup {
    async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let machines = with_backups(&self.inventory)?;
        machines.inventory.for_changes()?;
        let access = Access::new(&machines, reach::connector())?;
        let nodes = prepare::nodes(&access.spec, &self.on, &machines.inventory)?;
        let take = async |node: &NodeSpec| {
            let connection = access.connector.connect(&access.target(node)).await.map_err(|why| why.to_string())?;
            backup::volumes::take(connection.as_ref()).await.map_err(|why| why.to_string())
        };
        output.say(&format!("Backing up the volumes on {}", counted(nodes.len(), "node")));
        let take = &take;
        let mut running =
            stream::iter(nodes).map(|node| async move { (&node.name, take(node).await) }).buffer_unordered(AT_ONCE);
        let mut results = Vec::new();
        while let Some((node, result)) = running.next().await {
            if output.format() == Format::Human {
                let text =
                    result.as_ref().map_or_else(|why| format!("failed: {why}"), |count| format!("{count} saved"));
                output.result(&format!("{node}  {}\n", ui::indented(&text, 2)))?;
            }
            results.push((node, result));
        }
        if output.format() == Format::Json {
            output.document(&ui::json::volume_backup(&results))?;
        }
        Ok(if results.iter().all(|(_, result)| result.is_ok()) { ExitStatus::Done } else { ExitStatus::Partial })
    }
}

impl Restore {
    async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let machines = with_backups(&self.inventory)?;
        let desired = prepare::desired(&machines)?;
        prepare::nodes(&desired.spec, &Vec::from_iter(self.to.as_ref().map(NodeName::to_string)), &machines.inventory)?;
        let wanted = Wanted { claims: self.claims.clone(), snapshot: self.snapshot, to: self.to.clone() };
        volumes::restore(&self.changing.session(&machines, output), desired, &wanted).await
    }
}
