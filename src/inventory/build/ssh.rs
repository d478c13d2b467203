//! How to log in to a node, and to the jump hosts on the way.
//!
//! A node's own settings override `[ssh]`, which overrides `~/.ssh/config`, which overrides the defaults.

use std::path::PathBuf;

use crate::diag::toml::{At, Document};
use crate::diag::{Problem, Span};
use crate::inventory::raw;
use crate::inventory::ssh_config::{self, Given, Hop, SshConfig};
use crate::model::connection::access::{Jump, SshSettings, SudoMode};
use crate::model::connection::ssh::Agent;
use crate::model::value::invalid::Invalid;
use crate::model::value::name::Host;

/// How many jump hosts may have a `ProxyJump` of their own, one behind the other. This ends loops.
const DEPTH: usize = 8;

/// What is the same for all nodes.
pub struct Logins<'a> {
    pub document: &'a Document<'a>,
    /// `[ssh]`
    pub shared: &'a raw::Ssh,
    pub config: &'a SshConfig,
    /// The default files.
    pub known_hosts: &'a [PathBuf],
}

impl Logins<'_> {
    /// The host to connect to for this address, and how to log in there.
    pub fn node(&self, address: &At<Host>, own: raw::Ssh) -> (Host, SshSettings) {
        let given = own.or(self.shared);
        let port = given.port.and_then(|port| u16::try_from(port.value).ok());
        let user = given.user.map(|user| user.value);
        let said = self.config.about(&address.value, Given { user: user.as_ref(), port, way: given.jump.is_some() });
        let span = &address.span;
        let default = SshSettings::default();
        let user = user.or_else(|| self.sound(span, said.user)).unwrap_or(default.user);
        let agent = match (given.agent.map(|agent| agent.value), said.agent) {
            (Some(false), _) => Agent::Off,
            // The inventory overrides `IdentityAgent none`.
            (Some(true), Some(Agent::Off)) | (_, None) => default.agent,
            (_, Some(agent)) => agent,
        };
        // Without an explicit mode, sudo depends on the login user.
        let sudo = if user.as_str() == "root" { SudoMode::None } else { SudoMode::Passwordless };
        let mut ssh = SshSettings {
            user,
            port: port.or_else(|| self.sound(span, said.port)).unwrap_or(default.port),
            keys: Vec::new(),
            only_keys: said.only_keys.unwrap_or(default.only_keys),
            agent,
            known_hosts: Vec::new(),
            host_key_alias: self.sound(span, said.host_key_alias),
            sudo: given.sudo.map_or(sudo, |mode| mode.value),
            timeout: given.timeout.map_or(default.timeout, |timeout| timeout.value),
            jump: None,
        };
        let hosts = given.jump.map(|hosts| hosts.into_iter().map(Hop::from).collect());
        let hosts = hosts.or_else(|| self.sound(span, said.jump)).unwrap_or_default();
        let host = self.host(span, &address.value, said.host);
        let expand = |paths| expand(paths, &address.value, &host, &ssh);
        let (keys, known_hosts) = (expand(said.keys), expand(said.known_hosts.unwrap_or_default()));
        // Jump hosts get the inventory's files, but not those that `~/.ssh/config` has for the node.
        ssh.keys = given.keys.clone().unwrap_or_default();
        ssh.known_hosts = given.known_hosts.clone().unwrap_or_default();
        ssh.jump = self.jump(span, hosts, &ssh, DEPTH);
        ssh.keys = given.keys.unwrap_or(keys);
        ssh.known_hosts = given.known_hosts.unwrap_or_else(|| self.with_defaults(known_hosts));
        (host, ssh)
    }

    /// `UserKnownHostsFile` replaces only the first default file, and not even that one if it's `/dev/null`.
    fn with_defaults(&self, own: Vec<PathBuf>) -> Vec<PathBuf> {
        let defaults = self.known_hosts.iter().skip(usize::from(!own.is_empty()));
        own.into_iter().chain(defaults.cloned()).collect()
    }

    /// The last of these jump hosts, which leads to the node, with those before it. What nobody says about a jump host is as for
    /// the node, except for the port.
    fn jump(&self, span: &Span, hosts: Vec<Hop>, node: &SshSettings, depth: usize) -> Option<Box<Jump>> {
        let mut before = None;
        for Hop { to: given, keys, direct } in hosts {
            let way = direct || before.is_some();
            let said = self.config.about(&given.host, Given { user: given.user.as_ref(), port: given.port, way });
            if !way && depth > 0 {
                let hosts = self.sound(span, said.jump).unwrap_or_default();
                before = self.jump(span, hosts, node, depth - 1);
            }
            let mut ssh = SshSettings {
                user: given.user.or_else(|| self.sound(span, said.user)).unwrap_or_else(|| node.user.clone()),
                port: given.port.or_else(|| self.sound(span, said.port)).unwrap_or(22),
                only_keys: said.only_keys.unwrap_or(node.only_keys),
                // The inventory's `agent = false` counts for all machines.
                agent: said.agent.filter(|_| node.agent != Agent::Off).unwrap_or_else(|| node.agent.clone()),
                host_key_alias: self.sound(span, said.host_key_alias),
                sudo: SudoMode::None,
                jump: before,
                ..node.clone()
            };
            let host = self.host(span, &given.host, said.host);
            let keys: Vec<PathBuf> = keys.iter().map(|key| self.config.file(key)).chain(said.keys).collect();
            if !keys.is_empty() {
                ssh.keys = expand(keys, &given.host, &host, &ssh);
            }
            if ssh.known_hosts.is_empty() {
                let own = expand(said.known_hosts.unwrap_or_default(), &given.host, &host, &ssh);
                ssh.known_hosts = self.with_defaults(own);
            }
            before = Some(Box::new(Jump { host, ssh }));
        }
        before
    }

    /// The host to connect to for a name. Without a `HostName`, `ssh` looks up the name in lower case.
    fn host(&self, span: &Span, name: &Host, said: Option<Result<Host, Invalid>>) -> Host {
        let unknown = |_| {
            Invalid::new(format!("`{name}` is not an IP or a DNS name, and ~/.ssh/config has no `HostName` for it"))
                .hint(format!("write the machine's address, or add `Host {name}` with a `HostName` there"))
        };
        let host = said.unwrap_or_else(|| name.to_string().to_ascii_lowercase().parse().map_err(unknown));
        self.sound(span, Some(host)).unwrap_or_else(|| name.clone())
    }

    /// A value from `~/.ssh/config`. If it can't be used, that is a problem of the node's address.
    fn sound<T>(&self, address: &Span, said: Option<Result<T, Invalid>>) -> Option<T> {
        match said? {
            Ok(value) => Some(value),
            Err(why) => {
                self.document.push(Problem::at(address.clone(), why.message()).maybe_hint(why.way_out()));
                None
            }
        }
    }
}

