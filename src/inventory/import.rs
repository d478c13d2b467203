//! Machines from the files of other tools. Nothing connects here. What has no equivalent becomes a note in the new inventory.

mod ansible;
mod k0sctl;
mod multipass;
mod terraform;
mod vagrant;
mod value;

use std::collections::BTreeMap;
use std::path::Path;

use self::value::{Mapping, Value};
use super::new::{Login, NewInventory};
use super::ssh_config::{Proxy, port};
use crate::diag::Problem;
use crate::model::value::{invalid::Invalid, mask, name::Host};
use crate::shell;

/// With these tools, a control plane can also be a normal node.
const RUNS_PODS: &str = "control planes run your pods only if there are no workers";

/// What a tool would read besides its file.
#[derive(Debug, Default)]
pub struct Surroundings<'a> {
    /// Where the file is; `None` for standard input.
    pub folder: Option<&'a Path>,
    /// The environment.
    pub variables: BTreeMap<String, String>,
}

/// Translates the file of a tool.
///
/// # Errors
/// The tool is unknown, or the text isn't one of its files.
pub fn import(tool: &str, text: &str, around: &Surroundings<'_>) -> Result<NewInventory, Invalid> {
    if text.trim().is_empty() {
        return Err(Invalid::new("it's empty").hint("check the file, or the command that should write it"));
    }
    let mut new = match tool {
        "ansible" | "kubespray" => ansible::read(text, around.folder)?,
        "k0sctl" => k0sctl::read(text, &around.variables)?,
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
    let keys = new.machines.iter().flat_map(|machine| machine.login.key.iter().chain(&machine.login.more_keys));
    if keys.chain(&new.notes).any(|key| mask::has_private_key(key)) {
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
    // For Ansible, `name="cp1"` below `[node]` would be a host.
    let has_address = |new: NewInventory| new.machines.iter().any(|machine| Host::or_alias(&machine.address).is_ok());
    let is_for = |tool: &&str| {
        import(tool, text, &Surroundings::default()).is_ok_and(|new| *tool != "ansible" || has_address(new))
    };
    if let Some(tool) = ["k0sctl", "terraform", "ansible"].into_iter().find(is_for) {
        let hint = format!("translate it first: kbootstrap init --from {tool} {}", shell::quote(file));
        return Some(Problem::whole(format!("this is a file for {tool}, not for kbootstrap")).hint(hint));
    }
    match value::documents(text).ok()?.first()? {
        Value::Mapping(_) => {}
        // An Ansible playbook is a list.
        Value::Sequence(items) if items.iter().all(|item| matches!(item, Value::Mapping(_))) => {}
        _ => return None,
    }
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
            new.notes.insert(format!("{} had no name; its host name will be {}", machine.address, machine.name));
        }
    }
}

/// Adds the place of a mistake to its message.
fn within(place: &str, why: &Invalid) -> Invalid {
    let placed = Invalid::new(format!("{place}: {}", why.message()));
    why.way_out().into_iter().fold(placed, Invalid::hint)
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

/// Sets the jump hosts of a `ProxyJump` or `ProxyCommand`, which was found in `place`.
fn go_through(login: &mut Login, proxy: &Proxy, place: &str, new: &mut NewInventory) {
    match proxy.hops(&str::to_owned) {
        Ok(hops) => {
            login.jump = Some(hops.iter().map(|hop| hop.to.to_string()).collect::<Vec<_>>().join(","));
            hops.iter().flat_map(|hop| &hop.keys).for_each(|key| add_jump_key(login, key, new));
        }
        Err(why) => new.note(format!("the proxy in {place} was not imported, so `jump` is missing: {why}")),
    }
}

/// Adds a key file after those that a login has.
fn add_key(login: &mut Login, key: &str) {
    if login.key.get_or_insert_with(|| key.to_owned()) != key {
        login.more_keys.insert(key.to_owned());
    }
}

/// Adds the key of a jump host, which is tried like those of the node. As the only key, it would hide `~/.ssh/id_*`.
fn add_jump_key(login: &mut Login, key: &str, new: &mut NewInventory) {
    match login.key {
        Some(_) => add_key(login, key),
        None => new.note(format!(
            "the jump host's key {key} was not imported: add it to ssh-agent, or list it in `key` with that of the nodes"
        )),
    }
}

/// Takes a value out of a mapping, unless it's empty. If it isn't a single one, it stays there, and becomes a note.
fn take(from: &mut Mapping, key: &str) -> Option<String> {
    let text = from.get(key)?.as_str()?.to_owned();
    from.shift_remove(key);
    Some(text).filter(|text| !text.is_empty())
}

fn take_port(from: &mut Mapping, key: &str) -> Option<u16> {
    port(from.get(key)?.as_str()?).ok().inspect(|_| drop(from.shift_remove(key)))
}

/// Takes a mapping; an empty one if there is none.
fn take_mapping(from: &mut Mapping, key: &str) -> Mapping {
    let is_mapping = matches!(from.get(key), Some(Value::Mapping(_)));
    is_mapping.then(|| value::keys(from.shift_remove(key)?)).flatten().unwrap_or_default()
}

/// Takes a list of single values; an empty one if there is none.
fn take_list(from: &mut Mapping, key: &str) -> Vec<String> {
    let Some(Value::Sequence(items)) = from.get(key) else { return Vec::new() };
    let text = |item: &Value| if *item == Value::Null { Some(String::new()) } else { item.as_str().map(str::to_owned) };
    let texts: Option<Vec<String>> = items.iter().map(text).collect();
    texts.inspect(|_| drop(from.shift_remove(key))).unwrap_or_default()
}

/// Notes everything that has a value and was not taken out of a mapping.
fn note_rest(new: &mut NewInventory, place: &str, rest: &Mapping) {
    for (key, _) in rest.iter().filter(|(_, value)| **value != Value::Null && value.as_str() != Some("")) {
        new.note(format!("{place}{key} was not imported"));
    }
}
