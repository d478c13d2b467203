//! Command lines of `ssh` (ssh(1)), as in a `ProxyCommand` or in Ansible's variables. Nothing is run.

use super::words::{Rules, keyword, words};
use crate::model::connection::access::UserName;
use crate::model::connection::jump::JumpHost;
use crate::model::value::invalid::Invalid;

/// Options without a value that don't change where `ssh` connects to, or as which user.
const SWITCHES: &str = "46AaCKkNnqTtvXxYy";
/// Options with a value.
const WITH_VALUE: &str = "BbcDEeFIiJLlmOoPpQRSWw";
/// What an option or a keyword of `-o` can be for a jump host without changing the way. Host keys are always verified.
const HARMLESS: [&str; 22] = [
    "-c",
    "-e",
    "-m",
    "-S",
    "addkeystoagent",
    "batchmode",
    "checkhostip",
    "compression",
    "connectionattempts",
    "connecttimeout",
    "controlmaster",
    "controlpath",
    "controlpersist",
    "forwardagent",
    "identitiesonly",
    "loglevel",
    "passwordauthentication",
    "preferredauthentications",
    "serveralivecountmax",
    "serveraliveinterval",
    "stricthostkeychecking",
    "tcpkeepalive",
];

/// A jump host, with what a `ProxyCommand` adds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Hop {
    pub to: JumpHost,
    /// Key files, as written.
    pub keys: Vec<String>,
    /// Whether it's reached directly, whatever `~/.ssh/config` says.
    pub direct: bool,
}

impl From<JumpHost> for Hop {
    fn from(to: JumpHost) -> Self {
        Self { to, keys: Vec::new(), direct: false }
    }
}

/// The value of `ProxyJump` or `ProxyCommand`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Proxy {
    Jump(String),
    Command(String),
}

impl Proxy {
    /// The jump hosts in the order of the connection. `expand` replaces tokens such as `%h`.
    ///
    /// # Errors
    /// A jump host is invalid, or the command does something else than `ProxyJump` would.
    pub fn hops(&self, expand: &dyn Fn(&str) -> String) -> Result<Vec<Hop>, Invalid> {
        match self {
            Self::Jump(text) | Self::Command(text) if text.eq_ignore_ascii_case("none") => Ok(Vec::new()),
            Self::Jump(hosts) => {
                expand(hosts).split(',').map(|host| destination(host.trim_ascii()).map(Hop::from)).collect()
            }
            Self::Command(command) => forwards_through(command, expand),
        }
    }
}

/// What the arguments of `ssh` say. As there, the first value of an option counts.
#[derive(Debug, Default)]
pub struct Arguments {
    pub user: Option<String>,
    pub port: Option<String>,
    pub keys: Vec<String>,
    pub proxy: Option<Proxy>,
    /// All other options that have an effect, without their values: `-F`, or a keyword in lower case.
    pub others: Vec<String>,
    /// `-W`
    forward: Option<String>,
    destination: Option<JumpHost>,
    /// What runs on the destination.
    command: Vec<String>,
}

impl Arguments {
    /// Reads the words after `ssh`.
    ///
    /// # Errors
    /// An option has no value, or the destination is invalid.
    pub fn read(words: impl IntoIterator<Item = String>) -> Result<Self, Invalid> {
        let (mut read, mut words) = (Self::default(), words.into_iter());
        while let Some(word) = words.next() {
            let Some(mut flags) = word.strip_prefix('-') else {
                if read.destination.is_some() {
                    read.command = std::iter::once(word).chain(words).collect();
                    break;
                }
                let to = destination(&word)?;
                read.user = read.user.or_else(|| to.user.as_ref().map(ToString::to_string));
                read.port = read.port.or_else(|| to.port.map(|port| port.to_string()));
                read.destination = Some(to);
                continue;
            };
            while let Some(flag) = flags.chars().next() {
                flags = &flags[flag.len_utf8()..];
                if WITH_VALUE.contains(flag) {
                    let value = if flags.is_empty() { words.next() } else { Some(flags.to_owned()) };
                    read.option(flag, value.ok_or_else(|| Invalid::new(format!("`-{flag}` has no value")))?)?;
                    break;
                } else if !SWITCHES.contains(flag) && flag != '-' {
                    read.others.push(format!("-{flag}"));
                }
            }
        }
        Ok(read)
    }

