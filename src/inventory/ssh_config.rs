//! What `~/.ssh/config` says about a host (ssh_config(5)): where it is, and how to log in.
//!
//! Nothing from the file is run. A `ProxyCommand` other than `ssh -W` is an error where it would be needed, and a `Match` that
//! depends on more than host names is skipped with a warning.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use crate::model::access::{HostKeyAlias, UserName};
use crate::model::invalid::Invalid;
use crate::model::jump::JumpHost;
use crate::model::name::Host;
use crate::model::pattern;
use crate::model::ssh::Agent;

/// How deep files may include others, as in OpenSSH.
const DEPTH: usize = 16;

/// The keywords that are read.
const KEYWORDS: [&str; 12] = [
    "hostname",
    "hostkeyalias",
    "user",
    "port",
    "identityfile",
    "certificatefile",
    "identitiesonly",
    "identityagent",
    "userknownhostsfile",
    "revokedhostkeys",
    "proxyjump",
    "proxycommand",
];

/// A value, or why it can't be used. That matters only if the inventory has no value of its own.
type Value<T> = Option<Result<T, Invalid>>;

/// What the file says about one host; `None` and empty lists if nothing.
#[derive(Debug, Default)]
pub struct Said {
    /// `HostName`: the address to connect to.
    pub host: Value<Host>,
    pub host_key_alias: Value<HostKeyAlias>,
    pub user: Value<UserName>,
    pub port: Value<u16>,
    /// `ProxyJump`; an empty list for `none`.
    pub jump: Value<Vec<JumpHost>>,
    /// All `CertificateFile`s, then all `IdentityFile`s.
    pub keys: Vec<PathBuf>,
    /// `IdentitiesOnly`
    pub only_keys: Option<bool>,
    /// `IdentityAgent`
    pub agent: Option<Agent>,
    /// `UserKnownHostsFile`, without files that can't record a key.
    pub known_hosts: Option<Vec<PathBuf>>,
}

/// The file, with those that it includes.
#[derive(Debug, Default)]
pub struct SshConfig {
    home: PathBuf,
    settings: Vec<Setting>,
    /// The lines with a warning.
    skipped: RefCell<BTreeSet<String>>,
}

/// One line that isn't a condition.
#[derive(Debug)]
struct Setting {
    /// `file:line`
    at: String,
    /// In lower case.
    keyword: String,
    values: Vec<String>,
    conditions: Vec<Condition>,
}

/// A condition for the settings below it.
#[derive(Debug, Clone)]
enum Condition {
    /// These patterns mean the name that was asked for.
    Name(Vec<String>),
    /// These patterns mean the `HostName`.
    HostName(Vec<String>),
    /// The `Match` at this `file:line` can't be evaluated.
    Unknown(String),
}

impl SshConfig {
    /// Reads the file in this home folder. As for `ssh`, it may be missing.
    pub fn load(home: &Path) -> Self {
        let mut config = Self { home: home.to_owned(), ..Self::default() };
        config.read(&home.join(".ssh/config"), &[], DEPTH);
        config
    }

    fn read(&mut self, path: &Path, outer: &[Condition], depth: usize) {
        let Ok(text) = fs::read(path) else { return };
        let mut conditions = outer.to_vec();
        for (index, line) in String::from_utf8_lossy(&text).lines().enumerate() {
            let at = format!("{}:{}", path.display(), index + 1);
            let (keyword, values) = split(line);
            match keyword.as_str() {
                "host" => conditions = [outer, &[Condition::Name(values)]].concat(),
                "match" => conditions = [outer, &criteria(&values, &at)[..]].concat(),
                "include" if depth > 0 => {
                    let files: Vec<PathBuf> = values.iter().flat_map(|value| self.included(value)).collect();
                    files.iter().for_each(|file| self.read(file, &conditions, depth - 1));
                }
                known if KEYWORDS.contains(&known) => {
                    self.settings.push(Setting { at, keyword, values, conditions: conditions.clone() });
                }
                _ => {}
            }
        }
    }

    /// The files that an `Include` means, in the order of their names.
    fn included(&self, value: &str) -> Vec<PathBuf> {
        let path = self.home.join(".ssh").join(self.file(value));
        let step = |paths: Vec<PathBuf>, name| paths.iter().flat_map(|folder| entries(folder, name)).collect();
        path.iter().fold(vec![PathBuf::new()], step)
    }

