//! `kbootstrap facts`: what kbootstrap observes on the nodes.

use super::{Format, Inventory, Output, prepare, reach};
use crate::{
    engine::Failure,
    error::ExitStatus,
    gather::{self, Ask, Target},
    model::{spec::node::NodeSpec, state::observe::Observation},
    ui::{self, json::facts::Document},
};

/// Show operating system, hardware, network and Kubernetes state of the nodes
///
/// Nothing is changed. It also shows each node's clock offset, listening ports, and any kbootstrap run that is still active
/// there. The exit status is 4 if a node can't be reached.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: kbootstrap facts --node cp1")]
pub struct Facts {
    #[command(flatten)]
    inventory: Inventory,

    /// Show only this node; can be repeated
    #[arg(long, value_name = "NAME", value_hint = clap::ValueHint::Hostname)]
    node: Vec<String>,

    /// Accept and record unknown SSH host keys; changed keys are always refused
    #[arg(long, help_heading = "Cluster options")]
    accept_new_host_keys: bool,
}

impl Facts {
    /// Observes the nodes and prints their facts.
    ///
    /// # Errors
    /// The inventory can't be used, or has no such node.
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let spec = self.inventory.spec()?;
        let nodes = prepare::nodes(&spec, &self.node, &self.inventory)?;
        let password = prepare::sudo_password(&spec, &self.inventory)?;
        let target = |node: &&NodeSpec| Target {
            name: node.name.clone(),
            ssh: reach::target(node, self.accept_new_host_keys, password.as_ref()),
            ask: Ask::facts(),
            keep: false,
        };
        let targets = nodes.iter().map(target).collect();
        let gathered = gather::observe(reach::connector(), targets).await;
        let seen = || nodes.iter().map(|node| (*node, &gathered[&node.name].observation));
        match output.format() {
            Format::Human => output.result(&ui::facts(seen(), output.paint()))?,
            Format::Json => output.document(&Document::of(seen()))?,
        }
        let unknown = seen().any(|(_, observation)| matches!(observation, Observation::Unknown { .. }));
        Ok(if unknown { ExitStatus::Partial } else { ExitStatus::Done })
    }
}
