//! What users can set for a component, and the types of these values.

use std::collections::BTreeMap;
use std::num::NonZeroU16;
use std::str::FromStr;

use serde::Deserialize;
use serde_json::Value as Json;

use super::git::{self, Protocol};
use crate::diag::{suggestion, toml::Value};
use crate::inventory::{Places, read::paths};
use crate::model::platform::component::is_own_namespace;
use crate::model::platform::component::{Component, Content, SecretFile};
use crate::model::value::invalid::Invalid;
use crate::model::value::name::{DnsName, Email, Host, Namespace};
use crate::model::{
    spec::mirror::RegistryName,
    value::{image::ImageRepository, net::AddressRange, package::BaseUrl, path::AbsPath},
};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Setting {
    pub title: String,
    #[serde(rename = "type")]
    kind: Kind,
    /// Without a default, users must set it, unless it's optional.
    pub default: Option<Json>,
    #[serde(default)]
    pub optional: bool,
    /// Other settings, without which this one has no effect.
    #[serde(default)]
    pub needs: Vec<String>,
    /// The choices that it belongs to, such as `{ provider = "route53" }`. With others, it's refused and never required.
    #[serde(default, rename = "only-with")]
    only_with: BTreeMap<String, String>,
    /// For a Git URL: the settings that SSH needs, and that have no effect with HTTPS.
    #[serde(default, rename = "ssh-settings")]
    ssh_settings: Vec<String>,
    /// For a Git URL: the settings that have no effect with SSH.
    #[serde(default, rename = "https-settings")]
    https_settings: Vec<String>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Kind {
    /// IPs that the component gives to Services.
    Addresses,
    Boolean,
    /// A file with CA certificates.
    Certificates,
    /// One of these words.
    Choice(Vec<String>),
    Duration,
    Email,
    /// A folder in a Git repository.
    GitFolder,
    /// A branch, a tag or a commit.
    GitRevision,
    /// A Git repository, over SSH or HTTPS.
    GitUrl,
    HostPort,
    /// A file with the host keys of SSH servers.
    KnownHosts,
    /// The name of an object.
    Name,
    /// A list of DNS names that isn't empty.
    Names,
    Namespace,
    /// A list of the user's namespaces.
    Namespaces,
    Number {
        least: u64,
        most: u64,
    },
    /// A path on nodes.
    Path,
    /// A list of registries, each with an optional path.
    Repositories,
    /// A file with one line.
    Secret,
    /// A file with a URL.
    SecretUrl,
    /// A file with a private key for SSH, without a passphrase.
    SshKey,
    Text,
    /// A file with one word.
    Token,
    Url,
}

impl Setting {
    pub fn is_required(&self) -> bool {
        self.default.is_none() && !self.optional
    }

    /// Its choices as in an inventory; `None` if it belongs to all.
    pub fn choices(&self) -> Option<String> {
        let all: Vec<String> = self.only_with.iter().map(|(name, word)| format!("`{name} = \"{word}\"`")).collect();
        (!all.is_empty()).then(|| all.join(" and "))
    }

    /// Whether the component has the choices that it belongs to. `None` if one is missing or invalid, which is a problem
    /// of its own.
    pub fn applies(&self, settings: &BTreeMap<String, Self>, component: &Component) -> Option<bool> {
        self.only_with.iter().try_fold(true, |so_far, (name, wanted)| {
            let Kind::Choice(words) = &settings.get(name)?.kind else { return None };
            let given = component.settings.get(name)?.as_str()?;
            words.iter().any(|word| word == given).then_some(so_far && given == wanted)
        })
    }

    /// What stands for a value that users must set.
    pub fn placeholder(&self, name: &str) -> Json {
        let text = format!("${{{name}}}");
        if matches!(self.kind, Kind::Names | Kind::Repositories) { vec![text].into() } else { text.into() }
    }

    /// For a Git URL: refuses the settings of the other protocol, and asks for those of SSH. `given` are all that are set.
    pub fn check_protocol(&self, value: &Value<'_>, given: &BTreeMap<&str, Value<'_>>) {
        let (needed, useless, other) = match value.as_text().map(git::protocol) {
            Some(Ok(Protocol::Ssh)) => (self.ssh_settings.as_slice(), &self.https_settings, "HTTPS"),
            Some(Ok(Protocol::Https)) => (Default::default(), &self.ssh_settings, "SSH"),
            _ => return,
        };
        for name in needed.iter().filter(|name| !given.contains_key(name.as_str())) {
            let hint = format!("set `{name}`, or use the repository's `https://` URL");
            value.refuse(&Invalid::new(format!("SSH needs `{name}`")).hint(hint));
        }
        for setting in useless.iter().filter_map(|name| given.get(name.as_str())) {
            let hint = format!("remove it, or use the repository's URL for {other}");
            setting.refuse(&Invalid::new(format!("it has an effect only with {other}")).hint(hint));
        }
    }

    /// Gives the value to the component. If it has another type, that's a problem.
    pub fn read(&self, name: &str, value: &Value<'_>, places: &Places, component: &mut Component) {
        let mut file = |content| {
            if value.text()?.value.contains("://") {
                let why = Invalid::new("this must be the path of a file");
                value.refuse(&why.hint("save the URL in a file that Git ignores, and name that file here"));
            }
            component.secrets.push(SecretFile { key: name.to_owned(), path: paths(value, places).pop()?, content });
            Some(Json::Bool(true))
        };
        let read = match self.kind {
            Kind::Certificates => file(Content::Certificates),
            Kind::KnownHosts => file(Content::KnownHosts),
            Kind::Secret => file(Content::Line),
            Kind::SecretUrl => file(Content::Url),
            Kind::SshKey => file(Content::SshKey),
            Kind::Token => file(Content::Word),
            Kind::Addresses => {
                if value.is_empty_list() {
                    value.refuse(&Invalid::new("it needs at least one range of addresses"));
                }
                component
                    .addresses
                    .extend(value.array().iter().filter_map(Value::parsed::<AddressRange>).map(|it| it.value));
                value.json()
            }
            Kind::Boolean => value.boolean().map(|it| it.value.into()),
            Kind::Number { least, most } => value.number(least, most).map(|it| it.value.into()),
            Kind::Choice(ref words) => choice(value, words),
            Kind::Names => names(value, is::<DnsName>),
            Kind::Namespaces => names(value, own_namespace),
            Kind::Repositories => names(value, repository),
            Kind::Duration => text(value, duration),
            Kind::Email => text(value, is::<Email>),
            Kind::GitFolder => text(value, git::folder),
            Kind::GitRevision => text(value, git::revision),
            Kind::GitUrl => text(value, |url| git::protocol(url).map(drop)),
            Kind::HostPort => text(value, host_port),
            Kind::Name => text(value, is::<DnsName>),
            Kind::Namespace => text(value, is::<Namespace>),
            Kind::Path => text(value, is::<AbsPath>),
            Kind::Text => text(value, line),
            Kind::Url => text(value, is::<BaseUrl>),
        };
        component.settings.extend(read.map(|value| (name.to_owned(), value)));
    }
}

fn text(value: &Value<'_>, check: fn(&str) -> Result<(), Invalid>) -> Option<Json> {
    let text = value.text()?.value;
    check(text).inspect_err(|why| value.refuse(why)).ok().map(|()| text.into())
}

fn choice(value: &Value<'_>, words: &[String]) -> Option<Json> {
    let text = value.text()?.value;
    if words.iter().any(|word| word == text) {
        return Some(text.into());
    }
    let why = Invalid::new(format!("unknown value `{}`", text.escape_debug()));
    value.refuse(&why.hint(suggestion(text, "values", words.iter().map(String::as_str))));
    None
}

fn names(value: &Value<'_>, check: fn(&str) -> Result<(), Invalid>) -> Option<Json> {
    if value.is_empty_list() {
        value.refuse(&Invalid::new("it needs at least one name"));
        return None;
    }
    let mut names = Vec::new();
    for element in value.array() {
        match text(&element, check) {
            Some(name) if names.contains(&name) => {
                element.refuse(&Invalid::new(format!("{name} is listed twice")).hint("remove one of the two"));
            }
            name => names.extend(name),
        }
    }
    Some(names.into())
}

fn is<T: FromStr<Err = Invalid>>(text: &str) -> Result<(), Invalid> {
    text.parse::<T>().map(drop)
}

fn own_namespace(text: &str) -> Result<(), Invalid> {
    if is_own_namespace(text) {
        return Err(
            Invalid::new(format!("policies never apply to {text}, so that repairs always work")).hint("remove it")
        );
    }
    is::<Namespace>(text)
}

fn repository(text: &str) -> Result<(), Invalid> {
    is::<ImageRepository>(text)?;
    is::<RegistryName>(text.split('/').next().unwrap_or_default())
}

fn line(text: &str) -> Result<(), Invalid> {
    let is_break = |letter: char| letter.is_control() || letter.is_whitespace() && letter != ' ';
    if text.is_empty() || text.contains(is_break) { Err(Invalid::new("this must be one line of text")) } else { Ok(()) }
}

/// Only the units that all programs read alike: `m` is a minute for Prometheus, and was a month for VictoriaLogs.
fn duration(text: &str) -> Result<(), Invalid> {
    let hours = [("h", 1), ("d", 24), ("w", 7 * 24), ("y", 365 * 24)].into_iter().find_map(|(unit, hours)| {
        let number = text.strip_suffix(unit).filter(|number| !number.starts_with('+'))?;
        Some(u64::from(number.parse::<u32>().ok()?) * hours)
    });
    let why = match hours {
        None => format!("`{}` isn't a number of hours, days, weeks or years", text.escape_debug()),
        Some(..24) => "this must be at least one day".to_owned(),
        Some(876_001..) => "this can be at most 100 years".to_owned(),
        Some(_) => return Ok(()),
    };
    Err(Invalid::new(why).hint("write it as \"36h\", \"30d\", \"2w\" or \"1y\""))
}

fn host_port(text: &str) -> Result<(), Invalid> {
    let parts = text.rsplit_once(':').filter(|(_, port)| port.parse::<NonZeroU16>().is_ok());
    let bracketed = parts.and_then(|(host, _)| host.strip_prefix('[')?.strip_suffix(']'));
    match bracketed.or(parts.map(|(host, _)| host).filter(|host| !host.contains(':'))) {
        Some(host) => is::<Host>(host),
        None => Err(Invalid::new(format!("`{}` must end with a port", text.escape_debug()))),
    }
}