    fn option(&mut self, flag: char, value: String) -> Result<(), Invalid> {
        let (name, value) = match keyword(&value).filter(|_| flag == 'o') {
            Some((name, rest)) if name == "proxycommand" => (name, rest.to_owned()),
            Some((name, rest)) => (name, words(rest, Rules::Ssh)?.join(" ")),
            None => (format!("-{flag}"), value),
        };
        match name.as_str() {
            "-l" | "user" => self.user = self.user.take().or(Some(value)),
            "-p" | "port" => self.port = self.port.take().or(Some(value)),
            "-i" | "identityfile" => self.keys.push(value),
            "-J" | "proxyjump" => self.proxy = self.proxy.take().or(Some(Proxy::Jump(value))),
            "proxycommand" => self.proxy = self.proxy.take().or(Some(Proxy::Command(value))),
            "-W" => self.forward = Some(value),
            "userknownhostsfile" | "globalknownhostsfile" if value == "/dev/null" => {}
            _ => self.others.push(name),
        }
        Ok(())
    }
}

fn destination(text: &str) -> Result<JumpHost, Invalid> {
    text.strip_prefix("ssh://").unwrap_or(text).parse()
}

/// Parses a TCP port.
///
/// # Errors
/// The text isn't a number from 1 to 65535.
pub fn port(text: &str) -> Result<u16, Invalid> {
    let port = text.parse().ok().filter(|port| *port > 0);
    port.ok_or_else(|| Invalid::new(format!("`{}` is not a port", text.escape_debug())))
}

/// The jump hosts of a command such as `ssh -q -W %h:%p bastion` or `ssh bastion nc %h %p`.
fn forwards_through(command: &str, expand: &dyn Fn(&str) -> String) -> Result<Vec<Hop>, Invalid> {
    let quiet = ["2>/dev/null", "2> /dev/null"].iter().find_map(|end| command.strip_suffix(end));
    let command = quiet.unwrap_or(command).replace("${HOME}/", "~/").replace("$HOME/", "~/");
    if command.contains([';', '|', '&', '<', '>', '$', '`', '(']) {
        return Err(Invalid::new("it needs a shell"));
    }
    let mut words = words(&command, Rules::Shell)?.into_iter().skip_while(|word| word == "exec");
    if words.next().is_none_or(|program| !matches!(program.rsplit('/').next(), Some("ssh" | "ssh.exe"))) {
        return Err(Invalid::new("it runs another program than `ssh`"));
    }
    let read = Arguments::read(words.map(|word| expand(&word)))?;
    let [host, port_of_host] = ["%h", "%p"].map(expand);
    let remote: Vec<&str> = read.command.iter().flat_map(|words| words.split(' ')).collect();
    let forwards = match (&read.forward, remote.strip_prefix(&["exec"]).unwrap_or(&remote)) {
        (Some(to), []) => [format!("{host}:{port_of_host}"), format!("[{host}]:{port_of_host}")].contains(to),
        (None, ["nc" | "ncat" | "netcat", options @ .., to, at]) => {
            let is_timeout = |word: &&str| word.trim_start_matches(['-', 'q', 'w']).bytes().all(|b| b.is_ascii_digit());
            *to == host && *at == port_of_host && options.iter().all(is_timeout)
        }
        _ => false,
    };
    let Some(to) = read.destination.filter(|_| forwards) else {
        return Err(Invalid::new("it does something else than `ssh -W %h:%p HOST`"));
    };
    if let Some(other) = read.others.iter().find(|other| !HARMLESS.contains(&other.as_str())) {
        return Err(Invalid::new(format!("it has the option `{}`", other.escape_debug())));
    }
    let mut hops = match &read.proxy {
        Some(Proxy::Command(inner)) if inner != "none" => return Err(Invalid::new("it has another `ProxyCommand`")),
        Some(proxy) => proxy.hops(&str::to_owned)?,
        None => Vec::new(),
    };
    let (user, port) = (read.user.map(UserName::new).transpose()?, read.port.as_deref().map(port).transpose()?);
    let direct = read.proxy.is_some() && hops.is_empty();
    hops.push(Hop { to: JumpHost { user, host: to.host, port }, keys: read.keys, direct });
    Ok(hops)
}
