//! `kbootstrap node replace`: replaces a node with another machine, or rebuilds it in place.

use std::net::IpAddr;

use clap::{Args, ValueHint};

use super::remove::Options;
use crate::{
    cli::{Machines, Output, changing::Changing, prepare},
    engine::{Failure, workflows::replace},
    error::ExitStatus,
    model::value::{
        name::{Host, NodeName},
        net::Families,
    },
};

/// Replace a node with another machine, or rebuild it in place
///
/// Removes the old node like `node remove`. Then the new machine joins under the same name, at --address or at the old
/// machine's address. Without --address and --dead, the same machine is cleaned and joins again.
#[derive(Debug, Args)]
#[command(allow_missing_positional = true, after_help = "Example: kbootstrap node replace w3 --address 10.0.0.42")]
#[command(mut_arg("plan", |plan| plan.help("Show the plan for the removal without running it")))]
pub struct Replace {
    #[command(flatten)]
    machines: Machines,

    /// Name of the node
    #[arg(value_name = "NAME", value_hint = ValueHint::Hostname)]
    name: NodeName,

    /// Address of the new machine for SSH; default: the old machine's address
    #[arg(long, value_name = "ADDRESS", value_parser = Host::or_alias)]
    address: Option<Host>,

    /// New node IP; for dual-stack, two separated by a comma
    ///
    /// This is the only way to move a node to another subnet or network card: etcd and the kubelet keep the address that they
    /// joined with.
    #[arg(long, value_name = "IP")]
    node_ip: Option<Families<IpAddr>>,

    #[command(flatten)]
    options: Options,

    #[command(flatten)]
    changing: Changing,
}

impl Replace {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let draft = self.machines.inventory.draft()?;
        let spec = draft.spec(std::env::home_dir().as_deref())?;
        let session = self.changing.session(&self.machines, output);
        let replace = replace::Replace {
            name: &self.name,
            address: self.address.as_ref(),
            node_ips: self.node_ip.as_ref(),
            terms: self.options.terms(&spec),
        };
        // A mistyped name is reported before the prompt for sudo's password.
        replace.old_node(&session, &spec)?;
        let means = prepare::means(&spec, &self.machines)?;
        replace.run(&session, &means, spec, draft).await
    }
}
