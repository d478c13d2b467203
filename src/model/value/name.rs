//! Names of nodes, clusters and sets of manifests, DNS names and email addresses.

use std::net::IpAddr;

use super::invalid::{Invalid, checked_text};

/// The longest DNS label, and the longest label value in Kubernetes (node names are also values of `kubernetes.io/hostname`).
const LABEL: usize = 63;
/// The longest DNS name.
const NAME: usize = 253;

/// Name of a node: its host name, its kubelet's name and its label `kubernetes.io/hostname`, which are all the same.
///
/// A DNS-1123 subdomain in lower case with at most 63 characters, because it is also a label value. kubeadm lower-cases host
/// names and adds `--hostname-override` if they differ, so only names that need neither are accepted.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeName(String);
checked_text!(NodeName);

impl NodeName {
    fn check(text: &str) -> Result<(), Invalid> {
        if text.parse::<IpAddr>().is_ok() {
            return Err(Invalid::new(format!("`{text}` is an IP, not a name"))
                .hint("use a host name such as `cp1`, and set `address` to the IP"));
        }
        subdomain("a node name", text).map_err(|why| with_better(why, text, subdomain))?;
        if text.len() > LABEL {
            return Err(Invalid::new(format!(
                "a node name can have at most {LABEL} characters, but this one has {}",
                text.len()
            ))
            .hint("it becomes the value of the label kubernetes.io/hostname, which has this limit"));
        }
        Ok(())
    }
}

/// Name of a cluster: one DNS label, because it is part of the default endpoint's name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClusterName(String);
checked_text!(ClusterName);

impl ClusterName {
    fn check(text: &str) -> Result<(), Invalid> {
        label("a cluster name", text).map_err(|why| with_better(why, text, label))
    }
}

/// Name of a set of manifests: one DNS label, because it is a label value and part of a ConfigMap's name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SetName(String);
checked_text!(SetName);

impl SetName {
    fn check(text: &str) -> Result<(), Invalid> {
        label("a name of manifests", text).map_err(|why| with_better(why, text, label))
    }
}

/// Name of a namespace: one DNS label.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Namespace(String);
checked_text!(Namespace);

impl Namespace {
    fn check(text: &str) -> Result<(), Invalid> {
        label("a namespace", text).map_err(|why| with_better(why, text, label))
    }
}

/// A DNS name: a lower-case DNS-1123 subdomain with at most 253 characters, no trailing dot, and not an IP address.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DnsName(String);
checked_text!(DnsName);

impl DnsName {
    fn check(text: &str) -> Result<(), Invalid> {
        if text.parse::<IpAddr>().is_ok() {
            return Err(Invalid::new(format!("`{text}` is an IP, not a DNS name")));
        }
        subdomain("a DNS name", text).map_err(|why| with_better(why, text, subdomain))
    }
}

/// An email address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Email(String);
checked_text!(Email);

impl Email {
    fn check(text: &str) -> Result<(), Invalid> {
        match text.rsplit_once('@') {
            Some((user, host)) if !user.is_empty() && user.bytes().all(|byte| byte.is_ascii_graphic()) => {
                DnsName::check(host)
            }
            _ => Err(Invalid::new(format!("`{}` is not an email address", text.escape_debug()))),
        }
    }
}

/// How to reach a machine: an IP, or a name that the operator's machine can resolve.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Host {
    /// An IPv4 or IPv6 address.
    Ip(IpAddr),
    /// A DNS name, resolved on use.
    Name(DnsName),
    /// A name that only `~/.ssh/config` can give a meaning. Only [`Host::or_alias`] makes one.
    Alias(Alias),
}

/// A name for `Host` in `~/.ssh/config` that isn't a DNS name, such as `lab_gate`, `CP1` or `236`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Alias(String);

/// A host to log in to: unlike a [`Host`], it can be parsed from an alias.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Destination(pub Host);

impl std::str::FromStr for Destination {
    type Err = Invalid;
    fn from_str(text: &str) -> Result<Self, Invalid> {
        Host::or_alias(text).map(Self)
    }
}

impl serde::Serialize for Host {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> serde::Deserialize<'de> for Host {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::or_alias(&String::deserialize(deserializer)?).map_err(serde::de::Error::custom)
    }
}

