//! The variables of Ansible that have an equivalent in an inventory, and notes about all others.

use std::cell::Cell;
use std::collections::BTreeMap;

use indexmap::IndexSet;

use crate::inventory::import::value::Value;
use crate::inventory::import::{add_key, go_through};
use crate::inventory::new::{Login, NewInventory, NewMachine};
use crate::inventory::ssh_config::{Arguments, Rules, port, words};
use crate::model::value::invalid::Invalid;

/// How encrypted files and values begin.
pub const VAULT: &str = "$ANSIBLE_VAULT;";
/// The longest value. All hosts of a group get a copy.
const LENGTH: usize = 1024;

// Ansible's SSH plugin prefers the first name of each pair, wherever the two are set.
const ADDRESS: [&str; 2] = ["ansible_ssh_host", "ansible_host"];
const USER: [&str; 2] = ["ansible_ssh_user", "ansible_user"];
const PORT: [&str; 2] = ["ansible_ssh_port", "ansible_port"];
const KEY: [&str; 2] = ["ansible_ssh_private_key_file", "ansible_private_key_file"];
/// In the order of the command line. The variables above come after the first.
const ARGUMENTS: [&str; 3] = ["ansible_ssh_args", "ansible_ssh_common_args", "ansible_ssh_extra_args"];
/// kubespray's IP for other nodes, and the one that they connect to if it's different.
const NODE_IP: [&str; 2] = ["ip", "access_ip"];

/// Settings of kubespray that can't be changed in a running cluster, with their place in the inventory.
const FIXED: [(&str, &str); 4] = [
    ("kube_pods_subnet", "`pod-cidr` under [cluster]"),
    ("kube_service_addresses", "`service-cidr` under [cluster]"),
    ("dns_domain", "`dns-domain` under [cluster]"),
    ("kube_network_plugin", "`kind` under [network]"),
];

/// The variables of one line, group or file.
#[derive(Debug, Default)]
pub struct Vars {
    known: BTreeMap<&'static str, Value>,
    /// Only the names: values can be passwords.
    others: IndexSet<String>,
    /// `None` for the inventory itself.
    file: Option<String>,
    is_noted: Cell<bool>,
}

impl FromIterator<(String, Value)> for Vars {
    fn from_iter<T: IntoIterator<Item = (String, Value)>>(pairs: T) -> Self {
        let mut vars = Self::default();
        pairs.into_iter().for_each(|(name, value)| vars.set(&name, value));
        vars
    }
}

