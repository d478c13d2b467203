//! `kbootstrap backup`: etcd, the CAs and the configuration in an encrypted archive on this machine.

mod fetch;
mod ls;
mod schedule;
mod verify;

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use clap::{Args, Subcommand};
use time::{OffsetDateTime, format_description::well_known::Rfc3339, macros::format_description};

use super::{Format, Machines, Output, control_planes::ControlPlanes, terminal::Terminal};
use crate::{
    backup::{self, SUFFIX, Taken},
    engine::{Failure, ca, refuse_in_between},
    error::{Error, ExitStatus},
    model::{
        spec::node::NodeSpec,
        state::{live::Cluster, observe::Observation},
        storage::backup::{AgeRecipient, Kept, Machine},
        value::name::NodeName,
    },
    plan::layout,
    ui,
};

/// Back up the cluster to an encrypted archive on this machine
///
/// The archive contains a snapshot of etcd, the CAs and the configuration. It is encrypted to the age recipients of the
/// inventory and of --recipient, and signed with the key of the cluster's CA. No readable copy stays on this machine or on the
/// nodes. Keep the age key outside of the cluster: without it, the backup can't be opened.
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true, after_help = "Example: kbootstrap backup --to /srv/backups")]
pub struct Backup {
    #[command(subcommand)]
    command: Option<Command>,

    #[command(flatten)]
    take: Take,
}

#[derive(Debug, Subcommand)]
enum Command {
    Verify(verify::Verify),
    Ls(ls::Ls),
    Schedule(schedule::Schedule),
    Fetch(fetch::Fetch),
}

/// The options of `kbootstrap backup` without a subcommand.
#[derive(Debug, Args)]
struct Take {
    #[command(flatten)]
    machines: Machines,

    /// File or folder to write to; in a folder, the file is named CLUSTER-TIME.backup.age
    #[arg(long, value_name = "PATH", default_value = ".")]
    to: PathBuf,

    /// Also encrypt to this age recipient; can be repeated
    #[arg(long, value_name = "AGE1…")]
    recipient: Vec<AgeRecipient>,
}

impl Backup {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        match &self.command {
            Some(Command::Verify(verify)) => verify.run(output),
            Some(Command::Ls(ls)) => ls.run(output).await,
            Some(Command::Schedule(schedule)) => schedule.run(output).await,
            Some(Command::Fetch(fetch)) => fetch.run(output).await,
            None => self.take.run(output).await,
        }
    }
}

impl Take {
    async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let failed = || Error::new("take a backup");
        let now = OffsetDateTime::now_utc();
        let seen = ControlPlanes::look(&self.machines).await?;
        let spec = &seen.spec;
        let mut recipients = spec.backup.recipients.clone();
        recipients.extend(self.recipient.iter().cloned());
        if recipients.is_empty() {
            return Err(failed()
                .cause("a backup contains every key of the cluster, and there is no age recipient to encrypt it to")
                .hint("create a key with age-keygen, then pass --recipient age1… or set [backup] recipients = [\"age1…\"]")
                .exit(ExitStatus::Usage)
                .into());
        }
        let path = destination(&self.to, &format!("{}-{}{SUFFIX}", spec.name, stamp(now)), failed())?;
        let cluster = seen.cluster().await;
        let settled = layout::settled(spec, &cluster, &seen.observations);
        refuse_in_between(&settled, &cluster, &seen.observations)?;
        let etcd = settled.etcd;
        let admin_conf = seen.credentials();
        let live = match cluster {
            Cluster::Live(live) => live,
            Cluster::Absent | Cluster::HalfFormed { .. } => {
                return Err(failed().cause("there is no cluster yet").hint("create it with `kbootstrap up`").into());
            }
            Cluster::Unknown { reason } => {
                let hint = seen.hint("a backup needs an etcd member with a quorum; `kbootstrap status` shows them");
                return Err(failed().cause(reason).hint(hint).into());
            }
        };
        // Any member with a quorum has all committed data. The leader is the busiest, so it is the last choice.
        let member = |node: &NodeSpec| seen.facts(&node.name)?.kubernetes.etcd.as_ref();
        let fit = spec.control_planes().filter_map(|node| Some((node, member(node)?)));
        let fit = fit.filter(|(_, etcd)| etcd.leader.is_some() && etcd.kubeadm_config == Some(true));
        let node = fit.min_by_key(|(_, etcd)| etcd.leads()).map(|(node, _)| node);
        let Some(node) = node else {
            return Err(failed()
                .cause("no etcd member answers and has a quorum")
                .hint("`kbootstrap status` shows the members")
                .into());
        };
        let connection = seen.connect(&node.name).await.map_err(|why| failed().node(&node.name).cause(why))?;
        let trusted = ca::of_cluster(admin_conf);
        let identity = live.identity.as_ref().ok_or_else(|| {
            failed().cause("the cluster has no identity yet").hint("finish the interrupted run first: kbootstrap up")
        })?;
        let taken = Taken {
            cluster: &spec.name,
            id: identity.id,
            kubernetes: spec.kubernetes(),
            node,
            etcd,
            images: &spec.image_repository,
            at: now.format(&Rfc3339).expect("the current time can be formatted"),
            name: format!("{}-{:04x}", stamp(now), rand::random::<u16>()),
            recipients: &recipients,
            control_planes: spec
                .control_planes()
                .map(|node| Machine { name: node.name.clone(), address: node.address.clone() })
                .collect(),
            keys: seen.facts(&node.name).map(|facts| facts.kubernetes.keys()).unwrap_or_default(),
            fixed: spec.stored(),
            ca: &trusted,
        };
        let bar = output.progress();
        let told = |here, all| bar.show(here, all);
        let verified = backup::take(connection.as_ref(), &taken, &path, told)
            .await
            .map_err(|why| failed().node(&node.name).cause(why))?;
        bar.end();
        match output.format() {
            Format::Json => output.document(&ui::json::backup(&verified, true))?,
            Format::Human => {
                output.result(&format!("{}\n", path.display()))?;
                let (node, etcd) = (&verified.manifest.node, &verified.manifest.etcd);
                output.say(&format!(
                    "Taken on {node} at revision {} with {} keys. To check it and your age key:\n  \
                     kbootstrap backup verify {} --identity KEY --ca {}",
                    etcd.revision,
                    etcd.keys,
                    path.display(),
                    self.machines.inventory.display()
                ));
            }
        }
        let operator = Terminal { output, inventory: &self.machines.inventory };
        ca::write_down(&self.machines.inventory, &spec.ca, admin_conf, &operator);
        Ok(ExitStatus::Done)
    }
}

