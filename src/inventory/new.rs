//! The text of a new inventory, with comments for people who see their first one. Pure.

use indexmap::IndexSet;
use toml_edit::{InlineTable, Value};

use crate::model::kubernetes::version::KubeVersion;

/// The content of a new inventory. Values aren't checked here: reading the file reports all problems at once, with their lines.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NewInventory {
    /// The cluster's name, if another tool's file has one.
    pub name: Option<String>,
    pub machines: Vec<NewMachine>,
    /// What to check or to add by hand. Each becomes a comment.
    pub notes: IndexSet<String>,
}

/// One node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NewMachine {
    pub name: String,
    pub address: String,
    pub role: String,
    pub zone: Option<String>,
    /// The IP that other nodes reach it by; `None` if that's its address.
    pub node_ip: Option<String>,
    pub login: Login,
}

/// How to log in to a machine; `None` leaves it to the user's SSH configuration, and then to the inventory's default.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Login {
    pub user: Option<String>,
    pub port: Option<u16>,
    /// A private key file.
    pub key: Option<String>,
    /// Key files to try after that one.
    pub more_keys: IndexSet<String>,
    /// Jump hosts, separated by commas. Empty for a direct connection.
    pub jump: Option<String>,
    /// Whether sudo asks for a password.
    pub sudo_password: bool,
}

/// What most clusters need besides Kubernetes.
const PLATFORM: &str = "
[platform]               # more components: `kbootstrap platform ls`
# metrics-server = true  # for `kubectl top` and autoscaling
# local-storage = true   # volumes on the nodes' own disks
";

impl NewInventory {
    /// Adds a note, once.
    pub fn note(&mut self, note: String) {
        self.notes.insert(note);
    }

    /// Whether any machine has a role.
    pub fn has_roles(&self) -> bool {
        self.machines.iter().any(|machine| !machine.role.is_empty())
    }

    /// The text of the file.
    pub fn text(&self, name: &str, kubernetes: KubeVersion) -> String {
        let shared = Login::shared(&self.machines);
        let mut text = String::from(
            "# A Kubernetes cluster. To apply changes, run `kbootstrap up` again.\n\
             # inventory/full.toml in the kbootstrap repository lists all settings.\n",
        );
        if !self.notes.is_empty() {
            text.push_str("#\n# Please check:\n");
        }
        for note in &self.notes {
            // A comment must be a single line.
            text.push_str(&format!("# - {}\n", note.replace(char::is_control, " ")));
        }
        text.push_str("\n# `up` gives new machines these host names.\nnode = [\n");
        for machine in &self.machines {
            text.push_str(&format!("  {},\n", machine.table(&shared)));
        }
        text.push_str("]\n\n[cluster]\n");
        text.push_str(&line("name", name, "can't be changed later"));
        text.push_str(&line("kubernetes", kubernetes.to_string(), "to upgrade: `kbootstrap upgrade --to latest`"));
        text.push_str("\n[encryption]\n");
        text.push_str(&line("provider", "secretbox", "encrypts Secrets in etcd; can't be turned off"));
        text.push_str(PLATFORM);
        let ssh: Vec<(&str, Value)> = shared.pairs(&Login::default()).collect();
        if !ssh.is_empty() {
            text.push_str("\n[ssh]\n");
        }
        for (key, value) in ssh {
            let needs_sudo = key == "user" && value.as_str() != Some("root") && !shared.sudo_password;
            text.push_str(&line(key, value, if needs_sudo { "needs passwordless sudo" } else { "" }));
        }
        text
    }
}

/// A key with its value, and a comment in its own column.
fn line(key: &str, value: impl Into<Value>, comment: &str) -> String {
    let pair = format!("{key} = {}", value.into());
    if comment.is_empty() { format!("{pair}\n") } else { format!("{pair:<24} # {comment}\n") }
}

/// A single value, or else a list.
fn one_or_more<'a>(values: impl Iterator<Item = &'a str>) -> Value {
    let values: Vec<&str> = values.collect();
    if let [one] = values[..] { one.into() } else { values.into_iter().collect() }
}

impl NewMachine {
    /// Its line in the list of nodes. `shared` is in `[ssh]`.
    fn table(&self, shared: &Login) -> InlineTable {
        let mut table =
            InlineTable::from_iter([("name", &self.name), ("address", &self.address), ("role", &self.role)]);
        table.extend(self.zone.iter().map(|zone| ("zone", zone)));
        table.extend(self.node_ip.iter().filter(|ip| **ip != self.address).map(|ip| ("node-ip", ip)));
        let ssh = InlineTable::from_iter(self.login.pairs(shared));
        if !ssh.is_empty() {
            table.insert("ssh", ssh.into());
        }
        table
    }
}

