//! The output of `terraform output -json`, with a list of machines in the output `nodes`.

use serde_yaml_ng::Mapping;

use super::{note_rest, parse, take, take_port};
use crate::inventory::new::{Login, NewInventory, NewMachine};
use crate::model::invalid::Invalid;

/// Reads the output `nodes`. Other outputs have nothing to do with the cluster's nodes.
pub fn read(text: &str) -> Result<NewInventory, Invalid> {
    let nodes = take(&mut parse(text)?, "nodes").and_then(|mut output: Mapping| take(&mut output, "value"));
    let nodes: Vec<Mapping> = nodes.ok_or_else(|| {
        let why = Invalid::new("it has no output `nodes` with a list of objects");
        why.hint("add `output \"nodes\" { value = [for vm in MY_VMS : { address = vm.IP }] }`, apply it, and pass the result of \
             `terraform output -json`")
    })?;
    let mut new = NewInventory::default();
    for mut node in nodes {
        new.machines.push(NewMachine {
            name: take(&mut node, "name").unwrap_or_default(),
            address: take(&mut node, "address").unwrap_or_default(),
            role: take(&mut node, "role").unwrap_or_default(),
            zone: take(&mut node, "zone"),
            node_ip: take(&mut node, "node_ip"),
            login: Login {
                user: take(&mut node, "user"),
                port: take_port(&mut node, "port"),
                key: take(&mut node, "key"),
                jump: take(&mut node, "jump"),
                ..Login::default()
            },
        });
        note_rest(&mut new, "nodes.", &node);
    }
    Ok(new)
}