/// The scheduled backups of each control plane. A control plane whose answer can't be parsed counts as one that didn't answer.
async fn kept(machines: &Machines) -> Result<(ControlPlanes, BTreeMap<NodeName, Kept>), Failure> {
    let mut seen = ControlPlanes::look_for(machines, &[backup::kept_read()]).await?;
    let (kept, errors) = seen.kept();
    for (node, error) in errors {
        seen.observations.insert(node, Observation::Unknown { error: error.to_string(), hint: error.hint });
    }
    Ok((seen, kept))
}

/// Prints the control planes that didn't answer. The exit status tells whether there are any.
fn silent(seen: &ControlPlanes, output: &Output) -> ExitStatus {
    let mut ended = ExitStatus::Done;
    for (name, observation) in &seen.observations {
        if let Observation::Unknown { error, .. } = observation {
            output.say(&format!("{name}: {}", ui::indented(error, 2)));
            ended = ExitStatus::Partial;
        }
    }
    output.hint(seen.observations.values());
    ended
}

fn stamp(now: OffsetDateTime) -> String {
    now.format(format_description!("[year][month][day]-[hour][minute][second]"))
        .expect("the current time can be formatted")
}

/// The file to write: `to`, or a file with this name if `to` is a folder. `failed` is the error if it exists, or its folder
/// doesn't.
fn destination(to: &Path, name: &str, failed: Error) -> Result<PathBuf, Error> {
    let path = if to.is_dir() { to.join(name) } else { to.to_owned() };
    let folder = if to.to_string_lossy().ends_with('/') { Some(to) } else { path.parent() };
    if let Some(folder) = folder.filter(|folder| !folder.as_os_str().is_empty() && !folder.is_dir()) {
        let cause = format!("there is no folder {} on this machine", folder.display());
        return Err(failed.cause(cause).hint("create it, or pass another one with --to"));
    }
    if !path.exists() {
        return Ok(path);
    }
    let cause = format!("{} already exists", path.display());
    Err(failed.cause(cause).hint("pass another file with --to, or a folder that exists").exit(ExitStatus::Usage))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn folder_of_the_destination_must_exist() {
        let folder = tempfile::tempdir().unwrap();
        let to = |path: &str| destination(&folder.path().join(path), "named", Error::new("take a backup"));
        assert_eq!(to("").unwrap(), folder.path().join("named"));
        assert_eq!(to("file").unwrap(), folder.path().join("file"));
        assert_eq!(destination(Path::new("no-such-file"), "named", Error::new("")).unwrap(), Path::new("no-such-file"));
        for path in ["missing/", "missing/file"] {
            let error = format!("{:?}", to(path).unwrap_err());
            assert!(error.contains("there is no folder"), "{error}");
        }
    }
}
