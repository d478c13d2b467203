//! What `~/.ssh/config` says about a host (ssh_config(5)): where it is, and how to log in.
//!
//! The result is that of `ssh -G`, but nothing is run and no name is looked up. A line that would need this gets a warning.

mod arguments;
mod read;
mod words;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use indexmap::IndexSet;

pub use self::arguments::{Arguments, Hop, Proxy, port};
use self::read::{Condition, Item, Line, Reader, Section, Sections, Setting};
pub use self::words::{Rules, keyword, words};
use crate::model::connection::access::{HostKeyAlias, UserName};
use crate::model::connection::pattern::{self, Case};
use crate::model::connection::ssh::Agent;
use crate::model::value::invalid::Invalid;
use crate::model::value::name::Host;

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
    /// `ProxyJump` or `ProxyCommand`; an empty list for `none`.
    pub jump: Value<Vec<Hop>>,
    /// All `CertificateFile`s, then all `IdentityFile`s.
    pub keys: Vec<PathBuf>,
    /// `IdentitiesOnly`
    pub only_keys: Option<bool>,
    /// `IdentityAgent`
    pub agent: Option<Agent>,
    /// `UserKnownHostsFile`, without files that can't record a key.
    pub known_hosts: Option<Vec<PathBuf>>,
}

/// What the inventory says about a host. Like the options of `ssh`, this comes before the file.
#[derive(Debug, Default, Clone, Copy)]
pub struct Given<'a> {
    pub user: Option<&'a UserName>,
    pub port: Option<u16>,
    /// Whether it says which jump hosts there are, if any.
    pub way: bool,
}

/// The file, with those that it includes.
#[derive(Debug, Default)]
pub struct SshConfig {
    home: PathBuf,
    sections: Sections,
    has_final: bool,
    /// The first warning about each line.
    warnings: RefCell<BTreeMap<Line, String>>,
}

/// The settings that apply to one host so far.
struct Found<'a> {
    name: &'a str,
    given: Given<'a>,
    /// The first line of each keyword. `ProxyCommand` counts as `ProxyJump`.
    first: BTreeMap<&'static str, &'a Setting>,
    /// Key files add up.
    keys: Vec<&'a Setting>,
    /// In the second pass, the host name after the first one.
    settled: Option<String>,
}

impl SshConfig {
    /// Reads the file in this home folder. As for `ssh`, it may be missing.
    ///
    /// # Errors
    /// The files are too large or too many, or include each other.
    pub fn load(home: &Path) -> Result<Self, Invalid> {
        let (mut reader, mut sections) = (Reader::new(home), Sections::default());
        reader.file(&home.join(".ssh/config"), &mut sections, 0)?;
        Ok(Self::of(reader, sections))
    }

    fn of(reader: Reader, sections: Sections) -> Self {
        let config = Self { home: reader.home, sections, has_final: reader.has_final, ..Self::default() };
        reader.warnings.into_iter().for_each(|(at, why)| config.warn(&at, why));
        config
    }

    fn warn(&self, at: &Line, why: String) {
        self.warnings.borrow_mut().entry(at.clone()).or_insert(why);
    }

    /// The lines that were not followed for the hosts so far, each with the reason.
    pub fn warnings(&self) -> Vec<String> {
        self.warnings.borrow().iter().map(|(at, why)| format!("{at}: {why}")).collect()
    }

    /// A path with `~`, `%d` or `${HOME}` for the home folder.
    pub fn file(&self, value: &str) -> PathBuf {
        in_home(&self.home, value)
    }