/// Replaces the tokens of ssh_config(5) that depend on the connection.
fn expand(paths: Vec<PathBuf>, name: &Host, host: &Host, ssh: &SshSettings) -> Vec<PathBuf> {
    let alias = ssh.host_key_alias.as_ref().map_or_else(|| name.to_string(), ToString::to_string);
    let [host, name, port] = [host.to_string(), name.to_string(), ssh.port.to_string()];
    let tokens = [('h', &*host), ('k', &*alias), ('n', &*name), ('p', &*port), ('r', ssh.user.as_str())];
    paths.iter().map(|path| ssh_config::expand(&path.to_string_lossy(), &tokens).into()).collect()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// The login of a node `cp1` with these inventory tables and this `~/.ssh/config`, or the problems.
    fn login(config: &str, shared: &str, own: &str) -> Result<(Host, SshSettings), String> {
        let home = tempfile::tempdir().unwrap();
        fs::create_dir(home.path().join(".ssh")).unwrap();
        fs::write(home.path().join(".ssh/config"), config).unwrap();
        let text = format!(
            "[cluster]\nname = \"lab\"\nkubernetes = \"1.30.14\"\n[ssh]\n{shared}\n[[node]]\nname = \"cp1\"\n\
             role = \"control-plane\"\naddress = \"cp1\"\nnode-ip = \"10.0.0.1\"\nssh = {{ {own} }}\n"
        );
        let places = crate::inventory::Places { home: Some(home.path().into()), ..Default::default() };
        let mut spec = crate::inventory::parse("x.toml", &text, &places).map_err(|problems| problems.render(false))?;
        let node = spec.nodes.remove(0);
        Ok((node.host, node.ssh))
    }

    /// The connection as `user@host:port`, from the first jump host to the node.
    fn route(config: &str, shared: &str, own: &str) -> String {
        let (host, ssh) = login(config, shared, own).unwrap();
        let mut route = format!("{}@{host}:{}", ssh.user, ssh.port);
        let mut jump = ssh.jump;
        while let Some(before) = jump {
            route = format!("{}@{}:{} {route}", before.ssh.user, before.host, before.ssh.port);
            jump = before.ssh.jump;
        }
        route
    }

    #[test]
    fn jump_hosts_keep_their_order_and_inherit_the_user() {
        let shared = "user = \"me\"\nport = 23\njump = [\"you@outer:2222\", \"inner\"]";
        assert_eq!(route("", shared, ""), "you@outer:2222 me@inner:22 me@cp1:23");
        assert_eq!(route("", shared, "jump = []"), "me@cp1:23");
    }

    #[test]
    fn the_inventory_overrides_the_ssh_config() {
        let config = "Host cp1\nHostName 10.0.0.9\nUser admin\nPort 24\nProxyJump bastion\nIdentityFile /key";
        assert_eq!(route(config, "", ""), "admin@bastion:22 admin@10.0.0.9:24");
        assert_eq!(route(config, "user = \"me\"\njump = \"other\"", "port = 25"), "me@other:22 me@10.0.0.9:25");
        assert_eq!(login(config, "", "").unwrap().1.keys, [PathBuf::from("/key")]);
        assert!(login(config, "key = []", "").unwrap().1.keys.is_empty());
        let known_hosts = |shared: &str| login("UserKnownHostsFile /mine", shared, "").unwrap().1.known_hosts;
        assert_eq!(known_hosts(""), ["/mine", "/etc/ssh/ssh_known_hosts"].map(PathBuf::from));
        assert_eq!(known_hosts("known-hosts = \"/ours\""), [PathBuf::from("/ours")]);
    }

    #[test]
    fn the_ssh_config_names_the_agent_unless_the_inventory_wants_none() {
        let config = "Host cp1\nIdentityAgent \"/run/my agent\"\nHost bastion\nIdentityAgent none";
        let agents = |shared: &str| {
            let ssh = login(config, &format!("jump = \"bastion\"\n{shared}"), "").unwrap().1;
            (ssh.agent, ssh.jump.unwrap().ssh.agent)
        };
        assert_eq!(agents(""), (Agent::Socket("/run/my agent".into()), Agent::Off));
        assert_eq!(agents("agent = false"), (Agent::Off, Agent::Off));
        let agent = |config: &str| login(config, "agent = true", "").unwrap().1.agent;
        assert_eq!(agent("IdentityAgent none"), Agent::Environment);
        assert_eq!(agent("IdentityAgent $HOME/agent"), Agent::Environment);
    }

    #[test]
    fn new_host_keys_are_recorded_even_if_ssh_records_none() {
        for none in ["/dev/null", "none"] {
            let files = login(&format!("UserKnownHostsFile {none}"), "", "").unwrap().1.known_hosts;
            assert!(files.len() == 2 && files[0].ends_with(".ssh/known_hosts"), "{none}: {files:?}");
        }
    }

    #[test]
    fn the_ssh_config_counts_for_jump_hosts_too() {
        let config =
            "Host bastion\nHostName 192.0.2.1\nUser jump\nProxyJump outer\nIdentityFile /jump\nHost outer\nPort 26";
        assert_eq!(route(config, "jump = \"bastion\"", ""), "root@outer:26 jump@192.0.2.1:22 root@cp1:22");
        let ssh = login(config, "jump = \"bastion\"\nkey = \"/key\"", "").unwrap().1;
        assert_eq!(ssh.keys, [PathBuf::from("/key")]);
        assert_eq!(ssh.jump.unwrap().ssh.keys, [PathBuf::from("/jump")]);
    }

    #[test]
    fn files_in_the_ssh_config_belong_to_their_host() {
        let config = "Host cp1\nHostName 10.0.0.9\nIdentityFile /%r@%n%%\nUserKnownHostsFile /%h:%p\nProxyJump bastion";
        let ssh = login(config, "user = \"me\"", "").unwrap().1;
        assert_eq!(
            [&ssh.keys[0], &ssh.known_hosts[0]].map(|path| path.to_str().unwrap()),
            ["/me@cp1%", "/10.0.0.9:22"]
        );
        let bastion = ssh.jump.unwrap().ssh;
        assert!(bastion.keys.is_empty() && bastion.known_hosts[0].ends_with(".ssh/known_hosts"), "{bastion:?}");
    }

    #[test]
    fn a_loop_of_jump_hosts_ends() {
        assert_eq!(route("Host *\nProxyJump bastion", "", ""), "root@bastion:22 root@cp1:22");
        assert!(login("Host a\nProxyJump b\nHost b\nProxyJump a", "jump = \"a\"", "").is_ok());
    }

    #[test]
    fn the_key_in_a_proxy_command_is_for_the_jump_host() {
        let ssh = login("ProxyCommand ssh -i /gate -W %h:%p gate", "key = \"/node\"", "").unwrap().1;
        assert_eq!((ssh.keys, ssh.jump.unwrap().ssh.keys), (vec!["/node".into()], vec!["/gate".into()]));
    }

    #[test]
    fn a_host_key_alias_belongs_to_one_host() {
        let ssh =
            login("Host cp1\nHostKeyAlias Compute.1\nUserKnownHostsFile /%k\nProxyJump bastion", "", "").unwrap().1;
        assert_eq!((ssh.host_key_alias.unwrap().as_str(), &ssh.known_hosts[0]), ("compute.1", &"/compute.1".into()));
        assert_eq!(ssh.jump.unwrap().ssh.host_key_alias, None);
        for alias in ["*", "a,b", "@revoked", "../x"] {
            let why = login(&format!("HostKeyAlias {alias}"), "", "").unwrap_err();
            assert!(why.contains("can't be used as a `HostKeyAlias`"), "{why}");
        }
    }
}
