//! `kbootstrap node add`: joins new machines to a running cluster, and adds them to its inventory.

use std::net::IpAddr;

use clap::Args;

use crate::{
    cli::{Machines, Output, changing::Changing, prepare},
    engine::{Failure, workflows::add},
    error::{Error, ExitStatus},
    inventory::NewNode,
    model::{
        spec::{
            cluster::{ClusterSpec, Role},
            label::LabelValue,
            node::NodeSpec,
        },
        value::{
            name::{Host, NodeName},
            net::Families,
        },
    },
};

/// Add machines to the cluster and the inventory
///
/// Changes only the new machines and, if needed, the local API proxy and the firewall of every node. Comments and order of the
/// inventory are kept. You can also add the machines to the inventory yourself, and run `kbootstrap up`.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap node add --name w3 --address 10.0.0.23")]
pub struct Add {
    #[command(flatten)]
    machines: Machines,

    /// Name of the new node; repeat --name and --address to add several
    #[arg(long, value_name = "NAME", required = true)]
    name: Vec<NodeName>,

    /// Its address or host name for SSH
    #[arg(long, value_name = "ADDRESS", required = true, value_parser = Host::or_alias)]
    address: Vec<Host>,

    /// Its node IP, if other nodes don't reach it by --address; for dual-stack, two separated by a comma
    #[arg(long, value_name = "IP")]
    node_ip: Vec<Families<IpAddr>>,

    /// Its role: worker or control-plane
    #[arg(long, value_name = "ROLE", default_value = "worker", value_parser = role)]
    role: Role,

    /// Its failure zone
    #[arg(long, value_name = "ZONE")]
    zone: Option<LabelValue>,

    #[command(flatten)]
    changing: Changing,
}

fn role(text: &str) -> Result<Role, String> {
    match text {
        "worker" => Ok(Role::Worker),
        "control-plane" => Ok(Role::ControlPlane),
        _ => Err("must be worker or control-plane".to_owned()),
    }
}

impl Add {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let home = std::env::home_dir();
        let mut draft = self.machines.inventory.draft()?;
        let before = draft.spec(home.as_deref())?;
        let new = self.new_nodes(&before)?;
        for node in &new {
            draft.add(node)?;
        }
        let spec =
            draft.spec(home.as_deref()).map_err(|why| self.address_taken(&new, &before).unwrap_or(why.into()))?;
        let desired = prepare::means(&spec, &self.machines)?.desired(spec);
        add::Add { names: &self.name, new: &new, draft }
            .run(&self.changing.session(&self.machines, output), desired)
            .await
    }

    /// The most common mistake with a new node. The inventory's own error would point to lines that aren't in the file.
    fn address_taken(&self, new: &[NewNode], spec: &ClusterSpec) -> Option<Failure> {
        let mut given = new.iter().flat_map(|new| {
            let ips = new.node_ips.iter().flat_map(Families::iter).map(|ip| ("--node-ip", Host::Ip(*ip)));
            std::iter::once(("--address", new.address.clone())).chain(ips)
        });
        let has = |node: &NodeSpec, address: &Host| {
            node.address == *address || address.ip().is_some_and(|ip| node.addresses().any(|own| own == ip))
        };
        let (option, address, owner) = given.find_map(|(option, address)| {
            let owner = spec.nodes.iter().find(|node| has(node, &address))?;
            Some((option, address, &owner.name))
        })?;
        let file = self.machines.inventory.display();
        let error = Error::new("add a node")
            .cause(format!("{option} {address} is already used by {owner} in {file}"))
            .hint("pass the address of the new machine")
            .exit(ExitStatus::Usage);
        Some(error.into())
    }

    /// The nodes that aren't in the inventory yet. One that is there with the same role and address comes from an interrupted
    /// run, which continues.
    fn new_nodes(&self, spec: &ClusterSpec) -> Result<Vec<NewNode>, Error> {
        let failed = |name: &NodeName| Error::new(format!("add node {name}")).exit(ExitStatus::Usage);
        if self.name.len() != self.address.len() {
            return Err(Error::new("add nodes")
                .cause(format!("got {} names and {} addresses", self.name.len(), self.address.len()))
                .hint("pass one --address for each --name")
                .exit(ExitStatus::Usage));
        }
        if !self.node_ip.is_empty() && self.node_ip.len() != self.name.len() {
            return Err(Error::new("add nodes")
                .cause(format!("got {} names and {} node IPs", self.name.len(), self.node_ip.len()))
                .hint("pass one --node-ip for each --name, or none")
                .exit(ExitStatus::Usage));
        }
        let mut new = Vec::new();
        for (at, (name, address)) in self.name.iter().zip(&self.address).enumerate() {
            let file = self.machines.inventory.display();
            let node_ips = self.node_ip.get(at);
            match spec.node(name) {
                None if node_ips.is_none() && address.ip().is_none() => {
                    return Err(failed(name)
                        .cause(format!("`{address}` is a name, so the node also needs an IP"))
                        .hint("pass the IP that other nodes reach it by, with --node-ip"));
                }
                None => new.push(NewNode {
                    node_ips: node_ips.cloned(),
                    zone: self.zone.clone(),
                    ..NewNode::new(name.clone(), address.clone(), self.role)
                }),
                Some(there) if there.role != self.role => {
                    return Err(failed(name).cause(format!("{file} lists it as a {}", there.role)).hint(format!(
                        "a node can't change its role: remove it with `kbootstrap node remove`, then add it as a {}",
                        self.role
                    )));
                }
                Some(there) if there.address != *address => {
                    let hint = match spec.is_only_control_plane(there) {
                        true => "choose another name",
                        false => "choose another name, or use `kbootstrap node replace`",
                    };
                    return Err(failed(name)
                        .cause(format!("{file} already has a node with this name, at {}", there.address))
                        .hint(hint));
                }
                Some(there) if node_ips.is_some_and(|ips| *ips != there.node_ips) => {
                    return Err(failed(name)
                        .cause(format!("{file} lists it with node-ip {}", there.node_ips))
                        .hint("change it there, or run the command without --node-ip"));
                }
                Some(_) => {}
            }
        }
        Ok(new)
    }
}
