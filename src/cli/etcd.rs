//! `kbootstrap etcd`: etcd's members and data.

mod alarms;
pub mod convert;
mod defrag;
mod members;
mod recover;

use clap::{Args, Subcommand};

use super::{Output, control_planes::ControlPlanes};
use crate::{
    engine::Failure,
    error::ExitStatus,
    model::state::{believed, facts::EtcdMember, observe::facts},
    ui::EtcdMemberRow,
};

/// Show and maintain etcd
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap etcd members")]
pub struct Etcd {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Members(members::Members),
    Alarms(alarms::Alarms),
    Defrag(defrag::Defrag),
    Recover(recover::Recover),
    Convert(convert::Convert),
}

impl Etcd {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        match &self.command {
            Command::Members(members) => members.run(output).await,
            Command::Alarms(alarms) => alarms.run(output).await,
            Command::Defrag(defrag) => defrag.run(output).await,
            Command::Recover(recover) => recover.run(output).await,
            Command::Convert(convert) => convert.run(output).await,
        }
    }
}

/// Every member that etcd on the control planes knows, with its own answer if it gives one. `None` if etcd answers on no
/// control plane.
fn rows(seen: &ControlPlanes) -> Option<Vec<EtcdMemberRow>> {
    let words: Vec<_> = seen
        .spec
        .nodes
        .iter()
        .filter_map(|node| Some((&node.name, seen.facts(&node.name)?.kubernetes.etcd.as_ref()?)))
        .collect();
    let told = believed::etcd(&seen.spec, None, facts(&seen.observations));
    let row = |member: &EtcdMember| {
        let own = words.iter().find(|(node, etcd)| etcd.member == member.id && node.as_str() == member.name);
        EtcdMemberRow {
            name: member.name.clone(),
            id: member.id.clone(),
            peer: member.peer_urls.join(" "),
            learner: member.learner,
            answers: own.is_some(),
            leader: own.is_some_and(|(_, etcd)| etcd.leads()),
            has_leader: own.is_some_and(|(_, etcd)| etcd.leader.is_some()),
            db_bytes: own.map(|(_, etcd)| etcd.db_bytes),
            db_in_use_bytes: own.map(|(_, etcd)| etcd.db_in_use_bytes),
            version: own.map(|(_, etcd)| etcd.version.clone()),
            alarms: own.map(|(_, etcd)| etcd.alarms.clone()).unwrap_or_default(),
        }
    };
    Some(told.first()?.members.iter().map(row).collect())
}