impl Login {
    /// The settings that all machines have in common.
    fn shared(machines: &[NewMachine]) -> Self {
        let logins = machines.iter().map(|machine| machine.login.clone());
        let common = |shared: Self, other: Self| Self {
            user: shared.user.filter(|user| other.user.as_ref() == Some(user)),
            port: shared.port.filter(|port| other.port == Some(*port)),
            key: shared.key.filter(|key| other.key.as_ref() == Some(key) && other.more_keys == shared.more_keys),
            more_keys: shared.more_keys,
            jump: shared.jump.filter(|jump| other.jump.as_ref() == Some(jump)),
            sudo_password: shared.sudo_password && other.sudo_password,
        };
        logins.reduce(common).unwrap_or_default()
    }

    /// The inventory's keys for these settings, without those that `shared` has. Defaults are written too: otherwise, the
    /// user's SSH configuration could replace them.
    fn pairs(&self, shared: &Self) -> impl Iterator<Item = (&'static str, Value)> {
        let user = self.user.as_deref().filter(|_| shared.user.is_none());
        let port = self.port.filter(|_| shared.port.is_none());
        let key = self.key.as_deref().filter(|_| shared.key.is_none());
        let jump = self.jump.as_deref().filter(|_| shared.jump.is_none());
        let pairs = [
            ("user", user.map(Value::from)),
            ("port", port.map(|port| Value::from(i64::from(port)))),
            ("key", key.map(|key| one_or_more([key].into_iter().chain(self.more_keys.iter().map(String::as_str))))),
            ("jump", jump.map(|jump| one_or_more(jump.split_terminator(',')))),
            ("sudo", (self.sudo_password && !shared.sudo_password).then(|| "password".into())),
        ];
        pairs.into_iter().filter_map(|(key, value)| Some((key, value?)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::inventory::{Places, parse};

    fn machine(name: &str, address: &str, role: &str, user: &str) -> NewMachine {
        let login = Login { user: Some(user.into()), ..Login::default() };
        NewMachine { name: name.into(), address: address.into(), role: role.into(), login, ..NewMachine::default() }
    }

    fn written(machines: Vec<NewMachine>) -> String {
        let text = NewInventory { machines, ..NewInventory::default() }.text("k8s", KubeVersion::new(30, 14));
        let places = Places { home: Some("/home/me".into()), ..Places::default() };
        if let Err(problems) = parse("new.toml", &text, &places) {
            panic!("{}", problems.render(false));
        }
        text
    }

    #[test]
    fn a_first_inventory_is_short_and_valid() {
        let mut machines = vec![
            machine("cp1", "10.0.0.11", "control-plane", "ubuntu"),
            machine("w1", "10.0.0.21", "worker", "ubuntu"),
        ];
        for machine in &mut machines {
            machine.login.key = Some("~/.ssh/id_ed25519".into());
        }
        let wanted = r#"# A Kubernetes cluster. To apply changes, run `kbootstrap up` again.
# inventory/full.toml in the kbootstrap repository lists all settings.

# `up` gives new machines these host names.
node = [
  { name = "cp1", address = "10.0.0.11", role = "control-plane" },
  { name = "w1", address = "10.0.0.21", role = "worker" },
]

[cluster]
name = "k8s"             # can't be changed later
kubernetes = "1.30.14"   # to upgrade: `kbootstrap upgrade --to latest`

[encryption]
provider = "secretbox"   # encrypts Secrets in etcd; can't be turned off

[platform]               # more components: `kbootstrap platform ls`
# metrics-server = true  # for `kubectl top` and autoscaling
# local-storage = true   # volumes on the nodes' own disks

[ssh]
user = "ubuntu"          # needs passwordless sudo
key = "~/.ssh/id_ed25519"
"#;
        assert_eq!(written(machines), wanted);
    }

    #[test]
    fn different_settings_are_written_per_machine() {
        let mut nat = machine("w1", "192.0.2.1", "worker", "admin");
        nat.node_ip = Some("10.0.0.21".into());
        nat.login.port = Some(2222);
        let text = written(vec![machine("cp1", "10.0.0.11", "control-plane", "root"), nat]);
        assert!(text.contains("role = \"control-plane\", ssh = { user = \"root\" } },\n"), "{text}");
        let ssh = "role = \"worker\", node-ip = \"10.0.0.21\", ssh = { user = \"admin\", port = 2222 } },\n";
        assert!(text.contains(ssh) && !text.contains("[ssh]"), "{text}");
    }

    /// Without them, `User` and `Port` in `~/.ssh/config` would win.
    #[test]
    fn given_defaults_are_written() {
        let mut machine = machine("cp1", "10.0.0.11", "control-plane", "root");
        machine.login.port = Some(22);
        let text = written(vec![machine]);
        assert!(text.ends_with("\n[ssh]\nuser = \"root\"\nport = 22\n"), "{text}");
    }

    #[test]
    fn notes_are_comments_whatever_they_contain() {
        let mut new = NewInventory::default();
        new.note("a\nname = \"b\"".into());
        new.note("a\nname = \"b\"".into());
        let text = new.text("k8s", KubeVersion::new(30, 14));
        assert_eq!(text.matches("# - a name = \"b\"\n").count(), 1, "{text}");
    }
}
