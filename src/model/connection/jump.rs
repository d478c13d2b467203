//! Jump hosts as written in an inventory.

use std::fmt;
use std::net::SocketAddr;
use std::num::NonZeroU16;
use std::str::FromStr;

use super::access::UserName;
use crate::model::value::invalid::Invalid;
use crate::model::value::name::Host;

/// A machine on the way to the nodes: `user@host:port`, where user and port are optional.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JumpHost {
    /// Login user, if written.
    pub user: Option<UserName>,
    /// Its address, as seen from the operator's machine or from the jump host before it.
    pub host: Host,
    /// TCP port of its sshd, if written.
    pub port: Option<u16>,
}

impl FromStr for JumpHost {
    type Err = Invalid;

    fn from_str(text: &str) -> Result<Self, Invalid> {
        let hint = "write `user@host:port`, or only the parts that you need";
        let wrong = |why: String| Invalid::new(why).hint(hint);
        // User names of directory services contain an `@`.
        let (user, place) = text.rsplit_once('@').map_or((None, text), |(user, place)| (Some(user), place));
        let (host, port) =
            split_port(place).ok_or_else(|| wrong(format!("`{}` is not a jump host", text.escape_debug())))?;
        let port = match port.map(str::parse::<NonZeroU16>) {
            None => None,
            Some(Ok(port)) => Some(port.get()),
            Some(Err(_)) => return Err(wrong(format!("`{}` has an invalid port", text.escape_debug()))),
        };
        Ok(Self { user: user.map(UserName::new).transpose()?, host: Host::or_alias(host)?, port })
    }
}

impl fmt::Display for JumpHost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let user = self.user.as_ref().map(|user| format!("{user}@")).unwrap_or_default();
        match (&self.host, self.port) {
            (Host::Ip(ip), Some(port)) => write!(f, "{user}{}", SocketAddr::new(*ip, port)),
            (host, Some(port)) => write!(f, "{user}{host}:{port}"),
            (host, None) => write!(f, "{user}{host}"),
        }
    }
}

/// Splits `host`, `host:port` or `[IPv6]:port`. `None` if a bracket isn't closed or is followed by something else.
fn split_port(place: &str) -> Option<(&str, Option<&str>)> {
    if let Some(rest) = place.strip_prefix('[') {
        return match rest.split_once(']')? {
            (host, "") => Some((host, None)),
            (host, port) => Some((host, Some(port.strip_prefix(':')?))),
        };
    }
    match place.split_once(':') {
        // Several colons without brackets are an IPv6 address.
        Some((host, port)) if !port.contains(':') => Some((host, Some(port))),
        _ => Some((place, None)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn user_and_port_are_optional() {
        for (text, user, host, port) in [
            ("bastion", None, "bastion", None),
            ("ubuntu@192.0.2.1", Some("ubuntu"), "192.0.2.1", None),
            ("me@example.com@bastion:2222", Some("me@example.com"), "bastion", Some(2222)),
            ("fd00::1", None, "fd00::1", None),
            ("root@[fd00::1]:22", Some("root"), "fd00::1", Some(22)),
            ("[fd00::1]", None, "fd00::1", None),
        ] {
            let jump: JumpHost = text.parse().unwrap();
            assert_eq!(jump.user.as_ref().map(UserName::as_str), user, "{text}");
            assert_eq!((jump.host.to_string().as_str(), jump.port), (host, port), "{text}");
        }
    }

    #[test]
    fn everything_else_is_refused() {
        for text in
            ["", "@bastion", "bastion:", "bastion:0", "bastion:ssh", "ssh://bastion", "[fd00::1", "[::1]22", "a b"]
        {
            assert!(text.parse::<JumpHost>().is_err(), "{text}");
        }
    }
}
