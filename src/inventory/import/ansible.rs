//! Ansible inventories with kubespray's groups. Each host becomes a node or a jump host, or gets a note.

mod folders;
mod hosts;
mod ini;
mod inventory;
mod tree;
mod vars;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::Path;

use self::folders::Folder;
use self::inventory::Inventory;
use super::{RUNS_PODS, add_jump_key, jump_host, value};
use crate::inventory::new::{NewInventory, NewMachine};
use crate::model::value::invalid::Invalid;

/// kubespray's names of the groups, its former ones, and those of many tutorials.
const CONTROL_PLANES: [&str; 5] = ["kube_control_plane", "kube-master", "masters", "master", "control_plane"];
const WORKERS: [&str; 6] = ["kube_node", "kube-node", "workers", "worker", "nodes", "node"];

/// kubespray connects through the host with this name, or in this group.
const BASTION: &str = "bastion";

/// Reads the hosts of the groups `kube_control_plane` and `kube_node`. `folder` has the file, if there is one.
pub fn read(text: &str, folder: Option<&Path>) -> Result<NewInventory, Invalid> {
    let (mut all, is_listed) = parse(text)?;
    all.settle()?;
    let mut new = NewInventory { notes: all.notes.drain(..).collect(), ..NewInventory::default() };
    // `ansible-inventory --list` has read the folders already.
    let base = folder.filter(|_| !is_listed);
    let (mut group_vars, mut host_vars) = (Folder::open(base, "group_vars")?, Folder::open(base, "host_vars")?);
    let mut bastion: Option<(&str, NewMachine)> = None;
    let mut bastion_node = None;
    // Most hosts have the same groups.
    let mut known = BTreeMap::new();
    for (name, host) in &all.hosts {
        if !known.contains_key(&host.groups) {
            known.insert(&host.groups, all.groups_of(name, host)?);
        }
        let groups = &known[&host.groups];
        let is_in = |wanted: &[&str]| groups.iter().any(|group| wanted.contains(&all.name(*group)));
        let role = match (is_in(&CONTROL_PLANES), is_in(&WORKERS)) {
            (true, _) => "control-plane",
            (false, true) => "worker",
            (false, false) => "",
        };
        let is_bastion = name == BASTION || is_in(&[BASTION]);
        let is_jump = is_bastion && bastion.is_none();
        if role.is_empty() && !is_jump {
            let why = match is_bastion {
                true => "only the first bastion is used",
                false => "it's neither in kube_control_plane nor in kube_node, or a group such as masters or workers",
            };
            new.note(format!("{name} was not imported: {why}"));
            continue;
        }
        // Ansible's order: groups in the inventory, groups in files, the host in the inventory, the host in files.
        let mut later = Vec::new();
        for group in groups {
            later.extend(group_vars.vars(all.name(*group), &mut new)?);
        }
        later.extend(host.vars.iter().cloned().chain(host_vars.vars(name, &mut new)?));
        let layers = groups.iter().map(|group| &all.groups[*group].vars).chain(later.iter().map(|vars| &**vars));
        let machine = vars::machine(name, layers, &mut new);
        if is_jump {
            bastion = Some((name, machine.clone()));
            bastion_node = Some(new.machines.len()).filter(|_| !role.is_empty());
        }
        match role {
            "" => continue,
            "worker" if is_in(&["etcd"]) => {
                new.note(format!("{name} is in the group etcd, but etcd will run on the control planes"));
            }
            "control-plane" if is_in(&WORKERS) => new.note(RUNS_PODS.to_owned()),
            _ => {}
        }
        let name = if name.parse::<IpAddr>().is_ok() { String::new() } else { name.clone() };
        new.machines.push(NewMachine { name, role: role.to_owned(), ..machine });
    }
    if new.machines.is_empty() {
        let why = Invalid::new("it has no hosts in the groups kube_control_plane and kube_node");
        return Err(why.hint(format!(
            "put the control planes in one of the groups {}, and the workers in one of {}; `[masters:children]` can list \
             your own groups",
            CONTROL_PLANES.join(", "),
            WORKERS.join(", ")
        )));
    }
    if let Some((name, bastion)) = bastion {
        go_through_bastion(&mut new, name, bastion, bastion_node);
    }
    group_vars.note_rest(&mut new);
    host_vars.note_rest(&mut new);
    if folder.is_none() && !is_listed {
        new.note("group_vars/ and host_vars/ are read only if the inventory is passed as a file".to_owned());
    }
    Ok(new)
}

/// The inventory, and whether it's the output of `ansible-inventory --list`.
fn parse(text: &str) -> Result<(Inventory, bool), Invalid> {
    if text.starts_with(vars::VAULT) {
        let hint = "import the output of `ansible-inventory -i FILE --list --ask-vault-pass` instead";
        return Err(Invalid::new("it's encrypted with Ansible Vault").hint(hint));
    }
    let first = text.lines().map(str::trim).find(|line| !line.is_empty() && !line.starts_with(['#', ';']));
    let first = first.unwrap_or_default();
    let is_yaml =
        first.starts_with(['{', '-', '%']) || first.split_whitespace().take(2).any(|word| word.ends_with(':'));
    if !is_yaml {
        return Ok((ini::read(text)?, false));
    }
    let groups = value::mapping(text)?;
    let is_listed = groups.contains_key(tree::META);
    Ok((tree::read(groups)?, is_listed))
}

/// Makes the bastion the jump host of all other machines that have none. `itself` is its index, if it's a node too.
fn go_through_bastion(new: &mut NewInventory, name: &str, bastion: NewMachine, itself: Option<usize>) {
    let NewMachine { address, login, .. } = bastion;
    if address.is_empty() {
        return new.note(format!("{name} was not imported: its address is unknown, so `jump` is missing"));
    }
    let before = login.jump.filter(|jump| !jump.is_empty()).map(|jump| jump + ",").unwrap_or_default();
    let jump = before + &jump_host(login.user, &address, login.port);
    let mut machines = std::mem::take(&mut new.machines);
    let mut is_used = itself.is_some();
    for (at, machine) in machines.iter_mut().enumerate() {
        if Some(at) != itself && machine.login.jump.is_none() {
            is_used = true;
            machine.login.jump = Some(jump.clone());
            login.key.iter().chain(&login.more_keys).for_each(|key| add_jump_key(&mut machine.login, key, new));
        }
    }
    new.machines = machines;
    if !is_used {
        new.note(format!("{name} was not imported: the arguments for ssh say how to reach each node"));
    }
}

#[cfg(test)]
mod tests;