impl Host {
    /// Parses an IP, a DNS name or an alias.
    ///
    /// # Errors
    /// The text is none of them.
    pub fn or_alias(text: &str) -> Result<Self, Invalid> {
        let is_letter = |c: char| c.is_ascii_alphanumeric() || c == '_';
        let is_wrong_ip = text.contains('.') && text.chars().all(|c| c.is_ascii_digit() || c == '.');
        let fits = text.starts_with(is_letter)
            && text.ends_with(is_letter)
            && text.chars().all(|c| is_letter(c) || c == '-' || c == '.')
            && text.len() <= NAME;
        text.parse()
            .or_else(|why| if fits && !is_wrong_ip { Ok(Self::Alias(Alias(text.to_owned()))) } else { Err(why) })
    }

    /// Whether it's an alias, which can't be in a certificate.
    pub fn is_alias(&self) -> bool {
        matches!(self, Self::Alias(_))
    }

    /// The IP; `None` for a name.
    pub fn ip(&self) -> Option<IpAddr> {
        match self {
            Self::Ip(ip) => Some(*ip),
            Self::Name(_) | Self::Alias(_) => None,
        }
    }
}

impl std::fmt::Display for Host {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Ip(ip) => f.pad(&ip.to_string()),
            Self::Name(name) => f.pad(name.as_str()),
            Self::Alias(Alias(name)) => f.pad(name),
        }
    }
}

impl std::str::FromStr for Host {
    type Err = Invalid;
    fn from_str(text: &str) -> Result<Self, Invalid> {
        if let Ok(ip) = text.parse() {
            return Ok(Self::Ip(ip));
        }
        // Text that looks like an IPv4 address is never meant as a name: refuse `10.0.0.256` instead of accepting it as one.
        if !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit() || b == b'.') {
            return Err(Invalid::new(format!("`{text}` is not an IPv4 address")));
        }
        if let Some(hint) = in_parts(text) {
            return Err(Invalid::new(format!("`{}` must be an IP or a name only", text.escape_debug())).hint(hint));
        }
        DnsName::new(text).map(Self::Name)
    }
}

/// Where the parts of a URL or of `user@host:port` belong; `None` if the text is neither.
fn in_parts(text: &str) -> Option<String> {
    let rest = text.split_once("://").map_or(text, |(_, rest)| rest);
    let rest = rest.split('/').next().unwrap_or_default();
    let (user, rest) = rest.rsplit_once('@').map_or((None, rest), |(user, rest)| (Some(user), rest));
    let (host, port) = match rest.strip_prefix('[').and_then(|v6| v6.split_once(']')) {
        Some((v6, port)) => (v6, port.strip_prefix(':')),
        // With several colons, it is probably an IPv6 address with a typo.
        None if rest.matches(':').count() == 1 => rest.split_once(':').map(|(host, port)| (host, Some(port)))?,
        None => (rest, None),
    };
    if host == text {
        return None;
    }
    let user = user.map(|user| format!("user = \"{}\"", user.escape_debug()));
    let port = port.and_then(|port| port.parse::<u16>().ok()).map(|port| format!("port = {port}"));
    let ssh: Vec<String> = user.into_iter().chain(port).collect();
    let ssh = if ssh.is_empty() { String::new() } else { format!(", and `ssh = {{ {} }}`", ssh.join(", ")) };
    Some(format!("write `{}`{ssh}", host.escape_debug()))
}

/// Checks a DNS-1123 subdomain.
fn subdomain(what: &str, text: &str) -> Result<(), Invalid> {
    if text.len() > NAME {
        return Err(Invalid::new(format!(
            "{what} can have at most {NAME} characters, but this one has {}",
            text.len()
        )));
    }
    if text.is_empty() {
        return label(what, text);
    }
    if let Some(bare) = text.strip_suffix('.') {
        return Err(Invalid::new(format!("{what} can't end with a dot")).hint(format!("write `{bare}`")));
    }
    if text.contains("..") || text.starts_with('.') {
        return Err(Invalid::new(format!("{what} can't have an empty part between dots")));
    }
    text.split('.').try_for_each(|part| label(what, part))
}

fn is_label_char(c: char) -> bool {
    matches!(c, 'a'..='z' | '0'..='9' | '-')
}

