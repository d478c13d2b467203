//! Ansible inventories with kubespray's groups, as INI or YAML.

use std::collections::BTreeMap;
use std::net::IpAddr;

use serde_yaml_ng::{Mapping, Value};

use super::{RUNS_PODS, jump_host, note_rest, parse, take, take_port};
use crate::inventory::new::{Login, NewInventory, NewMachine};
use crate::inventory::ssh_config::{forwards_through, words};
use crate::model::invalid::Invalid;

/// How deep groups can be nested. It also ends the search if groups contain each other.
const DEPTH: u8 = 8;

/// kubespray's names of the groups, its former ones, and those of many tutorials.
const CONTROL_PLANES: [&str; 5] = ["kube_control_plane", "kube-master", "masters", "master", "control_plane"];
const WORKERS: [&str; 5] = ["kube_node", "kube-node", "workers", "worker", "nodes"];

/// kubespray connects through the host with this name, or in this group.
const BASTION: &str = "bastion";

/// An inventory in either format.
#[derive(Default)]
struct Inventory {
    /// Hosts with their own variables, in the file's order.
    hosts: Vec<(String, Mapping)>,
    groups: BTreeMap<String, Group>,
}

#[derive(Default)]
struct Group {
    hosts: Vec<String>,
    children: Vec<String>,
    vars: Mapping,
}

/// Reads the hosts of the groups `kube_control_plane` and `kube_node`.
pub fn read(text: &str) -> Result<NewInventory, Invalid> {
    let mut all = Inventory::default();
    // An INI file needs groups. In YAML, lines don't begin with a bracket.
    if text.lines().any(|line| line.starts_with('[')) {
        all.add_lines(text);
    } else {
        all.add_children(None, parse(text)?);
    }
    let mut new = NewInventory::default();
    let is_bastion = |host: &str| host == BASTION || all.contains(BASTION, host, DEPTH);
    let jump = all.hosts.iter().find(|(host, _)| is_bastion(host)).map(|(host, own)| {
        let (address, login) = login(host, &mut all.vars(host, own));
        jump_host(login.user, &address, login.port)
    });
    for (host, own) in all.hosts.iter().filter(|(host, _)| !is_bastion(host)) {
        if host.contains('[') {
            let why = Invalid::new(format!("`{}` is a range of hosts", host.escape_debug()));
            return Err(why.hint("import the output of `ansible-inventory --list --yaml` instead"));
        }
        let is_in = |group: &str| all.contains(group, host, DEPTH);
        let role = match (CONTROL_PLANES.into_iter().any(is_in), WORKERS.into_iter().any(is_in)) {
            (true, pods) => {
                if pods {
                    new.note(RUNS_PODS.to_owned());
                }
                "control-plane"
            }
            (false, true) => "worker",
            (false, false) => {
                new.note(format!("{host} was not imported: it's neither in kube_control_plane nor in kube_node"));
                continue;
            }
        };
        if role == "worker" && is_in("etcd") {
            new.note(format!("{host} is in the group etcd, but etcd will run on the control planes"));
        }
        let mut vars = all.vars(host, own);
        let (address, mut login) = login(host, &mut vars);
        login.jump = login.jump.or_else(|| jump.clone());
        new.machines.push(NewMachine {
            name: if host.parse::<IpAddr>().is_ok() { String::new() } else { host.clone() },
            address,
            role: role.to_owned(),
            zone: None,
            node_ip: take(&mut vars, "ip"),
            login,
        });
        note_rest(&mut new, "", &vars);
    }
    if new.machines.is_empty() {
        let why = Invalid::new("it has no hosts in the groups kube_control_plane and kube_node");
        return Err(why.hint("pass an Ansible inventory with kubespray's groups, as INI or YAML"));
    }
    Ok(new)
}

/// Takes the address of a host, and how to log in there. Ansible has two names for most of these variables.
fn login(host: &str, vars: &mut Mapping) -> (String, Login) {
    let mut either = |names: [&str; 2]| names.map(|name| take::<String>(vars, name)).into_iter().flatten().next();
    let address = either(["ansible_host", "ansible_ssh_host"]).unwrap_or_else(|| host.to_owned());
    let user = either(["ansible_user", "ansible_ssh_user"]);
    let key = either(["ansible_ssh_private_key_file", "ansible_private_key_file"]);
    let port = take_port(vars, "ansible_port").or_else(|| take_port(vars, "ansible_ssh_port"));
    // It stays, and becomes a note: it may have other options too.
    let jump = vars.get("ansible_ssh_common_args").and_then(Value::as_str).and_then(jump_in);
    (address, Login { user, port, key, jump, ..Login::default() })
}

/// The jump host in arguments for `ssh`.
fn jump_in(arguments: &str) -> Option<String> {
    let arguments = words(arguments);
    let option = |name: &str| arguments.iter().find_map(|word| word.trim_start_matches("-o").strip_prefix(name));
    let flag = arguments.iter().skip_while(|word| *word != "-J").nth(1).cloned();
    let command = || forwards_through(&words(option("ProxyCommand=")?)).map(str::to_owned);
    flag.or_else(|| option("ProxyJump=").map(str::to_owned)).or_else(command)
}

impl Inventory {
    fn group(&mut self, name: &str) -> &mut Group {
        self.groups.entry(name.to_owned()).or_default()
    }