    /// What the file says about a host. As for `ssh`, the first value counts, and key files add up.
    pub fn about(&self, host: &Host, given: Given<'_>) -> Said {
        let name = host.to_string();
        let found = self.find(&name, given);
        let mut said = Said {
            host: found.value("hostname", |_| found.host_name().parse()),
            host_key_alias: found.value("hostkeyalias", |alias| alias.to_ascii_lowercase().parse()),
            user: found.value("user", str::parse),
            port: found.value("port", port),
            only_keys: found.word("identitiesonly").map(|word| is_on(&word)),
            agent: found.first.get("identityagent").map(|setting| self.agent(setting)),
            known_hosts: found.first.get("userknownhostsfile").map(|setting| self.files(setting)),
            ..Said::default()
        };
        // A certificate must be known before its key is tried.
        let (certificates, keys): (Vec<&Setting>, Vec<_>) =
            found.keys.iter().copied().partition(|setting| setting.keyword == "certificatefile");
        let files = certificates.into_iter().chain(keys).flat_map(|setting| self.files(setting));
        said.keys = files.collect::<IndexSet<PathBuf>>().into_iter().collect();
        if let Some(setting) = found.first.get("revokedhostkeys").filter(|setting| setting.text != "none") {
            let why = "kbootstrap doesn't read `RevokedHostKeys`; mark those keys with `@revoked` in known_hosts";
            self.warn(&setting.at, why.to_owned());
        }
        let Some(Setting { at, keyword, text }) = found.first.get("proxyjump").filter(|_| !given.way) else {
            return said;
        };
        let expand = |text: &str| found.expand(text);
        let hops = match *keyword {
            "proxyjump" => words(text, Rules::Ssh).and_then(|words| Proxy::Jump(words.concat()).hops(&expand)),
            _ => Proxy::Command(text.clone()).hops(&expand),
        };
        said.jump = Some(match hops {
            // A `ProxyJump` for `Host *` includes the jump host itself.
            Ok(hops) => Ok(hops.into_iter().take_while(|hop| hop.to.host != *host).collect()),
            Err(why) if *keyword == "proxyjump" => Err(located(at, &why)),
            Err(why) => {
                let why = format!("kbootstrap can't follow this `ProxyCommand` for {name}: {why}");
                let hint = "write `ProxyJump HOST` there, or set `jump` under [ssh]; `jump = []` connects directly";
                if !host.is_alias() {
                    // `HostName` and `Port` are meant for the other end of the command. From here, they may be another machine.
                    self.warn(at, format!("{why}. It connects directly, with only the inventory's settings; {hint}"));
                    return Said::default();
                }
                Err(located(at, &Invalid::new(why).hint(hint)))
            }
        });
        said
    }

    /// Goes through the sections once or twice, like `main` in OpenSSH's ssh.c.
    fn find<'a>(&'a self, name: &'a str, given: Given<'a>) -> Found<'a> {
        let mut found = Found { name, given, first: BTreeMap::new(), keys: Vec::new(), settled: None };
        self.collect(&self.sections, &mut found);
        let host = found.host_name();
        let is_canonical = found.word("canonicalizehostname").is_some_and(|word| is_on(&word));
        if is_canonical && host.parse::<std::net::IpAddr>().is_err() {
            let lookups = ["canonicaldomains", "canonicalizepermittedcnames"].map(|keyword| found.first.get(keyword));
            for setting in lookups.into_iter().flatten().filter(|setting| setting.text != "none") {
                let why =
                    format!("kbootstrap doesn't look up other names for {name}; write its full name as `address`");
                self.warn(&setting.at, why);
            }
        }
        if is_canonical || self.has_final {
            let host_name = found.first.get("hostname").copied();
            found.settled = Some(host);
            self.collect(&self.sections, &mut found);
            found.first.retain(|keyword, _| *keyword != "hostname" || host_name.is_some());
        }
        found
    }

    fn collect<'a>(&self, sections: &'a Sections, found: &mut Found<'a>) {
        let name = found.settled.as_deref().unwrap_or(found.name).to_owned();
        for section in sections.about(&name) {
            if !self.applies(section, &name, found) {
                continue;
            }
            for item in &section.items {
                match item {
                    Item::Include(sections) => self.collect(sections, found),
                    Item::Setting(setting) => match setting.keyword {
                        "identityfile" | "certificatefile" => found.keys.push(setting),
                        "proxycommand" => _ = found.first.entry("proxyjump").or_insert(setting),
                        keyword => _ = found.first.entry(keyword).or_insert(setting),
                    },
                }
            }
        }
    }

    fn applies(&self, section: &Section, name: &str, found: &Found<'_>) -> bool {
        let listed = |list: &str, text: &str, case| pattern::means(list.split(',').map(str::as_bytes), text, case);
        let mut unknown = None;
        for (condition, wanted) in &section.conditions {
            let holds = match (condition, found.user()) {
                (Condition::All, _) => true,
                (Condition::SecondPass, _) => found.settled.is_some(),
                (Condition::Host(list), _) => pattern::means(list.iter().map(String::as_bytes), name, Case::Exact),
                (Condition::HostName(list), _) => listed(list, &found.host_name(), Case::Any),
                (Condition::OriginalHost(list), _) => listed(list, found.name, Case::Any),
                (Condition::User(list), Some(user)) => listed(list, &user, Case::Exact),
                // `ssh` would compare the operator's own name, which kbootstrap never logs in with.
                (Condition::User(_), None) => {
                    unknown = Some("Match user");
                    continue;
                }
                (Condition::Unknown(what), _) => {
                    unknown = Some(what.as_str());
                    continue;
                }
            };
            if holds != *wanted {
                return false;
            }
        }
        if let Some(what) = unknown {
            let (what, name) = (what.escape_debug(), found.name);
            self.warn(
                &section.at,
                format!("kbootstrap can't evaluate `{what}`, so this section is skipped for {name}"),
            );
        }
        unknown.is_none()
    }

    /// The files that a line names. The tokens that depend on the connection stay.
    fn files(&self, setting: &Setting) -> Vec<PathBuf> {
        let values = words(&setting.text, Rules::Ssh).unwrap_or_else(|why| {
            self.warn(&setting.at, format!("{why}, so this line is ignored"));
            Vec::new()
        });
        let is_file = |value: &&String| !value.eq_ignore_ascii_case("none") && *value != "/dev/null";
        let file = |value: &String| {
            let rest = in_home(Path::new(""), value).to_string_lossy().replace("%%", "");
            let is_unknown = |after: &str| !after.starts_with(['h', 'k', 'n', 'p', 'r']);
            if rest.starts_with('~') || rest.contains("${") || rest.split('%').skip(1).any(is_unknown) {
                self.warn(&setting.at, format!("kbootstrap can't expand `{}`", value.escape_debug()));
            }
            self.file(value)
        };
        values.iter().filter(is_file).map(file).collect()
    }

    /// The agent that an `IdentityAgent` names.
    fn agent(&self, setting: &Setting) -> Agent {
        let value = one_word(setting).unwrap_or_default();
        match value.trim_matches(['$', '{', '}']) {
            "none" => Agent::Off,
            "SSH_AUTH_SOCK" => Agent::Environment,
            _ if value.is_empty() || in_home(Path::new(""), &value).to_string_lossy().contains(['$', '%']) => {
                let value = setting.text.escape_debug();
                self.warn(&setting.at, format!("kbootstrap can't expand `{value}`, so it uses SSH_AUTH_SOCK"));
                Agent::Environment
            }
            _ => Agent::Socket(self.file(&value)),
        }
    }
}

