//! Machines from the files of other tools. Nothing connects here. What has no equivalent becomes a note in the new inventory.

mod ansible;
mod k0sctl;
mod multipass;
mod terraform;
mod vagrant;

use serde::de::{Deserialize, DeserializeOwned};
use serde_yaml_ng::{Deserializer, Mapping, Value};

use super::new::NewInventory;
use crate::diag::Problem;
use crate::model::{invalid::Invalid, mask};
use crate::shell;

/// With these tools, a control plane can also be a normal node.
const RUNS_PODS: &str = "control planes run your pods only if there are no workers";

/// Translates the file of a tool.
///
/// # Errors
/// The tool is unknown, or the text isn't one of its files.
pub fn import(tool: &str, text: &str) -> Result<NewInventory, Invalid> {
    let mut new = match tool {
        "ansible" | "kubespray" => ansible::read(text)?,
        "k0sctl" => k0sctl::read(text)?,
        "terraform" => terraform::read(text)?,
        "multipass" => multipass::read(text)?,
        "vagrant" => vagrant::read(text)?,
        _ => {
            let why = format!("`{}` files can't be imported", tool.escape_debug());
            return Err(Invalid::new(why)
                .hint("use terraform, ansible, k0sctl, vagrant or multipass, or pass the machines' addresses"));
        }
    };
    if new.machines.is_empty() {
        return Err(Invalid::new("it has no machines").hint("create them first"));
    }
    if new.machines.iter().filter_map(|machine| machine.login.key.as_deref()).any(mask::has_private_key) {
        return Err(Invalid::new("it has a private key where the path of its file belongs")
            .hint("save the key in a file, and use that path; inventories are meant for Git"));
    }
    if new.has_roles() {
        add_names(&mut new);
    }
    Ok(new)
}

/// What a text is that was passed as an inventory, if it's YAML, JSON or a file that can be translated.
pub(super) fn recognise(file: &str, text: &str) -> Option<Problem> {
    if let Some(tool) = ["k0sctl", "terraform", "ansible"].into_iter().find(|tool| import(tool, text).is_ok()) {
        let hint = format!("translate it first: kbootstrap init --from {tool} {}", shell::quote(file));
        return Some(Problem::whole(format!("this is a file for {tool}, not for kbootstrap")).hint(hint));
    }
    // An Ansible playbook is a list.
    parse(text).map(drop).ok().or_else(|| serde_yaml_ng::from_str::<Vec<Mapping>>(text).map(drop).ok())?;
    let hint = "the command `init` writes one for your machines";
    Some(Problem::whole("this is YAML or JSON, but inventories are TOML").hint(hint))
}

/// Names the machines that have no name in the file: `cp1`, `w1` and so on.
fn add_names(new: &mut NewInventory) {
    let (mut control_planes, mut workers) = (0, 0);
    for machine in &mut new.machines {
        let (prefix, count) = if machine.role == "worker" { ("w", &mut workers) } else { ("cp", &mut control_planes) };
        *count += 1;
        if machine.name.is_empty() {
            machine.name = format!("{prefix}{count}");
            new.notes.push(format!("{} had no name; its host name will be {}", machine.address, machine.name));
        }
    }
}

/// Reads a mapping from JSON, or from the first document of YAML.
fn parse(text: &str) -> Result<Mapping, Invalid> {
    let first = Deserializer::from_str(text).next().map_or(Ok(Value::Null), Value::deserialize);
    let merged = first.and_then(|mut value| value.apply_merge().map(|()| value));
    match merged.map_err(|why| Invalid::new(why.to_string()))? {
        Value::Mapping(mapping) => Ok(mapping),
        _ => Err(Invalid::new("it has neither JSON nor YAML with keys").hint("pass the tool's output as JSON")),
    }
}

/// A jump host as inventories have it.
fn jump_host(user: Option<String>, host: &str, port: Option<u16>) -> String {
    let user = user.map(|user| user + "@").unwrap_or_default();
    match port {
        Some(port) if host.contains(':') => format!("{user}[{host}]:{port}"),
        Some(port) => format!("{user}{host}:{port}"),
        None => user + host,
    }
}

/// Takes a value out of a mapping. If it has another type, it stays there, and becomes a note.
fn take<T: DeserializeOwned>(from: &mut Mapping, key: &str) -> Option<T> {
    let value = serde_yaml_ng::from_value(from.get(key)?.clone()).ok()?;
    from.shift_remove(key);
    Some(value)
}

/// Takes a port, which templates often turn into a string.
fn take_port(from: &mut Mapping, key: &str) -> Option<u16> {
    let port = from.get(key)?.as_str().and_then(|port| port.parse().ok());
    port.inspect(|_| drop(from.shift_remove(key))).or_else(|| take(from, key))
}

/// Notes everything that was not taken out of a mapping.
fn note_rest(new: &mut NewInventory, place: &str, rest: &Mapping) {
    for key in rest.keys().filter_map(|key| key.as_str()) {
        new.note(format!("{place}{key} was not imported"));
    }
}
