//! `k0sctl.yaml`.

use serde_yaml_ng::Mapping;

use super::{RUNS_PODS, jump_host, note_rest, parse, take};
use crate::inventory::new::{Login, NewInventory, NewMachine};
use crate::model::invalid::Invalid;

const CONTROLLERS: [&str; 3] = ["controller", "controller+worker", "single"];

/// Reads the cluster's name and its hosts.
pub fn read(text: &str) -> Result<NewInventory, Invalid> {
    let mut file = parse(text)?;
    let mut metadata: Mapping = take(&mut file, "metadata").unwrap_or_default();
    let mut spec: Mapping = take(&mut file, "spec").unwrap_or_default();
    let hosts: Vec<Mapping> = take(&mut spec, "hosts")
        .ok_or_else(|| Invalid::new("it has no list `spec.hosts`").hint("pass the file that `k0sctl apply` uses"))?;
    let mut new = NewInventory { name: take(&mut metadata, "name"), ..NewInventory::default() };
    for mut host in hosts {
        let role: String = take(&mut host, "role").unwrap_or_default();
        if role == "controller+worker" {
            new.note(RUNS_PODS.to_owned());
        }
        let ssh = take(&mut host, "ssh").or_else(|| take(&mut host, "openSSH"));
        let mut ssh: Mapping = ssh.unwrap_or_default();
        let mut bastion: Mapping = take(&mut ssh, "bastion").unwrap_or_default();
        let jump = take::<String>(&mut bastion, "address")
            .map(|host| jump_host(take(&mut bastion, "user"), &host, take(&mut bastion, "port")));
        note_rest(&mut new, "spec.hosts.ssh.bastion.", &bastion);
        new.machines.push(NewMachine {
            name: take(&mut host, "hostname").unwrap_or_default(),
            address: take(&mut ssh, "address").unwrap_or_default(),
            // Other roles are reported in the new file.
            role: if CONTROLLERS.contains(&role.as_str()) { "control-plane".to_owned() } else { role },
            zone: None,
            node_ip: take(&mut host, "privateAddress"),
            login: Login {
                user: take(&mut ssh, "user"),
                port: take(&mut ssh, "port"),
                key: take(&mut ssh, "keyPath"),
                jump,
                ..Login::default()
            },
        });
        note_rest(&mut new, "spec.hosts.ssh.", &ssh);
        note_rest(&mut new, "spec.hosts.", &host);
    }
    note_rest(&mut new, "spec.", &spec);
    Ok(new)
}
