//! What users can set for a component, and the types of these values.

use std::collections::BTreeMap;
use std::num::NonZeroU16;
use std::str::FromStr;

use serde::Deserialize;
use serde_json::Value as Json;

use crate::diag::{suggestion, toml::Value};
use crate::inventory::{Places, read::paths};
use crate::model::component::{Component, Content, SecretFile};
use crate::model::invalid::Invalid;
use crate::model::name::{DnsName, Email, Host};
use crate::model::{net::AddressRange, package::BaseUrl, path::AbsPath};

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
    HostPort,
    /// The name of an object.
    Name,
    /// A list of DNS names that isn't empty.
    Names,
    Number {
        least: u64,
        most: u64,
    },
    /// A path on nodes.
    Path,
    /// A file with one line.
    Secret,
    /// A file with a URL.
    SecretUrl,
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
        if matches!(self.kind, Kind::Names) { vec![text].into() } else { text.into() }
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
            Kind::Secret => file(Content::Line),
            Kind::SecretUrl => file(Content::Url),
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
            Kind::Names => names(value),
            Kind::Duration => text(value, duration),
            Kind::Email => text(value, is::<Email>),
            Kind::HostPort => text(value, host_port),
            Kind::Name => text(value, is::<DnsName>),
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

fn names(value: &Value<'_>) -> Option<Json> {
    if value.is_empty_list() {
        value.refuse(&Invalid::new("it needs at least one name"));
        return None;
    }
    let mut names = Vec::new();
    for element in value.array() {
        match text(&element, is::<DnsName>) {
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