impl Vars {
    pub fn set(&mut self, name: &str, value: Value) {
        match [ADDRESS, USER, PORT, KEY, NODE_IP].into_iter().flatten().chain(ARGUMENTS).find(|known| *known == name) {
            Some(name) => _ = self.known.insert(name, plain(value)),
            None => _ = self.others.insert(name.to_owned()),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.known.is_empty() && self.others.is_empty()
    }

    #[must_use]
    pub fn in_file(self, file: String) -> Self {
        Self { file: Some(file), ..self }
    }

    /// Notes the variables without an equivalent, once. kubespray's files have hundreds, so each file gets one note.
    fn note_others(&self, new: &mut NewInventory) {
        if self.is_noted.replace(true) {
            return;
        }
        let mut listed = Vec::new();
        for name in &self.others {
            match (FIXED.iter().find(|(fixed, _)| fixed == name), &self.file) {
                (Some((_, key)), _) => new.note(format!("{name} was not imported; set {key} before the first `up`")),
                (None, None) => new.note(format!("{name} was not imported")),
                (None, Some(_)) => listed.push(name.as_str()),
            }
        }
        if let Some(file) = self.file.as_ref().filter(|_| !listed.is_empty()) {
            new.note(format!("not imported from {file}: {}", listed.join(", ")));
        }
    }
}

/// A value without the wrapper that `ansible-inventory --list` puts around some texts.
pub fn plain(value: Value) -> Value {
    let Value::Mapping(mapping) = &value else { return value };
    ["__ansible_unsafe", "__ansible_vault"].iter().find_map(|key| mapping.get(*key).cloned()).unwrap_or(value)
}

/// The machine that variables describe, without a name and a role. Later ones override earlier ones.
pub fn machine<'a>(host: &str, layers: impl Iterator<Item = &'a Vars>, new: &mut NewInventory) -> NewMachine {
    let mut vars = Merged { known: BTreeMap::new(), new };
    for layer in layers {
        layer.note_others(vars.new);
        vars.known.extend(layer.known.iter().map(|(name, value)| (*name, value)));
    }
    vars.known.retain(|_, value| **value != Value::Null);
    // The host's name could be another machine. An empty address is reported in the new file.
    let has_address = ADDRESS.iter().any(|name| vars.known.contains_key(name));
    let address = if has_address { vars.either(ADDRESS).unwrap_or_default() } else { host }.to_owned();
    let mut login = Login::default();
    vars.arguments(ARGUMENTS[0], &mut login);
    login.user = login.user.or(vars.either(USER).map(str::to_owned));
    if let Some(text) = vars.either(PORT) {
        let port = port(text).inspect_err(|why| vars.new.note(format!("ansible_port was not imported: {why}")));
        login.port = login.port.or(port.ok());
    }
    vars.either(KEY).into_iter().for_each(|key| add_key(&mut login, key));
    ARGUMENTS[1..].iter().for_each(|name| vars.arguments(name, &mut login));
    let node_ip = vars.text(NODE_IP[0]);
    if vars.text(NODE_IP[1]).is_some_and(|access| access != node_ip.unwrap_or(&address)) {
        vars.new.note("access_ip was not imported: nodes reach each other at their `node-ip`".to_owned());
    }
    NewMachine { node_ip: node_ip.map(str::to_owned), address, login, ..NewMachine::default() }
}

/// The variables of one host.
struct Merged<'a, 'b> {
    known: BTreeMap<&'static str, &'a Value>,
    new: &'b mut NewInventory,
}

impl<'a> Merged<'a, '_> {
    /// The value of a variable. If it can't be used, that becomes a note.
    fn text(&mut self, name: &str) -> Option<&'a str> {
        let value: &'a Value = self.known.get(name)?;
        let why = match value.as_str() {
            None => "it's not a single value",
            Some("") => "it's empty",
            Some(text) if text.starts_with(VAULT) => "it's encrypted with Ansible Vault",
            Some(text) if text.len() > LENGTH => "it's too long",
            Some(text) if text.contains("{{") || text.contains("{%") => "templates aren't evaluated",
            Some(text) => return Some(text),
        };
        let result = if ARGUMENTS.contains(&name) { "; check whether `jump` is missing" } else { "" };
        self.new.note(format!("{name} was not imported: {why}{result}"));
        None
    }

    fn either(&mut self, [first, second]: [&str; 2]) -> Option<&'a str> {
        let Some(value) = self.known.get(first) else { return self.text(second) };
        if self.known.get(second).is_some_and(|other| other != value) {
            self.new.note(format!("where both are set, {first} overrides {second}, as in Ansible"));
        }
        self.text(first)
    }

    /// Adds what the arguments for `ssh` in a variable say, unless the login has it already.
    fn arguments(&mut self, name: &str, login: &mut Login) {
        let Some(text) = self.text(name) else { return };
        let read = words(text, Rules::Shell).and_then(Arguments::read);
        let ported = |read: Arguments| Ok::<_, Invalid>((read.port.as_deref().map(port).transpose()?, read));
        let (port, read) = match read.and_then(ported) {
            Ok(read) => read,
            Err(why) => {
                return self.new.note(format!("{name} was not imported: {why}; check whether `jump` is missing"));
            }
        };
        login.user = login.user.take().or(read.user);
        login.port = login.port.or(port);
        read.keys.iter().for_each(|key| add_key(login, key));
        if let Some(proxy) = read.proxy.filter(|_| login.jump.is_none()) {
            go_through(login, &proxy, name, self.new);
        }
        for other in read.others {
            self.new.note(format!("the option {other} in {name} was not imported"));
        }
    }
}
