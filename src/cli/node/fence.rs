//! `kbootstrap node fence`: frees the volumes of a node that is powered off.

use clap::{Args, ValueHint};

use crate::{
    cli::{Machines, Output, changing::Changing, prepare},
    engine::{Failure, workflows::fence},
    error::ExitStatus,
    model::value::name::NodeName,
};

/// Move the pods and shared volumes of a node that is powered off
///
/// Kubernetes can't tell a dead node from one that is cut off, so it keeps its StatefulSets' pods and volumes there. This tells
/// it that the node is off. First make sure of that: if the node still runs, its volumes get two writers. Refuses if the node
/// is Ready or accepts the login. The node stays in the cluster and in the inventory.
#[derive(Debug, Args)]
#[command(allow_missing_positional = true, after_help = "Example: kbootstrap node fence w3")]
pub struct Fence {
    #[command(flatten)]
    machines: Machines,

    /// Name of the node
    #[arg(value_name = "NAME", value_hint = ValueHint::Hostname)]
    name: NodeName,

    /// Let the node run pods again, after it has booted
    #[arg(long)]
    undo: bool,

    #[command(flatten)]
    changing: Changing,
}

impl Fence {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let desired = prepare::desired(&self.machines)?;
        prepare::nodes(&desired.spec, &[self.name.to_string()], &self.machines.inventory)?;
        let fence = fence::Fence { name: &self.name, is_off: !self.undo };
        fence.run(&self.changing.session(&self.machines, output), desired).await
    }
}
