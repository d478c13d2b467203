//! `k0sctl.yaml`.

use std::collections::BTreeMap;

use super::value::{self, Mapping, Value};
use super::{RUNS_PODS, add_jump_key, jump_host, note_rest, take, take_mapping, take_port};
use crate::inventory::new::{Login, NewInventory, NewMachine};
use crate::model::value::invalid::Invalid;

const CONTROLLERS: [&str; 3] = ["controller", "controller+worker", "single"];

type Variables = BTreeMap<String, String>;

/// Reads the cluster's name and its hosts.
pub fn read(text: &str, variables: &Variables) -> Result<NewInventory, Invalid> {
    let mut new = NewInventory::default();
    let mut cluster = None;
    for (document, number) in value::documents(text)?.into_iter().zip(1_usize..) {
        let mut document = value::keys(document).unwrap_or_default();
        let has_hosts = document.get("spec").is_some_and(|spec| spec.get("hosts").is_some());
        match take(&mut document, "kind").as_deref() {
            _ if has_hosts && cluster.is_none() => cluster = Some(document),
            kind => new.note(format!("document {number} ({}) was not imported", kind.unwrap_or("without a kind"))),
        }
    }
    let mut file = cluster.unwrap_or_default();
    file.shift_remove("apiVersion");
    let (mut metadata, mut spec) = (take_mapping(&mut file, "metadata"), take_mapping(&mut file, "spec"));
    let Some(Value::Sequence(hosts)) = spec.shift_remove("hosts") else {
        return Err(Invalid::new("it has no list `spec.hosts`").hint("pass the file that `k0sctl apply` uses"));
    };
    substitute_in(&mut metadata, &["name"], variables, &mut new);
    new.name = take(&mut metadata, "name");
    for (host, number) in hosts.into_iter().zip(1_usize..) {
        match host {
            Value::Mapping(host) => machine(host, variables, &mut new),
            _ => new.note(format!("entry {number} of spec.hosts was not imported: it has no keys")),
        }
    }
    for (place, rest) in [("spec.", spec), ("metadata.", metadata), ("", file)] {
        note_rest(&mut new, place, &rest);
    }
    Ok(new)
}

fn machine(mut host: Mapping, variables: &Variables, new: &mut NewInventory) {
    substitute_in(&mut host, &["role", "hostname", "privateAddress"], variables, new);
    let role = take(&mut host, "role").unwrap_or_default();
    if role == "controller+worker" {
        new.note(RUNS_PODS.to_owned());
    }
    let protocol = if host.contains_key("ssh") { "ssh" } else { "openSSH" };
    let mut ssh = take_mapping(&mut host, protocol);
    let mut bastion = take_mapping(&mut ssh, "bastion");
    let (address, mut login) = connection(&mut ssh, variables, new);
    if let (Some(address), there) = connection(&mut bastion, variables, new) {
        login.jump = Some(jump_host(there.user, &address, there.port));
        there.key.iter().for_each(|key| add_jump_key(&mut login, key, new));
    }
    new.machines.push(NewMachine {
        name: take(&mut host, "hostname").unwrap_or_default(),
        address: address.unwrap_or_default(),
        // Other roles are reported in the new file.
        role: if CONTROLLERS.contains(&role.as_str()) { "control-plane".to_owned() } else { role },
        zone: None,
        node_ip: take(&mut host, "privateAddress"),
        login,
    });
    note_rest(new, "spec.hosts.ssh.bastion.", &bastion);
    note_rest(new, &format!("spec.hosts.{protocol}."), &ssh);
    note_rest(new, "spec.hosts.", &host);
}

/// Takes the address of a host or its bastion, and how to log in there.
fn connection(ssh: &mut Mapping, variables: &Variables, new: &mut NewInventory) -> (Option<String>, Login) {
    substitute_in(ssh, &["address", "user", "port", "keyPath"], variables, new);
    let (user, port, key) = (take(ssh, "user"), take_port(ssh, "port"), take(ssh, "keyPath"));
    (take(ssh, "address"), Login { user, port, key, ..Login::default() })
}

fn substitute_in(mapping: &mut Mapping, keys: &[&str], variables: &Variables, new: &mut NewInventory) {
    for key in keys {
        if let Some(Value::String(text)) = mapping.get_mut(*key) {
            *text = substitute(text, variables, new);
        }
    }
}

/// Replaces `$NAME`, `${NAME}` and `${NAME:-default}`, as k0sctl does. The home folder becomes `~`, which also fits other users.
fn substitute(text: &str, variables: &Variables, new: &mut NewInventory) -> String {
    let in_home = ["${HOME}/", "$HOME/"].iter().find_map(|home| text.strip_prefix(home));
    let (mut done, mut rest) = in_home.map_or((String::new(), text), |rest| ("~/".to_owned(), rest));
    let name_ends = |text: &str| text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(text.len());
    while let Some((before, after)) = rest.split_once('$') {
        done.push_str(before);
        let (inner, tail) = match after.strip_prefix('{').map(|inner| inner.split_once('}')) {
            Some(Some(parts)) => parts,
            Some(None) => return format!("{done}${after}"),
            None => after.split_at(name_ends(after)),
        };
        let (name, operator) = inner.split_at(name_ends(inner));
        let default = operator.trim_start_matches(':').strip_prefix(['-', '=']);
        let is_known = !name.is_empty() && (operator.is_empty() || default.is_some());
        let value = variables.get(name).filter(|_| is_known);
        match (value.filter(|value| !value.is_empty() || !operator.starts_with(':')), default) {
            (Some(value), _) => {
                new.note(format!("${name} was replaced with its current value"));
                done.push_str(value);
            }
            (None, Some(default)) => done.push_str(default),
            (None, None) => {
                new.note(format!("${name} has no value here, so it was copied as text; replace it"));
                done.push_str(&rest[before.len()..rest.len() - tail.len()]);
            }
        }
        rest = tail;
    }
    done + rest
}