impl Found<'_> {
    fn value<T>(&self, keyword: &str, parse: impl Fn(&str) -> Result<T, Invalid>) -> Value<T> {
        let setting = self.first.get(keyword)?;
        Some(one_word(setting).and_then(|word| parse(&word)).map_err(|why| located(&setting.at, &why)))
    }

    fn word(&self, keyword: &str) -> Option<String> {
        one_word(self.first.get(keyword)?).ok()
    }

    fn user(&self) -> Option<String> {
        self.given.user.map(ToString::to_string).or_else(|| self.word("user"))
    }

    fn host_name(&self) -> String {
        let written = || self.word("hostname").map(|host| host.replace("%h", self.name));
        self.settled.clone().or_else(written).unwrap_or_else(|| self.name.to_owned()).to_ascii_lowercase()
    }

    /// Replaces the tokens of `ProxyJump` and `ProxyCommand`.
    fn expand(&self, text: &str) -> String {
        let port = self.given.port.map(|port| port.to_string()).or_else(|| self.word("port"));
        let (port, user) = (port.unwrap_or_else(|| "22".into()), self.user().unwrap_or_else(|| "root".into()));
        expand(text, &[('h', &self.host_name()), ('n', self.name), ('p', &port), ('r', &user)])
    }
}

/// Replaces tokens such as `%h`, and `%%`. Others stay, and so do values that no name or number could be as long as.
pub fn expand(text: &str, tokens: &[(char, &str)]) -> String {
    let (mut expanded, mut rest) = (String::new(), text.chars().peekable());
    while let Some(c) = rest.next() {
        let is_next = |(token, value): &&(char, &str)| c == '%' && rest.peek() == Some(token) && value.len() <= 256;
        match [('%', "%")].iter().chain(tokens).find(is_next) {
            Some((_, value)) => {
                expanded.push_str(value);
                rest.next();
            }
            None => expanded.push(c),
        }
    }
    expanded
}

fn one_word(setting: &Setting) -> Result<String, Invalid> {
    match <[String; 1]>::try_from(words(&setting.text, Rules::Ssh)?) {
        Ok([word]) => Ok(word),
        Err(words) => Err(Invalid::new(format!("this keyword needs one value, but has {}", words.len()))),
    }
}

fn is_on(word: &str) -> bool {
    ["yes", "true", "always"].iter().any(|on| word.eq_ignore_ascii_case(on))
}

fn in_home(home: &Path, value: &str) -> PathBuf {
    match ["~/", "%d/", "${HOME}/"].iter().find_map(|home| value.strip_prefix(home)) {
        Some(rest) => home.join(rest.trim_start_matches('/')),
        None => value.into(),
    }
}

/// Adds the position of a value to the reason why it can't be used.
fn located(at: &Line, why: &Invalid) -> Invalid {
    let hint = why.way_out().unwrap_or("correct it there, or set the value in the inventory");
    Invalid::new(format!("{at}: {}", why.message())).hint(hint)
}

#[cfg(test)]
mod tests;