    /// A path with `~`, `%d` or `${HOME}` for the home folder.
    fn file(&self, value: &str) -> PathBuf {
        match ["~/", "%d/", "${HOME}/"].iter().find_map(|home| value.strip_prefix(home)) {
            Some(rest) => self.home.join(rest),
            None => value.into(),
        }
    }

    /// What the file says about a host. As for `ssh`, the first value counts, and key files add up.
    pub fn about(&self, host: &Host) -> Said {
        let name = host.to_string();
        let mut said = Said::default();
        for setting in &self.settings {
            if self.applies(setting, &name, &said) {
                self.take(setting, &name, &mut said);
            }
        }
        // A `ProxyJump` for `Host *` includes the jump host itself.
        if let Some(Ok(jump)) = &mut said.jump {
            jump.retain(|jump| jump.host != *host);
        }
        said
    }

    fn applies(&self, setting: &Setting, name: &str, said: &Said) -> bool {
        let means = |patterns: &[String], host: &str| pattern::means(patterns.iter().map(String::as_bytes), host);
        let host_name = || match &said.host {
            Some(Ok(host)) => host.to_string(),
            _ => name.to_owned(),
        };
        let mut unknown = None;
        for condition in &setting.conditions {
            match condition {
                Condition::Name(patterns) if means(patterns, name) => {}
                Condition::HostName(patterns) if means(patterns, &host_name()) => {}
                Condition::Unknown(at) => unknown = Some(at),
                _ => return false,
            }
        }
        if let Some(at) = unknown
            && self.skipped.borrow_mut().insert(at.clone())
        {
            tracing::warn!("{at}: kbootstrap evaluates only host names, so this `Match` is skipped for {name}");
        }
        unknown.is_none()
    }

    fn take(&self, setting: &Setting, name: &str, said: &mut Said) {
        let Setting { at, keyword, values, .. } = setting;
        let Some(value) = values.first() else { return };
        match keyword.as_str() {
            "hostname" => {
                said.host.get_or_insert_with(|| parse(at, &value.replace("%h", name).to_ascii_lowercase()));
            }
            "hostkeyalias" => {
                said.host_key_alias.get_or_insert_with(|| parse(at, &value.to_ascii_lowercase()));
            }
            "revokedhostkeys" if value != "none" && self.skipped.borrow_mut().insert(at.clone()) => {
                tracing::warn!(
                    "{at}: kbootstrap doesn't read `RevokedHostKeys`; mark those keys with `@revoked` in known_hosts"
                );
            }
            "user" => {
                said.user.get_or_insert_with(|| parse(at, value));
            }
            "port" => {
                let wrong = |_| located(at, &Invalid::new(format!("`{}` is not a port", value.escape_debug())));
                said.port.get_or_insert_with(|| value.parse().map_err(wrong));
            }
            "proxyjump" | "proxycommand" if value == "none" => {
                said.jump.get_or_insert_with(|| Ok(Vec::new()));
            }
            "proxyjump" => {
                let hosts = || value.split(',').map(|host| parse(at, host.trim_start_matches("ssh://"))).collect();
                said.jump.get_or_insert_with(hosts);
            }
            "proxycommand" => {
                let why = format!("{at}: kbootstrap doesn't run the `ProxyCommand` for {name}");
                let hint =
                    "write `ProxyJump HOST` there instead, or set `jump` under [ssh]; `jump = []` connects directly";
                let host = forwards_through(values).ok_or_else(|| Invalid::new(why).hint(hint));
                said.jump.get_or_insert_with(|| Ok(vec![parse(at, host?)?]));
            }
            "identityfile" if value != "none" => said.keys.push(self.file(value)),
            // A certificate must be known before its key is tried.
            "certificatefile" if value != "none" => said.keys.insert(0, self.file(value)),
            "identitiesonly" => {
                said.only_keys.get_or_insert(value == "yes");
            }
            "identityagent" => {
                said.agent.get_or_insert_with(|| self.agent(at, value));
            }
            "userknownhostsfile" => {
                let is_file = |value: &&String| !["none", "/dev/null"].contains(&value.as_str());
                let files = || values.iter().filter(is_file).map(|value| self.file(value)).collect();
                said.known_hosts.get_or_insert_with(files);
            }
            _ => {}
        }
    }