    /// Adds a host to a group. Its variables can be spread over several groups.
    fn add_host(&mut self, group: &str, mut host: &str, mut vars: Mapping) {
        if let Some((name, port)) = host.split_once(':').filter(|(_, port)| port.parse::<u16>().is_ok()) {
            vars.entry("ansible_port".into()).or_insert(port.into());
            host = name;
        }
        self.group(group).hosts.push(host.to_owned());
        match self.hosts.iter_mut().find(|(name, _)| name == host) {
            Some((_, known)) => known.extend(vars),
            None => self.hosts.push((host.to_owned(), vars)),
        }
    }

    /// Whether a host is in a group or in one of its children.
    fn contains(&self, group: &str, host: &str, depth: u8) -> bool {
        let Some(group) = self.groups.get(group) else { return false };
        let in_child = |child: &String| self.contains(child, host, depth - 1);
        group.hosts.iter().any(|name| name == host) || depth > 0 && group.children.iter().any(in_child)
    }

    /// The variables of a host. As in Ansible, its own override those of its groups, which override those of their parents.
    fn vars(&self, host: &str, own: &Mapping) -> Mapping {
        let has_host = |name: &&String| *name == "all" || self.contains(name, host, DEPTH);
        let mut groups: Vec<&String> = self.groups.keys().filter(has_host).collect();
        groups.sort_by_key(|name| self.level(name, DEPTH));
        groups.into_iter().flat_map(|name| self.groups[name].vars.clone()).chain(own.clone()).collect()
    }

    /// How far a group is below `all`.
    fn level(&self, name: &String, depth: u8) -> u8 {
        if name == "all" || depth == 0 {
            return 0;
        }
        let parents = self.groups.iter().filter(|(_, group)| group.children.contains(name));
        1 + parents.map(|(parent, _)| self.level(parent, depth - 1)).max().unwrap_or(0)
    }

    /// Adds groups in YAML.
    fn add_children(&mut self, parent: Option<&str>, groups: Mapping) {
        for (name, group) in groups {
            let (Some(name), Ok(mut group)) = (name.as_str(), serde_yaml_ng::from_value::<Mapping>(group)) else {
                continue;
            };
            if let Some(parent) = parent {
                self.group(parent).children.push(name.to_owned());
            }
            self.group(name).vars.extend(take::<Mapping>(&mut group, "vars").unwrap_or_default());
            for (host, vars) in take::<Mapping>(&mut group, "hosts").unwrap_or_default() {
                if let Some(host) = host.as_str() {
                    self.add_host(name, host, serde_yaml_ng::from_value(vars).unwrap_or_default());
                }
            }
            self.add_children(Some(name), take(&mut group, "children").unwrap_or_default());
        }
    }

    /// Adds the lines of an INI file.
    fn add_lines(&mut self, text: &str) {
        let (mut group, mut kind) = ("ungrouped", "");
        for line in text.lines().map(str::trim) {
            if let Some(header) = line.strip_prefix('[') {
                let header = header.split(']').next().unwrap_or_default();
                (group, kind) = header.split_once(':').unwrap_or((header, ""));
                continue;
            }
            let words = words(line);
            let mut words = words.iter().map(String::as_str).take_while(|word| !word.starts_with(';'));
            let Some(first) = words.next() else { continue };
            match kind {
                "vars" => self.group(group).vars.extend(variable(line)),
                "children" => self.group(group).children.push(first.to_owned()),
                _ => self.add_host(group, first, words.filter_map(variable).collect()),
            }
        }
    }
}

/// A variable, `name=value`. Quotes and numbers mean the same as in YAML.
fn variable(text: &str) -> Option<(Value, Value)> {
    let (name, value) = text.split_once('=')?;
    let value = value.trim();
    Some((name.trim().into(), serde_yaml_ng::from_str(value).unwrap_or_else(|_| value.into())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_group_decides() {
        let text = "[masters]\ncp1\n[masters:vars]\nansible_user=right\n[site:children]\nmasters\n\
                    [site:vars]\nansible_user=wrong\n[access]\ncp1\n[access:vars]\nansible_port=1\n[all:vars]\nansible_port=2";
        let login = read(text).unwrap().machines.remove(0).login;
        assert_eq!((login.user.as_deref(), login.port), (Some("right"), Some(1)));
    }

    #[test]
    fn hosts_are_written_in_many_ways() {
        let host = |lines: &str| {
            let machine = read(&format!("[master]\n{lines}")).unwrap().machines.remove(0);
            let Login { user, port, jump, .. } = machine.login;
            let jump = jump.map(|jump| format!(" through {jump}")).unwrap_or_default();
            format!("{}={}{jump}", machine.name, jump_host(user, &machine.address, port))
        };
        for (lines, wanted) in [
            ("cp1 ansible_ssh_host=10.0.0.1 ansible_ssh_user=me ansible_ssh_port='23'", "cp1=me@10.0.0.1:23"),
            ("10.0.0.1:23", "=10.0.0.1:23"),
            ("cp1\n[bastion]\nbastion-0 ansible_host=192.0.2.1", "cp1=cp1 through 192.0.2.1"),
            ("cp1 ansible_ssh_common_args='-o ProxyJump=me@b -o User=x'", "cp1=cp1 through me@b"),
            ("cp1\n[all:vars]\nansible_ssh_common_args='-o ProxyCommand=\"ssh -W %h:%p -q b\"'", "cp1=cp1 through b"),
        ] {
            assert_eq!(host(lines), wanted, "{lines}");
        }
    }
}