/// Adds the name that was probably meant: in lower case, with `-` for `_` and spaces. Other invalid characters are not typical
/// typos, so there is no suggestion for them.
fn with_better(why: Invalid, text: &str, check: fn(&str, &str) -> Result<(), Invalid>) -> Invalid {
    let better = text.to_ascii_lowercase().replace(['_', ' '], "-");
    if why.way_out().is_none() && check("", &better).is_ok() {
        return why.hint(format!("write `{better}`"));
    }
    why
}

/// Checks a DNS-1123 label.
fn label(what: &str, text: &str) -> Result<(), Invalid> {
    if text.is_empty() {
        return Err(Invalid::new(format!("{what} can't be empty")));
    }
    if let Some(odd) = text.chars().find(|c| !is_label_char(*c)) {
        return Err(Invalid::new(format!(
            "{what} can only have lower-case letters, digits and `-`, not `{}`",
            odd.escape_debug()
        )));
    }
    if text.starts_with('-') || text.ends_with('-') {
        return Err(Invalid::new(format!("{what} must start and end with a letter or digit")));
    }
    if text.len() > LABEL {
        return Err(Invalid::new(format!(
            "a part of {what} can have at most {LABEL} characters, but `{text}` has {}",
            text.len()
        )));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_names_are_subdomains_that_fit_a_label_value() {
        for good in ["cp1", "a", "1a", "web-1.eu.example", &"a".repeat(63)] {
            assert_eq!(NodeName::new(good).unwrap().as_str(), good);
        }
        for bad in ["", "-a", "a-", "A", "a_b", "a..b", ".a", "a.", "é", "10.0.0.1", &"a".repeat(64), "a b", "a\n"] {
            assert!(NodeName::new(bad).is_err(), "{bad:?}");
        }
        assert!(NodeName::new(format!("{0}.{0}", "a".repeat(40))).is_err());
    }

    #[test]
    fn refused_name_gets_a_suggestion() {
        let refused = NodeName::new("Node_1").unwrap_err();
        assert_eq!(refused.way_out(), Some("write `node-1`"));
    }

    #[test]
    fn urls_are_refused_with_a_suggestion() {
        for (text, hint) in [
            ("http://10.0.0.13/x", "write `10.0.0.13`"),
            ("ssh://ubuntu@host:22/", "write `host`, and `ssh = { user = \"ubuntu\", port = 22 }`"),
            ("cp1:2222", "write `cp1`, and `ssh = { port = 2222 }`"),
            ("[fd00::1]", "write `fd00::1`"),
        ] {
            assert_eq!(text.parse::<Host>().unwrap_err().way_out(), Some(hint), "{text}");
        }
        assert!(!"fd00::1x".parse::<Host>().unwrap_err().to_string().contains("an IP or a name only"));
        assert_eq!(NodeName::new("a/b").unwrap_err().way_out(), None);
    }

    #[test]
    fn cluster_names_are_one_label() {
        assert!(ClusterName::new("lab").is_ok());
        assert!(ClusterName::new("lab.internal").is_err());
    }

    #[test]
    fn email_addresses_have_a_user_and_a_host() {
        assert!(Email::new("ops+tls@example.com").is_ok());
        for bad in ["", "ops", "@example.com", "ops@", "ops@10.0.0.1", "o ps@example.com", "ops@example.com>"] {
            assert!(Email::new(bad).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn aliases_are_accepted_only_where_they_are_asked_for() {
        for text in ["lab_gate", "CP1", "236"] {
            let alias = Host::or_alias(text).unwrap();
            assert!(alias.is_alias() && alias.to_string() == text && text.parse::<Host>().is_err(), "{text}");
            // Backups name the addresses of the control planes.
            assert_eq!(serde_json::from_value::<Host>(serde_json::to_value(&alias).unwrap()).unwrap(), alias);
        }
        for bad in ["10.0.0.256", "-oProxyCommand", "a b", "a/b", "*", "a.", ""] {
            assert!(Host::or_alias(bad).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn hosts_are_addresses_or_names() {
        assert_eq!("10.0.0.1".parse(), Ok(Host::Ip([10, 0, 0, 1].into())));
        assert!(matches!("fd00::1".parse(), Ok(Host::Ip(IpAddr::V6(_)))));
        assert!(matches!("cp1.example".parse(), Ok(Host::Name(_))));
        for bad in ["10.0.0.256", "10.0.0", "cp1:22", "", "user@cp1"] {
            assert!(bad.parse::<Host>().is_err(), "{bad:?}");
        }
    }
}