    /// The agent that an `IdentityAgent` names.
    fn agent(&self, at: &str, value: &str) -> Agent {
        let socket = self.file(value);
        match value.trim_matches(['$', '{', '}']) {
            "none" => Agent::Off,
            "SSH_AUTH_SOCK" => Agent::Environment,
            _ if socket.to_string_lossy().contains(['$', '%']) => {
                if self.skipped.borrow_mut().insert(at.to_owned()) {
                    tracing::warn!("{at}: kbootstrap can't expand `{value}`, so it uses the agent at SSH_AUTH_SOCK");
                }
                Agent::Environment
            }
            _ => Agent::Socket(socket),
        }
    }
}

/// The entries of a folder that a name with wildcards means, sorted.
fn entries(folder: &Path, name: &OsStr) -> Vec<PathBuf> {
    let Some(name) = name.to_str().filter(|name| name.contains(['*', '?'])) else { return vec![folder.join(name)] };
    let is_meant = |path: &PathBuf| {
        let found = path.file_name().unwrap_or_default().to_string_lossy();
        !found.starts_with('.') && pattern::matches(name.as_bytes(), &found)
    };
    let mut paths: Vec<PathBuf> =
        fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()).filter(is_meant).collect();
    paths.sort();
    paths
}

/// The jump host of a `ProxyCommand` that does nothing else than `ProxyJump`: `ssh -q -W %h:%p bastion`.
pub(super) fn forwards_through(command: &[String]) -> Option<&str> {
    let words: Vec<&str> = command.iter().map(String::as_str).filter(|word| *word != "-q").collect();
    match words[..] {
        ["ssh", "-W", "%h:%p" | "[%h]:%p", host] | ["ssh", host, "-W", "%h:%p" | "[%h]:%p"] => Some(host),
        _ => None,
    }
}

fn parse<T: FromStr<Err = Invalid>>(at: &str, value: &str) -> Result<T, Invalid> {
    value.parse().map_err(|why| located(at, &why))
}

/// Adds the position of a value to the reason why it can't be used.
fn located(at: &str, why: &Invalid) -> Invalid {
    let hint = why.way_out().unwrap_or("correct it there, or set the value in the inventory");
    Invalid::new(format!("{at}: {}", why.message())).hint(hint)
}

/// The keyword in lower case and its values. Both are empty for comments and empty lines.
pub(super) fn split(line: &str) -> (String, Vec<String>) {
    let line = line.trim();
    let end = line.find(|c: char| c.is_whitespace() || c == '=').unwrap_or(line.len());
    let (keyword, rest) = line.split_at(end);
    let rest = rest.trim_start();
    let values = words(rest.strip_prefix('=').unwrap_or(rest));
    if keyword.starts_with('#') { Default::default() } else { (keyword.to_ascii_lowercase(), values) }
}

/// The words of a text, without quotes and comments.
pub(super) fn words(text: &str) -> Vec<String> {
    let (mut words, mut word, mut quote) = (Vec::new(), None::<String>, None);
    for c in text.chars() {
        match c {
            c if quote == Some(c) => quote = None,
            c if quote.is_some() => word.get_or_insert_default().push(c),
            '"' | '\'' => {
                quote = Some(c);
                word.get_or_insert_default();
            }
            '#' if word.is_none() => break,
            c if c.is_whitespace() => words.extend(word.take()),
            c => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    words
}

/// The conditions of a `Match` line.
fn criteria(words: &[String], at: &str) -> Vec<Condition> {
    let mut words = words.iter();
    let mut conditions = Vec::new();
    while let Some(word) = words.next() {
        let mut patterns = || words.next().into_iter().flat_map(|list| list.split(',')).map(str::to_owned).collect();
        match word.to_ascii_lowercase().as_str() {
            "all" => {}
            "originalhost" => conditions.push(Condition::Name(patterns())),
            "host" => conditions.push(Condition::HostName(patterns())),
            _ => conditions.push(Condition::Unknown(at.to_owned())),
        }
    }
    conditions
}

#[cfg(test)]
mod tests;
